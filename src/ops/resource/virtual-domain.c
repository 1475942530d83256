/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/share-files.h"
#include "ops/op.h"
#include "domain/domxml-text.h"
#include "virtual-domain.h"
#include "domain/objects.h"

void
qm__vd_free(qm_vd *vd)
{
    if (vd == NULL)
        return;
    g_free(vd->id);
    g_free(vd->provider);
    g_free(vd->config);
    g_free(vd->vm);
    g_free(vd->node);
    g_free(vd);
}

const char *
qm__vd_param(const qm_cib_rsc *resource, const char *name)
{
    const char *value = NULL;

    for (; value == NULL && resource != NULL; resource = resource->parent)
        value = qm__rsc_param(resource, name);
    return value != NULL && *value != '\0' ? value : NULL;
}

char *
qm__vd_name_of(const char *config)
{
    g_autofree char *data = NULL, *xml = NULL;
    gsize length;

    if (!qm__file_load(config, &data, &length, NULL) ||
        !qm__domxml_decode(data, length, &xml, NULL))
        return NULL;
    return qm__object_name(xml);
}

/* "/etc/libvirt/qemu/web.xml": web, as people have it. */
static char *
name_by_file(const char *config)
{
    char *name = g_path_get_basename(config);

    if (g_str_has_suffix(name, ".xml"))
        name[strlen(name) - strlen(".xml")] = '\0';
    return name;
}

static qm_vd *
read_vd(const qm_cib_rsc *resource, char *(*name_of)(const char *config))
{
    qm_vd *vd = g_new0(qm_vd, 1);

    vd->id = g_strdup(resource->id);
    vd->provider = g_strdup(resource->provider);
    vd->config = g_strdup(qm__vd_param(resource, "config"));
    if (vd->config == NULL)
        return vd;
    vd->vm = name_of != NULL ? name_of(vd->config) : NULL;
    if (vd->vm == NULL)
        vd->vm = name_by_file(vd->config);
    return vd;
}

GPtrArray *
qm__vd_list(const qm_cib *cib, char *(*name_of)(const char *config))
{
    GPtrArray *all =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__vd_free);

    QM_EACH (n, cib->primitives)
        if (qm__rsc_is_a(n, "ocf", NULL, "VirtualDomain"))
            g_ptr_array_add(all, read_vd(n, name_of));
    return all;
}

/* One resource may be called like the VM of another. */
qm_vd *
qm__vd_find(const qm_cib *cib, const char *name,
            char *(*name_of)(const char *config))
{
    const qm_cib_rsc *r = qm__cib_primitive(cib, name);
    g_autoptr(GPtrArray) all = NULL;

    if (r != NULL && qm__rsc_is_a(r, "ocf", NULL, "VirtualDomain"))
        return read_vd(r, name_of);
    all = qm__vd_list(cib, name_of);
    for (guint i = 0; i < all->len; i++)
        if (qm__same(((const qm_vd *) all->pdata[i])->vm, name))
            return g_ptr_array_steal_index(all, i);
    return NULL;
}

qm_vd *
qm__vd_before(const qm_cib *cib, const char *id)
{
    g_autofree char *name = g_strconcat(QM_BEFORE_PREFIX, id, NULL);
    const qm_cib_rsc *r = g_hash_table_lookup(cib->resources, name);
    const qm_cib_rsc *now = qm__cib_primitive(cib, id);
    qm_cib_rsc was;

    if (r == NULL || r->kind != QM_RSC_TEMPLATE)
        return NULL;
    was = *r;
    was.parent = now != NULL ? now->parent : NULL;
    return read_vd(&was, NULL);
}

/* The constraints that protect has made go; those of moves and bans stay. */
bool
qm__vd_restore(qm_draft *d, const char *id, GError **error)
{
    g_autoptr(qm_cib) cib = qm__draft_model(d);
    g_auto(GStrv) own = NULL, foreign = NULL;

    if (!qm__vd_put_back(d, id, error))
        return false;
    qm__resource_constraints(cib, id, &own, &foreign);
    QM_EACH_STRING (name, own)
        if (!g_str_has_prefix(name, "cli-"))
            qm__draft_drop_constraint(d, name);
    return true;
}
