/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Changes images with Ceph's rbd program, as the guest's own Ceph user.  It
 * dies with its caller, so no rollback continues under a guest.
 */
#include "config.h"
#include <locale.h>
#include <string.h>
#include <time.h>
#include "base/fail.h"
#include "base/json-walk.h"
#include "base/spawn.h"
#include "base/strv.h"
#include "disk/images.h"
#include "disk/tool-image.h"
#include "domain/rbd/rbd-source.h"
#include "rbd.h"

#define DESCRIPTION                                                            \
    "quickmig.description." /* a key of the image's metadata                   \
                             */

static void
add_option(GStrv *argv, const char *name, const char *value)
{
    if (value != NULL)
        qm__strv_take(argv, g_strconcat(name, "=", value, NULL));
}

/* @ret_output may be NULL. */
static bool
run(const qm_disk *layer, const qm_disk_host *host, const char *const *words,
    char **ret_output, GError **error)
{
    g_autofree char *program = g_find_program_in_path("rbd"), *said = NULL;
    g_auto(qm_tool_image) image = {0};
    g_auto(qm_rbd_source) s = {0};
    g_auto(GStrv) argv = NULL;
    const char *reason;
    int code;

    if (program == NULL)
        return qm__fail(
            error, QM_ERROR_UNSUPPORTED,
            "rbd is missing on %s: install ceph-common on every node",
            g_get_host_name());
    if (!qm__rbd_source_read(layer, &s, error) ||
        !qm__tool_image_add(&image, layer, host, error))
        return false;
    qm__strv_extend(
        &argv, QM_ARGV("env", "TZ=UTC", program, "--client-mount-timeout=30"));
    add_option(&argv, "--mon-host", s.monitors);
    add_option(&argv, "--id", s.user);
    add_option(&argv, "--conf", s.config);
    add_option(&argv, "--keyfile",
               s.secret != NULL ? image.secret_files[0] : NULL);
    qm__strv_extend(&argv, words);
    if (!qm__spawn_tied((const char *const *) argv, host->deadline, &code,
                        ret_output, &said, error))
        return false;
    reason = strstr(g_strdelimit(g_strchomp(said), "\r\n", ' '), " rbd: ");
    return code == 0 || qm__fail(error, QM_ERROR_IO, "%s: %s", layer->export,
                                 reason != NULL ? reason + 1 : said);
}

static bool
query(const qm_disk *layer, const qm_disk_host *host, const char *subject,
      JsonNode **ret, GError **error)
{
    g_autofree char *text = NULL;

    if (!run(layer, host,
             QM_ARGV(subject, "list", "--format=json", layer->export), &text,
             error))
        return false;
    *ret = json_from_string(*text != '\0' ? text : "{}", NULL);
    return *ret != NULL ||
           qm__fail(error, QM_ERROR_IO, "rbd has printed invalid JSON");
}

static bool
change(const qm_disk *layer, const qm_disk_host *host, qm_image_change what,
       const char *argument, GError **error)
{
    const char *image = layer->export;
    g_autofree char *size = g_strconcat("--size=", argument, "B", NULL);
    g_autofree char *snapshot = g_strconcat(image, "@", argument, NULL);
    const char *const commands[][5] = {
        [QM_IMAGE_CREATE] = {"create", size, image},
        [QM_IMAGE_RESIZE] = {"resize", "--allow-shrink", size, image},
        [QM_IMAGE_RENAME] = {"rename", image, argument},
        [QM_IMAGE_DELETE] = {"remove", image},
        [QM_IMAGE_SNAPSHOT] = {"snap", "create", snapshot},
        [QM_IMAGE_ROLL_BACK] = {"snap", "rollback", snapshot},
        [QM_IMAGE_DELETE_SNAPSHOT] = {"snap", "remove", snapshot},
    };

    return run(layer, host, commands[what], NULL, error);
}

/* 0: unknown. */
static int64_t
parse_time(const char *text)
{
    locale_t plain = newlocale(LC_ALL_MASK, "C", NULL);
    struct tm time = {0};
    bool ok;

    if (plain == NULL)
        return 0;
    ok = strptime_l(text, "%a %b %d %T %Y", &time, plain) != NULL;
    freelocale(plain);
    return ok ? timegm(&time) : 0;
}

static bool
snapshots(const qm_disk *layer, const qm_disk_host *host, GArray **ret,
          GError **error)
{
    g_autoptr(JsonNode) list = NULL;
    JsonNode *entry;

    if (!query(layer, host, "snap", &list, error))
        return false;
    *ret = g_array_new(FALSE, FALSE, sizeof(qm_image_snapshot));
    for (guint i = 0; (entry = qm__json_element(list, i)) != NULL; i++) {
        qm_image_snapshot s = {
            .time_s = parse_time(qm__json_text_of(entry, "timestamp")),
            .size = (uint64_t) qm__json_number_of(entry, "size")};

        if (g_strlcpy(s.name, qm__json_text_of(entry, "name"), sizeof s.name) <
            sizeof s.name)
            g_array_append_val(*ret, s);
    }
    return true;
}

/* As a table of offset, length and type: there may be millions. */
static bool
difference(const qm_disk *layer, const qm_disk_host *host, const char *from,
           const char *to, GArray **ret, GError **error)
{
    g_autoptr(GArray) extents =
        g_array_new(FALSE, FALSE, sizeof(qm_image_extent));
    g_autofree char *text = NULL;
    char *rest;

    if (!run(layer, host,
             QM_ARGV("diff", "--from-snap", from, "--snap", to, layer->export),
             &text, error))
        return false;
    for (char *line = strtok_r(text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        qm_image_extent x;

        if (g_str_has_prefix(line, "Offset"))
            continue;
        x.offset = g_ascii_strtoull(line, &line, 10);
        x.length = g_ascii_strtoull(line, &line, 10);
        if (!g_strv_contains(QM_ARGV("data", "zero"), g_strstrip(line)))
            return qm__fail(error, QM_ERROR_IO,
                            "the output of rbd diff is not understood");
        g_array_append_val(extents, x);
    }
    *ret = g_steal_pointer(&extents);
    return true;
}

/* The space keeps rbd from reading the text as an option. */
static bool
set_description(const qm_disk *layer, const qm_disk_host *host,
                const char *snapshot, const char *text, GError **error)
{
    g_autofree char *key = g_strconcat(DESCRIPTION, snapshot, NULL);
    g_autofree char *value = text != NULL ? g_strconcat(" ", text, NULL) : NULL;

    return run(layer, host,
               QM_ARGV("image-meta", text != NULL ? "set" : "remove",
                       layer->export, key, value),
               NULL, error);
}

static void
add_description(JsonObject *all, const char *key, JsonNode *value, void *list)
{
    const char *text =
        JSON_NODE_HOLDS_VALUE(value) ? json_node_get_string(value) : NULL;

    if (g_str_has_prefix(key, DESCRIPTION) && text != NULL)
        add_option(list, key + strlen(DESCRIPTION), text + (*text == ' '));
}

static bool
descriptions(const qm_disk *layer, const qm_disk_host *host, GStrv *list,
             GError **error)
{
    g_autoptr(JsonNode) all = NULL;

    if (!query(layer, host, "image-meta", &all, error))
        return false;
    if (JSON_NODE_HOLDS_OBJECT(all))
        json_object_foreach_member(json_node_get_object(all), add_description,
                                   list);
    return true;
}

const qm_image_ops qm__rbd_images = {
    .in_pool = qm__rbd_disk_in,
    .beside = qm__rbd_disk_beside,
    .change = change,
    .snapshots = snapshots,
    .difference = difference,
    .set_description = set_description,
    .descriptions = descriptions,
};
