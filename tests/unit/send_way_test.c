/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A live send over SSH of a VM that SELinux confines.
 */
#include "config.h"
#include <string.h>
#include "send/send.h"
#include "virt/vm.h"
#include "unit.h"

static virSecurityLabel label;

MOCK(int, virDomainGetSecurityLabel, virDomainPtr domain,
     virSecurityLabelPtr ret)
{
    *ret = label;
    return 0;
}

MOCK(bool, qm__vm_check_live, qm_vm *vm, bool emulated, int64_t deadline,
     char **ret_why, GError **error)
{
    return true;
}

static void
selinux_rules_out_the_tunnel(void **state)
{
    char local[] = "test:///default", remote[] = "qemu+ssh://other/system";
    send_host here = {.uri = local, .conn = virConnectOpen(local)};
    virDomainPtr domain = virDomainLookupByName(here.conn, "test");
    g_autoptr(GPtrArray) remarks = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(GPtrArray) disks = g_ptr_array_new();
    qm_send_request request = {.live = true};
    send_job job = {.request = &request,
                    .here = &here,
                    .there = &(send_host){.uri = remote},
                    .note = &(send_note){.disks = disks},
                    .remarks = remarks};

    assert_int_equal(virDomainGetUUID(domain, job.note->uuid), 0);
    label = (virSecurityLabel){"system_u:system_r:svirt_t:s0:c1,c2", 0};
    CHECK_OK(send_choose_way(&job, &err));
    assert_int_equal(job.way, SEND_DIRECT);
    label.enforcing = 1;
    CHECK_FAILS(send_choose_way(&job, &err), QM_ERROR_REFUSED);
    request.live = false;
    CHECK_OK(send_choose_way(&job, &err));
    assert_int_equal(job.way, SEND_BY_COPY);
    assert_non_null(strstr(remarks->pdata[0], "SELinux"));
    virDomainFree(domain);
    virConnectClose(here.conn);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(selinux_rules_out_the_tunnel),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
