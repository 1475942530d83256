/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "virt/virt-remote.h"
#include "migration-params.h"
#include "virtual-domain.h"

typedef struct {
    const qm_cib *cib;
    const qm_cib_rsc *resource;
    GStrv options; /* of virsh migrate */
} virtual_domain;

void
qm__migration_params_clear(qm_migration_params *params)
{
    g_clear_pointer(&params->uri, g_free);
    g_clear_pointer(&params->address, g_free);
}

/* NULL: not set, or empty. */
static char *
parameter(const virtual_domain *vd, const char *name)
{
    return g_strdup(qm__vd_param(vd->resource, name));
}

static bool
has_option(const virtual_domain *vd, const char *option)
{
    return g_strv_contains((const char *const *) vd->options, option);
}

static bool
unsupported(const char *why, GError **error)
{
    return qm__fail(error, QM_ERROR_UNSUPPORTED, "%s", why);
}

static bool
migrates(const virtual_domain *vd)
{
    const char *allowed = qm__cib_meta(vd->cib, vd->resource, "allow-migrate");

    if (allowed == NULL) /* a rule may name the agent */
        allowed = qm__attr(vd->cib->rsc_defaults, "allow-migrate");
    return qm__cib_bool(allowed, false);
}

static bool
has_qualified_node(const qm_cib *cib)
{
    QM_EACH (n, cib->nodes) {
        if (strchr(n->name, '.') != NULL)
            return true;
    }
    return false;
}

static char *
libvirt_uri(const virtual_domain *vd, const char *host)
{
    g_autofree char *transport = parameter(vd, "migration_transport");
    g_autofree char *user = parameter(vd, "migration_user");
    g_autofree char *hypervisor = parameter(vd, "hypervisor");
    const char *query = hypervisor != NULL ? strchr(hypervisor, '?') : NULL;
    char *uri = parameter(vd, "remoteuri");

    if (uri != NULL)
        return uri;
    return g_strdup_printf(
        "qemu%s%s://%s%s%s/system%s", transport != NULL ? "+" : "",
        transport != NULL ? transport : "", user != NULL ? user : "",
        user != NULL ? "@" : "", host, query != NULL ? query : "");
}

/* The URI for QEMU; NULL: none is given. */
static char *
qemu_uri(const virtual_domain *vd)
{
    char *uri = parameter(vd, "migrateuri");

    for (char **o = vd->options; uri == NULL && *o != NULL; o++)
        if (g_str_has_prefix(*o, "--migrateuri="))
            uri = g_strdup(strchr(*o, '=') + 1);
        else if (strcmp(*o, "--migrateuri") == 0)
            uri = g_strdup(o[1]);
    return uri;
}

/* VirtualDomain puts the suffix before a node name's first dot. */
static bool
translate(const virtual_domain *vd, qm_migration_params *ret, GError **error)
{
    g_autofree char *suffix = parameter(vd, "migration_network_suffix");
    g_autofree char *host = g_strconcat("%n", suffix, NULL);
    g_autofree char *uri = qemu_uri(vd);

    if (suffix != NULL && has_qualified_node(vd->cib))
        return unsupported("%n cannot put migration_network_suffix into a "
                           "node's fully qualified name",
                           error);
    ret->uri = libvirt_uri(vd, host);
    if (has_option(vd, "--tunnelled") &&
        !qm__migration_uri_is_encrypted(ret->uri))
        return unsupported("only SSH can tunnel a direct migration", error);
    ret->tls = has_option(vd, "--tls");
    if (uri != NULL)
        ret->address =
            g_strdup(g_str_has_prefix(uri, "tcp://") ? uri + strlen("tcp://")
                     : g_str_has_prefix(uri, "tcp:") ? uri + strlen("tcp:")
                                                     : uri);
    else if (suffix != NULL)
        ret->address = g_steal_pointer(&host);
    return (qm__migration_uri_check(ret->uri, NULL) &&
            (ret->address == NULL ||
             qm__migration_address_check(ret->address, NULL))) ||
           unsupported("remoteuri and migrateuri must contain %n, and "
                       "migrateuri no port",
                       error);
}

bool
qm__migration_params_of_vd(const qm_cib *cib, const char *id,
                           qm_migration_params *ret, GError **error)
{
    virtual_domain vd = {.cib = cib, .resource = qm__cib_primitive(cib, id)};
    g_autofree char *options = NULL;
    bool ok;

    if (vd.resource == NULL || !migrates(&vd))
        return true;
    options = parameter(&vd, "migrate_options");
    vd.options = g_strsplit_set(options != NULL ? options : "", " \t", -1);
    ok = translate(&vd, ret, error);
    g_strfreev(vd.options);
    if (!ok)
        qm__migration_params_clear(ret);
    return ok;
}
