/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* Which of QEMU's replies mean a crash.  The lines are from QEMU 7.2. */
#include "config.h"
#include "virt/vm-crash.h"
#include "unit.h"

#define LONG(flags, cpl, halted)                                               \
    "RIP=ffffffff81a1f17b RFL=" flags " [---Z-P-] CPL=" cpl                    \
    " II=0 A20=1 SMM=0 HLT=" halted "\r\n"
#define LEGACY(ip, halted)                                                     \
    "EIP=" ip " EFL=00000002 [-------] CPL=0 II=0 A20=1 SMM=0 HLT=" halted
#define LAPIC(lvt0, spiv)                                                      \
    "dumping local APIC state for CPU 0 \r\n\r\nLVT0\t " lvt0                  \
    " active-hi edge\r\nSPIV\t " spiv " APIC"

static void
vcpu_states(void **state)
{
    static const struct {
        const char *registers;
        qm_vcpu_state expected;
    } rows[] = {
        {LONG("00000246", "0", "1"), QM_VCPU_ALIVE},     /* idle */
        {LONG("00000246", "3", "0"), QM_VCPU_ALIVE},     /* in a program */
        {LONG("00000046", "0", "0"), QM_VCPU_ALIVE},     /* booting */
        {LONG("00000283", "0", "0"), QM_VCPU_IN_KERNEL}, /* busy, or panicked */
        {LONG("00000093", "0", "1"), QM_VCPU_STOPPED},
        {LEGACY("000fd09a", "1"), QM_VCPU_STOPPED},
        {LEGACY("0000fff0", "1"), QM_VCPU_AT_RESET},
        {LONG("", "0", "1"), QM_VCPU_ALIVE},
        {" PC=ffff800008010bd8 PSTATE=600003c5", QM_VCPU_ALIVE},
        {"", QM_VCPU_ALIVE},
        {NULL, QM_VCPU_ALIVE},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++)
        if (qm__vcpu_state(rows[i].registers) != rows[i].expected)
            fail_msg("row %zu", i);
}

static void
apic_states(void **state)
{
    assert_true(qm__apic_is_off(LAPIC("0x00010000", "0x000000ff")));
    assert_false(qm__apic_is_off(LAPIC("0x00010700", "0x000001ff")));
    assert_false(qm__apic_is_off(LAPIC("0x00008700", "0x000000ff")));
    assert_false(qm__apic_is_off("local apic state not available"));
    assert_false(qm__apic_is_off(NULL));
}

static void
run_states(void **state)
{
    static const char *const alive[] = {
        "running",   "paused",         "io-error",    "suspended", "debug",
        "prelaunch", "finish-migrate", "postmigrate", "inmigrate", "",
        NULL};
    static const char *const dead[] = {"guest-panicked", "watchdog",
                                       "internal-error", "shutdown"};

    for (size_t i = 0; i < G_N_ELEMENTS(alive); i++)
        assert_int_equal(qm__crash_of_run_state(alive[i]), QM_GUEST_UNKNOWN);
    for (size_t i = 0; i < G_N_ELEMENTS(dead); i++)
        assert_true(qm__guest_has_crashed(qm__crash_of_run_state(dead[i])));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(vcpu_states),
        cmocka_unit_test(apic_states),
        cmocka_unit_test(run_states),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
