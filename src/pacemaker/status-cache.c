/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * crm_mon reads the whole CIB and evaluates it.  Its output is kept in a file
 * for all processes of the node, together with the CIB's version.
 *
 * Invariant: an entry is used only if crm_mon would say the same now.  The
 * version is read before crm_mon runs, so an entry is never older than that.
 * Nothing is kept that depends on the time or on the fencer.
 */
#include "config.h"
#include <string.h>
#include <glib/gstdio.h>
#include "base/key-file.h"
#include "base/runtime.h"
#include "cib-copy.h"
#include "status-cache.h"

/* Failures expire, and rules may name dates. */
#define TIMELESS                                                               \
    "/cib[not(configuration//date_expression | status/*/transient_attributes/" \
    "*/nvpair[starts-with(@name, 'fail-count-')])]"

static char *
entry_path(bool brief)
{
    return g_build_filename(qm__run_dir(),
                            brief ? "status-brief.xml" : "status.xml", NULL);
}

char *
qm__status_cache_stamp(int64_t deadline)
{
    static const char *const request[] = {"select", "/none", TIMELESS, NULL};
    g_autofree char *root = NULL;

    return qm__cib_copy_ask(request, deadline, &root) &&
                   strstr(root, " num_updates=") != NULL
               ? g_steal_pointer(&root)
               : NULL;
}

char *
qm__status_cache_get(bool brief, const char *stamp)
{
    g_autofree char *path = entry_path(brief), *text = NULL;

    return stamp != NULL && g_file_get_contents(path, &text, NULL, NULL) &&
                   g_str_has_prefix(text, stamp)
               ? g_strdup(text + strlen(stamp))
               : NULL;
}

void
qm__status_cache_put(bool brief, const char *stamp, const char *xml)
{
    g_autofree char *path = entry_path(brief), *text = NULL;

    if (stamp == NULL || strstr(xml, " unclean=\"true\"") != NULL)
        return;
    text = g_strconcat(stamp, xml, NULL);
    (void) qm__store_text(path, text, NULL); /* else crm_mon runs again */
}

void
qm__status_cache_clear(void)
{
    g_autofree char *brief = entry_path(true), *full = entry_path(false);

    (void) g_unlink(brief); /* there may be none */
    (void) g_unlink(full);
}
