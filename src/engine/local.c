/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The note that a node keeps of the VMs it started.  A key file below /run:
 * it goes with the boot that it speaks of.
 */
#include "config.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/each.h"
#include "base/fail.h"
#include "base/uuid-text.h"
#include "local.h"
#include "base/runtime.h"
#include "base/key-file.h"

#define GROUP   "vm"
#define ADDRESS "address" /* of the last note written for this VM */
#define CLAIM   "failure-reported"

static const qm_key keys[] = {
    QM_KEY("uuid", qm_local, uuid, .required = true),
    QM_KEY("name", qm_local, name, .required = true),
    QM_KEY("generation", qm_local, generation),
    QM_KEY("resource", qm_local, resource),
    QM_KEY("image_secret", qm_local, image_secret),
    QM_KEY("mount", qm_local, mount),
    QM_KEY("disks", qm_local, disks),
    QM_KEY("teardown", qm_local, teardown, .sparse = true),
    {0},
};

static char *
path_of(const char *url)
{
    g_autofree char *hash =
        g_compute_checksum_for_string(G_CHECKSUM_SHA1, url, -1);

    return g_build_filename(qm__run_dir(), "local", hash, NULL);
}

static char *
handed_back_path(const char *resource)
{
    g_autofree char *name =
        g_uri_escape_string(resource != NULL ? resource : "-", NULL, TRUE);

    return g_build_filename(qm__run_dir(), "handed-back", name, NULL);
}

bool
qm__handed_back_set(const char *resource, GError **error)
{
    g_autofree char *path = handed_back_path(resource);

    return qm__store_text(path, "", error);
}

bool
qm__handed_back_is_set(const char *resource)
{
    g_autofree char *path = handed_back_path(resource);

    return g_file_test(path, G_FILE_TEST_EXISTS);
}

bool
qm__local_write(const char *url, const qm_local *local, GError **error)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autofree char *path = path_of(url);
    g_autofree char *claim = qm__vm_path(local->uuid, CLAIM);
    g_autofree char *handed_back = handed_back_path(local->resource);

    (void) unlink(claim);       /* usually there is none */
    (void) unlink(handed_back); /* likewise */
    (void) qm__note_write(local->uuid, ADDRESS, url, NULL); /* only an index */
    g_key_file_set_string(file, GROUP, "vault", url);
    qm__keys_put(file, GROUP, keys, local);
    return qm__store_key_file(path, file, error);
}

bool
qm__local_read(const char *url, qm_local *ret_local, GError **error)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autoptr(GError) why = NULL;
    g_autofree char *path = path_of(url);
    qm_local l = {0};

    if (!g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, &why)) {
        bool absent = g_error_matches(why, G_FILE_ERROR, G_FILE_ERROR_NOENT);

        return qm__fail(error, absent ? QM_ERROR_NOT_FOUND : QM_ERROR_IO,
                        "reading %s: %s", path, why->message);
    }
    if (!qm__keys_get(file, GROUP, keys, &l)) {
        qm__local_clear(&l);
        return qm__fail(error, QM_ERROR_CORRUPT, "%s is damaged", path);
    }
    *ret_local = l;
    return true;
}

/* The vault's address in a note of @resource; NULL: it is of another. */
static bool
vault_of(const char *dir, const char *name, const char *resource,
         char **ret_url, GError **error)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autoptr(GError) why = NULL;
    g_autofree char *path = g_build_filename(dir, name, NULL);
    g_autofree char *owner = NULL;

    *ret_url = NULL;
    if (!g_key_file_load_from_file(file, path, G_KEY_FILE_NONE, &why)) {
        if (g_error_matches(why, G_FILE_ERROR, G_FILE_ERROR_NOENT))
            return true; /* gone since */
        return qm__fail(error, QM_ERROR_CORRUPT, "reading %s: %s", path,
                        why->message);
    }
    owner = g_key_file_get_string(file, GROUP, "resource", NULL);
    if (g_strcmp0(owner, resource) == 0)
        *ret_url = g_key_file_get_string(file, GROUP, "vault", NULL);
    return true;
}

bool
qm__local_find(const char *resource, char **ret_url, GError **error)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), "local", NULL);
    g_autoptr(GError) why = NULL;
    g_autoptr(GDir) dir = g_dir_open(path, 0, &why);
    const char *name;
    char *url = NULL;

    if (dir == NULL && !g_error_matches(why, G_FILE_ERROR, G_FILE_ERROR_NOENT))
        return qm__fail(error, QM_ERROR_IO, "reading %s: %s", path,
                        why->message);
    while (dir != NULL && url == NULL && (name = g_dir_read_name(dir)) != NULL)
        if (!vault_of(path, name, resource, &url, error))
            return false;
    *ret_url = url;
    return true;
}

static bool
read_if_of_vm(const char *url, const uint8_t *uuid, qm_local *ret_local)
{
    qm_local local = {0};

    if (url == NULL || !qm__local_read(url, &local, NULL))
        return false;
    if (memcmp(local.uuid, uuid, QM_UUID_LEN) != 0) {
        qm__local_clear(&local);
        return false;
    }
    *ret_local = local;
    return true;
}

/* quickmigd asks for each of its VMs every two seconds, hence the index.  It
 * may be missing, if /run was full. */
bool
qm__local_find_vm(const uint8_t *uuid, qm_local *ret_local)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), "local", NULL);
    g_autofree char *last = qm__note_read(uuid, ADDRESS);

    if (read_if_of_vm(last, uuid, ret_local))
        return true;
    QM_EACH_FILE (name, path) {
        g_autoptr(GKeyFile) file = g_key_file_new();
        g_autofree char *note = g_build_filename(path, name, NULL);
        g_autofree char *url = NULL;

        if (g_key_file_load_from_file(file, note, G_KEY_FILE_NONE, NULL))
            url = g_key_file_get_string(file, GROUP, "vault", NULL);
        if (read_if_of_vm(url, uuid, ret_local))
            return true;
    }
    return false;
}

void
qm__local_clear(qm_local *local)
{
    qm__keys_clear(keys, local);
    memset(local, 0, sizeof *local);
}

void
qm__local_remove(const char *url)
{
    g_autofree char *path = path_of(url);

    (void) unlink(path); /* absent is what is wanted */
}

bool
qm__local_claim_failure(const uint8_t *uuid, qm_finder finder)
{
    const char *name = finder == QM_FOUND_BY_DAEMON ? "quickmigd" : "monitor";
    g_autofree char *path = qm__vm_path(uuid, CLAIM);
    g_autofree char *first = NULL;

    /* A link is created together with its content. */
    if (symlink(name, path) == 0)
        return true;
    first = g_file_read_link(path, NULL);
    return first == NULL || /* twice is better than never */
           (finder == QM_FOUND_BY_MONITOR && strcmp(first, name) == 0);
}

int64_t
qm__local_failure_age(const uint8_t *uuid)
{
    g_autofree char *path = qm__vm_path(uuid, CLAIM);
    struct stat claim;

    if (lstat(path, &claim) != 0)
        return 0;
    /* The clock may have been set back. */
    return llabs(g_get_real_time() - (int64_t) claim.st_mtime * G_USEC_PER_SEC);
}

/* --- addresses ----------------------------------------------------------- */

/* Behind the name of a file whose address was given up. */
#define GIVEN_UP ".away"

static char *
address_path(const char *url, const char *suffix)
{
    g_autofree char *hash =
        g_compute_checksum_for_string(G_CHECKSUM_SHA1, url, -1);
    g_autofree char *name = g_strconcat(hash, suffix, NULL);

    return g_build_filename(qm__state_dir(), "known", name, NULL);
}

bool
qm__address_is_known(const char *url)
{
    g_autofree char *path = address_path(url, "");

    return access(path, F_OK) == 0;
}

/* An empty one is of a version that did not note the VM. */
static bool
read_vm(const char *url, const char *suffix, uint8_t *ret_uuid)
{
    g_autofree char *path = address_path(url, suffix);
    g_autofree char *text = NULL;

    return g_file_get_contents(path, &text, NULL, NULL) &&
           uuid_parse(g_strchomp(text), ret_uuid) == 0;
}

bool
qm__address_vm(const char *url, uint8_t *ret_uuid)
{
    return read_vm(url, "", ret_uuid) || read_vm(url, GIVEN_UP, ret_uuid);
}

void
qm__address_note(const char *url, const uint8_t *uuid)
{
    g_autofree char *path = address_path(url, "");
    uint8_t noted[QM_UUID_LEN];

    if (read_vm(url, "", noted) && memcmp(noted, uuid, QM_UUID_LEN) == 0)
        return;
    (void) qm__store_text(path, QM_UUID_TEXT(uuid), NULL);
}

void
qm__address_forget(const char *url)
{
    g_autofree char *path = address_path(url, "");
    g_autofree char *away = address_path(url, GIVEN_UP);

    (void) rename(path, away); /* absent is what is wanted */
}
