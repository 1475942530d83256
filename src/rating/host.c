/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One look at this host.  libvirt is asked on a thread of its own: a daemon
 * that hangs is an error at the deadline.
 */
#include "config.h"
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <libvirt/libvirt.h>
#include <libvirt/virterror.h>
#include "base/bounded.h"
#include "base/fail.h"
#include "domain/cpu.h"
#include "domain/cpu-check.h"
#include "host-memory.h"
#include "host.h"
#include "link-state.h"
#include "base/timeouts.h"
#include "base/each.h"
#include "virt/virt-open.h"
#include "virt/descriptions.h"

#define HOOKS       "/etc/libvirt/hooks"
#define PROBLEM_MAX 160 /* bytes of libvirt's words */

typedef struct {
    char *uri;
    virConnectPtr conn;       /* NULL: it is opened, by uri */
    GPtrArray *asked;         /* question, the box's own */
    GStrv aliases;            /* machine types that mean another one: "q35" */
    GHashTable *capabilities; /* of each emulator and type of domain: text */
    qm_host_view *view;
} box;

typedef struct {
    char *cpu, *type, *arch, *emulator, *machine; /* cpu NULL: none */
    char *running; /* the same, of the guest that runs; NULL: not known */
    qm_cpu_check check;
    bool here;
    uint8_t uuid[QM_UUID_LEN]; /* if it is here */
} question;

static void
free_question(gpointer p)
{
    question *q = p;

    g_free(q->cpu);
    g_free(q->running);
    g_free(q->type);
    g_free(q->arch);
    g_free(q->emulator);
    g_free(q->machine);
    g_free(q);
}

void
qm__host_view_free(qm_host_view *view)
{
    if (view == NULL)
        return;
    qm__facts_free(view->facts);
    g_strfreev(view->host.types);
    g_strfreev(view->host.emulators);
    g_strfreev(view->host.machines);
    g_strfreev(view->host.links);
    g_strfreev(view->host.networks);
    g_strfreev(view->host.inactive_networks);
    g_free(view->host.cpus);
    g_free(view->host.nodes);
    g_free(view->cpu);
    g_ptr_array_unref(view->cpu_problems);
    g_ptr_array_unref(view->machines);
    g_ptr_array_unref(view->cpus);
    g_free(view);
}

static void
clear_box(void *data)
{
    box *b = data;

    g_free(b->uri);
    if (b->conn != NULL)
        (void) virConnectClose(b->conn); /* its owner has it, too */
    g_ptr_array_unref(b->asked);
    g_strfreev(b->aliases);
    g_hash_table_unref(b->capabilities);
    qm__host_view_free(b->view);
}

/* --- libvirt ------------------------------------------------------------- */

/* What guests can be; the host's CPU. */
static bool
read_capabilities(virConnectPtr conn, box *b, GError **error)
{
    g_autofree char *text = virConnectGetCapabilities(conn);
    g_auto(qm_capabilities) c = {0};
    qm_node_facts *facts = b->view->facts;
    qm_host *host = &b->view->host;

    if (text == NULL)
        return qm__virt_failed("reading capabilities", error);
    if (!qm__capabilities_parse(text, &c, error))
        return false;
    facts->cpu_vendor = g_steal_pointer(&c.cpu_vendor);
    facts->cpu_model = g_steal_pointer(&c.cpu_model);
    host->types = g_steal_pointer(&c.types);
    host->emulators = g_steal_pointer(&c.emulators);
    host->machines = g_steal_pointer(&c.machines);
    b->aliases = g_steal_pointer(&c.aliases);
    return true;
}

/* NULL: this libvirt has none to tell of. */
static GStrv
read_networks(virConnectPtr conn, unsigned flags)
{
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();
    virNetworkPtr *found = NULL;
    int n = virConnectListAllNetworks(conn, &found, flags);

    for (int i = 0; i < n; i++) {
        g_strv_builder_add(names, virNetworkGetName(found[i]));
        (void) virNetworkFree(found[i]);
    }
    free(found);
    return n >= 0 ? g_strv_builder_end(names) : NULL;
}

/* Of a comparison that failed.  false: for a reason that says nothing of the
 * CPU.  A model or feature that this libvirt has never heard of is an internal
 * error to it. */
static bool
read_answer(const virError *e, qm_cpu_answer *ret)
{
    if (e == NULL || e->message == NULL ||
        (e->code != VIR_ERR_CPU_INCOMPATIBLE &&
         e->code != VIR_ERR_INTERNAL_ERROR &&
         e->code != VIR_ERR_CONFIG_UNSUPPORTED))
        return false;
    ret->unknown = e->code != VIR_ERR_CPU_INCOMPATIBLE;
    ret->text = e->message;
    return true;
}

static const char *
or_none(const char *text)
{
    return text != NULL ? text : "";
}

/* NULL: libvirt does not tell. */
static const char *
domain_capabilities(virConnectPtr conn, const box *b, const question *q)
{
    g_autofree char *key = g_strdup_printf("%s\n%s\n%s", or_none(q->emulator),
                                           or_none(q->arch), or_none(q->type));
    char *text = g_hash_table_lookup(b->capabilities, key);

    if (text == NULL) {
        text = virConnectGetDomainCapabilities(conn, q->emulator, q->arch, NULL,
                                               q->type, 0);
        if (text != NULL)
            g_hash_table_insert(b->capabilities, g_steal_pointer(&key), text);
    }
    return text;
}

/* Elsewhere libvirt has more names for a model than it lists. */
static bool
lists_all_models(const question *q)
{
    return g_strcmp0(q->arch, "x86_64") == 0 || g_strcmp0(q->arch, "i686") == 0;
}

/* NULL: libvirt would take it, or cannot tell. */
static qm_cpu_problem *
compare(virConnectPtr conn, const box *b, const question *q, const char *cpu,
        qm_cpu_check check)
{
    qm_cpu_answer answer = {0};
    g_autofree char *words = NULL;

    if (cpu == NULL)
        return NULL;
    if (virConnectCompareHypervisorCPU(
            conn, q->emulator, q->arch, NULL, q->type, cpu,
            VIR_CONNECT_COMPARE_CPU_FAIL_INCOMPATIBLE) != VIR_CPU_COMPARE_ERROR)
        return check != QM_CPU_CHECK_MOVE && lists_all_models(q)
                   ? qm__cpu_judge_accepted(cpu,
                                            domain_capabilities(conn, b, q))
                   : NULL;
    if (!read_answer(virGetLastError(), &answer))
        return NULL;
    words = g_strndup(answer.text, PROBLEM_MAX);
    answer.text = words;
    answer.capabilities = domain_capabilities(conn, b, q);
    answer.by_host =
        g_strcmp0(q->type, "qemu") != 0 &&
        virConnectCompareCPU(conn, cpu, 0) >= (int) VIR_CPU_COMPARE_IDENTICAL;
    return qm__cpu_judge(cpu, check, &answer);
}

/* What a start needs, and then what the guest that runs has got. */
static qm_cpu_problem *
cpu_problem(virConnectPtr conn, const box *b, const question *q)
{
    qm_cpu_problem *problem = compare(conn, b, q, q->cpu, q->check);

    return problem != NULL ? problem
                           : compare(conn, b, q, q->running, QM_CPU_CHECK_MOVE);
}

/* libvirt notes it when the domain starts: another QEMU may have been installed
 * since. */
static char *
running_machine(const box *b, const question *q, const char *xml)
{
    g_autoptr(qm_needs) needs = NULL;

    if (q->machine == NULL ||
        !g_strv_contains((const char *const *) b->aliases, q->machine))
        return NULL;
    (void) qm__needs_parse(xml, &needs, NULL);
    return needs != NULL && g_strcmp0(needs->machine, q->machine) != 0
               ? g_strdup(needs->machine)
               : NULL;
}

/* What the guest has got of this host, and will need of another one. */
static void
look_at_guest(virConnectPtr conn, box *b, const question *q)
{
    virDomainPtr domain = q->here ? virDomainLookupByUUID(conn, q->uuid) : NULL;
    char *xml = domain != NULL ? virDomainGetXMLDesc(domain, 0) : NULL;

    g_ptr_array_add(b->view->machines,
                    xml != NULL ? running_machine(b, q, xml) : NULL);
    g_ptr_array_add(b->view->cpus,
                    xml != NULL ? qm__cpu_line_of_guest(xml) : NULL);
    free(xml);
    if (domain != NULL)
        (void) virDomainFree(domain);
}

/* Of kvm where there is that. */
static char *
cpu_line(virConnectPtr conn, const qm_host *host)
{
    static const char *const types[] = {"kvm", "qemu"};
    char *line = NULL;

    for (size_t i = 0; i < G_N_ELEMENTS(types) && line == NULL; i++) {
        char *text =
            g_strv_contains((const char *const *) host->types, types[i])
                ? virConnectGetDomainCapabilities(conn, NULL, NULL, NULL,
                                                  types[i], 0)
                : NULL;

        if (text != NULL)
            line = qm__cpu_line(text);
        free(text);
    }
    return line;
}

static void
read_versions(virConnectPtr conn, qm_node_facts *facts)
{
    unsigned long version;

    if (virConnectGetLibVersion(conn, &version) == 0)
        facts->libvirt = version;
    if (virConnectGetVersion(conn, &version) == 0)
        facts->qemu = version;
}

static bool
ask(virConnectPtr conn, box *b, GError **error)
{
    if (!read_capabilities(conn, b, error))
        return false;
    read_versions(conn, b->view->facts);
    b->view->host.networks =
        read_networks(conn, VIR_CONNECT_LIST_NETWORKS_ACTIVE);
    b->view->host.inactive_networks =
        read_networks(conn, VIR_CONNECT_LIST_NETWORKS_INACTIVE);
    QM_EACH_IN (const question, q, b->asked) {
        g_ptr_array_add(b->view->cpu_problems, cpu_problem(conn, b, q));
        look_at_guest(conn, b, q);
    }
    if (virConnectIsAlive(conn) == 1)
        return true;
    /* Else what it did not answer would count as found out. */
    return qm__fail(error, QM_ERROR_IO,
                    "lost the connection to libvirtd while querying this host");
}

static bool
ask_libvirt(void *data, GError **error)
{
    box *b = data;
    virConnectPtr conn;
    bool ok;

    if (b->conn != NULL)
        return ask(b->conn, b, error);
    /* A read-only connection may not compare CPUs. */
    conn = qm__virt_open(b->uri, error);
    if (conn == NULL)
        return false;
    ok = ask(conn, b, error);
    if (ok)
        b->view->cpu = cpu_line(conn, &b->view->host);
    (void) virConnectClose(conn);
    return ok;
}

/* --- the kernel ---------------------------------------------------------- */

static void
read_load(qm_node_facts *facts)
{
    double load[1];

    facts->cpus = (unsigned) g_get_num_processors();
    if (getloadavg(load, 1) == 1)
        facts->load = (unsigned) (load[0] * 100 / MAX(facts->cpus, 1));
}

/* The kernel finds a link by its other names, too, but does not list them. */
static void
add_other_names(GStrv wanted, GStrvBuilder *names)
{
    for (guint i = 0; wanted != NULL && wanted[i] != NULL; i++)
        if (if_nametoindex(wanted[i]) != 0)
            g_strv_builder_add(names, wanted[i]);
}

static void
read_links(qm_host_view *view, const GArray *vms)
{
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();

    QM_EACH_FILE (name, QM_SYSFS_NET)
        g_strv_builder_add(names, name);
    view->facts->link_mbs = qm__link_speed(QM_SYSFS_NET);
    QM_EACH_ITEM (const qm_host_vm, vm, vms)
        if (vm->needs != NULL) {
            add_other_names(vm->needs->bridges, names);
            add_other_names(vm->needs->devices, names);
        }
    view->host.links = g_strv_builder_end(names);
}

/* libvirt runs them before it starts a domain.  quickmig's own hook provides
 * nothing that a VM needs. */
static bool
has_hooks(void)
{
    QM_EACH_FILE (name, HOOKS "/qemu.d")
        if (strcmp(name, "quickmig") != 0)
            return true;
    return g_file_test(HOOKS "/qemu", G_FILE_TEST_IS_EXECUTABLE);
}

/* --- all of it ----------------------------------------------------------- */

static question *
question_new(const qm_host_vm *vm)
{
    const qm_needs *n = vm->needs;
    question *q = g_new0(question, 1);

    if (n != NULL) {
        q->cpu = g_strdup(n->cpu);
        q->type = g_strdup(n->type);
        q->arch = g_strdup(n->arch);
        q->emulator = g_strdup(n->emulator);
        q->machine = g_strdup(n->machine);
        q->check = n->cpu_check;
    }
    q->running = g_strdup(vm->running);
    q->here = vm->uuid != NULL;
    if (q->here)
        memcpy(q->uuid, vm->uuid, sizeof q->uuid);
    return q;
}

static box *
box_new(const char *uri, const GArray *vms)
{
    box *b = g_atomic_rc_box_new0(box);

    b->uri = g_strdup(uri);
    b->asked = g_ptr_array_new_with_free_func(free_question);
    QM_EACH_ITEM (const qm_host_vm, vm, vms)
        g_ptr_array_add(b->asked, question_new(vm));
    b->capabilities =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, free);
    b->view = g_new0(qm_host_view, 1);
    b->view->facts = g_new0(qm_node_facts, 1);
    b->view->cpu_problems =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__cpu_problem_free);
    b->view->machines = g_ptr_array_new_with_free_func(g_free);
    b->view->cpus = g_ptr_array_new_with_free_func(g_free);
    return b;
}

/* @b: is released. */
static bool
read_host(box *b, const GArray *vms, int64_t deadline, qm_host_view **ret,
          GError **error)
{
    bool ok = qm__bounded("querying libvirt", ask_libvirt, b, clear_box,
                          deadline, error);

    if (ok) {
        b->view->facts->memory = qm__meminfo("MemTotal:");
        b->view->facts->memory_free = qm__meminfo("MemAvailable:");
        read_load(b->view->facts);
        read_links(b->view, vms);
        b->view->host.hooks = has_hooks();
        b->view->host.cpus = qm__host_cpus();
        b->view->host.nodes = qm__host_nodes();
        qm__host_pages(b->view->host.pages);
        b->view->host.page = qm__host_page_size();
        *ret = g_steal_pointer(&b->view);
    }
    g_atomic_rc_box_release_full(b, clear_box);
    return ok;
}

bool
qm__host_read(const char *uri, const GArray *vms, int64_t deadline,
              qm_host_view **ret, GError **error)
{
    return read_host(box_new(uri, vms), vms, deadline, ret, error);
}

bool
qm__host_read_over(virConnectPtr conn, const GArray *vms, int64_t deadline,
                   qm_host_view **ret, GError **error)
{
    box *b = box_new(NULL, vms);

    if (virConnectRef(conn) == 0) /* fails on a bad pointer only */
        b->conn = conn;
    return read_host(b, vms, deadline, ret, error);
}
