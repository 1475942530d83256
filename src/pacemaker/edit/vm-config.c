/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One description of a protected VM, in three formats.  A test applies the
 * commands to an empty CIB and compares the result with the XML.
 *
 * Location: a node that cannot run the VM (quickmig-eligible-RES is "no") is
 * banned.  The others are scored by quickmigd (src/rating/spread.h), so without
 * quickmigd the VM may run anywhere.  A stickiness above the highest rating
 * keeps it where it is.
 */
#include "config.h"
#include <string.h>
#include "base/each.h"
#include "vm-config.h"
#include "pacemaker/model/list.h"

#define MIB UINT64_C(1048576)

char *
qm__shell_word(const char *word)
{
    for (const char *p = word; *p != '\0'; p++)
        if (!g_ascii_isalnum(*p) && (unsigned char) *p < 0x80 &&
            strchr("._-/:@,+", *p) == NULL)
            return g_shell_quote(word);
    return *word != '\0' ? g_strdup(word) : g_strdup("''");
}

char *
qm__shell_assignment(const char *name, const char *value)
{
    g_autofree char *quoted = qm__shell_word(value);

    return g_strconcat(name, "=", quoted, NULL);
}

/* " NAME=VALUE" for each pair. */
static char *
assignments(GStrv pairs)
{
    GString *text = g_string_new(NULL);

    for (char **m = pairs; m != NULL && *m != NULL; m += 2) {
        g_autofree char *one = qm__shell_assignment(m[0], m[1]);

        g_string_append_printf(text, " %s", one);
    }
    return g_string_free(text, FALSE);
}

char *
qm__vm_config_extra(const qm_vm_config *p)
{
    return assignments(p->more);
}

/* The first value of a name counts.  @value NULL: none. */
static void
add_parameter(GPtrArray *pairs, const char *name, const char *value)
{
    for (guint i = 0; i < pairs->len; i += 2)
        if (strcmp(pairs->pdata[i], name) == 0)
            return;
    if (value == NULL)
        return;
    g_ptr_array_add(pairs, g_strdup(name));
    g_ptr_array_add(pairs, g_strdup(value));
}

static void
add_parameters(GPtrArray *pairs, GStrv more)
{
    for (; more != NULL && *more != NULL; more += 2)
        add_parameter(pairs, more[0], more[1]);
}

/* The resource's parameters: name, value, … */
static GStrv
parameters(const qm_vm_config *p)
{
    GPtrArray *pairs = g_ptr_array_new();

    add_parameter(pairs, "vault", p->vault);
    add_parameter(pairs, "hypervisor", p->hypervisor);
    add_parameter(pairs, "allow_unfenced", p->unfenced ? "true" : NULL);
    add_parameter(pairs, "stop_action",
                  p->bound || p->teamed ? "shutdown" : NULL);
    add_parameters(pairs, p->chosen);
    add_parameters(pairs, p->more);
    g_ptr_array_add(pairs, NULL);
    return (GStrv) g_ptr_array_free(pairs, FALSE);
}

GStrv
qm__vm_config_assignments(const qm_vm_config *p)
{
    g_auto(GStrv) pairs = parameters(p);
    GPtrArray *all = g_ptr_array_new();

    for (char **pair = pairs; *pair != NULL; pair += 2)
        g_ptr_array_add(all, g_strconcat(pair[0], "=", pair[1], NULL));
    g_ptr_array_add(all, NULL);
    return (GStrv) g_ptr_array_free(all, FALSE);
}

static const char *
first_action(const qm_storage_dep *t)
{
    return t->role != NULL ? "promote" : "start";
}

/* The ids contain no character that needs escaping. */
void
qm__storage_deps_xml(const GPtrArray *ties, const char *resource, GString *out)
{
    QM_EACH_IN (const qm_storage_dep, t, ties) {
        if (t->with)
            g_string_append_printf(
                out,
                "<rsc_colocation id=\"quickmig-%s-with-%s\" rsc=\"%s\" "
                "with-rsc=\"%s\"%s%s%s score=\"INFINITY\"/>",
                resource, t->id, resource, t->id,
                t->role != NULL ? " with-rsc-role=\"" : "",
                t->role != NULL ? t->role : "", t->role != NULL ? "\"" : "");
        if (t->after)
            g_string_append_printf(
                out,
                "<rsc_order id=\"quickmig-%s-after-%s\" kind=\"Mandatory\" "
                "first=\"%s\" first-action=\"%s\" then=\"%s\" "
                "then-action=\"start\"/>",
                resource, t->id, t->id, first_action(t), resource);
    }
}

void
qm__storage_deps_crm(const GPtrArray *ties, const char *resource, GString *out)
{
    QM_EACH_IN (const qm_storage_dep, t, ties) {
        if (t->with)
            g_string_append_printf(
                out,
                "crm configure colocation quickmig-%s-with-%s inf: %s %s%s%s\n",
                resource, t->id, resource, t->id, t->role != NULL ? ":" : "",
                t->role != NULL ? t->role : "");
        if (t->after)
            g_string_append_printf(out,
                                   "crm configure order quickmig-%s-after-%s "
                                   "\\\n    Mandatory: %s:%s %s:start\n",
                                   resource, t->id, t->id, first_action(t),
                                   resource);
    }
}

void
qm__storage_deps_pcs(const GPtrArray *ties, const char *resource, GString *out)
{
    QM_EACH_IN (const qm_storage_dep, t, ties) {
        if (t->with)
            g_string_append_printf(
                out,
                "pcs constraint colocation add %s with %s%s%s INFINITY \\\n"
                "    id=quickmig-%s-with-%s\n",
                resource, t->role != NULL ? t->role : "",
                t->role != NULL ? " " : "", t->id, resource, t->id);
        if (t->after)
            g_string_append_printf(
                out,
                "pcs constraint order %s %s then start %s \\\n"
                "    kind=Mandatory id=quickmig-%s-after-%s\n",
                first_action(t), t->id, resource, resource, t->id);
    }
}

static uint64_t
mib(const qm_vm_config *p)
{
    return (p->memory + MIB - 1) / MIB;
}

/* --- XML ----------------------------------------------------------------- */

static void add(GString *out, const char *format, ...) G_GNUC_PRINTF(2, 3);

/* Values are escaped. */
static void
add(GString *out, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list ap;

    va_start(ap, format);
    text = g_markup_vprintf_escaped(format, ap);
    va_end(ap);
    g_string_append(out, text);
}

static void
add_pair(GString *out, const char *set, const char *name, const char *value)
{
    add(out, "<nvpair id=\"%s-%s\" name=\"%s\" value=\"%s\"/>", set, name, name,
        value);
}

static void
add_op(GString *out, const char *id, const char *name, const char *interval,
       unsigned timeout)
{
    add(out,
        "<op id=\"%s-%s-%s\" name=\"%s\" interval=\"%s\" timeout=\"%us\"/>", id,
        name, interval, name, interval, timeout);
}

static void
add_daemon(GString *out)
{
    add(out,
        "<clone id=\"%s\"><meta_attributes id=\"%s-meta_attributes\">"
        "<nvpair id=\"%s-interleave\" name=\"interleave\" value=\"true\"/>"
        "</meta_attributes><primitive id=\"%s\" class=\"ocf\" "
        "provider=\"quickmig\" type=\"Node\"><operations>",
        QM_CLONE_ID, QM_CLONE_ID, QM_CLONE_ID, QM_DAEMON_ID);
    add_op(out, QM_DAEMON_ID, "start", "0", 20);
    add_op(out, QM_DAEMON_ID, "stop", "0", 20);
    add_op(out, QM_DAEMON_ID, "monitor", "15s", 20);
    g_string_append(out, "</operations></primitive></clone>");
}

/* A VM on storage that fails over cannot migrate live: it is saved, and
 * restored after the storage has moved. */
static bool
may_migrate(const qm_vm_config *p)
{
    QM_EACH_IN (const qm_storage_dep, t, p->ties)
        if (!t->cloned)
            return false;
    return !p->bound;
}

static void
add_sets(const qm_vm_config *p, bool guarded, GString *out)
{
    g_autofree char *set = g_strconcat(p->id, "-instance_attributes", NULL);
    g_autofree char *meta = g_strconcat(p->id, "-meta_attributes", NULL);
    g_autofree char *use = g_strconcat(p->id, "-utilization", NULL);
    g_autofree char *cpu = g_strdup_printf("%u", p->vcpus);
    g_autofree char *memory = g_strdup_printf("%" G_GUINT64_FORMAT, mib(p));
    g_auto(GStrv) pairs = parameters(p);

    add(out, "<instance_attributes id=\"%s\">", set);
    for (char **pair = pairs; *pair != NULL; pair += 2)
        add_pair(out, set, pair[0], pair[1]);
    add(out, "</instance_attributes><meta_attributes id=\"%s\">", meta);
    add_pair(out, meta, "allow-migrate", may_migrate(p) ? "true" : "false");
    if (p->stickiness)
        add_pair(out, meta, "resource-stickiness", G_STRINGIFY(QM_STICKINESS));
    if (p->stopped)
        add_pair(out, meta, "target-role", "Stopped");
    if (guarded)
        add(out,
            "<nvpair id=\"%s" QM_GUARD_SUFFIX
            "\" name=\"is-managed\" value=\"false\"/>",
            p->id);
    add(out, "</meta_attributes><utilization id=\"%s\">", use);
    add_pair(out, use, "cpu", cpu);
    add_pair(out, use, "memory", memory);
    g_string_append(out, "</utilization>");
}

static void
add_vm(const qm_vm_config *p, bool guarded, GString *out)
{
    add(out,
        "<primitive id=\"%s\" class=\"ocf\" provider=\"quickmig\" "
        "type=\"VirtualMachine\">",
        p->id);
    add_sets(p, guarded, out);
    g_string_append(out, "<operations>");
    add_op(out, p->id, "start", "0", p->start);
    add_op(out, p->id, "stop", "0", p->stop);
    add_op(out, p->id, "monitor", "10s", 30);
    add_op(out, p->id, "migrate_to", "0", MAX(p->stop, p->migrate));
    add_op(out, p->id, "migrate_from", "0", p->start);
    g_string_append(out, "</operations></primitive>");
}

static void
add_location(const qm_vm_config *p, GString *out)
{
    const char *id = p->id;

    /* Pacemaker 3 takes one rule in a constraint, no more. */
    add(out,
        "<rsc_location id=\"quickmig-%s-never\" rsc=\"%s\">"
        "<rule id=\"quickmig-%s-eligible\" score=\"-INFINITY\">"
        "<expression id=\"quickmig-%s-eligible-is\" "
        "attribute=\"quickmig-eligible-%s\" operation=\"eq\" value=\"no\"/>"
        "</rule></rsc_location>",
        id, id, id, id, id);
    add(out,
        "<rsc_location id=\"quickmig-%s\" rsc=\"%s\">"
        "<rule id=\"quickmig-%s-rating\" "
        "score-attribute=\"quickmig-rating-%s\">"
        "<expression id=\"quickmig-%s-rating-is\" "
        "attribute=\"quickmig-rating-%s\" operation=\"defined\"/></rule>"
        "</rsc_location>",
        id, id, id, id, id, id);
    QM_EACH_STRING (node, p->allowed)
        add(out,
            "<rsc_location id=\"quickmig-%s-on-%s\" rsc=\"%s\" node=\"%s\" "
            "score=\"0\"/>",
            id, node, id, node);
}

/* Only the stop is ordered.  A clone starts after all of its stops, so an order
 * of the starts would make a migration wait for itself whenever quickmigd stops
 * on one node and starts on any.  Pacemaker then aborts every transition. */
static void
add_order(const qm_vm_config *p, GString *out)
{
    add(out,
        "<rsc_order id=\"%s-after-%s\" kind=\"Mandatory\" first=\"%s\" "
        "first-action=\"stop\" then=\"%s\" then-action=\"stop\" "
        "symmetrical=\"false\"/>",
        QM_DAEMON_ID, p->id, p->id, p->clone);
}

char *
qm__vm_config_xml(const qm_vm_config *p, bool guarded)
{
    GString *out = g_string_new("<configuration>");

    if (p->properties != NULL) {
        add(out, "<crm_config><cluster_property_set id=\"%s\">", p->properties);
        add_pair(out, p->properties, "load-threshold", QM_LOAD_THRESHOLD);
        g_string_append(out, "</cluster_property_set></crm_config>");
    }
    g_string_append(out, "<resources>");
    if (p->daemon)
        add_daemon(out);
    add_vm(p, guarded, out);
    g_string_append(out, "</resources><constraints>");
    add_location(p, out);
    add_order(p, out);
    qm__storage_deps_xml(p->ties, p->id, out);
    g_string_append(out, "</constraints></configuration>");
    return g_string_free(out, FALSE);
}

/* --- commands ------------------------------------------------------------ */

static char *
parameter_words(const qm_vm_config *p)
{
    g_auto(GStrv) pairs = parameters(p);

    return g_strchug(assignments(pairs));
}

static char *
meta(const qm_vm_config *p)
{
    return g_strconcat(
        may_migrate(p) ? "allow-migrate=true" : "allow-migrate=false",
        p->stickiness ? " resource-stickiness=" G_STRINGIFY(QM_STICKINESS) : "",
        p->stopped ? " target-role=Stopped" : "", NULL);
}

char *
qm__primitive_crm(const qm_vm_config *p)
{
    g_autofree char *params = parameter_words(p), *metas = meta(p);

    return g_strdup_printf(
        "crm configure primitive %s ocf:quickmig:VirtualMachine \\\n"
        "    params %s \\\n"
        "    op start timeout=%us interval=0 \\\n"
        "    op stop timeout=%us interval=0 \\\n"
        "    op monitor timeout=30s interval=10s \\\n"
        "    op migrate_to timeout=%us interval=0 \\\n"
        "    op migrate_from timeout=%us interval=0 \\\n"
        "    meta %s\n",
        p->id, params, p->start, p->stop, MAX(p->stop, p->migrate), p->start,
        metas);
}

char *
qm__vm_config_crm(const qm_vm_config *p)
{
    GString *out = g_string_new(NULL);
    g_autofree char *primitive = qm__primitive_crm(p);
    const char *id = p->id;

    if (p->properties != NULL)
        g_string_append(
            out,
            "crm configure property load-threshold=" QM_LOAD_THRESHOLD "\n");
    if (p->daemon)
        g_string_append(out, "crm configure primitive " QM_DAEMON_ID
                             " ocf:quickmig:Node \\\n"
                             "    op start timeout=20s interval=0 \\\n"
                             "    op stop timeout=20s interval=0 \\\n"
                             "    op monitor timeout=20s interval=15s\n"
                             "crm configure clone " QM_CLONE_ID " " QM_DAEMON_ID
                             " meta interleave=true\n");
    g_string_append_printf(
        out, "%s \\\n    utilization cpu=%u memory=%" G_GUINT64_FORMAT "\n",
        g_strchomp(primitive), p->vcpus, mib(p));
    g_string_append_printf(
        out,
        "crm configure location quickmig-%s-never %s \\\n"
        "    rule -inf: quickmig-eligible-%s eq no\n"
        "crm configure location quickmig-%s %s \\\n"
        "    rule quickmig-rating-%s: defined quickmig-rating-%s\n",
        id, id, id, id, id, id, id);
    QM_EACH_STRING (node, p->allowed)
        g_string_append_printf(
            out, "crm configure location quickmig-%s-on-%s %s 0: %s\n", id,
            node, id, node);
    g_string_append_printf(out,
                           "crm configure order " QM_DAEMON_ID "-after-%s \\\n"
                           "    Mandatory: %s:stop %s:stop symmetrical=false\n",
                           id, id, p->clone);
    qm__storage_deps_crm(p->ties, id, out);
    return g_string_free(out, FALSE);
}

char *
qm__primitive_pcs(const qm_vm_config *p)
{
    g_autofree char *params = parameter_words(p), *metas = meta(p);

    return g_strdup_printf(
        "pcs resource create %s ocf:quickmig:VirtualMachine \\\n"
        "    %s \\\n"
        "    op start timeout=%us stop timeout=%us \\\n"
        "    monitor interval=10s timeout=30s \\\n"
        "    migrate_to timeout=%us migrate_from timeout=%us \\\n"
        "    meta %s\n",
        p->id, params, p->start, p->stop, MAX(p->stop, p->migrate), p->start,
        metas);
}

char *
qm__vm_config_pcs(const qm_vm_config *p)
{
    GString *out = g_string_new(NULL);
    g_autofree char *primitive = qm__primitive_pcs(p);
    const char *id = p->id;

    if (p->properties != NULL)
        g_string_append(
            out, "pcs property set load-threshold=" QM_LOAD_THRESHOLD "\n");
    if (p->daemon)
        g_string_append(out, "pcs resource create " QM_DAEMON_ID
                             " ocf:quickmig:Node \\\n"
                             "    op start timeout=20s stop timeout=20s \\\n"
                             "    monitor interval=15s timeout=20s \\\n"
                             "    clone " QM_CLONE_ID " interleave=true\n");
    g_string_append_printf(
        out,
        "%spcs resource utilization %s cpu=%u memory=%" G_GUINT64_FORMAT "\n",
        primitive, id, p->vcpus, mib(p));
    g_string_append_printf(
        out,
        "pcs constraint location %s rule constraint-id=quickmig-%s-never \\\n"
        "    score=-INFINITY quickmig-eligible-%s eq no\n"
        "pcs constraint location %s rule constraint-id=quickmig-%s \\\n"
        "    score-attribute=quickmig-rating-%s defined quickmig-rating-%s\n",
        id, id, id, id, id, id, id);
    QM_EACH_STRING (node, p->allowed)
        g_string_append_printf(
            out, "pcs constraint location add quickmig-%s-on-%s %s %s 0\n", id,
            node, id, node);
    g_string_append_printf(
        out,
        "pcs constraint order stop %s then stop %s \\\n"
        "    kind=Mandatory symmetrical=false id=" QM_DAEMON_ID "-after-%s\n",
        id, p->clone, id);
    qm__storage_deps_pcs(p->ties, id, out);
    return g_string_free(out, FALSE);
}

char *
qm__daemon_clone_xml(void)
{
    GString *out = g_string_new("<configuration><resources>");

    add_daemon(out);
    g_string_append(out, "</resources></configuration>");
    return g_string_free(out, FALSE);
}
