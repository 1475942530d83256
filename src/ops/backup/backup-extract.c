/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Left to itself, virtnbdrestore orders increments by their files' times, exits
 * with 0 after a damaged one, and writes firmware files into the host.  So it
 * gets an explicit sequence, in a directory of links with an empty domain.  It
 * also takes file names from the streams' headers and the images' options; the
 * former are checked, and the latter rewritten.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "backup-point.h"
#include "base/key-file.h"
#include "base/share-files.h"
#include "base/xml-query.h"
#include "base/share.h"
#include "ops/data/tools.h"
#include "base/json-walk.h"

#define FRAME           40 /* bytes: "KIND START LENGTH\r\n" */
#define HEADER_MAX      4096
#define STREAM_TIME     (30 * QM_S)
#define CLUSTER_DEFAULT 65536
#define FILE_MAX        (64 << 20)
#define CLOSE_TIME      (600 * QM_S)

/* --- what a backup has ---------------------------------------------------- */

static bool
read_firmware(qm_backup_contents *c, GError **error)
{
    g_autofree char *nvram =
        qm__xml_query(c->xml, "/*/os/nvram[starts-with(., '/')]");

    for (int i = 0; i < QM_FW_ITEMS; i++) {
        g_autofree char *path = qm__point_firmware(c->point, i);

        if (i == 0 && nvram != NULL && c->point->label.data == NULL &&
            !qm__file_may_exist(path)) {
            g_autofree char *name = g_path_get_basename(nvram);
            g_autofree char *prefix = g_strconcat(name, ".", NULL);

            g_free(path); /* virtnbdbackup's own copy */
            path = c->point->kind == QM_POINT_COPY
                       ? g_build_filename(c->point->dir, name, NULL)
                       : qm__point_file(c->point, prefix, "");
        }
        if (qm__file_may_exist(path) &&
            !qm__file_read(path, FILE_MAX, &c->firmware.items[i], error))
            return false;
        c->firmware_files[i] = g_steal_pointer(&path);
    }
    return true;
}

/* Only virtnbdbackup by itself leaves out a disk on purpose. */
static bool
add_disk(qm_backup_contents *c, qm_disk *disk, GError **error)
{
    g_autofree char *full = qm__point_data(c->point, disk, 0);

    if (!g_regex_match_simple("^\\w+\\z", disk->target, G_REGEX_RAW, 0))
        return qm__refuse(error, "backup %s names an invalid disk",
                          c->point->id);
    if (c->point->label.uuid != NULL || qm__file_may_exist(full))
        g_ptr_array_add(c->disks, qm__disk_ref(disk));
    return true;
}

bool
qm__backup_open(const qm_backup_point *p, qm_backup_contents *ret,
                GError **error)
{
    g_autofree char *path = qm__point_file(p, "vmconfig.", ".xml");
    g_autoptr(GPtrArray) all = NULL;
    g_autoptr(GBytes) xml = NULL;

    ret->point = p;
    ret->disks = qm__disks_new();
    if (!qm__file_read(path, FILE_MAX, &xml, error))
        return false;
    ret->xml = g_strdup(g_bytes_get_data(xml, NULL));
    ret->definition =
        p->label.definition != NULL ? p->label.definition : ret->xml;
    if (!qm__disks_parse(ret->xml, &all, error))
        return false;
    QM_EACH_IN (qm_disk, d, all)
        if (d->target != NULL && d->writable && !d->drive &&
            !add_disk(ret, d, error))
            return false;
    return ret->disks->len > 0
               ? read_firmware(ret, error)
               : qm__refuse(error, "backup %s has no disks", p->id);
}

void
qm__backup_contents_clear(qm_backup_contents *contents)
{
    for (int i = 0; i < QM_FW_ITEMS; i++)
        g_free(contents->firmware_files[i]);
    g_free(contents->xml);
    g_clear_pointer(&contents->disks, g_ptr_array_unref);
    qm__firmware_state_clear(&contents->firmware);
}

uint64_t
qm__backup_bytes(const qm_backup_contents *c)
{
    uint64_t bytes = 0;

    QM_EACH_IN (const qm_disk, disk, c->disks) {
        uint64_t largest = 0;

        for (unsigned n = 0; n <= c->point->number; n++) {
            g_autofree char *path = qm__point_data(c->point, disk, n);
            struct stat st;

            if (qm__file_stat(path, &st, NULL))
                largest = MAX(largest, (uint64_t) st.st_blocks * 512);
        }
        bytes += largest;
    }
    return bytes;
}

static bool
is_header_of(char *head, const qm_disk *disk)
{
    g_autoptr(JsonNode) meta = NULL;
    uint64_t length = g_ascii_strtoull(head + FRAME - 18, NULL, 16);

    if (!g_str_has_prefix(head, "meta ") || length >= HEADER_MAX - FRAME)
        return false;
    head[FRAME + length] = '\0';
    meta = json_from_string(head + FRAME, NULL);
    return strcmp(qm__json_text_of(meta, "diskName"), disk->target) == 0 &&
           strcmp(qm__json_text_of(meta, "diskFormat"), "qcow2") == 0;
}

bool
qm__stream_check(const char *path, const qm_disk *disk, GError **error)
{
    g_autoptr(qm_share) io = qm__share_new(path, qm__deadline_in(STREAM_TIME));
    int fd = qm__share_openat(io, AT_FDCWD, path,
                              O_RDONLY | O_CLOEXEC | O_NONBLOCK, 0);
    char head[HEADER_MAX + 1] = "", tail[FRAME + 1] = "";
    struct stat st;
    bool ok =
        (fd >= 0 && qm__share_fstatat(io, fd, "", &st, AT_EMPTY_PATH) == 0 &&
         qm__share_pread(io, fd, head, HEADER_MAX, 0) >= 0 &&
         qm__share_pread(io, fd, tail, FRAME, MAX(st.st_size - FRAME, 0)) >=
             0) ||
        qm__share_failed(io, "cannot read", path, error);

    if (fd >= 0)
        (void) qm__share_close(io, fd);               /* nothing was written */
    if (!ok || g_strcmp0(disk->format, "qcow2") != 0) /* a plain copy */
        return ok;
    if (!g_str_has_prefix(tail, "stop ") && !g_str_has_prefix(tail, "comp "))
        return qm__fail(error, QM_ERROR_CORRUPT, "%s is truncated", path);
    return is_header_of(head, disk) ||
           qm__fail(error, QM_ERROR_CORRUPT, "%s is not a backup of disk %s",
                    path, disk->target);
}

/* --- one disk ------------------------------------------------------------- */

static bool
add_link(const char *links, const char *path)
{
    g_autofree char *link = g_strconcat(links, strrchr(path, '/'), NULL);

    return qm__file_may_exist(path) && symlink(path, link) == 0;
}

/* Only those that name no file.  What cannot be read gets its default. */
static bool
write_image_options(const qm_backup_point *p, const qm_disk *disk,
                    const char *links, GError **error)
{
    g_autofree char *prefix = g_strconcat(disk->target, ".", NULL);
    g_autofree char *from = qm__point_file(p, prefix, ".qcow.json");
    g_autofree char *to = g_strconcat(links, strrchr(from, '/'), NULL);
    g_autofree char *text = NULL;
    g_autoptr(JsonNode) info = NULL;
    g_autoptr(GBytes) data = NULL;
    JsonNode *qcow2;
    int64_t cluster;
    bool old;

    if (qm__file_read(from, FILE_MAX, &data, NULL))
        info = json_from_string(g_bytes_get_data(data, NULL), NULL);
    qcow2 = qm__json_member(qm__json_member(info, "format-specific"), "data");
    old = strcmp(qm__json_text_of(qcow2, "compat"), "0.10") == 0;
    cluster = qm__json_number_of(info, "cluster-size");
    if (cluster < 512 || cluster > 2 << 20 || (cluster & (cluster - 1)) != 0)
        cluster = CLUSTER_DEFAULT;
    text = g_strdup_printf(
        "{\"cluster-size\": %d, \"format-specific\": {\"data\": "
        "{\"compat\": \"%s\", \"lazy-refcounts\": %s}}}",
        (int) cluster, old ? "0.10" : "1.1",
        !old && qm__json_flag_of(qcow2, "lazy-refcounts") ? "true" : "false");
    return qm__store_text(to, text, error);
}

/* Returns the sequence.  virtnbdrestore reports a link that is missing. */
static char *
link_files(const qm_backup_point *p, const qm_disk *disk, const char *links,
           bool *ret_checksums)
{
    GString *sequence = g_string_new(NULL);

    *ret_checksums = false;
    for (unsigned n = 0; n <= p->number; n++) {
        g_autofree char *data = qm__point_data(p, disk, n);
        g_autofree char *checksum = g_strconcat(data, ".chksum", NULL);

        (void) add_link(links, data);
        *ret_checksums |= p->label.data == NULL && add_link(links, checksum);
        g_string_append_printf(sequence, "%s%s", n > 0 ? "," : "",
                               strrchr(data, '/') + 1);
    }
    return g_string_free(sequence, FALSE);
}

/* virtnbdrestore exits before its qemu-nbd has written everything. */
static bool
await_image(qm_session *s, const char *path, GError **error)
{
    int64_t deadline = qm__deadline_in(CLOSE_TIME);

    for (; qm__session_poll(s, error); g_usleep(100 * QM_MS)) {
        g_autoptr(GError) why = NULL;

        if (qm__run_tool(
                s, "checking the restored image",
                QM_ARGV("qemu-img", "check", "-q", "-f", "qcow2", path), NULL,
                &why))
            return true;
        if (strstr(why->message, "another process") == NULL ||
            qm__passed(deadline))
            return qm__propagate(error, &why);
    }
    return false;
}

/* For a backup without checksums in its label.  The releases of virtnbdbackup
 * that write their own can verify them. */
static bool
verify(qm_session *s, const char *links, const char *log, GError **error)
{
    bool able;

    return qm__program_offers(s, "virtnbdrestore", "verify", &able, error) &&
           (!able || qm__run_tool(s, "verifying the backup",
                                  QM_ARGV("virtnbdrestore", "-i", links, "-o",
                                          "verify", "--logfile", log),
                                  NULL, error));
}

static bool
run_restore(qm_session *s, const qm_backup_point *p, const qm_disk *disk,
            const char *links, const char *dir, GError **error)
{
    g_autofree char *doing = g_strconcat("restoring disk ", disk->target, NULL);
    g_autofree char *config = g_strconcat(links, "/vmconfig.copy.xml", NULL);
    g_autofree char *socket = g_strconcat(links, "/socket", NULL);
    g_autofree char *log = g_strconcat(links, "/log", NULL), *sequence = NULL;
    g_autofree char *path = qm__path_with_wrappers();
    g_autofree char *temporary = g_strconcat("TMPDIR=", links, NULL);
    bool checksums;

    for (unsigned n = 0; n <= p->number; n++) {
        g_autofree char *data = qm__point_data(p, disk, n);

        if (!qm__stream_check(data, disk, error))
            return false;
    }
    if (!qm__need_tool("virtnbdrestore", "virtnbdbackup", error) ||
        !qm__store_text(config, "<domain><os/><devices/></domain>", error) ||
        !write_image_options(p, disk, links, error))
        return false;
    sequence = link_files(p, disk, links, &checksums);
    return (!checksums || verify(s, links, log, error)) &&
           qm__run_tool(s, doing,
                        QM_ARGV("env", path, temporary, "virtnbdrestore", "-i",
                                links, "-o", dir, "--sequence", sequence, "-f",
                                socket, "--logfile", log),
                        NULL, error);
}

/* False: it is a stream.  The headers' backing files are not followed. */
static bool
open_directly(const qm_backup_point *p, const qm_disk *disk,
              qm_tool_image *image)
{
    bool chain = p->kind == QM_POINT_IMAGE;

    if (!chain && g_strcmp0(disk->format, "raw") != 0)
        return false;
    for (unsigned n = chain ? p->number + 1 : 1; n-- > 0;) {
        g_autofree char *path = qm__point_data(p, disk, n);

        qm__tool_image_add_file(image, path, chain ? "qcow2" : "raw");
    }
    if (chain)
        qm__tool_image_end_chain(image);
    return true;
}

bool
qm__backup_extract(qm_session *s, const qm_backup_point *p, const qm_disk *disk,
                   const char *path, const char *format, GError **error)
{
    g_autofree char *links =
        g_strdup_printf("%s/restore.%d", qm__run_dir(), (int) getpid());
    g_autofree char *dir = g_strconcat(path, ".d", NULL);
    g_autofree char *image = g_build_filename(dir, disk->target, NULL);
    g_auto(qm_tool_image) direct = {0};
    qm_disk from = {
        .target = disk->target, .format = disk->format, .path = image};
    bool ok;

    qm__session_fills(s, path);
    if (!qm__file_remove(path, error))
        return false;
    if (open_directly(p, disk, &direct))
        return qm__image_convert(s, disk->target, &direct,
                                 QM_ARGV("-O", format), path, error);
    if (g_strcmp0(disk->format, "qcow2") != 0)
        return qm__refuse(error,
                          "disk %s of the backup is neither qcow2 nor raw",
                          disk->target);
    ok = qm__file_remove(links, error) && qm__file_remove(dir, error) &&
         qm__dir_make(dir, error) &&
         run_restore(s, p, disk, links, dir, error) &&
         await_image(s, image, error) &&
         (strcmp(format, "qcow2") == 0
              ? qm__file_rename(image, path, error)
              : qm__image_copy(s, &from, path, format, error));
    (void) qm__file_remove(links, NULL); /* else the next restore does */
    (void) qm__file_remove(dir, NULL);
    return ok;
}

bool
qm__backup_image(qm_session *s, const qm_backup_point *p, const qm_disk *disk,
                 qm_work_dir *work, qm_tool_image *image, GError **error)
{
    g_autofree char *path = NULL;

    if (open_directly(p, disk, image))
        return true;
    if (!qm__work_dir_make(work, error))
        return false;
    path = g_strconcat(work->path, "/", disk->target, ".qcow2", NULL);
    qm__tool_image_add_file(image, path, "qcow2");
    return qm__backup_extract(s, p, disk, path, "qcow2", error);
}

bool
qm__backup_write(qm_session *s, const qm_backup_point *p, const qm_new_vm *vm,
                 const char *scratch, GError **error)
{
    QM_EACH_IN (const qm_new_disk, d, vm->disks) {
        g_auto(qm_work_dir) work = {.parent = scratch};
        g_auto(qm_tool_image) image = {0};
        const qm_disk *to = d->staged;

        if (to->file
                ? !qm__backup_extract(s, p, d->original, to->path, to->format,
                                      error)
                : !qm__backup_image(s, p, d->original, &work, &image, error) ||
                      !qm__storage_write(s, &image, to, error))
            return false;
    }
    return true;
}
