/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <unistd.h>
#include <uuid/uuid.h>
#include "base/runtime.h"
#include "domain/marks.h"
#include "working-copy.h"

#define GROUP "copy"

static char *
path_in(const char *dir, const uint8_t *uuid, const char *suffix)
{
    char name[UUID_STR_LEN];

    uuid_unparse_lower(uuid, name);
    return g_strdup_printf("%s/%s/%s%s", qm__state_dir(), dir, name, suffix);
}

static char *
state_path(const uint8_t *uuid)
{
    return path_in("working-copies", uuid, "");
}

/* A definition may hold passwords. */
static bool
write_private(const char *path, const char *text, GError **error)
{
    g_autofree char *dir = g_path_get_dirname(path);
    g_autoptr(GError) why = NULL;

    (void) g_mkdir_with_parents(dir, 0700); /* the write reports a failure */
    if (g_file_set_contents_full(path, text, -1, G_FILE_SET_CONTENTS_CONSISTENT,
                                 0600, &why))
        return true;
    g_set_error_literal(error, QM_ERROR, QM_ERROR_IO, why->message);
    return false;
}

/* A damaged file reads as one of no generation. */
bool
qm__copy_state_read(const uint8_t *uuid, qm_copy_state *ret)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autofree char *path = state_path(uuid);

    if (access(path, F_OK) != 0)
        return false;
    (void) g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL);
    ret->generation = g_key_file_get_uint64(file, GROUP, "generation", NULL);
    ret->stored = g_key_file_get_string(file, GROUP, "stored", NULL);
    ret->wanted = g_key_file_get_string(file, GROUP, "wanted", NULL);
    ret->seen = g_key_file_get_string(file, GROUP, "seen", NULL);
    return true;
}

static void
set_text(GKeyFile *file, const char *key, const char *text)
{
    if (text != NULL)
        g_key_file_set_string(file, GROUP, key, text);
}

bool
qm__copy_state_write(const uint8_t *uuid, const qm_copy_state *state,
                     GError **error)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autofree char *path = state_path(uuid), *text = NULL;

    g_key_file_set_uint64(file, GROUP, "generation", state->generation);
    set_text(file, "stored", state->stored);
    set_text(file, "wanted", state->wanted);
    set_text(file, "seen", state->seen);
    text = g_key_file_to_data(file, NULL, NULL);
    return write_private(path, text, error);
}

void
qm__copy_state_remove(const uint8_t *uuid)
{
    g_autofree char *path = state_path(uuid);

    (void) unlink(path); /* the next probe or stop tries again */
}

void
qm__copy_state_clear(qm_copy_state *state)
{
    g_clear_pointer(&state->stored, g_free);
    g_clear_pointer(&state->wanted, g_free);
    g_clear_pointer(&state->seen, g_free);
}

char *
qm__rejected_path(const uint8_t *uuid)
{
    return path_in("rejected", uuid, ".xml");
}

bool
qm__rejected_keep(const uint8_t *uuid, const char *xml, GError **error)
{
    g_autofree char *path = qm__rejected_path(uuid);
    g_autofree char *plain = qm__marks_strip(xml);

    return write_private(path, plain, error);
}
