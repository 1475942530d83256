/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Finds and opens vaults.  Reading registers, reserves and locks nothing, so it
 * never disturbs a VM.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/boot.h"
#include "base/cause.h"
#include "base/fd.h"
#include "base/parse.h"
#include "base/url.h"
#include "pacemaker/cib.h"
#include "base/timeouts.h"
#include "engine/local.h"
#include "vault/vault-backend.h"
#include "virt/vm.h"
#include "ops/lookup/remote-vault.h"
#include "vault-access.h"
#include "vault/vault-storage.h"
#include "vault/vault-backend.h"
#include "ops/lookup/unmounted.h"
#include "engine/job-record.h"

#define SECRET_MAX 4096 /* bytes of a secret's file */

qm_vm_ref *
qm__vm_ref_new(const char *resource, const char *vault, const char *hypervisor)
{
    qm_vm_ref *t = g_new0(qm_vm_ref, 1);

    t->resource = g_strdup(resource);
    t->vault = g_strdup(vault);
    t->hypervisor = g_strdup(hypervisor);
    return t;
}

qm_vm_ref *
qm__vm_ref_copy(const qm_vm_ref *t)
{
    qm_vm_ref *copy = qm__vm_ref_new(t->resource, t->vault, t->hypervisor);

    copy->backup_failure = g_strdup(t->backup_failure);
    copy->restore_test = g_strdup(t->restore_test);
    copy->backup_owed_us = t->backup_owed_us;
    copy->unfenced = t->unfenced;
    copy->config = qm__config_ref(t->config);
    return copy;
}

void
qm__vm_ref_free(qm_vm_ref *t)
{
    if (t == NULL)
        return;
    g_free(t->resource);
    g_free(t->vault);
    g_free(t->hypervisor);
    g_free(t->backup_failure);
    g_free(t->restore_test);
    qm__config_unref(t->config);
    g_free(t);
}

const qm_params *
qm__vm_params(const qm_vm_ref *t)
{
    return qm__config_params(t->config);
}

bool
qm__is_address(const char *text)
{
    return strstr(text, "://") != NULL || strchr(text, '/') != NULL;
}

bool
qm__is_device(const char *address)
{
    g_autoptr(qm_url) url = NULL;

    return qm_url_parse(address, &url, NULL) && qm__vault_device(url) != NULL;
}

bool
qm__parse_address(const char *text, qm_url **ret, GError **error)
{
    g_autoptr(GError) e = NULL;

    if (qm_url_parse(text, ret, &e)) {
        char *plain = qm__url_plain(*ret);

        g_free((*ret)->text);
        (*ret)->text = plain;
        return true;
    }
    return qm__fail_usage(error, "%s", e->message);
}

bool
qm__vm_refs_all(const qm_op_context *ctx, GPtrArray **ret, GError **error)
{
    g_autoptr(GPtrArray) resources = NULL;
    g_autoptr(qm_given) given = NULL;
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(GPtrArray) targets =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__vm_ref_free);

    if (!qm__cluster_given(NULL, qm__op_deadline(ctx), &cib, &given, error))
        return qm__fail_prefixed(error,
                                 "cannot read the cluster's resources: ");
    resources = qm__cib_vms(cib, given);
    QM_EACH_IN (const qm_resource, r, resources) {
        qm_vm_ref *t = qm__vm_ref_new(r->id, r->vault, r->params->hypervisor);

        t->config = qm__config_ref(r->config);
        t->backup_failure = g_strdup(r->backup_failure);
        t->restore_test = g_strdup(r->restore_test);
        t->backup_owed_us = r->backup_owed_us;
        t->unfenced = r->params->allow_unfenced;
        g_ptr_array_add(targets, t);
    }
    *ret = g_steal_pointer(&targets);
    return true;
}

/* Once a command: one may log in to several LUNs. */
static void
warn_if_open(const qm_op_context *ctx, const char *path, int fd)
{
    static bool warned;
    struct stat st;

    if (warned || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode) ||
        (st.st_mode & 077) == 0)
        return;
    warned = true;
    qm__op_warn(ctx,
                "%s: others than its owner may reach this secret (mode %04o): "
                "chmod 600 %s",
                path, (unsigned) st.st_mode & 07777u, path);
}

/* Reads as much as fits into @buf; -1: see errno. */
static ssize_t
read_file(const qm_op_context *ctx, const char *path, char *buf, size_t size)
{
    g_auto(qm_fd) fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    size_t length = 0;
    ssize_t n;

    if (fd < 0)
        return -1;
    warn_if_open(ctx, path, fd);
    do {
        n = read(fd, buf + length, size - length);
        length += n > 0 ? (size_t) n : 0;
    } while ((n > 0 && length < size) || (n < 0 && errno == EINTR));
    return n < 0 ? -1 : (ssize_t) length;
}

static bool
secret_from_file(const qm_op_context *ctx, const char *path, char **ret,
                 GError **error)
{
    char text[SECRET_MAX + 2] = {0};
    ssize_t length = read_file(ctx, path, text, sizeof text - 1);
    char *cr;
    bool ok;

    if (length < 0)
        return qm__fail(error, QM_ERROR_IO,
                        "cannot read the CHAP secret: %s: %s", path,
                        g_strerror(errno));
    g_strchomp(text);
    ok = *qm__skip_bom(text) != '\0' && length <= SECRET_MAX &&
         strlen(text) + 2 >= (size_t) length;
    if ((cr = strstr(text, "\r\n")) != NULL)
        memmove(cr, cr + 1, strlen(cr));
    if (ok)
        *ret = g_strdup(qm__skip_bom(text));
    else
        g_set_error(
            error, QM_ERROR, QM_ERROR_INVALID,
            "%s: expected the CHAP secret, and at most a second line with "
            "the target's",
            path);
    explicit_bzero(text, sizeof text);
    return ok;
}

bool
qm__op_open_vm(const qm_op_context *ctx, const char *hypervisor,
               const uint8_t *uuid, qm_vm **ret, GError **error)
{
    static const uint8_t no_vm[QM_UUID_LEN];

    return qm__vm_open(ctx->connect != NULL ? ctx->connect : hypervisor,
                       uuid != NULL ? uuid : no_vm, qm__op_deadline(ctx), ret,
                       error);
}

bool
qm__chap_secret(const qm_op_context *ctx, const qm_url *url,
                const char *hypervisor, bool own, char **ret, GError **error)
{
    const char *name = qm__url_secret_name(url);
    int64_t deadline = qm__op_deadline(ctx);
    g_autoptr(qm_vm) vm = NULL;

    if (url->user == NULL) {
        *ret = NULL;
        return true;
    }
    if (own && ctx->secret_file != NULL)
        return secret_from_file(ctx, ctx->secret_file, ret, error);
    if (!qm__op_open_vm(ctx, hypervisor, NULL, &vm, error) ||
        !qm__vm_secret(vm, name, deadline, ret, error)) {
        g_autofree char *login = qm__vault_backend(url)->describe_login(url);

        return qm__fail_prefixed(error, "%s: ", login);
    }
    return true;
}

bool
qm__vault_login_url(const qm_op_context *ctx, const qm_url *url,
                    const char *hypervisor, uint16_t node_id,
                    qm_vault_login *ret, GError **error)
{
    if (!qm__chap_secret(ctx, url, hypervisor, true, &ret->secret, error))
        return false;
    ret->params = (qm_vault_params){
        .url = url->text, .node_id = node_id, .chap_secret = ret->secret};
    return true;
}

bool
qm__vault_login(const qm_op_context *ctx, const char *address,
                const char *hypervisor, uint16_t node_id, qm_vault_login *ret,
                GError **error)
{
    g_autoptr(qm_url) url = NULL;

    if (!qm_url_parse(address, &url, error) ||
        (qm__vault_path(url) != NULL &&
         !qm__require_local_vault(ctx, qm__vault_path(url), error)) ||
        !qm__vault_login_url(ctx, url, hypervisor, node_id, ret, error))
        return false;
    ret->params.url = address;
    return true;
}

void
qm__vault_login_clear(qm_vault_login *login)
{
    g_clear_pointer(&login->secret, qm__secret_free);
}

static void
advise_rebuild(const qm_vm_ref *t, GError *error)
{
    char *text;

    if (t->resource == NULL || qm__explain_unmounted(t->vault, error) ||
        (!g_error_matches(error, QM_ERROR, QM_ERROR_NOT_FOUND) &&
         !g_error_matches(error, QM_ERROR, QM_ERROR_CORRUPT)))
        return;
    text = g_strdup_printf(
        "%s; if the vault is lost, run quickmig vault rebuild %s",
        error->message, t->resource);
    g_free(error->message);
    error->message = text;
}

bool
qm__vm_ref_open(const qm_op_context *ctx, const qm_vm_ref *t, uint16_t node_id,
                qm_vault **ret, GError **error)
{
    g_auto(qm_vault_login) login = {0};
    bool ok;

    if (t->vault == NULL && qm__vm_params(t)->config != NULL)
        return qm__fail(error, QM_ERROR_INVALID,
                        "resource %s has no vault until its first start",
                        t->resource);
    if (t->vault == NULL)
        return qm__fail(
            error, QM_ERROR_INVALID,
            "resource %s names no vault: set its parameter \"vault\"",
            t->resource);
    if (!qm__vault_login(ctx, t->vault, t->hypervisor, node_id, &login, error))
        return false;
    ok = qm_vault_open(&login.params, qm__op_deadline(ctx), ret, error);
    if (!ok && error != NULL)
        advise_rebuild(t, *error);
    return ok;
}

bool
qm__vault_open_at(const qm_op_context *ctx, const char *address,
                  uint16_t node_id, qm_vault **ret, GError **error)
{
    g_autoptr(qm_vm_ref) ref = qm__vm_ref_new(NULL, address, ctx->connect);

    return qm__vm_ref_open(ctx, ref, node_id, ret, error);
}

static bool
is_off(const qm_record *record, void *opaque, GError **error)
{
    return record->state == QM_STATE_OFF ||
           qm__refuse(error,
                      "it was changed meanwhile: its vault says %s on %s",
                      qm_state_name(record->state), record->owner.name);
}

bool
qm__vault_acquire_off(const qm_op_context *ctx, qm_vault *vault, qm_record *ret,
                      GError **error)
{
    return qm_vault_acquire(vault, is_off, NULL, qm__op_deadline(ctx), ret,
                            error);
}

bool
qm__vault_mark_unprotected(const qm_op_context *ctx, const qm_vm_ref *ref,
                           const qm_node *self, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    if (!qm__vm_ref_open(ctx, ref, (uint16_t) self->id, &vault, error) ||
        !qm__vault_acquire_off(ctx, vault, &record, error))
        return false;
    g_strlcpy(record.cause, qm__cause_text(QM_CAUSE_UNPROTECTED),
              sizeof record.cause);
    return qm__vault_amend(vault, self, &record, record.cause, error);
}

/* Another node may simply lack the storage. */
static bool
is_lost(const char *resource, const GError *why)
{
    g_autofree char *started_here = NULL;

    return g_error_matches(why, QM_ERROR, QM_ERROR_UNFORMATTED) ||
           (g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND) &&
            qm__local_find(resource, &started_here, NULL) &&
            started_here != NULL);
}

bool
qm__refuse_if_lost(const char *resource, const GError *why, GError **error)
{
    if (is_lost(resource, why) && qm__vault_is_unmounted(resource))
        return qm__refuse(error, "%s cannot be saved: %s", resource,
                          why->message);
    return !is_lost(resource, why) ||
           qm__refuse(error,
                      "%s would be shut down and could not start again; if its "
                      "vault is lost, first run quickmig vault rebuild %s: %s",
                      resource, resource, why->message);
}

bool
qm__this_node(qm_node *ret_self, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;
    qm_node self = {.id = QM_ADMIN_NODE_ID, .name = QM_ADMIN_NODE_NAME};

    /* Any failure: no cluster runs here; nothing depends on why. */
    if (qm__cluster_open(qm__deadline_in(2 * QM_S), &cluster, NULL))
        self = *qm__cluster_self(cluster);
    else if (!qm__boot_identity(self.boot, error))
        return false;
    *ret_self = self;
    return true;
}

bool
qm__lock_vm(const qm_op_context *ctx, const uint8_t *uuid, qm_lock **ret,
            GError **error)
{
    g_autofree char *path = qm__slot_path(uuid, QM_SLOT_GUEST);

    return qm__runtime_prepare(uuid, error) &&
           qm__lock_take(path, "quickmig", qm__op_deadline(ctx), ret, error);
}

bool
qm__has_owner(const qm_record *record)
{
    return record->state == QM_STATE_RUNNING ||
           record->state == QM_STATE_SAVING ||
           record->state == QM_STATE_RESTORING;
}

bool
qm__xml_may_change(const qm_record *record, void *opaque, GError **error)
{
    const qm_node *self = opaque;

    if (record->state == QM_STATE_OFF ||
        (record->state == QM_STATE_RUNNING &&
         qm_lifecycle_owner(record, self, false) == QM_OWNER_SELF))
        return true;
    if (record->state == QM_STATE_RUNNING)
        return qm__refuse(
            error,
            "the VM runs on %s, and can be changed only through that node",
            record->owner.name);
    if (record->state == QM_STATE_SAVED)
        return qm__refuse(
            error, "the VM is SAVED, and its memory fits only the disks it "
                   "had: start it first, or discard the saved "
                   "state with quickmig discard");
    return qm__refuse(error, "the VM is %s on %s: wait until that has ended",
                      qm_state_name(record->state), record->owner.name);
}
