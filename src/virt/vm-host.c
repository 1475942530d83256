/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What libvirt and the kernel know of this host: QEMU's user, secrets, free
 * memory.
 */
#include "config.h"
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <libvirt/virterror.h>
#include <uuid/uuid.h>
#include "base/fail.h"
#include "base/proc.h"
#include "vm-host.h"
#include "vm-internal.h"
#include "base/timeouts.h"
#include "base/url.h"
#include "base/xml-query.h"

#define SECRET_MAX 4096 /* bytes; CHAP takes far less */

/* --- QEMU's user --- */

static bool
run_capabilities(qm_vm *vm, virConnectPtr conn, qm__vm_args *args,
                 GError **error)
{
    args->out = virConnectGetCapabilities(conn);
    return args->out != NULL;
}

static const qm__vm_op op_capabilities = {"reading the host's capabilities",
                                          run_capabilities, 0};

/* "+64055:+64055" */
static bool
parse_label(const char *text, uid_t *ret_uid, gid_t *ret_gid)
{
    g_auto(GStrv) part = g_strsplit(text, ":", -1);
    guint64 id[2];

    if (g_strv_length(part) != 2)
        return false;
    for (int i = 0; i < 2; i++) {
        const char *p = g_strstrip(part[i]);

        if (!g_ascii_string_to_unsigned(p[0] == '+' ? p + 1 : p, 10, 0,
                                        G_MAXUINT32 - 1, &id[i], NULL))
            return false;
    }
    *ret_uid = (uid_t) id[0];
    *ret_gid = (gid_t) id[1];
    return true;
}

/* The base label is the same for every domain type; the first one will do. */
static bool
find_label(const char *capabilities, uid_t *ret_uid, gid_t *ret_gid)
{
    g_autofree char *label = qm__xml_query(
        capabilities, "/capabilities/host/secmodel[model='dac']/baselabel");

    return label != NULL && parse_label(label, ret_uid, ret_gid);
}

bool
qm__vm_qemu_user_in(const char *capabilities, uid_t *ret_uid, gid_t *ret_gid,
                    GError **error)
{
    static const char *const usual[] = {"libvirt-qemu", "qemu"};

    if (find_label(capabilities, ret_uid, ret_gid))
        return true;
    for (size_t i = 0; i < G_N_ELEMENTS(usual); i++) {
        struct passwd entry, *found = NULL;
        char buf[4096];

        if (getpwnam_r(usual[i], &entry, buf, sizeof(buf), &found) == 0 &&
            found != NULL) {
            *ret_uid = found->pw_uid;
            *ret_gid = found->pw_gid;
            return true;
        }
    }
    return qm__fail(
        error, QM_ERROR_NOT_FOUND,
        "libvirt does not report QEMU's user, and there is neither a "
        "user libvirt-qemu nor qemu");
}

bool
qm__vm_qemu_user(qm_vm *vm, int64_t deadline, uid_t *ret_uid, gid_t *ret_gid,
                 GError **error)
{
    g_autofree char *text = NULL;

    return qm__vm_call(vm, &op_capabilities, NULL, deadline, &text, NULL,
                       error) &&
           qm__vm_qemu_user_in(text, ret_uid, ret_gid, error);
}

bool
qm__vm_has_selinux(qm_vm *vm, int64_t deadline)
{
    g_autofree char *text = NULL;

    return g_file_test("/sys/fs/selinux/enforce", G_FILE_TEST_EXISTS) &&
           qm__vm_call(vm, &op_capabilities, NULL, deadline, &text, NULL,
                       NULL) &&
           strstr(text, "<model>selinux</model>") != NULL;
}

/* --- secrets --- */

typedef struct {
    const char *prefix; /* of its name */
    int usage;
    bool binary;
} secret_kind;

static const secret_kind secret_kinds[] = {
    {QM_BINARY_SECRET, VIR_SECRET_USAGE_TYPE_CEPH, true},
    {"", VIR_SECRET_USAGE_TYPE_ISCSI, false},
};

static const secret_kind *
kind_of(const char *name)
{
    const secret_kind *kind = secret_kinds;

    while (!g_str_has_prefix(name, kind->prefix))
        kind++;
    return kind;
}

static virSecretPtr
find_secret(virConnectPtr conn, const char *name)
{
    const secret_kind *kind = kind_of(name);
    uuid_t uuid;

    name += strlen(kind->prefix);
    if (uuid_parse(name, uuid) == 0)
        return virSecretLookupByUUID(conn, uuid);
    return virSecretLookupByUsage(conn, kind->usage, name);
}

static bool
secret_failed(const qm_vm *vm, const char *name, GError **error)
{
    qm__vm_failed(vm, "reading a libvirt secret", error);
    return qm__fail_prefixed(
        error,
        "secret \"%s\" (see virsh secret-list; it must not be "
        "private): ",
        name);
}

static bool
run_secret(qm_vm *vm, virConnectPtr conn, qm__vm_args *args, GError **error)
{
    virSecretPtr secret = find_secret(conn, args->in);
    bool binary = kind_of(args->in)->binary;
    unsigned char *value;
    size_t length = 0;
    bool ok = false;

    if (secret == NULL)
        return secret_failed(vm, args->in, error);
    value = virSecretGetValue(secret, &length, 0);
    if (value == NULL) {
        bool hidden = virGetLastErrorCode() == VIR_ERR_INVALID_SECRET;

        secret_failed(vm, args->in, error);
        if (binary && hidden) /* QEMU can use it, but quickmig never will */
            (*error)->code = QM_ERROR_UNSUPPORTED;
    } else if (binary && length <= SECRET_MAX) {
        args->out = g_base64_encode(value, length);
        ok = true;
    } else if (length == 0 || length > SECRET_MAX ||
               memchr(value, '\0', length) != NULL) {
        g_set_error(error, QM_ERROR, QM_ERROR_INVALID,
                    "secret \"%s\" is empty, longer than %d bytes or not text",
                    args->in, SECRET_MAX);
    } else {
        args->out = g_strndup((const char *) value, length);
        ok = true;
    }
    if (value != NULL)
        explicit_bzero(value, length);
    free(value);
    (void) virSecretFree(secret);
    return ok;
}

bool
qm__vm_secret(qm_vm *vm, const char *name, int64_t deadline, char **ret_value,
              GError **error)
{
    static const qm__vm_op op = {"reading a libvirt secret", run_secret, 0};

    return qm__vm_call(vm, &op, name, deadline, ret_value, NULL, error);
}

/* --- memory --- */

static bool
run_free_memory(qm_vm *vm, virConnectPtr conn, qm__vm_args *args,
                GError **error)
{
    uint64_t *bytes = args->data;

    *bytes = virNodeGetFreeMemory(conn);
    return *bytes != 0;
}

/* The kernel's own estimate of what can be had without swapping; libvirt
 * knows only what is wholly unused. */
static bool
available_memory(uint64_t *ret_bytes)
{
    uint64_t kib = qm__read_labelled("/proc/meminfo", "\nMemAvailable:");

    if (kib == 0 || kib > UINT64_MAX / 1024)
        return false;
    *ret_bytes = kib * 1024;
    return true;
}

bool
qm__vm_free_memory(qm_vm *vm, int64_t deadline, uint64_t *ret_bytes,
                   GError **error)
{
    static const qm__vm_op op = {"querying the host's free memory",
                                 run_free_memory, 0};

    return available_memory(ret_bytes) ||
           qm__vm_query(vm, &op, NULL, deadline, NULL, QM_VM_OUT(ret_bytes),
                        error);
}
