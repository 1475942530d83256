/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which way a running VM takes.  libvirt's own migration sends memory and disks
 * as they are, to ports of the other host: so it goes through SSH if the
 * connection does, and else through TLS, unless the URI says qemu+tcp.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "virt/handles.h"
#include "virt/ssh-tunnel.h"
#include "virt/virt-migrate.h"
#include "virt/vm.h"
#include "send.h"

#define CALL (30 * QM_S)
#define PORT 49152 /* the first of those that libvirt takes */

/* NULL: libvirt finds it by itself. */
static char *
address_of(GUri *uri)
{
    const char *host = uri != NULL ? g_uri_get_host(uri) : NULL;

    if (host == NULL || host[0] == '\0')
        return NULL;
    return strchr(host, ':') != NULL ? g_strdup_printf("tcp://[%s]", host)
                                     : g_strdup_printf("tcp://%s", host);
}

static char *
selinux_obstacle(const send_job *job)
{
    g_autoptr(virDomain) domain =
        qm__uri_wire(job->there->uri) == QM_WIRE_SSH
            ? virDomainLookupByUUID(job->here->conn, job->note->uuid)
            : NULL;

    if (domain == NULL || !qm__tunnel_is_denied(domain))
        return NULL;
    return g_strdup(
        "SELinux keeps its QEMU from an SSH tunnel: use a qemu+tls URI");
}

static char *
tls_obstacle(const send_job *job)
{
    g_autoptr(virDomain) domain =
        job->tls ? virDomainLookupByUUID(job->here->conn, job->note->uuid)
                 : NULL;
    g_autoptr(GError) why = NULL;

    if (domain == NULL ||
        qm__virt_migration_may_send(&(qm_migrate_options){.tls = true},
                                    qm__virt_resident_memory(domain), &why))
        return NULL;
    return g_strdup(why->message);
}

/* Can they, and may they?  Else why not; the caller frees.  @ret_closed:
 * libvirt would wait for its port. */
static char *
look_for_direct(send_job *job, bool *ret_closed)
{
    g_autoptr(GUri) uri = g_uri_parse(job->there->uri, G_URI_FLAGS_NONE, NULL);
    const char *scheme = uri != NULL ? g_uri_get_scheme(uri) : "";
    const char *transport = strchr(scheme, '+');

    job->ssh = qm__uri_wire(job->there->uri) == QM_WIRE_SSH;
    job->tls = qm__uri_wire(job->there->uri) == QM_WIRE_TLS;
    if (job->ssh)
        return job->request->from == NULL
                   ? NULL
                   : g_strdup(
                         "over SSH it must be started on the VM's own host");
    job->address = address_of(uri);
    if (job->address == NULL)
        return g_strdup("its URI names no host");
    if (transport != NULL && strcmp(transport, "+tcp") != 0 &&
        strcmp(transport, "+tls") != 0)
        return g_strdup_printf("it does not support %s URIs", scheme);
    if (job->request->from != NULL)
        return NULL;
    *ret_closed = !qm__port_answers(job->address, PORT, NULL);
    if (*ret_closed)
        return g_strdup_printf("%s does not answer at port %d, which libvirt's "
                               "own migration needs",
                               job->there->name, PORT);
    return tls_obstacle(job);
}

/* Some QEMUs lose pages when memory is copied while the guest runs. */
bool
send_check_live(const send_job *job, char **ret_why, GError **error)
{
    g_autoptr(qm_vm) vm = NULL;

    return qm__vm_open(job->here->uri, job->note->uuid, qm__deadline_in(CALL),
                       &vm, error) &&
           qm__vm_check_live(vm, job->emulated, qm__deadline_in(CALL), ret_why,
                             error);
}

/* Copies are made on the host that has the VM, from files. */
static bool
check_copy(const send_job *job, const char *why, GError **error)
{
    if (job->off)
        return true;
    if (job->request->from != NULL)
        return qm__refuse(error,
                          "with --from a running VM needs libvirt's own "
                          "migration%s%s: run quickmig on %s instead",
                          why != NULL ? ", and " : "", why != NULL ? why : "",
                          job->here->name);
    QM_EACH_IN (const send_copy, d, job->note->disks)
        if (!d->from->local)
            return qm__refuse(error,
                              "disk %s (%s) is neither a file nor a device, "
                              "and needs libvirt's own migration%s%s",
                              d->from->target, d->from->path,
                              why != NULL ? ", but " : "",
                              why != NULL ? why : "");
    return true;
}

bool
send_choose_way(send_job *job, GError **error)
{
    const char *mode = job->request->mode;
    bool live = job->request->live || g_strcmp0(mode, "live") == 0;
    g_autofree char *why = NULL, *no_way = NULL;
    bool closed = false;

    job->way = SEND_BY_COPY;
    if (job->off || job->no_direct || job->request->verify ||
        job->request->script || g_strcmp0(mode, "quick") == 0)
        return check_copy(job, NULL, error);
    why = send_mirror_obstacle(job);
    if (why == NULL)
        why = selinux_obstacle(job);
    if (why == NULL && !send_check_live(job, &why, error))
        return false;
    no_way = look_for_direct(job, &closed);
    if (live && (why != NULL || closed))
        return qm__refuse(error, "--live: %s", why ?: no_way);
    if (why == NULL && (live || no_way == NULL)) {
        job->way = SEND_DIRECT;
        return true;
    }
    if (!check_copy(job, why != NULL ? why : no_way, error))
        return false;
    g_ptr_array_add(job->remarks,
                    g_strdup_printf("it is paused for longer, while its memory "
                                    "is loaded: %s",
                                    why != NULL ? why : no_way));
    return true;
}
