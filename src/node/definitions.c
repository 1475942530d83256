/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A copy outlives its resource by a week: deleting the resource is a common
 * first reaction to a lost vault.  Not for ever, since it may hold passwords.
 */
#include "config.h"
#include <string.h>
#include <sys/stat.h>
#include "base/each.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "pacemaker/cluster.h"
#include "definitions.h"
#include "survey.h"
#include "vault/definition.h"

#define DAY_S  86400
#define KEEP_S (7 * DAY_S)

/* The file's name comes from this node's copy, never from a message. */
void
qm__definitions_expire(const uint8_t *uuid)
{
    g_autoptr(GPtrArray) all = qm__definitions_of(uuid);

    QM_EACH_IN (const qm_definition, d, all)
        survey_file_expire(survey_dir(), d->resource, ".xml");
}

static bool
is_configured(const GPtrArray *resources, const qm_definition *d)
{
    QM_EACH_IN (const qm_resource, r, resources)
        if (strcmp(r->id, d->resource) == 0 ||
            g_strcmp0(r->vault, d->vault) == 0)
            return true;
    return false;
}

void
qm__definitions_prune(const GPtrArray *resources, const char *dir)
{
    g_autofree char *stamp = g_build_filename(dir, "pruned", NULL);
    int64_t now_s = g_get_real_time() / QM_S;
    g_autoptr(GPtrArray) all = NULL;
    struct stat st;

    if (stat(stamp, &st) == 0 && now_s - st.st_mtime < DAY_S)
        return;
    (void) g_file_set_contents(stamp, "", 0, NULL); /* else at every survey */
    all = qm__definitions();
    QM_EACH_IN (const qm_definition, d, all)
        if (now_s - d->checked_s > KEEP_S && !is_configured(resources, d))
            qm__definition_remove(d);
}
