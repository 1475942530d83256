/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Snapshot metadata, a clone's identity, the vault's data note, and backup
 * directories.
 */
#include "config.h"
#include "unit.h"
#include "base/key-file.h"
#include "base/share-files.h"
#include "base/xml-query.h"
#include "domain/edit/identity.h"
#include "ops/backup/backup-point.h"
#include "virt/vm-snapshots.h"

#define DISK(file)                                                             \
    "<disk type='file'><driver type='qcow2'/><source file='" file              \
    "'/><target dev='vda'/></disk>"
#define DOMAIN(file) "<domain><devices>" DISK(file) "</devices></domain>"
#define EXTERNAL(name, parent, base, overlay)                                  \
    "<domainsnapshot><name>" name "</name>" parent                             \
    "<disks><disk name='vda' snapshot='external' type='file'><source "         \
    "file='" overlay "'/></disk></disks>" DOMAIN(base) "</domainsnapshot>"

static void
expect(const char *xml, const char *path, const char *value)
{
    g_autofree char *found = qm__xml_query(xml, path);

    assert_string_equal(found != NULL ? found : "(none)", value);
}

static void
test_merge_survives_packing(void **state)
{
    g_auto(GStrv) list = g_strsplit(
        EXTERNAL("a", "", "/0", "/1") "|no XML|" EXTERNAL(
            "b&amp;", "<parent><name>a</name></parent>", "/1",
            "/2") "|" EXTERNAL("c", "<parent><name>b&amp;</name></parent>",
                               "/2", "/3") QM_SNAPSHOT_CURRENT,
        "|", 0);
    g_autoptr(GPtrArray) all = qm__snapshots_parse(list), back = NULL;
    qm_vm_snapshot *s = qm__snapshots_find(all, "a");
    g_autofree char *packed = NULL;
    g_auto(GStrv) texts = NULL;

    assert_int_equal(all->len, 3);
    assert_true(qm__snapshots_relink(all, "/1", s->disks->pdata[0]));
    assert_false(qm__snapshots_relink(all, "/1", s->disks->pdata[0]));
    qm__snapshots_remove(all, s);
    qm__snapshots_remove(all, qm__snapshots_find(all, "c"));
    packed = qm__snapshots_pack(all);
    texts = qm__snapshots_unpack(packed);
    back = qm__snapshots_parse(texts);
    s = qm__snapshots_find(back, "b&");
    assert_int_equal(back->len, 1);
    assert_true(s->current && s->parent == NULL);
    assert_string_equal(qm__disks_find(s->disks, "vda")->path, "/0");
    assert_string_equal(qm__disks_find(s->overlays, "vda")->path, "/2");
}

static void
test_description_stays_text(void **state)
{
    g_autoptr(GPtrArray) none = qm__disks_new();
    g_autofree char *xml =
        qm__snapshot_request("a", "<x>&amp;\xc3\xa4", DOMAIN("/0"), none, NULL);

    expect(xml, "/*/description", "<x>&amp;\xc3\xa4");
    expect(xml, "//disk/@snapshot", "no");
}

static void
test_identity(void **state)
{
    g_autofree char *xml = qm__identity_renew(
        "<domain "
        "id='4'><name>OLD</name><uuid>OLD</uuid><genid>OLD</genid><os><nvram "
        "template='/t'>/OLD</nvram></os><devices>"
        "<interface><mac address='OLD'/><target "
        "dev='OLD'/></interface><graphics port='OLD' autoport='no'/>"
        "<channel type='unix'><source mode='bind' path='/OLD'/><target "
        "type='virtio'/></channel>"
        "<serial type='file'><source path='/log'/></serial>" DISK(
            "/0") "</devices></domain>",
        "new");
    g_autofree char *later = qm__identity_set_genid(xml, "next");

    assert_null(strstr(xml, "OLD"));
    expect(xml, "/*/name", "new");
    expect(xml, "//nvram/@template", "/t");
    expect(xml, "//@autoport", "yes");
    expect(xml, "//serial/source/@path", "/log.new");
    expect(later, "/*/genid", "next");
    assert_null(qm__identity_set_genid(DOMAIN("/0"), "next"));
}

/* Earlier releases read version 1 only. */
static void
test_only_a_journal_bars_old_nodes(void **state)
{
    g_autoptr(qm_source_note) note = qm__source_note_new(), back = NULL;
    g_autofree char *plain = NULL, *barred = NULL;

    note->data.backup_us = 1;
    assert_false(qm__source_note_empty(note));
    plain = qm__source_note_out(note);
    qm__journal_add(&note->data.journal, QM_STEP_REPLACE, "/a;b\n", " c\\",
                    NULL);
    barred = qm__source_note_out(note);
    assert_non_null(strstr(plain, "version=1\n"));
    assert_non_null(strstr(barred, "version=2\n"));
    assert_true(qm__source_note_in(barred, strlen(barred), &back, NULL));
    assert_string_equal(back->data.journal[0], note->data.journal[0]);
    assert_true(qm__source_note_same(note, back));
}

static void
test_only_complete_backups_count(void **state)
{
    static const char *const files[] = {"10-1/quickmig.copy.label",
                                        "9-2/quickmig.virtnbdbackup.10.label",
                                        "9-2/quickmig.virtnbdbackup.9.label",
                                        "9-2/vmconfig.virtnbdbackup.11.xml",
                                        "11-3.partial/quickmig.copy.label",
                                        "1-1/vmconfig.virtnbdbackup.0.xml"};
    static const char *const ids[] = {"1-1/0", "9-2/9", "9-2/10", "10-1/0"};
    g_autofree char *dir = g_dir_make_tmp(NULL, NULL);
    g_autoptr(GPtrArray) points = NULL;

    for (size_t i = 0; i < G_N_ELEMENTS(files); i++) {
        g_autofree char *path = g_build_filename(dir, "web", files[i], NULL);

        assert_true(qm__store_text(
            path, "[backup]\nversion=1\nuuid=u\ndefinition=d\n", NULL));
    }
    assert_true(qm__points_find(dir, "web", &points, NULL));
    assert_int_equal(points->len, G_N_ELEMENTS(ids));
    for (guint i = 0; i < points->len; i++)
        assert_string_equal(((qm_backup_point *) points->pdata[i])->id, ids[i]);
    assert_true(qm__file_remove(dir, NULL));
    assert_false(qm__file_may_exist(dir));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_merge_survives_packing),
        cmocka_unit_test(test_description_stays_text),
        cmocka_unit_test(test_identity),
        cmocka_unit_test(test_only_a_journal_bars_old_nodes),
        cmocka_unit_test(test_only_complete_backups_count),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
