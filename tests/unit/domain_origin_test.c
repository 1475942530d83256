/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which version of a resource's file counts.
 */
#include "config.h"
#include <string.h>
#include "domain/domxml.h"
#include "domain/edit/origin.h"
#include "unit.h"

static const uint8_t uuid[QM_UUID_LEN] = {1};

static char *
domain(const char *before, unsigned vcpus, const char *disk)
{
    return g_strdup_printf(
        "%s<domain type='kvm'><name>web</name><memory>1024</memory>"
        "<vcpu>%u</vcpu><devices><disk type='file'><source file='%s'/>"
        "<target dev='vda'/></disk></devices></domain>",
        before, vcpus, disk);
}

static qm_origin *
file(unsigned vcpus, const char *disk, int64_t mtime_us)
{
    g_autofree char *text = domain("", vcpus, disk);
    qm_origin *o = NULL;

    CHECK_OK(qm__origin_parse(text, strlen(text), &o, &err));
    o->mtime_us = mtime_us;
    return o;
}

static void
as_libvirt_takes_it(void **state)
{
    g_autofree char *text =
        domain("\xef\xbb\xbf<!-- web -->\r\n<!DOCTYPE domain>", 1, "/a");
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(qm_origin) o = NULL;
    g_autofree char *xml = NULL;

    CHECK_OK(qm__origin_parse(text, strlen(text), &o, &err));
    assert_false(o->has_uuid);
    xml = qm__origin_mark(o, o->xml, uuid, NULL, "n1");
    CHECK_OK(qm__domxml_parse(xml, &dom, &err));
    assert_memory_equal(dom->uuid, uuid, QM_UUID_LEN);
    assert_int_equal(qm__origin_judge(o, xml, "n2"), QM_ORIGIN_SAME);
    assert_int_equal(qm__origin_judge(o, o->xml, "n2"), QM_ORIGIN_UNKNOWN);
}

static void
copies(void **state)
{
    g_autoptr(qm_origin) first = file(1, "/a", 10), second = file(2, "/a", 20);
    g_autoptr(qm_origin) older = file(3, "/a", 15), later = file(4, "/a", 30);
    g_autofree char *one = qm__origin_mark(first, first->xml, uuid, NULL, "n1");
    g_autofree char *two =
        qm__origin_mark(second, second->xml, uuid, one, "n1");

    assert_int_equal(qm__origin_judge(older, two, "n2"), QM_ORIGIN_OUTDATED);
    assert_int_equal(qm__origin_judge(later, two, "n2"), QM_ORIGIN_EDITED);
    first->mtime_us = 30; /* it was copied late */
    assert_int_equal(qm__origin_judge(first, two, "n2"), QM_ORIGIN_OUTDATED);
    first->mtime_us = 10; /* an edit is undone */
    assert_int_equal(qm__origin_judge(first, two, "n1"), QM_ORIGIN_EDITED);
    first->shared = true;
    assert_int_equal(qm__origin_judge(first, two, "n2"), QM_ORIGIN_EDITED);
}

/* The file would take the guest back to the image below its overlay. */
static void
changed_disks(void **state)
{
    g_autoptr(qm_origin) first = file(1, "/a", 10), stale = file(2, "/a", 20);
    g_autoptr(qm_origin) current = file(2, "/overlay", 20);
    g_autofree char *xml = qm__origin_mark(first, current->xml, uuid, NULL, "");

    assert_int_equal(qm__origin_judge(stale, xml, ""), QM_ORIGIN_DIVERGED);
    assert_int_equal(qm__origin_judge(current, xml, ""), QM_ORIGIN_EDITED);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(as_libvirt_takes_it),
        cmocka_unit_test(copies),
        cmocka_unit_test(changed_disks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
