/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig resize: a disk whose LUN has grown at the storage.
 */
#include "config.h"
#include <string.h>
#include "cli.h"
#include "engine/engine-attach.h"
#include "ops/local-vm.h"
#include "print.h"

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

static bool
resize(qm_local_vm *j, const char *target, uint64_t least, uint64_t *ret_size,
       GError **error)
{
    qm_engine e = {.action = "resize"};
    bool ok;

    if (j->record.state == QM_STATE_OFF)
        return cli_refuse(error,
                          "%s is off: its next start sees the disk as "
                          "large as its LUN is then",
                          j->info.name);
    ok = qm__local_vm_engine(j, &e, error) &&
         qm__engine_resize(&e, target, least, ret_size, error);
    qm__engine_close(&e);
    return ok;
}

bool
cli_resize(const cli_options *o, GString *out, GError **error)
{
    const char *target = o->args[1];
    qm_local_vm j = {.ctx = &o->op};
    uint64_t least = 0, size;
    bool ok;

    if (o->args[2] != NULL && !parse_size(o->args[2], &least, error))
        return false;
    ok = qm__local_vm_open(&j, o->args[0], error) &&
         resize(&j, target, least, &size, error);
    if (ok) {
        g_autofree char *text = g_strdup_printf(
            "the guest sees %" G_GUINT64_FORMAT " bytes of disk %s", size,
            target);

        cli_on_node_report(o, &j, target, text, out);
    }
    qm__local_vm_clear(&j);
    return ok;
}
