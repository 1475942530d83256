/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: memory is not resumed over newer disks.  The VM was unmanaged and
 * may have been started by hand.  A LUN that quickmig still reserves has
 * refused all writes; for a file the modification time decides.
 */
#include "config.h"
#include <string.h>
#include <sys/stat.h>
#include "base/share.h"
#include "reprotect.h"
#include "base/timeouts.h"
#include "domain/sources.h"

#define CLOCK_SKEW (5 * QM_S) /* of a file server */

bool
qm__reprotect_read_xml(const qm_op_context *ctx, const qm_url *url,
                       const char *name, const GError *missing, char **ret_xml,
                       GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GError) why = NULL;

    if (qm__vault_open_at(ctx, url->text, 0, &vault, &why) &&
        strcmp(qm_vault_get_info(vault)->name, name) == 0)
        return qm_vault_read_xml(vault, ret_xml, error);
    if (why != NULL && !g_error_matches(why, QM_ERROR, QM_ERROR_UNFORMATTED))
        g_set_error(error, QM_ERROR, why->code, "%s, and its vault: %s",
                    missing->message, why->message);
    else
        g_propagate_error(error, g_error_copy(missing));
    return false;
}

static const qm_disk_check *
check_of(const GPtrArray *checks, const char *target)
{
    QM_EACH_IN (const qm_disk_check, check, checks)
        if (strcmp(check->disk->target, target) == 0)
            return check;
    return NULL;
}

/* Why it may have been written to; NULL: it was not. */
static const char *
touched(const qm_disk *s, const qm_disk_check *check, int64_t saved_us)
{
    struct stat st;

    if (check != NULL)
        return check->held || check->disk->read_only
                   ? NULL
                   : "quickmig does not hold it any more";
    if (!s->local || qm__path_stat(s->source, &st) != 0 || !S_ISREG(st.st_mode))
        return "this cannot be determined";
    return st.st_mtim.tv_sec * QM_S > saved_us + CLOCK_SKEW ? "it was changed"
                                                            : NULL;
}

bool
qm__reprotect_check_disks(const qm_record *record, const char *xml,
                          const GPtrArray *checks, bool force, GError **error)
{
    g_autoptr(GPtrArray) sources = NULL;

    if (!qm__sources_read(xml, &sources, error))
        return false;
    for (guint i = 0; i < sources->len && !force; i++) {
        const qm_disk *s = sources->pdata[i];
        const char *why =
            touched(s, check_of(checks, s->target), record->time_us);

        if (why != NULL)
            return qm__refuse(
                error,
                "the vault has its saved memory, but disk %s may have been "
                "written to since (%s).  If the VM was not started meanwhile: "
                "--force; else discard its memory: quickmig discard",
                s->target, why);
    }
    return true;
}
