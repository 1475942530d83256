/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig vault create.  Everything that can be wrong is found before the
 * first byte is written.
 */
#include "config.h"
#include <string.h>
#include <sys/stat.h>
#include <uuid/uuid.h>
#include "ops/resource-defaults.h"
#include "ops/attached-disks.h"
#include "ops/remote-vault.h"
#include "input.h"
#include "cli.h"
#include "ops/cluster-retry.h"
#include "ops/resource-wait.h"
#include "ops/vault-access.h"
#include "guest/vm.h"
#include "ops/weak-locks.h"
#include "ops/storage-owner.h"

typedef struct {
    qm_url *url;
    char *xml;
    qm_domxml *dom;
    GPtrArray *checks;   /* qm_disk_check */
    GPtrArray *warnings; /* char * */
    bool reserve;        /* its disks that the host has attached */
    qm_vault_info info;  /* after formatting */
} creation;

static void
clear(creation *c)
{
    if (c->checks != NULL)
        g_ptr_array_unref(c->checks);
    g_ptr_array_unref(c->warnings);
    qm__domxml_free(c->dom);
    qm_url_free(c->url);
    g_free(c->xml);
}

/* Only where all nodes know how: one that does not would start the VM and have
 * its writes refused. */
static void
settle_reservations(const cli_options *o, creation *c, unsigned luns)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root;

    if (luns == 0)
        return;
    c->reserve = qm__cib_load(cli_deadline(o), &doc, &root, NULL) &&
                 qm__attached_disks_reservable(root, c->dom);
    if (!c->reserve)
        g_ptr_array_add(c->warnings, qm__attached_disks_warning(luns));
}

static void
note_warnings(const cli_options *o, creation *c, char *size_warning)
{
    unsigned luns = qm__attached_disks_count(c->dom);
    unsigned ungated =
        c->dom->n_disks - MIN(c->dom->n_disks, c->dom->disks->len + luns);

    if (c->dom->bound != NULL)
        g_ptr_array_add(c->warnings, qm__restart_only_text(c->dom->bound));
    if (size_warning != NULL)
        g_ptr_array_add(c->warnings, size_warning);
    for (guint i = 0; i < c->checks->len; i++) {
        const qm_disk_check *check = c->checks->pdata[i];

        if (check->result == QM_DISK_UNREACHABLE)
            g_ptr_array_add(
                c->warnings,
                g_strdup_printf("disk %s was not checked, its LUN cannot be "
                                "reached from here: %s",
                                check->disk->target, check->why));
    }
    settle_reservations(o, c, luns);
    g_ptr_array_extend_and_steal(
        c->warnings, qm__weak_texts(c->dom->name, c->xml, c->url->dir));
    if (ungated > 0)
        g_ptr_array_add(
            c->warnings,
            g_strdup_printf("%u of %u disks are no LUNs: only cluster fencing "
                            "protects them",
                            ungated, c->dom->n_disks));
    for (guint i = 0; i < c->warnings->len; i++)
        cli_warn("%s", (const char *) c->warnings->pdata[i]);
}

/* Also through another portal, or a symbolic link. */
static bool
is_same_storage(const qm_url *a, const qm_url *b)
{
    struct stat x, y;

    if (a->dir == NULL || b->dir == NULL)
        return a->dir == b->dir && a->lun == b->lun &&
               g_ascii_strcasecmp(a->iqn, b->iqn) == 0;
    return strcmp(a->text, b->text) == 0 ||
           (stat(a->dir, &x) == 0 && stat(b->dir, &y) == 0 &&
            x.st_dev == y.st_dev && x.st_ino == y.st_ino);
}

static bool
check_stopped(const char *resource, GError **error)
{
    qm_placement at = {0};
    qm_place place = {0};
    bool ok = qm__placement_poll(resource, "", &at, &place, error);

    if (ok && at.nodes != NULL && at.nodes[0] != NULL)
        ok = cli_refuse(error,
                        "this is the vault of %s, which is active on %s; if it "
                        "was lost, run quickmig vault rebuild %s there",
                        resource, at.nodes[0], resource);
    qm__placement_clear_look(&at);
    return ok;
}

/* A new vault says OFF, which must not be said of a guest that runs. */
static bool
check_unused(const cli_options *o, const qm_url *vault, GError **error)
{
    g_autoptr(GPtrArray) targets = NULL;

    if (!qm__vm_refs_all(&o->op, &targets, NULL))
        return true; /* no cluster runs here */
    for (guint i = 0; i < targets->len; i++) {
        const qm_vm_ref *t = targets->pdata[i];
        g_autoptr(qm_url) url = NULL;

        if (t->vault != NULL && qm__parse_address(t->vault, &url, NULL) &&
            is_same_storage(url, vault) && !check_stopped(t->resource, error))
            return false;
    }
    return true;
}

/* Reads and checks; changes nothing. */
static bool
prepare(const cli_options *o, creation *c, GError **error)
{
    char *size_warning = NULL;

    if (!qm__require_local_vault(&o->op, c->url->dir, error) ||
        !check_unused(o, c->url, error) ||
        !cli_load_xml(o->xml, &c->xml, &c->dom, error) ||
        !qm__check_owner(&o->op, c->xml, c->url->text, true, error) ||
        !qm__preflight_size(&o->op, cli_preflight_flags(o), c->dom, c->url,
                            &size_warning, error))
        return false;
    if (!qm__preflight_disks(&o->op, cli_preflight_flags(o), c->dom, c->url,
                             &c->checks, error)) {
        g_free(size_warning);
        return false;
    }
    note_warnings(o, c, size_warning);
    return true;
}

static bool
format(const cli_options *o, creation *c, GError **error)
{
    g_autoptr(qm_vm_ref) target =
        qm__vm_ref_new(NULL, c->url->text, o->op.connect);
    qm_vault_params params = {.url = c->url->text};
    g_autoptr(qm_vault) vault = NULL;
    char *secret = NULL;
    qm_node self;
    bool ok;

    if (!qm__this_node(&self, error) ||
        !qm__chap_secret(&o->op, c->url, NULL, true, &secret, error))
        return false;
    params.node_id = (uint16_t) self.id;
    params.chap_secret = secret;
    ok = qm_vault_format(&params, c->dom->uuid, c->dom->name, c->xml, o->force,
                         cli_deadline(o), error);
    qm__secret_free(secret);
    /* Reading it back is the proof that it can be used. */
    if (!ok || !qm__vm_ref_open(&o->op, target, 0, &vault, error))
        return false;
    c->info = *qm_vault_get_info(vault);
    return true;
}

static void
print_text(const creation *c, const char *crm, const char *pcs, GString *out)
{
    g_autofree char *room = qm__bytes(c->info.image_capacity);
    g_autofree char *memory = qm__bytes(c->dom->memory);

    g_string_append_printf(out, "Vault of %s created: %s\n", c->dom->name,
                           c->url->text);
    g_string_append_printf(out, "Room for saved state: %s (VM memory: %s)\n",
                           room, memory);
    for (guint i = 0; i < c->checks->len; i++) {
        const qm_disk_check *check = c->checks->pdata[i];
        g_autofree char *size = qm__bytes(check->size);

        g_string_append_printf(
            out, "Disk %s: %s%s%s\n", check->disk->target,
            check->result == QM_DISK_CHECKED ? size : "",
            check->result != QM_DISK_CHECKED ? ""
            : check->unfenced
                ? ", UNFENCED: its resource needs allow_unfenced=true"
                : ", can be reserved",
            check->result == QM_DISK_CHECKED
                ? ""
                : qm__disk_result_name(check->result));
    }
    g_string_append_printf(out,
                           "\nCreate the resource with crmsh\n\n%s\n"
                           "or with pcs\n\n%s",
                           crm, pcs);
}

static void
print_disks(const creation *c, JsonBuilder *b)
{
    json_builder_set_member_name(b, "disks");
    json_builder_begin_array(b);
    for (guint i = 0; i < c->checks->len; i++) {
        const qm_disk_check *check = c->checks->pdata[i];

        json_builder_begin_object(b);
        cli_json_string(b, "disk", check->disk->target);
        cli_json_string(b, "portal", check->disk->url->portal);
        cli_json_string(b, "target", check->disk->url->iqn);
        cli_json_number(b, "lun", (uint64_t) check->disk->url->lun);
        cli_json_string(b, "check", qm__disk_result_name(check->result));
        cli_json_number(b, "size", check->size);
        json_builder_end_object(b);
    }
    json_builder_end_array(b);
}

static void
print_json(const creation *c, const char *id, const char *crm, const char *pcs,
           GString *out)
{
    g_autoptr(JsonBuilder) b = json_builder_new();

    json_builder_begin_object(b);
    cli_json_string(b, "vm", c->dom->name);
    cli_json_uuid(b, "uuid", c->dom->uuid);
    cli_json_string(b, "vault", c->url->text);
    cli_json_number(b, "format", c->info.format);
    cli_json_number(b, "memory", c->dom->memory);
    cli_json_number(b, "image_capacity", c->info.image_capacity);
    print_disks(c, b);
    json_builder_set_member_name(b, "warnings");
    json_builder_begin_array(b);
    for (guint i = 0; i < c->warnings->len; i++)
        json_builder_add_string_value(b, c->warnings->pdata[i]);
    json_builder_end_array(b);
    cli_json_string(b, "resource", id);
    cli_json_string(b, "crm", crm);
    cli_json_string(b, "pcs", pcs);
    json_builder_end_object(b);
    cli_json_print(b, out);
}

static bool
has_unfenced_disk(const creation *c)
{
    for (guint i = 0; i < c->checks->len; i++)
        if (((const qm_disk_check *) c->checks->pdata[i])->unfenced)
            return true;
    return false;
}

static void
report(const cli_options *o, const creation *c, GString *out)
{
    g_autofree char *id = qm__resource_id(c->dom->name);
    const qm_new_resource r = {.id = id,
                               .vault = c->url->text,
                               .hypervisor = o->op.connect,
                               .memory = c->dom->memory,
                               .bound = c->dom->bound != NULL,
                               .reserve = c->reserve,
                               .unfenced = has_unfenced_disk(c)};
    g_autofree char *crm = qm__crm_command(&r);
    g_autofree char *pcs = qm__pcs_command(&r);

    if (o->json)
        print_json(c, id, crm, pcs, out);
    else
        print_text(c, crm, pcs, out);
}

bool
cli_vault_create(const cli_options *o, GString *out, GError **error)
{
    creation c = {.warnings = g_ptr_array_new_with_free_func(g_free)};
    bool ok = false;

    if (o->xml == NULL) {
        g_set_error(error, QM_USAGE_ERROR, 0,
                    "vault create: --xml FILE is missing: the VM's domain "
                    "XML, as virsh dumpxml --inactive --security-info prints "
                    "it");
        goto out;
    }
    if (!qm__parse_address(o->args[0], &c.url, error) ||
        !prepare(o, &c, error) || !format(o, &c, error))
        goto out;
    report(o, &c, out);
    ok = true;
out:
    clear(&c);
    return ok;
}
