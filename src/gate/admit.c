/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's API tells no process id, and a process' own words (its command
 * line) are what an intruder would change first.  So the notes are read that
 * libvirt keeps for its own restarts: nobody but root can write there.
 */
#include "config.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <uuid/uuid.h>
#include "base/xml-walk.h"
#include "admit.h"

#define SUFFIX ".xml"

/* <domstatus pid='…'> … <domain><uuid>…</uuid> */
static bool
says(const char *text, const char *pid, const uint8_t *uuid)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root, *domain, *node;
    uint8_t found[QM_UUID_LEN];
    xmlChar *id;
    bool same;

    if (!qm__walk_parse(text, "libvirt's status file", &doc, NULL))
        return false;
    root = xmlDocGetRootElement(doc);
    if (!qm__walk_has(root, "pid", pid) ||
        (domain = qm__walk_child(root, "domain")) == NULL ||
        (node = qm__walk_child(domain, "uuid")) == NULL)
        return false;
    id = xmlNodeGetContent(node);
    same = id != NULL && uuid_parse((const char *) id, found) == 0 &&
           memcmp(found, uuid, sizeof found) == 0;
    xmlFree(id);
    return same;
}

static bool
note_says(const char *dir, const char *file, const char *pid,
          const uint8_t *uuid)
{
    g_autofree char *path = g_build_filename(dir, file, NULL);
    g_autofree char *text = NULL;

    return g_file_get_contents(path, &text, NULL, NULL) &&
           strstr(text, pid) != NULL && says(text, pid, uuid);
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

    if (notes == NULL) {
        g_set_error(error, QM_ERROR,
                    g_error_matches(why, G_FILE_ERROR, G_FILE_ERROR_NOENT)
                        ? QM_ERROR_UNSUPPORTED
                        : QM_ERROR_IO,
                    "cannot read libvirt's status files: %s", why->message);
        return false;
    }
    if (strchr(usual, '/') == NULL && note_says(dir, usual, number, uuid))
        return true;
    while ((file = g_dir_read_name(notes)) != NULL)
        if (g_str_has_suffix(file, SUFFIX) &&
            note_says(dir, file, number, uuid))
            return true;
    g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                "process %d is not the QEMU that libvirt has started for this "
                "VM",
                (int) pid);
    return false;
}
