/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig attach, detach, resize, move-disk and release.
 */
#include "config.h"
#include "base/parse.h"
#include <string.h>
#include "cli.h"
#include "cmd-vm.h"
#include "base/share-files.h"
#include "ops/data/move-disk.h"
#include "ops/unprotect/release-disks.h"
#include "ops/remote/holder.h"
#include "vault/vault-backend.h"

static void
report(const qm_disk_change *r, const char *disk, const char *text,
       cli_output *out)
{
    g_string_append_printf(out->text, "%s: %s\n", r->info.name, text);
    cli_json_vm(out->json, r->info.name, r->info.uuid);
    cli_json_string(out->json, "disk", disk);
    if (r->from != NULL)
        cli_json_string(out->json, "old", r->from);
}

static bool
parse_size(const char *text, uint64_t *ret, GError **error)
{
    return qm__parse_size(text, ret) ||
           qm__fail_usage(error,
                          "\"%s\" is not a size such as 20G, 20480M or bytes",
                          text);
}

/* New storage is an address, or a <disk> in a file.  @ret_element: the latter.
 */
static bool
name_storage(const cli_options *o, const char *address,
             qm_disk_request *request, char **ret_element, GError **error)
{
    g_autoptr(GError) why = NULL;
    gsize length;

    if ((address == NULL) == (o->xml == NULL))
        return qm__fail_usage(
            error,
            "name the new storage by its address or with --xml; see --help");
    if (o->xml != NULL && strcmp(o->xml, "-") == 0) {
        if (!o->op.callbacks->read_input(o->op.opaque, QM_XML_MAX, ret_element,
                                         &length, error))
            return false;
    } else if (o->xml != NULL &&
               !qm__file_load(o->xml, ret_element, NULL, &why)) {
        return qm__fail(error, QM_ERROR_IO, "%s", why->message);
    }
    request->address = address;
    request->element = *ret_element;
    request->format = o->format;
    request->preflight = cli_preflight_flags(o);
    request->force = o->force;
    return true;
}

static bool
run(const cli_options *o, const qm_remote_op *op,
    const qm_disk_request *request, qm_disk_change *ret, GError **error)
{
    return (op == &qm__remote_move_disk ? qm__data_run : qm__remote_run)(
        &o->op, op, request->vm, request, ret, error);
}

bool
cli_attach(const cli_options *o, cli_output *out, GError **error)
{
    qm_disk_request request = {.vm = o->args[0]};
    g_autofree char *text = NULL, *element = NULL;
    g_auto(qm_disk_change) r = {0};

    if (!name_storage(o, o->disk, &request, &element, error) ||
        (o->size != NULL && !parse_size(o->size, &request.size, error)) ||
        !run(o, &qm__remote_attach, &request, &r, error))
        return false;
    text = g_strdup_printf(
        r.off ? "its next start has disk %s" : "disk %s attached", r.attached);
    report(&r, r.attached, text, out);
    return true;
}

bool
cli_detach(const cli_options *o, cli_output *out, GError **error)
{
    const qm_disk_request request = {.vm = o->args[0], .disk = o->args[1]};
    g_autofree char *text = g_strdup_printf("disk %s detached", request.disk);
    g_auto(qm_disk_change) r = {0};

    if (!run(o, &qm__remote_detach, &request, &r, error))
        return false;
    report(&r, request.disk, text, out);
    return true;
}

bool
cli_resize(const cli_options *o, cli_output *out, GError **error)
{
    qm_disk_request request = {.vm = o->args[0], .disk = o->args[1]};
    g_autofree char *text = NULL;
    g_auto(qm_disk_change) r = {0};
    bool relative = o->args[2] != NULL && o->args[2][0] == '+';
    g_autofree char *size = NULL;

    if ((o->args[2] != NULL &&
         !parse_size(o->args[2] + relative, &request.size, error)) ||
        !run(o, relative ? &qm__remote_grow : &qm__remote_resize, &request, &r,
             error))
        return false;
    size = qm__bytes(r.size > 0 ? r.size : request.size);
    text = g_strdup_printf("disk %s %s %s", request.disk,
                           r.size > 0 ? "now has" : "has grown by", size);
    report(&r, request.disk, text, out);
    return true;
}

bool
cli_move_disk(const cli_options *o, cli_output *out, GError **error)
{
    qm_disk_request request = {.vm = o->args[0], .disk = o->args[1]};
    g_autofree char *text = NULL, *element = NULL;
    g_auto(qm_disk_change) r = {0};

    if (!name_storage(o, o->args[2], &request, &element, error) ||
        !run(o, &qm__remote_move_disk, &request, &r, error))
        return false;
    text = g_strdup_printf(
        "disk %s moved; the old one is kept, and this VM no longer uses it: %s",
        request.disk, r.from);
    report(&r, request.disk, text, out);
    return true;
}

bool
cli_cancel_disk_move(const cli_options *o, cli_output *out, GError **error)
{
    const qm_disk_request request = {.vm = o->args[0]};
    g_auto(qm_disk_change) r = {0};
    g_autoptr(GError) why = NULL;

    if (run(o, &qm__remote_cancel_disk_move, &request, &r, &why)) {
        report(&r, NULL, "the move of its disk is cancelled", out);
        return true;
    }
    if (r.moving)
        g_propagate_error(error, g_steal_pointer(&why));
    return false;
}

bool
cli_release(const cli_options *o, cli_output *out, GError **error)
{
    const qm_release_request request = {.vm = o->args[0]};
    qm_release_result r;

    if (!qm__remote_run(&o->op, &qm__remote_release, request.vm, &request, &r,
                        error))
        return false;
    report(&(qm_disk_change){.info = r.info}, NULL,
           "its LUNs are not reserved until its next start", out);
    return true;
}
