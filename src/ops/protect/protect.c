/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * There are never two copies: the VM is off before libvirt's definition is
 * removed, and that is before the cluster learns of it.  A failure before the
 * last step leaves the VM defined in libvirt.  A running guest is handed
 * over (protect/protect-running.h), or restarted.
 */
#include "config.h"
#include <string.h>
#include "ops/check/attached-disks.h"
#include "ops/handover/firmware-transfer.h"
#include "ops/handover/handover.h"
#include "convert.h"
#include "interrupted.h"
#include "ops/check/preflight.h"
#include "previous-params.h"
#include "protect.h"
#include "ops/registry.h"
#include "ops/lookup/resource-defaults.h"
#include "ops/cluster/resource-wait.h"
#include "protect-running.h"
#include "vault/vault-backend.h"
#include "vault/vault-name.h"
#include "vault/vault-pool.h"
#include "ops/handover/snapshot-transfer.h"
#include "engine/action/adopt.h"
#include "pacemaker/sbd.h"
#include "vault/part.h"

typedef qm_protect_result protection;

void
qm__protect_result_clear(protection *p)
{
    if (p->checks != NULL)
        g_ptr_array_unref(p->checks);
    g_clear_pointer(&p->carriers, g_ptr_array_unref);
    g_clear_pointer(&p->pools, g_ptr_array_unref);
    qm_url_free(p->url);
    qm__secret_free(p->xml);
    qm__domxml_free(p->dom);
    qm__hardware_free(p->hardware);
    qm__vm_close(p->vm);
    qm__vm_config_free(p->plan);
    qm__vd_free(p->before);
    qm__image_key_free(p->key);
    g_strfreev(p->changes);
    g_free(p->secret);
    g_free(p->node);
    g_free(p->completed);
    qm__op_unregister(p->entry);
    g_clear_error(&p->error);
}

static bool
check_cluster(const qm_op_context *ctx, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;
    qm_watchdog w = {0};
    const char *obstacle;

    if (!qm__op_cib(ctx, &cib, error) || !qm__require_managed(cib, error))
        return false;
    (void) qm__watchdog_load(cib, qm__op_deadline(ctx), &w, NULL); /* a hint */
    obstacle = qm__watchdog_obstacle(cib, &w);
    if (obstacle != NULL)
        qm__op_warn(ctx, "no VM can fail over, because %s: see quickmig doctor",
                    obstacle);
    return true;
}

static bool
mark_protected(const protection *p, qm_vault *vault, qm_record *record,
               GError **error)
{
    if (!qm__is_unprotected(record))
        return true;
    g_strlcpy(record->cause, "protected again", sizeof record->cause);
    return qm__vault_amend(vault, &p->self, record, record->cause, error);
}

/* An existing vault keeps its generation: what nodes published about an older
 * one must not match a newer one. */
static bool
update_vault(const protection *p, uint16_t node_id, GError **error)
{
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    return qm__lock_vm(p->ctx, p->dom->uuid, &lock, error) &&
           qm__vault_open_at(p->ctx, p->url->text, node_id, &vault, error) &&
           qm__vault_acquire_off(p->ctx, vault, &record, error) &&
           qm_vault_write_xml(vault, p->xml, error) &&
           qm__vault_rename(vault, p->dom->name, error) &&
           mark_protected(p, vault, &record, error);
}

static bool
format_vault(const protection *p, uint16_t node_id, GError **error)
{
    g_auto(qm_vault_login) login = {0};

    return qm__vault_login_url(p->ctx, p->url, NULL, node_id, &login, error) &&
           (p->pool == NULL ||
            qm__vault_make(&login.params, qm__op_deadline(p->ctx), error)) &&
           qm_vault_format(&login.params, p->dom->uuid, p->dom->name, p->xml,
                           p->request->force, qm__op_deadline(p->ctx), error);
}

/* Reads the XML back, because libvirt's definition is removed next. */
static bool
check_written(const protection *p, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(qm_secret_text) back = NULL;

    if (!qm__vault_open_at(p->ctx, p->url->text, 0, &vault, error) ||
        !qm_vault_read_xml(vault, &back, error))
        return false;
    return strcmp(back, p->xml) == 0 ||
           qm__refuse(error, "the XML read back from the vault differs from "
                             "what was written");
}

/* The VM may lose its resource before it has ever started. */
static bool
record_secret(const protection *p, uint16_t node_id, GError **error)
{
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    return p->secret == NULL ||
           (qm__lock_vm(p->ctx, p->dom->uuid, &lock, error) &&
            qm__vault_open_at(p->ctx, p->url->text, node_id, &vault, error) &&
            qm__vault_acquire_off(p->ctx, vault, &record, error) &&
            qm__vault_write_secret(vault, p->secret, error));
}

/* Then libvirt's XML is the running domain's, without the pending edits. */
static bool
was_undefined(const protection *p)
{
    return p->formatted && p->request->xml == NULL &&
           !(p->defined & QM_DEFINED_PERSISTENT) &&
           qm__adopt_image(p->dom->uuid) != 0;
}

static bool
make_vault(const protection *p, GError **error)
{
    uint16_t node_id = (uint16_t) p->self.id;

    if (p->reprotect || p->resuming || was_undefined(p))
        return true; /* it is up to date */
    return (p->formatted ? update_vault(p, node_id, error)
                         : format_vault(p, node_id, error)) &&
           check_written(p, error) && record_secret(p, node_id, error) &&
           (p->defined == 0 ||
            qm__snapshots_import(p->ctx, p->vm, p->url->text, error));
}

static bool
shut_down(const protection *p, GError **error)
{
    unsigned defined;

    if (!(p->defined & QM_DEFINED_ACTIVE))
        return true;
    qm__op_progress(p->ctx, "Asking the guest to shut down");
    if (!qm__vm_shutdown(p->vm, qm__op_move_deadline(p->ctx), error))
        return qm__fail_prefixed(
            error, "%s was not protected, it stays as it is: ", p->dom->name);
    return qm__vm_defined(p->vm, qm__op_deadline(p->ctx), &defined, error) &&
           (!(defined & QM_DEFINED_ACTIVE) ||
            qm__refuse(error, "%s was started again meanwhile", p->dom->name));
}

/* This host's firmware state is the newest if its libvirt had the VM last;
 * otherwise the existing vault's is. */
static bool
import_firmware(const protection *p, GError **error)
{
    return (p->formatted && p->defined == 0) ||
           qm__firmware_import(p->ctx, p->url->text, p->dom, p->xml, p->key,
                               error);
}

/* Its guest may have outlived the resource, on the node that the record names.
 * So may Pacemaker's history of it, which would take the place of a probe. */
static bool
recreate_resource(const protection *p, const char *xml, GError **error)
{
    int64_t deadline = qm__op_move_deadline(p->ctx);
    const char *id = p->plan->id;

    if (!qm__cib_apply(xml, error))
        return false;
    if (((qm__has_owner(&p->record) &&
          qm__reprobe(p->ctx, id, "quickmig", p->record.owner.name, deadline,
                      NULL)) ||
         qm__reprobe(p->ctx, id, "quickmig", NULL, deadline, error)) &&
        qm__resource_unset(id, "is-managed", error))
        return true;
    return qm__fail_prefixed(
        error,
        "resource %s exists, but Pacemaker does not manage it; fix "
        "this, then run quickmig protect %s: ",
        id, p->dom->name);
}

static bool
hand_over(protection *p, GError **error)
{
    g_autofree char *xml = qm__vm_config_xml(p->plan, true);

    if (p->request->recover)
        return recreate_resource(p, xml, error);
    /* A transient domain that ends loses its TPM's state. */
    if (p->handover.in_place && !p->resuming && !import_firmware(p, error))
        return false;
    p->live = p->resuming ||
              ((p->defined & QM_DEFINED_ACTIVE) && !p->request->restart);
    p->staged = p->before == NULL;
    if (p->before != NULL)
        return qm__protect_guest(p, error);
    if (p->live)
        return qm__protect_journal_begin(p, &p->journal, error) &&
               qm__protect_guest(p, error);
    return shut_down(p, error) && import_firmware(p, error) &&
           qm__protect_journal_begin(p, &p->journal, error) &&
           qm__vm_undefine(p->vm, qm__op_deadline(p->ctx), error);
}

/* Completes an interrupted run, which has already created the resource. */
static bool
finish(protection *p, GError **error)
{
    int64_t deadline = qm__op_move_deadline(p->ctx);
    g_autoptr(qm_vault) vault = NULL;

    qm__protect_journal_end(p->completed);
    if (!p->request->stopped &&
        !qm__await_resource(p->ctx, p->completed, QM_AWAIT_STARTED, deadline,
                            &p->node, error))
        return false;
    p->has_info = qm__vault_open_at(p->ctx, p->url->text, 0, &vault, NULL);
    if (p->has_info) {
        p->info = *qm_vault_get_info(vault);
        qm__adopt_forget(p->info.uuid);
    }
    return true;
}

/* Restores the parameters of its deleted resource. */
static void
restore_params(const protection *p)
{
    g_autofree char *text = NULL, *line = NULL;

    qm__previous_params_find(p->plan, NULL);
    text = qm__vm_config_extra(p->plan);
    line = g_strconcat("It keeps what its deleted resource had:", text, NULL);
    if (*text != '\0')
        qm__op_progress(p->ctx, "%s", line);
}

bool
qm__protect_boots(const protection *p)
{
    return !(p->defined & QM_DEFINED_ACTIVE) && !p->request->stopped &&
           !p->request->recover && !p->resuming && p->before == NULL;
}

static bool
plan(protection *p, GError **error)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();
    qm_op_context *timed = &p->timed;
    const qm_protect_request *request = p->request;
    int asked = timed->move_timeout;

    timed->move_timeout = qm__move_time(asked, 0, 0);
    if (!qm__protect_find_vault(p, error) ||
        (!request->dry_run && p->url != NULL &&
         !qm__protect_finish(timed, p->url->text, &p->completed, error)))
        return false;
    if (p->completed != NULL)
        return finish(p, error);
    if (!qm__protect_check(p, error))
        return false;
    p->checked = true;
    timed->move_timeout = qm__move_time(asked, p->dom->memory, p->rate);
    if (p->reprotect && request->resource == NULL)
        restore_params(p);
    return (request->dry_run && p->before == NULL) ||
           check_cluster(timed, error);
}

void
qm__protect_plan(const qm_op_context *ctx, const qm_protect_request *request,
                 protection *p)
{
    p->entry =
        request->dry_run ? NULL : qm__op_register("protect", request->vm);
    p->timed = *ctx;
    p->ctx = &p->timed;
    p->request = request;
    (void) plan(p, &p->error);
}

/* Whoever asks for --stopped may not know that it has been started. */
static bool
confirm_stop(const protection *p, GError **error)
{
    const qm_protect_request *r = p->request;
    g_autofree char *question = NULL;

    if (!r->stopped || r->approved || !(p->defined & QM_DEFINED_ACTIVE))
        return true;
    question = g_strdup_printf("%s is running.  Stop it, and leave it stopped?",
                               p->dom->name);
    return qm__op_confirm(p->ctx, question) == QM_ANSWER_YES ||
           qm__refuse(error,
                      "%s is running, and --stopped would stop it: leave that "
                      "out, or confirm it with --yes",
                      p->dom->name);
}

static bool
confirm(const protection *p, GError **error)
{
    return p->resuming ||
           (confirm_stop(p, error) &&
            (!p->lapses ||
             qm__op_may_discard(p->ctx, error,
                                "Convert %s without these settings?",
                                p->before->id)));
}

void
qm__protect_prepare(protection *p)
{
    if (p->error != NULL || p->completed != NULL || p->request->dry_run ||
        !confirm(p, &p->error))
        return;
    if (qm__protect_boots(p))
        qm__op_progress(p->ctx,
                        "%s is off, and will be started (--stopped leaves a VM "
                        "off)",
                        p->dom->name);
    /* The journal's lock keeps another protect from using the vault. */
    if (p->before != NULL &&
        !qm__protect_journal_begin(p, &p->journal, &p->error))
        return;
    if (!(make_vault(p, &p->error) && hand_over(p, &p->error)) &&
        p->before != NULL)
        qm__convert_withdraw(p);
}

bool
qm__op_protect(const qm_op_context *ctx, const qm_protect_request *request,
               qm_protect_result *ret, GError **error)
{
    g_autoptr(GPtrArray) wave = g_ptr_array_new();

    g_ptr_array_add(wave, ret);
    qm__protect_plan(ctx, request, ret);
    qm__protect_prepare(ret);
    qm__protect_commit(wave);
    qm__protect_watch(wave);
    return ret->error == NULL || qm__propagate(error, &ret->error);
}
