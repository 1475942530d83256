/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "clone.h"
#include "export.h"

#define ALTERNATIVE                                                            \
    "copy it on its storage, then use virt-clone --preserve-data and "         \
    "quickmig protect"

static bool
copy_disks(qm_session *s, const qm_new_vm *vm, bool *ret_quiesced,
           GError **error)
{
    g_auto(qm_export) export = {0};

    if (!qm__export_begin(s, &export, error))
        return false;
    QM_EACH_IN (const qm_new_disk, d, vm->disks) {
        g_auto(qm_tool_image) image = {0};

        if (!qm__export_open(s, &export, d->original, &image, error) ||
            !qm__storage_write(s, &image, d->staged, error))
            return false;
    }
    *ret_quiesced = export.quiesced;
    return qm__export_end(s, &export, error);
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
        !qm__session_need_plain_disks(&s, ALTERNATIVE, error) ||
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
    if (!copy_disks(&s, &vm, &ret->quiesced, error) ||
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
