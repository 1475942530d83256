/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Looking at everything that the checks judge.  Each look has a deadline, and
 * one that fails is kept as what it is: something that could not be seen.
 * No VM and no storage is registered, reserved, locked or changed.
 */
#include "config.h"
#include <string.h>
#include <sys/stat.h>
#include <sys/timex.h>
#include "pacemaker/cluster.h"
#include "doctor.h"
#include "pacemaker/simulate/simulation.h"
#include "pacemaker/fence-devices.h"
#include "storage/scsi/lun.h"
#include "ops/cluster/resource-wait.h"
#include "storage/scsi/reservation.h"
#include "base/timeouts.h"
#include "virt/vm.h"
#include "vault/vault-address.h"
#include "base/share.h"
#include "events/event-log.h"
#include "virt/vm-bound.h"

#define CALL    (10 * QM_S)
#define AT_ONCE 8 /* LUNs looked at in parallel */

/* --- the cluster --------------------------------------------------------- */

static bool
ask_cluster(const qm_op_context *ctx, cli_patient *p, GError **error)
{
    if (qm__op_cib(ctx, &p->cib, error) &&
        qm__status_load(qm__op_deadline(ctx), &p->monitor, error))
        return true;
    g_clear_pointer(&p->cib, qm__cib_unref);
    return false;
}

static void
ask_corosync(cli_patient *p)
{
    g_autoptr(qm_cluster) cluster = NULL;

    if (!qm__cluster_open(qm__deadline_in(CALL), &cluster, NULL))
        return; /* the check "cluster" says so */
    p->self = g_strdup(qm__cluster_self(cluster)->name);
    qm__cluster_totem(cluster, &p->token_ms, &p->consensus_ms);
    (void) qm__corosync_read(qm__deadline_in(CALL), &p->corosync, NULL);
    (void) qm__cluster_attribute_managers(qm__deadline_in(CALL), &p->managers,
                                          NULL); /* NULL: not known */
}

/* Which nodes can no device fence? */
static void
ask_fencing(cli_patient *p)
{
    p->unfenced = g_ptr_array_new_with_free_func(g_free);
    QM_EACH (n, p->monitor->hosts) {
        if (qm__lacks_fence_device(n->name, qm__deadline_in(CALL)))
            g_ptr_array_add(p->unfenced, g_strdup(n->name));
    }
}

/* --- vaults and LUNs ----------------------------------------------------- */

static void
read_statuses(const qm_op_context *ctx, cli_patient *p)
{
    /* It borrows the documents. */
    qm_snapshot snapshot = {.cib = p->cib, .monitor = p->monitor};

    qm__snapshot_add_reports(ctx, &snapshot);
    if (snapshot.failures != NULL) {
        if (p->looks->len > 0) /* the check "failover" reports its error */
            (void) qm__snapshot_simulate(ctx, &snapshot, true,
                                         &p->simulation_error);
        p->shortages = qm__capacity_findings(&snapshot);
    }
    p->statuses = qm__vm_statuses_read(ctx, &snapshot, p->looks);
    snapshot.cib = NULL;
    snapshot.monitor = NULL;
    qm__snapshot_clear(&snapshot);
}

static void
free_lun(gpointer data)
{
    cli_lun *l = data;

    g_free(l->resource);
    g_free(l->what);
    g_free(l->name);
    g_clear_error(&l->error);
    g_free(l);
}

typedef struct {
    const qm_op_context *ctx;
    const qm_vm_report *look;
    const qm_url *url;
    cli_lun *lun;
} lun_job;

static bool
look_at_lun(const lun_job *job, GError **error)
{
    qm_lun_params params = {.url = job->url, .nexus = QM_NEXUS_READER};
    int64_t deadline = qm__op_deadline(job->ctx);
    g_autoptr(qm_lun) lun = NULL;
    g_auto(qm_pr_state) state = {0};
    char *secret = NULL;
    bool ok;

    if (!qm__chap_secret(job->ctx, job->url, job->look->target->hypervisor,
                         job->lun->vault, &secret, error))
        return false;
    params.chap_secret = secret;
    ok = qm__lun_open(&params, deadline, &lun, error);
    qm__secret_free(secret);
    if (!ok || !qm__lun_find_protection(lun, deadline, error) ||
        !qm__pr_read(lun, deadline, &state, error))
        return false;
    job->lun->read_only = qm__lun_info(lun)->read_only;
    job->lun->immediate = qm__lun_info(lun)->immediate;
    job->lun->untuned = qm__lun_info(lun)->untuned;
    job->lun->holder = state.holder;
    job->lun->keys = state.keys != NULL ? state.keys->len : 0;
    return true;
}

static void
work(gpointer data, gpointer user_data)
{
    lun_job *job = data;

    (void) look_at_lun(job, &job->lun->error);
    g_free(job);
}

static void
add_lun(const qm_op_context *ctx, cli_patient *p, GThreadPool *pool,
        const qm_vm_report *look, const char *what, const qm_url *url)
{
    lun_job *job = g_new0(lun_job, 1);

    job->ctx = ctx;
    job->look = look;
    job->url = url;
    job->lun = g_new0(cli_lun, 1);
    job->lun->resource = g_strdup(look->target->resource);
    job->lun->what = g_strdup(what);
    job->lun->name = g_strdup_printf("%s/%d", url->iqn, url->lun);
    job->lun->vault = strcmp(what, "vault") == 0;
    job->lun->unfenced = look->target->unfenced && !job->lun->vault;
    g_ptr_array_add(p->luns, job->lun);
    (void) g_thread_pool_push(pool, job, NULL);
}

static void
look_at_luns(const qm_op_context *ctx, cli_patient *p)
{
    g_autoptr(GPtrArray) urls =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm_url_free);
    GThreadPool *pool = g_thread_pool_new(work, NULL, AT_ONCE, FALSE, NULL);

    p->luns = g_ptr_array_new_with_free_func(free_lun);
    QM_EACH_IN (const qm_vm_report, look, p->looks) {
        qm_url *url;

        if (look->error != NULL || look->dom == NULL)
            continue; /* the check "vaults" says so */
        if (qm_url_parse(look->target->vault, &url, NULL)) {
            g_ptr_array_add(urls, url);
            if (qm__vault_is_reserved(url->text) && qm__vault_path(url) == NULL)
                add_lun(ctx, p, pool, look, "vault", url);
        }
        QM_EACH_IN (const qm_disk, disk, look->dom->disks) {
            g_autofree char *what = g_strconcat("disk ", disk->target, NULL);

            add_lun(ctx, p, pool, look, what, disk->url);
        }
    }
    g_thread_pool_free(pool, FALSE, TRUE);
}

/* --- this host ----------------------------------------------------------- */

#define OTHERS_WRITE 0022u
#define OTHERS_ALL   0077u

static const cli_path_rule rules[] = {
    {"/etc/iscsi/initiatorname.iscsi", OTHERS_WRITE, false,
     "whoever can change this host's initiator name can take away its "
     "reservations"},
    {"/etc/libvirt/secrets", OTHERS_ALL, false,
     "it holds the CHAP secrets of the storage"},
    {"/var/log/quickmig", OTHERS_ALL, false,
     "the log names targets and guests"},
};
static const cli_path_rule run_rule = {
    NULL, OTHERS_WRITE, false,
    "whoever can write there can stop or manipulate gates"};
static const cli_path_rule control_rule = {
    NULL, OTHERS_ALL, false,
    "whoever can reach it can make a gate release its disk"};
static const cli_path_rule vault_rule = {
    NULL, OTHERS_ALL, true, "a vault holds the guest's memory and XML"};

static void
free_path(gpointer data)
{
    g_free(((cli_path_state *) data)->path);
    g_free(data);
}

static void
look_at_path(cli_patient *p, const char *path, const cli_path_rule *rule)
{
    cli_path_state *s = g_new0(cli_path_state, 1);
    struct stat st;

    s->path = g_strdup(path);
    s->rule = rule;
    if (qm__path_stat(path, &st) == 0) {
        s->mode = st.st_mode & 07777;
        s->foreign = st.st_uid != 0;
    } else {
        s->missing = true;
    }
    g_ptr_array_add(p->paths, s);
}

/* The gates' control sockets. */
static void
look_at_controls(cli_patient *p)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), "gate", NULL);

    QM_EACH_FILE (name, path)
        if (g_str_has_suffix(name, ".control")) {
            g_autofree char *full = g_build_filename(path, name, NULL);

            look_at_path(p, full, &control_rule);
        }
}

static void
look_at_paths(cli_patient *p)
{
    p->paths = g_ptr_array_new_with_free_func(free_path);
    for (size_t i = 0; i < G_N_ELEMENTS(rules); i++)
        look_at_path(p, rules[i].path, &rules[i]);
    look_at_path(p, qm__run_dir(), &run_rule);
    look_at_controls(p);
    QM_EACH_IN (const qm_vm_report, look, p->looks)
        if (look->error == NULL &&
            qm__vault_in_file_system(look->target->vault))
            look_at_path(p, look->target->vault, &vault_rule);
}

static void
look_at_clock(cli_patient *p)
{
    struct timex t = {0};

    if (adjtimex(&t) < 0)
        return;
    p->clock_known = true;
    p->clock_synchronized = !(t.status & STA_UNSYNC);
}

bool
cli_runs_here(const cli_patient *p, const qm_vm_report *look)
{
    return look->error == NULL && look->record.state == QM_STATE_RUNNING &&
           g_strcmp0(look->record.owner.name, p->self) == 0;
}

/* One QEMU that hangs must not cost a deadline for each VM. */
static void
ask_qemus(const cli_patient *p, int64_t deadline)
{
    QM_EACH_IN (const qm_vm_report, look, p->looks)
        if (cli_runs_here(p, look) && !qm__passed(deadline))
            (void) qm__ask_bound(look->target->hypervisor, look->dom, deadline);
}

/* A file server that hangs may have blocked libvirtd, too. */
static void
ask_libvirt(const qm_op_context *ctx, cli_patient *p)
{
    g_autoptr(qm_mount) hung = qm__share_past_outage();
    int64_t deadline =
        hung != NULL ? qm__deadline_in(3 * QM_S) : qm__op_deadline(ctx);

    (void) qm__inventory_read(ctx->connect, true, deadline, &p->host,
                              &p->host_error);
    ask_qemus(p, MIN(deadline, qm__deadline_in(CALL)));
}

void
cli_patient_gather(const qm_op_context *ctx, cli_patient *p)
{
    ask_corosync(p);
    if (ask_cluster(ctx, p, &p->cluster_error)) {
        ask_fencing(p);
        p->events = qm__ev_log_load();
        if (qm__vm_reports_all(ctx, &p->looks, &p->looks_error))
            qm__vm_reports_read(ctx, p->looks);
        cli_patient_secrets(ctx, p);
        cli_patient_direct(ctx, p);
    }
    if (p->looks != NULL) {
        read_statuses(ctx, p);
        if (p->cib != NULL) /* the above reports a broken scheduler */
            (void) qm__simulate_loops(p->cib, &p->loop, NULL);
        look_at_luns(ctx, p);
        p->weak_mounts = cli_weak_mounts(p->looks, NULL);
        p->pools = qm__pool_reports(ctx, p->cib, p->looks);
        cli_patient_nfs(p);
        cli_patient_attached(p);
        cli_patient_volumes(p);
    }
    ask_libvirt(ctx, p);
    cli_patient_migration(ctx, p);
    (void) qm__initiator_name(&p->initiator, &p->initiator_error);
    look_at_paths(p);
    look_at_clock(p);
    cli_patient_clocks(p);
    cli_patient_setup(&p->setup);
    cli_patient_sbd(&p->sbd);
    (void) g_file_get_contents("/proc/drbd", &p->drbd, NULL,
                               NULL); /* or none */
    cli_patient_workers(p);
}

void
cli_patient_clear(cli_patient *p)
{
    qm__cib_unref(p->cib);
    qm__status_free(p->monitor);
    g_clear_error(&p->cluster_error);
    g_free(p->self);
    g_free(p->loop);
    g_clear_pointer(&p->managers, g_array_unref);
    g_clear_pointer(&p->unfenced, g_ptr_array_unref);
    g_clear_pointer(&p->luns, g_ptr_array_unref);
    g_clear_pointer(&p->looks, g_ptr_array_unref);
    g_clear_error(&p->looks_error);
    g_clear_error(&p->simulation_error);
    g_clear_pointer(&p->shortages, g_ptr_array_unref);
    g_clear_pointer(&p->statuses, g_array_unref);
    g_clear_pointer(&p->attached, g_ptr_array_unref);
    g_clear_pointer(&p->volumes, g_ptr_array_unref);
    g_clear_error(&p->volumes_error);
    g_clear_pointer(&p->direct, g_ptr_array_unref);
    g_clear_pointer(&p->secrets, g_ptr_array_unref);
    qm__inventory_free(p->host);
    g_clear_error(&p->host_error);
    qm__rehearsal_free(p->migration);
    g_free(p->initiator);
    g_clear_error(&p->initiator_error);
    g_clear_pointer(&p->paths, g_ptr_array_unref);
    g_clear_pointer(&p->weak_mounts, g_ptr_array_unref);
    g_clear_pointer(&p->nfs, g_ptr_array_unref);
    g_clear_pointer(&p->events, g_ptr_array_unref);
    g_clear_pointer(&p->pools, g_ptr_array_unref);
    g_clear_pointer(&p->clocks, g_array_unref);
    cli_setup_clear(&p->setup);
    g_free(p->drbd);
    cli_sbd_clear(&p->sbd);
}
