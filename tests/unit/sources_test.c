/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A disk that is another one than at the start is found, noted, and started
 * again as it was; one that is the same is not, whatever libvirt adds to its
 * XML.
 */
#include "config.h"
#include <string.h>
#include "domain/sources.h"
#include "vault/vm-disks.h"
#include "vault_fixture.h"

#define GATE      "/run/quickmig/gate/x-vda.sock"
#define HEAD      "<domain type='kvm'><name>web</name><devices>"
#define TAIL      "</devices></domain>"
#define NBD(more) "<source protocol='nbd'" more ">" HOST "</source>"
#define HOST      "<host transport='unix' socket='" GATE "'/>"
#define VDA       "<target dev='vda' bus='virtio'/></disk>"
#define STARTED                                                                \
    HEAD "<disk type='network' device='disk'><driver name='qemu' type='raw' "  \
         "error_policy='stop'/>" NBD("") VDA                                   \
        "<disk type='file' device='cdrom'><source file='/a.iso'/>"             \
        "<target dev='sda'/></disk>"                                           \
        "<disk type='file'><source file='/s/data.img'/><target dev='vdb'/>"    \
        "</disk>" TAIL
/* As libvirt tells it after "virsh snapshot-create-as --disk-only". */
#define OVERLAY                                                                \
    HEAD "<disk type='file' device='disk'><driver name='qemu' type='qcow2' "   \
         "error_policy='stop'/><source file='/img/web.s1' index='3'/>"         \
         "<backingStore type='network' index='1'><format type='raw'/>" NBD(    \
             " index='1'") "<backingStore/></backingStore>" VDA                \
                           "<disk type='file'><source file='/s/data.img' "     \
                           "index='2'/><target dev='vdb'/></disk>" TAIL

static GPtrArray *
changed(const char *started, const char *now)
{
    g_autoptr(GPtrArray) then = NULL;
    g_autoptr(GPtrArray) sources = NULL;

    CHECK_OK(qm__sources_read(started, &then, &err));
    CHECK_OK(qm__sources_read(now, &sources, &err));
    return qm__sources_changed(then, sources);
}

static void
the_same_is_no_change(void **state)
{
    g_autoptr(GPtrArray) none = changed(STARTED, STARTED);
    g_autoptr(GPtrArray) cdrom = changed(
        STARTED, HEAD "<disk type='file' device='cdrom'><source file='/b.iso'/>"
                      "<target dev='sda'/></disk>" TAIL);
    /* As started, with the usual port that libvirt fills in. */
    g_autoptr(GPtrArray) port = changed(
        HEAD "<disk type='network'><source protocol='rbd' name='p/i'><host "
             "name='m1'/></source>" VDA TAIL,
        HEAD "<disk type='network'><source protocol='rbd' name='p/i' index='1'>"
             "<host name='m1' port='6789'/></source>" VDA TAIL);

    assert_int_equal(none->len, 0);
    assert_int_equal(cdrom->len, 0);
    assert_int_equal(port->len, 0);
}

/* Written by hand, and as libvirt tells it; a transient one has an overlay of
 * each run's. */
static void
what_libvirt_fills_in_is_no_change(void **state)
{
    static const char written[] =
        HEAD "<disk><source file='/s/a.img'/><target dev='vda'/></disk>"
             "<disk type='file'><source file='/s/b.img'/><target dev='vdb'/>"
             "<transient/></disk>" TAIL;
    static const char told[] =
        HEAD "<disk type='file' device='disk'><driver name='qemu' type='raw'/>"
             "<source file='/s/a.img' index='2'/><backingStore/>" VDA
             "<disk type='file' device='disk'><driver name='qemu' "
             "type='qcow2'/><source file='/s/b.img.TRANSIENT-web' index='3'/>"
             "<backingStore type='file' index='1'><format type='raw'/><source "
             "file='/s/b.img'/></backingStore><target dev='vdb' bus='virtio'/>"
             "<transient/></disk>" TAIL;
    g_autoptr(GPtrArray) none = changed(written, told);
    g_autoptr(GPtrArray) then = NULL;
    g_autoptr(GPtrArray) now = NULL;
    g_autoptr(GPtrArray) added = NULL;

    CHECK_OK(qm__sources_read(written, &then, &err));
    CHECK_OK(qm__sources_read(told, &now, &err));
    added = qm__sources_added(then, now);
    assert_int_equal(none->len, 0);
    assert_int_equal(added->len, 0);
    assert_int_equal(now->len, 1);
}

static void
a_snapshot_is_found(void **state)
{
    g_autoptr(GPtrArray) disks = changed(STARTED, OVERLAY);
    const qm_disk *s;
    g_auto(GStrv) below = NULL;

    assert_int_equal(disks->len, 1);
    s = disks->pdata[0];
    assert_string_equal(s->target, "vda");
    assert_string_equal(s->source, "/img/web.s1");
    assert_true(s->local && s->snapshot && !s->merging);
    below = qm__source_below(s); /* a gate is no file */
    assert_null(below[0]);
}

static void
a_merge_is_found_before_it_ends(void **state)
{
    g_autoptr(GPtrArray) disks = changed(
        OVERLAY, HEAD "<disk type='file'><source file='/img/web.s1'/>"
                      "<mirror type='file' job='active-commit'/>" VDA TAIL);
    g_autoptr(GPtrArray) copy =
        changed(OVERLAY, HEAD "<disk type='file'><source file='/img/web.s1'/>"
                              "<mirror type='file' job='copy'/>" VDA TAIL);

    assert_int_equal(disks->len, 1);
    assert_true(((const qm_disk *) disks->pdata[0])->merging);
    assert_int_equal(copy->len, 0);
}

/* Other VMs may use what lies below the VM's own disk. */
static void
a_merge_ends_at_the_own_disk(void **state)
{
    static const char started[] =
        HEAD "<disk type='file'><driver type='qcow2'/><source "
             "file='/s/web.qcow2'/>" VDA TAIL;
    g_autoptr(GPtrArray) disks = changed(
        started,
        HEAD "<disk type='file'><driver type='qcow2'/><source file='/img/s1'/>"
             "<backingStore type='file'><format type='qcow2'/><source "
             "file='/s/web.qcow2'/><backingStore type='file'><format "
             "type='qcow2'/><source file='/s/template'/><backingStore/>"
             "</backingStore></backingStore>" VDA TAIL);
    g_autofree char *remedy = qm__source_remedy(disks->pdata[0], "web");

    assert_string_equal(remedy,
                        "virsh blockcommit web vda --active --pivot --shallow");
}

static void
what_was_attached_is_told(void **state)
{
    g_autoptr(GPtrArray) then = NULL;
    g_autoptr(GPtrArray) now = NULL;
    g_autoptr(GPtrArray) added = NULL;
    g_autofree char *remedy = NULL;

    CHECK_OK(qm__sources_read(STARTED, &then, &err));
    CHECK_OK(qm__sources_read(
        HEAD "<disk type='file'><source file='/s/data.img'/><target "
             "dev='vdb'/></disk><disk type='network'><source protocol='iscsi' "
             "name='iqn.2026-01.org.example:x/2'><host name='10.0.0.5' "
             "port='3260'/></source><target dev='vdc'/></disk>" TAIL,
        &now, &err));
    added = qm__sources_added(then, now);
    assert_int_equal(added->len, 1);
    remedy = qm__source_added_remedy(added->pdata[0], "web");
    assert_string_equal(
        remedy, "virsh detach-disk web vdc --live && quickmig attach web "
                "--disk iscsi://10.0.0.5:3260/iqn.2026-01.org.example:x/2");
}

static void
a_copy_is_no_snapshot(void **state)
{
    g_autoptr(GPtrArray) disks =
        changed(STARTED, HEAD "<disk type='file'><driver type='raw'/>"
                              "<source file='/img/new.img'/>" VDA TAIL);

    assert_int_equal(disks->len, 1);
    assert_false(((const qm_disk *) disks->pdata[0])->snapshot);
}

/* What a start makes of it is what ran. */
static void
it_is_started_as_it_was(void **state)
{
    g_autoptr(GPtrArray) disks = changed(STARTED, OVERLAY);
    g_autoptr(GPtrArray) again = NULL;
    g_autoptr(GPtrArray) now = NULL;
    g_autofree char *xml = NULL;

    CHECK_OK(qm__sources_apply(STARTED, disks, &xml, &err));
    assert_non_null(strstr(xml, "/img/web.s1"));
    assert_non_null(strstr(xml, "type=\"qcow2\""));
    assert_non_null(strstr(xml, "error_policy=\"stop\""));
    assert_non_null(strstr(xml, "<backingStore type=\"network\">"));
    assert_non_null(strstr(xml, GATE));
    assert_null(strstr(xml, "index="));
    CHECK_OK(qm__sources_read(xml, &now, &err));
    again = changed(OVERLAY, xml);
    assert_int_equal(again->len, 0);
    assert_int_equal(now->len, 2);
}

/* --- the vault's note ---------------------------------------------------- */

static qm_source_note *
make_note(void)
{
    qm_source_note *note = qm__source_note_new();
    qm_disk *s;

    g_ptr_array_unref(note->disks);
    note->disks = changed(STARTED, OVERLAY);
    s = note->disks->pdata[0];
    s->place = QM_SOURCE_HOST;
    s->proof = g_strdup("key 514d000112345678");
    note->node_id = 1;
    g_strlcpy(note->node, "n1", sizeof note->node);
    note->time_us = 1234567890123456;
    note->generation = 7;
    g_strfreev(note->devices);
    note->devices = g_strsplit("interface 52:54:00:00:00:01 is new;x", ";", 0);
    g_strfreev(note->checkpoints);
    note->checkpoints = g_strsplit("<a>\n  <b/>\n</a>\n|<c x=';'/>", "|", 0);
    note->looked = 6;
    return note;
}

static void
a_note_comes_back(void **state)
{
    fixture *f = *state;
    qm_record r;
    g_autoptr(qm_vault) v = fixture_acquire(f, &r);
    g_autoptr(qm_source_note) note = make_note();
    g_autoptr(qm_source_note) none = NULL;
    g_autoptr(qm_source_note) back = NULL;

    CHECK_OK(qm__source_note_read(v, &none, &err));
    assert_int_equal(none->disks->len, 0);
    assert_false(qm__source_note_same(none, note));
    CHECK_OK(qm__source_note_write(v, note, &err));
    CHECK_OK(qm__source_note_read(v, &back, &err));
    assert_true(qm__source_note_same(back, note));
    assert_int_equal(back->generation, 7);
    assert_int_equal(back->time_us, note->time_us);
    assert_string_equal(back->node, "n1");
    assert_null(qm__source_note_bound(back, 1));
    assert_non_null(qm__source_note_bound(back, 2));
    g_ptr_array_set_size(back->disks, 0);
    g_strfreev(back->devices);
    back->devices = g_new0(char *, 1);
    assert_int_equal(back->looked, 6);
    g_strfreev(back->checkpoints);
    back->checkpoints = g_new0(char *, 1);
    CHECK_OK(qm__source_note_write(v, back, &err));
    g_clear_pointer(&none, qm__source_note_free);
    CHECK_OK(qm__source_note_read(v, &none, &err));
    assert_int_equal(none->disks->len, 0);
}

static void
others_are_refused(void **state)
{
    static const struct {
        const char *text;
        int code;
    } cases[] = {
        {"", QM_ERROR_FORMAT},
        {"garbage", QM_ERROR_CORRUPT},
        {"[quickmig]\nversion=3\n", QM_ERROR_FORMAT},
        {"[quickmig]\nversion=1\n[disk vda]\nsource=/x\n", QM_ERROR_CORRUPT},
    };
    /* What a later version adds is left out. */
    static const char later[] = "[quickmig]\nversion=1\nnew=1\n[other]\na=b\n";
    qm_source_note *note = NULL;

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++)
        CHECK_FAILS(qm__source_note_in(cases[i].text, strlen(cases[i].text),
                                       &note, &err),
                    cases[i].code);
    CHECK_OK(qm__source_note_in(later, strlen(later), &note, &err));
    assert_int_equal(note->disks->len, 0);
    qm__source_note_free(note);
}

static void
the_remedy_can_be_typed(void **state)
{
    g_autoptr(qm_source_note) note = make_note();
    g_autofree char *plain = qm__source_remedy(note->disks->pdata[0], "web");
    g_autofree char *odd = qm__source_remedy(note->disks->pdata[0], "a b");

    assert_string_equal(plain, "virsh blockcommit web vda --active --pivot");
    assert_string_equal(odd, "virsh blockcommit 'a b' vda --active --pivot");
}

static void
layers_are(const qm_source_note *note, qm_disk_scope scope,
           const char *expected)
{
    g_autoptr(GString) names = g_string_new(NULL);
    g_autoptr(GPtrArray) layers = NULL;

    CHECK_OK(qm__vm_disks(STARTED, note, scope, &layers, &err));
    for (guint i = 0; i < layers->len; i++) {
        const qm_disk *l = layers->pdata[i];

        g_string_append_printf(names, "%s:%u=%s ", l->target, l->depth,
                               l->path != NULL ? l->path : l->kind);
    }
    assert_string_equal(names->str, expected);
}

static void
a_boot_has_overlays_but_no_hot_plugged_disks(void **state)
{
    g_autoptr(qm_source_note) note = qm__source_note_new();
    GPtrArray *plugged;

    CHECK_OK(qm__sources_read(
        HEAD "<disk><source file='/hot'/><target dev='vdc'/></disk>" TAIL,
        &plugged, &err));
    g_ptr_array_extend_and_steal(note->added, plugged);
    g_ptr_array_extend_and_steal(note->disks, changed(STARTED, OVERLAY));
    layers_are(NULL, QM_DISKS_BOOT, "vda:0=nbd vdb:0=/s/data.img ");
    layers_are(note, QM_DISKS_BOOT,
               "vdb:0=/s/data.img vda:0=/img/web.s1 vda:1=nbd ");
    layers_are(note, QM_DISKS_PLUGGED,
               "vdb:0=/s/data.img vda:0=/img/web.s1 vda:1=nbd vdc:0=/hot ");
}

#define TEST(name)                                                             \
    cmocka_unit_test_setup_teardown(name, fixture_set_up, fixture_tear_down)

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_same_is_no_change),
        cmocka_unit_test(what_libvirt_fills_in_is_no_change),
        cmocka_unit_test(a_snapshot_is_found),
        cmocka_unit_test(a_merge_is_found_before_it_ends),
        cmocka_unit_test(a_merge_ends_at_the_own_disk),
        cmocka_unit_test(what_was_attached_is_told),
        cmocka_unit_test(a_copy_is_no_snapshot),
        cmocka_unit_test(it_is_started_as_it_was),
        cmocka_unit_test(a_boot_has_overlays_but_no_hot_plugged_disks),
        TEST(a_note_comes_back),
        cmocka_unit_test(others_are_refused),
        cmocka_unit_test(the_remedy_can_be_typed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
