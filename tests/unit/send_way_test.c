/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What rules out a live send: SELinux with SSH, and much memory with TLS.
 */
#include "config.h"
#include <string.h>
#include "send/send.h"
#include "virt/virt-migrate.h"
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

/* libvirt's test driver reports half of the memory as RSS. */
static bool
fits_through_tls(const char *backing)
{
    g_autofree char *xml = g_strdup_printf(
        "<domain type='test'><name>big</name><memory unit='GiB'>32</memory>%s"
        "<os><type>hvm</type></os>"
        "<devices><memballoon model='virtio'/></devices></domain>",
        backing);
    virConnectPtr conn = virConnectOpen("test:///default");
    virDomainPtr domain = virDomainCreateXML(conn, xml, 0);
    uint64_t bytes = qm__virt_resident_memory(domain);

    assert_int_not_equal(bytes, 0);
    assert_int_equal(virDomainDestroy(domain), 0);
    virDomainFree(domain);
    virConnectClose(conn);
    return qm__virt_migration_may_send(&(qm_migrate_options){.tls = true},
                                       bytes, NULL);
}

static void
huge_pages_count_toward_the_limit_of_tls(void **state)
{
    assert_true(fits_through_tls(""));
    assert_false(
        fits_through_tls("<memoryBacking><hugepages/></memoryBacking>"));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(selinux_rules_out_the_tunnel),
        cmocka_unit_test(huge_pages_count_toward_the_limit_of_tls),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
