/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Checks of each VM: its resource, its vault, its LUNs.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "ops/lookup/resource-defaults.h"
#include "doctor.h"
#include "image/room.h"
#include "pacemaker/edit/stop-hold.h"
#include "storage/scsi/reservation.h"
#include "vault/vault-address.h"
#include "ops/diagnose/outage.h"

#define STICKINESS 200

/* The operations that a VM needs, and what a VM without memory needs. */
static const struct {
    const char *name;
    const char *interval;
    unsigned advised; /* seconds, as in the agent's meta-data */
    bool memory;      /* moves the VM's memory */
} operations[] = {
    {"start", "0", 180, true},        {"stop", "0", 300, true},
    {"monitor", "10s", 30, false},    {"migrate_to", "0", 300, true},
    {"migrate_from", "0", 180, true},
};

/* Its vault, if it was read. */
static const qm_vm_report *
look_of(const cli_patient *p, const char *id)
{
    QM_EACH_IN (const qm_vm_report, look, p->looks)
        if (g_strcmp0(look->target->resource, id) == 0)
            return look->error == NULL && look->dom != NULL ? look : NULL;
    return NULL;
}

/* --- the resource -------------------------------------------------------- */

void
cli_check_stickiness(cli_examination *x, const qm_cib_rsc *n)
{
    const cli_patient *p = x->patient;
    const char *value = qm__cib_meta(p->cib, n, "resource-stickiness");

    if (qm__cib_score(value) <= 0)
        cli_find(x, CLI_WARNING, n->id,
                 g_strdup("its resource-stickiness is 0: it is moved back each "
                          "time a node returns or a constraint is removed"),
                 g_strdup_printf("crm_resource --resource %s --meta "
                                 "--set-parameter resource-stickiness "
                                 "--parameter-value %d",
                                 n->id, STICKINESS));
}

/* Its hardware may have changed since it was protected. */
static void
warn_not_migratable(cli_examination *x, const char *id, const char *why)
{
    cli_find(
        x, CLI_WARNING, id,
        g_strdup_printf("allow-migrate is true, but it cannot be migrated or "
                        "saved reliably (%s)",
                        why),
        g_strdup_printf(
            "crm_resource --resource %s --meta --set-parameter allow-migrate "
            "--parameter-value false && quickmig set %s stop_action=shutdown",
            id, id));
}

/* protect configures a VM so if its QEMU blocks migration, and only that VM's
 * node can ask. */
static bool
may_be_blocked(const cli_patient *p, const qm_vm_report *look)
{
    return look != NULL && !cli_runs_here(p, look) &&
           qm__vm_params(look->target)->stop_action != QM_STOP_SAVE;
}

void
cli_check_allow_migrate(cli_examination *x, const qm_cib_rsc *n)
{
    const cli_patient *p = x->patient;
    const char *value = qm__cib_meta(p->cib, n, "allow-migrate");
    const qm_vm_report *look = look_of(p, n->id);
    const char *bound = look != NULL ? look->dom->bound : NULL;
    bool allowed = qm__cib_bool(value, false);

    if (allowed && bound != NULL)
        warn_not_migratable(x, n->id, bound);
    if (!allowed && bound == NULL && !cli_moves_along(p, n->id) &&
        !(value != NULL && may_be_blocked(p, look)))
        cli_find(x, CLI_ERROR, n->id,
                 g_strdup("allow-migrate is not true: it is stopped and "
                          "started instead of moved"),
                 g_strdup_printf("crm_resource --resource %s --meta "
                                 "--set-parameter allow-migrate "
                                 "--parameter-value true",
                                 n->id));
}

static char *
set_operation(const char *id, const char *name, const char *interval,
              unsigned timeout)
{
    return g_strdup_printf(
        "cibadmin --modify --allow-create --scope resources --xml-text "
        "'<primitive id=\"%s\"><operations><op id=\"%s-%s-%s\" name=\"%s\" "
        "interval=\"%s\" timeout=\"%us\"/></operations></primitive>'",
        id, id, name, interval, name, interval, timeout);
}

static unsigned
timeout_of(const qm_vm_report *look, size_t i, unsigned least)
{
    return operations[i].advised == QM_STOP_TIMEOUT
               ? qm__stop_timeout_at(look->dom->memory, look->dom->teardown,
                                     least, 0)
               : qm__transfer_timeout(look->dom->memory, least);
}

void
cli_check_operations(cli_examination *x, const qm_cib_rsc *n)
{
    const qm_vm_report *look = look_of(x->patient, n->id);

    for (size_t i = 0; i < G_N_ELEMENTS(operations); i++) {
        unsigned timeout = operations[i].advised;

        if (qm__rsc_op(n, operations[i].name) != NULL)
            continue;
        if (look != NULL && operations[i].memory)
            timeout = timeout_of(look, i, timeout);
        cli_find(
            x, operations[i].memory ? CLI_WARNING : CLI_ERROR, n->id,
            operations[i].memory
                ? g_strdup_printf(
                      "it has no operation %s: the default timeout applies",
                      operations[i].name)
                : g_strdup("it has no monitor: a VM failure is not detected"),
            set_operation(n->id, operations[i].name, operations[i].interval,
                          timeout));
    }
}

static bool
asks_guest(const qm_cib_op *op)
{
    return qm__cib_score(qm__attr(op->params, "OCF_CHECK_LEVEL")) >= 10 ||
           qm__cib_score(qm__attr(op->meta, "OCF_CHECK_LEVEL")) >= 10;
}

void
cli_check_guest_agent(cli_examination *x, const qm_cib_rsc *n)
{
    const qm_vm_report *look = look_of(x->patient, n->id);

    QM_EACH (op, n->ops)
        if (look != NULL && !look->dom->has_agent && asks_guest(op) &&
            qm__params_ping_agent(qm__vm_params(look->target))) {
            cli_find(x, CLI_ERROR, n->id,
                     g_strdup("a monitor queries its guest agent, but its "
                              "domain XML has no guest agent channel: "
                              "its health is never checked"),
                     g_strdup_printf("quickmig vault edit %s", n->id));
            break;
        }
}

static void
check_timeout(cli_examination *x, const char *id, const qm_vm_report *look,
              const qm_cib_op *op, size_t i)
{
    /* Less than that is too little at the speed that is counted on. */
    unsigned least = timeout_of(look, i, 0);
    int64_t have = qm__cib_op_timeout(x->patient->cib, op);
    g_autofree char *memory = qm__bytes(look->dom->memory);

    if (have < 0 || have >= (int64_t) least * 1000)
        return;
    cli_find(x, CLI_WARNING, id,
             g_strdup_printf("%s has %" PRIi64 " s for %s of memory, which "
                             "may take %u s: it would time out",
                             operations[i].name, have / 1000, memory, least),
             g_strdup_printf("cibadmin --modify --xml-text '<op id=\"%s\" "
                             "timeout=\"%us\"/>'",
                             op->id,
                             timeout_of(look, i, operations[i].advised)));
}

void
cli_check_timeouts(cli_examination *x, const qm_cib_rsc *n)
{
    const qm_vm_report *look = look_of(x->patient, n->id);

    for (size_t i = 0; look != NULL && i < G_N_ELEMENTS(operations); i++) {
        const qm_cib_op *op = qm__rsc_op(n, operations[i].name);

        if (op != NULL && operations[i].memory)
            check_timeout(x, n->id, look, op, i);
    }
}

void
cli_check_on_fail(cli_examination *x, const qm_cib_rsc *n)
{
    for (size_t i = 0; i < G_N_ELEMENTS(operations); i++) {
        const qm_cib_op *op = qm__rsc_op(n, operations[i].name);
        const char *value = op != NULL ? op->on_fail : NULL;
        bool ignore = g_strcmp0(value, "ignore") == 0;

        if (!ignore && g_strcmp0(value, "block") != 0)
            continue;
        cli_find(
            x, ignore ? CLI_ERROR : CLI_WARNING, n->id,
            g_strdup_printf("%s has on-fail=%s: %s", operations[i].name, value,
                            ignore ? "a failure counts as success, and the "
                                     "cluster's state is wrong"
                                   : "after a failure the cluster does nothing "
                                     "until the resource is cleaned up"),
            g_strdup_printf(
                "cibadmin --modify --xml-text '<op "
                "id=\"%s\" on-fail=\"%s\"/>'",
                op->id,
                strcmp(operations[i].name, "stop") == 0 ? "fence" : "restart"));
    }
}

static const qm_outage *
down_of(const cli_patient *p, const char *id)
{
    for (guint i = 0; p->statuses != NULL && i < p->statuses->len; i++) {
        const qm_outage *down =
            g_array_index(p->statuses, qm_vm_status, i).down;

        if (down != NULL && g_strcmp0(down->resource, id) == 0)
            return down;
    }
    return NULL;
}

static void
warn_unmanaged(cli_examination *x, const qm_status_rsc *n)
{
    g_autoptr(qm_blocker) why =
        qm__blocker_of_unmanaged(x->patient->cib, x->patient->monitor, n);

    cli_find(x, CLI_WARNING, n->id,
             g_strdup("it is not managed: it is neither recovered nor moved"),
             g_strdup(why->fix));
}

void
cli_check_failures(cli_examination *x)
{
    const cli_patient *p = x->patient;
    /* Then none is managed. */
    bool maintenance = qm__cib_flag(p->cib, "maintenance-mode", false);

    QM_EACH (n, p->monitor->resources) {
        const qm_outage *down = down_of(p, n->id);
        const char *postponed =
            n->blocked ? qm__stop_hold_reason(p->cib, n->id) : NULL;

        if (!n->vm)
            continue;
        if (postponed != NULL) {
            cli_find(x, CLI_ERROR, n->id,
                     g_strconcat("it is blocked: ", postponed, NULL),
                     g_strdup_printf("repair its storage, or discard its "
                                     "memory: quickmig poweroff %s",
                                     n->id));
        } else if (down != NULL && !maintenance) {
            g_autofree char *why = qm__outage_text(down);

            cli_find(x, CLI_ERROR, n->id,
                     g_strconcat("it is down: ", why, NULL),
                     qm__outage_fix(down));
        } else if (n->blocked)
            cli_find(x, CLI_ERROR, n->id,
                     g_strdup("it is blocked: Pacemaker does nothing until it "
                              "is cleaned up"),
                     g_strdup_printf("crm_resource --cleanup --resource %s "
                                     "  # after reading quickmig history %s",
                                     n->id, n->id));
        else if (n->failed)
            cli_find(x, CLI_ERROR, n->id, g_strdup("its last action failed"),
                     g_strdup_printf("crm_resource --cleanup --resource %s "
                                     "  # after reading the agent's log",
                                     n->id));
        else if (!maintenance && !n->managed)
            warn_unmanaged(x, n);
    }
}

/* --- the vault ----------------------------------------------------------- */

void
cli_check_vaults(cli_examination *x)
{
    const GError *why = x->patient->looks_error;

    if (why != NULL)
        cli_find(x, CLI_ERROR, "cluster",
                 g_strdup_printf("its VMs were not checked: %s", why->message),
                 g_strdup("quickmig status"));
    QM_EACH_IN (const qm_vm_report, look, x->patient->looks)
        if (look->error != NULL && look->away == NULL)
            cli_find(
                x, CLI_ERROR, look->target->resource,
                g_strdup_printf("its vault %s cannot be read: %s",
                                look->target->vault != NULL
                                    ? look->target->vault
                                    : "(none is set)",
                                look->error->message),
                g_strdup_printf("quickmig status %s", look->target->resource));
}

static void
check_size(cli_examination *x, const qm_vm_report *look)
{
    uint64_t memory = look->dom->memory;
    uint64_t needed = qm__room_to_save(memory);
    g_autofree char *has = qm__bytes(look->info.image_capacity);
    g_autofree char *wants = qm__bytes(needed);
    g_autofree char *live = qm__bytes(qm__room_to_move_live(memory));
    bool directory = qm__vault_in_file_system(look->target->vault);

    if (!qm__params_need_image(qm__vm_params(look->target)))
        return;
    if (look->info.image_capacity < needed)
        cli_find(x, CLI_ERROR, look->target->resource,
                 g_strdup_printf(
                     "its vault has space for %s, a save needs up to %s: "
                     "migrations fail, and a stop shuts the guest down",
                     has, wants),
                 g_strdup_printf("%s to %" PRIu64 " bytes at least",
                                 directory ? "enlarge the file system"
                                           : "enlarge the vault's LUN",
                                 needed + QM_ROOM_BEFORE));
    else if (look->info.image_capacity < qm__room_to_move_live(memory))
        cli_find(x, CLI_INFO, look->target->resource,
                 g_strdup_printf(
                     "its vault has space for %s; mode=auto needs %s for live "
                     "migration, and uses quick mode (more downtime)",
                     has, live),
                 NULL);
}

void
cli_check_vault_size(cli_examination *x, const qm_vm_report *look)
{
    if (look->error == NULL && look->dom != NULL)
        check_size(x, look);
}

/* --- LUNs ---------------------------------------------------------------- */

void
cli_check_reservations(cli_examination *x, const cli_lun *l)
{
    if (l->unfenced &&
        g_error_matches(l->error, QM_ERROR, QM_ERROR_UNSUPPORTED))
        return; /* the check "unfenced-disks" says so */
    if (l->error != NULL)
        cli_find(
            x, CLI_ERROR, l->resource,
            g_strdup_printf("%s (%s): %s", l->what, l->name, l->error->message),
            g_strdup("check the iSCSI target: does the LUN exist, is "
                     "this initiator in its ACL, does it support "
                     "persistent reservations?"));
    else if (l->holder != 0 && !qm__key_is_ours(l->holder))
        cli_find(x, CLI_ERROR, l->resource,
                 g_strdup_printf("%s (%s) is reserved by something that is not "
                                 "quickmig (key 0x%016" PRIx64
                                 "): the VM cannot start",
                                 l->what, l->name, l->holder),
                 g_strdup_printf("sg_persist --out --clear "
                                 "--param-rk=0x%016" PRIx64
                                 " DEVICE   # on the host that holds it",
                                 l->holder));
    else if (l->read_only)
        cli_find(x, CLI_ERROR, l->resource,
                 g_strdup_printf("%s (%s) is write protected at the "
                                 "target",
                                 l->what, l->name),
                 g_strdup("make the LUN writable at the target"));
}

/* Of one disk, when it is known to be so; else of the parameter. */
void
cli_check_unfenced(cli_examination *x, const qm_vm_report *vm)
{
    const qm_vm_ref *t = vm->target;
    g_autoptr(GString) which = g_string_new(NULL);

    if (!t->unfenced)
        return;
    QM_EACH_IN (const cli_lun, l, x->patient->luns)
        if (l->unfenced && g_strcmp0(l->resource, t->resource) == 0 &&
            g_error_matches(l->error, QM_ERROR, QM_ERROR_UNSUPPORTED))
            g_string_append_printf(which, "%s%s", which->len > 0 ? ", " : "",
                                   l->what);
    cli_find(x, CLI_WARNING, t->resource,
             which->len > 0
                 ? g_strdup_printf(
                       "%s UNFENCED: its target has no reservations, and only "
                       "fencing blocks a failed node's writes",
                       which->str)
                 : g_strdup("allow_unfenced is true, but all of its reachable "
                            "disks support reservations: it is not needed"),
             which->len > 0
                 ? g_strdup("move the disk to a target that supports SCSI-3 "
                            "persistent reservations")
                 : g_strdup_printf("crm_resource --resource %s "
                                   "--delete-parameter allow_unfenced",
                                   t->resource));
}

void
cli_check_target(cli_examination *x, const cli_lun *l)
{
    g_autofree char *immediate = qm__bytes(l->immediate);

    if (l->error == NULL && l->untuned)
        cli_find(x, CLI_INFO, l->resource,
                 g_strdup_printf("the iSCSI target of its %s (%s) accepts only "
                                 "%s of immediate data, which slows down large "
                                 "writes",
                                 l->what, l->name, immediate),
                 g_strdup("at the target, set ImmediateData to Yes, and "
                          "FirstBurstLength and MaxRecvDataSegmentLength to "
                          "262144; see the storage guide"));
}

static void
compare_lun(cli_examination *x, GHashTable *seen, const char *resource,
            const char *what, const char *name)
{
    const char *other = g_hash_table_lookup(seen, name);

    if (other == NULL)
        g_hash_table_insert(seen, (gpointer) name,
                            g_strdup_printf("%s of %s", what, resource));
    else
        cli_find(x, CLI_ERROR, resource,
                 g_strdup_printf("its %s is the same LUN (%s) as the %s: one "
                                 "of them destroys the other",
                                 what, name, other),
                 g_strdup_printf("quickmig vault edit %s   # or correct the "
                                 "parameter vault",
                                 resource));
}

void
cli_check_one_lun_one_vm(cli_examination *x)
{
    g_autoptr(GHashTable) seen =
        g_hash_table_new_full(g_str_hash, g_str_equal, NULL, g_free);

    QM_EACH_IN (const cli_lun, l, x->patient->luns)
        compare_lun(x, seen, l->resource, l->what, l->name);
    QM_EACH_IN (const cli_attached_lun, l, x->patient->attached)
        if (l->at != NULL && l->at->wwid != NULL)
            compare_lun(x, seen, l->resource, l->what, l->at->wwid);
}
