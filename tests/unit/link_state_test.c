/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Uplinks, from a model of /sys/class/net: the lab's kernel may have neither
 * bonds nor VLANs.  cluster/protected-networks has real devices.
 */
#include "config.h"
#include "base/timeouts.h"
#include "rating/link-state.h"
#include "rating/uplinks.h"
#include "scratch_dir.h"

/* KIND NAME CARRIER [LOWER...] */
static const char functions[] =
    "i=900000; dev() { n=$1; i=$((i+1)); mkdir $n; echo $2 >$n/carrier; "
    "echo $i >$n/ifindex; echo $i >$n/iflink; echo 10000 >$n/speed; "
    ": >$n/uevent; shift 2; for l; do ln -s ../$l $n/lower_$l; done; }; "
    "nic() { dev $@; mkdir $n/device; echo 1000 >$n/speed; }; "
    "veth() { dev $@; echo 999999 >$n/iflink; }; "
    "tap() { dev $@; : >$n/tun_flags; }; "
    "bridge() { dev $@; mkdir $n/bridge; echo DEVTYPE=bridge >$n/uevent; }; "
    "vlan() { dev $@; echo DEVTYPE=vlan >$n/uevent; }; "
    "bond() { dev $@; mkdir $n/bonding; echo DEVTYPE=bond >$n/uevent; "
    "echo 2000 >$n/speed; }; rm -rf \"$QM_RUN_DIR\"/*; ";

static void
build(const char *devices)
{
    g_autofree char *script = g_strconcat(functions, devices, NULL);

    sh(script);
}

static const struct {
    const char *devices;
    qm_link_state state; /* of "x" */
    const char *uplinks;
} stacks[] = {
    {":", QM_LINK_NO_UPLINK, NULL},
    {"nic x 1", QM_LINK_UP, NULL},
    {"nic x 0", QM_LINK_DOWN, "x"},
    {"nic x 1; rm x/carrier", QM_LINK_DOWN, "x"}, /* set down */
    {"bridge x 0", QM_LINK_NO_UPLINK, NULL},
    {"tap t 0; dev dummy 0; bridge x 0 t dummy", QM_LINK_NO_UPLINK, NULL},
    {"nic e 1; tap t 0; bridge x 1 e t", QM_LINK_UP, NULL},
    {"nic e 0; tap t 1; bridge x 1 e t", QM_LINK_DOWN, "e"},
    {"veth e 0; tap t 1; bridge x 1 e t", QM_LINK_DOWN, "e"},
    {"veth e 1; bridge x 1 e", QM_LINK_UP, NULL},
    {"nic e 0; veth container 1; bridge x 1 e container", QM_LINK_DOWN, "e"},
    {"nic e 1; bridge x 0 e", QM_LINK_DOWN, "x"},
    {"nic e 0; nic f 1; bridge x 1 e f", QM_LINK_UP, NULL},
    {"nic e 0; nic f 1; bond b 1 e f; vlan v 1 b; bridge x 1 v", QM_LINK_UP,
     NULL},
    {"nic e 0; nic f 0; bond b 0 e f; vlan v 0 b; tap t 1; bridge x 1 v t",
     QM_LINK_DOWN, "e, f"},
    /* A bond without link monitoring, and one below its min_links. */
    {"nic e 0; bond x 1 e", QM_LINK_DOWN, "e"},
    {"nic e 0; nic f 1; bond b 0 e f; bridge x 1 b", QM_LINK_DOWN, "b"},
    {"bond b 0; bridge x 1 b", QM_LINK_DOWN, "b"},
    /* The guests of the lower bridge keep the VLAN's carrier on. */
    {"nic e 0; tap t 1; bridge b 1 e t; vlan v 1 b; bridge x 1 v", QM_LINK_DOWN,
     "e"},
    {"tap t 1; bridge b 1 t; vlan x 1 b", QM_LINK_NO_UPLINK, NULL},
    {"vlan a 1 x; bridge x 1 a", QM_LINK_NO_UPLINK, NULL}, /* a loop */
};

static void
stacks_are_followed(void **state)
{
    static const char *const names[] = {"x", NULL};

    for (size_t i = 0; i < G_N_ELEMENTS(stacks); i++) {
        g_autofree char *uplinks = NULL;

        build(stacks[i].devices);
        if (qm__link_state(scratch, names, &uplinks) != stacks[i].state ||
            g_strcmp0(uplinks, stacks[i].uplinks) != 0)
            fail_msg("%s: %s", stacks[i].devices,
                     uplinks != NULL ? uplinks : "not down");
    }
}

static void
only_physical_devices_have_a_speed(void **state)
{
    build("veth a 1; tap t 1; bridge b 1 a t; bond c 1 a");
    assert_int_equal(qm__link_speed(scratch), 0);
    build("veth a 1; nic e 1");
    assert_int_equal(qm__link_speed(scratch), 125);
    build("nic e 1; nic f 1; bond b 1 e f");
    assert_int_equal(qm__link_speed(scratch), 250);
}

/* One character a second: "_" without carrier, "#" with. */
static void
expect_phases(const char *carrier, const char *phases)
{
    g_autoptr(GString) seen = g_string_new(NULL);
    qm_link_history h = {0};

    for (int64_t s = 0; carrier[s] != '\0'; s++) {
        (void) qm__link_observe(&h, carrier[s] == '_', (100 + s) * QM_S);
        g_string_append_c(seen, ".rlF"[qm__link_phase(&h, (100 + s) * QM_S)]);
    }
    assert_string_equal(seen->str, phases);
}

static void
hysteresis(void **state)
{
    expect_phases("##__#########", "..llrrrrrrr..");
    expect_phases("#_________________##", ".lllllllllllllllFFrr");
    /* Mostly down, but never for long; and then for good. */
    expect_phases("____#____#____#____#____#____#_______",
                  "llllrllllrllllrllllrllllrllllrlllllFF");
    /* However long the loss, half a minute of carrier ends it. */
    expect_phases("________________________________________"
                  "################################",
                  "lllllllllllllllFFFFFFFFFFFFFFFFFFFFFFFFF"
                  "rrrrrrrrrrrrrrrrrrrrrrrrrrrrrr..");
}

static void
the_attribute(void **state)
{
    static const char *const bad[] = {NULL, "", "[1]", "{\"a\":1}",
                                      "{\"a\":{\"problem\":1,\"vms\":[{},2]}}"};
    g_autoptr(GPtrArray) uplinks = qm__uplinks_new();
    g_autoptr(GPtrArray) again = NULL;
    g_autofree char *text = NULL;

    assert_null(qm__uplinks_format(uplinks));
    qm__uplinks_add(uplinks, "br0", NULL, "web");
    qm__uplinks_add(uplinks, "a \"lan\"", "down", "web");
    qm__uplinks_add(uplinks, "a \"lan\"", "down", "web");
    text = qm__uplinks_format(uplinks);
    again = qm__uplinks_parse(text);
    assert_null(qm__uplinks_find(again, "br0")->problem);
    assert_string_equal(qm__uplinks_find(again, "a \"lan\"")->problem, "down");
    assert_int_equal(qm__uplinks_find(again, "a \"lan\"")->vms->len, 1);
    for (size_t i = 0; i < G_N_ELEMENTS(bad); i++) {
        g_autoptr(GPtrArray) parsed = qm__uplinks_parse(bad[i]);
        const qm_uplink *a = qm__uplinks_find(parsed, "a");

        assert_true(a == NULL || (a->problem == NULL && a->vms->len == 0));
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SCRATCH(stacks_are_followed),
        IN_SCRATCH(only_physical_devices_have_a_speed),
        cmocka_unit_test(hysteresis),
        cmocka_unit_test(the_attribute),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
