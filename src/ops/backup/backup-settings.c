/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "backup-settings.h"
#include <string.h>
#include "base/share-files.h"
#include "base/uuid-text.h"
#include "ops/resource/resource-plan.h"
#include "pacemaker/cib.h"
#include "pacemaker/simulate/simulation.h"
#include "base/xml-query.h"

#define FILE_MAX (4 << 20)
#define MARKS    "quickmig-restoring"

/* The disks' backup is complete without them. */
void
qm__settings_store(const qm_session *s, const char *dir)
{
    g_autofree char *path = g_build_filename(dir, QM_SETTINGS_FILE, NULL);
    const char *resource = s->local.target->resource;
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_cib) cib = NULL;
    g_autofree char *xml = NULL;

    if (resource != NULL && qm__op_cib(s->ctx, &cib, &why) &&
        qm__cib_primitive(cib, resource) != NULL)
        xml = qm__settings_export(cib, qm__cib_primitive(cib, resource),
                                  qm__constraint_is_generated);
    qm__settings_keep_secret(
        &xml, qm__config_given(s->local.target->config, "image_secret"));
    if (xml != NULL ? !qm__file_write(path, xml, strlen(xml), &why)
                    : why != NULL)
        qm__op_warn(s->ctx, "%s: its cluster settings were not backed up: %s",
                    s->name, why->message);
}

char *
qm__settings_load(const qm_op_context *ctx, const char *dir)
{
    g_autofree char *path = g_build_filename(dir, QM_SETTINGS_FILE, NULL);
    g_autoptr(GBytes) data = NULL;
    g_autoptr(GError) why = NULL;
    char *xml = NULL;

    if (!qm__file_read(path, FILE_MAX, &data, &why) ||
        !qm__settings_rename(g_bytes_get_data(data, NULL), &(qm_renames){0},
                             &xml, &why))
        qm__op_warn(ctx, "%s gets the default parameters: %s",
                    strrchr(dir, '/') + 1, why->message);
    return xml;
}

char *
qm__settings_secret(const qm_backup_point *point)
{
    g_autofree char *dir = g_path_get_dirname(point->dir);
    g_autofree char *path = g_build_filename(dir, QM_SETTINGS_FILE, NULL);
    g_autoptr(GBytes) data = NULL;

    return qm__file_read(path, FILE_MAX, &data, NULL)
               ? qm__xml_query(g_bytes_get_data(data, NULL),
                               QM_SETTINGS_VALUE("image_secret"))
               : NULL;
}

static char *
mark_of(const uint8_t *uuid)
{
    return g_strconcat(MARKS "-", QM_UUID_TEXT(uuid), NULL);
}

bool
qm__settings_expect(const qm_op_context *ctx, const uint8_t *uuid,
                    GError **error)
{
    g_autofree char *mark = mark_of(uuid);
    g_autoptr(qm_draft) draft = NULL;

    if (!qm__draft_load(qm__op_deadline(ctx), NULL, &draft, error))
        return false;
    qm__draft_set_property(draft, MARKS, mark, "true");
    return qm__draft_commit(draft, error);
}

bool
qm__settings_are_expected(const qm_cib *cib, const uint8_t *uuid)
{
    g_autofree char *mark = mark_of(uuid);

    return qm__cib_flag(cib, mark, false);
}

/* A running VM may be tied to this one, which is off. */
static bool
add_constraints(const qm_op_context *ctx, const qm_cib *cib, const char *xml,
                qm_draft *draft, GError **error)
{
    g_autoptr(qm_draft) trial = qm__draft_new(cib);
    g_autoptr(qm_simulation) sim = NULL;

    qm__settings_constrain(trial, xml, cib);
    if (!qm__draft_changed(trial))
        return true;
    if (!qm__simulation_new(cib, &sim, error))
        return false;
    qm__settings_constrain(qm__simulation_edit(sim), xml, cib);
    if (!qm__simulation_run(sim, error))
        return false;
    QM_EACH_IN (const qm_effect, e, qm__simulation_effects(sim)) {
        g_autofree char *text = qm__effect_text(e);

        if (e->kind != QM_EFFECT_START && e->kind != QM_EFFECT_MIGRATE) {
            qm__op_warn(ctx, "leaving out constraints, because %s", text);
            return true;
        }
    }
    qm__settings_constrain(draft, xml, cib);
    return true;
}

bool
qm__settings_restore(const qm_op_context *ctx, const uint8_t *uuid,
                     const char *resource, const char *xml, GError **error)
{
    g_autofree char *mark = mark_of(uuid);
    g_autoptr(qm_draft) draft = NULL;
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *vm;

    if (!qm__draft_load(qm__op_deadline(ctx), &cib, &draft, error))
        return false;
    vm = qm__cib_primitive(cib, resource);
    if (vm == NULL || !qm__cib_is_stopped(cib, vm))
        return qm__refuse(error, "%s must be stopped to get its parameters",
                          resource);
    qm__draft_set_property(draft, MARKS, mark, NULL);
    if (xml != NULL)
        qm__settings_apply(draft, xml, vm);
    return (xml == NULL || add_constraints(ctx, cib, xml, draft, error)) &&
           qm__draft_commit(draft, error);
}
