/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Whose NFS lease is ended.  The cluster and the server are replaced here;
 * functional/nfs and host/nfs-tutorial use real ones.
 */
#include "config.h"
#include "base/timeouts.h"
#include "pacemaker/cib.h"
#include "engine/access/file/nfs-takeover.h"
#include "storage/nfs-lease.h"
#include "scratch_dir.h"
#include "unit.h"
#include "pacemaker/fence-devices.h"

#define NODE(name)                                                             \
    "<node uname='" name "'><instance_attributes><nvpair "                     \
    "name='quickmig-nfs-client' value='%s'/></instance_attributes></node>"
/* How n2 differs from a node that has just been fenced. */
typedef struct {
    const char *name;
    unsigned ended; /* the expected number of leases */
    bool member, rejoins, inquorate, returned, unfenced, fencing, twin, off;
    bool waited; /* for a watchdog that it does not have */
    int age_s;
    unsigned lapse; /* the look that finds no quorum, counted from 1 */
} scenario;

static scenario now;
static int64_t fenced_us;
static unsigned ended, looks;

MOCK(bool, qm__cib_load_without_vms, int64_t deadline, qm_cib **ret,
     GError **error)
{
    g_autofree char *xml = g_strdup_printf(
        "<cib><configuration><crm_config><cluster_property_set><nvpair "
        "name='quickmig-end-nfs-leases' value='%s'/><nvpair "
        "name='stonith-watchdog-timeout' value='%d'/></cluster_property_set>"
        "</crm_config><nodes>" NODE("n1")
            NODE("n2") "</nodes></configuration>"
                       "<status><node_state uname='n1' crmd='online' "
                       "expected='member'/>"
                       "<node_state uname='n2' crmd='offline' "
                       "expected='%s'/></status></cib>",
        now.off ? "false" : "true", now.waited ? 20 : 0,
        now.twin ? "one;two" : "one", "two", now.returned ? "member" : "down");

    return qm__cib_parse(xml, ret, error);
}

MOCK(bool, qm__fencing_histories, int64_t deadline, GHashTable **ret,
     GError **error)
{
    const qm_fencings f = {.done = !now.unfenced,
                           .pending = now.fencing,
                           .last_us = now.unfenced ? 0 : fenced_us};

    *ret = g_hash_table_new_full(g_str_hash, g_str_equal, NULL, g_free);
    g_hash_table_insert(*ret, (char *) "n2", g_memdup2(&f, sizeof f));
    return true;
}

MOCK(bool, qm__cluster_node, qm_cluster *c, const char *name, qm_node *node,
     GError **error)
{
    node->id = 2;
    return true;
}

MOCK(bool, qm__cluster_quorate, qm_cluster *c, bool *quorate, GError **error)
{
    *quorate = !now.inquorate && ++looks != now.lapse;
    return true;
}

MOCK(bool, qm__cluster_is_member, qm_cluster *c, uint32_t id, bool *member,
     GError **error)
{
    *member = now.member;
    return true;
}

MOCK(int64_t, qm__cluster_lag, qm_cluster *c)
{
    return now.lapse != 0 ? 60 * QM_S : 0;
}

MOCK(bool, qm__nfs_connect, const qm_nfs_mount *mount, int64_t deadline,
     qm_nfs_server **server, GError **error)
{
    return true;
}

MOCK(bool, qm__nfs_has_lease, qm_nfs_server *server, const char *owner,
     bool *has, GError **error)
{
    *has = true;
    return true;
}

MOCK(bool, qm__nfs_end_lease, qm_nfs_server *server, const char *owner,
     bool (*allowed)(void *, GError **), void *opaque, GError **error)
{
    assert_string_equal(owner, "two");
    now.member |= now.rejoins;
    return allowed(opaque, error) && ++ended > 0;
}

static void
report(void *opaque, const char *step, const char *text)
{
    print_message("%s: %s\n", now.name, text);
}

static void
only_a_freshly_fenced_node_and_only_once(void **state)
{
    static const scenario table[] = {
        {"fenced", .ended = 1},
        {"fenced again", .ended = 1, .age_s = 10},
        {"member", .member = true},
        {"rejoins meanwhile", .rejoins = true},
        {"no quorum", .inquorate = true},
        {"quorum lapses before it", .ended = 1, .lapse = 2},
        {"quorum lapses in its last step", .ended = 1, .lapse = 3},
        {"returned and lost again", .returned = true},
        {"shut down", .unfenced = true},
        {"being fenced", .fencing = true},
        {"same name", .twin = true},
        {"switched off", .off = true},
        {"expired", .age_s = 91},
        {"dated in the future", .ended = 1, .age_s = -3600},
        {"only waited for", .waited = true},
    };
    g_autoptr(GPtrArray) mounts =
        qm__nfs_mounts_parse("s:/ /vms nfs4 vers=4.2,addr=192.0.2.1 0 0\n", "");
    const qm_nfs_takeover t = {.mounts = mounts,
                               .deadline = qm__deadline_in(60 * QM_S),
                               .report = report};

    for (size_t i = 0; i < G_N_ELEMENTS(table); i++) {
        g_autofree char *notes = g_strdup_printf("%s/%zu", scratch, i);

        g_setenv("QM_STATE_DIR", notes, TRUE);
        g_setenv("QM_PCMK_PROGRAM", "/bin/true", TRUE); /* publishes doubts */
        now = table[i];
        fenced_us = g_get_real_time() - now.age_s * QM_S;
        ended = looks = 0;
        for (int start = 0; start < 2; start++) {
            qm__nfs_take_over(&t);
            if (ended != now.ended)
                fail_msg("%s: %u leases were ended", now.name, ended);
        }
    }
}

static void
mounts_are_parsed(void **state)
{
    g_autoptr(GPtrArray) list = qm__nfs_mounts_parse(
        "/dev/vda / ext4 rw 0 0\n"
        "s:/ /old nfs "
        "vers=3,mountport=20048,mountaddr=192.0.2.9,addr=192.0.2.1 0 0\n"
        "s:/ /my\\040vms nfs4 "
        "vers=4.1,port=2050,clientaddr=::2,addr=2001:db8::1 0 0\n"
        "s:/ /k nfs4 vers=4.2,sec=krb5p,addr=192.0.2.1 0 0\n"
        "s:/ /z nfs4 vers=4.0,addr=192.0.2.1 0 0\n",
        "device s:/ mounted on /old with fstype nfs\n"
        "device s:/ mounted on /my\\040vms with fstype nfs4\n"
        "\tnfsv4:\tsessions,lease_time=30,lease_expired=0\n");
    qm_nfs_mount **m = (qm_nfs_mount **) list->pdata;

    assert_int_equal(list->len, 4);
    assert_string_equal(m[0]->address, "192.0.2.1");
    assert_int_equal(m[0]->port, 2049);
    assert_int_equal(m[0]->lease_s, 90);
    assert_string_equal(m[1]->dir, "/my vms");
    assert_string_equal(m[1]->address, "2001:db8::1");
    assert_int_equal(m[1]->port, 2050);
    assert_int_equal(m[1]->lease_s, 30);
    for (guint i = 0; i < list->len; i++)
        assert_int_equal(m[i]->obstacle == NULL, i == 1);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_freshly_fenced_node_and_only_once),
        cmocka_unit_test(mounts_are_parsed),
    };

    return cmocka_run_group_tests(tests, scratch_enter, scratch_leave);
}
