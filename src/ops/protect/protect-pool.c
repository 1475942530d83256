/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Finds the vault for a protect that names none.  A VM's existing vault comes
 * before a new one: it may hold the memory that an interrupted command saved,
 * and its generation has to continue.
 */
#include "config.h"
#include <string.h>
#include "virt/vm-define.h"
#include "protect.h"

typedef qm_protect_result protection;

/* What identifies the VM. */
typedef struct {
    const char *name;
    const uint8_t *uuid; /* NULL: this host's libvirt does not have it */
    char *address;       /* the best match so far */
    qm_record record;    /* its record */
} search;

/* After unprotect, the definition in some host's libvirt is the valid one. */
static bool
matches(const search *s, const qm_vault_info *info, const qm_record *record)
{
    if (s->uuid != NULL)
        return memcmp(info->uuid, s->uuid, QM_UUID_LEN) == 0;
    return strcmp(info->name, s->name) == 0 && !qm__is_unprotected(record);
}

static void
consider(const protection *p, const char *address, search *s)
{
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    if (!qm__vault_open_at(p->ctx, address, 0, &vault, NULL) ||
        !qm_vault_read_record(vault, &record, NULL) ||
        !matches(s, qm_vault_get_info(vault), &record) ||
        (s->address != NULL && !qm__record_is_later(&record, &s->record)))
        return;
    g_free(s->address);
    s->address = g_strdup(address);
    s->record = record;
}

/* A pool that cannot be read is an error only if it is chosen. */
static bool
find(protection *p, const uint8_t *uuid, GError **error)
{
    search s = {.name = p->request->vm, .uuid = uuid};
    g_autofree char *found = NULL;

    QM_EACH_IN (const qm_pool, pool, p->pools) {
        g_auto(GStrv) addresses = NULL;

        if ((p->request->pool != NULL &&
             strcmp(pool->name, p->request->pool) != 0) ||
            !qm__pool_vaults(p->ctx, pool, uuid, &addresses, NULL))
            continue;
        QM_EACH_STRING (address, addresses)
            consider(p, address, &s);
    }
    found = s.address;
    return found == NULL || qm__parse_address(found, &p->url, error);
}

static qm_domxml *
read_from_libvirt(const protection *p)
{
    int64_t deadline = qm__op_deadline(p->ctx);
    g_autoptr(qm_vm) vm = NULL;
    qm_domxml *dom = NULL;
    g_autoptr(qm_secret_text) xml = NULL;
    unsigned defined;

    /* The checks report what fails here. */
    if (qm__op_open_vm(p->ctx, NULL, NULL, &vm, NULL) &&
        qm__vm_find(vm, p->request->vm, deadline, &xml, &defined, NULL))
        (void) qm__domxml_parse(xml, &dom, NULL);
    return dom;
}

bool
qm__protect_find_vault(protection *p, GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(GError) why = NULL;

    if (p->request->vault != NULL)
        return qm__parse_address(p->request->vault, &p->url, error);
    if (!qm__pools_load(p->ctx, &p->pools, &why))
        return qm__fail_usage(
            error,
            "--vault VAULT is missing, and the cluster's vault pools "
            "cannot be read: %s",
            why->message);
    if ((p->pools->len == 0 || p->request->pool != NULL) &&
        qm__pool_choose(p->pools, p->request->pool, NULL, error) == NULL)
        return false;
    dom = read_from_libvirt(p);
    return find(p, dom != NULL ? dom->uuid : NULL, error);
}

bool
qm__protect_choose_vault(protection *p, GError **error)
{
    g_autofree char *address = NULL;
    g_auto(GStrv) others = NULL;

    if (p->request->vault != NULL || p->reprotect)
        return true;
    g_clear_pointer(&p->url, qm_url_free); /* it may be a namesake's */
    if (!find(p, p->dom->uuid, error))
        return false;
    if (p->url != NULL)
        return true;
    p->pool = qm__pool_choose(p->pools, p->request->pool, p->xml, error);
    /* Listing it shows that it is mounted. */
    if (p->pool == NULL ||
        !qm__pool_vaults(p->ctx, p->pool, p->dom->uuid, &others, error))
        return false;
    address = qm__pool_new_address(p->pool, p->dom->name, p->dom->uuid);
    return qm__parse_address(address, &p->url, error);
}
