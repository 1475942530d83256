/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Checks for each VM that this host has what its definition refers to, and
 * keeps RESOURCE.inputs: a digest of all that its start here depends on, which
 * tells when a rehearsal is out of date.  It covers the whole domain XML,
 * passwords included, so it is never published.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include "pacemaker/carrier.h"
#include "rating/resolve.h"
#include "survey-publish.h"

#define CALL (10 * QM_S)

static const char *const parameters[] = {
    "vault",          "hypervisor",    "network_map",   "image_secret",
    "allow_unfenced", "reserve_disks", "disk_protocol", "guest_queues"};
static const char *const host_files[] = {
    "/etc/libvirt/qemu.conf", "/etc/libvirt/hooks/qemu",
    "/etc/libvirt/hooks/qemu.d", "/etc/iscsi/initiatorname.iscsi"};

typedef struct {
    const survey *s;
    qm_resolver resolver;
    GString *common; /* the state of the host itself */
} checker;

static GString *
host_state(const qm_host_view *view)
{
    GString *state = g_string_new(view->cpu);

    g_string_append_printf(state, " %" PRIu64 " %" PRIu64, view->facts->libvirt,
                           view->facts->qemu);
    for (size_t i = 0; i < G_N_ELEMENTS(host_files); i++) {
        struct stat st = {0};

        (void) stat(host_files[i], &st); /* zeros if it does not exist */
        g_string_append_printf(state, " %jd %o", (intmax_t) st.st_mtime,
                               (unsigned) st.st_mode);
    }
    return state;
}

static void
write_inputs(const checker *c, const survey_vm *vm, GString *state)
{
    g_autofree char *old = survey_read(c->s->dir, vm->resource, ".inputs");
    g_autofree char *digest = NULL;

    g_string_append_printf(state, "%s %s %d", c->common->str, vm->digest,
                           vm->problem != NULL);
    for (size_t i = 0; i < G_N_ELEMENTS(parameters); i++) {
        const char *value =
            qm__given_get(c->s->given, vm->resource, parameters[i]);

        g_string_append_printf(state, "\n%s", value != NULL ? value : "");
    }
    for (const qm_pages *p = c->s->view->host.pages;
         vm->needs != NULL && vm->needs->hugepages && p->size != 0; p++)
        g_string_append_printf(state, " %" PRIu64, p->total);
    digest = g_compute_checksum_for_string(G_CHECKSUM_SHA256, state->str, -1);
    if (g_strcmp0(old, digest) != 0)
        survey_write(c->s->dir, vm->resource, ".inputs", digest);
}

/* Paths on storage that moves with the VM are not checked.  Those on a clone
 * are, but it starts at the same time as quickmigd, and may be slower. */
static bool
is_accounted_for(const checker *c, const char *id)
{
    QM_EACH_IN (const qm_carrier, carrier, c->resolver.carriers)
        if (strcmp(carrier->own, id) == 0)
            return !carrier->everywhere ||
                   qm__carrier_has_started(c->s->cib, carrier, c->s->self);
    return false;
}

/* Does Pacemaker start another resource before the VM, on the same node?  It
 * may be what provides a path: a ZFS pool, an iSCSI session. */
static bool
has_provider(const checker *c, const char *resource)
{
    const qm_cib *cib = c->s->cib;

    QM_EACH (n, cib->primitives) {
        const qm_carrier other = {.own = (char *) n->id};
        bool with, after;

        if (is_accounted_for(c, n->id) || n->vm || n->daemon)
            continue;
        qm__carrier_ties(cib, &other, resource, &with, &after);
        if (with && after)
            return true;
    }
    return false;
}

/* From its first start on, the vault has the VM's UEFI variables. */
static bool
was_started(const checker *c, const survey_vm *vm)
{
    survey_past past;

    return survey_past_get(c->s->dir, vm->resource, &past) &&
           past.generation > 0;
}

static bool
may_start_anyway(const checker *c, const survey_vm *vm, const qm_reference *r,
                 const qm_resolution *found)
{
    /* quickmig reads its secrets before libvirt runs a hook. */
    return found->doubt ||
           (c->s->view->host.hooks && (r->flags & QM_REF_READABLE) == 0) ||
           ((r->flags & QM_REF_TEMPLATE) != 0 && was_started(c, vm)) ||
           (found->path && has_provider(c, vm->resource));
}

static void
check_vm(checker *c, survey_vm *vm)
{
    g_autoptr(GString) state = g_string_new(NULL);

    QM_EACH_IN (const qm_reference, r, vm->references) {
        qm_resolution found;
        char **first;

        if (!qm__resolve(&c->resolver, r, state, &found))
            return;
        if (found.problem == NULL)
            continue;
        first = vm->missing == NULL && may_start_anyway(c, vm, r, &found)
                    ? &vm->doubt
                    : &vm->missing;
        if (*first == NULL)
            *first = g_steal_pointer(&found.problem);
        g_free(found.problem);
    }
    vm->checked = true;
    if (!vm->unread)
        write_inputs(c, vm, state);
}

bool
survey_check(const survey *s, qm_catalog **ret_catalog, GError **error)
{
    const GPtrArray *vms = s->vms;
    g_autoptr(GPtrArray) carriers = qm__carriers(s->cib);
    g_autoptr(GPtrArray) all = g_ptr_array_new();
    checker c = {.s = s};

    QM_EACH_IN (const survey_vm, vm, vms)
        if (vm->references != NULL)
            g_ptr_array_extend(all, vm->references, NULL, NULL);
    if (!qm__catalog_read(NULL, all, MIN(qm__deadline_in(CALL), s->deadline),
                          ret_catalog, error))
        return false;
    c.resolver =
        (qm_resolver){.catalog = *ret_catalog,
                      .carriers = carriers,
                      .sysfs = "/sys",
                      .deadline = MIN(qm__deadline_in(CALL), s->deadline)};
    c.common = host_state(s->view);
    /* If the time runs out, it is not always for the same VMs. */
    for (guint i = 0, first = g_random_int() % MAX(vms->len, 1); i < vms->len;
         i++) {
        survey_vm *vm = vms->pdata[(first + i) % vms->len];

        if (vm->references != NULL)
            check_vm(&c, vm);
    }
    g_string_free(c.common, TRUE);
    qm__resolver_clear(&c.resolver);
    return true;
}
