/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_TERMINAL_OUTPUT_H
#define QM_TERMINAL_OUTPUT_H

/*
 * What people and programs read: aligned tables and JSON, and the units in
 * both.
 */
#include <stdint.h>
#include <json-glib/json-glib.h>
#include <quickmig/record.h>
#include "base/units.h"

/* A command's result.  With --json the document replaces the text, unless it
 * has no members.  So a command may fill in both. */
typedef struct {
    GString *text;
    JsonBuilder *json; /* its outer object is open */
} cli_output;

cli_output cli_output_new(void);
void cli_output_clear(cli_output *out);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(cli_output, cli_output_clear)

/* --- tables --- */

typedef struct cli_table cli_table;

/*
 * @header: titles separated by '|', NULL: none.  A title that begins with '>'
 * (not printed) aligns its column to the right.
 */
cli_table *cli_table_new(const char *header);
/* One row; ends with NULL.  Missing cells are empty.  Control characters are
 * shown as '?': a cell never breaks the table or the terminal. */
void cli_table_row(cli_table *t, ...) G_GNUC_NULL_TERMINATED;
/* A row of @name (NULL: none) and one formatted cell. */
void cli_table_printf(cli_table *t, const char *name, const char *format, ...)
    G_GNUC_PRINTF(3, 4);
/* Shortens the widest columns until the table fits into @width. */
void cli_table_fit(cli_table *t, unsigned width);
void cli_table_print(const cli_table *t, GString *out);
void cli_table_free(cli_table *t);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(cli_table, cli_table_free)

/* Appends @text, and breaks lines that are longer than @width at spaces. */
void cli_wrap(const char *text, unsigned width, GString *out);

/* --- JSON --- */

/* A document whose outer object is open. */
JsonBuilder *cli_json_new(void);
/* Closes that object.  If it has members, the document replaces @out. */
void cli_json_finish(JsonBuilder *b, GString *out);
/* Closes that object, and appends the document as one line. */
void cli_json_finish_line(JsonBuilder *b, GString *out);

/* These open the member @key; the caller closes it. */
void cli_json_array(JsonBuilder *b, const char *key);
void cli_json_object(JsonBuilder *b, const char *key);
/* Unless it is @known, the member is null.  Returns @known; a macro, so that
 * analyzers see that. */
#define cli_json_object_if(b, key, known)                                      \
    ((known) ? (cli_json_object(b, key), true)                                 \
             : (cli_json_string(b, key, NULL), false))

void cli_json_string(JsonBuilder *b, const char *key, const char *value);
void cli_json_number(JsonBuilder *b, const char *key, uint64_t value);
void cli_json_bool(JsonBuilder *b, const char *key, bool value);
/* Null unless the value is @known. */
void
cli_json_number_if(JsonBuilder *b, const char *key, bool known, int64_t value);
void cli_json_bool_if(JsonBuilder *b, const char *key, bool known, bool value);
/* Arrays of strings; @list may be NULL. */
void cli_json_list(JsonBuilder *b, const char *key, char *const *list);
void cli_json_names(JsonBuilder *b, const char *key, const GPtrArray *names);
/* Adds KEY (RFC 3339, UTC) and KEY_us (since 1970). */
void cli_json_time(JsonBuilder *b, const char *key, int64_t time_us);
void cli_json_uuid(JsonBuilder *b, const char *key, const uint8_t *uuid);
/* Adds "vm" and "uuid". */
void cli_json_vm(JsonBuilder *b, const char *name, const uint8_t *uuid);
/* The record's fields, as members of the object that is open. */
void cli_json_record(JsonBuilder *b, const qm_record *record);
/* {"code": …, "message": …}; null when @error is NULL. */
void cli_json_error(JsonBuilder *b, const char *key, const GError *error);
/* Prints a complete document. */
void cli_json_print(JsonBuilder *b, GString *out);
/* The same in one line; the caller frees. */
char *cli_json_line(JsonBuilder *b);

/* The code's name of @error, "usage" for the command line's. */
const char *cli_error_code(const GError *error);

#endif
