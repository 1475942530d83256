/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: only a domain with a scratch UUID is destroyed or undefined here,
 * and only that of a rehearsed restore ever runs.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <libvirt/virterror.h>
#include "base/fail.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "domain/needs.h"
#include "domain/scratch/scratch.h"
#include "vm-scratch.h"
#include "vm-tpm.h"
#include "base/xml-walk.h"

#define VALIDATE_TRIES    20
#define VALIDATE_PAUSE_US 50000 /* at most, between two tries */

static virDomainPtr
find_scratch(virConnectPtr conn, qm_scratch_kind kind)
{
    virDomainPtr domain = virDomainLookupByName(conn, qm__scratch_name(kind));
    uint8_t uuid[QM_UUID_LEN];

    if (domain != NULL &&
        (virDomainGetUUID(domain, uuid) != 0 || !qm__is_scratch(uuid)))
        g_clear_pointer(&domain, virDomainFree);
    return domain;
}

/* --- rehearsals ---------------------------------------------------------- */

static bool
run_rehearse(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) domain = virDomainCreateXML(
        conn, args->in, VIR_DOMAIN_START_PAUSED | VIR_DOMAIN_START_AUTODESTROY);

    if (domain == NULL)
        return qm__vm_failed(vm, "starting it", error);
    (void) qm__kill_domain(domain, QM_KILL_LEFTOVER); /* else the sweep does */
    return true;
}

static void
kill_scratch(qm_scratch_kind kind)
{
    uint8_t uuid[QM_UUID_LEN];

    qm__scratch_uuid(kind, uuid);
    (void) qm__vm_kill(uuid, QM_KILL_LEFTOVER); /* mostly there is none */
}

bool
qm__vm_rehearse(qm_vm *vm, const char *xml, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"starting it", run_rehearse, QM_CALL_ONCE};

    if (qm__vm_call(vm, &op, xml, deadline, NULL, NULL, error))
        return true;
    kill_scratch(QM_SCRATCH_REHEARSAL); /* libvirt waits for one that hangs */
    return false;
}

/* libvirt may be destroying it at this moment. */
static bool
run_sweep(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) defined = find_scratch(conn, QM_SCRATCH_VALIDATION);
    g_autoptr(virDomain) paused = find_scratch(conn, QM_SCRATCH_REHEARSAL);

    if (defined != NULL)
        (void) qm__vm_forget(conn, defined); /* its creator may be faster */
    if (paused == NULL || qm__kill_domain(paused, QM_KILL_LEFTOVER) ||
        virGetLastErrorCode() == VIR_ERR_NO_DOMAIN ||
        virGetLastErrorCode() == VIR_ERR_OPERATION_INVALID)
        return true;
    return qm__vm_failed(vm, "destroying an earlier rehearsal", error);
}

bool
qm__vm_sweep_scratch(qm_vm *vm, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"destroying an earlier rehearsal", run_sweep,
                                 0};
    bool ok = qm__vm_call(vm, &op, NULL, deadline, NULL, NULL, error);

    kill_scratch(QM_SCRATCH_REHEARSAL); /* libvirt may have lost it */
    return ok;
}

/* --- rehearsed restores -------------------------------------------------- */

static bool
run_boot(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) domain =
        virDomainCreateXML(conn, args->in, VIR_DOMAIN_START_AUTODESTROY);

    return domain != NULL || qm__vm_failed(vm, "starting it", error);
}

bool
qm__vm_boot_scratch(qm_vm *vm, const char *xml, int64_t deadline,
                    GError **error)
{
    static const qm__vm_op op = {"starting it", run_boot, QM_CALL_ONCE};

    return qm__vm_call(vm, &op, xml, deadline, NULL, NULL, error);
}

static bool
run_traffic(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    virDomainBlockStatsStruct all;

    if (virDomainBlockStats(args->domain, "", &all, sizeof all) != 0)
        return false;
    *(qm_disk_traffic *) args->data =
        (qm_disk_traffic){(uint64_t) all.rd_bytes, (uint64_t) all.wr_bytes};
    return true;
}

bool
qm__vm_disk_traffic(qm_vm *vm, int64_t deadline, qm_disk_traffic *ret,
                    GError **error)
{
    static const qm__vm_op op = {"reading its disk statistics", run_traffic,
                                 QM_CALL_DOMAIN};

    return qm__vm_query(vm, &op, NULL, deadline, NULL, QM_VM_OUT(ret), error);
}

/* --- probes -------------------------------------------------------------- */

static bool
run_probe(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) left = find_scratch(conn, QM_SCRATCH_PROBE);

    if (left != NULL)
        (void) qm__kill_domain(left,
                               QM_KILL_LEFTOVER); /* else the next fails */
    return run_rehearse(vm, conn, args, error);
}

/* One at a time: each that hangs occupies one of libvirtd's threads.  The
 * connection is its own, so that one that hangs blocks no other call. */
bool
qm__probe_disks(const char *uri, const char *xml, const GPtrArray *layers,
                int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"opening its network disks", run_probe,
                                 QM_CALL_ONCE};
    g_autofree char *path = g_build_filename(qm__run_dir(), "probe.lock", NULL);
    g_autofree char *scratch = NULL;
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_vm) vm = NULL;
    uint8_t uuid[QM_UUID_LEN];
    bool ok;

    qm__scratch_uuid(QM_SCRATCH_PROBE, uuid);
    if (!qm__scratch_for_probe(xml, layers, &scratch, error) ||
        !qm__runtime_prepare(NULL, error) ||
        !qm__lock_take(path, "the probe of network disks",
                       qm__deadline_in(qm__remaining(deadline) / 2), &lock,
                       error))
        return false;
    kill_scratch(QM_SCRATCH_PROBE); /* that of a killed process may hang */
    ok = qm__vm_open(uri, uuid, deadline, &vm, error) &&
         qm__vm_call(vm, &op, scratch, deadline, NULL, NULL, error);
    kill_scratch(QM_SCRATCH_PROBE);
    return ok;
}

/* --- validation ---------------------------------------------------------- */

/* Tells libvirt's answer from a failure to get one. */
static bool
rejected(const qm_vm *vm, virConnectPtr conn, GError **error)
{
    int code = virGetLastErrorCode();

    if (code == VIR_ERR_RPC || code == VIR_ERR_OPERATION_DENIED ||
        code == VIR_ERR_ACCESS_DENIED || code == VIR_ERR_OPERATION_TIMEOUT ||
        code == VIR_ERR_SYSTEM_ERROR)
        return qm__vm_failed(vm, "validating it", error);
    return qm__fail(error, QM_ERROR_INVALID,
                    "libvirt rejects the domain XML: %s",
                    virGetLastErrorMessage());
}

static bool
run_validate(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) domain = NULL;

    /* It fails while another command's domain of this name is being removed. */
    for (int tries = VALIDATE_TRIES;
         (domain = virDomainDefineXML(conn, args->in)) == NULL &&
         virGetLastErrorCode() == VIR_ERR_OPERATION_FAILED && --tries > 0;)
        g_usleep((gulong) g_random_int_range(1, VALIDATE_PAUSE_US));
    if (domain == NULL)
        return rejected(vm, conn, error);
    (void) qm__vm_forget(conn, domain); /* a concurrent one may be faster */
    return true;
}

bool
qm__vm_validate(qm_vm *vm, const char *xml, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"validating it", run_validate, 0};
    g_autofree char *scratch = NULL;

    return qm__scratch_for_validation(xml, &scratch, error) &&
           qm__vm_call(vm, &op, scratch, deadline, NULL, NULL, error);
}

/* libvirt 9.0 defines a domain with any machine type. */
static bool
run_machine(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(qm_needs) needs = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *text = NULL;

    if (!qm__needs_parse(args->in, &needs, error))
        return false;
    text = virConnectGetDomainCapabilities(conn, needs->emulator, needs->arch,
                                           needs->machine, needs->type, 0);
    if (text == NULL)
        return virGetLastErrorCode() == VIR_ERR_NO_SUPPORT ||
               rejected(vm, conn, error);
    if (!qm__walk_parse(text, "libvirt's domain capabilities", &doc, error))
        return false;
    args->out =
        qm__walk_content(qm__walk_child(xmlDocGetRootElement(doc), "machine"));
    return true;
}

bool
qm__vm_machine_type(qm_vm *vm, const char *xml, int64_t deadline,
                    char **ret_machine, GError **error)
{
    static const qm__vm_op op = {"querying its machine type", run_machine, 0};

    return qm__vm_call(vm, &op, xml, deadline, ret_machine, NULL, error);
}

/* --- what a scratch domain does not show --------------------------------- */

static bool
run_identity(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) own = NULL;
    g_autoptr(virDomain) other = NULL;

    if (!qm__vm_lookup(vm, conn, &own, error))
        return false;
    if (own != NULL && virDomainIsActive(own) != 0)
        return qm__fail(error, QM_ERROR_CONFLICT,
                        "the VM is active on this node");
    if (own != NULL && strcmp(virDomainGetName(own), args->in) == 0)
        return true;
    if (own == NULL && (other = virDomainLookupByName(conn, args->in)) == NULL)
        return virGetLastErrorCode() == VIR_ERR_NO_DOMAIN ||
               qm__vm_failed(vm, "looking it up", error);
    return qm__fail(error, QM_ERROR_MISMATCH,
                    "libvirt has another domain with its %s: undefine %s",
                    own != NULL ? "UUID" : "name",
                    virDomainGetName(own != NULL ? own : other));
}

bool
qm__vm_check_identity(qm_vm *vm, const char *name, int64_t deadline,
                      GError **error)
{
    static const qm__vm_op op = {"looking it up", run_identity, 0};

    return qm__vm_call(vm, &op, name, deadline, NULL, NULL, error);
}

/* Also if that cannot be determined. */
static bool
is_exclusive(virNetworkPtr network)
{
    g_autofree char *xml = virNetworkGetXMLDesc(network, 0);

    return xml == NULL ||
           g_regex_match_simple("<forward[^>]* mode='(hostdev|passthrough)'|"
                                "<virtualport type='(802|midonet)",
                                xml, G_REGEX_RAW, 0);
}

/* One line for each: "+" if it is exclusive, else "-", and its name. */
static bool
run_networks(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autofree virNetworkPtr *all = NULL;
    int n =
        virConnectListAllNetworks(conn, &all, VIR_CONNECT_LIST_NETWORKS_ACTIVE);
    GString *lines;

    if (n < 0)
        return qm__vm_failed(vm, "listing the networks", error);
    lines = g_string_new(NULL);
    for (int i = 0; i < n; i++) {
        g_string_append_printf(lines, "%c%s\n",
                               is_exclusive(all[i]) ? '+' : '-',
                               virNetworkGetName(all[i]));
        (void) virNetworkFree(all[i]);
    }
    args->out = g_string_free(lines, FALSE);
    return true;
}

bool
qm__vm_networks(qm_vm *vm, int64_t deadline, GStrv *ret_active,
                GStrv *ret_exclusive, GError **error)
{
    static const qm__vm_op op = {"listing the networks", run_networks, 0};
    g_autoptr(GStrvBuilder) active = g_strv_builder_new();
    g_autoptr(GStrvBuilder) exclusive = g_strv_builder_new();
    g_autofree char *text = NULL;
    g_auto(GStrv) lines = NULL;

    if (!qm__vm_call(vm, &op, NULL, deadline, &text, NULL, error))
        return false;
    lines = g_strsplit(text, "\n", -1);
    for (char **line = lines; *line != NULL && **line != '\0'; line++) {
        g_strv_builder_add(active, *line + 1);
        if (**line == '+')
            g_strv_builder_add(exclusive, *line + 1);
    }
    *ret_active = g_strv_builder_end(active);
    *ret_exclusive = g_strv_builder_end(exclusive);
    return true;
}

static bool
run_ping(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    unsigned long version;

    if (virConnectGetLibVersion(conn, &version) == 0)
        return true;
    return qm__fail(error, QM_ERROR_LOST,
                    "libvirtd stopped or restarted meanwhile");
}

/* An idle connection is not known to be broken before this call uses it. */
bool
qm__vm_check_connection(qm_vm *vm, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"checking the connection", run_ping,
                                 QM_CALL_ONCE};

    return qm__vm_call(vm, &op, NULL, deadline, NULL, NULL, error);
}
