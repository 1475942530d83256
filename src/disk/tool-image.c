/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "tool-image.h"
#include <unistd.h>
#include "base/fail.h"
#include "base/key-file.h"
#include "base/runtime.h"
#include "base/secret.h"
#include "base/strv.h"
#include "base/url.h"
#include "iscsi/lun-server.h"

static void
add_layer(qm_tool_image *image, const char *format)
{
    JsonObject *layer = json_object_new();

    json_object_set_string_member(layer, "driver",
                                  format != NULL ? format : "raw");
    json_object_set_object_member(layer, "file", json_object_new());
    if (image->top == NULL)
        image->top = layer;
    else
        json_object_set_object_member(image->bottom, "backing", layer);
    image->bottom = layer;
}

void
qm__tool_image_set(qm_tool_image *image, ...)
{
    JsonObject *file = json_object_get_object_member(image->bottom, "file");
    g_autoptr(JsonNode) root =
        json_node_init_object(json_node_alloc(), image->top);
    g_autofree char *text = NULL;
    const char *name, *value;
    va_list pairs;

    va_start(pairs, image);
    while ((name = va_arg(pairs, const char *)) != NULL)
        if ((value = va_arg(pairs, const char *)) != NULL)
            json_object_set_string_member(file, name, value);
    va_end(pairs);
    text = json_to_string(root, FALSE);
    g_free(image->name);
    image->name = g_strconcat("json:", text, NULL);
}

bool
qm__tool_image_set_secret(qm_tool_image *image, const char *option,
                          const qm_disk_host *host, const char *name,
                          GError **error)
{
    g_autofree char *random = g_uuid_string_random();
    g_autofree char *id = g_strconcat("secret-", random, NULL);
    g_autofree char *path = g_build_filename(qm__run_dir(), id, NULL);
    g_autofree char *object = g_strdup_printf(
        "--object=secret,id=%s,file=%s,format=%s", id, path,
        g_str_has_prefix(name, QM_BINARY_SECRET) ? "base64" : "raw");
    g_autoptr(qm_secret_text) value = NULL;

    if (!host->secret(host, name, &value, error) ||
        !qm__runtime_prepare(NULL, error) ||
        !qm__store_text(path, value, error))
        return false;
    qm__strv_append(&image->secret_files, path);
    qm__strv_append(&image->options, object);
    qm__tool_image_set(image, option, id, NULL);
    return true;
}

bool
qm__tool_image_add(qm_tool_image *image, const qm_disk *layer,
                   const qm_disk_host *host, GError **error)
{
    const qm_disk_ops *type = qm__disk_type(layer);

    if (type->describe == NULL)
        return qm__fail(error, QM_ERROR_UNSUPPORTED,
                        "only a running VM can reach %s", layer->source);
    add_layer(image, layer->format);
    return type->describe(layer, host, image, error);
}

void
qm__tool_image_add_file(qm_tool_image *image, const char *path,
                        const char *format)
{
    add_layer(image, format);
    qm__tool_image_set(image, "driver", "file", "filename", path, NULL);
}

void
qm__tool_image_add_export(qm_tool_image *image, const char *socket,
                          const char *export)
{
    add_layer(image, "raw");
    qm__tool_image_set(image, "driver", "nbd", "server.type", "unix",
                       "server.path", socket, "export", export, NULL);
}

void
qm__tool_image_end_chain(qm_tool_image *image)
{
    json_object_set_null_member(image->bottom, "backing");
    qm__tool_image_set(image, NULL); /* updates its name */
}

bool
qm__tool_image_failed(const qm_tool_image *image, GError **error)
{
    for (const GSList *s = image->servers; s != NULL; s = s->next) {
        const GError *why = qm__lun_server_error(s->data);

        if (why != NULL)
            g_prefix_error(error, "%s; ", why->message);
    }
    return false;
}

void
qm__tool_image_clear(qm_tool_image *image)
{
    g_clear_slist(&image->servers, (GDestroyNotify) qm__lun_server_free);
    for (char **path = image->secret_files; path != NULL && *path != NULL;
         path++)
        (void) unlink(*path);
    g_strfreev(image->secret_files);
    g_strfreev(image->options);
    g_free(image->name);
    g_clear_pointer(&image->top, json_object_unref);
}
