/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which of the images that qemu-img makes beside a disk count as its successor.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "base/each.h"
#include "disk/successors.h"
#include "vault/vm-disks.h"
#include "vault_fixture.h"

#define SHELL                                                                  \
    "set -e; cd \"$0\"; rm -f *.img; "                                         \
    "fill() { head -c 2M /dev/urandom | dd of=$1 bs=1M seek=$2 status=none "   \
    "conv=notrunc; }; "                                                        \
    "new() { truncate -s 64M $1; fill $1 0; fill $1 33; }; "                   \
    "over() { qemu-img create -q -f qcow2 -u -b $1 -F $2 $3 64M; }; "          \
    "write() { qemu-io -f $1 -c \"write -q $3 4k\" $2; }; "                    \
    "new data.img; qemu-img convert -O $1 data.img disk.img; rm data.img; "    \
    "touch -d '1 minute ago' disk.img; %s"

/* The name of the newest successor after @commands; "": none. */
static char *
find_after(fixture *f, const char *format, const char *commands)
{
    g_autofree char *disk = fixture_path(f, "disk.img");
    g_autofree char *dir = g_path_get_dirname(disk);
    g_autofree char *script = g_strdup_printf(SHELL, commands);
    g_autofree char *xml = g_strdup_printf(
        "<domain><devices><disk type='file'><driver type='%s'/><source "
        "file='%s'/><target dev='vda'/></disk></devices></domain>",
        format, disk);
    const char *argv[] = {"sh", "-c", script, dir, format, NULL};
    g_autoptr(GPtrArray) layers = NULL, tops = NULL;
    qm_successor_search search = {.qemu_uid = getuid(),
                                  .deadline = FIXTURE_SOON};
    g_autoptr(GArray) found = NULL;
    int status;

    CHECK_OK(g_spawn_sync(NULL, (char **) argv, NULL, G_SPAWN_SEARCH_PATH, NULL,
                          NULL, NULL, NULL, &status, &err));
    assert_int_equal(status, 0);
    CHECK_OK(qm__vm_disks(xml, NULL, QM_DISKS_BOOT, &layers, &err));
    CHECK_OK(qm__sources_read(xml, &tops, &err));
    search.layers = layers;
    search.tops = tops;
    search.deadline = FIXTURE_SOON;
    CHECK_OK(qm__successors_find(&search, &found, &err));
    QM_EACH_ITEM (const qm_successor, s, found)
        if (g_str_has_prefix(s->source->path, dir))
            return g_path_get_basename(s->source->path);
    return g_strdup("");
}

static void
only_newer_overlays_and_copies_count(void **state)
{
    static const struct {
        const char *format, *commands, *found;
    } cases[] = {
        {"raw", "over disk.img raw a.img; write qcow2 a.img 0", "a.img"},
        {"raw", "over disk.img raw a.img", ""},
        {"raw",
         "over disk.img raw a.img; write qcow2 a.img 0; "
         "touch -d '2 minutes ago' a.img",
         ""},
        {"qcow2",
         "over disk.img qcow2 a.img; over a.img qcow2 b.img; "
         "write qcow2 b.img 0",
         "b.img"},
        {"raw", "new b.img; over b.img raw a.img; write qcow2 a.img 0", ""},
        {"raw", "over a.img qcow2 b.img; over b.img qcow2 a.img", ""},
        {"raw", "cp disk.img a.img; write raw a.img 0", "a.img"},
        {"raw", "qemu-img convert -O qcow2 disk.img a.img", "a.img"},
        {"qcow2", "qemu-img convert -O raw disk.img a.img", "a.img"},
        {"qcow2",
         "qemu-img convert -O qcow2 -o cluster_size=2M,extended_l2=on "
         "disk.img a.img",
         "a.img"},
        {"raw", "cp disk.img a.img; fill a.img 33", ""},
        {"raw", "cp disk.img a.img; truncate -s 65M a.img", ""},
        {"raw", "truncate -s 64M a.img", ""},
        {"qcow2", "head -c 1000 disk.img >a.img", ""},
    };
    g_autofree char *tool = g_find_program_in_path("qemu-io");

    if (tool == NULL)
        skip();
    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autofree char *found =
            find_after(*state, cases[i].format, cases[i].commands);

        if (strcmp(found, cases[i].found) != 0)
            fail_msg("%s: found \"%s\"", cases[i].commands, found);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_newer_overlays_and_copies_count,
                                        fixture_set_up, fixture_tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
