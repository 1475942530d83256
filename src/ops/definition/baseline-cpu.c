/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Computes the best CPU model that all nodes support, and stores it in the VM's
 * XML.
 */
#include "config.h"
#include <string.h>
#include "baseline-cpu.h"
#include "domain/cpu.h"
#include "pacemaker/model/published.h"
#include "pacemaker/cib.h"
#include "ops/registry.h"
#include "xml-change.h"

typedef struct {
    qm_domxml *dom;
    GPtrArray *cpus;    /* qm_cpu *, in the order of: */
    GPtrArray *nodes;   /* const char *: counted */
    GPtrArray *missing; /* const char *: have not published a CPU */
    char *cpu_xml;
} baseline;

static void
free_cpu(gpointer p)
{
    qm__cpu_clear(p);
    g_free(p);
}

static void
clear(baseline *b)
{
    qm__domxml_free(b->dom);
    g_ptr_array_unref(b->cpus);
    g_ptr_array_unref(b->nodes);
    g_ptr_array_unref(b->missing);
    g_free(b->cpu_xml);
}

static bool
add_node(baseline *b, const char *node, const char *line, GError **error)
{
    qm_cpu *cpu = g_new0(qm_cpu, 1);

    if (!qm__cpu_parse(line, cpu, error)) {
        g_prefix_error(error, "CPU of node %s: ", node);
        g_free(cpu);
        return false;
    }
    g_ptr_array_add(b->cpus, cpu);
    g_ptr_array_add(b->nodes, (gpointer) node);
    if (strcmp(cpu->type, b->dom->type) == 0)
        return true;
    return qm__fail(error, QM_ERROR_REFUSED,
                    "the VM is of type %s, node %s has only domains of type %s",
                    b->dom->type, node, cpu->type);
}

static char *
names(const GPtrArray *list)
{
    GString *text = g_string_new(NULL);

    for (guint i = 0; i < list->len; i++)
        g_string_append_printf(text, "%s%s", i > 0 ? ", " : "",
                               (const char *) list->pdata[i]);
    return g_string_free(text, FALSE);
}

/* A node is not left out silently: it could not run the VM, for no visible
 * reason. */
static bool
read_nodes(const qm_op_context *ctx, bool force, const qm_told *told,
           baseline *b, GError **error)
{
    const char *const *all = qm__told_nodes(told);
    g_autofree char *missing = NULL;

    for (guint i = 0; all[i] != NULL; i++) {
        const char *line = qm__told_get(told, all[i], QM_TOLD_CPU, NULL);

        if (line == NULL)
            g_ptr_array_add(b->missing, (gpointer) all[i]);
        else if (!add_node(b, all[i], line, error))
            return false;
    }
    missing = names(b->missing);
    if (b->cpus->len == 0 || (b->missing->len > 0 && !force))
        return qm__fail(error, QM_ERROR_REFUSED,
                        "it is not known what CPU %s has: is quickmigd running "
                        "there?%s",
                        missing,
                        b->cpus->len > 0 ? " --force leaves it out" : "");
    if (b->missing->len > 0)
        qm__op_warn(ctx, "%s left out: it is not known what CPU it has",
                    missing);
    return true;
}

static bool
set_cpu(const qm_op_context *ctx, bool force, const qm_vm_ref *target,
        const qm_told *told, baseline *b, qm_set_cpu_result *ret,
        GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autofree char *old = NULL, *new = NULL;
    qm_record record;
    qm_node self;
    bool changed;

    if (!qm__this_node(&self, error) ||
        !qm__vm_ref_open(ctx, target, (uint16_t) self.id, &vault, error) ||
        !qm_vault_read_record(vault, &record, error) ||
        !qm__xml_may_edit(&record, &self, error) ||
        !qm_vault_read_xml(vault, &old, error) ||
        !qm__domxml_parse(old, &b->dom, error) ||
        !read_nodes(ctx, force, told, b, error) ||
        !qm__cpu_baseline(target->hypervisor, b->cpus, qm__op_deadline(ctx),
                          &b->cpu_xml, error) ||
        !qm__cpu_set(old, b->cpu_xml, &new, error))
        return false;
    changed = strcmp(old, new) != 0;
    if (changed && !qm__xml_change(ctx, 0, vault, old, new, error))
        return false;
    *ret = (qm_set_cpu_result){.info = *qm_vault_get_info(vault),
                               .cpu_xml = g_steal_pointer(&b->cpu_xml),
                               .nodes = g_new0(char *, b->nodes->len + 1),
                               .changed = changed};
    for (guint i = 0; i < b->nodes->len; i++)
        ret->nodes[i] = g_strdup(b->nodes->pdata[i]);
    return true;
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_set_cpu_request *request = in;
    qm_set_cpu_result *ret = out;
    g_autoptr(qm_op_entry) entry =
        qm__op_register("vault set-cpu", request->vm);
    g_autoptr(qm_vm_ref) target = NULL;
    g_autoptr(qm_told) told = NULL;
    g_autoptr(qm_cib) cib = NULL;
    baseline b = {.cpus = g_ptr_array_new_with_free_func(free_cpu),
                  .nodes = g_ptr_array_new(),
                  .missing = g_ptr_array_new()};
    bool ok = qm__vm_ref_find(ctx, request->vm, &target, error) &&
              qm__cib_load(qm__op_deadline(ctx), &cib, error);

    if (ok) {
        told = qm__told_read(cib);
        ok = set_cpu(ctx, request->force, target, told, &b, ret, error);
    }

    clear(&b);
    return ok;
}

const qm_remote_op qm__remote_set_cpu = {
    .name = "vault set-cpu",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_set_cpu_request, vm),
                         QM_FIELD(PLAIN, qm_set_cpu_request, force)),
    .result = QM_FIELDS(QM_FIELDS_INFO(qm_set_cpu_result),
                        QM_FIELD(TEXT, qm_set_cpu_result, cpu_xml),
                        QM_FIELD(LIST, qm_set_cpu_result, nodes),
                        QM_FIELD(PLAIN, qm_set_cpu_result, changed)),
    .request_size = sizeof(qm_set_cpu_request),
    .result_size = sizeof(qm_set_cpu_result),
};
