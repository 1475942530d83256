/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's API tells no process id, and a process' own words (its command
 * line) are what an intruder would change first.  So the notes are read that
 * libvirt keeps for its own restarts: nobody but root can write there.
 */
#include "config.h"
#include <quickmig/error.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <uuid/uuid.h>
#include "base/fail.h"
#include "base/proc.h"
#include "base/xml-query.h"
#include "domain/objects.h"
#include "admit.h"

#define SUFFIX ".xml"

static bool
note_says(const char *dir, const char *file, const char *pid,
          const uint8_t *uuid)
{
    g_autofree char *text = qm__read_text("%s/%s", dir, file);

    return text != NULL && strstr(text, pid) != NULL &&
           qm__status_is_of(text, pid, uuid);
}

/* A libvirt that has changed the format must not keep every guest off its
 * disks. */
static bool
is_unknown_format(const char *dir, const char *file)
{
    g_autofree char *text = qm__read_text("%s/%s", dir, file);
    g_autofree char *uuid = qm__xml_query(text, "/*[@pid]/domain/uuid");

    return text != NULL && uuid == NULL;
}

bool
admit_is_guest(const char *dir, const char *name, const uint8_t *uuid,
               pid_t pid, GError **error)
{
    g_autofree char *usual = g_strconcat(name, SUFFIX, NULL);
    g_autofree char *number = g_strdup_printf("%d", (int) pid);
    g_autoptr(GError) why = NULL;
    g_autoptr(GDir) notes = g_dir_open(dir, 0, &why);
    const char *file;

    if (notes == NULL)
        return qm__fail(error,
                        g_error_matches(why, G_FILE_ERROR, G_FILE_ERROR_NOENT)
                            ? QM_ERROR_UNSUPPORTED
                            : QM_ERROR_IO,
                        "cannot read libvirt's status files: %s", why->message);
    if (strchr(usual, '/') == NULL && note_says(dir, usual, number, uuid))
        return true;
    while ((file = g_dir_read_name(notes)) != NULL)
        if (g_str_has_suffix(file, SUFFIX) &&
            note_says(dir, file, number, uuid))
            return true;
    if (strchr(usual, '/') == NULL && is_unknown_format(dir, usual))
        return qm__fail(error, QM_ERROR_UNSUPPORTED,
                        "libvirt's status file %s has an unknown format",
                        usual);
    return qm__fail(
        error, QM_ERROR_REFUSED,
        "process %d is not the QEMU that libvirt has started for this "
        "VM",
        (int) pid);
}
