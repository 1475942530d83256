/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VIRT_HOST_H
#define QM_VIRT_HOST_H

/*
 * A connection to one host's libvirt.  It is given up when the host has not
 * answered for some seconds, whatever call waits on it: no call hangs for ever,
 * and each may take as long as it needs.
 */
#include <stdint.h>
#include <quickmig/error.h>
#include "virt/handles.h"
#include "virt/virt-remote.h"

typedef struct {
    char *uri;
    char *name; /* of the host, as it calls itself */
    virConnectPtr conn;
} send_host;

/* IO, TIMEOUT. */
bool send_host_open(const char *uri, int64_t deadline, send_host **ret,
                    GError **error);
void send_host_free(send_host *host);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(send_host, send_host_free)

/* Is its libvirt at least @version?  8009000 is 8.9.0. */
bool send_libvirt_since(const send_host *host, unsigned long version);

/* IO: "libvirt on HOST: WHAT: its last words"; false. */
bool send_failed(const send_host *host, const char *what, GError **error);

/* After a failed call that creates a LUKS header: should it be repeated?  QEMU
 * gives up when its key derivation benchmark ends within one tick of the CPU
 * clock.  @attempts starts at 0. */
bool send_retry_luks(unsigned *attempts);

/* The domain; NULL without an error: there is none. */
bool send_find_domain(const send_host *host, const uint8_t *uuid,
                      virDomainPtr *ret, GError **error);
/* virDomainGetXMLDesc(), as a string of GLib's.  NULL: see @error. */
char *send_domain_xml(const send_host *host, virDomainPtr domain,
                      unsigned flags, GError **error);
/* @what: as for send_failed(). */
bool send_define(const send_host *host, const char *xml, const char *what,
                 GError **error);

#endif
