/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * VMs on logical volumes, and on DRBD.  Two hosts that change an unlocked
 * volume group give out the same extents twice.  A reservation covers the whole
 * LUN, so a failed node is fenced as a whole, and by Pacemaker.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "doctor.h"
#include "ops/lookup/lvm.h"

#define CALL (20 * QM_S)

/* --- what there is ------------------------------------------------------- */

static void
free_volume(gpointer data)
{
    cli_volume *v = data;

    g_free(v->resource);
    g_free(v->group);
    g_free(v->name);
    g_free(v);
}

/* By its name alone.  NULL: it cannot be a logical volume. */
static cli_volume *
volume_at(const char *path)
{
    g_autofree char *real =
        g_str_has_prefix(path, "/dev/") ? qm__real_device_name(path) : NULL;
    cli_volume *v = g_new0(cli_volume, 1);

    v->active = real != NULL;
    if (!qm__volume_names(v->active ? real : path, &v->group, &v->name))
        g_clear_pointer(&v, free_volume);
    return v;
}

void
cli_patient_volumes(cli_patient *p)
{
    g_autoptr(GHashTable) groups = NULL;

    p->volumes = g_ptr_array_new_with_free_func(free_volume);
    QM_EACH_IN (const qm_vm_report, vm, p->looks)
        QM_EACH_STRING (path, vm->files) {
            cli_volume *v = volume_at(path);

            if (v == NULL)
                continue;
            v->resource = g_strdup(vm->target->resource);
            g_ptr_array_add(p->volumes, v);
        }
    if (p->volumes->len == 0 ||
        !qm__volume_groups(qm__deadline_in(CALL), &groups, &p->volumes_error))
        return;
    QM_EACH_IN (cli_volume, v, p->volumes)
        v->guard = GPOINTER_TO_INT(g_hash_table_lookup(groups, v->group));
}

/* --- volumes ------------------------------------------------------------- */

static void
check_volume(cli_examination *x, const cli_volume *v, const qm_carrier *c)
{
    if (v->guard == QM_VG_UNGUARDED)
        cli_find(
            x, CLI_ERROR, v->resource,
            g_strdup_printf("volume group %s has no locking: nodes that "
                            "share it can give the same extents to two "
                            "volumes, which destroys both",
                            v->group),
            g_strdup_printf("vg=%s; vgchange -an $vg && vgchange --locktype "
                            "dlm $vg && vgchange --lockstart $vg && vgchange "
                            "-asy $vg   # with its VMs off, and inactive on "
                            "the other nodes; see the guide to shared LVM",
                            v->group));
    else if (c == NULL || !c->shared)
        cli_find(x, CLI_ERROR, v->resource,
                 g_strdup_printf("no resource activates %s/%s in shared mode: "
                                 "a node that has rebooted cannot run it",
                                 v->group, v->name),
                 g_strdup_printf("clone an LVM-activate resource with "
                                 "vgname=%s " QM_LVM_SHARED,
                                 v->group));
    else if (!v->active)
        cli_find(
            x, CLI_WARNING, v->resource,
            g_strdup_printf("%s/%s is not active on this node: the VM "
                            "cannot run here",
                            v->group, v->name),
            g_strdup_printf("lvchange --activate sy %s/%s", v->group, v->name));
}

/* --- fencing ------------------------------------------------------------- */

static bool
is_storage_fence(const qm_cib_rsc *primitive)
{
    return qm__rsc_is_a(primitive, "stonith", NULL, "fence_scsi") ||
           qm__rsc_is_a(primitive, "stonith", NULL, "fence_mpath");
}

/* Does a fencing level use @device together with another one? */
static bool
is_combined(const qm_cib *cib, const qm_cib_rsc *device)
{
    QM_EACH (level, cib->levels) {
        g_auto(GStrv) devices =
            g_strsplit(level->devices != NULL ? level->devices : "", ",", -1);

        if (g_strv_length(devices) > 1 &&
            g_strv_contains((const char *const *) devices, device->id))
            return true;
    }
    return false;
}

static void
check_fencing(cli_examination *x)
{
    const qm_cib *cib = x->patient->cib;
    bool found = false, combined = false;

    QM_EACH (n, cib->primitives)
        if (is_storage_fence(n)) {
            found = true;
            combined = combined || is_combined(cib, n);
        }
    if (!found)
        cli_find(x, CLI_WARNING, "cluster",
                 g_strdup("VMs use shared LVM without fence_scsi or "
                          "fence_mpath: if power fencing wrongly reports "
                          "success, the old copy of a VM can still write"),
                 g_strdup("crm ra info stonith:fence_scsi   # see the guide to "
                          "shared LVM"));
    else if (!combined)
        cli_find(x, CLI_WARNING, "cluster",
                 g_strdup("no fencing level combines storage and power "
                          "fencing: a failed node keeps either its access to "
                          "the shared LVM, or its VMs on the network"),
                 g_strdup("crm configure fencing_topology SCSI-DEVICE,"
                          "POWER-DEVICE"));
}

void
cli_check_volumes(cli_examination *x)
{
    const cli_patient *p = x->patient;
    g_autoptr(GPtrArray) carriers = qm__carriers(p->cib);
    bool shared = false;

    if (p->volumes_error != NULL &&
        !g_error_matches(p->volumes_error, QM_ERROR, QM_ERROR_NOT_FOUND))
        cli_find(x, CLI_WARNING, cli_self_name(p),
                 g_strdup(p->volumes_error->message), g_strdup("vgs"));
    QM_EACH_IN (const cli_volume, v, p->volumes) {
        g_autofree char *path =
            g_build_filename("/dev", v->group, v->name, NULL);
        const qm_carrier *c =
            qm__carrier_providing(carriers, path, QM_DRBD_LINKS);

        /* One node at a time uses those. */
        if (v->guard == QM_VG_UNKNOWN || v->guard == QM_VG_OWNED ||
            (c != NULL && !c->everywhere))
            continue;
        shared = shared || v->guard == QM_VG_LOCKED;
        check_volume(x, v, c);
    }
    if (shared)
        check_fencing(x);
}

/* Two primaries need stonith_admin-fence-peer.sh, which reads DRBD_PEERS and
 * the devices in /proc/drbd.  Only DRBD 8 has those. */
void
cli_check_drbd(cli_examination *x)
{
    const cli_patient *p = x->patient;
    g_autoptr(GPtrArray) carriers = NULL;

    if (p->drbd == NULL || g_str_has_prefix(p->drbd, "version: 8."))
        return;
    carriers = qm__carriers(p->cib);
    QM_EACH_IN (const qm_carrier, c, carriers)
        if (c->kind == QM_CARRIER_DRBD && c->promoted && c->everywhere)
            cli_find(
                x, CLI_ERROR, c->own,
                g_strdup_printf(
                    "DRBD with two primaries is supported only with DRBD 8.4, "
                    "which %s "
                    "does not run: when a node fails, the fence handler fails, "
                    "and the other node's writes stay suspended",
                    cli_self_name(p)),
                g_strdup("use the kernel's own drbd module, or one "
                         "primary: see doc/guides/two-nodes-drbd.md"));
}
