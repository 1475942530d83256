/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include <uuid/uuid.h>
#include "base/key-file.h"
#include "base/runtime.h"
#include "base/uuid-text.h"
#include "domain/domxml.h"
#include "found-guest.h"
#include "virt/vm-define.h"

static char *
path_of(const char *prefix, const char *resource)
{
    g_autofree char *name = g_uri_escape_string(resource, NULL, FALSE);

    return g_strconcat(qm__run_dir(), prefix, name, NULL);
}

bool
qm__found_guest_set(const char *resource, const uint8_t *uuid, GError **error)
{
    g_autofree char *path = path_of("/found/", resource);

    return qm__runtime_prepare(NULL, error) &&
           qm__store_text(path, QM_UUID_TEXT(uuid), error);
}

bool
qm__found_guest_get(const char *resource, uint8_t *ret_uuid)
{
    g_autofree char *path = path_of("/found/", resource), *text = NULL;
    uuid_t unused;

    return g_file_get_contents(path, &text, NULL, NULL) &&
           uuid_parse(text, ret_uuid != NULL ? ret_uuid : unused) == 0;
}

void
qm__found_guest_clear(const char *resource)
{
    g_autofree char *path = path_of("/found/", resource);

    (void) unlink(path); /* there may be none */
}

bool
qm__found_guest_uuid(qm_vm *vm, const char *name, int64_t deadline,
                     uint8_t *ret_uuid)
{
    g_autoptr(qm_secret_text) xml = NULL;
    g_autoptr(qm_domxml) dom = NULL;
    unsigned defined;

    if (!qm__vm_find(vm, name, deadline, &xml, &defined, NULL) ||
        !qm__domxml_parse(xml, &dom, NULL))
        return false;
    memcpy(ret_uuid, dom->uuid, QM_UUID_LEN);
    return true;
}

char *
qm__define_lock_path(const char *resource)
{
    return path_of("/define.lock.", resource);
}
