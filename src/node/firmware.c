/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * UEFI variables and a TPM's state change seldom, and when they do, the vault
 * shall have them before this host dies.  The daemon watches their directories,
 * and checks the files once a second, which also finds new directories.  What
 * is due is stored by a process of its own.  Without quickmigd the monitors do
 * it.
 */
#include "config.h"
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <glib-unix.h>
#include <uuid/uuid.h>
#include "base/each.h"
#include "base/fail.h"
#include "base/fd.h"
#include "base/mounts.h"
#include "base/log.h"
#include "engine/firmware/firmware.h"
#include "node.h"

#define PAUSE_MIN  5  /* looks for each process, on average */
#define BURST      60 /* processes that need not wait for that */
#define PAUSE_MAX  60 /* after failures */
#define AT_MOST_MS 30000
#define LOOKS      8            /* at a file that is being written to */
#define LOOK_AGAIN (25 * QM_MS) /* doubles each time */

/* --- which ones are due? -------------------------------------------------- */

static bool
is_due(const uint8_t *uuid)
{
    g_auto(qm_fw_note) note = {0};

    return qm__fw_note_read(uuid, &note) && qm__fw_note_is_due(&note);
}

/* Calls @each for every VM on this node; stops when it says false. */
static void
each_vm(bool (*each)(const uint8_t *uuid, void *opaque), void *opaque)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), "vm", NULL);
    uuid_t uuid;

    QM_EACH_FILE (name, path)
        if (uuid_parse(name, uuid) == 0 && !each(uuid, opaque))
            return;
}

/* --- the process ---------------------------------------------------------- */

static void
on_report(void *opaque, const char *step, const char *text)
{
    qm__notice("%s: %s", step, text);
}

/* An action that is under way stores it itself. */
static bool
store(qm_engine *e, const uint8_t *uuid, GError **error)
{
    bool owner;

    if (!qm__engine_try_as_owner(e, &owner, error))
        return false;
    if (!owner)
        return true;
    qm__firmware_watch(e);
    for (int i = 1; i < LOOKS && is_due(uuid); i++) {
        g_usleep((gulong) LOOK_AGAIN << (i - 1));
        qm__firmware_watch(e);
    }
    if (!is_due(uuid))
        return true;
    return qm__fail(error, QM_ERROR_BUSY, "left for later");
}

static bool
keep(const uint8_t *uuid, const char *resource, int64_t began, GError **error)
{
    g_autoptr(qm_config) config = NULL;
    g_autoptr(qm_engine) e = NULL;

    if (!qm__cluster_config(resource, began + AT_MOST_MS * QM_MS, &config,
                            error))
        return false;
    e = qm__engine_new(&(qm_engine_setup){.params = qm__config_params(config),
                                          .action = "firmware",
                                          .resource = resource,
                                          .began = began,
                                          .timeout_ms = AT_MOST_MS,
                                          .report = on_report,
                                          .names_log = true});
    return qm__engine_open(e, error) &&
           (memcmp(qm__engine_uuid(e), uuid, QM_UUID_LEN) != 0 ||
            store(e, uuid, error));
}

static bool
keep_one(const uint8_t *uuid, void *opaque)
{
    bool *failed = opaque;
    g_autoptr(GError) why = NULL;
    g_auto(qm_local) note = {0};

    if (!is_due(uuid))
        return true;
    if (!qm__local_find_vm(uuid, &note)) {
        qm__fw_note_remove(uuid); /* it has left */
        return true;
    }
    if (note.resource != NULL && note.generation != 0 &&
        !keep(uuid, note.resource, qm__now(), &why)) {
        if (!g_error_matches(why, QM_ERROR, QM_ERROR_BUSY) &&
            qm__fw_note_first(uuid))
            qm__warning("%s: its vault does not get its UEFI variables or TPM "
                        "state: %s",
                        note.name, why->message);
        *failed = true;
    }
    return true;
}

int
qm__firmware_main(void)
{
    bool failed = false;

    (void) signal(SIGPIPE, SIG_IGN);
    each_vm(keep_one, &failed);
    return failed ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* --- the daemon ----------------------------------------------------------- */

static struct {
    int wait;   /* looks until the next may begin */
    int pause;  /* after a failure */
    int credit; /* looks; a guest that keeps writing uses it up */
    bool again; /* a file has changed while the process ran */
    int watch;  /* inotify; -1: none */
} now = {.pause = PAUSE_MIN, .credit = BURST * PAUSE_MIN};

static void store_due(void);

static void
on_end(int code, void *unused)
{
    now.pause = code == 0 ? PAUSE_MIN : MIN(2 * now.pause, PAUSE_MAX);
    now.wait = code == 0 ? 0 : now.pause;
    if (now.again)
        store_due();
}

static bool
begin(const uint8_t *uuid, void *opaque)
{
    if (!is_due(uuid))
        return true;
    now.credit -= PAUSE_MIN;
    if (qm__role_spawn(QM_ROLE_FIRMWARE, &(qm_role_order){.ended = on_end}) ==
        0)
        now.wait = PAUSE_MAX;
    return false; /* it does all of them */
}

static void
store_due(void)
{
    if (now.wait > 0 || now.credit < PAUSE_MIN ||
        qm__role_count(QM_ROLE_FIRMWARE) > 0)
        return;
    now.again = false;
    each_vm(begin, NULL);
}

static gboolean
on_change(int fd, GIOCondition condition, gpointer data)
{
    now.again |= qm__inotify_drain(fd);
    store_due();
    return G_SOURCE_CONTINUE;
}

/* swtpm replaces its file.  A file server may hang. */
static bool
add_watches(const uint8_t *uuid, void *opaque)
{
    g_auto(qm_fw_note) note = {0};

    (void) qm__fw_note_read(uuid, &note); /* else it has no paths */
    for (int i = 0; i < QM_FW_ITEMS; i++) {
        const char *path = note.items[i].path;
        g_autofree char *dir = path != NULL ? g_path_get_dirname(path) : NULL;
        g_autoptr(qm_mount) remote = dir != NULL ? qm__remote_mount(dir) : NULL;

        if (dir != NULL && remote == NULL) /* else the next look finds it */
            (void) inotify_add_watch(now.watch, dir, IN_MODIFY | IN_MOVED_TO);
    }
    return true;
}

void
qm__firmware_poll(void)
{
    now.credit = MIN(now.credit + 1, BURST * PAUSE_MIN);
    now.wait = MAX(now.wait - 1, 0);
    each_vm(add_watches, NULL);
    store_due();
}

void
qm__firmware_keep(void)
{
    now.watch = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (now.watch >= 0)
        (void) g_unix_fd_add(now.watch, G_IO_IN, on_change, NULL);
}
