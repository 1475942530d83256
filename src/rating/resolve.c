/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Paths may be on a file server that hangs, so each is checked with a deadline.
 */
#include "config.h"
#include <stdio.h>
#include <errno.h>
#include <net/if.h>
#include <string.h>
#include <sys/stat.h>
#include "base/share.h"
#include "base/timeouts.h"
#include "virt/disk-host.h"
#include "pacemaker/carrier.h"
#include "resolve.h"
#include "base/topology.h"

#define VOLUME_TIME (3 * QM_S)

typedef struct {
    struct stat st;
    int code; /* errno */
} stat_result;

/* 0, or an errno.  Many VMs share an emulator, firmware and base images. */
static int
bounded_stat(qm_resolver *resolver, const char *path, struct stat *ret)
{
    stat_result *r;

    if (resolver->paths == NULL)
        resolver->paths =
            g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    r = g_hash_table_lookup(resolver->paths, path);
    if (r == NULL) {
        r = g_new0(stat_result, 1);
        r->code = qm__path_stat(path, &r->st) == 0 ? 0 : errno;
        g_hash_table_insert(resolver->paths, g_strdup(path), r);
    }
    *ret = r->st;
    return r->code;
}

void
qm__resolver_clear(qm_resolver *resolver)
{
    g_clear_pointer(&resolver->paths, g_hash_table_unref);
}

/* --- paths --------------------------------------------------------------- */

static bool
moves_with_vm(const qm_resolver *resolver, const char *path)
{
    return qm__carrier_of_path(resolver->carriers, path, QM_DRBD_LINKS) != NULL;
}

/* NULL: it is there.  With root_squash only QEMU's user may be able to tell. */
static char *
check_path(qm_resolver *resolver, qm_reference_kind kind, const char *path,
           GString *state)
{
    struct stat st = {0};
    int code = bounded_stat(resolver, path, &st);

    if (code == ENOENT || code == ENOTDIR)
        return g_strdup_printf("%s does not exist here", path);
    if (code != 0 && code != EACCES && code != EPERM)
        return g_strdup_printf("cannot access %s: %s", path, g_strerror(code));
    g_string_append_printf(state, "%ju %o ", (uintmax_t) st.st_ino,
                           (unsigned) st.st_mode);
    if (kind == QM_REF_FILE)
        g_string_append_printf(state, "%jd %jd ", (intmax_t) st.st_size,
                               (intmax_t) st.st_mtime);
    return NULL;
}

static char *
check_chain(qm_resolver *resolver, const char *path, GString *state)
{
    qm_disk_host host = qm__disk_host(NULL, qm__deadline_in(VOLUME_TIME));
    g_autoptr(GPtrArray) layers = qm__disks_new();
    qm_disk *top = qm__layer_at(path, "", QM_USE_EXCLUSIVE);

    if (top == NULL)
        return NULL;
    top->format = g_strdup("qcow2");
    g_ptr_array_add(layers, top);
    qm__disk_complete_chains(layers, &host);
    for (guint i = 1; i < layers->len; i++) {
        const qm_disk *l = layers->pdata[i];
        g_autofree char *problem =
            l->path != NULL && !moves_with_vm(resolver, l->path)
                ? check_path(resolver, QM_REF_PATH, l->path, state)
                : NULL;

        if (problem != NULL)
            return g_strconcat("backing chain: ", problem, NULL);
    }
    return NULL;
}

static char *
resolve_path(qm_resolver *resolver, const qm_reference *r, const char *path,
             GString *state)
{
    g_autofree char *input = g_strconcat(path, ".in", NULL);
    struct stat st;
    char *problem;

    if (moves_with_vm(resolver, path))
        return NULL;
    if (r->kind == QM_REF_PIPE && bounded_stat(resolver, input, &st) == 0)
        path = input;
    problem = check_path(resolver, r->kind, path, state);
    return problem == NULL && (r->flags & QM_REF_QCOW2) != 0
               ? check_chain(resolver, path, state)
               : problem;
}

/* --- devices ------------------------------------------------------------- */

static bool
has_device(const qm_resolver *resolver, const qm_reference *r)
{
    g_autofree char *path = NULL;
    qm_usb_id id = {0};

    if (r->kind == QM_REF_USB)
        return sscanf(r->detail, "%x:%x", &id.vendor, &id.product) == 2 &&
               qm__host_has_usb(resolver->sysfs, id);
    path = g_str_has_prefix(r->detail, "/sys/")
               ? g_strconcat(resolver->sysfs, r->detail + strlen("/sys"), NULL)
               : g_strdup(r->detail);
    return g_file_test(path, G_FILE_TEST_EXISTS);
}

/* @name may be NULL. */
static char *
check_link(const char *what, const char *name)
{
    return name != NULL && if_nametoindex(name) == 0
               ? g_strdup_printf("no %s %s here", what, name)
               : NULL;
}

/* --- libvirt's objects --------------------------------------------------- */

/* libvirt does not notice that the bridge or the devices of an active network
 * are gone.  One device of several will do. */
static char *
check_network(const qm_reference *r, const qm_catalog_entry *e)
{
    g_autofree char *problem = check_link("bridge", e->bridge);

    for (guint i = 0; e->bridge == NULL && e->links[i] != NULL; i++) {
        g_free(problem);
        problem = check_link("network device", e->links[i]);
        if (problem == NULL)
            break;
    }
    return problem != NULL ? g_strdup_printf("network %s: %s", r->name, problem)
                           : NULL;
}

static char *
resolve_object(qm_resolver *resolver, const qm_reference *r,
               const qm_catalog_entry *e, GString *state, qm_resolution *ret)
{
    if (e->path != NULL && moves_with_vm(resolver, e->path))
        return NULL;
    g_string_append(state, e->state->str);
    ret->path = r->kind == QM_REF_VOLUME;
    ret->doubt = e->doubt;
    if (e->problem != NULL)
        return g_strdup(e->problem);
    if (r->kind == QM_REF_NETWORK)
        return check_network(r, e);
    return e->path != NULL ? resolve_path(resolver, r, e->path, state) : NULL;
}

static char *
find_problem(qm_resolver *resolver, const qm_reference *r, GString *state,
             qm_resolution *ret)
{
    const qm_catalog_entry *e = qm__catalog_get(resolver->catalog, r);

    if (e != NULL)
        return resolve_object(resolver, r, e, state, ret);
    switch (r->kind) {
    case QM_REF_PATH:
    case QM_REF_FILE:
    case QM_REF_DIRECTORY:
    case QM_REF_PIPE:
        ret->path = true;
        return resolve_path(resolver, r, r->name, state);
    case QM_REF_DEVICE:
    case QM_REF_USB:
        return has_device(resolver, r) ? NULL
                                       : g_strdup_printf("no %s here", r->name);
    case QM_REF_BRIDGE:
        return check_link("bridge", r->name);
    case QM_REF_LINK:
        return check_link("network device", r->name);
    default:
        ret->doubt = true;
        return g_strdup_printf("%s was not looked up", r->name);
    }
}

bool
qm__resolve(qm_resolver *resolver, const qm_reference *r, GString *state,
            qm_resolution *ret)
{
    g_autofree char *problem = NULL;

    if (qm__passed(resolver->deadline))
        return false;
    *ret = (qm_resolution){0};
    problem = find_problem(resolver, r, state, ret);
    g_string_append_printf(state, "%s\n", problem != NULL ? problem : "");
    if (problem != NULL)
        ret->problem = g_strconcat(r->user, ": ", problem, NULL);
    return true;
}
