/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* What a check has found. */
#include "config.h"
#include "doctor.h"

const char *
cli_severity_name(cli_severity severity)
{
    static const char *const names[] = {"fine", "info", "warning", "error"};

    return names[severity];
}

void
cli_finding_free(gpointer p)
{
    cli_finding *f = p;

    g_free(f->subject);
    g_free(f->text);
    g_free(f->mend);
    g_clear_pointer(&f->nodes, g_ptr_array_unref);
    g_free(f);
}

void
cli_find(cli_examination *x, cli_severity severity, const char *subject,
         char *text, char *mend)
{
    cli_finding *f = g_new0(cli_finding, 1);

    f->check = x->check;
    f->severity = severity;
    f->subject = g_strdup(subject);
    f->text = text;
    f->mend = mend;
    g_ptr_array_add(x->findings, f);
}

void
cli_find_all(cli_examination *x, const GPtrArray *found)
{
    QM_EACH_IN (const cli_finding, f, found)
        cli_find(x, f->severity, f->subject, g_strdup(f->text),
                 g_strdup(f->mend));
}
