/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * All calls are optional queries: another program's job can make them wait, and
 * that must not hold up the action.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/fail.h"
#include "base/secret.h"
#include "domain/edit/marks.h"
#include "domain/sources.h"
#include "domain/edit/tpm.h"
#include "vm-copy.h"
#include "vm-internal.h"

#define BETWEEN "\x1e" /* in no XML */

/* @ret_xml NULL: the domain is transient. */
static bool
read_definition(qm_vm *vm, virDomainPtr domain, char **ret_xml, GError **error)
{
    int persistent = virDomainIsPersistent(domain);
    char *xml = persistent == 1
                    ? virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE |
                                                      VIR_DOMAIN_XML_SECURE)
                    : NULL;

    if (persistent != 0 && xml == NULL)
        return qm__vm_failed(vm, "reading its definition", error);
    *ret_xml = xml;
    return true;
}

static bool
run_read(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    int autostart = 0;

    /* The hook refuses that start, too. */
    if (virDomainGetAutostart(args->domain, &autostart) == 0 && autostart)
        (void) virDomainSetAutostart(args->domain, 0);
    return read_definition(vm, args->domain, &args->out, error);
}

bool
qm__vm_read_copy(qm_vm *vm, int64_t deadline, char **ret_xml, GError **error)
{
    static const qm__vm_op op = {"reading its definition", run_read,
                                 QM_CALL_IF_DOMAIN};

    return qm__vm_query(vm, &op, NULL, deadline, ret_xml, NULL, error);
}

/* libvirt has no compare and swap; this keeps the gap to one call. */
static bool
run_write(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomain) domain = NULL;
    g_autoptr(virDomain) defined = NULL;
    g_autofree GStrv texts = g_strsplit(args->in, BETWEEN, 2);
    g_autoptr(qm_secret_text) expected = texts[0];
    g_autoptr(qm_secret_text) xml = texts[1];
    g_autoptr(qm_secret_text) now = NULL;

    if (!qm__vm_lookup(vm, conn, &domain, error) ||
        (domain != NULL && !read_definition(vm, domain, &now, error)))
        return false;
    if (strcmp(now != NULL ? now : "", expected) != 0)
        return qm__fail(error, QM_ERROR_CONFLICT,
                        "its definition was edited meanwhile");
    defined = virDomainDefineXMLFlags(conn, xml, 0);
    return defined != NULL ? read_definition(vm, defined, &args->out, error)
                           : qm__vm_failed(vm, "defining it", error);
}

bool
qm__vm_write_copy(qm_vm *vm, const char *expected, const char *xml,
                  int64_t deadline, char **ret_xml, GError **error)
{
    static const qm__vm_op op = {"defining it", run_write, QM_CALL_ONCE};
    g_autoptr(qm_secret_text) kept = NULL;
    g_autoptr(qm_secret_text) both = NULL;

    if (!qm__tpm_keep_text(xml, &kept, error))
        return false;
    both = g_strconcat(expected != NULL ? expected : "", BETWEEN,
                       kept != NULL ? kept : xml, NULL);
    return qm__vm_query(vm, &op, both, deadline, ret_xml, NULL, error);
}

static bool
run_mark(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    return virDomainSetMetadata(args->domain, VIR_DOMAIN_METADATA_ELEMENT,
                                args->in, "quickmig", QM_MARK_RUNNING,
                                VIR_DOMAIN_AFFECT_LIVE) == 0;
}

bool
qm__vm_mark_running(qm_vm *vm, const char *mark, int64_t deadline,
                    GError **error)
{
    static const qm__vm_op op = {"marking it", run_mark, QM_CALL_DOMAIN};

    return qm__vm_query(vm, &op, mark, deadline, NULL, NULL, error);
}

/* --- the summary --------------------------------------------------------- */

static void
add_line(GString *text, const char *xml, const char *beginning)
{
    const char *line = strstr(xml, beginning);

    if (line != NULL)
        g_string_append_len(text, line, (gssize) strcspn(line, "\n"));
}

/* The rest of the live XML changes by itself, with the balloon for example. */
static bool
add_live(GString *text, const char *xml)
{
    g_autoptr(GPtrArray) sources = NULL;

    if (!qm__sources_read(xml, &sources, NULL))
        return false;
    QM_EACH_IN (const qm_disk, s, sources)
        g_string_append_printf(text, "%s %s %d\n", s->target, s->source,
                               s->merging);
    add_line(text, xml, "<memory ");
    add_line(text, xml, "<vcpu ");
    return true;
}

/* libvirt lists in no fixed order, hence a sum. */
static void
add_moments(GString *text, virDomainPtr domain)
{
    virDomainCheckpointPtr *checkpoints = NULL;
    virDomainSnapshotPtr *snapshots = NULL, current;
    int n = virDomainListAllCheckpoints(domain, &checkpoints, 0);
    guint sum = 0;

    for (int i = 0; i < n; i++) {
        sum += g_str_hash(virDomainCheckpointGetName(checkpoints[i]));
        (void) virDomainCheckpointFree(checkpoints[i]);
    }
    n = virDomainListAllSnapshots(domain, &snapshots, 0);
    for (int i = 0; i < n; i++) {
        sum += g_str_hash(virDomainSnapshotGetName(snapshots[i]));
        (void) virDomainSnapshotFree(snapshots[i]);
    }
    current = n > 0 && virDomainHasCurrentSnapshot(domain, 0) == 1
                  ? virDomainSnapshotCurrent(domain, 0)
                  : NULL;
    g_string_append_printf(text, "%u %s", sum,
                           current != NULL ? virDomainSnapshotGetName(current)
                                           : "");
    if (current != NULL)
        (void) virDomainSnapshotFree(current);
    free(checkpoints);
    free(snapshots);
}

char *
qm__domain_summary(virDomainPtr domain)
{
    g_autoptr(GString) text = g_string_new(NULL);
    g_autofree char *live = virDomainGetXMLDesc(domain, 0);
    g_autofree char *definition = NULL;

    if (live == NULL || !add_live(text, live))
        return NULL;
    if (virDomainIsPersistent(domain) == 1)
        definition = virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE |
                                                     VIR_DOMAIN_XML_SECURE);
    if (strstr(live, "qcow2") != NULL)
        add_moments(text, domain);
    g_string_append(text, definition != NULL ? definition : "");
    return g_compute_checksum_for_string(G_CHECKSUM_SHA256, text->str, -1);
}

static bool
run_summary(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    args->out = qm__domain_summary(args->domain);
    return args->out != NULL;
}

bool
qm__vm_summary(qm_vm *vm, int64_t deadline, char **ret, GError **error)
{
    static const qm__vm_op op = {"reading its XML", run_summary,
                                 QM_CALL_DOMAIN};

    return qm__vm_query(vm, &op, NULL, deadline, ret, NULL, error);
}
