/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which resource brings which storage, in configurations as crmsh and pcs write
 * them, and as DRBD's documentation has them.
 */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "unit.h"
#include <glib/gstdio.h>
#include "pacemaker/carrier.h"
#include "models.h"

#define PAIR(name, value)                                                      \
    "<nvpair id='" name value "' name='" name "' value='" value "'/>"
#define OCF(id, provider, type, parameters)                                    \
    "<primitive id='" id "' class='ocf' provider='" provider "' type='" type   \
    "'><instance_attributes id='" id "-i'>" parameters                         \
    "</instance_attributes></primitive>"
#define MOUNT(id, directory)                                                   \
    OCF(id, "heartbeat", "Filesystem", PAIR("directory", directory))
#define VM(id)                                                                 \
    "<primitive id='" id "' class='ocf' provider='quickmig' "                  \
    "type='VirtualMachine'/>"
#define CIB(resources, constraints)                                            \
    "<cib><configuration><resources>" resources                                \
    "</resources><constraints>" constraints                                    \
    "</constraints></configuration></cib>"

/* crmsh: a master/slave set, and a group on it. */
static const char by_crmsh[] =
    CIB("<master id='ms_drbd_web'><meta_attributes id='ms-m'>" PAIR(
            "master-max", "1") PAIR("master-node-max", "1")
            PAIR("notify", "true") "</meta_attributes>" OCF(
                "drbd_web", "linbit", "drbd",
                PAIR("drbd_resource",
                     "web")) "</master><group id='g_web'>" OCF("lvm_web",
                                                               "heartbeat",
                                                               "LVM-activate",
                                                               PAIR("vgname",
                                                                    "vg-web"))
                MOUNT("fs_web", "/var/lib/web/") "</group>" VM("web"),
        "<rsc_colocation id='c1' score='INFINITY' rsc='g_web' "
        "with-rsc='ms_drbd_web' with-rsc-role='Master'/>"
        "<rsc_order id='o1' kind='Mandatory' first='ms_drbd_web' "
        "first-action='promote' then='g_web' then-action='start'/>"
        "<rsc_colocation id='c2' score='INFINITY' rsc='web' with-rsc='g_web'/>"
        "<rsc_order id='o2' kind='Mandatory' first='g_web' then='web'/>");

/* pcs: a promotable clone, and sets. */
static const char by_pcs[] = CIB(
    "<clone id='drbd_web-clone'>" OCF(
        "drbd_web", "linbit", "drbd",
        PAIR(
            "drbd_resource",
            "web")) "<meta_attributes id='drbd_web-clone-m'>" PAIR("promotable",
                                                                   "true")
        PAIR("promoted-max", "1") "</meta_attributes></clone>" MOUNT(
            "fs_web", "/srv/web") VM("web"),
    "<rsc_colocation id='c1' score='INFINITY'><resource_set id='s1'>"
    "<resource_ref id='fs_web'/><resource_ref id='web'/></resource_set>"
    "</rsc_colocation><rsc_order id='o1'><resource_set id='s2'>"
    "<resource_ref id='drbd_web-clone'/><resource_ref id='fs_web'/>"
    "<resource_ref id='web'/></resource_set></rsc_order>");

/* What constraints should name; "": nothing. */
static void
brought_by(const char *cib, const char *path, const char *links,
           const char *expected)
{
    g_autoptr(GPtrArray) all = qm__carriers(cib_of(cib));
    const qm_carrier *c = qm__carrier_of_path(all, path, links);

    assert_string_equal(c != NULL ? c->id : "", expected);
}

static void
files_and_volumes(void **state)
{
    static const struct {
        const char *path, *crmsh, *pcs;
    } cases[] = {
        {"/var/lib/web/disk.img", "g_web", ""},
        {"/var/lib/web", "g_web", ""},
        {"/var/lib/website/disk.img", "", ""},
        {"/srv/web/vault", "", "fs_web"},
        {"/dev/vg-web/root", "g_web", ""},
        {"/dev/mapper/vg--web-root", "g_web", ""},
        {"/dev/mapper/vg-web-root", "", ""},
        {"/dev/mapper/vg--web", "", ""},
        {"/dev/vg-web", "", ""},
        {"/dev/drbd/by-res/web/0", "ms_drbd_web", "drbd_web-clone"},
        {"/dev/drbd/by-res/web", "ms_drbd_web", "drbd_web-clone"},
        {"/dev/drbd/by-res/web2/0", "", ""},
        {"/dev/sda1", "", ""},
        {"disk.img", "", ""},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        brought_by(by_crmsh, cases[i].path, QM_DRBD_LINKS, cases[i].crmsh);
        brought_by(by_pcs, cases[i].path, QM_DRBD_LINKS, cases[i].pcs);
    }
}

static void
one_volume_alone(void **state)
{
    static const char cib[] =
        CIB(OCF("lv", "heartbeat", "LVM-activate",
                PAIR("vgname", "vg0") PAIR("lvname", "web"))
                OCF("old", "heartbeat", "LVM", PAIR("volgrpname", "vg1")),
            "");

    brought_by(cib, "/dev/vg0/web", QM_DRBD_LINKS, "lv");
    brought_by(cib, "/dev/vg0/db", QM_DRBD_LINKS, "");
    brought_by(cib, "/dev/vg1/db", QM_DRBD_LINKS, "old");
}

/* udev links the names to the numbers. */
static void
drbd_by_number(void **state)
{
    g_autofree char *links = g_dir_make_tmp("qm-drbd-XXXXXX", NULL);
    g_autofree char *own = g_build_filename(links, "web", NULL);
    g_autofree char *first = g_build_filename(own, "0", NULL);
    g_autofree char *second = g_build_filename(own, "1", NULL);

    assert_int_equal(g_mkdir(own, 0700), 0);
    assert_int_equal(symlink("../../../drbd1", first), 0);
    assert_int_equal(symlink("../../../drbd12", second), 0);
    brought_by(by_pcs, "/dev/drbd1", links, "drbd_web-clone");
    brought_by(by_pcs, "/dev/drbd12", links, "drbd_web-clone");
    brought_by(by_pcs, "/dev/drbd2", links, "");
    assert_int_equal(g_unlink(first) | g_unlink(second), 0);
    /* As DRBD 8.3 has it. */
    assert_int_equal(g_rmdir(own), 0);
    assert_int_equal(symlink("../../drbd2", own), 0);
    brought_by(by_pcs, "/dev/drbd2", links, "drbd_web-clone");
    assert_int_equal(g_unlink(own) | g_rmdir(links), 0);
}

/* What all nodes have at once moves nobody. */
static void
shared_storage(void **state)
{
    static const char cib[] = CIB(
        MOUNT("outer", "/srv") "<clone id='gfs-clone'><group id='gfs'>" MOUNT(
            "gfs2", "/srv/shared") "</group></clone><clone id='dual'>"
                                   "<meta_attributes id='dual-m'>" PAIR(
                                       "promotable", "true")
                                       PAIR("promoted-max",
                                            "2") "</"
                                                 "meta_attributes>" OCF(
                                                     "drbd", "linbit", "drbd",
                                                     PAIR("drbd_"
                                                          "resource",
                                                          "r0")) "</"
                                                                 "clone"
                                                                 ">" VM("web"),
        "<rsc_colocation id='c' score='INFINITY' rsc='web' "
        "with-rsc='gfs-clone'/>");
    g_autoptr(GPtrArray) of = qm__carriers_of(cib_of(cib), "web");

    brought_by(cib, "/srv/shared/web.img", QM_DRBD_LINKS, "");
    brought_by(cib, "/srv/web.img", QM_DRBD_LINKS, "outer");
    brought_by(cib, "/dev/drbd/by-res/r0/0", QM_DRBD_LINKS, "");
    assert_int_equal(of->len, 0);
}

static void
from_a_template(void **state)
{
    static const char cib[] = CIB(
        "<template id='t' class='ocf' provider='heartbeat' type='Filesystem'>"
        "<instance_attributes id='t-i'>" PAIR(
            "directory",
            "/vm") "</instance_attributes></template><primitive id='fs' "
                   "template='t'/>"
                   "<primitive id='none' class='ocf' provider='heartbeat' "
                   "type='Filesystem'/>",
        "");

    brought_by(cib, "/vm/web.img", QM_DRBD_LINKS, "fs");
}

/* --- ties ---------------------------------------------------------------- */

/* "with after", of web and the file system "fs". */
static void
tied(const char *constraints, bool with, bool after)
{
    g_autofree char *text = g_strdup_printf(
        CIB(MOUNT("fs", "/vm") VM("web") VM("db"), "%s"), constraints);
    qm_cib *cib = cib_of(text);
    g_autoptr(GPtrArray) all = qm__carriers(cib);
    bool is_with, is_after;

    qm__carrier_ties(cib, all->pdata[0], "web", &is_with, &is_after);
    assert_int_equal(is_with, with);
    assert_int_equal(is_after, after);
}

static void
pairs_and_sets(void **state)
{
    tied("", false, false);
    tied("<rsc_colocation id='c' rsc='web' with-rsc='fs' score='INFINITY'/>",
         true, false);
    tied("<rsc_colocation id='c' rsc='db' with-rsc='fs' score='INFINITY'/>",
         false, false);
    tied("<rsc_colocation id='c' rsc='web' with-rsc='fs' score='-INFINITY'/>",
         false, false);
    tied("<rsc_order id='o' first='fs' then='web'/>", false, true);
    tied("<rsc_order id='o' first='fs' then='web' kind='Optional'/>", false,
         false);
    tied("<rsc_order id='o' first='web' then='fs'/>", false, false);
    tied("<rsc_order id='o'><resource_set id='s'><resource_ref id='fs'/>"
         "</resource_set><resource_set id='t'><resource_ref id='web'/>"
         "</resource_set></rsc_order>",
         false, true);
}

static void
in_one_group(void **state)
{
    static const char cib[] =
        CIB("<group id='g'>" MOUNT("fs", "/vm") VM("web") "</group>", "");
    g_autoptr(GPtrArray) of = qm__carriers_of(cib_of(cib), "web");

    assert_int_equal(of->len, 1);
}

/* --- what moves before --------------------------------------------------- */

static void
steps(const char *cib, const char *expected)
{
    qm_cib *root = cib_of(cib);
    g_autoptr(GPtrArray) of = qm__carriers_of(root, "web");
    g_autoptr(GPtrArray) list = qm__carrier_steps(root, of);
    g_autoptr(GString) text = g_string_new(NULL);

    for (guint i = 0; i < list->len; i++) {
        const qm_carrier_step *s = list->pdata[i];

        g_string_append_printf(text, "%s %d ", s->id, (int) (s->us / 1000));
    }
    assert_string_equal(text->str, expected);
}

static void
all_that_moves(void **state)
{
    steps(by_crmsh, "lvm_web 0 drbd_web 0 fs_web 0 ");
    steps(by_pcs, "fs_web 0 drbd_web 0 ");
    steps(CIB(VM("web"), ""), "");
}

#define OPERATION(name, code, ms)                                              \
    "<lrm_rsc_op id='" name code "' operation='" name "' rc-code='" code       \
    "' exec-time='" ms "'/>"

static void
as_long_as_it_took(void **state)
{
    static const char cib[] = "<cib><configuration><resources>" MOUNT("fs",
                                                                      "/vm")
        VM("web") "</resources><constraints><rsc_colocation id='c' rsc='web' "
                  "with-rsc='fs' "
                  "score='INFINITY'/></constraints></configuration><status>"
                  "<node_state uname='n1'><lrm_resource id='fs'>" OPERATION(
                      "start", "1", "9000")
                      OPERATION("start", "0",
                                "300") "</lrm_resource></"
                                       "node_state><node_state uname='n2'>"
                                       "<lrm_resource id='fs'>" OPERATION(
                                           "stop", "0",
                                           "40") "</lrm_resource></"
                                                 "node_state></status></cib>";

    steps(cib, "fs 340 ");
}

/* --- this node ----------------------------------------------------------- */

static void
mount_points(void **state)
{
    static const char text[] = "/dev/sda1 / ext4 rw 0 0\n"
                               "/dev/drbd1 /vm ext4 rw 0 0\n"
                               "/dev/drbd2 /my\\040vm ext4 rw 0 0\n";
    g_autofree char *table = NULL;
    int fd = g_file_open_tmp("qm-mounts-XXXXXX", &table, NULL);

    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    assert_int_equal(close(fd), 0);
    assert_true(qm__is_mounted("/vm", table));
    assert_true(qm__is_mounted("/my vm", table));
    assert_false(qm__is_mounted("/vm/vault", table));
    assert_false(qm__is_mounted("/v", table));
    assert_int_equal(g_unlink(table), 0);
    assert_true(qm__is_mounted("/proc", NULL));
    assert_true(qm__is_mounted("/proc/self/root/proc", NULL)); /* a link */
}

/* Whatever the configuration calls it: by the deepest mount, also one that all
 * nodes have, and by links. */
static void
mounts_of_a_directory(void **state)
{
    g_autoptr(GPtrArray) all = g_ptr_array_new();
    g_autofree char *top = g_dir_make_tmp("qm-mount-XXXXXX", NULL);
    g_autofree char *real = g_build_filename(top, "real", NULL);
    g_autofree char *link = g_build_filename(top, "link", NULL);
    qm_carrier outer = {.what = top},
               inner = {.what = link, .everywhere = true},
               volumes = {.kind = QM_CARRIER_VOLUMES, .what = real};

    g_ptr_array_add(all, &volumes);
    g_ptr_array_add(all, &inner);
    g_ptr_array_add(all, &outer);
    assert_int_equal(g_mkdir(real, 0700), 0);
    assert_int_equal(symlink(real, link), 0);
    assert_ptr_equal(qm__carrier_of_mount(all, link, false), &inner);
    assert_ptr_equal(qm__carrier_of_mount(all, real, false), &outer);
    assert_ptr_equal(qm__carrier_of_mount(all, real, true), &inner);
    assert_ptr_equal(qm__carrier_of_mount(all, top, true), &outer);
    assert_null(qm__carrier_of_mount(all, "/proc", true));
    assert_ptr_equal(qm__carrier_missing(all, link), &inner);
    assert_ptr_equal(qm__carrier_missing(all, top), &outer);
    assert_int_equal(g_unlink(link), 0);
    assert_int_equal(g_rmdir(real), 0);
    assert_int_equal(g_rmdir(top), 0);
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(files_and_volumes),
        cmocka_unit_test(one_volume_alone),
        cmocka_unit_test(drbd_by_number),
        cmocka_unit_test(shared_storage),
        cmocka_unit_test(from_a_template),
        cmocka_unit_test(pairs_and_sets),
        cmocka_unit_test(in_one_group),
        cmocka_unit_test(all_that_moves),
        cmocka_unit_test(as_long_as_it_took),
        cmocka_unit_test(mount_points),
        cmocka_unit_test(mounts_of_a_directory),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
