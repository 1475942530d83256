/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's AppArmor profile has a deny rule for writes to each backing file.
 * For a merge, libvirt appends a rule that allows them, but a deny rule always
 * wins.  Removing it grants nothing by itself, and libvirt writes it again when
 * it regenerates the profile.
 */
#include "config.h"
#include "confinement.h"
#include "base/fail.h"
#include "base/proc.h"
#include "base/runtime.h"
#include "base/share.h"
#include "base/uuid-text.h"
#include "base/xml-query.h"

char *
qm__qemu_directory(const char *name)
{
    g_autofree char *status =
        qm__read_text(QM_LIBVIRT_STATUS_DIR "/%s.xml", name);

    return qm__xml_query(status, "/domstatus/libDir/@path");
}

bool
qm__apparmor_unblock(const uint8_t *uuid, const char *path, GError **error)
{
    g_autofree char *file = g_strdup_printf(
        "/etc/apparmor.d/libvirt/libvirt-%s.files", QM_UUID_TEXT(uuid));
    g_autofree char *real = qm__path_resolve(path);
    g_autofree char *rule =
        g_strdup_printf("  deny \"%s\" w,\n", real != NULL ? real : path);
    g_autoptr(GString) rules = NULL;
    g_autoptr(GError) why = NULL;
    g_autofree char *text = NULL;

    if (!g_file_get_contents(file, &text, NULL, NULL))
        return true;
    rules = g_string_new(text);
    return g_string_replace(rules, rule, "", 0) == 0 ||
           g_file_set_contents_full(file, rules->str, -1,
                                    G_FILE_SET_CONTENTS_CONSISTENT, 0644,
                                    &why) ||
           qm__fail(error, QM_ERROR_IO,
                    "cannot update the VM's AppArmor profile: %s",
                    why->message);
}
