/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * When a domain ends, libvirt gives the files of its disks back to root.  After
 * a move another host's QEMU uses them: it could not open them again, which it
 * does when the guest is resumed, and over NFS not even write.  So quickmig
 * sets the owner of the definition's remote files itself, and tells libvirt not
 * to. Any other file gets its owner back right after the domain has ended.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/file-system.h"
#include "domain/dac-label.h"
#include "engine-sources.h"
#include "guest/disk-host.h"
#include "engine-private.h"

#define QEMU_CONF "/etc/libvirt/qemu.conf"

/* --- files whose owner quickmig sets ------------------------------------- */

/* No API reports this setting. */
bool
qm__libvirt_changes_owners(const qm_engine *e)
{
    g_autofree char *conf = NULL;

    if (e->params.hypervisor != NULL &&
        strstr(e->params.hypervisor, "/system") == NULL)
        return false;
    return !g_file_get_contents(QEMU_CONF, &conf, NULL, NULL) ||
           !g_regex_match_simple("^\\s*dynamic_ownership\\s*=\\s*0", conf,
                                 G_REGEX_MULTILINE | G_REGEX_RAW, 0);
}

/* Only what libvirt would give to QEMU as well.  That excludes a data file, or
 * a backing file without a format, that only an image's header names. */
static bool
give_chain(const GPtrArray *layers, const char *target, uid_t uid, gid_t gid)
{
    for (guint i = 0; i < layers->len; i++) {
        const qm_layer *l = layers->pdata[i];
        struct stat st;

        if (strcmp(l->target, target) != 0)
            continue;
        if (l->path == NULL || stat(l->path, &st) != 0 ||
            !S_ISREG(st.st_mode) ||
            (l->depth > 0 && (l->use != QM_USE_BACKING || l->format == NULL)) ||
            ((st.st_uid != uid || st.st_gid != gid) &&
             chown(l->path, uid, gid) != 0))
            return false;
    }
    return true;
}

/* A local file system checks access only when a file is opened.  There the
 * label is not worth its price: the target of a blockcopy inherits it. */
static bool
is_remote(const qm_layer *l)
{
    return l->path != NULL && qm__fs_kind(l->path) != QM_FS_LOCAL;
}

/* Other disks are copied from the running domain into the vault, where the
 * label would pass for the administrator's. */
static bool
is_defined(const GPtrArray *defined, const qm_layer *top)
{
    for (guint i = 0; i < defined->len; i++) {
        const qm_layer *l = defined->pdata[i];

        if (l->depth == 0 && strcmp(l->target, top->target) == 0)
            return g_strcmp0(l->name, top->name) == 0;
    }
    return false;
}

char *
qm__files_claim(qm_engine *e, const char *xml)
{
    qm_disk_host host =
        qm__disk_host(e->params.hypervisor, qm__engine_call(e, e->t.end));
    g_autoptr(GPtrArray) defined = qm__layers_new();
    g_autoptr(GPtrArray) layers = qm__layers_new();
    char *result = NULL;
    uid_t uid;
    gid_t gid;

    /* Whatever fails here is left to libvirt, which reports it. */
    if (e->rehearsal || qm__disks_all_gated(e) ||
        !qm__libvirt_changes_owners(e) ||
        !qm__layers_of_domain(e->xml, defined, NULL) ||
        !qm__layers_of_domain(xml, layers, NULL) ||
        !qm__vm_qemu_user(e->vm, host.deadline, &uid, &gid, NULL))
        return NULL;
    qm__disk_complete_chains(layers, &host);
    for (guint i = 0; i < layers->len; i++) {
        const qm_layer *l = layers->pdata[i];
        char *next = NULL;

        if (l->depth == 0 && l->use == QM_USE_EXCLUSIVE && is_remote(l) &&
            is_defined(defined, l) && qm__dac_is_default(e->xml, l->target) &&
            give_chain(layers, l->target, uid, gid))
            next = qm__dac_no_relabel(result != NULL ? result : xml, l->target);
        if (next != NULL) {
            g_free(result);
            result = next;
        }
    }
    return result;
}

/* --- all others ---------------------------------------------------------- */

typedef struct {
    int fd; /* O_PATH: of the same file, whatever becomes of its name */
    uid_t uid;
    gid_t gid;
} held;

static void
hold(GArray *files, const GPtrArray *disks)
{
    for (guint i = 0; i < disks->len; i++) {
        const qm_source *s = disks->pdata[i];
        held file = {.fd = s->local ? open(s->source, O_PATH | O_CLOEXEC) : -1};
        struct stat st;

        if (file.fd < 0)
            continue;
        if (fstat(file.fd, &st) != 0 || !S_ISREG(st.st_mode)) {
            (void) close(file.fd);
            continue;
        }
        file.uid = st.st_uid;
        file.gid = st.st_gid;
        g_array_append_val(files, file);
    }
}

GArray *
qm__files_hold(qm_engine *e)
{
    GArray *files = g_array_new(FALSE, FALSE, sizeof(held));
    g_autoptr(GPtrArray) disks = NULL;

    if (e->record.state == QM_STATE_RUNNING || e->record.target.id == 0 ||
        e->record.target.id == qm__cluster_self(e->cluster)->id ||
        !qm__engine_need_xml(e, NULL) ||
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
    for (guint i = 0; i < files->len; i++) {
        const held *file = &g_array_index(files, held, i);
        struct stat st;

        if (fstat(file->fd, &st) == 0 &&
            (st.st_uid != file->uid || st.st_gid != file->gid) &&
            fchownat(file->fd, "", file->uid, file->gid, AT_EMPTY_PATH) != 0)
            qm__engine_report(e, "disks", "a file is still owned by root: %s",
                              g_strerror(errno));
        (void) close(file->fd);
    }
    g_array_unref(files);
}
