/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "data-note.h"
#include <string.h>
#include "base/key-file.h"

#define GROUP       "data"
#define KEY(member) QM_KEY(#member, qm_data_note, member, .sparse = true)

static const qm_key keys[] = {
    KEY(holder),
    KEY(held_in),
    KEY(claim),
    KEY(job),
    KEY(job_pid),
    KEY(job_in),
    KEY(rewriting),
    KEY(paused),
    KEY(deleting),
    KEY(journal),
    KEY(bases),
    KEY(tops),
    KEY(kept),
    KEY(backup_us),
    KEY(backup_dir),
    KEY(backup_error),
    KEY(destinations),
    KEY(recovered),
    {0},
};

void
qm__data_note_put(GKeyFile *file, const qm_data_note *note)
{
    qm__keys_put(file, GROUP, keys, note);
}

void
qm__data_note_get(GKeyFile *file, qm_data_note *note)
{
    (void) qm__keys_get(file, GROUP, keys, note); /* none is required */
}

void
qm__data_note_copy(const qm_data_note *from, qm_data_note *to)
{
    g_autoptr(GKeyFile) file = g_key_file_new();

    qm__data_note_put(file, from);
    qm__data_note_clear(to);
    qm__data_note_get(file, to);
}

static char *
text_of(const qm_data_note *note)
{
    g_autoptr(GKeyFile) file = g_key_file_new();

    qm__data_note_put(file, note);
    return g_key_file_to_data(file, NULL, NULL);
}

bool
qm__data_note_same(const qm_data_note *a, const qm_data_note *b)
{
    g_autofree char *one = text_of(a), *other = text_of(b);

    return strcmp(one, other) == 0;
}

void
qm__data_note_clear(qm_data_note *note)
{
    qm__keys_clear(keys, note);
    *note = (qm_data_note){0};
}
