/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* What libvirt compares is not what it checks at a start. */
#include "config.h"
#include <string.h>
#include "base/xml-walk.h"
#include "domain/cpu-check.h"
#include "unit.h"
#include "domain/domxml-internal.h"

/* Words of libvirt 9.0. */
#define LACKS                                                                  \
    "the CPU is incompatible with host CPU: Host CPU does not provide "        \
    "required features: svm"
#define UNKNOWN "internal error: Unknown CPU model Nehalem"

#define PLAIN "<cpu><model>qemu64</model></cpu>"
#define LESS                                                                   \
    "<cpu><model>qemu64</model><feature policy='disable' name='svm'/></cpu>"
#define MORE                                                                   \
    "<cpu><model>qemu64</model><feature policy='require' name='hle'/></cpu>"
#define NEHALEM "<cpu><model>Nehalem</model></cpu>"

static const char capabilities[] =
    "<domainCapabilities><cpu><mode name='host-model' supported='yes'>"
    "<model fallback='forbid'>Nehalem</model></mode>"
    "<mode name='custom' supported='yes'>"
    "<model usable='no' vendor='AMD'>EPYC</model>"
    "<model usable='%s' vendor='unknown'>qemu64</model></mode></cpu>"
    "</domainCapabilities>";

typedef enum { FINE, DOUBT, CERTAIN } surety;

typedef struct {
    const char *cpu;
    qm_cpu_check check;
    const char *usable; /* what QEMU says of qemu64; NULL: no capabilities */
    bool by_host;
    surety right;
} row;

static void
judge(const row *r, size_t i, const char *words)
{
    G_GNUC_BEGIN_IGNORE_DEPRECATIONS
    g_autofree char *text =
        r->usable != NULL ? g_strdup_printf(capabilities, r->usable) : NULL;
    G_GNUC_END_IGNORE_DEPRECATIONS
    const qm_cpu_answer answer = {strcmp(words, UNKNOWN) == 0, words,
                                  r->by_host, text};
    g_autoptr(qm_cpu_problem) p = qm__cpu_judge(r->cpu, r->check, &answer);
    surety got = p == NULL ? FINE : p->certain ? CERTAIN : DOUBT;

    if (got != r->right)
        fail_msg("row %zu: %d instead of %d", i, got, r->right);
    if (p != NULL)
        assert_string_equal(p->text, words);
}

static void
test_lacking(void **state)
{
    static const row rows[] = {
        /* Defined without <cpu>: libvirt writes this model, with svm in it. */
        {PLAIN, QM_CPU_CHECK_NONE, "no", false, FINE},
        {MORE, QM_CPU_CHECK_NONE, "no", false, FINE},
        {PLAIN, QM_CPU_CHECK_PARTIAL, "no", false, CERTAIN},
        {PLAIN, QM_CPU_CHECK_PARTIAL, NULL, false, CERTAIN},
        /* QEMU knows its models better. */
        {PLAIN, QM_CPU_CHECK_PARTIAL, "yes", false, FINE},
        {LESS, QM_CPU_CHECK_PARTIAL, "yes", false, FINE},
        {MORE, QM_CPU_CHECK_PARTIAL, "yes", false, CERTAIN},
        {MORE, QM_CPU_CHECK_PARTIAL, "yes", true, FINE},
        {PLAIN, QM_CPU_CHECK_FULL, "yes", false, FINE},
        {PLAIN, QM_CPU_CHECK_FULL, "no", true, DOUBT},
        {PLAIN, QM_CPU_CHECK_MOVE, "no", false, DOUBT},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++)
        judge(&rows[i], i, LACKS);
}

static void
test_unknown(void **state)
{
    static const row rows[] = {
        {NEHALEM, QM_CPU_CHECK_NONE, "yes", false, CERTAIN},
        {NEHALEM, QM_CPU_CHECK_PARTIAL, "yes", false, CERTAIN},
        /* It may be a feature that is not known, or something else. */
        {MORE, QM_CPU_CHECK_PARTIAL, "yes", false, DOUBT},
        /* Another libvirt has another name for it. */
        {NEHALEM, QM_CPU_CHECK_MOVE, "yes", false, FINE},
        {NEHALEM, QM_CPU_CHECK_PARTIAL, NULL, false, FINE},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++)
        judge(&rows[i], i, UNKNOWN);
}

/* Newer versions find nothing wrong with a model that they do not know. */
static void
test_accepted(void **state)
{
    g_autoptr(qm_cpu_problem) p = qm__cpu_judge_accepted(NEHALEM, capabilities);

    assert_non_null(p);
    assert_true(p->certain);
    assert_non_null(strstr(p->text, "Nehalem"));
    assert_null(qm__cpu_judge_accepted(MORE, capabilities));
    assert_null(
        qm__cpu_judge_accepted("<cpu mode='host-model'/>", capabilities));
    assert_null(qm__cpu_judge_accepted(NEHALEM, NULL));
}

static void
test_check_of(void **state)
{
    static const struct {
        const char *cpu, *type;
        qm_cpu_check right;
    } rows[] = {
        {"<cpu check='none'/>", "kvm", QM_CPU_CHECK_NONE},
        {"<cpu check='partial'/>", "qemu", QM_CPU_CHECK_PARTIAL},
        {"<cpu check='full'/>", "qemu", QM_CPU_CHECK_FULL},
        {"<cpu/>", "qemu", QM_CPU_CHECK_NONE},
        {"<cpu/>", "kvm", QM_CPU_CHECK_PARTIAL},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        g_autoptr(xmlDoc) doc = NULL;

        CHECK_OK(qm__walk_parse(rows[i].cpu, "a test", &doc, &err));
        assert_int_equal(
            qm__cpu_check_of(xmlDocGetRootElement(doc), rows[i].type),
            rows[i].right);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lacking),
        cmocka_unit_test(test_unknown),
        cmocka_unit_test(test_accepted),
        cmocka_unit_test(test_check_of),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
