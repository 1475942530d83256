/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Without its image_secret a VM cannot read its saved memory, and without its
 * network_map it may find no node.  The vault names the secret; for the rest,
 * it gets the defaults if no old CIB is left.
 */
#include "config.h"
#include <string.h>
#include <sys/stat.h>
#include <quickmig/vault.h>
#include "ops/lookup/resource-defaults.h"
#include "base/url.h"
#include "previous-params.h"
#include "protect.h"
#include "vault/part.h"

#define DIRECTORY "/var/lib/pacemaker/cib"
#define LARGEST   (64 * 1024 * 1024)

typedef struct {
    char *path;
    int64_t written; /* ns */
} archive;

static void
free_archive(void *opaque)
{
    archive *a = opaque;

    g_free(a->path);
    g_free(a);
}

static gint
newest_first(gconstpointer a, gconstpointer b)
{
    const archive *const *x = a, *const *y = b;

    return ((*x)->written < (*y)->written) - ((*x)->written > (*y)->written);
}

/* The file numbers wrap around. */
static GPtrArray *
find_archives(const char *path)
{
    g_autoptr(GPtrArray) found = g_ptr_array_new_with_free_func(free_archive);

    QM_EACH_FILE (name, path) {
        g_autofree char *file = g_build_filename(path, name, NULL);
        struct stat st;
        archive *a;

        if (!g_str_has_prefix(name, "cib-") ||
            !g_str_has_suffix(name, ".raw") || stat(file, &st) != 0 ||
            !S_ISREG(st.st_mode) || st.st_size > LARGEST)
            continue;
        a = g_new0(archive, 1);
        a->path = g_steal_pointer(&file);
        a->written =
            st.st_mtim.tv_sec * INT64_C(1000000000) + st.st_mtim.tv_nsec;
        g_ptr_array_add(found, a);
    }
    g_ptr_array_sort(found, newest_first);
    return g_steal_pointer(&found);
}

/* However it was written. */
static bool
same_vault(const char *a, const char *b)
{
    g_autoptr(qm_url) x = NULL;
    g_autoptr(qm_url) y = NULL;
    g_autofree char *plain_x = NULL, *plain_y = NULL;

    if (a == NULL || !qm_url_parse(a, &x, NULL) || !qm_url_parse(b, &y, NULL))
        return false;
    if (x->dir != NULL || y->dir != NULL)
        return g_strcmp0(x->dir, y->dir) == 0;
    plain_x = qm__url_plain(x);
    plain_y = qm__url_plain(y);
    return strcmp(plain_x, plain_y) == 0;
}

static const qm_cib_rsc *
find_resource(const qm_cib *cib, const char *vault)
{
    QM_EACH (n, cib->primitives) {
        const char *its = qm__attr(n->params, "vault");

        if (n->vm && same_vault(its, vault))
            return n;
    }
    return NULL;
}

static bool
is_given(const qm_vm_config *p, const char *name)
{
    return strcmp(name, "vault") == 0 ||
           (p->hypervisor != NULL && strcmp(name, "hypervisor") == 0) ||
           (p->unfenced && strcmp(name, "allow_unfenced") == 0) ||
           ((p->bound || p->teamed) && strcmp(name, "stop_action") == 0);
}

/* Values under a rule differ between nodes, and are not restored. */
static GStrv
read_params(const qm_vm_config *p, const qm_cib_rsc *resource)
{
    g_autoptr(GStrvBuilder) all = g_strv_builder_new();

    QM_EACH (a, resource->params)
        if (a->priority != QM_CONDITIONAL && !a->referenced &&
            !is_given(p, a->name)) {
            g_strv_builder_add(all, a->name);
            g_strv_builder_add(all, a->value);
        }
    return g_strv_builder_end(all);
}

void
qm__previous_params_find(qm_vm_config *p, const char *dir)
{
    g_autoptr(GPtrArray) archives =
        find_archives(dir != NULL ? dir : DIRECTORY);

    for (guint i = 0; i < archives->len && p->more == NULL; i++) {
        const archive *a = archives->pdata[i];
        g_autoptr(qm_cib) cib = NULL;
        g_autofree char *text = NULL;
        const qm_cib_rsc *resource;

        if (!g_file_get_contents(a->path, &text, NULL, NULL) ||
            !qm__cib_parse(text, &cib, NULL))
            continue;
        resource = find_resource(cib, p->vault);
        if (resource != NULL)
            p->more = read_params(p, resource);
    }
}

/* The later checks report storage that is not this VM's vault. */
bool
qm__protect_find_secret(qm_protect_result *p, GError **error)
{
    bool again = p->reprotect || p->request->recover;
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    g_clear_pointer(&p->secret, g_free);
    p->secret = g_strdup(p->request->image_secret);
    if (p->secret != NULL || p->pool != NULL)
        return true;
    if (!qm__vault_open_at(p->ctx, p->url->text, 0, &vault,
                           again ? error : NULL) ||
        !qm_vault_read_record(vault, &record, again ? error : NULL))
        return !again;
    return qm__is_unprotected(&record) ||
           memcmp(qm_vault_get_info(vault)->uuid, p->dom->uuid, QM_UUID_LEN) !=
               0 ||
           qm__vault_read_secret(vault, &p->secret, error);
}
