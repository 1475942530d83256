/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Checks of this node: libvirt, its initiator name, permissions, clock, and
 * whether what runs here agrees with the vaults.
 */
#include "config.h"
#include <string.h>
#include "ops/lookup/resource-defaults.h"
#include "doctor.h"
#include "domain/edit/marks.h"
#include "domain/edit/tpm.h"
#include "engine/guest/permit.h"
#include "engine/definition/working-copy.h"
#include "ops/diagnose/vm-problems.h"
#include "engine/action/idle-copy.h"

#define RESTART_LIBVIRT "systemctl restart libvirtd   # or virtqemud"
#define ATTRIBUTE       "quickmig-initiator" /* set by quickmigd */
/* iscsi-iname belongs to open-iscsi, which a node need not have. */
#define NEW_NAME                                                               \
    "mkdir -p /etc/iscsi && echo InitiatorName=iqn.2026-11.org.quickmig:"      \
    "$(cat /proc/sys/kernel/random/uuid) >/etc/iscsi/initiatorname.iscsi"
#define KNOWS_KEEP_TPM 8009000 /* virsh, as libvirt counts versions */

const char *
cli_self_name(const cli_patient *p)
{
    return p->self != NULL ? p->self : "this host";
}

void
cli_check_libvirt(cli_examination *x)
{
    const cli_patient *p = x->patient;

    if (p->host == NULL)
        cli_find(x, CLI_ERROR, cli_self_name(p),
                 g_strdup_printf(
                     "%s: VMs here cannot be monitored, migrated or stopped",
                     p->host_error->message),
                 g_strdup(RESTART_LIBVIRT));
}

/* Another node with the same name. */
static void
compare_names(cli_examination *x, GHashTable *seen, const char *node,
              const char *name)
{
    const char *other = g_hash_table_lookup(seen, name);

    if (other == NULL) {
        g_hash_table_insert(seen, g_strdup(name), g_strdup(node));
        return;
    }
    cli_find(
        x, CLI_ERROR, node,
        g_strdup_printf("its initiator name %s is also that of %s: the "
                        "iSCSI target treats them as one host, and "
                        "reservations do not protect one from the other",
                        name, other),
        g_strdup_printf(NEW_NAME "   # on %s, with no VM running there", node));
}

void
cli_check_initiator(cli_examination *x)
{
    const cli_patient *p = x->patient;
    g_autoptr(GHashTable) seen =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);

    if (p->initiator == NULL)
        cli_find(x, CLI_ERROR, cli_self_name(p),
                 g_strdup(p->initiator_error->message), g_strdup(NEW_NAME));
    else
        compare_names(x, seen, cli_self_name(p), p->initiator);
    QM_EACH (n, p->monitor != NULL ? p->monitor->hosts : NULL) {
        const char *node = n->name, *name;

        if (g_strcmp0(node, p->self) == 0)
            continue;
        name = qm__cib_transient(p->cib, node, ATTRIBUTE);
        if (name != NULL)
            compare_names(x, seen, node, name);
        else if (n->online)
            cli_find(x, CLI_INFO, node,
                     g_strdup("its initiator name is not known here: "
                              "quickmigd does not run there; run quickmig "
                              "doctor there, too"),
                     NULL);
    }
}

void
cli_check_permissions(cli_examination *x)
{
    QM_EACH_IN (const cli_path_state, s, x->patient->paths) {
        unsigned bad = s->mode & s->rule->forbidden;

        if (s->missing && s->rule->must_exist)
            cli_find(x, CLI_ERROR, s->path,
                     g_strdup_printf("it is missing: %s", s->rule->why),
                     g_strdup("mount its file system on this node"));
        else if (s->missing)
            continue;
        else if (s->foreign)
            cli_find(
                x, CLI_ERROR, s->path,
                g_strdup_printf("it does not belong to root: %s", s->rule->why),
                g_strdup_printf("chown root:root %s", s->path));
        else if (bad != 0)
            cli_find(
                x, CLI_ERROR, s->path,
                g_strdup_printf("its mode is %04o: %s", s->mode, s->rule->why),
                g_strdup_printf("chmod %04o %s", s->mode & ~bad, s->path));
    }
}

void
cli_check_clock(cli_examination *x)
{
    const cli_patient *p = x->patient;

    if (p->clock_known && !p->clock_synchronized)
        cli_find(
            x, CLI_INFO, cli_self_name(p),
            g_strdup("the clock is not synchronized: Pacemaker needs the "
                     "nodes' clocks to agree"),
            g_strdup(CLI_SET_NTP "   # needs chrony or systemd-timesyncd"));
}

/* --- what runs here ------------------------------------------------------ */

static bool
owned_here(const cli_patient *p, const qm_vm_report *look)
{
    return look->error == NULL && p->self != NULL &&
           (look->record.state == QM_STATE_RUNNING) &&
           strcmp(look->record.owner.name, p->self) == 0;
}

/* Makes Pacemaker probe it here, and run its monitor.  A cleanup does that only
 * after a failure. */
static char *
refresh_command(const cli_patient *p, const char *resource)
{
    return g_strdup_printf("crm_resource --refresh --resource %s --node %s",
                           resource, cli_self_name(p));
}

static void
check_gate(cli_examination *x, const qm_vm_report *look,
           const qm_gate_report *gate)
{
    const char *resource = look->target->resource;

    if (!gate->runs)
        cli_find(x, CLI_ERROR, resource,
                 g_strdup_printf("the gate of its disk %s is not running: the "
                                 "guest's I/O is blocked",
                                 gate->disk),
                 refresh_command(x->patient, resource));
    else if (gate->status.state == QM_GATE_FENCED)
        cli_find(x, CLI_ERROR, resource,
                 g_strdup_printf("the gate of its disk %s is fenced: %s",
                                 gate->disk, gate->status.reason),
                 refresh_command(x->patient, resource));
    else if (gate->status.state == QM_GATE_RECONNECTING)
        cli_find(x, CLI_ERROR, resource,
                 g_strdup_printf("the storage of its disk %s does not answer: "
                                 "the guest's I/O is blocked",
                                 gate->disk),
                 g_strdup("repair the storage network or the iSCSI target"));
    else if (gate->status.broken > 0)
        cli_find(
            x, CLI_WARNING, resource,
            g_strdup_printf("%u of the %u paths to its disk %s are broken "
                            "(%s); the active path is %s",
                            gate->status.broken, gate->status.paths, gate->disk,
                            gate->status.lame, gate->status.path),
            g_strdup(
                "check the cable, the switch and the iSCSI target's port"));
    else if (gate->status.reconnects > 0)
        cli_find(x, CLI_INFO, resource,
                 g_strdup_printf("its disk %s was unreachable %u times since "
                                 "the gate started; last: %s",
                                 gate->disk, (unsigned) gate->status.reconnects,
                                 gate->status.reason),
                 NULL);
}

void
cli_check_gates(cli_examination *x, const qm_vm_report *look)
{
    for (guint k = 0; owned_here(x->patient, look) && k < look->gates->len; k++)
        check_gate(x, look, look->gates->pdata[k]);
}

static const qm_vm_report *
look_for(const cli_patient *p, const uint8_t *uuid)
{
    QM_EACH_IN (const qm_vm_report, look, p->looks)
        if (look->error == NULL &&
            memcmp(look->info.uuid, uuid, QM_UUID_LEN) == 0)
            return look;
    return NULL;
}

/* What belongs to the guest stays; an older virsh refuses an option that it
 * does not know. */
static char *
undefine_command(const cli_patient *p, const qm_inventory_domain *d)
{
    g_autofree char *name = qm__shell_word(d->name);
    g_autofree char *kept = NULL;

    if (p->host->libvirt >= KNOWS_KEEP_TPM)
        return g_strdup_printf("virsh undefine --keep-nvram --keep-tpm %s",
                               name);
    if (d->xml != NULL && qm__tpm_keep_text(d->xml, &kept, NULL) &&
        kept != NULL)
        return g_strdup_printf(
            "virsh edit %s   # to keep its TPM's state: <backend "
            "type='emulator' persistent_state='yes'>; then: virsh undefine "
            "--keep-nvram %s",
            name, name);
    return g_strdup_printf("virsh undefine --keep-nvram %s", name);
}

/* The one that the vault does not know. */
static void
check_copy(cli_examination *x, const qm_vm_report *look,
           const qm_inventory_domain *d)
{
    const qm_record *r = &look->record;
    const char *self = cli_self_name(x->patient);
    g_autofree char *name = qm__shell_word(d->name);

    if (r->state == QM_STATE_OFF)
        cli_find(x, CLI_ERROR, look->target->resource,
                 g_strdup_printf("it runs on %s, but its vault says that it is "
                                 "off: it was started outside the cluster",
                                 self),
                 g_strdup_printf("virsh shutdown %s", name));
    else if (r->state == QM_STATE_RUNNING && strcmp(r->owner.name, self) != 0)
        cli_find(x, CLI_ERROR, look->target->resource,
                 g_strdup_printf("a second copy of it runs on %s, started "
                                 "outside the cluster; the VM is the one on "
                                 "%s, and the storage refuses what the copy "
                                 "writes",
                                 self, r->owner.name),
                 g_strdup_printf("crm_resource --refresh --resource %s   # "
                                 "stops the copy, not the VM",
                                 look->target->resource));
}

/* A probe leaves a copy that somebody has brought from another node. */
static char *
remove_copy_command(const cli_patient *p, const char *resource,
                    const qm_inventory_domain *d)
{
    g_auto(qm_copy_state) state = {0};

    return qm__copy_state_read(d->uuid, &state) ? refresh_command(p, resource)
                                                : undefine_command(p, d);
}

static void
check_definition(cli_examination *x, const qm_vm_report *look,
                 const qm_inventory_domain *d)
{
    const char *self = cli_self_name(x->patient), *id = look->target->resource;

    if (d->active && x->patient->setup.no_hook)
        cli_find(x, CLI_WARNING, id,
                 g_strdup_printf("libvirt's tools cannot edit it safely: the "
                                 "hook %s is missing or not executable on %s",
                                 CLI_HOOK, self),
                 g_strdup("install -D " QM_PKGDATADIR "/libvirt-hook " CLI_HOOK
                          " && " RESTART_LIBVIRT));
    if (!d->persistent) {
        if (d->active && !x->patient->setup.no_hook && !qm__hook_is_active())
            cli_find(x, CLI_INFO, id,
                     g_strdup_printf("libvirt's tools cannot edit it: libvirt "
                                     "on %s has not run quickmig's hook",
                                     self),
                     g_strdup(RESTART_LIBVIRT));
    } else if (!qm__mark_is_set(d->xml, QM_MARK_COPY)) {
        cli_find(x, CLI_ERROR, id,
                 g_strdup_printf("it is also defined in libvirt on %s%s: virsh "
                                 "start would run it a second time",
                                 self, d->autostart ? ", with autostart" : ""),
                 undefine_command(x->patient, d));
    } else if (!d->active &&
               (look->sources == NULL ||
                g_strcmp0(qm__idle_holder(&look->record, look->sources),
                          self) != 0)) {
        cli_find(x, CLI_INFO, id,
                 g_strdup_printf("libvirt on %s still has its working copy, "
                                 "which cannot be started",
                                 self),
                 remove_copy_command(x->patient, id, d));
    }
}

/* Returns whether it has any. */
static bool
find_problems(cli_examination *x, const qm_vm_report *look,
              qm_problem_topic topic)
{
    g_autoptr(GArray) problems = qm__definition_problems(look);
    guint before = x->findings->len;

    QM_EACH_ITEM (const qm_vm_problem, one, problems)
        if (one->topic == topic)
            cli_find(x, one->error ? CLI_ERROR : CLI_WARNING,
                     look->target->resource, g_strdup(one->text),
                     g_strdup(one->fix));
    return x->findings->len > before;
}

void
cli_check_backups(cli_examination *x, const qm_vm_report *look)
{
    (void) find_problems(x, look, QM_PROBLEM_BACKUP);
}

static void
check_edits(cli_examination *x, const qm_vm_report *look)
{
    g_autofree char *kept = qm__rejected_path(look->info.uuid);

    if (!find_problems(x, look, QM_PROBLEM_DEFINITION) && look->error == NULL &&
        g_file_test(kept, G_FILE_TEST_EXISTS))
        cli_find(x, CLI_INFO, look->target->resource,
                 g_strdup_printf("an edit through libvirt did not reach its "
                                 "vault, and is kept on %s in %s",
                                 cli_self_name(x->patient), kept),
                 g_strdup_printf("rm %s   # if you do not need it", kept));
}

void
cli_check_definitions(cli_examination *x)
{
    const cli_patient *p = x->patient;

    QM_EACH_IN (const qm_inventory_domain, d, p->host->domains) {
        const qm_vm_report *look = look_for(p, d->uuid);

        if (look == NULL)
            continue;
        if (d->active)
            check_copy(x, look, d);
        check_definition(x, look, d);
    }
    QM_EACH_IN (const qm_vm_report, look, p->looks)
        check_edits(x, look);
}
