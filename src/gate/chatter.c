/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A QEMU that connects and leaves in a loop, or a guest that reads a bad block
 * again and again, must not fill the host's /var.
 */
#include "config.h"
#include <stdarg.h>
#include "base/timeouts.h"
#include "chatter.h"

#define MINUTE (60 * QM_S)

static const char *const kinds[CHATTER_COUNT] = {
    [CHATTER_CLIENTS] = "client connections",
    [CHATTER_REFUSED] = "refused connections",
    [CHATTER_FAILED] = "requests that failed",
    [CHATTER_SESSION] = "the session with the target",
};

static void
begin_minute(chatter *c, chatter_kind kind, int64_t now)
{
    if (c->hidden > 0)
        qm__warning("%u more lines about %s were suppressed", c->hidden,
                    kinds[kind]);
    *c = (chatter){.since = now};
}

void
chatter_say(chatter all[CHATTER_COUNT], chatter_kind kind, qm_log_level level,
            const char *format, ...)
{
    chatter *c = &all[kind];
    int64_t now = qm__now();
    g_autofree char *text = NULL;
    va_list args;

    if (now - c->since >= MINUTE)
        begin_minute(c, kind, now);
    if (c->said >= CHATTER_LINES) {
        c->hidden++;
        return;
    }
    c->said++;
    va_start(args, format);
    text = g_strdup_vprintf(format, args);
    va_end(args);
    qm__log(level, "%s", text);
}

void
chatter_flush(chatter all[CHATTER_COUNT])
{
    int64_t now = qm__now();

    for (int kind = 0; kind < CHATTER_COUNT; kind++)
        if (all[kind].hidden > 0 && now - all[kind].since >= MINUTE)
            begin_minute(&all[kind], (chatter_kind) kind, now);
}
