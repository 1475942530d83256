/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>
#include "base/timeouts.h"
#include "terminal/interrupt.h"
#include "terminal/output.h"
#include "tell.h"

#define SHOW_EVERY (500 * QM_MS)

static volatile sig_atomic_t interrupted;

static const struct {
    const char *name, *text;
} phases[] = {
    [SEND_PHASE_CHECK] = {"check", "checking both hosts"},
    [SEND_PHASE_DISKS] = {"disks", "copying disks: the VM runs"},
    [SEND_PHASE_CHANGES] = {"changes",
                            "copying what it has written: the VM runs"},
    [SEND_PHASE_MEMORY] = {"memory", "copying memory"},
    [SEND_PHASE_PAUSED] = {"paused", "the VM is paused"},
    [SEND_PHASE_MERGE] = {"merge", "the VM runs there: merging its disks"},
    [SEND_PHASE_OFF] = {"off", "copying disks: the VM is off"},
    [SEND_PHASE_LIVE] = {"live", "libvirt migrates it: the VM runs"},
    [SEND_PHASE_CLEAR] = {"clear", "cleaning up"},
};

const char *
send_phase_name(send_phase phase)
{
    return phases[phase].name;
}

/* --- signals ------------------------------------------------------------- */

static void
on_interrupt(int number)
{
    interrupted = number;
}

void
send_mind_signals(void)
{
    struct sigaction action = {.sa_handler = on_interrupt};

    (void) sigaction(SIGINT, &action, NULL);
    (void) sigaction(SIGTERM, &action, NULL);
    /* Or a guest that is paused now would wait for the next command. */
    if (!cli_interrupt_outlives())
        (void) sigaction(SIGHUP, &action, NULL);
    (void) signal(SIGPIPE, SIG_IGN);
}

void
send_forget_signals(void)
{
    interrupted = 0;
}

bool
send_go_on(GError **error)
{
    if (interrupted == 0)
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_CANCELLED, "cancelled");
    return false;
}

/* --- text ---------------------------------------------------------------- */

/* Bytes a second in this phase. */
static uint64_t
rate_of(const send_tell *t)
{
    int64_t us = qm__now() - t->began;

    return us > 0 ? (uint64_t) ((double) t->done * QM_S / (double) us) : 0;
}

static unsigned
percent_of(const send_tell *t)
{
    return t->total > 0
               ? (unsigned) MIN((double) t->done * 100 / (double) t->total, 100)
               : 0;
}

/* 0: not known. */
static uint64_t
left_of(const send_tell *t)
{
    uint64_t rate = rate_of(t);

    return rate > 0 && t->total > t->done ? (t->total - t->done) / rate + 1 : 0;
}

static void
show_text(send_tell *t)
{
    g_autofree char *done = qm__bytes(t->done);
    g_autofree char *total = qm__bytes(t->total);
    g_autofree char *rate =
        qm__speed(t->done, (uint64_t) (qm__now() - t->began));

    if (!isatty(STDERR_FILENO))
        return;
    g_printerr("\r%s: %s", t->vm, phases[t->phase].text);
    if (t->total > 0)
        g_printerr(", %u %% (%s of %s, %s, %" PRIu64 " s left)", percent_of(t),
                   done, total, rate, left_of(t));
    g_printerr("\033[K");
    t->line = true;
}

/* --- JSON ---------------------------------------------------------------- */

static void
show_json(const send_tell *t, const char *text)
{
    g_autoptr(JsonBuilder) b = json_builder_new();
    g_autoptr(JsonNode) root = NULL;
    g_autofree char *line = NULL;

    json_builder_begin_object(b);
    cli_json_string(b, "vm", t->vm);
    cli_json_string(b, "phase", send_phase_name(t->phase));
    cli_json_string(b, "text", text);
    cli_json_number(b, "bytes", t->done);
    cli_json_number(b, "total", t->total);
    cli_json_number(b, "percent", percent_of(t));
    cli_json_number(b, "rate", rate_of(t));
    cli_json_number(b, "left_s", left_of(t));
    json_builder_end_object(b);
    root = json_builder_get_root(b);
    line = json_to_string(root, FALSE);
    (void) puts(line);
    (void) fflush(stdout);
}

/* --- both ---------------------------------------------------------------- */

static void
show(send_tell *t)
{
    t->shown = qm__now();
    if (t->json)
        show_json(t, phases[t->phase].text);
    else
        show_text(t);
}

void
send_tell_end(send_tell *t)
{
    if (t->line)
        g_printerr("\n");
    t->line = false;
}

void
send_tell_phase(send_tell *t, send_phase phase, uint64_t total)
{
    send_tell_end(t);
    t->phase = phase;
    t->done = 0;
    t->total = total;
    t->began = qm__now();
    if (!t->json && !isatty(STDERR_FILENO))
        g_printerr("%s: %s\n", t->vm, phases[phase].text);
    show(t);
}

bool
send_tell_bytes(void *opaque, uint64_t bytes, GError **error)
{
    send_tell *t = opaque;

    t->done += bytes;
    t->sent += bytes;
    if (qm__now() - t->shown >= SHOW_EVERY)
        show(t);
    return send_go_on(error);
}

void
send_tell_text(send_tell *t, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list ap;

    va_start(ap, format);
    text = g_strdup_vprintf(format, ap);
    va_end(ap);
    send_tell_end(t);
    if (t->json)
        show_json(t, text);
    else
        g_printerr("%s: %s\n", t->vm, text);
}
