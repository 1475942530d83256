/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * /run/quickmig/vm/UUID/stall holds "GENERATION KIND TEXT".  The next
 * monitor that finds the guest running removes it.
 */
#include "config.h"
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>
#include "base/runtime.h"
#include "health.h"
#include "stall.h"
#include "vm.h"

#define NOTE "stall"

bool
qm__stall_set(const uint8_t *uuid, uint64_t generation, qm_guest_health kind,
              const char *text)
{
    g_autofree char *before = qm__note_read(uuid, NOTE);
    g_autofree char *now =
        g_strdup_printf("%" PRIu64 " %u %.220s", generation, kind, text);

    if (g_strcmp0(before, now) == 0)
        return false;
    (void) qm__note_write(uuid, NOTE, now, NULL); /* the log has it, too */
    return true;
}

/* A guest needs time to catch up, so its health checks get a grace period.
 * Somebody else may have resumed it. */
void
qm__stall_clear(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, NOTE);

    if (unlink(path) != 0)
        return;
    qm__health_record_reset(uuid);
    qm__clock_falls_behind(uuid);
}

qm_guest_health
qm__stall_get(const uint8_t *uuid, uint64_t generation, char **ret_text)
{
    g_autofree char *note = qm__note_read(uuid, NOTE);
    uint64_t noted;
    unsigned kind;
    int text = 0;

    if (note == NULL ||
        sscanf(note, "%" SCNu64 " %u %n", &noted, &kind, &text) != 2 ||
        noted != generation || kind < QM_GUEST_IO_ERROR ||
        kind >= QM_GUEST_HEALTH_COUNT)
        return QM_GUEST_UNKNOWN;
    if (ret_text != NULL)
        *ret_text = g_utf8_make_valid(note + text, -1);
    return (qm_guest_health) kind;
}
