/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "pace.h"
#include "proc.h"
#include <string.h>
#include <glib.h>
#include "timeouts.h"

#define SLACK (200 * QM_MS)
/* A backup program writes its log while the guest is frozen. */
#define UNCOUNTED (UINT64_C(1) << 20)

bool
qm__pace_is_ahead(qm_pace *pace, uint64_t total, int64_t now)
{
    pace->counted = MAX(pace->counted, UNCOUNTED);
    if (pace->rate != 0 && total > pace->counted) {
        double seconds = (double) (total - pace->counted) / (double) pace->rate;

        pace->paid_at = MAX(pace->paid_at, now) + (int64_t) (seconds * QM_S);
        pace->counted = total;
    }
    return pace->paid_at > now + SLACK;
}

uint64_t
qm__bytes_written_by(pid_t pid)
{
    g_autofree char *io = g_strdup_printf("/proc/%d/io", pid);
    g_autofree char *list =
        qm__read_text("/proc/%d/task/%d/children", pid, pid);
    uint64_t bytes = qm__read_labelled(io, "wchar:");

    for (char *at = list;
         at != NULL && (pid = (pid_t) g_ascii_strtoll(at, &at, 10)) > 0;)
        bytes += qm__bytes_written_by(pid);
    return bytes;
}
