/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <libvirt/virterror.h>
#include "base/fail.h"
#include "virt-open.h"

#define DEFAULT_URI "qemu:///system"

/* Errors are reported; libvirt need not print them. */
static void
silent(void *opaque, virErrorPtr error)
{
}

void
qm__virt_silence(void)
{
    virSetErrorFunc(NULL, silent);
}

const char *
qm__virt_reason(void)
{
    const virError *e = virGetLastError();

    return e != NULL && e->message != NULL ? e->message : "no reason given";
}

bool
qm__virt_failed(const char *what, GError **error)
{
    return qm__fail(error, QM_ERROR_IO, "libvirt: %s: %s", what,
                    qm__virt_reason());
}

virConnectPtr
qm__virt_open(const char *uri, GError **error)
{
    virConnectPtr conn;

    qm__virt_silence();
    conn = virConnectOpen(uri != NULL ? uri : DEFAULT_URI);
    if (conn == NULL)
        (void) qm__virt_failed("connecting", error);
    return conn;
}
