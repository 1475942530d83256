/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Who is to blame for a refused saved state, if only QEMU's log tells.
 */
#include "config.h"
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <cmocka.h>
#include <glib/gstdio.h>
#include "engine/engine-private.h"
#include "virt/qemu-log.h"

#define START                                                                  \
    "2027-01-04 13:05:31.102+0000: starting up libvirt version: 11.3\n"
#define REFUSES(device)                                                        \
    "2027-01-04T13:05:31.5Z qemu-system-x86_64: error while loading state "    \
    "for instance 0x0 of device '" device "'\nshutting down, reason=failed\n"
#define BARE "job 'start' failed: load of migration failed: Invalid argument"
#define GONE "restoring it failed: QEMU has exited"

static void
the_last_qemu_counts(void **state)
{
    static const struct {
        const char *before, *log, *message;
        qm_fault fault;
    } rows[] = {
        {"", START REFUSES("cpu"), BARE, QM_FAULT_HOST},
        {"", START REFUSES("timer"), BARE, QM_FAULT_STATE},
        {START REFUSES("cpu"), START REFUSES("cpu") START, BARE,
         QM_FAULT_STATE},
        {"", START REFUSES("cpu"), REFUSES("timer") BARE, QM_FAULT_STATE},
        {START REFUSES("timer"), START REFUSES("timer"), "no such network",
         QM_FAULT_HOST},
        {"", "", BARE, QM_FAULT_STATE},
        {NULL, NULL, BARE, QM_FAULT_STATE},
        /* libvirt has noticed the exit first */
        {NULL, START REFUSES("timer"), GONE, QM_FAULT_STATE},
        {NULL, START REFUSES("cpu") BARE, GONE, QM_FAULT_HOST},
        {NULL, START BARE, GONE, QM_FAULT_STATE},
        {NULL, START, GONE, QM_FAULT_HOST},
        /* rotated meanwhile */
        {START START START, REFUSES("cpu"), BARE, QM_FAULT_HOST},
    };
    g_autofree char *dir = g_dir_make_tmp(NULL, NULL);
    g_autofree char *path = g_build_filename(dir, "vm.log", NULL);

    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
        g_autoptr(GError) error =
            g_error_new_literal(QM_ERROR, QM_ERROR_IO, rows[i].message);
        off_t from;

        if (rows[i].before != NULL)
            assert_true(g_file_set_contents(path, rows[i].before, -1, NULL));
        from = qm__qemu_log_size(dir, "vm");
        if (rows[i].log != NULL)
            assert_true(g_file_set_contents(path, rows[i].log, -1, NULL));
        qm__qemu_log_explain(dir, "vm", from, error);
        (void) g_unlink(path);
        if (qm__engine_fault(error) != rows[i].fault)
            fail_msg("row %zu: %s", i, error->message);
    }
    assert_int_equal(g_rmdir(dir), 0);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_last_qemu_counts)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
