/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A snapshot's XML holds the domain's twice, so the list is compressed: then
 * each further snapshot takes a few hundred bytes of the vault.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <gio/gio.h>
#include <json-glib/json-glib.h>
#include "base/fail.h"
#include "agent-reply.h"
#include "base/xml-walk.h"
#include "vm-internal.h"
#include "vm-snapshots.h"
#include "base/spawn.h"

#define BETWEEN      "\x1e" /* in no XML */
#define UNPACKED_MAX (64 * 1024 * 1024)

/* --- packing ------------------------------------------------------------- */

/* NULL: @data is damaged. */
static GString *
convert(GConverter *converter, const char *data, gsize length)
{
    g_autoptr(GString) out = g_string_new(NULL);
    GConverterResult result;

    do {
        char buf[16384];
        gsize read, written;

        result = g_converter_convert(converter, data, length, buf, sizeof buf,
                                     G_CONVERTER_INPUT_AT_END, &read, &written,
                                     NULL);
        if (result == G_CONVERTER_ERROR || out->len > UNPACKED_MAX)
            return NULL;
        g_string_append_len(out, buf, (gssize) written);
        data += read;
        length -= read;
    } while (result != G_CONVERTER_FINISHED);
    return g_steal_pointer(&out);
}

static char *
pack(const GString *text)
{
    g_autoptr(GZlibCompressor) zlib =
        g_zlib_compressor_new(G_ZLIB_COMPRESSOR_FORMAT_ZLIB, -1);
    g_autoptr(GString) data = convert(G_CONVERTER(zlib), text->str, text->len);

    if (data == NULL)
        g_error("out of memory");
    return g_base64_encode((const guchar *) data->str, data->len);
}

char *
qm__snapshots_pack(const GPtrArray *snapshots)
{
    g_auto(GStrv) list = qm__snapshots_texts(snapshots);
    g_autofree char *joined = g_strjoinv(BETWEEN, list);
    g_autoptr(GString) text = g_string_new(joined);

    return text->len > 0 ? pack(text) : NULL;
}

GStrv
qm__snapshots_unpack(const char *packed)
{
    g_autoptr(GZlibDecompressor) zlib = NULL;
    g_autoptr(GString) text = NULL;
    g_autofree guchar *data = NULL;
    gsize length;

    if (packed == NULL)
        return g_new0(char *, 1);
    zlib = g_zlib_decompressor_new(G_ZLIB_COMPRESSOR_FORMAT_ZLIB);
    data = g_base64_decode(packed, &length);
    text = convert(G_CONVERTER(zlib), (const char *) data, length);
    return g_strsplit(text != NULL ? text->str : "", BETWEEN, 0);
}

/* --- libvirt's list ------------------------------------------------------ */

static bool
run_list(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autofree virDomainSnapshotPtr *list = NULL;
    g_autoptr(GString) text = g_string_new(NULL);
    bool ok = true;
    int n;

    n = virDomainListAllSnapshots(args->domain, &list,
                                  VIR_DOMAIN_SNAPSHOT_LIST_TOPOLOGICAL);
    if (n < 0)
        return false;
    for (int i = 0; i < n; i++) {
        g_autofree char *xml = virDomainSnapshotGetXMLDesc(
            list[i], VIR_DOMAIN_SNAPSHOT_XML_SECURE);

        if (xml != NULL)
            g_string_append_printf(text, "%s%s%s", text->len > 0 ? BETWEEN : "",
                                   xml,
                                   virDomainSnapshotIsCurrent(list[i], 0) == 1
                                       ? QM_SNAPSHOT_CURRENT
                                       : "");
        else if (ok)
            ok = qm__vm_failed(vm, "listing snapshots", error);
        (void) virDomainSnapshotFree(list[i]);
    }
    if (ok && n > 0)
        args->out = pack(text);
    return ok;
}

bool
qm__vm_snapshots(qm_vm *vm, int64_t deadline, char **ret_packed, GError **error)
{
    static const qm__vm_op op = {"listing snapshots", run_list, QM_CALL_DOMAIN};

    return qm__vm_query(vm, &op, NULL, deadline, ret_packed, NULL, error);
}

static bool
run_know(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    g_autoptr(virDomainSnapshot) snapshot = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *name = NULL;

    if (!qm__walk_parse(args->in, "a snapshot", &doc, error))
        return false;
    name = qm__walk_content(qm__walk_child(xmlDocGetRootElement(doc), "name"));
    if (name != NULL)
        snapshot = virDomainSnapshotLookupByName(args->domain, name, 0);
    if (snapshot == NULL)
        snapshot = virDomainSnapshotCreateXML(
            args->domain, args->in,
            VIR_DOMAIN_SNAPSHOT_CREATE_REDEFINE |
                (strstr(args->in, QM_SNAPSHOT_CURRENT) != NULL
                     ? VIR_DOMAIN_SNAPSHOT_CREATE_CURRENT
                     : 0));
    return snapshot != NULL;
}

bool
qm__vm_know_snapshot(qm_vm *vm, const char *snapshot, int64_t deadline,
                     GError **error)
{
    static const qm__vm_op op = {"defining a snapshot again", run_know,
                                 QM_CALL_DOMAIN};

    return qm__vm_query(vm, &op, snapshot, deadline, NULL, NULL, error);
}

/* Leaves first: libvirtd 9.0 crashes when it deletes a branched tree itself. */
static bool
run_forget(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    static const char what[] = "removing its snapshots' metadata";
    g_autofree virDomainSnapshotPtr *list = NULL;
    bool ok;
    int n;

    n = virDomainListAllSnapshots(args->domain, &list,
                                  VIR_DOMAIN_SNAPSHOT_LIST_TOPOLOGICAL);
    ok = n >= 0 || qm__vm_failed(vm, what, error);
    while (n-- > 0) {
        ok = ok &&
             (virDomainSnapshotDelete(
                  list[n], VIR_DOMAIN_SNAPSHOT_DELETE_METADATA_ONLY) == 0 ||
              qm__vm_failed(vm, what, error));
        (void) virDomainSnapshotFree(list[n]);
    }
    return ok;
}

bool
qm__vm_forget_snapshots(qm_vm *vm, int64_t deadline, GError **error)
{
    static const qm__vm_op op = {"removing its snapshots' metadata", run_forget,
                                 QM_CALL_DOMAIN};

    return qm__vm_call(vm, &op, NULL, deadline, NULL, NULL, error);
}

/* --- QEMU's images ------------------------------------------------------- */

/* @ret: the whole reply, which has a member "return". */
static bool
ask_qemu(qm_vm *vm, const char *command, int64_t deadline, JsonNode **ret,
         GError **error)
{
    static const qm__vm_op op = {"querying its images", qm__vm_run_monitor,
                                 QM_CALL_ONCE};
    g_autoptr(JsonNode) root = NULL;
    g_autofree char *reply = NULL;

    if (!qm__vm_query(vm, &op, command, deadline, &reply, NULL, error))
        return false;
    root = json_from_string(reply, NULL);
    if (qm__json_member(root, "return") != NULL) {
        *ret = g_steal_pointer(&root);
        return true;
    }
    return qm__fail(error, QM_ERROR_IO, "QEMU reports an error: %s",
                    qm__json_text_of(qm__json_member(root, "error"), "desc"));
}

static void
free_bitmap(gpointer data)
{
    qm_bitmap *bitmap = data;

    g_free(bitmap->node);
    g_free(bitmap->name);
    g_free(bitmap);
}

static void
read_node(JsonNode *node, qm_images *images)
{
    JsonNode *image = qm__json_member(node, "image"), *one;
    JsonNode *snapshots = qm__json_member(image, "snapshots");
    JsonNode *bitmaps = qm__json_member(node, "dirty-bitmaps");

    for (guint i = 0; (one = qm__json_element(snapshots, i)) != NULL; i++)
        g_ptr_array_add(images->snapshots,
                        g_strdup(qm__json_text_of(one, "name")));
    for (guint i = 0; (one = qm__json_element(bitmaps, i)) != NULL; i++) {
        qm_bitmap *bitmap = g_new0(qm_bitmap, 1);
        bool broken = qm__json_flag_of(one, "inconsistent");

        bitmap->node = g_strdup(qm__json_text_of(node, "node-name"));
        bitmap->name = g_strdup(qm__json_text_of(one, "name"));
        g_ptr_array_add(broken ? images->broken : images->bitmaps, bitmap);
    }
}

bool
qm__vm_images(qm_vm *vm, int64_t deadline, qm_images *ret, GError **error)
{
    g_autoptr(JsonNode) reply = NULL;
    JsonNode *node;

    if (!ask_qemu(vm,
                  "{\"execute\":\"query-named-block-nodes\","
                  "\"arguments\":{\"flat\":true}}",
                  deadline, &reply, error))
        return false;
    ret->snapshots = g_ptr_array_new_with_free_func(g_free);
    ret->bitmaps = g_ptr_array_new_with_free_func(free_bitmap);
    ret->broken = g_ptr_array_new_with_free_func(free_bitmap);
    for (guint i = 0;
         (node = qm__json_element(qm__json_member(reply, "return"), i)) != NULL;
         i++)
        read_node(node, ret);
    return true;
}

static GStrv
text_members(JsonNode *array, const char *name)
{
    g_autoptr(GStrvBuilder) texts = g_strv_builder_new();
    JsonNode *one;

    for (guint i = 0; (one = qm__json_element(array, i)) != NULL; i++)
        g_strv_builder_add(texts, qm__json_text_of(one, name));
    return g_strv_builder_end(texts);
}

bool
qm__image_inspect(const char *path, const char *format, int64_t deadline,
                  qm_image_facts *ret, GError **error)
{
    const char *const argv[] = {
        "qemu-img", "info", "--output=json",
        "-U",       "-f",   format != NULL ? format : "raw",
        path,       NULL};
    g_autofree char *out = NULL, *said = NULL;
    g_autoptr(JsonNode) root = NULL;
    int code;

    if (!qm__spawn(argv, deadline, &code, &out, &said, error))
        return false;
    if (code != 0 || (root = json_from_string(out, NULL)) == NULL) {
        (void) qm__spawn_failed("qemu-img", "read an image", code, said, error);
        return false;
    }
    ret->snapshots = text_members(qm__json_member(root, "snapshots"), "name");
    ret->snapshot_ids = text_members(qm__json_member(root, "snapshots"), "id");
    ret->bitmaps = text_members(
        qm__json_member(
            qm__json_member(qm__json_member(root, "format-specific"), "data"),
            "bitmaps"),
        "name");
    return true;
}

void
qm__image_facts_clear(qm_image_facts *facts)
{
    g_strfreev(facts->snapshots);
    g_strfreev(facts->snapshot_ids);
    g_strfreev(facts->bitmaps);
}

void
qm__images_clear(qm_images *images)
{
    g_clear_pointer(&images->snapshots, g_ptr_array_unref);
    g_clear_pointer(&images->bitmaps, g_ptr_array_unref);
    g_clear_pointer(&images->broken, g_ptr_array_unref);
}

bool
qm__vm_remove_bitmap(qm_vm *vm, const qm_bitmap *bitmap, int64_t deadline,
                     GError **error)
{
    g_autoptr(JsonNode) reply = NULL;
    JsonObject *arguments = json_object_new();
    g_autofree char *text = NULL;

    json_object_set_string_member(arguments, "node", bitmap->node);
    json_object_set_string_member(arguments, "name", bitmap->name);
    text = qm__qmp_command("block-dirty-bitmap-remove", arguments);
    return ask_qemu(vm, text, deadline, &reply, error);
}
