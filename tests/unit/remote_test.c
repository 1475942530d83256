/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What carries requests between nodes: sealed messages and field tables.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "hints/seal.h"
#include "ops/remote/fields.h"
#include "unit.h"

static qm_seal *
new_seal(bool caller)
{
    g_autofree char *dir = g_dir_make_tmp("quickmig-seal-XXXXXX", NULL);
    g_autofree char *path = g_build_filename(dir, "key", NULL);
    g_autoptr(qm_seal) again = NULL;
    qm_seal *s = NULL;

    CHECK_OK(qm__seal_new(path, caller, &s, &err));
    CHECK_OK(qm__seal_new(path, caller, &again, &err));
    assert_memory_equal(qm__seal_hello(s)->key, qm__seal_hello(again)->key, 32);
    assert_memory_not_equal(qm__seal_hello(s)->nonce,
                            qm__seal_hello(again)->nonce, 16);
    assert_int_equal(unlink(path) + rmdir(dir), 0);
    return s;
}

static bool
opens(qm_seal *s, GBytes *sealed)
{
    g_autoptr(GBytes) plain = qm__seal_unwrap(s, g_bytes_get_data(sealed, NULL),
                                              g_bytes_get_size(sealed));

    return plain != NULL &&
           memcmp(g_bytes_get_data(plain, NULL), "secret", 6) == 0;
}

static void
only_the_next_message_of_the_other_side_opens(void **state)
{
    g_autoptr(qm_seal) a = new_seal(true), b = new_seal(false),
                       other = new_seal(true);
    g_autoptr(GBytes) first = NULL, second = NULL, foreign = NULL;

    CHECK_OK(qm__seal_meet(a, qm__seal_hello(b), &err));
    CHECK_OK(qm__seal_meet(b, qm__seal_hello(a), &err));
    CHECK_OK(qm__seal_meet(other, qm__seal_hello(b), &err));
    first = qm__seal_wrap(a, "secret", 6);
    second = qm__seal_wrap(a, "secret", 6);
    foreign = qm__seal_wrap(other, "secret", 6);
    assert_null(memmem(g_bytes_get_data(first, NULL), g_bytes_get_size(first),
                       "secret", 6));
    assert_false(opens(b, foreign));
    assert_false(opens(b, second));
    assert_false(opens(a, first));
    assert_true(opens(b, first));
    assert_false(opens(b, first));
    assert_true(opens(b, second));
}

typedef struct {
    char *text;
    GStrv list;
    char name[8];
    uint64_t newer;
} sample;

static void
an_older_node_fails_only_on_members_in_use(void **state)
{
    const qm_field *old =
        QM_FIELDS(QM_FIELD(TEXT, sample, text), QM_FIELD(LIST, sample, list),
                  QM_FIELD(CHARS, sample, name));
    const qm_field *new = QM_FIELDS(
        QM_FIELD(TEXT, sample, text), QM_FIELD(LIST, sample, list),
        QM_FIELD(CHARS, sample, name), QM_FIELD(PLAIN, sample, newer));
    g_auto(GStrv) list = g_strsplit("a,b", ",", -1);
    char text[] = "not UTF-8: \xff";
    sample in = {text, list, "web", 0}, out = {0};
    g_autoptr(GVariant) plain = g_variant_ref_sink(qm__fields_pack(new, &in)),
                        more = NULL;

    CHECK_OK(qm__fields_unpack(old, plain, &out, &err));
    assert_string_equal(out.text, text);
    assert_string_equal(out.list[1], "b");
    assert_string_equal(out.name, "web");
    qm__fields_clear(old, &out);
    in.newer = 1ULL << 40;
    more = g_variant_ref_sink(qm__fields_pack(new, &in));
    CHECK_FAILS(qm__fields_unpack(old, more, &out, &err), QM_ERROR_UNSUPPORTED);
    qm__fields_clear(old, &out);
    CHECK_OK(qm__fields_unpack(new, more, &out, &err));
    assert_true(out.newer == in.newer);
    qm__fields_clear(new, &out);
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_next_message_of_the_other_side_opens),
        cmocka_unit_test(an_older_node_fails_only_on_members_in_use),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
