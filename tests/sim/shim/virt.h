/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef SIM_VIRT_H
#define SIM_VIRT_H

/*
 * libvirt's client library.  It only passes calls on to simulator/libvirt.py.
 * Objects are never freed, so they need no reference counts.
 */
#include <libvirt/libvirt.h>
#include <libvirt/libvirt-qemu.h>
#include <libvirt/virterror.h>
#include "wire.h"

struct _virConnect {
    const char *node;
};

struct _virDomain {
    virConnectPtr conn;
    const char *uuid, *name;
};

/* The reply; NULL: it has failed, and is this thread's last error. */
char **sim_virt_call(const char *const *request);

/* The calling function is the call's name. */
#define ON_HOST(conn, ...)                                                     \
    sim_virt_call(FIELDS(__func__, (conn)->node, ##__VA_ARGS__))
#define ON_DOMAIN(d, ...) ON_HOST((d)->conn, (d)->uuid, ##__VA_ARGS__)

/* These convert and free a reply.  After a failure they return -1 or NULL. */
int sim_as_int(char **reply);
char *sim_as_text(char **reply);
virDomainPtr sim_as_domain(virConnectPtr conn, char **reply);

virDomainPtr sim_domain_new(virConnectPtr conn, char **uuid_and_name);

/* Defines a function that returns @value. */
#define DEFINE(type, name, parameters, value)                                  \
    type name parameters                                                       \
    {                                                                          \
        return value;                                                          \
    }

#endif
