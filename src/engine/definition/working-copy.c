/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <unistd.h>
#include <uuid/uuid.h>
#include "base/runtime.h"
#include "domain/edit/marks.h"
#include "working-copy.h"
#include "base/key-file.h"

#define GROUP "copy"

static const qm_key keys[] = {
    QM_KEY("generation", qm_copy_state, generation),
    QM_KEY("stored", qm_copy_state, stored),
    QM_KEY("wanted", qm_copy_state, wanted),
    QM_KEY("seen", qm_copy_state, seen),
    QM_KEY("claim", qm_copy_state, claim, .sparse = true),
    {0},
};

static char *
state_path(const uint8_t *uuid)
{
    return qm__state_path("working-copies", uuid);
}

/* A damaged file reads as one of no generation. */
bool
qm__copy_state_read(const uint8_t *uuid, qm_copy_state *ret)
{
    g_autofree char *path = state_path(uuid);

    return qm__keys_load(path, GROUP, keys, ret) || access(path, F_OK) == 0;
}

bool
qm__copy_state_write(const uint8_t *uuid, const qm_copy_state *state,
                     GError **error)
{
    g_autofree char *path = state_path(uuid);

    return qm__keys_save(path, GROUP, keys, state, error);
}

void
qm__copy_state_remove(const uint8_t *uuid)
{
    g_autofree char *path = state_path(uuid);

    (void) unlink(path); /* the next probe or stop tries again */
}

void
qm__copy_state_clear(qm_copy_state *state)
{
    qm__keys_clear(keys, state);
}

char *
qm__rejected_path(const uint8_t *uuid)
{
    g_autofree char *stem = qm__state_path("rejected", uuid);

    return g_strconcat(stem, ".xml", NULL);
}

bool
qm__rejected_keep(const uint8_t *uuid, const char *xml, GError **error)
{
    g_autofree char *path = qm__rejected_path(uuid);
    g_autofree char *plain = qm__marks_strip(xml);

    return qm__store_text(path, plain, error);
}
