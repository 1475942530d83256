/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Fencings that this node has seen.  Pacemaker's own history goes with its
 * daemons, and with "stonith_admin --cleanup"; a VM whose owner was fenced
 * before must start all the same.
 *
 * A note says which boot of a node has ended, and when.  The boot is the one
 * that the node had published last when it was fenced.  So a note proves
 * nothing about a record that the node wrote after it came back, and about an
 * older one no more than the history would.  What is heard of late, when the
 * node may be in its next boot already, is not noted.
 *
 * /var/lib/quickmig/nodes/NAME, a key file: [boot] the boot seen last,
 * [fenced] the boot that was ended last, and the time.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include "base/fail.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "fence-watch.h"
#include "internal.h"

#define BOOT   "boot"
#define FENCED "fenced"
#define ID     "id"
#define TIME   "time_us"

static char *
file_of(const char *node)
{
    g_autofree char *name = g_uri_escape_string(node, NULL, FALSE);

    if (g_str_has_prefix(name, "."))
        *name = '_';
    return g_build_filename(qm__state_dir(), "nodes", name, NULL);
}

/* Pacemaker ignores the case of node names; earlier releases kept it here. */
static char *
path_of(const char *node)
{
    g_autofree char *exact = file_of(node);
    g_autofree char *lower = g_ascii_strdown(node, -1);

    return g_file_test(exact, G_FILE_TEST_EXISTS) ? g_steal_pointer(&exact)
                                                  : file_of(lower);
}

static GKeyFile *
load(const char *node)
{
    g_autofree char *path = path_of(node);
    GKeyFile *file = g_key_file_new();

    /* One that is damaged says nothing, and is written anew. */
    (void) g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, NULL);
    return file;
}

static bool
store(const char *node, GKeyFile *file, GError **error)
{
    g_autofree char *path = path_of(node);
    g_autofree char *dir = g_path_get_dirname(path);
    g_autoptr(GError) why = NULL;
    g_autofree char *text = NULL;
    gsize length;

    text = g_key_file_to_data(file, &length, NULL);
    if (g_mkdir_with_parents(dir, 0700) == 0 &&
        g_file_set_contents_full(path, text, (gssize) length,
                                 G_FILE_SET_CONTENTS_CONSISTENT |
                                     G_FILE_SET_CONTENTS_DURABLE,
                                 0600, &why))
        return true;
    return qm__fail(error, QM_ERROR_IO, "writing %s: %s", path,
                    why != NULL ? why->message : g_strerror(errno));
}

/* @value: "BOOT@TIME", as the node publishes it; may be NULL. */
static bool
is_new_boot(GKeyFile *file, const char *value)
{
    g_autofree char *noted = g_key_file_get_string(file, BOOT, ID, NULL);
    uint8_t boot[QM_UUID_LEN];
    int64_t time_us;

    return value != NULL && qm__boot_value_parse(value, boot, &time_us) &&
           g_strcmp0(noted, value) != 0;
}

bool
qm__cib_has_new_boot(const qm_cib *cib)
{
    QM_EACH (n, cib->states) {
        g_autoptr(GKeyFile) file = load(n->name);

        if (is_new_boot(file,
                        qm__cib_transient(cib, n->name, QM_ATTRIBUTE_BOOT)))
            return true;
    }
    return false;
}

static bool
note_boot(const char *node, const char *value, GError **error)
{
    g_autoptr(GKeyFile) file = load(node);

    if (!is_new_boot(file, value))
        return true;
    g_key_file_set_string(file, BOOT, ID, value);
    return store(node, file, error);
}

bool
qm__cluster_note_boots(int64_t deadline, GError **error)
{
    g_autoptr(GHashTable) boots = NULL;
    GHashTableIter i;
    gpointer node, value;

    if (!qm__attribute_boots(deadline, &boots, error))
        return false;
    g_hash_table_iter_init(&i, boots);
    while (g_hash_table_iter_next(&i, &node, &value))
        if (!note_boot(node, value, error))
            return false;
    return true;
}

char *
qm__noted_boot(const char *node)
{
    g_autoptr(GKeyFile) file = load(node);

    return g_key_file_get_string(file, BOOT, ID, NULL);
}

char *
qm__noted_fenced_boot(const char *node)
{
    g_autoptr(GKeyFile) file = load(node);

    return g_key_file_get_string(file, FENCED, ID, NULL);
}

bool
qm__noted_ends(const char *boot_value, int64_t fenced_us)
{
    uint8_t boot[QM_UUID_LEN];
    int64_t published_us;

    return qm__boot_value_parse(boot_value, boot, &published_us) &&
           published_us + QM_CLOCK_TOLERANCE < fenced_us;
}

bool
qm__same_boot(const char *one_value, const char *other_value)
{
    uint8_t one[QM_UUID_LEN], other[QM_UUID_LEN];
    int64_t unused;

    return qm__boot_value_parse(one_value, one, &unused) &&
           qm__boot_value_parse(other_value, other, &unused) &&
           memcmp(one, other, sizeof one) == 0;
}

bool
qm__cluster_note_fencing(const char *node, int64_t deadline, GError **error)
{
    g_autoptr(GKeyFile) file = load(node);
    g_autofree char *boot = g_key_file_get_string(file, BOOT, ID, NULL);
    qm_fencings history = {0};
    int64_t fenced_us;

    if (boot == NULL)
        return true; /* it never said which: a note would prove nothing */
    /* The history has the exact time, if it has not been cleaned already. */
    (void) qm__fencing_history(node, deadline, &history, NULL);
    fenced_us = history.last_us != 0 ? history.last_us : g_get_real_time();
    if (!qm__noted_ends(boot, fenced_us))
        return true;
    g_key_file_set_string(file, FENCED, ID, boot);
    g_key_file_set_int64(file, FENCED, TIME, fenced_us);
    return store(node, file, error);
}

void
qm__noted_fencing(const char *node, int64_t *ret_fenced_us, uint8_t *ret_boot)
{
    g_autoptr(GKeyFile) file = load(node);
    g_autofree char *value = g_key_file_get_string(file, FENCED, ID, NULL);
    int64_t time_us = g_key_file_get_int64(file, FENCED, TIME, NULL);
    int64_t published_us;

    *ret_fenced_us = 0;
    if (value != NULL && time_us > 0 &&
        qm__boot_value_parse(value, ret_boot, &published_us))
        *ret_fenced_us = time_us;
}
