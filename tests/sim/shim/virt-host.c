/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's errors, connections, events and typed parameters.
 */
#include "config.h"
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include "virt.h"

/* --- replies and errors -------------------------------------------------- */

static thread_local virError last;

static char **
checked(char **reply)
{
    free(last.message);
    last = (virError){.code = atoi(reply[0])};
    if (last.code == VIR_ERR_OK)
        return reply;
    last.message = strdup(reply[1]);
    free(reply);
    return NULL;
}

char **
sim_virt_call(const char *const *request)
{
    return checked(sim_call(request));
}

int
sim_as_int(char **reply)
{
    sim_reply r = reply;

    return r == NULL ? -1 : r[1] != NULL ? atoi(r[1]) : 0;
}

char *
sim_as_text(char **reply)
{
    sim_reply r = reply;

    return r != NULL ? strdup(r[1]) : NULL;
}

virDomainPtr
sim_domain_new(virConnectPtr conn, char **uuid_and_name)
{
    virDomainPtr d = malloc(sizeof *d);

    *d = (virDomain){conn, strdup(uuid_and_name[0]), strdup(uuid_and_name[1])};
    return d;
}

virDomainPtr
sim_as_domain(virConnectPtr conn, char **reply)
{
    sim_reply r = reply;

    return r != NULL ? sim_domain_new(conn, r + 1) : NULL;
}

DEFINE(virErrorPtr, virGetLastError, (void), last.code != 0 ? &last : NULL)
DEFINE(int, virGetLastErrorCode, (void), last.code)
DEFINE(const char *, virGetLastErrorMessage, (void), last.message ?: "no error")

void
virSetErrorFunc(void *opaque, virErrorFunc handler)
{
}

/* --- connections --------------------------------------------------------- */

virConnectPtr
virConnectOpen(const char *uri)
{
    char *node = sim_as_text(sim_virt_call(FIELDS(__func__, uri ?: "")));
    virConnectPtr conn = node != NULL ? malloc(sizeof *conn) : NULL;

    if (conn != NULL)
        conn->node = node;
    return conn;
}

DEFINE(virConnectPtr, virConnectOpenReadOnly, (const char *uri),
       virConnectOpen(uri))
DEFINE(virConnectPtr, virConnectOpenAuth,
       (const char *uri, virConnectAuthPtr auth, unsigned flags),
       virConnectOpen(uri))
DEFINE(int, virInitialize, (void), 0)
DEFINE(int, virConnectRef, (virConnectPtr c), 0)
DEFINE(int, virConnectClose, (virConnectPtr c), 0)
DEFINE(int, virConnectIsAlive, (virConnectPtr c), 1)
DEFINE(int, virConnectSetKeepAlive,
       (virConnectPtr c, int interval, unsigned count), 0)
DEFINE(int, virConnectRegisterCloseCallback,
       (virConnectPtr c, virConnectCloseFunc closed, void *opaque,
        virFreeCallback release),
       0)
DEFINE(int, virConnectUnregisterCloseCallback,
       (virConnectPtr c, virConnectCloseFunc closed), 0)

/* --- the host ------------------------------------------------------------ */

DEFINE(char *, virConnectGetHostname, (virConnectPtr c), strdup(c->node))
DEFINE(char *, virConnectGetCapabilities, (virConnectPtr c),
       sim_as_text(ON_HOST(c)))
DEFINE(char *, virConnectGetDomainCapabilities,
       (virConnectPtr c, const char *emulator, const char *arch,
        const char *machine, const char *type, unsigned flags),
       sim_as_text(ON_HOST(c)))
DEFINE(int, virConnectGetLibVersion, (virConnectPtr c, unsigned long *ret),
       (*ret = 9000000, sim_as_int(ON_HOST(c))))
DEFINE(int, virConnectGetVersion, (virConnectPtr c, unsigned long *ret),
       (*ret = 7002000, sim_as_int(ON_HOST(c))))
DEFINE(int, virConnectListAllNetworks,
       (virConnectPtr c, virNetworkPtr **ret, unsigned flags),
       (*ret = NULL, sim_as_int(ON_HOST(c))))
/* A network is its XML. */
DEFINE(virNetworkPtr, virNetworkLookupByName,
       (virConnectPtr c, const char *name),
       (virNetworkPtr) sim_as_text(ON_HOST(c, name)))
DEFINE(char *, virNetworkGetXMLDesc, (virNetworkPtr n, unsigned flags),
       strdup((char *) n))
DEFINE(int, virNetworkIsActive, (virNetworkPtr n), 1)
DEFINE(int, virNetworkFree, (virNetworkPtr n), (free(n), 0))
DEFINE(int, virNodeGetInfo, (virConnectPtr c, virNodeInfoPtr ret),
       (*ret = (virNodeInfo){.memory = 64 << 20, .cpus = 4},
        sim_as_int(ON_HOST(c))))
DEFINE(unsigned long long, virNodeGetFreeMemory, (virConnectPtr c), 6ULL << 30)
DEFINE(virSecretPtr, virSecretLookupByUUID,
       (virConnectPtr c, const unsigned char *uuid), (virSecretPtr) ON_HOST(c))

int
virConnectListAllDomains(virConnectPtr c, virDomainPtr **ret, unsigned flags)
{
    sim_reply r = ON_HOST(c, NUMBER(flags));
    int n = 0;

    if (r == NULL)
        return -1;
    while (r[1 + 2 * n] != NULL)
        n++;
    *ret = calloc((size_t) n + 1, sizeof(virDomainPtr));
    for (int i = 0; i < n; i++)
        (*ret)[i] = sim_domain_new(c, r + 1 + 2 * i);
    return n;
}

/* --- events: each callback has a thread, and its ID is a descriptor ------ */

typedef struct {
    int fd;
    virConnectPtr conn;
    virConnectDomainEventCallback callback;
    void *opaque;
    virFreeCallback release;
} listener;

static void *
deliver_events(void *data)
{
    listener *l = data;

    for (char **e; (e = sim_receive(l->fd, true)) != NULL; free(e))
        (void) l->callback(l->conn, sim_domain_new(l->conn, e), atoi(e[2]),
                           atoi(e[3]), l->opaque);
    if (l->release != NULL)
        l->release(l->opaque);
    (void) close(l->fd);
    free(l);
    return NULL;
}

int
virConnectDomainEventRegisterAny(virConnectPtr c, virDomainPtr d, int kind,
                                 virConnectDomainEventGenericCallback callback,
                                 void *opaque, virFreeCallback release)
{
    sigset_t all, old;
    pthread_t thread;
    char **reply;
    listener *l;
    int fd;

    if (kind != VIR_DOMAIN_EVENT_ID_LIFECYCLE)
        return -1;
    fd = sim_send(FIELDS(__func__, c->node, d != NULL ? d->uuid : ""));
    reply = sim_receive(fd, true);
    if (reply == NULL || sim_as_int(checked(reply)) < 0) {
        (void) close(fd);
        return -1;
    }
    l = malloc(sizeof *l);
    *l = (listener){fd, c, (void *) callback, opaque, release};
    (void) sigfillset(&all);
    (void) pthread_sigmask(SIG_SETMASK, &all, &old);
    if (pthread_create(&thread, NULL, deliver_events, l) != 0)
        abort();
    (void) pthread_sigmask(SIG_SETMASK, &old, NULL);
    return fd;
}

DEFINE(int, virConnectDomainEventDeregisterAny, (virConnectPtr c, int id),
       shutdown(id, SHUT_RDWR))
DEFINE(int, virEventRegisterDefaultImpl, (void), 0)
DEFINE(int, virEventRunDefaultImpl, (void), (pause(), 0))
DEFINE(int, virEventAddTimeout,
       (int ms, virEventTimeoutCallback callback, void *opaque,
        virFreeCallback release),
       1)

/* --- typed parameters: all values are strings ---------------------------- */

int
virTypedParamsAddString(virTypedParameterPtr *params, int *n, int *max,
                        const char *name, const char *value)
{
    virTypedParameter p = {.type = VIR_TYPED_PARAM_STRING,
                           .value.s = strdup(value)};

    (void) snprintf(p.field, sizeof p.field, "%s", name);
    *params = reallocarray(*params, (size_t) *n + 1, sizeof p);
    (*params)[(*n)++] = p;
    return 0;
}

DEFINE(int, virTypedParamsAddInt,
       (virTypedParameterPtr * params, int *n, int *max, const char *name,
        int value),
       virTypedParamsAddString(params, n, max, name, NUMBER(value)))

int
virTypedParamsGetString(virTypedParameterPtr params, int n, const char *name,
                        const char **ret)
{
    for (int i = 0; i < n; i++)
        if (strcmp(params[i].field, name) == 0) {
            *ret = params[i].value.s;
            return 1;
        }
    return 0;
}

int
virTypedParamsGetULLong(virTypedParameterPtr params, int n, const char *name,
                        unsigned long long *ret)
{
    const char *text;

    return virTypedParamsGetString(params, n, name, &text) &&
           sscanf(text, "%llu", ret) == 1;
}

int
virTypedParamsGetInt(virTypedParameterPtr params, int n, const char *name,
                     int *ret)
{
    const char *text;

    return virTypedParamsGetString(params, n, name, &text) &&
           sscanf(text, "%d", ret) == 1;
}

void
virTypedParamsFree(virTypedParameterPtr params, int n)
{
    for (int i = 0; i < n; i++)
        free(params[i].value.s);
    free(params);
}
