/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A domain XML in the encodings that editors and Windows save it in: always the
 * same text in UTF-8, or a message that names the cause.
 */
#include "config.h"
#include <string.h>
#include "domain/domxml-text.h"
#include "unit.h"

#define NAME "<name>M\303\274ller</name>"
#define BODY "<domain>\n" NAME "\n</domain>"

/* What becomes of @text in @encoding, with @mark before it. */
static void
check(const char *text, const char *encoding, const char *mark,
      size_t mark_length, const char *expected)
{
    g_autoptr(GString) data = g_string_new_len(mark, (gssize) mark_length);
    g_autofree char *xml = NULL;
    gsize length;
    g_autofree char *encoded =
        g_convert(text, -1, encoding, "UTF-8", NULL, &length, NULL);

    assert_non_null(encoded);
    g_string_append_len(data, encoded, (gssize) length);
    CHECK_OK(qm__domxml_decode(data->str, data->len, &xml, &err));
    if (strcmp(xml, expected) != 0)
        fail_msg("%s: \"%s\", expected \"%s\"", encoding, xml, expected);
}

static void
every_encoding(void **state)
{
    static const char declared[] = "<?xml version='1.0' encoding='%s'?>" BODY;
    static const char left[] = "<?xml version='1.0'?>" BODY;
    static const char *const names[] = {"ISO-8859-1", "iso-8859-15",
                                        "windows-1252", "UTF-8", "CP850"};

    check(BODY, "UTF-8", "", 0, BODY);
    check(BODY, "UTF-8", "\xef\xbb\xbf", 3, BODY);
    check(BODY, "UTF-16LE", "\xff\xfe", 2, BODY);
    check(BODY, "UTF-16BE", "\xfe\xff", 2, BODY);
    check(BODY, "UTF-16LE", "", 0, BODY);
    check(BODY, "UTF-16BE", "", 0, BODY);
    check(BODY, "UTF-32LE", "\xff\xfe\0\0", 4, BODY);
    check("\r\n " BODY, "UTF-8", "", 0, BODY);
    for (size_t i = 0; i < G_N_ELEMENTS(names); i++) {
        g_autofree char *text = g_strdup_printf(declared, names[i]);

        check(text, names[i], "", 0, left);
        /* Saved again by an editor, which left the declaration. */
        check(text, "UTF-8", "\xef\xbb\xbf", 3, left);
        check(text, "UTF-16LE", "\xff\xfe", 2, left);
    }
    /* Windows' programs say this of their strings, and save UTF-8. */
    check("<?xml version='1.0' encoding='utf-16'?>" BODY, "UTF-8", "", 0, left);
    check("<?xml version=\"1.0\" encoding=\"ISO-8859-1\" standalone=\"yes\"?>"
          "<a encoding='x'/>",
          "ISO-8859-1", "", 0,
          "<?xml version=\"1.0\" standalone=\"yes\"?><a encoding='x'/>");
}

static void
the_cause_is_named(void **state)
{
    static const struct {
        const char *data;
        size_t length;
        const char *says;
    } cases[] = {
        {"<a>\n<b>\374</b></a>", 16, "line 2 is not in UTF-8"},
        {"<?xml version='1.0' encoding='EBCDIC-X'?><a/>", 45, "EBCDIC-X"},
        {"<a>\0</a>", 8, "NUL byte"},
        {"\xff\xfe<\0a\0>", 7, "UTF-16LE"},
    };

    for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
        g_autoptr(GError) error = NULL;
        char *xml = NULL;

        assert_false(
            qm__domxml_decode(cases[i].data, cases[i].length, &xml, &error));
        assert_null(xml);
        if (strstr(error->message, cases[i].says) == NULL)
            fail_msg("expected \"%s\": %s", cases[i].says, error->message);
    }
}

int
main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_encoding),
        cmocka_unit_test(the_cause_is_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
