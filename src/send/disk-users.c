/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Collects every file that something other than the sent VM depends on: other
 * domains (running, defined, and their snapshots), and images without a domain
 * in storage pools and next to the VM's disks, each with its backing chain.
 *
 * Invariant: files are compared by identity, not by name, and if the search is
 * incomplete every file counts as used.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <libvirt/virterror.h>
#include "base/proc.h"
#include "domain/objects.h"
#include "disk-users.h"
#include "source-file.h"
#include "vault/definition.h"
#include "volume.h"

#define MAX_IMAGES 1000 /* below one disk; a chain may be a loop */

struct send_users {
    const send_job *job;
    GHashTable *used;       /* identity or path -> who uses it */
    GError *incomplete;     /* the first failure; NULL: none */
    GError *unknown_device; /* the same, but it cannot hide the use of a file */
};

static void
record_failure(send_users *u, const GError *why)
{
    GError **first = g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED)
                         ? &u->unknown_device
                         : &u->incomplete;

    if (*first == NULL && !g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND))
        *first = g_error_copy(why);
}

static void
libvirt_failed(send_users *u, const char *step)
{
    if (u->incomplete == NULL && virGetLastErrorCode() != VIR_ERR_NO_DOMAIN)
        (void) send_failed(u->job->here, step, &u->incomplete);
}

static bool
read_file(send_users *u, const char *path, size_t length, send_file *file)
{
    g_autoptr(GError) why = NULL;

    if (send_file_read(u->job, path, 0, length, file, &why))
        return true;
    record_failure(u, why);
    return false;
}

static void
add_file(send_users *u, const char *path, const char *user)
{
    g_auto(send_file) file = {0};

    /* With --from, a file's identity changes when it is written to. */
    g_hash_table_insert(u->used, g_strdup(path), g_strdup(user));
    if (read_file(u, path, 0, &file) &&
        !g_hash_table_contains(u->used, file.identity))
        g_hash_table_insert(u->used, g_strdup(file.identity), g_strdup(user));
}

/* --- images -------------------------------------------------------------- */

/* In a "json:{...}" name every string that is an absolute path counts. */
static void
append_paths(GPtrArray *paths, const char *image, const char *name)
{
    char *path = name != NULL ? qm__qcow2_path(image, name) : NULL;

    if (path != NULL) {
        g_ptr_array_add(paths, path);
    } else if (name != NULL) {
        g_auto(GStrv) strings = g_strsplit(name, "\"", -1);

        for (size_t i = 0; strings[i] != NULL; i++)
            if (strings[i][0] == '/')
                g_ptr_array_add(paths, g_strdup(strings[i]));
    }
}

/* What @image depends on, but not @image itself. */
static void
add_dependencies(send_users *u, const char *image, const char *user)
{
    g_autoptr(GPtrArray) paths = g_ptr_array_new_with_free_func(g_free);

    g_ptr_array_add(paths, g_strdup(image));
    for (guint i = 0; i < MIN(paths->len, MAX_IMAGES); i++) {
        const char *path = paths->pdata[i];
        g_auto(send_file) file = {0};
        g_auto(qm_qcow2_header) header = {0};

        if (i > 0)
            add_file(u, path, user);
        if (!read_file(u, path, QM_IMAGE_HEADER_SIZE, &file))
            continue;
        qm__qcow2_parse(file.data, file.length, &header);
        append_paths(paths, path, header.backing);
        append_paths(paths, path, header.data_file);
    }
}

static void
add_image(send_users *u, const char *path)
{
    g_autofree char *user = g_strconcat("the image ", path, NULL);

    add_dependencies(u, path, user);
}

static void
add_directory(send_users *u, const char *dir)
{
    QM_EACH_FILE (name, dir) {
        g_autofree char *path = g_build_filename(dir, name, NULL);

        add_image(u, path);
    }
}

/* Whoever uses one does not name the file. */
static void
add_loop_devices(send_users *u)
{
    QM_EACH_FILE (name, "/sys/block") {
        g_autofree char *path =
            qm__read_text("/sys/block/%s/loop/backing_file", name);
        g_autofree char *device = g_strconcat("/dev/", name, NULL);

        if (path != NULL)
            add_file(u, path, device);
    }
}

static void
add_remote_pool(send_users *u, const char *name)
{
    g_autoptr(virStoragePool) pool =
        virStoragePoolLookupByName(u->job->here->conn, name);
    virStorageVolPtr *volumes = NULL;
    int n = pool != NULL ? virStoragePoolListAllVolumes(pool, &volumes, 0) : -1;

    if (n < 0)
        libvirt_failed(u, "listing volumes");
    for (int i = 0; i < n; i++) {
        g_autoptr(virStorageVol) volume = volumes[i];
        g_autofree char *path = virStorageVolGetPath(volume);
        virStorageVolInfo info;

        if (path != NULL && virStorageVolGetInfo(volume, &info) == 0 &&
            info.type != VIR_STORAGE_VOL_DIR)
            add_image(u, path);
    }
    free(volumes);
}

static void
add_images(send_users *u)
{
    const send_note *note = u->job->note;
    g_autoptr(GPtrArray) pools = NULL;
    g_autoptr(GError) why = NULL;

    QM_EACH_IN (const send_copy, d, note->disks) {
        g_autofree char *dir = g_path_get_dirname(d->from->path);
        g_autoptr(virStorageVol) volume = NULL;

        if (d->from->device || d->is_backing)
            continue;
        if (note->from == NULL)
            add_directory(u, dir);
        else /* its directory becomes one of the pools */
            volume = send_volume_at(u->job->here, d->from->path, NULL);
    }
    if (!send_pools(u->job->here, &pools, &why))
        record_failure(u, why);
    QM_EACH_IN (const send_pool, pool, pools) {
        if (note->from == NULL)
            add_directory(u, pool->dir);
        else if (pool->active)
            add_remote_pool(u, pool->name);
    }
}

/* --- domains ------------------------------------------------------------- */

/* @xml: of a domain or a snapshot, and is freed; NULL: libvirt failed. */
static void
add_xml(send_users *u, char *xml, const char *user)
{
    g_autoptr(GPtrArray) files = qm__disks_new();
    g_autoptr(GError) why = NULL;

    if (xml == NULL)
        libvirt_failed(u, "reading the XML of another VM");
    else if (!qm__object_files(xml, files, &why))
        record_failure(u, why);
    free(xml);
    QM_EACH_IN (const qm_disk, f, files) {
        g_autofree char *path =
            f->pool != NULL && f->volume != NULL
                ? send_volume_path(u->job->here, f->pool, f->volume)
                : g_strdup(f->path);

        if (path == NULL || path[0] != '/')
            continue;
        add_file(u, path, user);
        if (g_strcmp0(f->format, "raw") != 0)
            add_dependencies(u, path, user);
    }
}

static void
add_domain(send_users *u, virDomainPtr domain)
{
    g_autofree char *user = g_strconcat("VM ", virDomainGetName(domain), NULL);
    virDomainSnapshotPtr *snapshots = NULL;
    int n = virDomainListAllSnapshots(domain, &snapshots, 0);

    if (n < 0)
        libvirt_failed(u, "listing the snapshots of another VM");
    for (int i = 0; i < n; i++) {
        add_xml(u, virDomainSnapshotGetXMLDesc(snapshots[i], 0), user);
        (void) virDomainSnapshotFree(snapshots[i]);
    }
    free(snapshots);
    add_xml(u, virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE), user);
    if (virDomainIsActive(domain) != 0)
        add_xml(u, virDomainGetXMLDesc(domain, 0), user);
    else if (virDomainHasManagedSaveImage(domain, 0) > 0)
        add_xml(u, virDomainManagedSaveGetXMLDesc(domain, 0), user);
}

static void
add_domains(send_users *u)
{
    virDomainPtr *domains = NULL;
    int n = virConnectListAllDomains(u->job->here->conn, &domains, 0);

    if (n < 0)
        libvirt_failed(u, "listing VMs");
    for (int i = 0; i < n; i++) {
        g_autoptr(virDomain) domain = domains[i];
        uint8_t uuid[QM_UUID_LEN];

        if (virDomainGetUUID(domain, uuid) < 0 ||
            memcmp(uuid, u->job->note->uuid, sizeof uuid) != 0)
            add_domain(u, domain);
    }
    free(domains);
}

/* libvirt does not know a protected VM that is stopped or runs on another node.
 */
static void
add_protected(send_users *u)
{
    g_autoptr(GPtrArray) definitions = qm__definitions();

    QM_EACH_IN (const qm_definition, d, definitions) {
        g_autofree char *user = g_strconcat("the protected VM ", d->name, NULL);

        if (memcmp(d->uuid, u->job->note->uuid, sizeof d->uuid) != 0)
            add_xml(u, g_strdup(d->xml), user);
    }
}

send_users *
send_users_find(const send_job *job)
{
    send_users *u = g_new0(send_users, 1);

    u->job = job;
    u->used = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    add_domains(u);
    if (job->note->from == NULL) {
        add_protected(u);
        add_loop_devices(u);
    }
    add_images(u);
    return u;
}

void
send_users_free(send_users *u)
{
    if (u == NULL)
        return;
    g_hash_table_unref(u->used);
    g_clear_error(&u->incomplete);
    g_clear_error(&u->unknown_device);
    g_free(u);
}

char *
send_users_of(const send_users *u, const char *path)
{
    const GError *failure = u->incomplete;
    g_autoptr(GError) why = NULL;
    g_auto(send_file) file = {0};
    const char *user;

    if (!send_file_read(u->job, path, 0, 0, &file, &why))
        return g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND)
                   ? NULL
                   : g_strdup(why->message);
    user = g_hash_table_lookup(u->used, file.identity);
    if (user == NULL)
        user = g_hash_table_lookup(u->used, path);
    if (user != NULL)
        return g_strdup_printf("%s uses it", user);
    if (failure == NULL && g_str_has_prefix(path, "/dev/"))
        failure = u->unknown_device;
    return failure != NULL
               ? g_strdup_printf("cannot determine what else uses it: %s",
                                 failure->message)
               : NULL;
}
