/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a survey reads: vaults, those that it does not know and a few others,
 * and counters.
 */
#include "config.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <glib/gstdio.h>
#include <quickmig/vault.h>
#include "base/runtime.h"
#include "pacemaker/carrier.h"
#include "pacemaker/cib.h"
#include "engine/access/vault/image-readers.h"
#include "engine/local.h"
#include "domain/needs-copy.h"
#include "domain/edit/netmap.h"
#include "definitions.h"
#include "engine/state/definition-sync.h"
#include "survey.h"
#include "virt/vm.h"
#include "vault/source-note.h"
#include "base/url.h"
#include "vault/vault-storage.h"

#define AT_A_TIME 5
#define NEW_TIME  (15 * QM_S) /* for all that were never read */
#define ALL_TIME                                                               \
    (20 * QM_S) /* where storage hangs; the survey has more to do */
#define FRESH      (60 * QM_S)
#define FRESH_HERE (20 * QM_S) /* of a VM that runs here */
#define VAULT_CALL (5 * QM_S)
#define SLOW       QM_S /* a failure that takes longer has waited for an answer */
#define SLOW_MAX   2    /* such failures make a server unreachable */

static void
free_vm(gpointer p)
{
    survey_vm *vm = p;

    g_free(vm->resource);
    g_free(vm->vault);
    g_free(vm->backup_failure);
    qm__needs_free(vm->needs);
    g_free(vm->problem);
    qm__netmap_free(vm->map);
    g_free(vm->digest);
    g_clear_pointer(&vm->references, g_ptr_array_unref);
    g_ptr_array_unref(vm->networks);
    g_free(vm->missing);
    g_free(vm->doubt);
    g_free(vm->no_carrier);
    qm__local_clear(&vm->local);
    g_free(vm);
}

/* --- files --------------------------------------------------------------- */

/* Is it of one of these VMs, or of the node? */
static bool
is_wanted(const GPtrArray *resources, const char *file)
{
    const char *dot = strrchr(file, '.');

    for (guint i = 0; dot != NULL && i < resources->len; i++) {
        const qm_resource *r = resources->pdata[i];
        size_t length = strlen(r->id);

        if (length == (size_t) (dot - file) &&
            strncmp(r->id, file, length) == 0)
            return true;
    }
    return dot == NULL;
}

/* What is known of VMs that the cluster has no more. */
static void
forget_others(const GPtrArray *resources, const char *dir)
{
    QM_EACH_FILE (file, dir) {
        g_autofree char *path = g_build_filename(dir, file, NULL);

        if (!is_wanted(resources, file))
            (void) g_unlink(path); /* the next survey tries again */
    }
}

/* --- vaults -------------------------------------------------------------- */

static bool
secret_for(const qm_resource *r, char **ret, GError **error)
{
    static const uint8_t no_vm[QM_UUID_LEN];
    g_autoptr(qm_url) url = NULL;
    g_autoptr(qm_vm) vm = NULL;

    *ret = NULL;
    if (!qm_url_parse(r->vault, &url, error))
        return false;
    return url->user == NULL ||
           (qm__vm_open(r->params->hypervisor, no_vm,
                        qm__deadline_in(VAULT_CALL), &vm, error) &&
            qm__vm_secret(vm, qm__url_secret_name(url),
                          qm__deadline_in(VAULT_CALL), ret, error));
}

/* Of disks that are on one host only, because of a snapshot; or that this one
 * does not see.  Saved memory that it cannot decrypt counts as such. */
static void
note_disks(qm_vault *vault, const qm_record *record, const char *xml,
           const qm_source_note *note, const char *dir, const char *resource)
{
    const qm_disk *s = qm__source_note_bound(note, 0);
    g_autofree char *text = s == NULL ? survey_devices(vault, xml) : NULL;
    g_autofree char *no_key =
        s == NULL && text == NULL
            ? qm__readers_obstacle(vault, record, qm__deadline_in(VAULT_CALL))
            : NULL;

    if (s != NULL)
        text = g_strdup_printf(
            "%s\tdisk %s is on %s only (a snapshot): see quickmig status",
            note->node, s->target, note->node);
    if (no_key != NULL)
        text = g_strconcat("\t", no_key, NULL);
    survey_write(dir, resource, ".disks", text);
}

/* Of the XML as a start would use it: with the disks that snapshots or copies
 * have put in the place of its own. */
static bool
write_references(const qm_resource *r, const char *dir, const char *xml,
                 const qm_source_note *note, GError **error)
{
    g_autoptr(GPtrArray) references = qm__references_new();
    g_autofree char *digest = NULL, *lines = NULL, *text = NULL;
    char *current = NULL;
    bool ok;

    if (note != NULL && note->disks->len > 0 &&
        qm__sources_apply(xml, note->disks, &current, NULL))
        xml = current;
    ok = qm__references_of_domain(xml, references, error);
    digest = g_compute_checksum_for_string(G_CHECKSUM_SHA256, xml, -1);
    qm__secret_free(current);
    lines = qm__references_format(references);
    text = g_strjoin("\n", r->vault, digest, lines, NULL);
    if (ok)
        survey_write(dir, r->id, ".refs", text);
    return ok;
}

/* The three parts of that file; NULL: there is none, or it is of another
 * vault. */
static GStrv
read_references(const qm_resource *r, const char *dir)
{
    g_autofree char *text = survey_read(dir, r->id, ".refs");
    g_auto(GStrv) parts = NULL;

    if (text == NULL)
        return NULL;
    parts = g_strsplit(text, "\n", 3);
    return g_strv_length(parts) == 3 && g_strcmp0(parts[0], r->vault) == 0
               ? g_steal_pointer(&parts)
               : NULL;
}

static bool
read_vault(const qm_resource *r, uint32_t node_id, const char *dir,
           char **ret_xml, int64_t *ret_us, GError **error)
{
    g_autofree char *past = survey_file(dir, r->id, ".past");
    g_autoptr(qm_source_note) note = NULL;
    qm_vault_params params = {.url = r->vault};
    g_autoptr(qm_vault) vault = NULL;
    char *secret = NULL;
    qm_record record;
    int64_t began;
    bool ok;

    if (!secret_for(r, &secret, error))
        return false;
    params.chap_secret = secret;
    ok = qm_vault_open(&params, qm__deadline_in(VAULT_CALL), &vault, error);
    qm__secret_free(secret);
    if (!ok)
        return false;
    began = qm__now();
    ok = qm_vault_read_record(vault, &record, error);
    *ret_us = qm__now() - began;
    if (!ok || !qm_vault_read_xml(vault, ret_xml, error))
        return false;
    qm__definition_sync(vault, r->id);
    survey_past_read(vault, &record, node_id, past);
    if (qm__source_note_read(vault, &note, NULL)) /* else a start reports it */
        note_disks(vault, &record, *ret_xml, note, dir, r->id);
    return write_references(r, dir, *ret_xml, note, error);
}

/* NULL: it went well; else why not, the caller frees. */
static char *
refresh(const qm_resource *r, const char *dir, uint32_t node_id)
{
    g_autofree char *copy = NULL, *text = NULL;
    g_autoptr(GError) why = NULL;
    char *xml = NULL;
    int64_t us = 0;

    if (!read_vault(r, node_id, dir, &xml, &us, &why) ||
        !qm__needs_copy(xml, &copy, &why)) {
        qm__secret_free(xml);
        survey_write(dir, r->id, ".failed", why->message);
        return g_strdup(why->message);
    }
    qm__secret_free(xml);
    survey_write(dir, r->id, ".failed", NULL);
    text = g_strdup_printf("%" PRIi64, us);
    survey_write(dir, r->id, ".xml", copy);
    survey_write(dir, r->id, ".us", text);
    return NULL;
}

/* Once its data are everywhere again, that is to be known soon. */
static bool
is_bound(const char *dir, const char *resource)
{
    g_autofree char *path = survey_file(dir, resource, ".disks");

    return g_file_test(path, G_FILE_TEST_EXISTS);
}

/* NULL: its newest data can be had here. */
static char *
read_bound(const char *dir, const char *resource, const char *self)
{
    g_autofree char *text = survey_read(dir, resource, ".disks");
    char *tab = text != NULL ? strchr(text, '\t') : NULL;

    if (tab == NULL)
        return NULL;
    *tab = '\0';
    return strcmp(text, self) != 0 ? g_strdup(tab + 1) : NULL;
}

/* What it needs of this node: networks by the names that they have here. */
static void
take_copy(const char *dir, const char *self, survey_vm *vm)
{
    g_autofree char *xml = survey_read(dir, vm->resource, ".xml");
    g_autofree char *mapped = NULL;

    if (xml != NULL && vm->map != NULL &&
        qm__netmap_apply(vm->map, self, xml, &mapped, NULL))
        (void) qm__needs_parse(mapped, &vm->needs, NULL);
}

/* Vaults are read seldom, but what they need is checked every time. */
static void
add_parameters(const qm_resource *r, GPtrArray *references)
{
    g_autoptr(qm_url) url = NULL;

    if (r->params->image_secret != NULL && r->params->image_secret[0] != '\0')
        qm__references_add(references, QM_REF_SECRET, QM_REF_READABLE,
                           r->params->image_secret, NULL, "image_secret");
    if (!qm_url_parse(r->vault, &url, NULL))
        return;
    if (qm__vault_path(url) != NULL)
        qm__references_add(references, QM_REF_PATH, 0, qm__vault_path(url),
                           NULL, "vault");
    else if (url->user != NULL)
        qm__references_add(references, QM_REF_SECRET, QM_REF_READABLE,
                           qm__url_secret_name(url), NULL, "vault");
}

static void
take_references(const qm_resource *r, const char *dir, const char *self,
                survey_vm *vm)
{
    g_auto(GStrv) parts = read_references(r, dir);

    if (parts == NULL)
        return;
    vm->digest = g_strdup(parts[1]);
    vm->references = qm__references_parse(parts[2]);
    for (guint i = vm->references->len; i-- > 0;) {
        qm_reference *ref = vm->references->pdata[i];

        if ((ref->flags & QM_REF_INTERFACE) != 0) {
            g_ptr_array_add(vm->networks, ref->name);
            ref->name = g_strdup(qm__netmap_find(vm->map, self, ref->name));
        } else if (g_str_has_prefix(ref->name, qm__run_dir())) {
            g_ptr_array_remove_index(vm->references, i); /* a gate's socket */
        }
    }
    add_parameters(r, vm->references);
}

typedef struct {
    const qm_resource *resource;
    bool failed;   /* the last time */
    bool trouble;  /* so it did, or its disks keep it from running here */
    int64_t age;   /* since then, or of the copy */
    guint32 order; /* of equals, so that none is always the first to fail */
    bool due;
} copy;

static copy
copy_of(const qm_resource *r, const char *dir)
{
    g_autofree char *why = survey_file(dir, r->id, ".failed");
    bool failed = g_file_test(why, G_FILE_TEST_EXISTS);
    g_auto(GStrv) known = read_references(r, dir);

    return (copy){
        .resource = r,
        .failed = failed,
        .trouble = failed || is_bound(dir, r->id),
        .age = failed || known != NULL
                   ? survey_file_age(dir, r->id, failed ? ".failed" : ".xml")
                   : SURVEY_AGE_MAX,
        .order = g_random_int()};
}

/* What failed may fail again, and take its time: so it comes last. */
static gint
older_first(gconstpointer a, gconstpointer b)
{
    const copy *x = a, *y = b;

    if (x->trouble != y->trouble)
        return x->trouble ? 1 : -1;
    if (x->age != y->age)
        return x->age < y->age ? 1 : -1;
    return (x->order > y->order) - (x->order < y->order);
}

static bool
is_here(const qm_resource *r, qm_local *ret_local)
{
    return r->vault != NULL && qm__local_read(r->vault, ret_local, NULL) &&
           ret_local->generation > 0;
}

/* Another node has the vault's file system, or Pacemaker has yet to mount it
 * here and makes the VM wait for that.  Neither is a fault of this node. */
static bool
is_away(const qm_resource *r, const GPtrArray *carriers, const qm_cib *cib,
        const char *self)
{
    g_autoptr(qm_url) url = NULL;
    const qm_carrier *missing =
        qm_url_parse(r->vault, &url, NULL) && qm__vault_path(url) != NULL
            ? qm__carrier_missing(carriers, qm__vault_path(url))
            : NULL;
    bool with, after;

    if (missing == NULL || !missing->everywhere)
        return missing != NULL;
    qm__carrier_ties(cib, missing, r->id, &with, &after);
    return with && after && !qm__carrier_has_started(cib, missing, self);
}

/* Of the vaults that this node should be able to read, oldest first. */
static GArray *
list_copies(const GPtrArray *resources, const qm_cib *cib, const char *self,
            const char *dir)
{
    g_autoptr(GPtrArray) carriers = qm__carriers(cib);
    GArray *list = g_array_new(FALSE, FALSE, sizeof(copy));

    QM_EACH_IN (const qm_resource, r, resources) {
        g_auto(qm_local) local = {0};
        copy c = copy_of(r, dir);

        c.due = c.trouble || c.age >= (is_here(r, &local) ? FRESH_HERE : FRESH);
        if (r->vault != NULL && !is_away(r, carriers, cib, self))
            g_array_append_val(list, c);
    }
    g_array_sort(list, older_first);
    return list;
}

/* A storage server, during one survey. */
typedef struct {
    const char *name;
    bool works;   /* one of its vaults was read */
    bool suspect; /* none was, and one has failed */
    guint slow;   /* failures */
} server;

/* A vault without a server is one of its own. */
static server *
server_of(GHashTable *servers, const qm_resource *r)
{
    g_autofree char *found = qm__vault_server(r->vault);
    const char *name = g_intern_string(found != NULL ? found : r->id);
    server *s = g_hash_table_lookup(servers, name);

    if (s == NULL) {
        s = g_new0(server, 1);
        s->name = name;
        g_hash_table_insert(servers, (gpointer) name, s);
    }
    return s;
}

static char *
refresh_from(server *s, const copy *c, const char *dir, uint32_t node_id)
{
    int64_t slow_at = qm__deadline_in(SLOW);
    char *problem = refresh(c->resource, dir, node_id);

    s->works |= problem == NULL;
    s->suspect = !s->works;
    s->slow += problem != NULL && qm__passed(slow_at);
    return problem;
}

/* The next survey tries it before those that have failed, so a few hung vaults
 * cannot keep a working server out of use. */
static char *
presume_unreadable(const server *s, const copy *c, const char *dir)
{
    char *problem = g_strdup_printf(
        "the storage of its vault, %s, does not respond", s->name);

    if (!c->failed) {
        survey_write(dir, c->resource->id, ".failed", problem);
        survey_file_expire(dir, c->resource->id, ".failed");
    }
    return problem;
}

/* A few are read anew each time.  A node that has just been booted knows none,
 * and is not to wait half an hour for the last of 300: each takes milliseconds.
 * The same goes for those in trouble, until some still are, and for all on a
 * suspect server: a failover must not send their VMs here.  Returns what went
 * wrong, by resource; NULL: nothing; "": it had, and was not tried again.
 */
static GHashTable *
refresh_some(const GArray *list, const char *dir, uint32_t node_id,
             int64_t deadline)
{
    GHashTable *problems =
        g_hash_table_new_full(g_str_hash, g_str_equal, NULL, g_free);
    int64_t until = MIN(deadline, qm__deadline_in(NEW_TIME));
    g_autoptr(GHashTable) servers =
        g_hash_table_new_full(NULL, NULL, NULL, g_free);
    guint read = 0, still = 0;

    QM_EACH_ITEM (const copy, c, list) {
        server *s = server_of(servers, c->resource);
        bool more = c->trouble
                        ? still < AT_A_TIME
                        : s->suspect || (c->due && read < AT_A_TIME) ||
                              (c->age >= SURVEY_AGE_MAX && !qm__passed(until));
        char *problem = NULL;

        if (s->suspect && s->slow >= SLOW_MAX) {
            problem = presume_unreadable(s, c, dir);
        } else if (more && !qm__passed(deadline)) {
            problem = refresh_from(s, c, dir, node_id);
            read += !c->trouble;
            still += c->trouble &&
                     (problem != NULL || is_bound(dir, c->resource->id));
        } else if (c->failed) {
            problem = g_strdup("");
        }
        g_hash_table_insert(problems, c->resource->id, problem);
    }
    return problems;
}

/* @problem: as refresh_some() says. */
static void
take_problem(const char *problem, const char *dir, const char *self,
             survey_vm *vm)
{
    vm->unread = problem != NULL && *problem == '\0';
    vm->problem = vm->unread ? NULL : g_strdup(problem);
    if (problem == NULL)
        vm->problem = read_bound(dir, vm->resource, self);
}

GPtrArray *
survey_vms_read(const qm_cib *cib, const qm_given *given, const char *dir,
                const qm_node *self, int64_t deadline)
{
    g_autoptr(GPtrArray) resources = qm__cib_vms(cib, given);
    g_autoptr(GArray) list = NULL;
    g_autoptr(GHashTable) problems = NULL;
    GPtrArray *vms;

    forget_others(resources, dir);
    qm__definitions_prune(resources, dir);
    vms = g_ptr_array_new_with_free_func(free_vm);
    list = list_copies(resources, cib, self->name, dir);
    problems = refresh_some(list, dir, self->id,
                            MIN(deadline, qm__deadline_in(ALL_TIME)));
    QM_EACH_IN (const qm_resource, r, resources) {
        survey_vm *vm = g_new0(survey_vm, 1);

        vm->resource = g_strdup(r->id);
        vm->vault = g_strdup(r->vault);
        vm->backup_failure = g_strdup(r->backup_failure);
        vm->backup_owed_us = r->backup_owed_us;
        vm->here = is_here(r, &vm->local);
        vm->networks = g_ptr_array_new_with_free_func(g_free);
        (void) qm__netmap_parse(r->params->network_map, &vm->map,
                                NULL); /* or NULL */
        take_copy(dir, self->name, vm);
        take_references(r, dir, self->name, vm);
        take_problem(g_hash_table_lookup(problems, r->id), dir, self->name, vm);
        g_ptr_array_add(vms, vm);
    }
    return vms;
}

/* A start leaves its note before it does anything else. */
bool
survey_vm_look(const survey_vm *vm, bool *ret_here)
{
    g_auto(qm_local) local = {0};
    bool noted = vm->vault != NULL && qm__local_read(vm->vault, &local, NULL);

    *ret_here = noted && local.generation > 0;
    return noted;
}

static gint
by_value(gconstpointer a, gconstpointer b)
{
    return (*(const gint64 *) a > *(const gint64 *) b) -
           (*(const gint64 *) a < *(const gint64 *) b);
}

uint32_t
survey_latency(const GPtrArray *vms, const char *dir)
{
    g_autoptr(GArray) values = g_array_new(FALSE, FALSE, sizeof(gint64));

    QM_EACH_IN (const survey_vm, vm, vms) {
        g_autofree char *text = survey_read(dir, vm->resource, ".us");
        gint64 value;

        if (text != NULL &&
            g_ascii_string_to_signed(text, 10, 1, 1000000000, &value, NULL))
            g_array_append_val(values, value);
    }
    if (values->len == 0)
        return 0;
    g_array_sort(values, by_value);
    return (uint32_t) g_array_index(values, gint64, values->len / 2);
}
