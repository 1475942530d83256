/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdio.h>
#include <string.h>
#include "input.h"

static bool
read_stdin(char **ret, gsize *ret_length, GError **error)
{
    g_autoptr(GString) text = g_string_new(NULL);
    char buf[4096];
    size_t n;

    while ((n = fread(buf, 1, sizeof buf, stdin)) > 0) {
        g_string_append_len(text, buf, (gssize) n);
        if (text->len > QM_XML_FILE_MAX)
            break;
    }
    if (ferror(stdin)) {
        g_set_error(error, QM_ERROR, QM_ERROR_IO,
                    "cannot read the domain XML from standard input");
        return false;
    }
    *ret_length = text->len;
    *ret = g_string_free(g_steal_pointer(&text), FALSE);
    return true;
}

bool
cli_load_xml(const char *file, char **ret_xml, qm_domxml **ret_dom,
             GError **error)
{
    g_autofree char *data = NULL;
    gsize length;

    if (strcmp(file, "-") != 0)
        return qm__domain_xml_load(file, ret_xml, ret_dom, error);
    return read_stdin(&data, &length, error) &&
           qm__domain_xml_decode(file, data, length, ret_xml, ret_dom, error);
}

unsigned
cli_preflight_flags(const cli_options *o)
{
    return (o->no_check ? QM_PREFLIGHT_SKIP : 0) |
           (o->allow_unfenced ? QM_PREFLIGHT_UNFENCED : 0);
}
