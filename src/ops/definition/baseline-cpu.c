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
#include "base/strv.h"

static void
free_cpu(gpointer p)
{
    qm__cpu_clear(p);
    g_free(p);
}

static bool
add_node(GPtrArray *cpus, const char *type, const char *node, const char *line,
         GError **error)
{
    qm_cpu *cpu = g_new0(qm_cpu, 1);

    if (!qm__cpu_parse(line, cpu, error)) {
        g_prefix_error(error, "CPU of node %s: ", node);
        g_free(cpu);
        return false;
    }
    g_ptr_array_add(cpus, cpu);
    if (strcmp(cpu->type, type) == 0)
        return true;
    return qm__fail(error, QM_ERROR_REFUSED,
                    "the VM is of type %s, node %s has only domains of type %s",
                    type, node, cpu->type);
}

/* A node is not left out silently: it could not run the VM, for no visible
 * reason. */
static bool
read_nodes(const qm_op_context *ctx, bool force, const qm_cib *cib,
           const char *type, GPtrArray *cpus, GStrv *nodes, GError **error)
{
    g_autoptr(qm_told) told = qm__told_read(cib);
    g_autoptr(GString) missing = g_string_new(NULL);

    QM_EACH_STRING (n, qm__told_nodes(told)) {
        const char *line = qm__told_get(told, n, QM_TOLD_CPU, NULL);

        if (line == NULL)
            g_string_append_printf(missing, "%s%s",
                                   missing->len > 0 ? ", " : "", n);
        else if (add_node(cpus, type, n, line, error))
            qm__strv_append(nodes, n);
        else
            return false;
    }
    if (cpus->len == 0 || (missing->len > 0 && !force))
        return qm__refuse(
            error,
            "it is not known what CPU %s has: is quickmigd running "
            "there?%s",
            missing->str, cpus->len > 0 ? " --force leaves it out" : "");
    if (missing->len > 0)
        qm__op_warn(ctx, "%s left out: it is not known what CPU it has",
                    missing->str);
    return true;
}

static bool
set_cpu(const qm_op_context *ctx, bool force, const qm_vm_ref *target,
        const qm_cib *cib, qm_set_cpu_result *ret, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GPtrArray) cpus = g_ptr_array_new_with_free_func(free_cpu);
    g_autoptr(qm_domxml) dom = NULL;
    g_autofree char *old = NULL, *new = NULL, *cpu_xml = NULL;
    g_auto(GStrv) nodes = NULL;
    qm_record record;
    qm_node self;
    bool changed;

    if (!qm__this_node(&self, error) ||
        !qm__vm_ref_open(ctx, target, (uint16_t) self.id, &vault, error) ||
        !qm_vault_read_record(vault, &record, error) ||
        !qm__xml_may_edit(&record, &self, error) ||
        !qm_vault_read_xml(vault, &old, error) ||
        !qm__domxml_parse(old, &dom, error) ||
        !read_nodes(ctx, force, cib, dom->type, cpus, &nodes, error) ||
        !qm__cpu_baseline(target->hypervisor, cpus, qm__op_deadline(ctx),
                          &cpu_xml, error) ||
        !qm__cpu_set(old, cpu_xml, &new, error))
        return false;
    changed = strcmp(old, new) != 0;
    if (changed && !qm__xml_change(ctx, 0, vault, old, new, error))
        return false;
    *ret = (qm_set_cpu_result){.info = *qm_vault_get_info(vault),
                               .cpu_xml = g_steal_pointer(&cpu_xml),
                               .nodes = g_steal_pointer(&nodes),
                               .changed = changed};
    return true;
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_set_cpu_request *request = in;
    g_autoptr(qm_op_entry) entry =
        qm__op_register("vault set-cpu", request->vm);
    g_autoptr(qm_vm_ref) target = NULL;
    g_autoptr(qm_cib) cib = NULL;

    return qm__vm_ref_find(ctx, request->vm, &target, error) &&
           qm__op_cib(ctx, &cib, error) &&
           set_cpu(ctx, request->force, target, cib, out, error);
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
