/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * When a domain ends, libvirt gives the files of its disks back to root.  After
 * a move another host's QEMU uses them: it could not open them again, which it
 * does when the guest is resumed, and over NFS not even write.  So quickmig
 * sets the owner of remote files itself, and tells libvirt not
 * to.  The same goes for SELinux labels.  Any other file gets both back right
 * after the domain has ended.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uuid/uuid.h>
#include "base/each.h"
#include "base/file-system.h"
#include "base/share.h"
#include "domain/edit/disk-label.h"
#include "base/strv.h"
#include "file-owners.h"
#include "file-shield.h"
#include "virt/vm-busy.h"
#include "virt/vm-host.h"
#include "engine/engine-private.h"
#include "vault/vm-disks.h"

#define QEMU_CONF "/etc/libvirt/qemu.conf"
#define CONTEXT   "security.selinux"
/* Without categories: each host's libvirt chooses its own for QEMU. */
#define IMAGE_CONTEXT   "system_u:object_r:svirt_image_t:s0"
#define BACKING_CONTEXT "system_u:object_r:virt_content_t:s0"
#define CONTEXT_MAX     256

/* --- files whose owner quickmig sets ------------------------------------- */

/* No API reports these settings. */
static bool
is_turned_off(const char *setting)
{
    g_autofree char *pattern = g_strdup_printf("^\\s*%s\\s*=\\s*0", setting);
    g_autofree char *conf = NULL;

    return g_file_get_contents(QEMU_CONF, &conf, NULL, NULL) &&
           g_regex_match_simple(pattern, conf, G_REGEX_MULTILINE | G_REGEX_RAW,
                                0);
}

bool
qm__libvirt_changes_owners(const qm_engine *e)
{
    return (e->params.hypervisor == NULL ||
            strstr(e->params.hypervisor, "/system") != NULL) &&
           !is_turned_off("dynamic_ownership");
}

/* One of libvirt's security drivers. */
typedef struct {
    const char *model;
    bool selinux;
    uid_t uid; /* otherwise: QEMU's */
    gid_t gid;
} driver;

/* Those that change files on this host; returns their number. */
static unsigned
find_drivers(qm_engine *e, driver ret[2])
{
    int64_t deadline = qm__engine_call(e, e->t.end);
    driver dac = {.model = "dac"};
    unsigned n = 0;

    if (qm__libvirt_changes_owners(e) &&
        qm__vm_qemu_user(e->vm, deadline, &dac.uid, &dac.gid, NULL))
        ret[n++] = dac;
    if (qm__vm_has_selinux(e->vm, deadline) &&
        !is_turned_off("security_default_confined"))
        ret[n++] = (driver){.model = "selinux", .selinux = true};
    return n;
}

static const char *
context_for(const qm_disk *l)
{
    return l->depth == 0 ? IMAGE_CONTEXT : BACKING_CONTEXT;
}

static bool
is_given(const driver *d, const qm_disk *l)
{
    g_autoptr(qm_share) io = qm__share_new(l->path, QM_SHARE_BRIEFLY);
    char context[CONTEXT_MAX] = "";
    struct stat st;

    if (d->selinux)
        return qm__share_getxattr(io, l->path, CONTEXT, context,
                                  sizeof context - 1) > 0 &&
               strcmp(context, context_for(l)) == 0;
    return qm__path_stat(l->path, &st) == 0 && st.st_uid == d->uid &&
           st.st_gid == d->gid;
}

/* Only what libvirt would give to QEMU as well.  That excludes a data file, or
 * a backing file without a format, that only an image's header names. */
static bool
give(const driver *d, const qm_disk *l)
{
    g_autoptr(qm_share) io = NULL;
    const char *context = context_for(l);
    struct stat st;

    if (l->path == NULL || qm__path_stat(l->path, &st) != 0 ||
        !S_ISREG(st.st_mode) ||
        (l->depth > 0 && (l->use != QM_USE_BACKING || l->format == NULL)))
        return false;
    io = qm__share_new(l->path, QM_SHARE_BRIEFLY);
    return is_given(d, l) ||
           (d->selinux ? qm__share_setxattr(io, l->path, CONTEXT, context,
                                            strlen(context) + 1)
                       : qm__share_chown(io, l->path, d->uid, d->gid)) == 0;
}

/* A layer on the network, such as a gate below an overlay, has no label. */
static bool
give_chain(const driver *d, const GPtrArray *layers, const char *target)
{
    QM_EACH_IN (const qm_disk, l, layers)
        if (strcmp(l->target, target) == 0 &&
            (l->path != NULL || l->pool != NULL) && !give(d, l))
            return false;
    return true;
}

/* A local file system checks access only when a file is opened.  There the
 * label is not worth its price: the target of a blockcopy inherits it. */
static bool
is_remote_disk(const qm_disk *l)
{
    return l->depth == 0 && l->use == QM_USE_EXCLUSIVE && l->path != NULL &&
           qm__fs_kind(l->path) != QM_FS_LOCAL;
}

static const qm_disk *
find_top(const GPtrArray *layers, const char *target)
{
    QM_EACH_IN (const qm_disk, l, layers)
        if (l->depth == 0 && strcmp(l->target, target) == 0)
            return l;
    return NULL;
}

typedef struct {
    qm_engine *e;
    const char *xml;
    GPtrArray *defined, *layers; /* of the definition, and of xml */
} domain_files;

static bool
claim(const domain_files *f, const driver *d, const qm_disk *top)
{
    const qm_disk *own = find_top(f->defined, top->target);

    if (qm__label_is_default(own != NULL ? f->e->xml : f->xml, top->target,
                             d->model, true))
        return give_chain(d, f->layers, top->target);
    /* An overlay on a file that has a label of its own. */
    return (own == NULL || g_strcmp0(own->name, top->name) != 0) &&
           qm__label_is_default(f->xml, top->target, d->model, false) &&
           give(d, top);
}

/* A label on a file that QEMU cannot use by default is not ours. */
static bool
is_claimed(const domain_files *f, const driver *d, const qm_disk *top)
{
    return (find_top(f->defined, top->target) == NULL ||
            qm__label_is_default(f->e->xml, top->target, d->model, true)) &&
           is_given(d, top);
}

/* @xml with @edit applied to each remote disk and driver that @select accepts;
 * NULL: unchanged.  Whatever fails here is left to libvirt, which reports it.
 * @ret_paths, unless it is NULL, gets the files whose label was edited.
 */
static char *
edit_labels(qm_engine *e, const char *xml,
            bool (*select)(const domain_files *, const driver *,
                           const qm_disk *),
            char *(*edit)(const char *, const char *, const char *),
            GStrv *ret_paths)
{
    qm_disk_host host = qm__engine_disk_host(e, e->t.end);
    g_autoptr(GPtrArray) defined = NULL;
    g_autoptr(GPtrArray) layers = NULL;
    domain_files f;
    driver drivers[2];
    unsigned n = find_drivers(e, drivers);
    char *result = NULL;

    if (n == 0 || !qm__vm_disks(e->xml, NULL, QM_DISKS_BOOT, &defined, NULL) ||
        !qm__vm_disks(xml, NULL, QM_DISKS_BOOT, &layers, NULL))
        return NULL;
    f = (domain_files){e, xml, defined, layers};
    qm__disk_complete_chains(layers, &host);
    QM_EACH_IN (const qm_disk, l, layers) {
        bool edited = false;

        for (unsigned k = 0; k < n && is_remote_disk(l); k++) {
            char *next = select(&f, &drivers[k], l)
                             ? edit(result != NULL ? result : xml, l->target,
                                    drivers[k].model)
                             : NULL;

            edited |= next != NULL;
            qm__take_edited_xml(&result, next);
        }
        if (edited && ret_paths != NULL)
            qm__strv_append(ret_paths, l->path);
    }
    return result;
}

char *
qm__files_claim(qm_engine *e, const char *xml)
{
    if (e->rehearsal || qm__disks_all_gated(e))
        return NULL;
    qm__shield_lower(qm__engine_uuid(e));
    return edit_labels(e, xml, claim, qm__label_keep, NULL);
}

void
qm__files_strip_labels(qm_engine *e, char **xml)
{
    if (strstr(*xml, "relabel") != NULL)
        qm__take_edited_xml(
            xml, edit_labels(e, *xml, is_claimed, qm__label_release, NULL));
}

bool
qm__files_get_reset(qm_engine *e)
{
    g_autofree char *live = NULL;

    g_clear_pointer(&e->reset_files, g_strfreev);
    if (!qm__disks_all_gated(e) &&
        qm__vm_live_xml(e->vm, qm__engine_call(e, e->t.end), &live, NULL))
        g_free(edit_labels(e, live, claim, qm__label_keep, &e->reset_files));
    return e->reset_files != NULL;
}

bool
qm__files_survive_migration(const qm_engine *e)
{
    struct statfs fs;

    for (char **path = e->reset_files; path != NULL && *path != NULL; path++)
        if (qm__path_statfs(*path, &fs) != 0 || fs.f_type != NFS_SUPER_MAGIC)
            return false;
    return true;
}

/* --- a domain that ends while libvirt does not answer -------------------- */

#define CLEANUP "cleanup" /* note: the name of such a domain */

static char *
status_path(const char *name)
{
    return g_strdup_printf(QM_LIBVIRT_STATUS_DIR "/%s.xml", name);
}

/* libvirt cleans up by its status file, so that has the labels that count. */
bool
qm__files_shield_from_cleanup(const qm_engine *e, const uint8_t *uuid)
{
    g_autofree char *path = NULL, *status = NULL;
    g_autoptr(GPtrArray) layers = NULL;
    g_auto(qm_local) note = {0};
    g_auto(GStrv) files = NULL;
    char *xml, *end;

    if (!qm__libvirt_changes_owners(e) || !qm__local_find_vm(uuid, &note))
        return true;
    path = status_path(note.name);
    if (!g_file_get_contents(path, &status, NULL, NULL))
        return access(path, F_OK) != 0;
    if ((xml = strstr(status, "<domain ")) == NULL ||
        (end = g_strrstr(xml, "</domstatus>")) == NULL)
        return true; /* libvirt cannot read it either */
    *end = '\0';
    if (!qm__vm_disks(xml, NULL, QM_DISKS_BOOT, &layers, NULL))
        return false;
    QM_EACH_IN (const qm_disk, l, layers) {
        g_autofree char *unlabeled =
            is_remote_disk(l) ? qm__label_keep(xml, l->target, "dac") : NULL;

        if (unlabeled != NULL)
            qm__strv_append(&files, l->path);
    }
    return files == NULL || (qm__note_write(uuid, CLEANUP, note.name, NULL) &&
                             qm__shield_raise(uuid, files));
}

/* libvirt removes the status file after it has restored the labels. */
void
qm__files_end_shields(void)
{
    g_autofree char *vms = g_build_filename(qm__run_dir(), "vm", NULL);

    QM_EACH_FILE (dir, vms) {
        g_autofree char *name = NULL, *status = NULL, *slot = NULL;
        g_autoptr(qm_lock) lock = NULL;
        uuid_t uuid;

        if (uuid_parse(dir, uuid) != 0 ||
            (name = qm__note_read(uuid, CLEANUP)) == NULL)
            continue;
        status = status_path(name);
        slot = qm__slot_path(uuid, QM_SLOT_GUEST);
        if (access(status, F_OK) != 0 &&
            qm__lock_take(slot, "the VM", 0, &lock, NULL) &&
            qm__shield_lower(uuid))
            qm__note_remove(uuid, CLEANUP);
    }
}

/* --- all others ---------------------------------------------------------- */

typedef struct {
    qm_share *io;
    int fd; /* O_PATH: of the same file, whatever becomes of its name */
    uid_t uid;
    gid_t gid;
    char context[CONTEXT_MAX];
    ssize_t context_length; /* below 0: it has none */
} held;

/* The calls for extended attributes reject an O_PATH descriptor. */
static char *
path_of(const held *file)
{
    return g_strdup_printf("/proc/self/fd/%d", file->fd);
}

static void
restore_context(qm_engine *e, const held *file)
{
    g_autofree char *path = path_of(file);
    char now[CONTEXT_MAX] = "";

    if (file->context_length > 0 &&
        qm__share_getxattr(file->io, path, CONTEXT, now, sizeof now - 1) > 0 &&
        strcmp(now, file->context) != 0 &&
        qm__share_setxattr(file->io, path, CONTEXT, file->context,
                           (size_t) file->context_length) != 0)
        qm__engine_report(e, "disks",
                          "cannot restore a file's SELinux label: %s",
                          g_strerror(errno));
}

static bool
stat_held(const held *file, struct stat *ret)
{
    return qm__share_fstatat(file->io, file->fd, "", ret, AT_EMPTY_PATH) == 0;
}

static void
close_held(const held *file)
{
    if (file->fd >= 0)
        (void) qm__share_close(file->io, file->fd); /* nothing was written */
    qm__share_free(file->io);
}

static void
hold(GArray *files, const GPtrArray *disks)
{
    QM_EACH_IN (const qm_disk, s, disks) {
        held file = {0};
        struct stat st;

        if (!s->local)
            continue;
        file.io = qm__share_new(s->source, QM_SHARE_BRIEFLY);
        file.fd = qm__share_openat(file.io, AT_FDCWD, s->source,
                                   O_PATH | O_CLOEXEC, 0);
        if (file.fd < 0 || !stat_held(&file, &st) || !S_ISREG(st.st_mode)) {
            close_held(&file);
            continue;
        }
        file.uid = st.st_uid;
        file.gid = st.st_gid;
        file.context_length = qm__share_getxattr(file.io, s->source, CONTEXT,
                                                 file.context, CONTEXT_MAX - 1);
        g_array_append_val(files, file);
    }
}

static bool
goes_on_elsewhere(const qm_engine *e)
{
    const qm_node *self = qm__cluster_self(e->cluster);

    if (e->record.state == QM_STATE_RUNNING ||
        e->record.state == QM_STATE_RESTORING)
        return e->record.owner.id != self->id &&
               qm__vm_started(qm__engine_uuid(e)) != 0;
    return e->record.target.id != 0 && e->record.target.id != self->id;
}

GArray *
qm__files_hold(qm_engine *e)
{
    GArray *files = g_array_new(FALSE, FALSE, sizeof(held));
    g_autoptr(GPtrArray) disks = NULL;

    if (!goes_on_elsewhere(e) || !qm__engine_need_xml(e, NULL) ||
        !qm__sources_read(e->xml, &disks, NULL))
        return files;
    hold(files, disks);
    hold(files, e->sources->disks);
    hold(files, e->sources->added);
    return files;
}

void
qm__files_let_go(qm_engine *e, GArray *files)
{
    QM_EACH_ITEM (const held, file, files) {
        g_autofree char *path = path_of(file);
        struct stat st;

        if (stat_held(file, &st) &&
            (st.st_uid != file->uid || st.st_gid != file->gid) &&
            qm__share_chown(file->io, path, file->uid, file->gid) != 0)
            qm__engine_report(e, "disks", "a file is still owned by root: %s",
                              g_strerror(errno));
        restore_context(e, file);
        close_held(file);
    }
    g_array_unref(files);
}
