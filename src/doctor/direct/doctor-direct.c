/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Direct migration: can this node reach the others as each VM's parameters say?
 * VMs with the same parameters share one test, and all tests run at once.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "base/bounded.h"
#include "doctor/doctor-selinux.h"
#include "virt/handles.h"
#include "virt/ssh-tunnel.h"
#include "pacemaker/cluster.h"
#include "base/timeouts.h"

#define AT_MOST   (15 * QM_S)
#define QEMU_CONF "/etc/libvirt/qemu.conf"
#define PKI       "/etc/pki/qemu"

typedef struct {
    char *node, *uri;
    char *address;  /* "tcp://HOST"; NULL: libvirt chooses */
    char *local;    /* this node's libvirt; NULL: there is no tunnel */
    gint connected; /* atomic: to the other node's libvirt */
} route;

/* --- testing ------------------------------------------------------------- */

static void
clear_route(void *data)
{
    route *r = data;

    g_free(r->node);
    g_free(r->uri);
    g_free(r->address);
    g_free(r->local);
}

static bool
qemu_conf_sets(const char *pattern)
{
    g_autofree char *conf = NULL;

    return g_file_get_contents(QEMU_CONF, &conf, NULL, NULL) &&
           g_regex_match_simple(pattern, conf, G_REGEX_MULTILINE | G_REGEX_RAW,
                                0);
}

static bool
try_route(void *data, GError **error)
{
    route *r = data;
    int64_t deadline = qm__deadline_in(AT_MOST - QM_PORTS_TEST_TAKES);
    g_autoptr(virConnect) here = NULL, there = NULL;

    if (!qm__virt_connect(r->uri, false, deadline, &there, error))
        return false;
    g_atomic_int_set(&r->connected, 1);
    if (r->local != NULL)
        return qm__virt_connect(r->local, false, deadline, &here, error) &&
               qm__tunnel_test(here, there, r->uri, r->address, deadline,
                               error);
    return qm__virt_test_ports(there, r->address, error);
}

static void *
test_route(void *data)
{
    GError *error = NULL;

    (void) qm__bounded("testing the connection", try_route, data, clear_route,
                       qm__deadline_in(AT_MOST), &error);
    g_atomic_rc_box_release_full(data, clear_route);
    return error;
}

/* SELinux keeps QEMU from a tunnel, so the agent uses TLS instead. */
static qm_wire
wire_of(const qm_resource *r)
{
    qm_wire wire = qm__migration_wire(r->params);
    cli_selinux *enforcing = cli_selinux_of_host();

    if (enforcing != NULL && wire == QM_WIRE_SSH)
        wire = QM_WIRE_TLS;
    g_clear_pointer(&enforcing, cli_selinux_free);
    return wire;
}

/* The caller frees. */
static char *
fix_for(route *to, const GError *why)
{
    g_autofree char *quoted = g_shell_quote(to->uri);

    if (to->local != NULL && g_atomic_int_get(&to->connected))
        return g_strdup_printf("sshd -T | grep -i forwarding   # on %s: %s",
                               to->node, QM_TUNNEL_NEEDS);
    if (g_atomic_int_get(&to->connected) && why->code == QM_ERROR_TIMEOUT)
        return g_strdup_printf("nft list ruleset   # on %s: accept these TCP "
                               "ports from the other nodes",
                               to->node);
    if (g_atomic_int_get(&to->connected))
        return g_strdup_printf(
            "ip route   # that address must resolve and be reachable, and the "
            "firewall of %s must accept these ports",
            to->node);
    return g_strdup_printf(
        "virsh -c %s hostname   # must work without a password", quoted);
}

static void
test_nodes(cli_patient *p, const qm_resource *r, GPtrArray *problems)
{
    g_autoptr(GPtrArray) routes = g_ptr_array_new(),
                         threads = g_ptr_array_new();
    cli_examination x = {.findings = problems};

    QM_EACH (n, p->monitor->hosts) {
        route *to;

        if (!n->online || g_strcmp0(n->name, p->self) == 0)
            continue;
        to = g_atomic_rc_box_new0(route);
        *to = (route){
            g_strdup(n->name),
            qm__migration_uri(r->params->migration_uri, n->name),
            qm__migration_address(r->params->migration_address, n->name),
            wire_of(r) == QM_WIRE_SSH ? g_strdup(r->params->hypervisor) : NULL,
            0};
        g_ptr_array_add(routes, to);
        g_ptr_array_add(threads, g_thread_new("route", test_route,
                                              g_atomic_rc_box_acquire(to)));
    }
    for (guint i = 0; i < routes->len; i++) {
        g_autoptr(GError) why = g_thread_join(threads->pdata[i]);
        route *to = routes->pdata[i];

        if (why != NULL)
            cli_find(&x, CLI_ERROR, to->node,
                     g_strdup_printf("direct migration to %s fails: %s",
                                     to->node, why->message),
                     fix_for(to, why));
        g_atomic_rc_box_release_full(to, clear_route);
    }
}

/* Returns why it cannot work towards any node; NULL: it may. */
static const char *
check_parameters(const qm_resource *r)
{
    if (r->params->migration_uri == NULL)
        return "mode=direct needs migration_uri";
    if (r->params->image_secret != NULL &&
        !qm__migration_uri_is_encrypted(r->params->migration_uri))
        return "with image_secret, migration_uri must use TLS or SSH";
    if (wire_of(r) == QM_WIRE_TLS &&
        !qemu_conf_sets("^\\s*(default|migrate)_tls_x509_cert_dir\\s*=") &&
        access(PKI "/ca-cert.pem", F_OK) != 0)
        return "it needs TLS, and this node has no certificates in " PKI;
    return NULL;
}

/* Returns the problems of @r's connections, which belong to @tested. */
static const GPtrArray *
test_once(cli_patient *p, const qm_resource *r, GHashTable *tested)
{
    g_autofree char *key =
        g_strjoin(" ", wire_of(r) == QM_WIRE_SSH ? "tunnel" : "port",
                  r->params->migration_uri, r->params->migration_address, NULL);
    GPtrArray *problems = g_hash_table_lookup(tested, key);

    if (problems == NULL) {
        problems = g_ptr_array_new_with_free_func(cli_finding_free);
        test_nodes(p, r, problems);
        g_hash_table_insert(tested, g_steal_pointer(&key), problems);
    }
    return problems;
}

/* An error if @r cannot use the vault instead.  Takes @fix. */
static void
add_problem(cli_patient *p, const qm_resource *r, const char *prefix,
            const char *text, char *fix)
{
    cli_examination x = {.findings = p->direct};
    bool final =
        r->params->mode == QM_MODE_DIRECT || !qm__params_need_image(r->params);

    cli_find(&x, final ? CLI_ERROR : CLI_WARNING, r->id,
             g_strconcat(prefix, text,
                         final ? "" : "; the vault is used instead", NULL),
             fix);
}

void
cli_patient_direct(const qm_op_context *ctx, cli_patient *p)
{
    g_autoptr(GHashTable) tested = g_hash_table_new_full(
        g_str_hash, g_str_equal, g_free, (GDestroyNotify) g_ptr_array_unref);
    g_autoptr(GPtrArray) resources = NULL;

    p->direct = g_ptr_array_new_with_free_func(cli_finding_free);
    if (!qm__cluster_resources(NULL, qm__op_deadline(ctx), &resources, NULL))
        return; /* the check "cluster" says so */
    QM_EACH_IN (const qm_resource, r, resources) {
        const char *wrong;
        const GPtrArray *problems;

        if (qm__params_transport(r->params)->uses_image)
            continue;
        wrong = check_parameters(r);
        if (wrong != NULL) {
            add_problem(
                p, r, "direct migration fails: ", wrong,
                g_strdup_printf("quickmig set %s migration_uri=URI   # see "
                                "man ocf_quickmig_VirtualMachine",
                                r->id));
            continue;
        }
        problems = test_once(p, r, tested);
        QM_EACH_IN (const cli_finding, d, problems)
            add_problem(p, r, "", d->text, g_strdup(d->mend));
    }
}

/* --- the check ----------------------------------------------------------- */

void
cli_check_direct(cli_examination *x)
{
    cli_find_all(x, x->patient->direct);
}
