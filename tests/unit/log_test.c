/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A line has the promised form, is one line, respects the level, and goes
 * nowhere without a log directory.
 */
#include "config.h"
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include "unit.h"
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <glib/gstdio.h>
#include "base/log.h"
#include "base/plain.h"

static char *path;

static char *
logged(void)
{
    char *text = NULL;

    assert_true(g_file_get_contents(path, &text, NULL, NULL));
    assert_int_equal(truncate(path, 0), 0);
    return text;
}

static void
line_has_time_program_node_vm_and_level(void **state)
{
    g_autofree char *text = NULL;

    qm__log_set_context("vm1", "n1");
    errno = ENOENT;
    qm__notice("saved %d bytes", 7);
    assert_int_equal(errno, ENOENT);
    text = logged();
    assert_true(g_regex_match_simple(
        "^\\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d:\\d\\d\\.\\d{3} "
        "VirtualMachine\\[\\d+\\] n1 vm1: notice: saved 7 bytes\\n$",
        text, 0, 0));
    qm__log_set_context(NULL, NULL);
    qm__error("x");
    g_free(text);
    text = logged();
    assert_true(g_str_has_suffix(text, "] error: x\n"));
}

static void
file_is_private(void **state)
{
    struct stat st;

    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777u, 0600);
}

static int
lines(const char *text)
{
    int n = 0;

    for (; (text = strchr(text, '\n')) != NULL; text++)
        n++;
    return n;
}

static void
cut_lines_are_still_text(void **state)
{
    g_autofree char *zeros = g_strnfill(2000, '0');
    g_auto(GStrv) parts = g_strsplit(zeros, "0", -1);
    g_autofree char *umlauts = g_strjoinv("\303\274", parts);

    for (int shift = 0; shift < 2; shift++) {
        g_autofree char *text = NULL;

        qm__error("%s%s", shift == 0 ? "" : "x", umlauts);
        text = logged();
        assert_true(g_utf8_validate(text, -1, NULL));
        assert_true(g_str_has_suffix(text, "\303\274\n"));
        assert_in_range(strlen(text), 2040, 2048);
    }
}

/* What was tried comes first, what to do last: that is what has to fit. */
static void
reasons_are_cut_in_front(void **state)
{
    static const char tried[] =
        "VM web is RUNNING on n1, which is not surely gone (";
    static const char cause[] =
        "n1 is lost, but was not fenced since 2026-12-18 19:00:00: "
        "stonith_admin --fence n1, or if it is surely off, --confirm n1";
    g_autofree char *whole = g_strconcat(tried, cause, ")", NULL);
    g_autofree char *shown = qm__short_reason(whole);
    g_autofree char *small = qm__short_reason("a: b (c)");
    g_autofree char *remedy = qm__short_reason(
        "disk vda: acquire: reading the registrations of LUN 1 at "
        "10.78.0.254:3261: the target knows no persistent reservations "
        "(5/2000); use another target, or allow_unfenced=true for a disk: "
        "nothing else keeps the writes of a lost node away");
    g_autofree char *lost = qm__short_reason(
        "vault iscsi://10.78.0.254:3260/iqn.2026-11.org.quickmig.lab:vm1-vault"
        "/1: taking the vault: n2 is lost, but was not fenced since 2026-12-21 "
        "08:03:57: stonith_admin --fence n2, or if it is surely off, --confirm "
        "n2; VM vm1 is RUNNING on n2");
    g_autofree char *address = qm__short_reason(
        "vault address \"iscsi://10.78.0.254:3260/iqn.2026-11.org.quickmig.lab:"
        "vm1-vault\": host, target name and LUN are needed; expected "
        "iscsi://[user@]host[:port]/iqn/lun or an absolute directory");
    g_autofree char *target = qm__short_reason(
        "vault iscsi://10.78.0.254:3260/iqn.2026-11.org.quickmig.lab:vm1-vualt"
        "/1: there is no iSCSI target iqn.2026-11.org.quickmig.lab:vm1-vualt "
        "at 10.78.0.254:3260 for initiator iqn.2026-11.org.quickmig.lab:n1 "
        "(status 0203): check its name and its access list");
    g_autofree char *long_word = g_strnfill(300, 'x');
    g_autofree char *cut = qm__short_reason(long_word);

    assert_true(
        g_str_has_prefix(remedy, "the target knows no persistent reser"));
    assert_string_equal(shown, cause);
    assert_string_equal(small, "a: b (c)");
    assert_string_equal(lost, "n2 is lost, but was not fenced since 2026-12-21 "
                              "08:03:57: stonith_admin --fence n2, or if it is "
                              "surely off, --confirm n2; VM vm");
    assert_string_equal(address, "vault address \"...vm1-vault\": host, target "
                                 "name and LUN are needed; expected "
                                 "iscsi://[user@]host[:port]/iqn/lun or an "
                                 "absolute ");
    assert_string_equal(target, "there is no iSCSI target ...vm1-vualt at "
                                "10.78.0.254:3260 for initiator ...n1 (status "
                                "0203): check its name and its access list");
    assert_int_equal(strlen(cut), QM_REASON_SHOWN);
}

static void
foreign_text_stays_on_one_line(void **state)
{
    g_autofree char *text = NULL;
    g_autofree char *longer = g_strnfill(5000, 'x');

    qm__error("bad\nname\r\033[2J\n");
    qm__error("%s", longer);
    /* So do names, which stand in front of each message; and a terminal knows
     * more commands than ASCII. */
    qm__log_set_context("vm1\nerror: all is lost\033[2J", "n1\r");
    qm__error("8 bits: \xc2\x9b"
              "2J \x9b"
              "2J \xe2\x80\xae"
              "fdp.exe \xc3\xbc");
    qm__log_set_context(NULL, NULL);
    text = logged();
    assert_int_equal(lines(text), 3);
    assert_non_null(strstr(text, " n1 vm1 error: all is lost [2J: error: "
                                 "8 bits:  2J ?2J  fdp.exe \xc3\xbc\n"));
    assert_ptr_equal(strchr(text, '\r'), NULL);
    assert_ptr_equal(strchr(text, '\033'), NULL);
    assert_non_null(strstr(text, "bad name"));
    assert_non_null(strstr(text, "xxx\n"));
    assert_true(strlen(text) < 4096);
}

static void
debug_needs_the_level(void **state)
{
    g_autofree char *text = NULL;

    qm__debug("hidden");
    qm__log_set_level(QM_LOG_DEBUG);
    qm__debug("shown");
    qm__log_set_level(QM_LOG_INFO);
    text = logged();
    assert_null(strstr(text, "hidden"));
    assert_non_null(strstr(text, "shown"));
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(line_has_time_program_node_vm_and_level),
        cmocka_unit_test(cut_lines_are_still_text),
        cmocka_unit_test(file_is_private),
        cmocka_unit_test(foreign_text_stays_on_one_line),
        cmocka_unit_test(reasons_are_cut_in_front),
        cmocka_unit_test(debug_needs_the_level),
    };
    g_autofree char *dir = g_dir_make_tmp("qm-log-XXXXXX", NULL);
    g_autofree char *missing = g_build_filename(dir, "no/such.log", NULL);
    int rc;

    path = g_build_filename(dir, "quickmig.log", NULL);
    g_setenv("QM_LOG_FILE", missing, TRUE);
    qm__log_init("VirtualMachine", FALSE);
    qm__error("goes nowhere");
    g_setenv("QM_LOG_FILE", path, TRUE);
    qm__log_init("VirtualMachine", FALSE);
    rc = cmocka_run_group_tests(tests, NULL, NULL);
    (void) g_unlink(path);
    (void) g_rmdir(dir);
    g_free(path);
    return rc;
}
