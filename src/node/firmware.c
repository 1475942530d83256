/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * UEFI variables and a TPM's state change seldom, and when they do, the vault
 * shall have them before this host dies.  The daemon looks at the files of its
 * VMs once a second, which costs it one stat() each and, other than a watch,
 * misses no file that is replaced, or made later.  What is due is stored by a
 * process of its own.  Without quickmigd the monitors do it.
 */
#include "config.h"
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <uuid/uuid.h>
#include "base/fail.h"
#include "base/log.h"
#include "engine/firmware/firmware.h"
#include "node.h"

#define LOOK_S     1
#define PAUSE_MIN  5  /* looks between two processes */
#define PAUSE_MAX  60 /* after failures */
#define AT_MOST_MS 30000
#define LOOKS      6 /* at a file that is being written to */
#define LOOK_AGAIN (500 * QM_MS)

/* --- which ones are due? -------------------------------------------------- */

static bool
is_due(const uint8_t *uuid)
{
    qm_fw_note note;
    bool due = qm__fw_note_read(uuid, &note) && qm__fw_note_is_due(&note);

    qm__fw_note_clear(&note);
    return due;
}

/* Calls @each for every VM that is; stops when it says false. */
static void
each_due(bool (*each)(const uint8_t *uuid, void *opaque), void *opaque)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), "vm", NULL);
    g_autoptr(GDir) dir = g_dir_open(path, 0, NULL);
    const char *name;
    bool more = true;

    while (more && dir != NULL && (name = g_dir_read_name(dir)) != NULL) {
        uuid_t uuid;

        if (uuid_parse(name, uuid) == 0 && is_due(uuid))
            more = each(uuid, opaque);
    }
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
        g_usleep(LOOK_AGAIN);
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
    each_due(keep_one, &failed);
    return failed ? EXIT_FAILURE : EXIT_SUCCESS;
}

/* --- the daemon ----------------------------------------------------------- */

static struct {
    int wait;  /* looks until the next may begin */
    int pause; /* after this one */
} now = {.pause = PAUSE_MIN};

static void
on_end(int code, void *unused)
{
    now.pause = code == 0 ? PAUSE_MIN : MIN(2 * now.pause, PAUSE_MAX);
    now.wait = now.pause;
}

static bool
begin(const uint8_t *uuid, void *opaque)
{
    if (qm__role_spawn(QM_ROLE_FIRMWARE, &(qm_role_order){.ended = on_end}) ==
        0)
        now.wait = PAUSE_MAX;
    return false; /* it does all of them */
}

static gboolean
look(gpointer data)
{
    if (now.wait > 0)
        now.wait--;
    else if (qm__role_count(QM_ROLE_FIRMWARE) == 0)
        each_due(begin, NULL);
    return G_SOURCE_CONTINUE;
}

void
qm__firmware_keep(void)
{
    (void) g_timeout_add_seconds(LOOK_S, look, NULL);
}
