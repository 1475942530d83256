/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Lists and creates snapshots.  An internal one is preferred: it has the
 * guest's memory, and a revert keeps the later ones.
 */
#include "config.h"
#include "snapshot.h"
#include <string.h>
#include "domain/domxml.h"
#include "domain/firmware.h"
#include "engine/data/data-job.h"
#include "ops/lookup/vm-report.h"
#include "tools.h"
#include "vault/vm-disks.h"
#include "virt/vm-snapshots.h"
#include "engine/action/idle-copy.h"
#include "virt/vm-checkpoints.h"
#include "storage-snapshots.h"
#include "virt/vm-bound.h"

#define SNAPSHOTS_MAX 32
#define ALTERNATIVE                                                            \
    "take snapshots on its storage between virsh domfsfreeze and domfsthaw, "  \
    "or with virsh snapshot-create-as --disk-only"

/* libvirt takes no internal snapshot of UEFI variables. */
static bool
must_be_external(const qm_session *s, bool no_memory)
{
    g_autoptr(qm_domxml) dom = NULL;
    g_auto(qm_firmware) files = {0};
    bool external =
        !qm__firmware_parse(s->xml, &files, NULL) || files.nvram != NULL;

    QM_EACH_IN (qm_disk, disk, s->disks)
        external |= strcmp(disk->format, "qcow2") != 0;
    for (guint i = 0; i < s->snapshots->len; i++)
        external |=
            ((qm_vm_snapshot *) s->snapshots->pdata[i])->overlays->len > 0;
    return external ||
           (s->running &&
            (no_memory || !qm__domxml_parse(s->definition, &dom, NULL) ||
             qm__domxml_why_unsaved(dom) != NULL ||
             qm__ask_bound(s->local.target->hypervisor, dom,
                           qm__op_deadline(s->ctx))));
}

static bool
check_texts(const qm_snapshot_request *request, const char *name,
            GError **error)
{
    if (!g_regex_match_simple("^[A-Za-z0-9][A-Za-z0-9._+-]{0,63}\\z", name,
                              G_REGEX_RAW, 0) ||
        strspn(name, G_CSET_DIGITS) == strlen(name) ||
        (request->description != NULL &&
         (strlen(request->description) > 500 ||
          !g_utf8_validate(request->description, -1, NULL))))
        return qm__fail_usage(
            error, "a snapshot's name has up to 64 letters, digits and ._+-, "
                   "not only digits; its description has up to 500 bytes");
    return true;
}

static bool
check_new(qm_session *s, const char *name, GError **error)
{
    if (qm__snapshots_find(s->snapshots, name) != NULL)
        return qm__refuse(error, "%s has a snapshot %s already", s->name, name);
    if (s->snapshots->len >= SNAPSHOTS_MAX)
        return qm__refuse(error, "%s has %u snapshots: delete one first",
                          s->name, s->snapshots->len);
    QM_EACH_IN (const qm_disk, d, s->disks) {
        g_auto(qm_image_facts) image = {0};

        if (!qm__image_inspect(d->path, d->format, qm__op_deadline(s->ctx),
                               &image, error))
            return false;
        if (g_strv_contains((const char *const *) image.snapshots, name))
            return qm__refuse(error,
                              "%s contains a snapshot %s that libvirt does not "
                              "list: choose another name",
                              d->path, name);
    }
    return true;
}

static bool
create_internal(qm_session *s, const char *xml, GError **error)
{
    g_autoptr(qm_domxml) dom = NULL;

    if (s->running && (!qm__domxml_parse(s->definition, &dom, error) ||
                       !qm__need_space(((qm_disk *) s->disks->pdata[0])->path,
                                       dom->memory, error)))
        return false;
    if (!qm__session_begin(s, error))
        return false;
    qm__session_leave(s);
    if (s->running)
        qm__op_progress(
            s->ctx,
            "%s is paused while its memory is saved; --no-memory avoids that",
            s->name);
    return qm__session_change(s, QM_VM_SNAPSHOT_INTERNAL, xml, error) &&
           qm__session_enter_resumed(s, error);
}

/* The guest writes nothing to the overlays before the vault names them. */
static bool
switch_to_overlays(qm_session *s, const char *xml, GError **error)
{
    qm_engine *e = s->local.engine;

    qm__session_note(s)->data.rewriting = true;
    return qm__session_store(s, error) && qm__data_job_pause(e, error) &&
           qm__session_change(s, QM_VM_SNAPSHOT_EXTERNAL, xml, error) &&
           qm__session_enter(s, error) && qm__data_job_resume(e, error);
}

/* Unlike a backup program's overlay, it is meant to stay. */
static bool
define_overlays(qm_session *s, GError **error)
{
    QM_EACH_IN (const qm_disk, d, s->disks) {
        const qm_disk *base = qm__layer_at_depth(s->layers, d->target, 1);

        if ((!s->running && base != NULL &&
             !qm__image_finish(s, d->path, base->path, error)) ||
            !qm__engine_define_source(s->local.engine, d->target, d->path,
                                      d->format, error))
            return false;
    }
    return qm__session_enter(s, error);
}

static bool
create_external(qm_session *s, const char *xml, bool *ret_quiesced,
                GError **error)
{
    if (!qm__session_begin(s, error))
        return false;
    qm__session_leave(s);
    *ret_quiesced = qm__session_freeze(s);
    return (s->running ||
            qm__session_change(s, QM_VM_SNAPSHOT_EXTERNAL, xml, error)) &&
           qm__session_enter(s, error) &&
           (!s->running || switch_to_overlays(s, xml, error)) &&
           (!*ret_quiesced || qm__session_thaw(s, error)) &&
           define_overlays(s, error);
}

static GStrv
name_overlays(const qm_session *s, const char *name)
{
    GStrv paths = g_new0(char *, 1);

    QM_EACH_IN (const qm_disk, d, s->disks) {
        g_autofree char *dir = g_path_get_dirname(d->path);
        g_autofree char *stem =
            g_strdup_printf("%s-%s-since-%s", s->name, d->target, name);

        qm__strv_take(&paths, qm__unused_path(dir, stem, "qcow2"));
    }
    return paths;
}

static bool
create(qm_session *s, const qm_snapshot_request *request,
       qm_snapshot_result *ret, GError **error)
{
    g_autofree char *xml = NULL, *history = NULL;
    g_auto(GStrv) overlays = NULL;

    /* libvirt 9 takes no offline snapshot of a domain with checkpoints. */
    if (!check_new(s, ret->name, error) ||
        !qm__vm_forget_checkpoint(s->vm, QM_NO_INCREMENTS,
                                  qm__op_deadline(s->ctx), error))
        return false;
    if (must_be_external(s, request->no_memory))
        overlays = name_overlays(s, ret->name);
    xml = qm__snapshot_request(ret->name, request->description, s->xml,
                               s->disks, overlays);
    history = g_strdup_printf("snapshot %s created", ret->name);
    return (overlays != NULL ? create_external(s, xml, &ret->quiesced, error)
                             : create_internal(s, xml, error)) &&
           (qm__snapshots_find(s->snapshots, ret->name) != NULL ||
            qm__refuse(error,
                       "libvirt has taken snapshot %s, but the vault does not "
                       "list it: see quickmig status",
                       ret->name)) &&
           qm__session_end(s, history, error);
}

static bool
check_change(qm_session *s, const qm_snapshot_request *request, GError **error)
{
    const qm_source_note *note = qm__session_note(s);

    if (request->action != QM_SNAPSHOT_CREATE &&
        qm__snapshots_find(s->snapshots, request->name) == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "%s has no snapshot %s",
                        s->name, request->name != NULL ? request->name : "");
    if (note->data.deleting != NULL &&
        (request->action != QM_SNAPSHOT_DELETE ||
         g_strcmp0(request->name, note->data.deleting) != 0))
        return qm__refuse(error,
                          "snapshot %s is partly deleted: first run quickmig "
                          "snapshot delete %s %s",
                          note->data.deleting, s->name, note->data.deleting);
    if (s->local.record.state == QM_STATE_SAVED &&
        request->action != QM_SNAPSHOT_REVERT)
        return qm__refuse(error,
                          "%s has saved memory, which would be lost: run "
                          "quickmig start or quickmig shutdown first",
                          s->name);
    if (!qm__session_need_defined_disks(s, error))
        return false;
    return qm__session_need_files(s, ALTERNATIVE, error) &&
           qm__session_need_sound_disks(s, error);
}

static bool
change(qm_session *s, const qm_snapshot_request *request,
       qm_snapshot_result *ret, GError **error)
{
    if (!check_change(s, request, error))
        return false;
    return request->action == QM_SNAPSHOT_CREATE
               ? create(s, request, ret, error)
           : request->action == QM_SNAPSHOT_REVERT
               ? qm__snapshot_revert(s, request, ret, error)
               : qm__snapshot_delete(s, request->name, error);
}

/* Without the storage's tools, quickmig cannot have taken any. */
static bool
list_on_storage(qm_session *s, qm_snapshot_result *ret, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (!qm__storage_has_snapshots(s->disks) ||
        qm__storage_snapshot_list(s, ret, &why))
        return true;
    if (why->code != QM_ERROR_UNSUPPORTED)
        return qm__propagate(error, &why);
    qm__op_warn(s->ctx, "the storage's snapshots are not listed: %s",
                why->message);
    return true;
}

/* A list must not wait for a backup, and needs no working node. */
static bool
list(const qm_op_context *ctx, const char *vm, qm_snapshot_result *ret,
     GError **error)
{
    g_autoptr(qm_source_note) note = NULL;
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(qm_vm_ref) ref = NULL;
    g_autoptr(qm_secret_text) xml = NULL;
    g_autoptr(GPtrArray) layers = NULL;
    qm_record record;

    if (!qm__vm_ref_find(ctx, vm, &ref, error) ||
        !qm__vm_ref_open(ctx, ref, 0, &vault, error) ||
        !qm_vault_read_record(vault, &record, error))
        return false;
    ret->info = *qm_vault_get_info(vault);
    g_clear_pointer(&vault, qm_vault_close);
    if (record.state == QM_STATE_RUNNING) {
        qm__local_vm_sync(ctx, ref);
    } else if (record.state == QM_STATE_OFF &&
               !qm__data_job_is_locked(ret->info.uuid)) {
        g_auto(qm_session) s = {0};
        g_autoptr(GError) why = NULL;

        if (!qm__session_open(&s, ctx, "snapshot list", vm, &why))
            qm__op_warn(ctx, "the list was not compared with the images: %s",
                        why->message);
    }
    if (!qm__vm_ref_open(ctx, ref, 0, &vault, error) ||
        !qm__source_note_read(vault, &note, error))
        return false;
    ret->snapshots = g_steal_pointer(&note->snapshots);
    ret->deleting = g_steal_pointer(&note->data.deleting);
    return qm_vault_read_xml(vault, &xml, error) &&
           qm__vm_disks(xml, note, QM_DISKS_BOOT, &layers, error) &&
           list_on_storage(
               &(qm_session){.ctx = ctx, .local.target = ref, .disks = layers},
               ret, error);
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    static const char *const jobs[] = {[QM_SNAPSHOT_CREATE] = "snapshot create",
                                       [QM_SNAPSHOT_REVERT] = "snapshot revert",
                                       [QM_SNAPSHOT_DELETE] =
                                           "snapshot delete"};
    g_autoptr(GDateTime) now = g_date_time_new_now_local();
    const qm_snapshot_request *request = in;
    qm_snapshot_result *ret = out;
    g_auto(qm_session) s = {0};

    if (request->action == QM_SNAPSHOT_LIST)
        return list(ctx, request->vm, ret, error);
    if (request->action >= G_N_ELEMENTS(jobs))
        return qm__refuse(error, "the VM's node has an older quickmig");
    ret->name = request->name != NULL
                    ? g_strdup(request->name)
                    : g_date_time_format(now, "%Y-%m-%d-%H%M%S");
    if ((request->action == QM_SNAPSHOT_CREATE &&
         !check_texts(request, ret->name, error)) ||
        !qm__session_open(&s, ctx, jobs[request->action], request->vm, error))
        return false;
    ret->info = s.local.info;
    if (request->dry_run && s.local.record.state == QM_STATE_SAVED)
        qm__op_warn(ctx, "%s would lose its saved memory", s.name);
    if (qm__storage_has_snapshots(s.layers))
        return qm__storage_snapshot_change(&s, request, ret, error);
    if (!change(&s, request, ret, error))
        return false;
    ret->snapshots = qm__snapshots_pack(s.snapshots);
    return true;
}

const qm_remote_op qm__remote_snapshot = {
    .name = "snapshot",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_snapshot_request, vm),
                         QM_FIELD(PLAIN, qm_snapshot_request, action),
                         QM_FIELD(TEXT, qm_snapshot_request, name),
                         QM_FIELD(TEXT, qm_snapshot_request, description),
                         QM_FIELD(PLAIN, qm_snapshot_request, no_memory),
                         QM_FIELD(PLAIN, qm_snapshot_request, force),
                         QM_FIELD(PLAIN, qm_snapshot_request, dry_run)),
    .result = QM_FIELDS(QM_FIELDS_INFO(qm_snapshot_result),
                        QM_FIELD(TEXT, qm_snapshot_result, name),
                        QM_FIELD(TEXT, qm_snapshot_result, snapshots),
                        QM_FIELD(TEXT, qm_snapshot_result, deleting),
                        QM_FIELD(PLAIN, qm_snapshot_result, quiesced),
                        QM_FIELD(PLAIN, qm_snapshot_result, on_storage),
                        QM_FIELD(PLAIN, qm_snapshot_result, resumed),
                        QM_FIELD(PLAIN, qm_snapshot_result, booted)),
    .request_size = sizeof(qm_snapshot_request),
    .result_size = sizeof(qm_snapshot_result),
};
