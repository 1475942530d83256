/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's backup job copies all disks of a running guest as they were at one
 * instant, and leaves its checkpoints alone.
 */
#include "config.h"
#include "clone.h"
#include "tools.h"

#define ALTERNATIVE                                                            \
    "copy it on its storage, then use virt-clone --preserve-data and "         \
    "quickmig protect"

static char *
describe_job(const qm_new_vm *vm)
{
    GString *xml = g_string_new("<domainbackup mode='push'><disks>");

    for (guint i = 0; i < vm->disks->len; i++) {
        const qm_disk *d = vm->disks->pdata[i];
        g_autofree char *disk =
            g_markup_printf_escaped("<disk name='%s' type='file'><target "
                                    "file='%s'/><driver type='%s'/></disk>",
                                    d->target, vm->partial[i], d->format);

        g_string_append(xml, disk);
    }
    return g_string_free(g_string_append(xml, "</disks></domainbackup>"),
                         FALSE);
}

static bool
copy_running(qm_session *s, const qm_new_vm *vm, bool *ret_quiesced,
             GError **error)
{
    g_autofree char *job = describe_job(vm);
    uint64_t percent;
    int64_t due = 0;

    qm__session_fills(s, vm->partial[0]);
    *ret_quiesced = qm__session_freeze(s);
    if (!qm__session_change(s, QM_VM_BACKUP, job, error) ||
        (*ret_quiesced && !qm__session_thaw(s, error)))
        return false;
    while (qm__session_poll(s, error) &&
           qm__vm_backup_percent(s->vm, qm__deadline_in(60 * QM_S), &percent,
                                 error)) {
        if (percent == 100)
            return true;
        qm__report_percent(s, "copying the disks", percent, &due);
        g_usleep(200 * QM_MS);
    }
    return false;
}

static bool
copy_stopped(qm_session *s, const qm_new_vm *vm, GError **error)
{
    for (guint i = 0; i < vm->disks->len; i++) {
        const qm_disk *d = vm->disks->pdata[i];

        if (!qm__image_copy(s, d, vm->partial[i], d->format, error))
            return false;
    }
    return true;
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
                    : copy_stopped(&s, &vm, error)) ||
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
