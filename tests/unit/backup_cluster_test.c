/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The backup schedule, the bandwidth limit, and what a new cluster gets.
 */
#include "config.h"
#include <string.h>
#include "base/pace.h"
#include "base/strv.h"
#include "base/timeouts.h"
#include "base/xml-query.h"
#include "domain/edit/rename.h"
#include "domain/scratch/scratch.h"
#include "ops/resource/resource-plan.h"
#include "pacemaker/backup-schedule.h"
#include "pacemaker/edit/vm-settings.h"
#include "unit.h"

#define HOUR      (3600 * QM_S)
#define FRIDAY    (INT64_C(1798758000) * QM_S) /* 1 January 2027, 00:00 CET */
#define LIST(...) ((GStrv) QM_ARGV(__VA_ARGS__))

static void
days_and_overdue(void **state)
{
    g_auto(qm_backup_schedule) s = {0};
    int64_t saturday = FRIDAY + 26 * HOUR, monday = saturday + 48 * HOUR, owed;

    assert_true(qm__backup_schedule_parse(
        LIST("directory=/b", "at=2:00", "days=Saturday - mon"), &s, NULL));
    s.since_us = FRIDAY;
    assert_int_equal(qm__backup_schedule_last(&s, saturday - 1), 0);
    assert_int_equal(qm__backup_schedule_last(&s, saturday), saturday);
    assert_int_equal(qm__backup_schedule_next(&s, monday),
                     saturday + 168 * HOUR);
    owed = qm__backup_schedule_owed(&s, monday + 100 * HOUR);
    assert_false(qm__backup_is_overdue(owed, FRIDAY, monday, 0));
    assert_true(qm__backup_is_overdue(owed, FRIDAY, monday - 1, 0));
    assert_true(qm__backup_is_overdue(owed, FRIDAY, 0, 0));
    assert_false(qm__backup_is_overdue(owed, monday + 1, 0, 0));
}

static void
summer_time_skips_and_repeats_no_night(void **state)
{
    g_auto(qm_backup_schedule) s = {0};
    int64_t start = FRIDAY;

    assert_true(
        qm__backup_schedule_parse(LIST("directory=/b", "at=02:30"), &s, NULL));
    start = qm__backup_schedule_next(&s, start);
    for (int day = 0; day < 365; day++) {
        int64_t next = qm__backup_schedule_next(&s, start);

        assert_in_range(next - start, 23 * HOUR, 25 * HOUR);
        assert_int_equal(qm__backup_schedule_last(&s, next - 1), start);
        start = next;
    }
}

static void
invalid_schedules(void **state)
{
    for (const char *const *bad =
             QM_ARGV("directory=b", "at=1:60", "at=", "days=", "days=mon-",
                     "days=s", "keep=-1", "bandwidth=100");
         *bad != NULL; bad++) {
        g_auto(qm_backup_schedule) s = {0};

        assert_false(
            qm__backup_schedule_parse(LIST(*bad, "directory=/b"), &s, NULL));
    }
}

static void
idle_time_earns_no_bandwidth(void **state)
{
    qm_pace pace = {.rate = 1 << 20};

    assert_false(qm__pace_is_ahead(&pace, 1 << 20, 0));
    assert_true(qm__pace_is_ahead(&pace, 11 << 20, HOUR));
    assert_true(qm__pace_is_ahead(&pace, 11 << 20, HOUR + 9 * QM_S));
    assert_false(qm__pace_is_ahead(&pace, 11 << 20, HOUR + 10 * QM_S));
}

static void
assert_selects(const char *xml, const char *path, const char *expected)
{
    g_auto(GStrv) found = qm__xml_query_all(xml, path);
    g_autofree char *text = g_strjoinv(" ", found);

    assert_string_equal(text, expected);
}

static const char old_cib[] =
    "<cib><configuration><resources><template id='t'><meta_attributes "
    "id='tm'><nvpair id='tp' name='priority' "
    "value='5'/></meta_attributes></template>"
    "<primitive id='ip'><instance_attributes id='shared'><nvpair id='map' "
    "name='network_map' value='n1:br0=br1'/></instance_attributes></primitive>"
    "<primitive id='vm_a' template='t'><instance_attributes id='i'><nvpair "
    "id='v' name='vault' value='/old'/></instance_attributes>"
    "<instance_attributes id-ref='shared'/><instance_attributes "
    "id='vm_a-reboot-shutdown'><nvpair id='s' name='stop_action' "
    "value='shutdown'/></instance_attributes>"
    "<meta_attributes id='m'><nvpair id='r' name='target-role' "
    "value='Started'/></meta_attributes></primitive></resources>"
    "<constraints><rsc_location id='cli-prefer-vm_a' rsc='vm_a' "
    "node='n1'/><rsc_location id='ban' rsc='vm_a' node='n1'/>"
    "<rsc_order id='o' first='ip' "
    "then='vm_a'/></constraints></configuration></cib>";
static const char new_cib[] =
    "<cib><configuration><resources><primitive id='tp'/><primitive "
    "id='a'><instance_attributes id='i'><nvpair id='v' name='vault' "
    "value='/new'/>"
    "</instance_attributes><meta_attributes id='m'><nvpair id='r' "
    "name='target-role' "
    "value='Stopped'/></meta_attributes></primitive></resources><constraints/"
    "></"
    "configuration></cib>";

static void
settings_reach_another_cluster(void **state)
{
    const qm_renames renames = {LIST("n1=x"), LIST("br0=lan"), LIST("vm_a=a")};
    g_autofree char *stored = NULL, *xml = NULL, *after = NULL;
    g_autoptr(qm_cib) old = NULL, new = NULL;
    g_autoptr(qm_draft) draft = NULL;

    assert_true(qm__cib_parse(old_cib, &old, NULL));
    assert_true(qm__cib_parse(new_cib, &new, NULL));
    stored = qm__settings_export(old, qm__cib_primitive(old, "vm_a"),
                                 qm__constraint_is_generated);
    assert_true(qm__settings_rename(stored, &renames, &xml, NULL));
    draft = qm__draft_new(new);
    qm__settings_apply(draft, xml, qm__cib_primitive(new, "a"));
    qm__settings_constrain(draft, xml, new);
    after = qm__draft_text(draft);
    assert_selects(after, "//@value", "/new x:lan=br1 Stopped 5");
    assert_selects(after, "//constraints//@*", "ban a x");
    assert_selects(after, "//*[@name='priority']/@id", "tp-2");
}

static const char domain[] =
    "<domain><name>a</name><os><kernel>/srv/a/b/k</kernel></os><devices>"
    "<disk type='network'><auth/><source protocol='rbd' name='p/a'><host "
    "name='m'/></source><target dev='vda'/></disk>"
    "<disk type='file'><source file='/srv/ab/shared'/><target "
    "dev='vdb'/></disk>"
    "<filesystem><source dir='/srv/a/home'/></filesystem>"
    "<interface type='bridge'><source "
    "bridge='br0'/></interface></devices></domain>";

static void
the_longest_directory_is_renamed(void **state)
{
    g_autofree char *xml = qm__domain_rename(
        domain, LIST("br0=lan"), LIST("/srv/a/b/=/x&y", "/srv/a=/z"));

    assert_selects(xml, "//kernel | //@file | //@dir | //@bridge",
                   "/x&y/k /srv/ab/shared /z/home lan");
}

static void
a_rehearsed_guest_has_only_its_copies(void **state)
{
    g_autoptr(qm_scratch) scratch = NULL;
    g_autofree char *xml = NULL;

    assert_true(qm__scratch_new(domain, &(qm_scratch_host){.dir = "/w"},
                                &scratch, NULL));
    xml = qm__scratch_for_boot(scratch, LIST("vda=/w/vda"));
    assert_selects(xml, "//kernel | //source//@*", "/w/file-1 /w/vda");
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(days_and_overdue),
        cmocka_unit_test(summer_time_skips_and_repeats_no_night),
        cmocka_unit_test(invalid_schedules),
        cmocka_unit_test(idle_time_earns_no_bandwidth),
        cmocka_unit_test(settings_reach_another_cluster),
        cmocka_unit_test(the_longest_directory_is_renamed),
        cmocka_unit_test(a_rehearsed_guest_has_only_its_copies),
    };

    g_setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", TRUE);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
