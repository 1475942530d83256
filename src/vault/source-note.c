/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Text, so that a later version can add to it: what a reader does not know it
 * leaves out, and only another version number is refused.
 */
#include "config.h"
#include <string.h>
#include "part.h"
#include "source-note.h"
#include "base/key-file.h"

#define NOTE_VERSION 1
/* Only while it has a journal, so that no earlier release starts the VM. */
#define JOURNAL_VERSION 2
#define HEAD            "quickmig"
#define DISK            "disk "   /* groups of disks begin so */
#define ADDED           "added "  /* … that are not in the XML */
#define UNSURE          "unsure " /* … that may be in use */

static const qm_key head_keys[] = {
    QM_KEY("node", qm_source_note, node),
    QM_KEY("node_id", qm_source_note, node_id),
    QM_KEY("time", qm_source_note, time_us),
    QM_KEY("ended", qm_source_note, ended),
    QM_KEY("looked", qm_source_note, looked),
    QM_KEY("retired", qm_source_note, retired_us, .sparse = true),
    QM_KEY("own_copy", qm_source_note, own_copy),
    QM_KEY("devices", qm_source_note, devices, .sparse = true),
    QM_KEY("direct", qm_source_note, ungated, .sparse = true),
    QM_KEY("checkpoints", qm_source_note, checkpoints, .sparse = true),
    QM_KEY("pending", qm_source_note, pending, .sparse = true),
    QM_KEY("deferred", qm_source_note, deferred, .sparse = true),
    QM_KEY("snapshots", qm_source_note, snapshots),
    QM_KEY("rejected", qm_source_note, rejected),
    QM_KEY("rejected_of", qm_source_note, rejected_of),
    QM_KEY("unstored", qm_source_note, unstored),
    QM_KEY("unsized", qm_source_note, unsized),
    QM_KEY("restored", qm_source_note, restored, .sparse = true),
    QM_KEY("memory", qm_source_note, memory, .sparse = true),
    QM_KEY("sized_memory", qm_source_note, sized.memory, .sparse = true),
    QM_KEY("sized_vcpus", qm_source_note, sized.vcpus, .sparse = true),
    {0},
};

static const qm_key disk_keys[] = {
    QM_KEY("local", qm_disk, local),
    QM_KEY("snapshot", qm_disk, snapshot),
    QM_KEY("shallow", qm_disk, shallow),
    QM_KEY("source", qm_disk, source, .required = true),
    QM_KEY("xml", qm_disk, chain_xml, .required = true),
    QM_KEY("proof", qm_disk, proof),
    QM_KEY("sample", qm_disk, sample),
    QM_KEY("element", qm_disk, adoptable),
    {0},
};

qm_source_note *
qm__source_note_new(void)
{
    qm_source_note *note = g_new0(qm_source_note, 1);

    note->disks = qm__disks_new();
    note->added = qm__disks_new();
    note->unsure = qm__disks_new();
    note->devices = g_new0(char *, 1);
    note->ungated = g_new0(char *, 1);
    note->checkpoints = g_new0(char *, 1);
    note->pending = g_new0(char *, 1);
    note->deferred = g_new0(char *, 1);
    return note;
}

void
qm__source_note_free(qm_source_note *note)
{
    if (note == NULL)
        return;
    g_ptr_array_unref(note->disks);
    g_ptr_array_unref(note->added);
    g_ptr_array_unref(note->unsure);
    qm__keys_clear(head_keys, note);
    qm__data_note_clear(&note->data);
    g_free(note);
}

/* --- codec --------------------------------------------------------------- */

static void
disks_out(GKeyFile *file, const char *prefix, const GPtrArray *disks)
{
    QM_EACH_IN (const qm_disk, s, disks) {
        g_autofree char *group = g_strconcat(prefix, s->target, NULL);

        g_key_file_set_string(file, group, "kind",
                              s->place == QM_SOURCE_SHARED ? "shared" : "host");
        qm__keys_put(file, group, disk_keys, s);
    }
}

char *
qm__source_note_out(const qm_source_note *note)
{
    g_autoptr(GKeyFile) file = g_key_file_new();

    g_key_file_set_integer(file, HEAD, "version",
                           note->data.journal != NULL ? JOURNAL_VERSION
                                                      : NOTE_VERSION);
    qm__keys_put(file, HEAD, head_keys, note);
    qm__data_note_put(file, &note->data);
    disks_out(file, DISK, note->disks);
    disks_out(file, ADDED, note->added);
    disks_out(file, UNSURE, note->unsure);
    return g_key_file_to_data(file, NULL, NULL);
}

/* What is neither "shared" nor known counts as bound to its host. */
static bool
disk_in(GKeyFile *file, const char *group, const char *prefix, GPtrArray *disks,
        GError **error)
{
    const char *target = group + strlen(prefix);
    g_autofree char *xml = g_key_file_get_string(file, group, "xml", NULL);
    qm_disk *s;
    g_autofree char *kind = g_key_file_get_string(file, group, "kind", NULL);

    /* Whoever needs the layers reports XML that does not parse. */
    if (xml == NULL || !qm__disk_parse(xml, target, &s, NULL)) {
        s = qm__disk_new();
        s->target = g_strdup(target);
    }
    g_ptr_array_add(disks, s);
    s->place =
        g_strcmp0(kind, "shared") == 0 ? QM_SOURCE_SHARED : QM_SOURCE_HOST;
    if (qm__keys_get(file, group, disk_keys, s))
        return true;
    return qm__fail(error, QM_ERROR_CORRUPT,
                    "the source entry for disk %s is incomplete", s->target);
}

static bool
head_in(GKeyFile *file, qm_source_note *note, GError **error)
{
    int version = g_key_file_get_integer(file, HEAD, "version", NULL);

    if (version != NOTE_VERSION && version != JOURNAL_VERSION)
        return qm__fail(
            error, QM_ERROR_FORMAT,
            "the list of disk sources has version %d, this quickmig "
            "supports %d: upgrade it",
            version, JOURNAL_VERSION);
    g_strlcpy(note->node, "?", sizeof note->node);
    qm__data_note_get(file, &note->data);
    return qm__keys_get(file, HEAD, head_keys, note);
}

bool
qm__source_note_in(const char *text, size_t length, qm_source_note **ret,
                   GError **error)
{
    g_autoptr(GKeyFile) file = g_key_file_new();
    g_autoptr(qm_source_note) note = qm__source_note_new();
    g_autoptr(GError) why = NULL;
    g_auto(GStrv) groups = NULL;

    if (!g_key_file_load_from_data(file, text, length, G_KEY_FILE_NONE, &why))
        return qm__fail(error, QM_ERROR_CORRUPT, "the list of disk sources: %s",
                        why->message);
    if (!head_in(file, note, error))
        return false;
    groups = g_key_file_get_groups(file, NULL);
    for (char **group = groups; *group != NULL; group++)
        if ((g_str_has_prefix(*group, DISK) &&
             !disk_in(file, *group, DISK, note->disks, error)) ||
            (g_str_has_prefix(*group, ADDED) &&
             !disk_in(file, *group, ADDED, note->added, error)) ||
            (g_str_has_prefix(*group, UNSURE) &&
             !disk_in(file, *group, UNSURE, note->unsure, error)))
            return false;
    *ret = g_steal_pointer(&note);
    return true;
}

/* --- questions ----------------------------------------------------------- */

static bool
same_disk(const qm_disk *a, const qm_disk *b)
{
    return strcmp(a->target, b->target) == 0 &&
           strcmp(a->source, b->source) == 0 &&
           strcmp(a->chain_xml, b->chain_xml) == 0 && a->place == b->place &&
           g_strcmp0(a->proof, b->proof) == 0 &&
           g_strcmp0(a->sample, b->sample) == 0;
}

static bool
same_disks(const GPtrArray *a, const GPtrArray *b)
{
    bool same = a->len == b->len;

    for (guint i = 0; same && i < a->len; i++)
        same = same_disk(a->pdata[i], b->pdata[i]);
    return same;
}

static bool
same_lines(GStrv a, GStrv b)
{
    return g_strv_equal((const char *const *) a, (const char *const *) b);
}

static bool
same_edits(const qm_source_note *a, const qm_source_note *b)
{
    return same_lines(a->pending, b->pending) &&
           same_lines(a->deferred, b->deferred) &&
           g_strcmp0(a->rejected, b->rejected) == 0 &&
           g_strcmp0(a->unsized, b->unsized) == 0 && a->memory == b->memory &&
           a->sized.memory == b->sized.memory &&
           a->sized.vcpus == b->sized.vcpus;
}

static bool
same_snapshots(const qm_source_note *a, const qm_source_note *b)
{
    return g_strcmp0(a->snapshots, b->snapshots) == 0 &&
           g_strcmp0(a->unstored, b->unstored) == 0 &&
           ((a->checkpoints[0] == NULL && a->snapshots == NULL) ||
            a->restored == b->restored);
}

bool
qm__source_note_same_disks(const qm_source_note *a, const qm_source_note *b)
{
    return same_disks(a->disks, b->disks);
}

bool
qm__source_note_same(const qm_source_note *a, const qm_source_note *b)
{
    return same_disks(a->disks, b->disks) && same_disks(a->added, b->added) &&
           same_disks(a->unsure, b->unsure) && a->retired_us == b->retired_us &&
           g_strcmp0(a->own_copy, b->own_copy) == 0 &&
           same_lines(a->devices, b->devices) &&
           same_lines(a->ungated, b->ungated) &&
           same_lines(a->checkpoints, b->checkpoints) && same_edits(a, b) &&
           same_snapshots(a, b) && qm__data_note_same(&a->data, &b->data) &&
           ((a->checkpoints[0] == NULL && a->ungated[0] == NULL) ||
            a->looked == b->looked) &&
           (a->disks->len == 0 ||
            (a->node_id == b->node_id && a->ended == b->ended));
}

void
qm__source_note_decide(qm_source_note *note, bool switched)
{
    for (guint i = 0; switched && i < note->unsure->len; i++) {
        qm_disk *s = note->unsure->pdata[i];
        const qm_disk *was = qm__disks_find(note->disks, s->target);

        if (note->disks->len == 0)
            note->time_us = g_get_real_time();
        if (was != NULL) {
            s->snapshot = s->snapshot && was->snapshot;
            (void) g_ptr_array_remove(note->disks, (void *) was);
        }
        g_ptr_array_add(note->disks, qm__disk_ref(s));
    }
    g_ptr_array_set_size(note->unsure, 0);
}

bool
qm__source_note_empty(const qm_source_note *note)
{
    return note->disks->len == 0 && note->added->len == 0 &&
           note->unsure->len == 0 && note->retired_us == 0 &&
           note->own_copy == NULL && note->devices[0] == NULL &&
           note->ungated[0] == NULL && note->checkpoints[0] == NULL &&
           note->snapshots == NULL && note->pending[0] == NULL &&
           note->rejected == NULL && note->unstored == NULL &&
           note->unsized == NULL && note->memory == 0 &&
           note->sized.memory == 0 && note->deferred[0] == NULL &&
           qm__data_note_same(&note->data, &(qm_data_note){0});
}

const qm_disk *
qm__source_note_bound(const qm_source_note *note, uint32_t node_id)
{
    QM_EACH_IN (const qm_disk, s, note->disks)
        if (s->place == QM_SOURCE_HOST && note->node_id != node_id)
            return s;
    return NULL;
}

static char *
quote(const char *name)
{
    return strspn(name, G_CSET_a_2_z G_CSET_A_2_Z G_CSET_DIGITS "._-") ==
                   strlen(name)
               ? g_strdup(name)
               : g_shell_quote(name);
}

char *
qm__source_remedy(const qm_disk *source, const char *vm)
{
    g_autofree char *name = quote(vm);

    return source->snapshot
               ? g_strdup_printf("virsh blockcommit %s %s --active --pivot%s",
                                 name, source->target,
                                 source->shallow ? " --shallow" : "")
               : g_strdup_printf("copy disk %s back with virsh blockcopy",
                                 source->target);
}

char *
qm__source_added_remedy(const qm_disk *source, const char *vm)
{
    g_autofree char *name = quote(vm);
    g_autofree char *lun = qm__source_lun(source);

    if (lun != NULL)
        return g_strdup_printf("virsh detach-disk %s %s --live && quickmig "
                               "attach %s --disk %s",
                               name, source->target, name, lun);
    if (source->place == QM_SOURCE_SHARED)
        return g_strdup_printf("quickmig vault edit %s --from-running", name);
    return g_strdup_printf("virsh detach-disk %s %s --live", name,
                           source->target);
}

/* --- in the vault -------------------------------------------------------- */

bool
qm__source_note_read(qm_vault *vault, qm_source_note **ret, GError **error)
{
    g_autoptr(GBytes) data = NULL;
    uint64_t generation;
    size_t length;
    const char *text;

    if (!qm__part_read(vault, QM_PART_SOURCES, &data, &generation, error))
        return false;
    if (data == NULL) {
        *ret = qm__source_note_new();
        return true;
    }
    text = g_bytes_get_data(data, &length);
    if (!qm__source_note_in(text, length, ret, error))
        return qm__fail_prefixed(error, "vault %s: ", qm_vault_get_url(vault));
    (*ret)->generation = generation;
    return true;
}

bool
qm__source_note_write(qm_vault *vault, const qm_source_note *note,
                      GError **error)
{
    g_autofree char *text =
        qm__source_note_empty(note) ? g_strdup("") : qm__source_note_out(note);

    return qm__part_write(vault, QM_PART_SOURCES, text, strlen(text),
                          note->generation, error);
}
