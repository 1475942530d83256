/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "cib-read.h"
#include "fence-devices.h"
#include "internal.h"

/* stonith_admin lists devices as items. */
static bool
lists_nothing(const char *xml)
{
    g_autoptr(xmlDoc) doc = NULL;

    return qm__walk_parse(xml, "fence devices", &doc, NULL) &&
           qm__cib_next(xmlDocGetRootElement(doc), NULL, "item") == NULL;
}

bool
qm__lacks_fence_device(const char *node, int64_t deadline)
{
    const char *argv[] = {"stonith_admin", "--output-as=xml", "--list", node,
                          NULL};
    g_autofree char *out = NULL;
    int code;

    return qm__tool_run(argv, NULL, deadline, &code, &out, NULL, NULL) &&
           (code != 0 || lists_nothing(out));
}

char *
qm__sbd_header(const char *device, int64_t deadline)
{
    const char *argv[] = {"sbd", "-d", device, "dump", NULL};
    g_autofree char *out = NULL;
    int code;

    if (!qm__tool_run(argv, NULL, deadline, &code, &out, NULL, NULL) ||
        code != 0)
        return NULL;
    return g_steal_pointer(&out);
}
