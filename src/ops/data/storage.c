/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "storage.h"
#include <inttypes.h>
#include <string.h>
#include "base/json-walk.h"
#include "base/spawn.h"
#include "base/units.h"

static bool
is_raw(const qm_disk *disk)
{
    return disk->format == NULL || strcmp(disk->format, "raw") == 0;
}

const qm_image_ops *
qm__images_of(const qm_disk *disk)
{
    return is_raw(disk) ? qm__disk_type(disk)->images : NULL;
}

/* The guest waits while a snapshot is taken. */
bool
qm__storage_change(qm_session *s, const qm_disk *disk, qm_image_change change,
                   const char *argument, GError **error)
{
    qm_disk_host host = qm__session_host(
        s, change == QM_IMAGE_SNAPSHOT ? QM_STORAGE_CALL : QM_STORAGE_WORK);

    return qm__disk_type(disk)->images->change(disk, &host, change, argument,
                                               error);
}

bool
qm__storage_size(qm_session *s, const qm_disk *disk, uint64_t *ret,
                 GError **error)
{
    qm_disk_host host = qm__session_host(s, QM_STORAGE_CALL);
    g_autoptr(qm_open_disk) open = NULL;
    g_autoptr(GError) why = NULL;

    *ret = qm__disk_open(disk, &host, false, &open, &why) ? open->size : 0;
    return why == NULL ||
           (why->code == QM_ERROR_NOT_FOUND && qm__images_of(disk) != NULL) ||
           qm__propagate(error, &why);
}

/* The bytes that @from takes in the format of @to.  A raw copy has them all. */
static bool
measure(const qm_tool_image *from, const qm_disk *to, uint64_t *ret,
        GError **error)
{
    g_autofree char *text = NULL, *said = NULL;
    g_autoptr(JsonNode) answer = NULL;
    g_auto(GStrv) argv = NULL;
    int code;

    qm__strv_extend(&argv, QM_ARGV("qemu-img", "measure", "-U", "--output=json",
                                   "-O", is_raw(to) ? "raw" : to->format));
    qm__strv_extend(&argv, (const char *const *) from->options);
    qm__strv_append(&argv, from->name);
    if (!qm__spawn((const char *const *) argv,
                   qm__deadline_in(10 * QM_STORAGE_CALL), &code, &text, &said,
                   error))
        return false;
    answer = json_from_string(text, NULL);
    *ret = (uint64_t) qm__json_number_of(answer, "required");
    return *ret > 0 ||
           qm__spawn_failed("qemu-img", "measure a disk", code, said, error);
}

static bool
compare_sizes(qm_session *s, const qm_tool_image *from, const qm_disk *to,
              uint64_t *ret_needed, uint64_t *ret_size, GError **error)
{
    g_autofree char *has = NULL, *needs = NULL;

    if (!is_raw(to) && to->path == NULL)
        return qm__refuse(error, "%s can be written in raw format only",
                          to->source);
    if (!measure(from, to, ret_needed, error) ||
        !qm__storage_size(s, to, ret_size, error))
        return false;
    has = qm__bytes(*ret_size);
    needs = qm__bytes(*ret_needed);
    return qm__images_of(to) != NULL || *ret_size >= *ret_needed ||
           qm__refuse(error, "%s has %s, and disk %s needs %s", to->source, has,
                      to->target, needs);
}

/* qemu-img may lack the driver, or fail to log in. */
bool
qm__storage_check(qm_session *s, const qm_tool_image *from, const qm_disk *to,
                  GError **error)
{
    qm_disk_host host = qm__session_host(s, QM_STORAGE_CALL);
    g_auto(qm_tool_image) image = {0};
    uint64_t needed, size;

    return compare_sizes(s, from, to, &needed, &size, error) &&
           qm__tool_image_add(&image, to, &host, error) &&
           (size == 0 || !is_raw(to) || measure(&image, to, &size, error));
}

/* qemu-img ignores a failure of its last flush, so every write is durable. */
bool
qm__storage_write(qm_session *s, const qm_tool_image *from, const qm_disk *to,
                  GError **error)
{
    g_auto(qm_tool_image) image = {0};
    g_auto(GStrv) options = NULL;
    g_autofree char *bytes = NULL;
    uint64_t needed, size;
    qm_disk_host host;

    if (qm__layer_is_file(to)) {
        qm__session_fills(s, to->path);
        return qm__image_convert(s, to->target, from, QM_ARGV("-O", to->format),
                                 to->path, error);
    }
    g_clear_pointer(&s->filling, g_free);
    if (!compare_sizes(s, from, to, &needed, &size, error))
        return false;
    if (!is_raw(to))
        return qm__image_convert(s, to->target, from,
                                 QM_ARGV("-t", "directsync", "-O", to->format),
                                 to->path, error);
    bytes = g_strdup_printf("%" PRIu64, needed);
    if (qm__images_of(to) != NULL && size != needed &&
        !qm__storage_change(
            s, to, size == 0 ? QM_IMAGE_CREATE : QM_IMAGE_RESIZE, bytes, error))
        return false;
    host = qm__session_host(s, QM_STORAGE_CALL);
    if (!qm__tool_image_add(&image, to, &host, error))
        return false;
    options = g_strdupv(image.options);
    qm__strv_extend(&options,
                    QM_ARGV("-t", "directsync", "-O", "raw", "-n", "-W",
                            size == 0 ? "--target-is-zero" : NULL));
    return qm__image_convert(s, to->target, from, (const char *const *) options,
                             image.name, error) ||
           qm__tool_image_failed(&image, error);
}
