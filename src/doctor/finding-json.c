/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "finding-json.h"

static void
add_string(JsonBuilder *b, const char *key, const char *value)
{
    g_autofree char *valid =
        value != NULL ? g_utf8_make_valid(value, -1) : NULL;

    json_builder_set_member_name(b, key);
    if (valid != NULL)
        json_builder_add_string_value(b, valid);
    else
        json_builder_add_null_value(b);
}

static void
add_finding(JsonBuilder *b, const cli_finding *f)
{
    json_builder_begin_object(b);
    add_string(b, "check", f->check->name);
    add_string(b, "severity", cli_severity_name(f->severity));
    add_string(b, "subject", f->subject);
    add_string(b, "text", f->text);
    add_string(b, "fix", f->mend);
    if (f->nodes != NULL) {
        json_builder_set_member_name(b, "nodes");
        json_builder_begin_array(b);
        for (guint i = 0; i < f->nodes->len; i++)
            json_builder_add_string_value(b, f->nodes->pdata[i]);
        json_builder_end_array(b);
    }
    json_builder_end_object(b);
}

void
cli_findings_json(JsonBuilder *b, const GPtrArray *findings)
{
    json_builder_begin_array(b);
    for (guint i = 0; i < findings->len; i++)
        add_finding(b, findings->pdata[i]);
    json_builder_end_array(b);
}
