/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig send ends no running QEMU, and no paused one that is the VM.
 */
#include "config.h"
#include <libvirt/virterror.h>
#include "send/send.h"
#include "unit.h"

static int busy; /* times that libvirt gives up waiting for QEMU */
static bool gave_up;

int __real_virDomainDestroy(virDomainPtr domain);
int __real_virGetLastErrorCode(void);

MOCK(int, virDomainDestroy, virDomainPtr domain)
{
    gave_up = busy-- > 0;
    return gave_up ? -1 : __real_virDomainDestroy(domain);
}

MOCK(int, virGetLastErrorCode, void)
{
    return gave_up ? VIR_ERR_SYSTEM_ERROR : __real_virGetLastErrorCode();
}

static void
test_guards(void **state)
{
    g_autoptr(virConnect) conn = virConnectOpen("test:///default");
    g_autoptr(virDomain) vm = virDomainLookupByName(conn, "test");
    const send_host host = {.name = (char *) "host", .conn = conn};
    const send_note moved = {.name = (char *) "test", .state = SEND_MOVED};
    const send_note asked = {.name = (char *) "test", .state = SEND_ASKED};

    CHECK_FAILS(send_destroy(&moved, &host, vm, SEND_OLD_SOURCE, &err),
                QM_ERROR_REFUSED);
    CHECK_FAILS(send_destroy(&moved, &host, vm, SEND_DISK_HELPER, &err),
                QM_ERROR_REFUSED);
    CHECK_FAILS(send_destroy(&asked, &host, vm, SEND_UNUSED_DESTINATION, &err),
                QM_ERROR_REFUSED);
    assert_int_equal(virDomainSuspend(vm), 0);
    CHECK_FAILS(send_destroy(&asked, &host, vm, SEND_OLD_SOURCE, &err),
                QM_ERROR_REFUSED);
    CHECK_FAILS(send_destroy(&moved, &host, vm, SEND_UNUSED_DESTINATION, &err),
                QM_ERROR_REFUSED);
    assert_int_equal(virDomainIsActive(vm), 1);
    busy = 2; /* it has 8 GiB */
    CHECK_OK(send_destroy(&moved, &host, vm, SEND_OLD_SOURCE, &err));
    assert_int_equal(virDomainIsActive(vm), 0);
    CHECK_OK(send_destroy(&moved, &host, vm, SEND_OLD_SOURCE, &err));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_guards)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
