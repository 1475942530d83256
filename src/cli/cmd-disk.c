/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig attach, detach and resize.
 */
#include "config.h"
#include <string.h>
#include "cli.h"
#include "ops/disks.h"

static void
report(const cli_options *o, const qm_disk_change *r, const char *disk,
       const char *text, GString *out)
{
    g_autoptr(JsonBuilder) b = NULL;

    if (!o->json) {
        g_string_append_printf(out, "%s: %s\n", r->info.name, text);
        return;
    }
    b = json_builder_new();
    json_builder_begin_object(b);
    cli_json_string(b, "vm", r->info.name);
    cli_json_uuid(b, "uuid", r->info.uuid);
    cli_json_string(b, "disk", disk);
    json_builder_end_object(b);
    cli_json_print(b, out);
}

bool
cli_attach(const cli_options *o, GString *out, GError **error)
{
    const qm_disk_request request = {.vm = o->args[0],
                                     .disk = o->disk,
                                     .preflight = cli_preflight_flags(o),
                                     .force = o->force};
    qm_disk_change r = {0};
    g_autofree char *text = NULL;

    if (o->disk == NULL) {
        g_set_error(error, QM_USAGE_ERROR, 0,
                    "attach: --disk is missing; see quickmig attach --help");
        return false;
    }
    if (!qm__op_attach(&o->op, &request, &r, error))
        return false;
    text = g_strdup_printf(
        r.off ? "its next start has disk %s" : "disk %s attached", r.attached);
    report(o, &r, r.attached, text, out);
    g_free(r.attached);
    return true;
}

bool
cli_detach(const cli_options *o, GString *out, GError **error)
{
    const qm_disk_request request = {.vm = o->args[0], .disk = o->args[1]};
    g_autofree char *text = g_strdup_printf("disk %s detached", request.disk);
    qm_disk_change r = {0};

    if (!qm__op_detach(&o->op, &request, &r, error))
        return false;
    report(o, &r, request.disk, text, out);
    return true;
}

/* "20G", "20GiB", "20480M", bytes without a unit. */
static bool
parse_size(const char *text, uint64_t *ret, GError **error)
{
    static const char units[] = "KMGT";
    char *end;
    uint64_t n = g_ascii_strtoull(text, &end, 10);
    const char *unit =
        *end != '\0' ? strchr(units, g_ascii_toupper(*end)) : NULL;
    unsigned shift = unit != NULL ? 10 * (unsigned) (unit - units + 1) : 0;

    end += unit != NULL;
    if (g_ascii_isdigit(text[0]) && n > 0 &&
        n <= (uint64_t) INT64_MAX >> shift &&
        (*end == '\0' ||
         (unit != NULL && g_ascii_strcasecmp(end, "iB") == 0))) {
        *ret = n << shift;
        return true;
    }
    g_set_error(error, QM_USAGE_ERROR, 0,
                "resize: \"%s\" is no size: 20G, 20480M or bytes", text);
    return false;
}

bool
cli_resize(const cli_options *o, GString *out, GError **error)
{
    qm_disk_request request = {.vm = o->args[0], .disk = o->args[1]};
    g_autofree char *text = NULL;
    qm_disk_change r = {0};

    if ((o->args[2] != NULL &&
         !parse_size(o->args[2], &request.least, error)) ||
        !qm__op_resize(&o->op, &request, &r, error))
        return false;
    text =
        g_strdup_printf("the guest sees %" G_GUINT64_FORMAT " bytes of disk %s",
                        r.size, request.disk);
    report(o, &r, request.disk, text, out);
    return true;
}
