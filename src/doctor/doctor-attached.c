/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * LUNs that hosts have attached: are they here, can a path that comes back be
 * used, and who keeps a lost node's writes away?
 */
#include "config.h"
#include <string.h>
#include "base/spawn.h"
#include "base/timeouts.h"
#include "doctor.h"

#define CALL (5 * QM_S)

/* --- what there is ------------------------------------------------------- */

static void
free_lun(gpointer data)
{
    cli_attached_lun *l = data;

    g_free(l->resource);
    g_free(l->what);
    g_free(l->path);
    qm__attached_free(l->at);
    g_clear_error(&l->error);
    g_free(l);
}

static cli_attached_lun *
look_at(cli_patient *p, const qm_vm_report *look, char *what, const char *path)
{
    cli_attached_lun *l = g_new0(cli_attached_lun, 1);

    l->resource = g_strdup(look->target->resource);
    l->what = what;
    l->path = g_strdup(path);
    (void) qm__attached_find(path, &l->at, &l->error);
    g_ptr_array_add(p->attached, l);
    return l;
}

/* "reservation_key file": it takes the key of each LUN from us. */
static bool
takes_keys(void)
{
    static const char *const argv[] = {"multipathd", "show", "config", NULL};
    g_autofree char *out = NULL;
    const char *line;
    int code;

    if (!qm__spawn(argv, qm__deadline_in(CALL), &code, &out, NULL, NULL) ||
        out == NULL)
        return false;
    line = strstr(out, "reservation_key");
    return line != NULL &&
           g_strstr_len(line, (gssize) strcspn(line, "\n"), "file") != NULL;
}

void
cli_patient_attached(cli_patient *p)
{
    bool needed = false;

    p->attached = g_ptr_array_new_with_free_func(free_lun);
    QM_EACH_IN (const qm_vm_report, vm, p->looks) {
        const GPtrArray *devices = vm->dom != NULL ? vm->dom->devices : NULL;

        if (devices != NULL && qm__is_device(vm->target->vault))
            (void) look_at(p, vm, g_strdup("vault"), vm->target->vault);
        QM_EACH_IN (const qm_disk, d, devices) {
            cli_attached_lun *l =
                look_at(p, vm, g_strconcat("disk ", d->target, NULL), d->path);

            l->reserved = qm__ids_contain(vm->reserved, d->target);
            needed |= l->reserved && l->at != NULL && l->at->map != NULL;
        }
    }
    p->takes_keys = needed && takes_keys();
}

/* --- what that means ----------------------------------------------------- */

/* At least one disk of the VM could be reserved. */
static bool
has_lun(const cli_patient *p, const char *resource)
{
    QM_EACH_IN (const cli_attached_lun, l, p->attached)
        if (l->at != NULL && strcmp(l->what, "vault") != 0 &&
            g_strcmp0(l->resource, resource) == 0)
            return true;
    return false;
}

void
cli_check_ungated(cli_examination *x)
{
    QM_EACH_IN (const qm_vm_report, look, x->patient->looks) {
        const char *id = look->target->resource;

        if (look->error != NULL || look->ungated_disks == 0)
            continue;
        cli_find(
            x, CLI_INFO, id,
            g_strdup_printf("%u of its disks are neither iSCSI nor "
                            "reserved: only fencing protects them",
                            look->ungated_disks),
            !has_lun(x->patient, id) ? NULL
            : qm__vm_params(look->target)->reserve_disks
                ? g_strdup_printf("quickmig move %s   # reserves them", id)
                : g_strdup_printf(
                      "quickmig set %s reserve_disks=true && quickmig move %s",
                      id, id));
    }
}

/* Volumes that Pacemaker moves are not everywhere, and need not be. */
static bool
names_lun(const char *path)
{
    static const char *const prefixes[] = {"wwn-", "scsi-", "dm-uuid-mpath-"};
    g_autofree char *name = g_path_get_basename(path);

    for (size_t i = 0; i < G_N_ELEMENTS(prefixes); i++)
        if (g_str_has_prefix(name, prefixes[i]))
            return true;
    return false;
}

static void
check_paths(cli_examination *x, const cli_attached_lun *l)
{
    const qm_attached *a = l->at;

    if (a->broken > 0)
        cli_find(x, CLI_WARNING, l->resource,
                 g_strdup_printf("%s: %u of %u paths to %s are broken", l->what,
                                 a->broken, a->broken + g_strv_length(a->paths),
                                 a->name),
                 g_strdup_printf("multipath -ll %s", a->name));
    if (a->map != NULL && l->reserved && !x->patient->takes_keys)
        cli_find(x, CLI_WARNING, l->resource,
                 g_strdup_printf(
                     "%s: multipathd does not know its reservation key, so a "
                     "restored path rejects writes until the next monitor",
                     l->what),
                 g_strdup("set \"reservation_key file\" in the defaults of "
                          "/etc/multipath.conf, then: multipathd reconfigure"));
}

void
cli_check_attached(cli_examination *x)
{
    QM_EACH_IN (const cli_attached_lun, l, x->patient->attached) {
        if (l->at != NULL)
            check_paths(x, l);
        else if (g_error_matches(l->error, QM_ERROR, QM_ERROR_NOT_FOUND) &&
                 names_lun(l->path))
            cli_find(x, CLI_WARNING, l->resource,
                     g_strdup_printf("%s: %s: the VM cannot run here", l->what,
                                     l->error->message),
                     g_strdup("map the LUN to this node on the storage, then: "
                              "rescan-scsi-bus.sh"));
    }
}
