/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include <glib.h>
#include <uuid/uuid.h>
#include "plain.h"
#include "reason.h"

#define GAP " ... "

/* Of "2026-12-21T08:03:57.123456Z " at the start of @text; 0: none. */
static size_t
timestamp_length(const char *text)
{
    static const char shape[] = "0000-00-00T00:00:00.000000Z ";

    for (size_t i = 0; shape[i] != '\0'; i++)
        if (shape[i] == '0' ? !g_ascii_isdigit(text[i]) : text[i] != shape[i])
            return 0;
    return strlen(shape);
}

char *
qm__reason_tidy(const char *text, const uint8_t *uuid, const char *name)
{
    char domain[sizeof "domain " + UUID_STR_LEN] = "domain ";
    GString *out = g_string_new(NULL);

    if (uuid != NULL)
        uuid_unparse_lower(uuid, domain + strlen(domain));
    while (*text != '\0') {
        size_t timestamp = timestamp_length(text);

        if (timestamp > 0) {
            text += timestamp;
        } else if (uuid != NULL && strncmp(text, domain, strlen(domain)) == 0) {
            g_string_append_printf(out, "VM %s", name);
            text += strlen(domain);
        } else {
            g_string_append_c(out, *text++);
        }
    }
    return qm__one_line(g_string_free(out, FALSE));
}

static gboolean
is_inside_character(const char *at)
{
    return (*at & 0xc0) == 0x80;
}

char *
qm__reason_fit(const char *text, size_t max)
{
    size_t length = strlen(text), head = max / 4;
    const char *tail, *space;

    if (length <= max)
        return g_strdup(text);
    space = g_strrstr_len(text, (gssize) head + 1, " ");
    if (space != NULL)
        head = (size_t) (space - text);
    while (head > 0 && is_inside_character(text + head))
        head--;
    tail = text + length - (max - head - strlen(GAP));
    /* Rather a part of a long path than nothing of it. */
    space = memchr(tail - 1, ' ', max / 4);
    if (space != NULL)
        tail = space + 1;
    while (is_inside_character(tail))
        tail++;
    return g_strdup_printf("%.*s" GAP "%s", (int) head, text, tail);
}
