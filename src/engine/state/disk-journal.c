/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <unistd.h>
#include "base/runtime.h"
#include "disk-journal.h"
#include "base/key-file.h"

#define NAME "disk-move"

static const qm_key keys[] = {
    QM_KEY("target", qm_disk_journal, target),
    QM_KEY("before", qm_disk_journal, before),
    QM_KEY("after", qm_disk_journal, after),
    QM_KEY("source", qm_disk_journal, source),
    QM_KEY("alias", qm_disk_journal, alias),
    QM_KEY("created", qm_disk_journal, created),
    QM_KEY("switching", qm_disk_journal, switching),
    QM_KEY("resume", qm_disk_journal, resume),
    {0},
};

qm_disk_journal *
qm__disk_journal_read(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, NAME);
    g_autoptr(qm_disk_journal) j = g_new0(qm_disk_journal, 1);

    return qm__keys_load(path, NAME, keys, j) ? g_steal_pointer(&j) : NULL;
}

bool
qm__disk_journal_write(const uint8_t *uuid, const qm_disk_journal *j,
                       GError **error)
{
    g_autofree char *path = qm__vm_path(uuid, NAME);

    return qm__keys_save(path, NAME, keys, j, error);
}

void
qm__disk_journal_remove(const uint8_t *uuid)
{
    qm__note_remove(uuid, NAME);
}

void
qm__disk_journal_free(qm_disk_journal *j)
{
    if (j == NULL)
        return;
    qm__keys_clear(keys, j);
    g_free(j);
}
