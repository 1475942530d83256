/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What the file marks counts: first how it begins, since editors that save a
 * file in another encoding leave its declaration as it was, then the
 * declaration.  Nothing is guessed from the characters.
 */
#include "config.h"
#include <string.h>
#include "domxml-internal.h"
#include "domxml-text.h"

#define DECLARATION "<?xml"
#define ENCODING    "\\s+encoding\\s*=\\s*(?:\"([^\"]*)\"|'([^']*)')"

/* How a file can begin.  Without a mark it begins with its '<'. */
static const struct {
    const char *bytes;
    size_t length, skip;
    const char *encoding;
} marks[] = {
    {"\xff\xfe\0\0", 4, 4, "UTF-32LE"}, {"\0\0\xfe\xff", 4, 4, "UTF-32BE"},
    {"\xef\xbb\xbf", 3, 3, "UTF-8"},    {"\xff\xfe", 2, 2, "UTF-16LE"},
    {"\xfe\xff", 2, 2, "UTF-16BE"},     {"<\0", 2, 0, "UTF-16LE"},
    {"\0<", 2, 0, "UTF-16BE"},
};

static const char *
find_mark(const char *data, size_t length, size_t *ret_skip)
{
    for (size_t i = 0; i < G_N_ELEMENTS(marks); i++)
        if (length >= marks[i].length &&
            memcmp(data, marks[i].bytes, marks[i].length) == 0) {
            *ret_skip = marks[i].skip;
            return marks[i].encoding;
        }
    *ret_skip = 0;
    return NULL;
}

/* Cuts "encoding=…" out of the declaration.  NULL: there is none.  Bytes above
 * ASCII do not matter there. */
static char *
take_declared(char *text)
{
    g_autoptr(GRegex) regex = g_regex_new(ENCODING, G_REGEX_RAW, 0, NULL);
    g_autoptr(GMatchInfo) match = NULL;
    const char *end = strstr(text, "?>");
    char *name;
    int from, to;

    if (!g_str_has_prefix(text, DECLARATION) || end == NULL ||
        !g_regex_match_full(regex, text, end - text, 0, 0, &match, NULL) ||
        !g_match_info_fetch_pos(match, 0, &from, &to))
        return NULL;
    name = g_match_info_fetch(match, 1);
    if (name == NULL || *name == '\0') {
        g_free(name);
        name = g_match_info_fetch(match, 2);
    }
    memmove(text + from, text + to, strlen(text + to) + 1);
    return name;
}

static bool
convert(const char *data, size_t length, const char *encoding, char **ret,
        GError **error)
{
    g_autoptr(GError) why = NULL;
    g_autofree char *text = NULL;
    gsize written = 0;

    text = g_convert(data, (gssize) length, "UTF-8", encoding, NULL, &written,
                     &why);
    if (text == NULL)
        return qm__domxml_invalid(
            error,
            "it declares the encoding %s, which is wrong or "
            "unsupported (%s): save it as UTF-8",
            encoding, why->message);
    if (strlen(text) != written)
        return qm__domxml_invalid(error, "it contains a NUL byte");
    *ret = g_steal_pointer(&text);
    return true;
}

/* A text whose declaration can be read byte by byte is in none of these:
 * programs write what their strings are in, and save them in UTF-8. */
static bool
is_wide(const char *encoding)
{
    static const char *const names[] = {"UTF-16", "UTF-32", "UCS-",
                                        "ISO-10646"};

    for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
        if (g_ascii_strncasecmp(encoding, names[i], strlen(names[i])) == 0)
            return true;
    return false;
}

static bool
check_utf8(const char *text, GError **error)
{
    const char *at;
    unsigned line = 1;

    if (g_utf8_validate(text, -1, &at))
        return true;
    for (const char *p = text; p < at; p++)
        line += *p == '\n';
    return qm__domxml_invalid(
        error,
        "line %u is not in UTF-8: save it as UTF-8, or declare its encoding in "
        "the first line: <?xml version='1.0' encoding='ISO-8859-1'?>",
        line);
}

bool
qm__domxml_decode(const char *data, size_t length, char **ret_xml,
                  GError **error)
{
    size_t skip;
    const char *mark = find_mark(data, length, &skip);
    g_autofree char *text = NULL, *declared = NULL;

    if (mark != NULL && strcmp(mark, "UTF-8") != 0) {
        if (!convert(data + skip, length - skip, mark, &text, error))
            return false;
    } else {
        text = g_strndup(data + skip, length - skip);
        if (strlen(text) != length - skip)
            return qm__domxml_invalid(error, "it contains a NUL byte");
    }
    g_strchug(text); /* a declaration has to stand first */
    declared = take_declared(text);
    if (mark == NULL && declared != NULL &&
        g_ascii_strcasecmp(declared, "UTF-8") != 0 && !is_wide(declared)) {
        char *decoded;

        if (!convert(text, strlen(text), declared, &decoded, error))
            return false;
        g_free(text);
        text = decoded;
    }
    if (!check_utf8(text, error))
        return false;
    *ret_xml = g_steal_pointer(&text);
    return true;
}

bool
qm__xml_check_size(size_t length, GError **error)
{
    return length <= QM_XML_MAX ||
           qm__fail(error, QM_ERROR_UNSUPPORTED,
                    "its domain XML has %zu KiB, and the limit is %d KiB "
                    "(remove metadata with virsh)",
                    (length + 1023) / 1024, QM_XML_MAX / 1024);
}
