/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker ignores the case of node names, and a VM has a resource ID and a
 * domain name.  Operations compare names byte by byte, so they get only the
 * canonical ones: with another spelling, a node would seem to run nothing.
 */
#include "config.h"
#include <string.h>
#include "base/strv.h"
#include "names.h"
#include "ops/lookup/vm-report.h"
#include "pacemaker/cib.h"

/* A command looks its VM up again, and reports a cluster that does not answer.
 * It should not have to wait twice. */
#define VM_WAIT (2 * QM_S)

typedef struct {
    const qm_op_context *ctx;
    bool unreadable;
} resolver;

static void
replace(char **name, const char *canonical)
{
    char *old = *name;

    *name = g_strdup(canonical);
    g_free(old);
}

static bool
resolve_node(const resolver *r, char **name, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(r->ctx, &cib, error))
        return qm__fail_prefixed(error, "cannot look up node %s: ", *name);
    if (qm__cib_node(cib, *name) != NULL)
        replace(name, qm__cib_node(cib, *name)->name);
    return true;
}

/* A vault's address stays: it also works without the cluster.  @or_node: it may
 * name a node instead. */
static void
resolve_vm(resolver *r, char **name, bool or_node)
{
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *primitive;

    if (qm__is_address(*name) || r->unreadable)
        return;
    r->unreadable = !qm__cib_snapshot(
        MIN(qm__op_deadline(r->ctx), qm__deadline_in(VM_WAIT)), &cib, NULL);
    if (r->unreadable ||
        ((primitive = qm__cib_primitive(cib, *name)) != NULL && primitive->vm))
        return;
    if (or_node && qm__cib_node(cib, *name) != NULL)
        replace(name, qm__cib_node(cib, *name)->name);
    else if (qm__vm_ref_find(r->ctx, *name, &ref, NULL))
        replace(name, ref->resource);
}

/* @placeholder: a word of the usage, such as "[VM]...".  An empty value removes
 * a setting. */
static bool
resolve(resolver *r, const char *placeholder, char **name, GError **error)
{
    const char *start = placeholder + (*placeholder == '[');
    g_autofree char *kind = g_strndup(start, strcspn(start, "]"));

    if (*name == NULL || **name == '\0')
        return true;
    if (strcmp(kind, "VM") == 0)
        resolve_vm(r, name, false);
    return strcmp(kind, "NODE") != 0 || resolve_node(r, name, error);
}

/* The usage's word for the argument at @index, of @count. */
static const char *
placeholder_of(const cli_command *command, char **usage, guint index,
               guint count)
{
    guint words = g_strv_length(usage);

    if (strcmp(command->name, "backup") == 0)
        return index + 1 < count ? "VM" : "DIR";
    return usage[MIN(index, words - 1)];
}

/* Does it name something that need not be in the cluster: a libvirt domain, an
 * operation, or backups? */
static bool
has_own_names(const cli_command *command, const cli_options *o)
{
    if (strcmp(command->name, "restore") == 0)
        return o->all || o->list || o->verify || o->rehearse || o->as != NULL;
    return g_strv_contains(QM_ARGV("protect", "send", "cancel", "jobs"),
                           command->name);
}

static bool
resolve_all(resolver *r, const cli_command *command, cli_options *o,
            GError **error)
{
    g_auto(GStrv) usage = g_strsplit(command->args, " ", -1);
    guint count = g_strv_length(o->args);

    for (const cli_option *opt = command->options; opt->name != NULL; opt++)
        if (opt->type == G_OPTION_ARG_STRING &&
            !resolve(r, opt->arg, G_STRUCT_MEMBER_P(o, opt->at), error))
            return false;
    for (guint i = 0; i < count; i++)
        if (!resolve(r, placeholder_of(command, usage, i, count + o->forget),
                     &o->args[i], error))
            return false;
    return true;
}

bool
cli_resolve_names(const cli_command *command, cli_options *o, GError **error)
{
    return has_own_names(command, o) ||
           resolve_all(&(resolver){.ctx = &o->op}, command, o, error);
}

char *
cli_canonical_name(const qm_op_context *ctx, const char *name)
{
    char *canonical = g_strdup(name);

    resolve_vm(&(resolver){.ctx = ctx}, &canonical, true);
    return canonical;
}

char *
cli_domain_name(const qm_op_context *ctx, const char *name)
{
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(qm_vault) vault = NULL;

    return g_strdup(qm__vm_ref_find(ctx, name, &ref, NULL) &&
                            qm__vm_ref_open(ctx, ref, 0, &vault, NULL)
                        ? qm_vault_get_info(vault)->name
                        : name);
}
