/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * May a VM be sent away from this host, or does Pacemaker run it?
 */
#include "config.h"
#include <string.h>
#include "ops/lookup/vm-report.h"
#include "ops/cluster/resource-wait.h"
#include "pacemaker/cluster.h"
#include "send/send.h"
#include "unit.h"

bool __wrap_qm__cib_load(int64_t deadline, qm_cib **ret, GError **error);
bool
__wrap_qm__cluster_open(int64_t deadline, qm_cluster **ret, GError **error);
bool __wrap_qm__vm_ref_find(const qm_op_context *ctx, const char *what,
                            qm_vm_ref **ret, GError **error);

static const char *cib; /* NULL: Pacemaker does not answer */
static bool member;
static qm_error_code found; /* 0: it is a resource */

static bool
fails(qm_error_code code, GError **error)
{
    g_set_error(error, QM_ERROR, code, "no");
    return false;
}

bool
__wrap_qm__cib_load(int64_t deadline, qm_cib **ret, GError **error)
{
    if (cib == NULL)
        return fails(QM_ERROR_IO, error);
    return qm__cib_parse(cib, ret, error);
}

bool
__wrap_qm__cluster_open(int64_t deadline, qm_cluster **ret, GError **error)
{
    return member || fails(QM_ERROR_IO, error);
}

bool
__wrap_qm__vm_ref_find(const qm_op_context *ctx, const char *what,
                       qm_vm_ref **ret, GError **error)
{
    if (found != 0)
        return fails(found, error);
    *ret = qm__vm_ref_new("rsc", "/vault", NULL);
    return true;
}

#define VIRTUAL_DOMAIN                                                         \
    "<cib><primitive id=\"web\" class=\"ocf\" provider=\"heartbeat\" "         \
    "type=\"VirtualDomain\"/></cib>"

static void
a_silent_cluster_is_one(void **state)
{
    static const qm_op_context o = {.timeout = 1};

    cib = NULL;
    member = false;
    CHECK_OK(send_check_cluster(&o, "web", &err));
    member = true;
    CHECK_FAILS(send_check_cluster(&o, "web", &err), QM_ERROR_REFUSED);
}

static void
whose_vm(void **state)
{
    static const qm_op_context o = {.timeout = 1};

    member = true;
    cib = VIRTUAL_DOMAIN;
    found = QM_ERROR_NOT_FOUND;
    CHECK_FAILS(send_check_cluster(&o, "web", &err), QM_ERROR_REFUSED);
    CHECK_OK(send_check_cluster(&o, "db", &err));
    found = 0;
    CHECK_FAILS(send_check_cluster(&o, "db", &err), QM_ERROR_REFUSED);
    found = QM_ERROR_IO;
    CHECK_FAILS(send_check_cluster(&o, "db", &err), QM_ERROR_IO);
}

int
main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_cluster_is_one),
        cmocka_unit_test(whose_vm),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
