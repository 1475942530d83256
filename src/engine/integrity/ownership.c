/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Compares a VM's storage with that of all other VMs, as this host sees both.
 *
 * Two conflicting VMs that start at the same time need no lock: they are ranked
 * by their records, both get the same result, and starting only raises the
 * winner's rank.
 */
#include "config.h"
#include <string.h>
#include <sys/stat.h>
#include "base/fail.h"
#include "base/uuid-text.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "domain/objects.h"
#include "pacemaker/cluster.h"
#include "virt/disk-host.h"
#include "virt/vm-busy.h"
#include "ownership.h"
#include "vault/vm-disks.h"
#include "base/key-file.h"

#define THREADS 16
#define VAULT   "vault" /* in place of a disk's target */

/* When a large cluster starts, each VM would read every vault.  So VMs that
 * have run before trust what this node has read within the last minute. */
#define CACHE_FROM_VMS 16
#define CACHE_SECONDS  60

typedef struct {
    const qm_claim *claim;
    GHashTable *wanted; /* identity to the claim's qm_disk */
    int64_t deadline;
    bool cached;
} search;

/* Another VM.  One thread fills it in. */
typedef struct {
    const qm_resource *resource; /* NULL: a QEMU on this host */
    char *name;
    bool listed_first; /* before the claim's resource in the CIB */
    bool unread;
    bool same_vm; /* it has the claim's UUID */
    bool same_vault;
    uint8_t uuid[QM_UUID_LEN]; /* of a QEMU */
    qm_record record;
    char *conflict; /* message; NULL: none */
} peer;

static char *
uuid_identity(const uint8_t *uuid)
{
    return g_strconcat("uuid ", QM_UUID_TEXT(uuid), NULL);
}

static void
add_vault(GPtrArray *layers, const char *address)
{
    qm_disk *l = qm__layer_at(address, VAULT, QM_USE_EXCLUSIVE);

    if (l != NULL)
        g_ptr_array_insert(layers, 0, l);
}

static bool
is_vault(const qm_disk *l)
{
    return strcmp(l->target, VAULT) == 0;
}

static char *
describe(const qm_disk *l)
{
    if (is_vault(l))
        return g_strdup("the vault");
    return g_strconcat(l->use == QM_USE_BACKING ? "a backing file of " : "",
                       "disk ", l->target, NULL);
}

/* --- the cache ----------------------------------------------------------- */

static char *
cache_path(const peer *p)
{
    g_autofree char *hash = g_compute_checksum_for_string(
        G_CHECKSUM_SHA1,
        p->resource != NULL ? p->resource->vault : QM_UUID_TEXT(p->uuid), -1);

    return g_build_filename(qm__run_dir(), "identities", hash, NULL);
}

/* Each line is the layer's use as a digit, then an identity. */
static bool
conflicts(const search *s, const char *line, const qm_disk **ret_own)
{
    const qm_disk *own;

    if (line[0] == '\0' || !g_hash_table_lookup_extended(s->wanted, line + 1,
                                                         NULL, (void **) &own))
        return false;
    *ret_own = own; /* NULL for the UUID */
    return own == NULL || own->use == QM_USE_EXCLUSIVE ||
           (int) own->use != line[0] - '0';
}

static bool
cache_clears(const search *s, const peer *p)
{
    g_autofree char *path = cache_path(p), *text = NULL;
    g_auto(GStrv) lines = NULL;
    const qm_disk *own;
    struct stat st;

    if (stat(path, &st) != 0 || ABS(time(NULL) - st.st_mtime) > CACHE_SECONDS ||
        st.st_mtim.tv_sec * QM_S + st.st_mtim.tv_nsec / 1000 <
            s->claim->trusts_us ||
        !g_file_get_contents(path, &text, NULL, NULL))
        return false;
    lines = g_strsplit(text, "\n", -1);
    for (char **line = lines; *line != NULL; line++)
        if (conflicts(s, *line, &own))
            return false;
    return true;
}

static void
cache_store(const peer *p, const char *text)
{
    g_autofree char *path = cache_path(p);

    (void) qm__store_text(path, text, NULL); /* else it is read again */
}

/* --- reading the other VMs ----------------------------------------------- */

static void
compare_layer(const search *s, peer *p, const qm_disk *l,
              const qm_disk_host *host, GString *lines)
{
    g_auto(GStrv) ids = qm__disk_identity(l, host);

    for (char **id = ids; *id != NULL; id++) {
        g_autofree char *line = g_strdup_printf("%d%s", (int) l->use, *id);
        g_autofree char *ours = NULL, *theirs = NULL;
        const qm_disk *own;

        g_string_append_printf(lines, "%s\n", line);
        if (p->conflict != NULL || !conflicts(s, line, &own))
            continue;
        ours = describe(own);
        theirs = describe(l);
        p->same_vault = is_vault(own) && is_vault(l);
        p->conflict = g_strdup_printf(
            "%s is already %s of VM %s; give each VM its own (%s)", ours,
            theirs, p->name, own->name);
    }
}

static void
read_domain(const search *s, peer *p)
{
    qm_disk_host host = qm__disk_host(s->claim->hypervisor, s->deadline);
    g_autoptr(GString) lines = g_string_new(NULL);
    g_autoptr(GPtrArray) layers = NULL;
    g_autoptr(qm_vm) vm = NULL;
    g_autofree char *xml = NULL;

    /* It may have ended, or belong to a user's own libvirt. */
    if (!qm__vm_open(host.uri, p->uuid, s->deadline, &vm, NULL) ||
        !qm__vm_live_xml(vm, s->deadline, &xml, NULL) ||
        !qm__vm_disks(xml, NULL, QM_DISKS_BOOT, &layers, NULL))
        return;
    p->name = qm__object_name(xml);
    qm__disk_complete_chains(layers, &host);
    for (guint i = 0; i < layers->len; i++)
        compare_layer(s, p, layers->pdata[i], &host, lines);
    if (s->cached)
        cache_store(p, lines->str);
}

static void
read_resource(const search *s, peer *p)
{
    qm_disk_host host =
        qm__disk_host(p->resource->params->hypervisor, s->deadline);
    g_autoptr(GString) lines = g_string_new(NULL);
    g_autoptr(qm_source_note) note = NULL;
    g_autoptr(GPtrArray) layers = NULL;
    g_autoptr(qm_vault) vault = NULL;
    g_autofree char *xml = NULL, *uuid = NULL;

    p->unread = !qm__host_open_vault(p->resource->vault, &host, &vault, NULL) ||
                !qm_vault_read_record(vault, &p->record, NULL) ||
                !qm_vault_read_xml(vault, &xml, NULL) ||
                !qm__source_note_read(vault, &note, NULL) ||
                !qm__vm_disks(xml, note,
                              p->record.state != QM_STATE_OFF ? QM_DISKS_PLUGGED
                                                              : QM_DISKS_BOOT,
                              &layers, NULL);
    if (p->unread)
        return;
    uuid = uuid_identity(qm_vault_get_info(vault)->uuid);
    g_string_append_printf(lines, "0%s\n", uuid);
    p->same_vm = g_hash_table_contains(s->wanted, uuid);
    if (p->same_vm)
        p->conflict = g_strdup_printf(
            "resource %s already manages this VM (same UUID); remove one of "
            "the two resources",
            p->resource->id);
    qm__disk_complete_chains(layers, &host);
    add_vault(layers, p->resource->vault);
    for (guint i = 0; i < layers->len; i++)
        compare_layer(s, p, layers->pdata[i], &host, lines);
    if (s->cached)
        cache_store(p, lines->str);
}

static void
read_peer(void *data, void *opaque)
{
    const search *s = opaque;
    peer *p = data;

    if (!s->cached || !cache_clears(s, p))
        (p->resource != NULL ? read_resource : read_domain)(opaque, p);
}

/* VMs that libvirt runs here without the cluster.  Not for a start, which
 * Pacemaker would only repeat on a node that cannot see them. */
static void
add_domains(const qm_claim *claim, GArray *peers)
{
    g_autoptr(GArray) uuids = NULL;

    if (claim->record != NULL || !qm__vm_processes(&uuids, NULL))
        return;
    for (guint i = 0; i < uuids->len; i++) {
        peer p = {0};

        memcpy(p.uuid, uuids->data + i * QM_UUID_LEN, QM_UUID_LEN);
        if (memcmp(p.uuid, claim->uuid, QM_UUID_LEN) != 0)
            g_array_append_val(peers, p);
    }
}

static bool
read_peers(search *s, GArray *peers, GError **error)
{
    const qm_claim *c = s->claim;
    /* Unreachable storage of its own must leave time for the others. */
    qm_disk_host host = qm__disk_host(
        c->hypervisor, qm__deadline_in(qm__remaining(s->deadline) / 2));
    g_autoptr(GHashTable) wanted =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    g_autoptr(GPtrArray) layers = NULL;
    GThreadPool *pool;

    if (!qm__vm_disks(c->xml, c->sources, QM_DISKS_BOOT, &layers, error))
        return false;
    qm__disk_complete_chains(layers, &host);
    if (c->vault != NULL)
        add_vault(layers, c->vault);
    g_hash_table_insert(wanted, uuid_identity(c->uuid), NULL);
    for (guint i = 0; i < layers->len; i++) {
        g_autofree GStrv ids = qm__disk_identity(layers->pdata[i], &host);

        for (char **id = ids; *id != NULL; id++)
            g_hash_table_insert(wanted, *id, layers->pdata[i]);
    }
    s->wanted = wanted;
    pool = g_thread_pool_new(read_peer, s, (int) MIN(THREADS, peers->len), TRUE,
                             NULL);
    for (guint i = 0; i < peers->len; i++)
        g_thread_pool_push(pool, &g_array_index(peers, peer, i), NULL);
    g_thread_pool_free(pool, FALSE, TRUE);
    return true;
}

/* --- who wins ------------------------------------------------------------ */

static int
rank(const qm_record *r)
{
    enum { NEVER_STARTED, SHUT_DOWN, SAVED, ACTIVE };

    if (r->state == QM_STATE_OFF)
        return r->generation == 0 ? NEVER_STARTED : SHUT_DOWN;
    return r->state == QM_STATE_SAVED ? SAVED : ACTIVE;
}

/* @listed: the claim's resource is in the CIB. */
static bool
peer_wins(const qm_claim *c, const peer *p, bool listed)
{
    if (p->conflict == NULL || (p->same_vm && !listed) ||
        (p->same_vault && c->replaces))
        return false;
    if (c->record == NULL)
        return true;
    if (p->same_vm) /* the records are one, or one is an outdated copy */
        return p->record.generation != c->record->generation
                   ? p->record.generation > c->record->generation
                   : p->listed_first;
    if (rank(&p->record) != rank(c->record))
        return rank(&p->record) > rank(c->record);
    /* Image ids start at the time when the vault was created. */
    return p->record.image_id <= c->record->image_id;
}

static void
clear_peer(void *data)
{
    peer *p = data;

    g_free(p->name);
    g_free(p->conflict);
}

bool
qm__ownership_check(const qm_claim *claim, const GPtrArray *resources,
                    int64_t deadline, char **ret_unchecked, GError **error)
{
    g_autoptr(GArray) peers = g_array_new(FALSE, FALSE, sizeof(peer));
    g_autoptr(GString) unread = g_string_new(NULL);
    search s = {.claim = claim,
                .deadline = deadline,
                .cached =
                    claim->trusts_us > 0 ||
                    (resources->len >= CACHE_FROM_VMS &&
                     claim->record != NULL && claim->record->generation > 0)};
    bool listed = false;

    g_array_set_clear_func(peers, clear_peer);
    for (guint i = 0; i < resources->len; i++) {
        peer p = {.resource = resources->pdata[i], .listed_first = !listed};

        if (g_strcmp0(p.resource->id, claim->resource) == 0) {
            listed = true;
        } else if (p.resource->vault != NULL) {
            p.name = g_strdup(p.resource->id);
            g_array_append_val(peers, p);
        }
    }
    add_domains(claim, peers);
    if (peers->len > 0 && !read_peers(&s, peers, error))
        return false;
    QM_EACH_ITEM (const peer, p, peers) {
        if (peer_wins(claim, p, listed))
            return qm__fail(error, QM_ERROR_REFUSED, "%s", p->conflict);
        if (p->unread && g_strcmp0(p->resource->vault, claim->vault) != 0)
            g_string_append_printf(unread, ", %s", p->resource->id);
    }
    *ret_unchecked = unread->len > 0 ? g_strdup(unread->str + 2) : NULL;
    return true;
}
