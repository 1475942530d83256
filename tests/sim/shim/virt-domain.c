/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's calls on domains.
 */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include "virt.h"

/* A call on the domain d that returns a number; the rest are its fields. */
#define FORWARD(name, parameters, ...)                                         \
    DEFINE(int, name, parameters, sim_as_int(ON_DOMAIN(d, ##__VA_ARGS__)))

/* A call on the connection c that returns a domain. */
#define OBTAIN(name, parameters, ...)                                          \
    DEFINE(virDomainPtr, name, parameters,                                     \
           sim_as_domain(c, ON_HOST(c, __VA_ARGS__)))

DEFINE(int, virDomainRef, (virDomainPtr d), 0)
DEFINE(int, virDomainFree, (virDomainPtr d), 0)
DEFINE(virConnectPtr, virDomainGetConnect, (virDomainPtr d), d->conn)
DEFINE(const char *, virDomainGetName, (virDomainPtr d), d->name)
DEFINE(int, virDomainGetUUID, (virDomainPtr d, unsigned char *ret),
       uuid_parse(d->uuid, ret))
DEFINE(int, virDomainGetUUIDString, (virDomainPtr d, char *ret),
       (memcpy(ret, d->uuid, VIR_UUID_STRING_BUFLEN), 0))

OBTAIN(virDomainLookupByName, (virConnectPtr c, const char *name), name)
OBTAIN(virDomainLookupByUUIDString, (virConnectPtr c, const char *uuid), uuid)
OBTAIN(virDomainCreateXML, (virConnectPtr c, const char *xml, unsigned flags),
       xml, NUMBER(flags))
OBTAIN(virDomainDefineXML, (virConnectPtr c, const char *xml), xml)
DEFINE(virDomainPtr, virDomainDefineXMLFlags,
       (virConnectPtr c, const char *xml, unsigned flags),
       virDomainDefineXML(c, xml))

FORWARD(virDomainCreate, (virDomainPtr d))
FORWARD(virDomainDestroy, (virDomainPtr d))
FORWARD(virDomainSuspend, (virDomainPtr d))
FORWARD(virDomainResume, (virDomainPtr d))
FORWARD(virDomainAbortJob, (virDomainPtr d))
FORWARD(virDomainIsActive, (virDomainPtr d))
FORWARD(virDomainIsPersistent, (virDomainPtr d))
FORWARD(virDomainShutdownFlags, (virDomainPtr d, unsigned flags))
FORWARD(virDomainUndefineFlags, (virDomainPtr d, unsigned flags))
FORWARD(virDomainHasManagedSaveImage, (virDomainPtr d, unsigned flags))
FORWARD(virDomainHasCurrentSnapshot, (virDomainPtr d, unsigned flags))
FORWARD(virDomainSnapshotNum, (virDomainPtr d, unsigned flags))
FORWARD(virDomainListAllSnapshots,
        (virDomainPtr d, virDomainSnapshotPtr **ret, unsigned flags))
FORWARD(virDomainListAllCheckpoints,
        (virDomainPtr d, virDomainCheckpointPtr **ret, unsigned flags))
FORWARD(virDomainGetBlockJobInfo,
        (virDomainPtr d, const char *disk, virDomainBlockJobInfoPtr ret,
         unsigned flags))
FORWARD(virDomainGetDiskErrors,
        (virDomainPtr d, virDomainDiskErrorPtr ret, unsigned n, unsigned flags))
FORWARD(virDomainMemoryStats, (virDomainPtr d, virDomainMemoryStatPtr ret,
                               unsigned n, unsigned flags))
FORWARD(virDomainMigrateSetMaxDowntime,
        (virDomainPtr d, unsigned long long ms, unsigned flags))
FORWARD(virDomainMigrateGetMaxDowntime,
        (virDomainPtr d, unsigned long long *ret, unsigned flags))
FORWARD(virDomainMigrateSetMaxSpeed,
        (virDomainPtr d, unsigned long speed, unsigned flags))
FORWARD(virDomainSetMetadata,
        (virDomainPtr d, int type, const char *xml, const char *key,
         const char *uri, unsigned flags),
        xml ?: "", key ?: "", uri, NUMBER(flags))

DEFINE(char *, virDomainGetMetadata,
       (virDomainPtr d, int type, const char *uri, unsigned flags),
       sim_as_text(ON_DOMAIN(d, uri, NUMBER(flags))))
DEFINE(char *, virDomainGetXMLDesc, (virDomainPtr d, unsigned flags),
       sim_as_text(ON_DOMAIN(d, NUMBER(flags))))
DEFINE(int, virDomainGetAutostart, (virDomainPtr d, int *ret),
       (*ret = 0, sim_as_int(ON_DOMAIN(d))))
DEFINE(int, virDomainGetControlInfo,
       (virDomainPtr d, virDomainControlInfoPtr ret, unsigned flags),
       (*ret = (virDomainControlInfo){0}, sim_as_int(ON_DOMAIN(d))))
DEFINE(char *, virDomainQemuAgentCommand,
       (virDomainPtr d, const char *command, int timeout, unsigned flags),
       sim_as_text(ON_DOMAIN(d)))
DEFINE(int, virDomainQemuMonitorCommand,
       (virDomainPtr d, const char *command, char **ret, unsigned flags),
       (*ret = sim_as_text(ON_DOMAIN(d, command))) != NULL ? 0 : -1)
DEFINE(virDomainSnapshotPtr, virDomainSnapshotCreateXML,
       (virDomainPtr d, const char *xml, unsigned flags),
       (virDomainSnapshotPtr) ON_DOMAIN(d, xml, NUMBER(flags)))
DEFINE(int, virDomainSnapshotFree, (virDomainSnapshotPtr s), (free(s), 0))
DEFINE(int, virDomainRestoreFlags,
       (virConnectPtr c, const char *path, const char *xml, unsigned flags),
       sim_as_int(ON_HOST(c, path, xml ?: "", NUMBER(flags))))

virDomainPtr
virDomainLookupByUUID(virConnectPtr c, const unsigned char *uuid)
{
    char text[VIR_UUID_STRING_BUFLEN];

    uuid_unparse_lower(uuid, text);
    return virDomainLookupByUUIDString(c, text);
}

int
virDomainGetState(virDomainPtr d, int *ret_state, int *ret_reason,
                  unsigned flags)
{
    sim_reply r = ON_DOMAIN(d);

    if (r == NULL)
        return -1;
    *ret_state = atoi(r[1]);
    if (ret_reason != NULL)
        *ret_reason = atoi(r[2]);
    return 0;
}

int
virDomainGetInfo(virDomainPtr d, virDomainInfoPtr ret)
{
    sim_reply r = ON_DOMAIN(d);

    if (r == NULL)
        return -1;
    *ret = (virDomainInfo){.memory = strtoul(r[1], NULL, 10)};
    return 0;
}

int
virDomainGetJobStats(virDomainPtr d, int *ret_type, virTypedParameterPtr *ret,
                     int *ret_n, unsigned flags)
{
    sim_reply r = ON_DOMAIN(d, NUMBER(flags));

    if (r == NULL)
        return -1;
    *ret_type = atoi(r[1]);
    *ret = NULL;
    *ret_n = 0;
    for (char **pair = r + 2; *pair != NULL; pair += 2)
        (void) virTypedParamsAddString(ret, ret_n, NULL, pair[0], pair[1]);
    return 0;
}

virDomainPtr
virDomainMigrate3(virDomainPtr d, virConnectPtr to, virTypedParameterPtr params,
                  unsigned n, unsigned flags)
{
    const char *xml = "";

    (void) virTypedParamsGetString(params, (int) n, VIR_MIGRATE_PARAM_DEST_XML,
                                   &xml);
    return sim_as_domain(to, ON_DOMAIN(d, to->node, xml, NUMBER(flags)));
}
