/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The doctor's checks: a healthy cluster has no finding, and each fault that
 * is planted is found by its check and by no other.
 */
#include "config.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>
#include "doctor/doctor.h"

#define NODE(id)                                                               \
    "<node id='" id "' uname='n" id "'><utilization id='u" id "'>"             \
    "<nvpair id='uc" id "' name='cpu' value='8'/>"                             \
    "<nvpair id='um" id "' name='memory' value='4000'/></utilization></node>"
#define STATE(id)                                                              \
    "<node_state uname='n" id "'><transient_attributes><instance_attributes "  \
    "id='s" id "'><nvpair id='si" id "' name='quickmig-initiator' "            \
    "value='iqn.2026-01.org.example:n" id "'/></instance_attributes>"          \
    "</transient_attributes></node_state>"

static const char cib[] =
    "<cib><configuration><crm_config><cluster_property_set id='b'>"
    "<nvpair id='p1' name='stonith-enabled' value='true'/>"
    "<nvpair id='p2' name='no-quorum-policy' value='stop'/>"
    "</cluster_property_set></crm_config><nodes>" NODE("1")
        NODE("2") "</nodes><resources>"
                  "<primitive id='fence' class='stonith' type='fence_x'/>"
                  "<clone id='d-clone'><primitive id='d' class='ocf' "
                  "provider='quickmig' "
                  "type='Node'/></clone>"
                  "<primitive id='web' class='ocf' provider='quickmig' "
                  "type='VirtualMachine'><meta_attributes id='m'>"
                  "<nvpair id='m1' name='allow-migrate' value='true'/>"
                  "<nvpair id='m2' name='resource-stickiness' value='200'/>"
                  "</meta_attributes><utilization id='w'>"
                  "<nvpair id='w1' name='memory' "
                  "value='3000'/></utilization><operations>"
                  "<op id='o1' name='start' timeout='180s'/>"
                  "<op id='o2' name='stop' timeout='5min'/>"
                  "<op id='o3' name='monitor' interval='10s' timeout='30s'/>"
                  "<op id='o4' name='migrate_to' timeout='300'/>"
                  "<op id='o5' name='migrate_from' timeout='180000ms'/>"
                  "</operations></primitive></resources><constraints>"
                  "<rsc_location id='l' rsc='web'><rule id='r' "
                  "score-attribute='quickmig-rating-web'/></rsc_location>"
                  "<rsc_order id='ord' first='web' then='d-clone'/>"
                  "</constraints></configuration><status>" STATE("1")
                      STATE("2") "</status></cib>";

static const char monitor[] =
    "<pacemaker-result><summary><current_dc present='true' "
    "with_quorum='true'/></summary><nodes>"
    "<node name='n1' id='1' online='true' standby='false'/>"
    "<node name='n2' id='2' online='true' standby='false'/></nodes>"
    "<resources><resource id='fence' active='true' failed='false'/>"
    "<clone id='d-clone'>"
    "<resource id='d' resource_agent='ocf:quickmig:Node' active='true' "
    "failed='false'><node name='n1'/></resource>"
    "<resource id='d' resource_agent='ocf:quickmig:Node' active='true' "
    "failed='false'><node name='n2'/></resource></clone>"
    "<resource id='web' resource_agent='ocf:quickmig:VirtualMachine' "
    "active='true' failed='false' blocked='false' managed='true'>"
    "<node name='n1'/></resource></resources></pacemaker-result>";

/* A patient with one VM of 2 GiB, whose vault has room for live moves. */
static void
admit(cli_patient *p, const char *cib_text, const char *monitor_text)
{
    qm_vm_report *look =
        qm__vm_report_new(qm__vm_ref_new("web", "iscsi://h/iqn.x:v/1", NULL));

    memset(p, 0, sizeof *p);
    assert_true(qm__cib_parse(cib_text, &p->cib, NULL));
    assert_true(qm__status_parse(monitor_text, &p->monitor, NULL));
    g_auto(qm_snapshot) s = {.cib = qm__cib_ref(p->cib), .monitor = p->monitor};
    qm__snapshot_add_capacity(&s);
    p->shortages = qm__capacity_findings(&s);
    s.monitor = NULL;
    p->self = g_strdup("n1");
    p->token_ms = 1000;
    p->consensus_ms = 1200;
    p->initiator = g_strdup("iqn.2026-01.org.example:n1");
    p->host_error = g_error_new(QM_ERROR, QM_ERROR_IO, "no libvirt");
    look->dom = g_new0(qm_domxml, 1);
    look->dom->disks = g_ptr_array_new();
    look->dom->memory = UINT64_C(2) << 30;
    look->info.image_capacity = UINT64_C(5) << 30;
    g_strlcpy(look->record.owner.name, "n1", sizeof look->record.owner.name);
    look->record.state = QM_STATE_RUNNING;
    p->looks =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__vm_report_free);
    g_ptr_array_add(p->looks, look);
}

/* "check@subject " of all warnings and errors, but libvirt's. */
static char *
findings(const cli_patient *p)
{
    unsigned skipped;
    g_autoptr(GPtrArray) list = cli_examine(p, &skipped);
    GString *text = g_string_new(NULL);

    for (guint i = 0; i < list->len; i++) {
        const cli_finding *f = list->pdata[i];

        if (f->severity >= CLI_WARNING &&
            strcmp(f->check->name, "libvirt") != 0)
            g_string_append_printf(text, "%s@%s ", f->check->name, f->subject);
        assert_true(f->severity == CLI_INFO || f->mend != NULL);
    }
    return g_string_free(text, FALSE);
}

static void
expect(cli_patient *p, const char *expected)
{
    g_autofree char *found = findings(p);

    assert_string_equal(found, expected);
    cli_patient_clear(p);
}

static char *
replace(const char *text, const char *from, const char *to)
{
    g_auto(GStrv) parts = g_strsplit(text, from, -1);

    if (g_strv_length(parts) < 2)
        fail_msg("no \"%s\" to replace", from);
    return g_strjoinv(to, parts);
}

static const struct {
    const char *from, *to; /* in the CIB, else in the state */
    const char *found;
} faults[] = {
    {"stonith-enabled' value='true", "stonith-enabled' value='off",
     "stonith-enabled@cluster "},
    /* As Pacemaker 3.0.2 calls it. */
    {"stonith-enabled' value='true", "fencing-enabled' value='false",
     "stonith-enabled@cluster "},
    {"class='stonith' type='fence_x'", "class='systemd' type='x'",
     "stonith-devices@cluster "},
    {"value='stop'", "value='ignore'", "quorum@cluster "},
    {"name='no-quorum-policy' value='stop'",
     "name='maintenance-mode' value='true'", "maintenance@cluster "},
    {"type='Node'", "type='Other'", "node-daemon@cluster "},
    {"<rsc_location id='l'",
     "<rsc_location id='cli-prefer-web' rsc='web' node='n1'/>"
     "<rsc_location id='l'",
     "leftover-constraints@web "},
    {"<rsc_location id='l'",
     "<rsc_location id='cli-ban-web-on-n2' rsc='web' node='n2'/>"
     "<rsc_location id='l'",
     "leftover-constraints@web "},
    {"first='web' then='d-clone'", "first='d-clone' then='web'",
     "ordering@ord "},
    {"first='web' then='d-clone'", "first='d-clone' then='web' kind='Optional'",
     "ordering@d-clone "},
    {"name='memory' value='4000'", "name='memory' value='2999'",
     "capacity@n1 "},
    {"value='200'", "value='0'", "stickiness@web "},
    {"value='200'", "value='1'", ""},
    {"name='resource-stickiness'", "name='other'", "stickiness@web "},
    {"name='allow-migrate' value='true'", "name='allow-migrate' value='no'",
     "allow-migrate@web "},
    {"name='monitor'", "name='monitored'", "operations@web "},
    {"<op id='o4' name='migrate_to' timeout='300'/>", "", "operations@web "},
    {"timeout='5min'", "timeout='60s'", "timeouts@web "},
    {"timeout='300'", "timeout='60'", "timeouts@web "},
    {"<op id='o2' name='stop' timeout='5min'/>",
     "<op id='o2' name='stop' timeout='5min' on-fail='ignore'/>",
     "on-fail@web "},
    {"<op id='o5'",
     "<op id='o6' name='monitor' interval='30s'><instance_attributes id='i'>"
     "<nvpair id='i1' name='OCF_CHECK_LEVEL' value='10'/>"
     "</instance_attributes></op><op id='o5'",
     "guest-agent@web "},
    {"example:n2'", "example:n1'", "initiator-name@n2 "},
    /* the state */
    {"with_quorum='true'", "with_quorum='false'", "cluster@cluster "},
    {"present='true'", "present='false'", "cluster@cluster "},
    {"id='2' online='true'", "id='2' online='false'", "nodes@n2 capacity@n1 "},
    {"id='2' online='true' standby='false'",
     "id='2' online='true' standby='true'", "nodes@n2 capacity@n1 "},
    {"<resource id='d' resource_agent='ocf:quickmig:Node' active='true' "
     "failed='false'><node name='n2'/>",
     "<resource id='d' resource_agent='ocf:quickmig:Node' active='false' "
     "failed='false'>",
     "node-daemon@n2 "},
    {"id='fence' active='true'", "id='fence' active='false'",
     "stonith-devices@fence "},
    {"blocked='false'", "blocked='true'", "failures@web "},
    {"managed='true'", "managed='false'", "failures@web "},
};

static void
each_fault_is_found_once(void **state)
{
    for (size_t i = 0; i < G_N_ELEMENTS(faults); i++) {
        bool of_cib = strstr(cib, faults[i].from) != NULL;
        g_autofree char *text =
            replace(of_cib ? cib : monitor, faults[i].from, faults[i].to);
        g_autofree char *found = NULL;
        cli_patient p;

        admit(&p, of_cib ? text : cib, of_cib ? monitor : text);
        found = findings(&p);
        assert_string_equal(found, faults[i].found);
        cli_patient_clear(&p);
    }
}

static void
attribute_managers(void **state)
{
    static const uint32_t nodes[] = {1, 2};
    static const char *const found[] = {"", "attributes@n2 ", ""};

    for (guint i = 0; i < G_N_ELEMENTS(found); i++) { /* so many are missing */
        cli_patient p;

        admit(&p, cib, monitor);
        p.managers = g_array_new(FALSE, FALSE, sizeof *nodes);
        g_array_append_vals(p.managers, nodes, G_N_ELEMENTS(nodes) - i);
        expect(&p, found[i]);
    }
}

/* A guest node, or a remote one, is no host of VMs. */
static void
remote_nodes_are_no_hosts(void **state)
{
    g_autofree char *text =
        replace(monitor, "</nodes>",
                "<node name='guest1' type='remote' online='true'/></nodes>");
    g_autofree char *found = NULL;
    cli_patient p;

    admit(&p, cib, text);
    found = findings(&p);
    assert_string_equal(found, "");
    cli_patient_clear(&p);
}

static void
a_healthy_one_has_none(void **state)
{
    g_autofree char *found = NULL;
    cli_patient p;

    admit(&p, cib, monitor);
    found = findings(&p);
    assert_string_equal(found, "");
    cli_patient_clear(&p);
}

static void
add_lun(cli_patient *p, const char *resource, const char *name, uint64_t holder)
{
    cli_lun *l = g_new0(cli_lun, 1);

    l->resource = (char *) resource;
    l->what = (char *) "disk vda";
    l->name = (char *) name;
    l->holder = holder;
    if (p->luns == NULL)
        p->luns = g_ptr_array_new_with_free_func(g_free);
    g_ptr_array_add(p->luns, l);
}

/* Its first LUN's error is not freed with the list. */
static void
expect_unreservable(cli_patient *p, const char *expected)
{
    g_autoptr(GError) error = ((cli_lun *) p->luns->pdata[0])->error;

    expect(p, expected);
}

static void
storage(void **state)
{
    cli_patient p;
    qm_vm_report *look;

    admit(&p, cib, monitor);
    add_lun(&p, "web", "iqn.x/1", UINT64_C(0x514D000100000001));
    add_lun(&p, "db", "iqn.x/2", 0);
    expect(&p, "");
    admit(&p, cib, monitor);
    add_lun(&p, "web", "iqn.x/1", 0xBEEF);
    expect(&p, "reservations@web ");
    admit(&p, cib, monitor);
    ((qm_vm_report *) p.looks->pdata[0])->target->unfenced = true;
    add_lun(&p, "web", "iqn.x/1", 0);
    expect(&p, "unfenced-disks@web "); /* it is not needed */
    admit(&p, cib, monitor);
    add_lun(&p, "web", "iqn.x/1", 0);
    ((cli_lun *) p.luns->pdata[0])->error =
        g_error_new(QM_ERROR, QM_ERROR_UNSUPPORTED, "no reservations");
    expect_unreservable(&p, "reservations@web ");
    admit(&p, cib, monitor);
    add_lun(&p, "web", "iqn.x/1", 0);
    ((qm_vm_report *) p.looks->pdata[0])->target->unfenced = true;
    ((cli_lun *) p.luns->pdata[0])->unfenced = true;
    ((cli_lun *) p.luns->pdata[0])->error =
        g_error_new(QM_ERROR, QM_ERROR_UNSUPPORTED, "no reservations");
    expect_unreservable(&p, "unfenced-disks@web ");
    admit(&p, cib, monitor);
    add_lun(&p, "web", "iqn.x/1", 0);
    add_lun(&p, "db", "iqn.x/1", 0);
    expect(&p, "one-lun-one-vm@db ");
    admit(&p, cib, monitor);
    add_lun(&p, "web", "iqn.x/1", 0);
    ((cli_lun *) p.luns->pdata[0])->untuned = true; /* worth knowing */
    expect(&p, "");
    admit(&p, cib, monitor);
    look = p.looks->pdata[0];
    look->info.image_capacity = UINT64_C(2) << 30;
    expect(&p, "vault-size@web ");
    admit(&p, cib, monitor);
    look = p.looks->pdata[0];
    look->error = g_error_new(QM_ERROR, QM_ERROR_TIMEOUT, "slow");
    expect(&p, "vaults@web ");
}

/* The node runs 40 VMs more, of 4 GiB each.  @setting: a property. */
static void
expect_of_many(unsigned mbs, const char *setting, const char *expected)
{
    g_autofree char *facts =
        g_strdup_printf("example:n1'/><nvpair id='f' name='quickmig-facts' "
                        "value='{\"v\":1,\"cpus\":8,\"storage_mbs\":%u}'/>",
                        mbs);
    g_autofree char *told = replace(cib, "example:n1'/>", facts);
    g_autofree char *set = g_strdup_printf("<nvpair id='p1' %s", setting);
    g_autofree char *text = replace(told, "<nvpair id='p1' ", set);
    cli_patient p;

    admit(&p, text, monitor);
    for (int i = 0; i < 40; i++) {
        qm_vm_report *look = qm__vm_report_new(
            qm__vm_ref_new("web", "iscsi://h/iqn.x:v/1", NULL));

        look->dom = g_new0(qm_domxml, 1);
        look->dom->disks = g_ptr_array_new();
        look->dom->memory = UINT64_C(4) << 30;
        look->info.image_capacity = UINT64_C(10) << 30;
        g_strlcpy(look->record.owner.name, "n1",
                  sizeof look->record.owner.name);
        look->record.state = QM_STATE_RUNNING;
        g_ptr_array_add(p.looks, look);
    }
    expect(&p, expected);
}

#define LIMIT(name, value) "name='" name "' value='" value "'/><nvpair id='p0' "

/* Pacemaker begins 16 stops at once.  At 1 GB/s they come in time, at 100 MB/s
 * four of them do; and in all they take 29 minutes. */
static void
all_at_once(void **state)
{
    expect_of_many(0, "", "");
    expect_of_many(1, "", ""); /* of a guest with little in its memory */
    expect_of_many(1000, "", "");
    expect_of_many(100, "", "all-at-once@n1 all-at-once@n1 all-at-once@n1 ");
    expect_of_many(100, LIMIT("migration-limit", "4"),
                   "all-at-once@n1 all-at-once@n1 ");
    expect_of_many(100, LIMIT("node-action-limit", "4"), "all-at-once@n1 ");
    expect_of_many(
        100, LIMIT("node-action-limit", "4") LIMIT("shutdown-escalation", "1h"),
        "");
}

static void
few_workers(void **state)
{
    cli_patient p;

    admit(&p, cib, monitor);
    p.workers = 20;
    p.libvirt_conf = "libvirtd.conf";
    expect(&p, "");
    admit(&p, cib, monitor);
    p.workers = 10;
    p.libvirt_conf = "libvirtd.conf";
    expect(&p, "libvirt-workers@n1 ");
}

static void
gates(void **state)
{
    cli_patient p;
    qm_gate_report *gate;

    admit(&p, cib, monitor);
    gate = g_new0(qm_gate_report, 1);
    gate->disk = g_strdup("vda");
    g_ptr_array_add(((qm_vm_report *) p.looks->pdata[0])->gates, gate);
    expect(&p, "gates@web ");
    admit(&p, cib, monitor);
    gate = g_new0(qm_gate_report, 1);
    gate->disk = g_strdup("vda");
    gate->runs = true;
    gate->status.state = QM_GATE_FENCED;
    g_ptr_array_add(((qm_vm_report *) p.looks->pdata[0])->gates, gate);
    expect(&p, "gates@web ");
    admit(&p, cib, monitor);
    gate = g_new0(qm_gate_report, 1);
    gate->disk = g_strdup("vda");
    gate->runs = true;
    gate->status.state = QM_GATE_OPEN;
    g_ptr_array_add(((qm_vm_report *) p.looks->pdata[0])->gates, gate);
    expect(&p, "");
    admit(&p, cib, monitor);
    gate = g_new0(qm_gate_report, 1);
    gate->disk = g_strdup("vda");
    gate->runs = true;
    gate->status.state = QM_GATE_OPEN;
    gate->status.paths = 2;
    gate->status.broken = 1;
    g_ptr_array_add(((qm_vm_report *) p.looks->pdata[0])->gates, gate);
    expect(&p, "gates@web ");
}

static void
slow_and_hasty_detection(void **state)
{
    cli_patient p;

    admit(&p, cib, monitor);
    p.token_ms = 30000;
    expect(&p, "detection@cluster ");
    admit(&p, cib, monitor);
    p.token_ms = 300;
    expect(&p, "detection@cluster ");
}

static void
without_a_cluster(void **state)
{
    g_autoptr(GPtrArray) list = NULL;
    cli_patient p = {0};
    unsigned skipped;

    p.cluster_error = g_error_new(QM_ERROR, QM_ERROR_IO, "no cluster");
    p.host_error = g_error_new(QM_ERROR, QM_ERROR_IO, "no libvirt");
    p.initiator_error = g_error_new(QM_ERROR, QM_ERROR_IO, "no name");
    list = cli_examine(&p, &skipped);
    assert_int_equal(list->len, 3);
    assert_true(skipped > 20 && skipped < cli_n_checks);
    cli_patient_clear(&p);
}

/* "fine" would be a lie about every VM. */
static void
vms_that_cannot_be_seen(void **state)
{
    unsigned before, skipped;
    cli_patient p;

    admit(&p, cib, monitor);
    g_ptr_array_unref(cli_examine(&p, &before));
    g_clear_pointer(&p.looks, g_ptr_array_unref);
    p.looks_error = g_error_new(QM_ERROR, QM_ERROR_IO, "no corosync");
    g_ptr_array_unref(cli_examine(&p, &skipped));
    assert_true(skipped >= before + 10);
    expect(&p, "vaults@cluster ");
}

static void
guest_agent_with_channel(void **state)
{
    g_autofree char *text = replace(
        cib, "timeout='30s'/>",
        "timeout='30s'><instance_attributes id='i'><nvpair id='i1' "
        "name='OCF_CHECK_LEVEL' value='10'/></instance_attributes></op>");
    cli_patient p;

    admit(&p, text, monitor);
    ((qm_vm_report *) p.looks->pdata[0])->dom->has_agent = true;
    expect(&p, "");
}

static void
free_domain(gpointer p)
{
    qm_inventory_domain *d = p;

    g_free(d->name);
    g_free(d->xml);
    g_free(d);
}

/* The command that mends a second definition, with this version of libvirt. */
static char *
undefining(uint64_t libvirt, const char *tpm)
{
    g_autofree char *xml =
        g_strdup_printf("<domain><devices>%s</devices></domain>", tpm);
    qm_inventory_domain *d = g_new0(qm_inventory_domain, 1);
    g_autoptr(GPtrArray) list = NULL;
    cli_patient p;
    unsigned skipped;
    char *mend = NULL;

    admit(&p, cib, monitor);
    g_clear_error(&p.host_error);
    d->name = g_strdup("my web");
    d->xml = g_steal_pointer(&xml);
    d->persistent = true;
    p.host = g_new0(qm_inventory, 1);
    p.host->libvirt = libvirt;
    p.host->domains = g_ptr_array_new_with_free_func(free_domain);
    g_ptr_array_add(p.host->domains, d);
    list = cli_examine(&p, &skipped);
    for (guint i = 0; i < list->len; i++) {
        const cli_finding *f = list->pdata[i];

        if (strstr(f->text, "also defined in libvirt") != NULL)
            mend = g_strdup(f->mend);
    }
    cli_patient_clear(&p);
    return mend;
}

static void
no_advice_loses_a_tpm(void **state)
{
    static const char tpm[] = "<tpm><backend type='emulator'/></tpm>";
    g_autofree char *now = undefining(9000000, tpm);
    g_autofree char *old = undefining(8005000, tpm);
    g_autofree char *without = undefining(8005000, "");

    assert_string_equal(now, "virsh undefine --keep-nvram --keep-tpm 'my web'");
    assert_non_null(strstr(old, "persistent_state='yes'"));
    assert_string_equal(without, "virsh undefine --keep-nvram 'my web'");
}

static void
storage_that_moves(void **state)
{
    static const char fs[] =
        "<primitive id='fs' class='ocf' provider='heartbeat' "
        "type='Filesystem'><instance_attributes id='fi'><nvpair id='fd' "
        "name='directory' value='/no/vm'/></instance_attributes></primitive>"
        "<clone id='d-clone'>";
    static const char ties[] =
        "<rsc_colocation id='x' rsc='web' with-rsc='fs' score='INFINITY'/>"
        "<rsc_order id='y' first='fs' then='web'/><rsc_order id='ord'";
    g_autofree char *loose = replace(cib, "<clone id='d-clone'>", fs);
    g_autofree char *tied = replace(loose, "<rsc_order id='ord'", ties);
    g_autofree char *stopped =
        replace(tied, "name='allow-migrate' value='true'",
                "name='allow-migrate' value='false'");
    const struct {
        const char *cib, *expected;
    } cases[] = {{loose, "moving-storage@web "}, {tied, ""}, {stopped, ""}};

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        qm_vm_ref *target;
        cli_patient p;

        admit(&p, cases[i].cib, monitor);
        target = ((qm_vm_report *) p.looks->pdata[0])->target;
        g_free(target->vault);
        target->vault = g_strdup("/no/vm/vault");
        expect(&p, cases[i].expected);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_healthy_one_has_none),
        cmocka_unit_test(attribute_managers),
        cmocka_unit_test(remote_nodes_are_no_hosts),
        cmocka_unit_test(each_fault_is_found_once),
        cmocka_unit_test(storage),
        cmocka_unit_test(storage_that_moves),
        cmocka_unit_test(all_at_once),
        cmocka_unit_test(few_workers),
        cmocka_unit_test(gates),
        cmocka_unit_test(slow_and_hasty_detection),
        cmocka_unit_test(without_a_cluster),
        cmocka_unit_test(vms_that_cannot_be_seen),
        cmocka_unit_test(guest_agent_with_channel),
        cmocka_unit_test(no_advice_loses_a_tpm),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
