/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A request may be carried out much later, when the VM has been restored, or
 * another one has its name and so its path.  So it spares a file that was
 * written since, that is labelled for another VM, or that other nodes share.
 *
 * quickmig-erase-UUID has the time in seconds since 1970, and the two paths,
 * escaped like those of a URI, or "-"; all separated by spaces.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/each.h"
#include "base/fail.h"
#include "base/share.h"
#include "base/uuid-text.h"
#include "firmware-erase.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "virt/state-file.h"
#include "virt/vm.h"

#define ATTRIBUTE "quickmig-erase-"
#define SKEW_S    60 /* between the nodes' clocks */

static bool
is_of_vm(const char *path, const uint8_t *uuid)
{
    qm_run_label label;

    return !qm__state_get_label(path, &label) || label.generation == 0 ||
           memcmp(label.vm, uuid, QM_UUID_LEN) == 0;
}

static bool
delete_file(const char *stem, const char *suffix, GError **error)
{
    g_autofree char *path = g_strconcat(stem, suffix, NULL);

    return qm__path_unlink(path) == 0 || errno == ENOENT ||
           qm__fail(error, QM_ERROR_IO, "cannot delete %s: %m", path);
}

/* Also what a start has set aside, and swtpm's other state files. */
static bool
erase_item(const char *path, const uint8_t *uuid, GError **error)
{
    g_autofree char *stem = NULL;

    if (path == NULL || !is_of_vm(path, uuid))
        return true;
    if (g_str_has_suffix(path, ".permall"))
        stem = g_strndup(path, strlen(path) - strlen("permall"));
    return delete_file(path, ".old", error) &&
           (stem == NULL || (delete_file(stem, "volatilestate", error) &&
                             delete_file(stem, "savestate", error))) &&
           delete_file(path, "", error);
}

bool
qm__firmware_erase(const uint8_t *uuid, const qm_firmware *files,
                   GError **error)
{
    return qm__vm_started(uuid) != 0 ||
           (erase_item(files->nvram, uuid, error) &&
            erase_item(files->tpm, uuid, error));
}

static char *
escape(const char *path)
{
    return path != NULL ? g_uri_escape_string(path, "/", FALSE) : g_strdup("-");
}

bool
qm__firmware_erase_request(const char *node, const uint8_t *uuid,
                           const qm_firmware *files, int64_t deadline,
                           GError **error)
{
    g_autofree char *name = g_strconcat(ATTRIBUTE, QM_UUID_TEXT(uuid), NULL);
    g_autofree char *nvram = escape(files->nvram), *tpm = escape(files->tpm);
    g_autofree char *value = g_strdup_printf(
        "%" G_GINT64_FORMAT " %s %s", g_get_real_time() / QM_S, nvram, tpm);

    return qm__node_set_attribute(node, name, value, deadline, error);
}

/* NULL: the file is to be spared. */
static char *
path_to_erase(const char *word, int64_t requested_s)
{
    g_autofree char *path = g_uri_unescape_string(word, NULL);
    struct stat st;

    if (path == NULL || path[0] != '/' || qm__state_is_shared(path) ||
        (qm__path_stat(path, &st) == 0 && st.st_mtime - SKEW_S > requested_s))
        return NULL;
    return g_steal_pointer(&path);
}

/* An invalid one is only deleted. */
static bool
carry_out(const qm_attr *request, GError **error)
{
    g_auto(GStrv) words = g_strsplit(request->value, " ", -1);
    g_auto(qm_firmware) files = {0};
    uint8_t uuid[QM_UUID_LEN];
    gint64 time_s;

    if (uuid_parse(request->name + strlen(ATTRIBUTE), uuid) != 0 ||
        g_strv_length(words) != 3 ||
        !g_ascii_string_to_signed(words[0], 10, 0, G_MAXINT64, &time_s, NULL))
        return true;
    files.nvram = path_to_erase(words[1], time_s);
    files.tpm = path_to_erase(words[2], time_s);
    return qm__firmware_erase(uuid, &files, error);
}

bool
qm__firmware_erase_is_requested(const qm_cib *cib, const char *node)
{
    const qm_cib_node *n = qm__cib_node(cib, node);

    QM_EACH (a, n != NULL ? n->attributes : NULL)
        if (g_str_has_prefix(a->name, ATTRIBUTE))
            return true;
    return false;
}

bool
qm__firmware_erase_pending(const qm_cib *cib, const char *self,
                           int64_t deadline, GError **error)
{
    g_autoptr(qm_cib) own = NULL;
    const qm_cib_node *node;

    if (cib == NULL && !qm__cib_load_resource("", deadline, &own, error))
        return false;
    node = qm__cib_node(cib != NULL ? cib : own, self);
    QM_EACH (a, node != NULL ? node->attributes : NULL)
        if (g_str_has_prefix(a->name, ATTRIBUTE) &&
            (!carry_out(a, error) ||
             !qm__node_set_attribute(self, a->name, NULL, deadline, error)))
            return false;
    return true;
}
