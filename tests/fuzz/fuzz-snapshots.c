/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A vault's list of snapshots, and the definition in a backup.
 */
#include "config.h"
#include "fuzz.h"
#include "domain/edit/identity.h"
#include "domain/snapshots.h"

void
fuzz_snapshots(const uint8_t *data, size_t size)
{
    g_autofree char *text =
        g_strndup(size > 0 ? (const char *) data : "", size);
    g_auto(GStrv) list = g_strsplit(text, "\n", 8), texts = NULL;
    g_autoptr(GPtrArray) all = qm__snapshots_parse(list);
    g_autoptr(qm_disk) base = qm__layer_at("/0", "vda", QM_USE_BACKING);

    g_free(qm__identity_renew(text, "new"));
    (void) qm__snapshots_relink(all, "/1", base);
    if (all->len > 0)
        qm__snapshots_remove(all, all->pdata[0]);
    texts = qm__snapshots_texts(all);
    FUZZ_CHECK(g_strv_length(texts) == all->len);
}
