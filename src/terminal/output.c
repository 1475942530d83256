/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Tables, units and JSON.  What is read from a vault was written by another
 * program: nothing in it may reach the terminal as anything but text.
 */
#include "config.h"
#include <string.h>
#include <quickmig/error.h>
#include "base/uuid-text.h"
#include "ops/lookup/vault-access.h"
#include "output.h"

#define GAP 2 /* spaces between columns */

cli_output
cli_output_new(void)
{
    return (cli_output){g_string_new(NULL), cli_json_new()};
}

void
cli_output_clear(cli_output *out)
{
    g_string_free(out->text, TRUE);
    g_object_unref(out->json);
}

struct cli_table {
    GPtrArray *rows; /* GStrv; the first is the header, when there is one */
    GArray *right;   /* bool, a column */
};

cli_table *
cli_table_new(const char *header)
{
    cli_table *t = g_new0(cli_table, 1);
    GStrv titles;

    t->rows = g_ptr_array_new_with_free_func((GDestroyNotify) g_strfreev);
    t->right = g_array_new(FALSE, TRUE, sizeof(bool));
    if (header == NULL)
        return t;
    titles = g_strsplit(header, "|", -1);
    for (char **p = titles; *p != NULL; p++) {
        bool right = **p == '>';

        if (right)
            memmove(*p, *p + 1, strlen(*p));
        g_array_append_val(t->right, right);
    }
    g_ptr_array_add(t->rows, titles);
    return t;
}

void
cli_table_free(cli_table *t)
{
    if (t == NULL)
        return;
    g_ptr_array_unref(t->rows);
    g_array_unref(t->right);
    g_free(t);
}

static char *
clean(const char *text)
{
    char *valid = g_utf8_make_valid(text, -1);
    GString *out = g_string_new(NULL);

    for (const char *p = valid; *p != '\0'; p = g_utf8_next_char(p)) {
        gunichar c = g_utf8_get_char(p);

        g_string_append_unichar(out, g_unichar_isprint(c) ? c : '?');
    }
    g_free(valid);
    return g_string_free(out, FALSE);
}

void
cli_table_row(cli_table *t, ...)
{
    GPtrArray *cells = g_ptr_array_new();
    const char *cell;
    va_list ap;

    va_start(ap, t);
    while ((cell = va_arg(ap, const char *)) != NULL)
        g_ptr_array_add(cells, clean(cell));
    va_end(ap);
    g_ptr_array_add(cells, NULL);
    g_ptr_array_add(t->rows, g_ptr_array_free(cells, FALSE));
}

void
cli_table_printf(cli_table *t, const char *name, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list ap;

    va_start(ap, format);
    text = g_strdup_vprintf(format, ap);
    va_end(ap);
    if (name != NULL)
        cli_table_row(t, name, text, NULL);
    else
        cli_table_row(t, text, NULL);
}

/* Columns that a terminal gives to it: two to a CJK letter, none to an accent
 * that goes on the letter before. */
static glong
text_width(const char *text)
{
    glong width = 0;

    for (; *text != '\0'; text = g_utf8_next_char(text)) {
        gunichar c = g_utf8_get_char(text);

        if (!g_unichar_iszerowidth(c))
            width += g_unichar_iswide(c) ? 2 : 1;
    }
    return width;
}

static glong
column_width(const cli_table *t, unsigned column)
{
    glong width = 0;

    for (guint i = 0; i < t->rows->len; i++) {
        GStrv row = t->rows->pdata[i];

        if (column < g_strv_length(row))
            width = MAX(width, text_width(row[column]));
    }
    return width;
}

/* Names tend to differ at either end, so the middle is left out. */
static void
shorten(char **cell, glong width)
{
    g_autofree char *whole = g_strdup(*cell);
    glong length = g_utf8_strlen(whole, -1);

    for (glong keep = MIN(length, width);
         keep >= 0 && text_width(*cell) > width; keep--) {
        g_autofree char *head = g_utf8_substring(whole, 0, keep - keep / 2);

        g_free(*cell);
        *cell = g_strconcat(head, "~",
                            g_utf8_offset_to_pointer(whole, length - keep / 2),
                            NULL);
    }
}

void
cli_table_fit(cli_table *t, unsigned width)
{
    unsigned n = t->rows->len > 0 ? g_strv_length(t->rows->pdata[0]) : 0;
    g_autofree glong *widths = g_new0(glong, n + 1);
    glong excess = -GAP - (glong) width;

    for (unsigned i = 0; i < n; i++) {
        widths[i] = column_width(t, i);
        excess += widths[i] + GAP;
    }
    for (; excess > 0; excess--) {
        unsigned widest = 0;

        for (unsigned i = 1; i < n; i++)
            if (widths[i] >= widths[widest])
                widest = i;
        widths[widest]--;
    }
    for (guint k = 0; k < t->rows->len; k++) {
        GStrv row = t->rows->pdata[k];

        for (unsigned i = 0; i < n && row[i] != NULL; i++)
            shorten(&row[i], widths[i]);
    }
}

static void
wrap_line(const char *line, glong width, GString *out)
{
    g_autofree char *text = clean(line);
    g_auto(GStrv) words = g_strsplit(text, " ", -1);
    int indent = (int) strspn(text, " ") + GAP;
    glong column = 0;

    for (char **word = words; *word != NULL; word++) {
        if (column > indent && column + 1 + text_width(*word) > width) {
            g_string_append_printf(out, "\n%*s", indent, "");
            column = indent;
        } else if (word != words) {
            g_string_append_c(out, ' ');
            column++;
        }
        g_string_append(out, *word);
        column += text_width(*word);
    }
}

void
cli_wrap(const char *text, unsigned width, GString *out)
{
    g_auto(GStrv) lines = g_strsplit(text, "\n", -1);

    for (char **line = lines; *line != NULL; line++) {
        wrap_line(*line, width, out);
        if (line[1] != NULL)
            g_string_append_c(out, '\n');
    }
}

static void
print_row(const cli_table *t, GStrv row, const glong *width, GString *out)
{
    unsigned n = g_strv_length(row);

    for (unsigned i = 0; i < n; i++) {
        glong pad = width[i] - text_width(row[i]);
        bool right = i < t->right->len && g_array_index(t->right, bool, i);

        if (right)
            g_string_append_printf(out, "%*s", (int) pad, "");
        g_string_append(out, row[i]);
        if (i + 1 < n)
            g_string_append_printf(out, "%*s", (int) (right ? 0 : pad) + GAP,
                                   "");
    }
    while (out->len > 0 && out->str[out->len - 1] == ' ')
        g_string_truncate(out, out->len - 1);
    g_string_append_c(out, '\n');
}

void
cli_table_print(const cli_table *t, GString *out)
{
    g_autoptr(GArray) width = g_array_new(FALSE, FALSE, sizeof(glong));
    unsigned columns = 0;

    for (guint i = 0; i < t->rows->len; i++)
        columns = MAX(columns, g_strv_length(t->rows->pdata[i]));
    for (unsigned i = 0; i < columns; i++) {
        glong w = column_width(t, i);

        g_array_append_val(width, w);
    }
    for (guint i = 0; i < t->rows->len; i++)
        print_row(t, t->rows->pdata[i], (const glong *) (void *) width->data,
                  out);
}

JsonBuilder *
cli_json_new(void)
{
    return json_builder_begin_object(json_builder_new());
}

void
cli_json_finish(JsonBuilder *b, GString *out)
{
    g_autoptr(JsonNode) root =
        json_builder_get_root(json_builder_end_object(b));

    if (json_object_get_size(json_node_get_object(root)) > 0)
        cli_json_print(b, g_string_truncate(out, 0));
}

void
cli_json_finish_line(JsonBuilder *b, GString *out)
{
    g_autofree char *line = cli_json_line(json_builder_end_object(b));

    g_string_append_printf(out, "%s\n", line);
}

void
cli_json_array(JsonBuilder *b, const char *key)
{
    json_builder_begin_array(json_builder_set_member_name(b, key));
}

void
cli_json_object(JsonBuilder *b, const char *key)
{
    json_builder_begin_object(json_builder_set_member_name(b, key));
}

/* True: the caller adds the value. */
static bool
begin_member(JsonBuilder *b, const char *key, bool known)
{
    json_builder_set_member_name(b, key);
    if (!known)
        json_builder_add_null_value(b);
    return known;
}

void
cli_json_string(JsonBuilder *b, const char *key, const char *value)
{
    g_autofree char *valid =
        value != NULL ? g_utf8_make_valid(value, -1) : NULL;

    if (begin_member(b, key, valid != NULL))
        json_builder_add_string_value(b, valid);
}

void
cli_json_number(JsonBuilder *b, const char *key, uint64_t value)
{
    cli_json_number_if(b, key, true,
                       (int64_t) MIN(value, (uint64_t) INT64_MAX));
}

void
cli_json_bool(JsonBuilder *b, const char *key, bool value)
{
    cli_json_bool_if(b, key, true, value);
}

void
cli_json_number_if(JsonBuilder *b, const char *key, bool known, int64_t value)
{
    if (begin_member(b, key, known))
        json_builder_add_int_value(b, value);
}

void
cli_json_bool_if(JsonBuilder *b, const char *key, bool known, bool value)
{
    if (begin_member(b, key, known))
        json_builder_add_boolean_value(b, value);
}

void
cli_json_list(JsonBuilder *b, const char *key, char *const *list)
{
    cli_json_array(b, key);
    for (; list != NULL && *list != NULL; list++)
        json_builder_add_string_value(b, *list);
    json_builder_end_array(b);
}

void
cli_json_names(JsonBuilder *b, const char *key, const GPtrArray *names)
{
    cli_json_array(b, key);
    for (guint i = 0; i < names->len; i++)
        json_builder_add_string_value(b, names->pdata[i]);
    json_builder_end_array(b);
}

void
cli_json_time(JsonBuilder *b, const char *key, int64_t time_us)
{
    g_autofree char *key_us = g_strconcat(key, "_us", NULL);
    g_autoptr(GDateTime) t = g_date_time_new_from_unix_utc(time_us / 1000000);
    g_autofree char *seconds =
        t != NULL ? g_date_time_format(t, "%Y-%m-%dT%H:%M:%S") : NULL;
    g_autofree char *text =
        seconds == NULL || time_us <= 0
            ? NULL
            : g_strdup_printf("%s.%06dZ", seconds, (int) (time_us % 1000000));

    cli_json_string(b, key, text);
    cli_json_number(b, key_us, time_us > 0 ? (uint64_t) time_us : 0);
}

void
cli_json_uuid(JsonBuilder *b, const char *key, const uint8_t *uuid)
{
    cli_json_string(b, key, QM_UUID_TEXT(uuid));
}

void
cli_json_vm(JsonBuilder *b, const char *name, const uint8_t *uuid)
{
    cli_json_string(b, "vm", name);
    cli_json_uuid(b, "uuid", uuid);
}

static const char *
node_name(const qm_node *node)
{
    return node->id != 0 ? node->name : NULL;
}

void
cli_json_record(JsonBuilder *b, const qm_record *record)
{
    cli_json_string(b, "state", qm_state_name(record->state));
    cli_json_bool(b, "paused", record->suspended);
    cli_json_string(b, "owner",
                    qm__has_owner(record) ? node_name(&record->owner) : NULL);
    cli_json_string(b, "last_owner", node_name(&record->owner));
    cli_json_number(b, "last_owner_id", record->owner.id);
    cli_json_string(b, "target", node_name(&record->target));
    cli_json_number(b, "generation", record->generation);
    cli_json_number(b, "sequence", record->sequence);
    cli_json_number(b, "image_id", record->image_id);
    cli_json_number(b, "image_length", record->image_length);
    cli_json_number(b, "failed_restores", record->failed_restores);
    cli_json_time(b, "since", record->time_us);
    cli_json_string(b, "cause", record->cause);
}

const char *
cli_error_code(const GError *error)
{
    if (error->domain == QM_USAGE_ERROR)
        return "usage";
    return error->domain == QM_ERROR ? qm_error_name(error->code) : "io";
}

void
cli_json_error(JsonBuilder *b, const char *key, const GError *error)
{
    if (!cli_json_object_if(b, key, error != NULL))
        return;
    cli_json_string(b, "code", cli_error_code(error));
    cli_json_string(b, "message", error->message);
    json_builder_end_object(b);
}

void
cli_json_print(JsonBuilder *b, GString *out)
{
    g_autoptr(JsonNode) root = json_builder_get_root(b);
    g_autofree char *text = json_to_string(root, TRUE);

    g_string_append(out, text);
    g_string_append_c(out, '\n');
}

char *
cli_json_line(JsonBuilder *b)
{
    g_autoptr(JsonNode) root = json_builder_get_root(b);

    return json_to_string(root, FALSE);
}
