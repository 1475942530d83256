/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What is to be known before a VM leaves.  Nothing is changed anywhere: what
 * can be told now need not be undone later.
 */
#include "config.h"
#include <string.h>
#include <sys/stat.h>
#include <libvirt/virterror.h>
#include "base/fail.h"
#include "base/timeouts.h"
#include "domain/domxml.h"
#include "domain/firmware.h"
#include "disk-users.h"
#include "send.h"
#include "target-host.h"
#include "travel-xml.h"
#include "volume.h"
#include "virt/vm-bound.h"

#define LOOK (60 * QM_S)

/* Pools that send_volume_at() has made. */
static void
drop_pools_here(const send_job *job)
{
    QM_EACH_IN (const send_copy, d, job->note->disks) {
        g_autofree char *dir = g_path_get_dirname(d->from->path);
        g_autofree char *name = send_pool_name(dir);

        send_pool_drop(job->here, name);
    }
}

void
send_job_clear(send_job *job)
{
    if (job->note != NULL && job->note->from != NULL && job->here != NULL)
        drop_pools_here(job);
    g_clear_pointer(&job->here, send_host_free);
    g_clear_pointer(&job->there, send_host_free);
    g_clear_pointer(&job->note, send_note_free);
    g_clear_pointer(&job->address, g_free);
    g_clear_pointer(&job->media, g_strfreev);
    g_clear_pointer(&job->remarks, g_ptr_array_unref);
}

G_GNUC_PRINTF(2, 3)
static void
remark(send_job *job, const char *format, ...)
{
    va_list ap;

    va_start(ap, format);
    g_ptr_array_add(job->remarks, g_strdup_vprintf(format, ap));
    va_end(ap);
}

/* --- the VM -------------------------------------------------------------- */

/* UEFI variables and a TPM's state lie where libvirt looks for them. */
static bool
is_state(const send_copy *d)
{
    return strcmp(d->from->target, "nvram") == 0 ||
           strcmp(d->from->target, "tpm") == 0;
}

/* Says in @error which disk it is about; false. */
static bool
disk_failed(const send_job *job, const send_copy *d, GError **error)
{
    return qm__fail_prefixed(error,
                             "disk %s of %s cannot be sent: ", d->from->target,
                             job->note->name);
}

static bool
measure(const send_job *job, virDomainPtr domain, send_copy *d, GError **error)
{
    virDomainBlockInfo info = {0};

    if (is_state(d)) /* it is known already */
        return true;
    if (virDomainGetBlockInfo(domain, d->from->target, &info, 0) < 0)
        return send_failed(job->here, "querying a disk's size", error);
    d->from->size = info.physical;
    d->from->allocated = MIN(info.allocation, info.physical);
    d->from->capacity = info.capacity;
    if (d->from->ignores_flush && !d->fixed && !job->off &&
        job->request->delete_disks)
        return qm__refuse(error,
                          "with cache='unsafe' QEMU never flushes its copy: "
                          "omit --delete-disks, or use --offline");
    return send_inspect(job, d, error);
}

/* What it will boot from next time is what it runs from. */
static bool
check_definition(send_job *job, virDomainPtr domain, GError **error)
{
    g_autoptr(GPtrArray) disks = g_ptr_array_new_with_free_func(send_copy_free);
    g_autofree char *xml =
        send_domain_xml(job->here, domain, VIR_DOMAIN_XML_INACTIVE, error);

    if (xml == NULL || !send_xml_disks(xml, disks, error))
        return false;
    QM_EACH_IN (const send_copy, d, disks)
        if (!send_is_sent(job->note->disks, d->from))
            return qm__refuse(error,
                              "%s has a disk in its persistent definition that "
                              "is not attached (%s): restart it first",
                              job->note->name, d->from->path);
    return true;
}

/* Bytes; 0: there is none. */
static uint64_t
state_size(const send_job *job, const char *path)
{
    g_autoptr(virStorageVol) volume = NULL;
    virStorageVolInfo info = {0};
    struct stat st;

    if (job->request->from == NULL)
        return stat(path, &st) == 0 ? (uint64_t) st.st_size : 0;
    volume = send_volume_at(job->here, path, NULL);
    return volume != NULL && virStorageVolGetInfo(volume, &info) == 0
               ? info.capacity
               : 0;
}

static void
add_state(send_job *job, const char *name, const char *path)
{
    uint64_t size = path != NULL ? state_size(job, path) : 0;
    send_copy *d;

    if (size == 0)
        return;
    d = send_copy_new(qm__disk_new());
    d->from->size = d->from->allocated = size;
    d->from->target = g_strdup(name);
    d->from->path = g_strdup(path);
    d->overlay = g_strdup(path);
    d->from->format = g_strdup("raw");
    d->fixed = d->from->local = true;
    g_ptr_array_add(job->note->disks, d);
}

/* Of a VM that runs they are in its memory. */
static bool
add_firmware(send_job *job, const char *xml, GError **error)
{
    g_auto(qm_firmware) f = {0};

    if (!qm__firmware_parse(xml, &f, error))
        return false;
    add_state(job, "nvram", f.nvram);
    add_state(job, "tpm", f.tpm);
    return true;
}

static bool
check_state(send_job *job, virDomainPtr domain, int state, const qm_domxml *dom,
            GError **error)
{
    if (job->off && !job->request->offline)
        return qm__refuse(error, "%s is off: use --offline to send it",
                          dom->name);
    if (!job->off && job->request->offline)
        return qm__refuse(
            error, "%s is not off: omit --offline to send it while it runs",
            dom->name);
    if (job->off && virDomainHasManagedSaveImage(domain, 0) > 0)
        return qm__refuse(error,
                          "%s has a saved state, which would stay here: start "
                          "it first",
                          dom->name);
    if (!job->off && state != VIR_DOMAIN_RUNNING)
        return qm__refuse(error, "%s is suspended: virsh resume it first",
                          dom->name);
    return job->off || dom->bound == NULL ||
           qm__refuse(error,
                      "the memory of %s cannot be saved: %s; shut it down, "
                      "then --offline",
                      dom->name, dom->bound);
}

static bool
read_vm(send_job *job, virDomainPtr domain, int state, const char *xml,
        GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;
    send_note *note = job->note;
    int autostart = 0;

    if (!qm__domxml_parse(xml, &dom, error))
        return false;
    if (qm__start_is_blocked(xml))
        return qm__refuse(error,
                          "%s on %s is an outdated copy: it was sent to "
                          "another host before",
                          dom->name, job->here->name);
    if (!job->off)
        (void) qm__ask_bound(job->here->uri, dom, qm__op_deadline(job->ctx));
    if (!send_xml_disks(xml, note->disks, error) ||
        !check_state(job, domain, state, dom, error) ||
        (job->off && !add_firmware(job, xml, error)))
        return false;
    note->name = g_strdup(dom->name);
    memcpy(note->uuid, dom->uuid, sizeof note->uuid);
    note->ran = !job->off;
    note->persistent = virDomainIsPersistent(domain) > 0;
    note->autostart =
        virDomainGetAutostart(domain, &autostart) == 0 && autostart != 0;
    job->memory = job->off ? 0 : dom->memory;
    job->emulated = g_strcmp0(dom->type, "kvm") != 0;
    for (guint i = 0; i < note->disks->len; i++)
        if (!measure(job, domain, note->disks->pdata[i], error))
            return disk_failed(job, note->disks->pdata[i], error);
    if (note->disks->len == 0)
        return qm__refuse(error, "%s has no disk to send: use virsh migrate",
                          note->name);
    job->has_history = virDomainSnapshotNum(domain, 0) > 0 ||
                       virDomainListAllCheckpoints(domain, NULL, 0) > 0;
    if (job->has_history)
        remark(job, SEND_HISTORY_STAYS);
    /* Those of a cluster have none; and from here it cannot be asked. */
    if (job->request->from != NULL && !note->persistent)
        return qm__refuse(
            error,
            "%s has no definition on %s: if a cluster runs it there, it would "
            "start it again.  Run quickmig send on that host, which can check",
            note->name, job->here->name);
    return job->off || !note->persistent ||
           check_definition(job, domain, error);
}

/* --- the other host ------------------------------------------------------ */

static bool
check_free(const send_job *job, GError **error)
{
    g_autoptr(virDomain) domain = NULL;

    if (!send_find_domain(job->there, job->note->uuid, &domain, error))
        return false;
    if (domain == NULL)
        domain = virDomainLookupByName(job->there->conn, job->note->name);
    return domain == NULL ||
           qm__refuse(error, "%s has a VM %s already%s", job->there->name,
                      virDomainGetName(domain),
                      virDomainIsActive(domain) > 0
                          ? ""
                          : ", which is off: virsh undefine it there, if it is "
                            "an old copy");
}

/* The one that was named; the one at the same directory; "default". */
static const send_pool *
choose_pool(const send_job *job, const GPtrArray *pools, const send_copy *d)
{
    g_autofree char *dir = g_path_get_dirname(d->from->path);
    const send_pool *found = NULL;

    QM_EACH_IN (const send_pool, p, pools) {
        if (job->request->pool != NULL && !is_state(d)) {
            if (strcmp(p->name, job->request->pool) == 0)
                return p;
        } else if (strcmp(p->dir, dir) == 0) {
            return p;
        } else if (strcmp(p->name, "default") == 0 && p->active &&
                   !is_state(d)) {
            found = p;
        }
    }
    return found;
}

/* Overlays are files, also those of a logical volume. */
static void
place_overlays(const GPtrArray *pools, send_copy *d)
{
    if (!d->to->device) {
        d->spool = g_strdup(d->to->pool);
        d->spool_dir = g_strdup(d->dir);
        return;
    }
    QM_EACH_IN (const send_pool, p, pools) {
        if (p->devices || !p->active ||
            (strcmp(p->name, "default") != 0 &&
             strcmp(p->dir, SEND_IMAGES) != 0))
            continue;
        d->spool = g_strdup(p->name);
        d->spool_dir = g_strdup(p->dir);
        return;
    }
    d->made = true;
    d->spool = send_pool_name(SEND_IMAGES);
    d->spool_dir = g_strdup(SEND_IMAGES);
}

static bool
use_pool(send_job *job, const GPtrArray *pools, const send_pool *p,
         send_copy *d, GError **error)
{
    if (!p->active)
        return qm__refuse(error,
                          "the storage pool %s of %s is not active: virsh "
                          "pool-start %s there",
                          p->name, job->there->name, p->name);
    d->dir = g_strdup(p->dir);
    d->to->pool = g_strdup(p->name);
    d->to->device = p->devices;
    place_overlays(pools, d);
    return true;
}

/* A directory that is no pool yet is checked by send_claim(). */
static bool
check_unused(const send_job *job, const send_copy *d, GError **error)
{
    bool taken;

    if (d->made && !d->to->device)
        return true;
    if (!send_volume_exists(job->there, d->to->pool, d->to->volume, &taken,
                            error))
        return false;
    return !taken || qm__refuse(error,
                                "%s has a file %s/%s already: delete it there, "
                                "or choose another --pool",
                                job->there->name, d->dir, d->to->volume);
}

static bool
place_disk(send_job *job, const GPtrArray *pools, send_copy *d, GError **error)
{
    const send_pool *p = choose_pool(job, pools, d);

    d->to->volume =
        !d->from->local
            ? g_strdup_printf("%s-%s.img", job->note->name, d->from->target)
            : g_path_get_basename(d->from->path);
    if (p != NULL)
        return use_pool(job, pools, p, d, error);
    if (job->request->pool != NULL && !is_state(d))
        return qm__refuse(error, "%s has no storage pool %s for disks",
                          job->there->name, job->request->pool);
    d->made = true;
    d->dir = d->from->device ? g_strdup(SEND_IMAGES)
                             : g_path_get_dirname(d->from->path);
    d->to->pool = send_pool_name(d->dir);
    place_overlays(pools, d);
    return true;
}

/* Two disks of the same name, from two directories. */
static bool
check_names(const GPtrArray *disks, GError **error)
{
    for (guint i = 0; i < disks->len; i++)
        for (guint k = 0; k < i; k++) {
            const send_copy *a = disks->pdata[i], *b = disks->pdata[k];

            if (strcmp(a->dir, b->dir) == 0 &&
                strcmp(a->to->volume, b->to->volume) == 0)
                return qm__refuse(
                    error, "%s and %s would both become %s/%s there",
                    a->from->path, b->from->path, a->dir, a->to->volume);
        }
    return true;
}

static bool
check_space(const send_job *job, const GPtrArray *pools, GError **error)
{
    const GPtrArray *disks = job->note->disks;

    QM_EACH_IN (const send_pool, p, pools) {
        uint64_t need = 0;

        for (guint k = 0; k < disks->len; k++) {
            const send_copy *d = disks->pdata[k];

            if (strcmp(d->to->pool, p->name) == 0)
                need += d->from->allocated +
                        (k == 0 && job->way == SEND_BY_COPY ? job->memory : 0);
        }
        if (need > 0 && need > p->space) {
            g_autofree char *have = qm__bytes(p->space);
            g_autofree char *want = qm__bytes(need);

            return qm__refuse(error,
                              "the storage pool %s of %s has %s left, and %s "
                              "are needed",
                              p->name, job->there->name, have, want);
        }
    }
    return true;
}

static bool
place_disks(send_job *job, GError **error)
{
    g_autoptr(GPtrArray) pools = NULL;
    GPtrArray *disks = job->note->disks;

    if (!send_pools(job->there, &pools, error))
        return false;
    QM_EACH_IN (send_copy, d, disks) {
        if (!d->is_backing && !place_disk(job, pools, d, error))
            return false;
        if (!d->is_backing && !send_choose_method(job, d, error))
            return disk_failed(job, d, error);
        if (!check_unused(job, d, error))
            return false;
    }
    return check_names(disks, error) && check_space(job, pools, error);
}

/* For the plan only: the search is repeated before anything is deleted. */
static void
report_shared_disks(send_job *job)
{
    g_autoptr(send_users) users = send_users_find(job);

    QM_EACH_IN (const send_copy, d, job->note->disks) {
        g_autofree char *reason =
            d->is_backing ? NULL : send_users_of(users, d->from->path);

        if (reason != NULL)
            remark(job, "%s will not be deleted: %s", d->from->path, reason);
    }
}

static void
look_for_media(send_job *job, const char *xml)
{
    g_autoptr(GStrvBuilder) missing = g_strv_builder_new();
    g_auto(GStrv) media = send_xml_media(xml);

    for (size_t i = 0; media[i] != NULL; i++) {
        g_autoptr(virStorageVol) volume =
            virStorageVolLookupByPath(job->there->conn, media[i]);

        if (volume != NULL)
            continue;
        g_strv_builder_add(missing, media[i]);
        remark(job, "%s does not exist there: its drive will be empty",
               media[i]);
    }
    job->media = g_strv_builder_end(missing);
}

/* What it needs of a host is checked on a thread, while the rest is. */
typedef struct {
    const send_host *host;
    char *xml;
    bool running;
    send_fit fit;
    GError *error;
} fit_check;

static void
clear_fit_check(fit_check *c)
{
    g_free(c->xml);
    send_fit_clear(&c->fit);
    g_clear_error(&c->error);
}
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(fit_check, clear_fit_check)

static void *
run_fit_check(void *data)
{
    fit_check *c = data;

    (void) send_fit_look(c->host, c->xml, c->running, qm__deadline_in(LOOK),
                         &c->fit, &c->error);
    return NULL;
}

/* Of a check that has ended. */
static bool
accept_fit(send_job *job, fit_check *c, GError **error)
{
    const send_fit *fit = &c->fit;

    if (c->error != NULL)
        return qm__propagate(error, &c->error);
    if (fit->obstacle != NULL)
        return qm__refuse(
            error, "%s cannot run on %s: %s%s", job->note->name,
            job->there->name, fit->obstacle,
            fit->network ? " (--network OLD=NEW selects another one)" : "");
    if (fit->doubt != NULL)
        remark(job, "%s", fit->doubt);
    job->rating = fit->rating;
    return true;
}

/* All but what the other host is like. */
static bool
check_route(send_job *job, virDomainPtr domain, int state, const char *xml,
            GError **error)
{
    if (!read_vm(job, domain, state, xml, error))
        return false;
    if (send_same_host(job->here, job->there))
        return qm__refuse(error, "%s is this host", job->there->uri);
    if (!check_free(job, error) ||
        (!job->off && !send_check_host_cpu(job, xml, error)) ||
        !send_choose_way(job, error) || !place_disks(job, error))
        return false;
    look_for_media(job, xml);
    if (job->request->delete_disks)
        report_shared_disks(job);
    return true;
}

bool
send_route(send_job *job, virDomainPtr domain, GError **error)
{
    g_autofree char *xml = send_domain_xml(job->here, domain, 0, error);
    /* What it needs of a host has nothing to do with where its disks are. */
    g_autoptr(GPtrArray) none = g_ptr_array_new();
    const send_places there = {
        .disks = none,
        .there = true,
        .networks = (const char *const *) job->request->networks};
    g_auto(fit_check) check = {.host = job->there};
    GThread *thread;
    int state;
    bool ok;

    job->note = send_note_new();
    job->note->from = g_strdup(job->request->from);
    job->note->to = g_strdup(job->there->uri);
    job->note->undefine = job->request->undefine || job->request->delete_disks;
    job->note->delete_disks = job->request->delete_disks;
    job->remarks = g_ptr_array_new_with_free_func(g_free);
    if (xml == NULL)
        return false;
    if (virDomainGetState(domain, &state, NULL, 0) < 0)
        return send_failed(job->here, "querying the VM's state", error);
    job->off = state == VIR_DOMAIN_SHUTOFF;
    check.running = !job->off;
    if (!send_xml_place(xml, &there, &check.xml, error))
        return false;
    thread = g_thread_try_new("look", run_fit_check, &check, NULL);
    ok = check_route(job, domain, state, xml, error);
    (void) (thread != NULL ? g_thread_join(thread) : run_fit_check(&check));
    return ok && accept_fit(job, &check, error);
}
