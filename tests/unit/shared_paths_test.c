/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Which overlays and added disks other nodes can reach. */
#include "config.h"
#include <string.h>
#include "base/mounts.h"
#include "engine/integrity/shared-paths.h"
#include "unit.h"

#define MOUNTS                                                                 \
    "1 0 0:1 / /nfs rw - nfs4 nas:/vm rw\n"                                    \
    "2 0 0:2 / /gluster rw - fuse.glusterfs g:/v rw\n"                         \
    "3 0 0:3 / /cephfs rw - fuse.ceph-fuse ceph-fuse rw\n"                     \
    "4 0 0:4 / /fuse rw - fuse.other x rw\n"

qm_mount *__wrap_qm__remote_mount(const char *path);

qm_mount *
__wrap_qm__remote_mount(const char *path)
{
    g_autoptr(GPtrArray) mounts = qm__mounts_parse(MOUNTS);
    qm_mount *found = qm__mounts_find(mounts, path);

    return found != NULL ? g_atomic_rc_box_acquire(found) : NULL;
}

/* A pool is the directory of its name. */
static bool
volume_path(const qm_disk_host *host, const char *pool, const char *volume,
            char **ret_path, GError **error)
{
    if (strcmp(pool, "inactive") == 0)
        return false;
    *ret_path = g_strconcat("/", pool, "/", volume, NULL);
    return true;
}

/* Each word of @chain is a layer: a path, POOL:VOLUME, "lun" or "socket". */
static char *
element(const char *tag, const char *chain, const char *more)
{
    g_auto(GStrv) layers = g_strsplit(chain, " ", 2);
    g_auto(GStrv) names = g_strsplit(layers[0], ":", 2);
    g_autofree char *below = layers[1] != NULL
                                 ? element("backingStore", layers[1], "")
                                 : g_strdup("");
    g_autoptr(GString) xml = g_string_new(NULL);

    g_string_printf(xml, "<%s ", tag);
    if (names[1] != NULL)
        g_string_append_printf(xml,
                               "type='volume'><source pool='%s' volume='%s'/>",
                               names[0], names[1]);
    else if (names[0][0] == '/')
        g_string_append_printf(xml, "type='file'><source file='%s'/>",
                               names[0]);
    else if (strcmp(names[0], "lun") == 0)
        g_string_append(xml,
                        "type='network'><source protocol='iscsi' "
                        "name='iqn.2026-01.x:y/1'><host name='san'/></source>");
    else
        g_string_append(xml,
                        "type='network'><source protocol='nbd'>"
                        "<host transport='unix' socket='/run/s'/></source>");
    g_string_append_printf(xml, "%s%s</%s>", below, more, tag);
    return g_string_free(g_steal_pointer(&xml), FALSE);
}

static void
check(const char *defined, const char *target, const char *chain,
      qm_source_kind right)
{
    const qm_disk_host host = {.volume_path = volume_path};
    g_autofree char *vda = element("disk", defined, "<target dev='vda'/>");
    g_autofree char *now = element("disk", chain, "");
    g_autofree char *xml =
        g_strconcat("<domain><devices>", vda, "</devices></domain>", NULL);
    g_autoptr(qm_disk) disk = NULL;

    CHECK_OK(qm__disk_parse(now, target, &disk, &err));
    if (qm__place_of(disk, NULL, xml, &host) != right)
        fail_msg("%s of a VM on %s counts as %s", chain, defined,
                 right == QM_SOURCE_HOST ? "shared" : "local");
}

static void
network_file_systems_are_shared(void **state)
{
    check("lun", "vda", "/nfs/s1 socket", QM_SOURCE_SHARED);
    check("lun", "vda", "/gluster/s1 socket", QM_SOURCE_SHARED);
    check("lun", "vda", "/cephfs/s1 socket", QM_SOURCE_SHARED);
    check("lun", "vda", "/fuse/s1 socket", QM_SOURCE_HOST);
    check("lun", "vda", "/local/s1 socket", QM_SOURCE_HOST);
    check("lun", "vdb", "socket", QM_SOURCE_HOST);
}

static void
an_overlay_beside_its_disk_is_shared(void **state)
{
    check("/drbd/web", "vda", "/drbd/s1 /drbd/web", QM_SOURCE_SHARED);
    check("drbd:web", "vda", "/drbd/s1 drbd:web", QM_SOURCE_SHARED);
    check("drbd:web", "vda", "/drbd/s1 /drbd/web", QM_SOURCE_SHARED);
    check("fuse:web", "vda", "/fuse/other/s1 fuse:web", QM_SOURCE_SHARED);
    check("drbd:web", "vda", "/local/s1 drbd:web", QM_SOURCE_HOST);
    check("inactive:web", "vda", "/inactive/s1 inactive:web", QM_SOURCE_HOST);
    check("dev:web", "vda", "/dev/s1 dev:web", QM_SOURCE_HOST);
}

static void
a_volume_is_judged_by_its_file(void **state)
{
    check("lun", "vdb", "nfs:data", QM_SOURCE_SHARED);
    check("lun", "vdb", "local:data", QM_SOURCE_HOST);
    check("lun", "vdb", "/nfs/data local:base", QM_SOURCE_HOST);
    check("drbd:web", "vdb", "drbd:data", QM_SOURCE_SHARED);
    /* These have none. */
    check("lun", "vdb", "dev:data", QM_SOURCE_SHARED);
    check("lun", "vdb", "inactive:data", QM_SOURCE_SHARED);
}

static void
nodes_may_have_their_own_template(void **state)
{
    check("/nfs/web", "vda", "/nfs/s1 /nfs/web /local/template",
          QM_SOURCE_SHARED);
    check("nfs:web", "vda", "/nfs/s1 nfs:web /local/template",
          QM_SOURCE_SHARED);
    check("nfs:web", "vda", "/nfs/s1 /nfs/web /local/template",
          QM_SOURCE_SHARED);
    check("/nfs/web", "vda", "/nfs/s2 /local/s1 /nfs/web", QM_SOURCE_HOST);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(network_file_systems_are_shared),
        cmocka_unit_test(an_overlay_beside_its_disk_is_shared),
        cmocka_unit_test(a_volume_is_judged_by_its_file),
        cmocka_unit_test(nodes_may_have_their_own_template),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
