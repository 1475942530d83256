/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A watermark is kept in a file on the node, and published as a private node
 * attribute.  Writing it to the CIB would abort Pacemaker's transition at every
 * start and stop, and restoring a CIB backup would roll it back as well.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/uuid-text.h"
#include "base/refuse.h"
#include "base/crc32c.h"
#include "engine/definition/disk-sources.h"
#include "watermark.h"
#include "engine/engine-private.h"
#include "base/key-file.h"

#define ATTRIBUTE  "quickmig-watermark-"
#define ATTRD_TIME (5 * QM_S)

/* Ordered by the first three fields.  A recreated vault is above every earlier
 * one, because its image ids start at the current time. */
enum { IMAGE_ID, GENERATION, SEQUENCE, DISKS, FIELDS };

typedef struct {
    uint64_t field[FIELDS]; /* DISKS: checksum of their names; 0: unknown */
} watermark;

static bool
is_below(const watermark *a, const watermark *b)
{
    for (unsigned i = 0; i < DISKS; i++)
        if (a->field[i] != b->field[i])
            return a->field[i] < b->field[i];
    return false;
}

/* Raises @mark to the one in @text, unless that is NULL or malformed. */
static void
raise_to(watermark *mark, const char *text)
{
    g_auto(GStrv) words = g_strsplit(text != NULL ? text : "", ":", -1);
    watermark other;

    for (unsigned i = 0; i < FIELDS; i++)
        if (words[i] == NULL ||
            !g_ascii_string_to_unsigned(words[i], 10, 0, INT64_MAX / 2,
                                        &other.field[i], NULL))
            return;
    if (is_below(mark, &other))
        *mark = other;
}

static watermark
of_record(const qm_record *r)
{
    return (watermark){{r->image_id, r->generation, r->sequence}};
}

static uint64_t
disks_checksum(qm_engine *e)
{
    g_autoptr(GPtrArray) layers = NULL;
    uint64_t sum = 1;

    if (!qm__engine_disks(e, QM_DISKS_BOOT, &layers, NULL))
        return 0;
    QM_EACH_IN (const qm_disk, l, layers)
        if (l->use == QM_USE_EXCLUSIVE)
            sum += qm__crc32c(0, l->name, strlen(l->name));
    return sum;
}

static char *
attribute_name(const qm_engine *e)
{
    return g_strconcat(ATTRIBUTE, QM_UUID_TEXT(qm__engine_uuid(e)), NULL);
}

static char *
file_path(const qm_engine *e)
{
    return qm__state_path("watermarks", qm__engine_uuid(e));
}

/* NULL: none. */
static char *
read_file(const qm_engine *e)
{
    g_autofree char *path = file_path(e);
    char *text = NULL;

    return g_file_get_contents(path, &text, NULL, NULL) ? text : NULL;
}

static int64_t
attrd_deadline(const qm_engine *e)
{
    return MIN(qm__deadline_in(ATTRD_TIME), qm__engine_half(e));
}

static void
publish(qm_engine *e, const char *text, bool outlive_node)
{
    g_autofree char *name = attribute_name(e);
    g_autoptr(GError) why = NULL;

    if (!qm__cluster_share(e->cluster, name, text, outlive_node,
                           attrd_deadline(e), &why))
        qm__engine_report(e, "watermark", "%s", why->message);
}

void
qm__watermark_raise(qm_engine *e)
{
    g_autofree char *path = file_path(e);
    g_autofree char *text = NULL, *old = read_file(e);
    watermark now = of_record(&e->record), before = {{0}};
    g_autoptr(GError) why = NULL;

    raise_to(&before, old);
    if (e->record.owner.id != qm__cluster_self(e->cluster)->id ||
        !is_below(&before, &now))
        return;
    text = g_strdup_printf("%" PRIu64 ":%" PRIu64 ":%" PRIu64 ":%" PRIu64,
                           now.field[IMAGE_ID], now.field[GENERATION],
                           now.field[SEQUENCE], disks_checksum(e));
    if (!qm__store_text(path, text, &why))
        qm__engine_report(e, "watermark", "%s", why->message);
    /* A running VM gets a new one wherever it goes when this node leaves. */
    publish(e, text, e->record.state != QM_STATE_RUNNING);
}

void
qm__watermark_publish(qm_engine *e)
{
    g_autofree char *text = read_file(e);

    if (text != NULL)
        publish(e, text, false);
}

static watermark
highest(qm_engine *e)
{
    g_autofree char *name = attribute_name(e), *own = read_file(e);
    g_autoptr(GList) values = NULL;
    g_autoptr(GHashTable) nodes = NULL;
    g_autoptr(GError) why = NULL;
    watermark mark = {{0}};

    raise_to(&mark, own);
    if (qm__cluster_get_told(name, attrd_deadline(e), &nodes, &why))
        values = g_hash_table_get_values(nodes);
    else
        qm__engine_report(e, "watermark", "%s", why->message);
    for (const GList *v = values; v != NULL; v = v->next)
        raise_to(&mark, v->data);
    return mark;
}

/* Generations and image ids must never be used twice.  With a new image id no
 * release finds the old saved state any more. */
static bool
skip_ahead(qm_engine *e, const watermark *mark, GError **error)
{
    qm_record *r = &e->record;

    g_snprintf(r->cause, sizeof r->cause,
               "the vault was rolled back from generation %" PRIu64
               " to %" PRIu64 ": the disks are newer",
               mark->field[GENERATION], r->generation);
    qm__engine_report(e, "watermark", "%s", r->cause);
    r->image_id = MAX(mark->field[IMAGE_ID] + 1, (uint64_t) g_get_real_time());
    r->generation = MAX(r->generation, mark->field[GENERATION]);
    if (qm__engine_is_saved(e))
        r->failed_restores = e->params.restore_attempts;
    return qm__sources_keep(e, error) &&
           qm__vault_amend(e->vault, qm__cluster_self(e->cluster), r, r->cause,
                           error);
}

bool
qm__watermark_check(qm_engine *e, GError **error)
{
    watermark mark = highest(e), now = of_record(&e->record);

    if (!is_below(&now, &mark))
        return true;
    if (!qm__early_drop(e, error) || !qm__engine_need_xml(e, error))
        return false;
    if (mark.field[DISKS] == 0 || mark.field[DISKS] == disks_checksum(e))
        return skip_ahead(e, &mark, error);
    return qm__refuse(
        error, "the vault was rolled back, and names other disks than the VM "
               "last used; recreate it with the right XML: quickmig vault "
               "create --force");
}
