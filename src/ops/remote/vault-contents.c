/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * History entries travel as printed dictionaries, so that nodes of different
 * releases need not agree on a struct.
 */
#include "config.h"
#include "virt/vm-bound.h"
#include "virt/vm-states.h"
#include "ops/lookup/remote-vault.h"
#include "vault-contents.h"
#include "vault/long-cause.h"
#include "vault/source-note.h"
#include "vault/vm-disks.h"

typedef struct {
    const char *resource, *vault, *hypervisor;
    unsigned parts;
} request;

typedef struct {
    qm_history h;
    char *cause;
} entry;

static const qm_field *const entry_fields = QM_FIELDS(
    QM_FIELD(PLAIN, entry, h.time_us), QM_FIELD(PLAIN, entry, h.sequence),
    QM_FIELD(PLAIN, entry, h.generation), QM_FIELD(PLAIN, entry, h.from),
    QM_FIELD(PLAIN, entry, h.to), QM_FIELD(PLAIN, entry, h.node_id),
    QM_FIELD(CHARS, entry, h.node), QM_FIELD(PLAIN, entry, h.bytes),
    QM_FIELD(PLAIN, entry, h.duration_us), QM_FIELD(PLAIN, entry, h.pause_us),
    QM_FIELD(CHARS, entry, h.cause), QM_FIELD(TEXT, entry, cause));

static bool
read_history(qm_vault *vault, GStrv *ret, GError **error)
{
    g_autoptr(GArray) entries = NULL;

    if (!qm_vault_read_history(vault, &entries, error))
        return false;
    *ret = g_new0(char *, entries->len + 1);
    for (guint i = 0; i < entries->len; i++) {
        entry e = {.h = g_array_index(entries, qm_history, i)};
        g_autoptr(GVariant) packed = NULL;

        e.cause = qm__vault_whole_cause(vault, e.h.sequence, e.h.cause);
        packed = g_variant_ref_sink(qm__fields_pack(entry_fields, &e));
        (*ret)[i] = g_variant_print(packed, TRUE);
        g_free(e.cause);
    }
    return true;
}

bool
qm__vault_history_entry(const char *text, qm_history *ret, char **ret_cause,
                        GError **error)
{
    g_autoptr(GVariant) packed =
        g_variant_parse(G_VARIANT_TYPE_VARDICT, text, NULL, NULL, error);
    entry e = {0};

    if (packed == NULL)
        return false;
    (void) qm__fields_unpack(entry_fields, packed, &e, NULL); /* may be newer */
    *ret = e.h;
    *ret_cause = e.cause != NULL ? e.cause : g_strdup("");
    return true;
}

static bool
read_record(qm_vault *vault, qm_vault_contents *c, GError **error)
{
    qm_record record;

    if (!qm_vault_read_record(vault, &record, error))
        return false;
    qm_record_out(&record, c->info.uuid, c->record);
    return true;
}

static bool
read_bound(qm_vault *vault, qm_vault_contents *c, GError **error)
{
    g_autoptr(qm_source_note) note = NULL;
    const qm_disk *s;

    if (!qm__source_note_read(vault, &note, error))
        return false;
    s = qm__source_note_bound(note, 0);
    if (s != NULL) {
        c->bound_disk = g_strdup(s->target);
        c->bound_node = g_strdup(note->node);
    }
    return true;
}

/* In place of a node without quickmigd, this runs where there is no QEMU. */
static bool
query_qemu(const qm_op_context *ctx, const request *r, qm_vault_contents *c,
           GError **error)
{
    int64_t deadline = qm__op_deadline(ctx);
    g_autoptr(qm_domxml) dom = NULL;
    g_autoptr(qm_vm) vm = NULL;
    const qm_state_row *row;

    if (!qm__domxml_parse(c->xml, &dom, error) ||
        !qm__op_open_vm(ctx, r->hypervisor, dom->uuid, &vm, error) ||
        !qm__vm_get_row(vm, deadline, &row, error))
        return false;
    if (row->kind == QM_VM_NONE)
        return true;
    c->suspended = row->kind != QM_VM_RUNNING;
    c->blocker = row->migrates ? qm__vm_blocker(vm, deadline)
                               : g_strconcat("it is ", row->name, NULL);
    return qm__vm_why_paused(vm, dom, deadline, &c->paused, error);
}

static bool
read_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const request *r = in;
    g_autoptr(qm_vm_ref) ref =
        qm__vm_ref_new(r->resource, r->vault, r->hypervisor);
    g_autoptr(qm_vault) vault = NULL;
    qm_vault_contents *c = out;

    if (!qm__vm_ref_open(ctx, ref, 0, &vault, error))
        return false;
    c->info = *qm_vault_get_info(vault);
    c->url = g_strdup(qm_vault_get_url(vault));
    return (!(r->parts & QM_CONTENTS_XML) ||
            qm__vault_current_xml(vault, true, &c->xml, error)) &&
           (!(r->parts & QM_CONTENTS_RECORD) || read_record(vault, c, error)) &&
           (!(r->parts & QM_CONTENTS_HOLDER) ||
            qm_vault_read_holder(vault, &c->holder, error)) &&
           (!(r->parts & QM_CONTENTS_BOUND) || read_bound(vault, c, error)) &&
           (!(r->parts & QM_CONTENTS_QEMU) || query_qemu(ctx, r, c, error)) &&
           (!(r->parts & QM_CONTENTS_HISTORY) ||
            read_history(vault, &c->history, error));
}

const qm_remote_op qm__remote_vault_contents = {
    .name = "vault contents",
    .run = read_here,
    .request = QM_FIELDS(
        QM_FIELD(TEXT, request, resource), QM_FIELD(TEXT, request, vault),
        QM_FIELD(TEXT, request, hypervisor), QM_FIELD(PLAIN, request, parts)),
    .result = QM_FIELDS(QM_FIELDS_INFO(qm_vault_contents),
                        QM_FIELD(PLAIN, qm_vault_contents, info.format),
                        QM_FIELD(PLAIN, qm_vault_contents, info.size),
                        QM_FIELD(PLAIN, qm_vault_contents, info.image_capacity),
                        QM_FIELD(TEXT, qm_vault_contents, url),
                        QM_FIELD(TEXT, qm_vault_contents, xml),
                        QM_FIELD(PLAIN, qm_vault_contents, record),
                        QM_FIELD(PLAIN, qm_vault_contents, holder),
                        QM_FIELD(TEXT, qm_vault_contents, bound_disk),
                        QM_FIELD(TEXT, qm_vault_contents, bound_node),
                        QM_FIELD(TEXT, qm_vault_contents, blocker),
                        QM_FIELD(TEXT, qm_vault_contents, paused),
                        QM_FIELD(PLAIN, qm_vault_contents, suspended),
                        QM_FIELD(LIST, qm_vault_contents, history)),
    .request_size = sizeof(request),
    .result_size = sizeof(qm_vault_contents),
};

bool
qm__op_vault_contents(const qm_op_context *ctx, const qm_vm_ref *ref,
                      unsigned parts, qm_vault_contents *ret, GError **error)
{
    const request r = {ref->resource, ref->vault, ref->hypervisor, parts};
    g_autoptr(qm_remote_vault) away =
        ref->vault != NULL
            ? qm__remote_vault_find(ctx, ref->resource, ref->vault)
            : NULL;

    return qm__remote_run_on(ctx, &qm__remote_vault_contents,
                             away != NULL ? away->node : NULL, &r, ret, error);
}

bool
qm__op_query_qemu(const qm_op_context *ctx, const qm_vm_ref *ref,
                  const char *node, qm_vault_contents *ret, GError **error)
{
    const request r = {ref->resource, ref->vault, ref->hypervisor,
                       QM_CONTENTS_XML | QM_CONTENTS_QEMU};

    return qm__remote_run_on(ctx, &qm__remote_vault_contents, node, &r, ret,
                             error);
}

void
qm__vault_contents_clear(qm_vault_contents *contents)
{
    g_clear_pointer(&contents->xml, qm__secret_free);
    qm__fields_clear(qm__remote_vault_contents.result, contents);
}

bool
qm__op_vault_record(const qm_op_context *ctx, const qm_vm_ref *ref,
                    qm_record *ret, GError **error)
{
    g_auto(qm_vault_contents) c = {0};

    return qm__op_vault_contents(ctx, ref, QM_CONTENTS_RECORD, &c, error) &&
           qm_record_in(c.record, c.info.uuid, ret, error);
}
