/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Left to itself, virtnbdrestore orders increments by their files' times, exits
 * with 0 after a damaged one, and writes firmware files into the host.  So it
 * gets an explicit sequence, in a directory of links with an empty domain.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "backup-point.h"
#include "base/key-file.h"
#include "base/share-files.h"
#include "base/xml-query.h"
#include "tools.h"

#define HELPERS    QM_LIBEXECDIR "/quickmig" /* see contrib/qemu-nbd */
#define FILE_MAX   (64 << 20)
#define CLOSE_TIME (600 * QM_S)

/* --- what a backup has ---------------------------------------------------- */

static bool
read_firmware(qm_backup_contents *c, GError **error)
{
    g_autofree char *nvram =
        qm__xml_query(c->xml, "/*/os/nvram[starts-with(., '/')]");

    for (int i = 0; i < QM_FW_ITEMS; i++) {
        g_autofree char *path = qm__point_firmware(c->point, i);

        if (i == 0 && nvram != NULL && !qm__file_may_exist(path)) {
            g_autofree char *name = g_path_get_basename(nvram);
            g_autofree char *prefix = g_strconcat(name, ".", NULL);

            g_free(path); /* virtnbdbackup's own copy */
            path = c->point->copy ? g_build_filename(c->point->dir, name, NULL)
                                  : qm__point_file(c->point, prefix, "");
        }
        if (qm__file_may_exist(path) &&
            !qm__file_read(path, FILE_MAX, &c->firmware.items[i], error))
            return false;
    }
    return true;
}

/* Only virtnbdbackup by itself leaves out a disk on purpose. */
static bool
add_disk(qm_backup_contents *c, qm_disk *disk, GError **error)
{
    uint64_t largest = 0;

    if (!g_regex_match_simple("^\\w+\\z", disk->target, G_REGEX_RAW, 0))
        return qm__refuse(error, "backup %s names an invalid disk",
                          c->point->id);
    for (unsigned n = 0; n <= c->point->number; n++) {
        g_autofree char *path = qm__point_data(c->point, disk, n);
        struct stat st;

        if (!qm__file_stat(path, &st, error))
            return false;
        if (st.st_mode == 0)
            return (n == 0 && c->point->uuid == NULL) ||
                   qm__refuse(error,
                              "backup %s is incomplete: %s is missing; --list "
                              "shows earlier ones",
                              c->point->id, path);
        largest = MAX(largest, (uint64_t) st.st_blocks * 512);
    }
    c->bytes += largest;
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
    g_free(contents->xml);
    g_clear_pointer(&contents->disks, g_ptr_array_unref);
    qm__firmware_state_clear(&contents->firmware);
}

/* --- one disk ------------------------------------------------------------- */

static bool
add_link(const char *links, const char *path)
{
    g_autofree char *link = g_strconcat(links, strrchr(path, '/'), NULL);

    return qm__file_may_exist(path) && symlink(path, link) == 0;
}

/* Returns the sequence.  virtnbdrestore reports a link that is missing. */
static char *
link_files(const qm_backup_point *p, const qm_disk *disk, const char *links,
           bool *ret_checksums)
{
    g_autofree char *prefix = g_strconcat(disk->target, ".", NULL);
    g_autofree char *options = qm__point_file(p, prefix, ".qcow.json");
    GString *sequence = g_string_new(NULL);

    (void) add_link(links, options);
    *ret_checksums = false;
    for (unsigned n = 0; n <= p->number; n++) {
        g_autofree char *data = qm__point_data(p, disk, n);
        g_autofree char *checksum = g_strconcat(data, ".chksum", NULL);

        (void) add_link(links, data);
        *ret_checksums |= add_link(links, checksum);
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

/* Releases that write checksums can verify them. */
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
    g_autofree char *path = g_strconcat(
        "PATH=" HELPERS ":",
        g_getenv("PATH") != NULL ? g_getenv("PATH") : "/usr/bin", NULL);
    g_autofree char *temporary = g_strconcat("TMPDIR=", links, NULL);
    bool checksums;

    if (!qm__store_text(config, "<domain><os/><devices/></domain>", error))
        return false;
    sequence = link_files(p, disk, links, &checksums);
    return (!checksums || verify(s, links, log, error)) &&
           qm__run_tool(s, doing,
                        QM_ARGV("env", path, temporary, "virtnbdrestore", "-i",
                                links, "-o", dir, "--sequence", sequence, "-f",
                                socket, "--logfile", log),
                        NULL, error);
}

bool
qm__backup_extract(qm_session *s, const qm_backup_point *p, const qm_disk *disk,
                   const char *path, const char *format, GError **error)
{
    g_autofree char *links =
        g_strdup_printf("%s/restore.%d", qm__run_dir(), (int) getpid());
    g_autofree char *dir = g_strconcat(path, ".d", NULL);
    g_autofree char *image = g_build_filename(dir, disk->target, NULL);
    g_autofree char *raw = qm__point_data(p, disk, 0);
    qm_disk from = {
        .target = disk->target, .format = disk->format, .path = image};
    bool ok;

    qm__session_fills(s, path);
    if (!qm__file_remove(path, error))
        return false;
    if (g_strcmp0(disk->format, "raw") == 0) {
        from.path = raw;
        return qm__image_copy(s, &from, path, format, error);
    }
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
