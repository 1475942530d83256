/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's backup job exports all disks of a running guest as they were at one
 * instant, and leaves its checkpoints alone.  qemu-img copies them, so the
 * original's QEMU never gets access to the clone's files.
 */
#include "config.h"
#include "clone.h"
#include "engine/data/scratch-files.h"
#include "tools.h"
#include "virt/vm-busy.h"

#define CALL_TIME (60 * QM_S)
#define ALTERNATIVE                                                            \
    "copy it on its storage, then use virt-clone --preserve-data and "         \
    "quickmig protect"

static char *
describe_job(const qm_new_vm *vm, const char *scratch, const char *socket)
{
    GString *xml = g_string_new("<domainbackup mode='pull'>");

    g_string_append_printf(xml, "<server transport='unix' socket='%s'/><disks>",
                           socket);
    QM_EACH_IN (const qm_disk, d, vm->disks) {
        g_autofree char *disk = g_markup_printf_escaped(
            "<disk name='%s'><scratch file='%s/backup.%s'/></disk>", d->target,
            scratch, d->target);

        g_string_append(xml, disk);
    }
    return g_string_free(g_string_append(xml, "</disks></domainbackup>"),
                         FALSE);
}

/* @socket NULL: from the images. */
static bool
copy_disks(qm_session *s, const qm_new_vm *vm, const char *socket,
           GError **error)
{
    for (guint i = 0; i < vm->disks->len; i++) {
        const qm_disk *d = vm->disks->pdata[i];
        g_autofree char *uri =
            g_strconcat("nbd+unix:///", d->target, "?socket=", socket, NULL);
        char raw[] = "raw";
        const qm_disk export = {
            .target = d->target, .format = raw, .path = uri};

        if (!qm__image_copy(s, socket != NULL ? &export : d, vm->partial[i],
                            d->format, error))
            return false;
    }
    return true;
}

/* If something else has ended it, the last reads may have had newer data. */
static bool
end_job(qm_session *s, GError **error)
{
    int64_t deadline = qm__deadline_in(CALL_TIME);
    g_autofree char *job = NULL;

    if (!qm__vm_busy(s->vm, deadline, &job, error))
        return false;
    if (job == NULL)
        return qm__fail(error, QM_ERROR_IO,
                        "libvirt's backup job for %s was cancelled", s->name);
    if (!qm__vm_cancel_jobs(s->vm, deadline, error))
        return false;
    while (job != NULL) {
        g_clear_pointer(&job, g_free);
        g_usleep(100 * QM_MS);
        if (!qm__vm_busy(s->vm, deadline, &job, error))
            return false;
    }
    return true;
}

static bool
copy_running(qm_session *s, const qm_new_vm *vm, bool *ret_quiesced,
             GError **error)
{
    g_autofree char *scratch = NULL, *socket = NULL, *job = NULL;

    if (!qm__scratch_files_prepare(s->local.info.uuid, s->name, &scratch,
                                   &socket, error))
        return false;
    job = describe_job(vm, scratch, socket);
    s->scratch_floor = qm__scratch_files_floor();
    if (!qm__session_poll(s, error))
        return false;
    *ret_quiesced = qm__session_freeze(s);
    return qm__session_change(s, QM_VM_BACKUP, job, error) &&
           (!*ret_quiesced || qm__session_thaw(s, error)) &&
           copy_disks(s, vm, socket, error) && end_job(s, error);
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_clone_request *request = in;
    g_auto(qm_new_vm) vm = {.request = &request->as};
    g_auto(qm_firmware_state) firmware = {0};
    g_auto(qm_session) s = {0};
    qm_clone_result *ret = out;
    uint64_t bytes = 0;

    if (!qm__session_open(&s, ctx, "clone", request->vm, error) ||
        !qm__session_need_files(&s, ALTERNATIVE, error) ||
        !qm__session_need_sound_disks(&s, error))
        return false;
    qm__session_leave(&s);
    vm.config = s.local.target->config;
    QM_EACH_IN (qm_disk, disk, s.disks)
        bytes += qm__session_disk_bytes(&s, disk->target);
    if (!qm__new_vm_plan(&s, &vm, s.definition, s.disks, bytes, error) ||
        !qm__firmware_state_read(s.xml, &firmware, error) ||
        !qm__session_enter(&s, error) || !qm__session_begin(&s, error))
        return false;
    qm__session_leave(&s);
    if (!(s.running ? copy_running(&s, &vm, &ret->quiesced, error)
                    : copy_disks(&s, &vm, NULL, error)) ||
        !qm__session_enter(&s, error) || !qm__session_end(&s, NULL, error))
        return false;
    ret->disks = g_strdupv(vm.paths);
    return qm__new_vm_create(&(qm_session){.ctx = ctx}, &vm, &firmware,
                             &ret->info, error);
}

const qm_remote_op qm__remote_clone = {
    .name = "clone",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_clone_request, vm),
                         QM_FIELDS_NEW_VM(qm_clone_request)),
    .result = QM_FIELDS(QM_FIELDS_INFO(qm_clone_result),
                        QM_FIELD(LIST, qm_clone_result, disks),
                        QM_FIELD(PLAIN, qm_clone_result, quiesced)),
    .request_size = sizeof(qm_clone_request),
    .result_size = sizeof(qm_clone_result),
};
