/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * There are never two copies: the VM is off before libvirt's definition is
 * removed, and that is before the cluster learns of it.  A failure before the
 * last step leaves the VM defined in libvirt.  A running guest has no gates: it
 * is saved and resumed behind them (takeover.h), or restarted.
 */
#include "config.h"
#include <string.h>
#include "arrival.h"
#include "attached-disks.h"
#include "domain/fit.h"
#include "domain/tpm.h"
#include "firmware-transfer.h"
#include "previous-params.h"
#include "protect.h"
#include "registry.h"
#include "reprotect.h"
#include "resource-defaults.h"
#include "resource-wait.h"
#include "storage-deps.h"
#include "storage-owner.h"
#include "takeover.h"
#include "vault/vault-name.h"
#include "weak-locks.h"

typedef qm_protect_result protection;

void
qm__protect_result_clear(protection *p)
{
    if (p->checks != NULL)
        g_ptr_array_unref(p->checks);
    g_clear_pointer(&p->carriers, g_ptr_array_unref);
    qm_url_free(p->url);
    qm__secret_free(p->xml);
    qm__domxml_free(p->dom);
    qm__hardware_free(p->hardware);
    qm__vm_close(p->vm);
    qm__vm_config_free(p->plan);
    qm__vd_free(p->before);
    g_free(p->node);
    g_free(p->completed);
}

/* --- checks -------------------------------------------------------------- */

static bool
read_libvirt_xml(protection *p, const char *name, GError **error)
{
    static const uint8_t no_vm[QM_UUID_LEN];
    int64_t deadline = qm__op_deadline(p->ctx);
    g_autoptr(qm_vm) vm = NULL;

    return qm__vm_open(p->ctx->connect, no_vm, deadline, &vm, error) &&
           qm__vm_find(vm, name, deadline, &p->xml, &p->defined, error);
}

/* A VM that can only be restarted gets a warning, not a refusal. */
static bool
is_warning(const protection *p, const qm_obstacle *o)
{
    return o->kind == QM_OBSTACLE_RESTART ||
           (o->kind == QM_OBSTACLE_DOUBT && p->request->force);
}

static bool
check_obstacles(const protection *p, GError **error)
{
    g_autoptr(GString) text = g_string_new(NULL);
    bool blocked = false;

    for (guint i = 0; i < p->hardware->obstacles->len; i++) {
        const qm_obstacle *o = p->hardware->obstacles->pdata[i];

        if (o->kind == QM_OBSTACLE_NOTE)
            continue;
        if (is_warning(p, o)) {
            qm__op_warn(p->ctx, "%s", o->text);
            continue;
        }
        blocked = blocked || o->kind == QM_OBSTACLE_BLOCK;
        g_string_append_printf(text, "%s%s", text->len > 0 ? "; " : "",
                               o->text);
    }
    if (text->len == 0)
        return true;
    return qm__refuse(
        error, "%s cannot be protected: %s%s", p->hardware->name, text->str,
        blocked ? "" : "; --force if you have taken care of that");
}

/* Keeps the TPM's state also for someone who starts the vault's XML by hand. */
static bool
keep_tpm(protection *p, GError **error)
{
    char *kept;

    if (!qm__tpm_keep_text(p->xml, &kept, error))
        return false;
    if (kept != NULL) {
        qm__secret_free(p->xml);
        p->xml = kept;
    }
    return true;
}

static bool
find_xml(protection *p, const char *name, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (p->request->xml != NULL)
        return qm__op_load_xml(p->ctx, p->request->xml, &p->xml, &p->dom,
                               error);
    if (read_libvirt_xml(p, name, &why))
        return true;
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND)) {
        g_propagate_error(error, g_steal_pointer(&why));
        return false;
    }
    if (p->before != NULL)
        p->xml = qm__takeover_xml(p->ctx, p->before, p->url->text, name);
    if (p->xml != NULL)
        return true;
    p->reprotect =
        qm__reprotect_read_xml(p->ctx, p->url, name, why, &p->xml, error);
    return p->reprotect;
}

/* Finds its VirtualDomain resource, if a cluster runs here. */
static bool
read_cluster(protection *p, const char *name, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root;

    if (!qm__this_node(&p->self, error))
        return false;
    if (qm__cib_load(qm__op_deadline(p->ctx), &doc, &root, NULL)) {
        p->before = qm__vd_find(root, name, qm__vd_name_of);
        p->carriers = qm__carriers(root);
    }
    return p->before == NULL ||
           qm__takeover_check(p->ctx, p->before, p->self.name, error);
}

/* Warns of displays that listen on an address of this host. */
static void
warn_about_displays(const protection *p)
{
    g_auto(GStrv) bound = NULL;

    if (!qm__fit_bound(p->xml, &bound, NULL))
        return;
    for (char **address = bound; *address != NULL; address++) {
        g_autofree char *text = qm__display_text(*address);

        qm__op_warn(p->ctx, "%s: %s", p->dom->name, text);
    }
}

/* Reads the XML, from libvirt or a file, and the VM's state in this host's
 * libvirt. */
static bool
inspect(protection *p, const char *name, GError **error)
{
    int64_t deadline = qm__op_deadline(p->ctx);

    if (!read_cluster(p, name, error))
        return false;
    if (p->before != NULL)
        name = p->before->vm;
    if (!find_xml(p, name, error) ||
        !qm__local_hardware(p->xml, p->carriers, &p->hardware, error) ||
        !check_obstacles(p, error) || !keep_tpm(p, error) ||
        (p->dom == NULL && !qm__domxml_parse(p->xml, &p->dom, error)))
        return false;
    if (strcmp(p->dom->name, name) != 0)
        return qm__refuse(error, "%s is the XML of %s, not of %s",
                          p->request->xml, p->dom->name, name);
    warn_about_displays(p);
    return qm__vm_open(p->ctx->connect, p->dom->uuid, deadline, &p->vm,
                       error) &&
           qm__vm_defined(p->vm, deadline, &p->defined, error);
}

static bool
check_libvirt(const protection *p, GError **error)
{
    const char *name = p->dom->name;
    g_autofree char *quoted = qm__shell_word(name);

    if (p->defined & QM_DEFINED_MANAGED_SAVE)
        return qm__refuse(
            error,
            "libvirt has a saved state of %s: start it and shut it "
            "down first, or: virsh managedsave-remove %s",
            name, quoted);
    if (p->defined & QM_DEFINED_SNAPSHOTS)
        return qm__refuse(
            error,
            "libvirt has snapshots or checkpoints of %s, which "
            "would be lost: delete them first (virsh snapshot-list "
            "%s)",
            name, quoted);
    if (!(p->defined & QM_DEFINED_ACTIVE) || p->request->restart ||
        p->dom->bound == NULL)
        return true;
    if (p->request->dry_run) {
        qm__op_warn(p->ctx, "%s runs and has to be restarted once: --restart",
                    name);
        return true;
    }
    return qm__refuse(
        error,
        "%s runs, cannot be saved (%s), and has to be restarted once: "
        "--restart shuts it down and lets the cluster start it",
        name, p->dom->bound);
}

/* An existing vault of this VM is reused if the VM is off. */
static bool
check_vault(protection *p, GError **error)
{
    g_autoptr(qm_vm_ref) target =
        qm__vm_ref_new(NULL, p->url->text, p->ctx->connect);
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GError) why = NULL;
    uint64_t own_rate;

    if (!qm__vm_ref_open(p->ctx, target, 0, &vault, &why)) {
        if (why->domain == QM_ERROR && why->code == QM_ERROR_UNFORMATTED)
            return true;
        g_propagate_error(error, g_steal_pointer(&why));
        return false;
    }
    if (memcmp(qm_vault_get_info(vault)->uuid, p->dom->uuid, QM_UUID_LEN) != 0)
        return p->request->force ||
               qm__refuse(error,
                          "%s is the vault of VM \"%s\"; --force replaces it",
                          p->url->text, qm_vault_get_info(vault)->name);
    if (!qm_vault_read_record(vault, &p->record, error))
        return false;
    /* A takeover that was interrupted here. */
    p->resuming = p->record.owner.id == p->self.id &&
                  qm__takeover_begun(&p->record, p->dom->uuid);
    if (p->record.state != QM_STATE_OFF && !p->resuming &&
        !(p->reprotect && p->record.state == QM_STATE_SAVED))
        return qm__refuse(error,
                          "its vault says that %s is %s%s%s: it is in use, or "
                          "was left so; see quickmig vault show",
                          p->dom->name, qm_state_name(p->record.state),
                          qm__has_owner(&p->record) ? " on " : "",
                          qm__has_owner(&p->record) ? p->record.owner.name
                                                    : "");
    p->formatted = true;
    own_rate = qm__vault_rate(vault);
    if (own_rate > 0) /* its own measurement is better */
        p->rate = own_rate;
    return true;
}

static bool
check_storage(protection *p, GError **error)
{
    char *warning = NULL;

    if (!check_vault(p, error) ||
        !qm__check_owner(p->ctx, p->xml, p->url->text, false, error) ||
        !qm__preflight_size(p->ctx, p->request->preflight, p->dom, p->url,
                            &warning, error))
        return false;
    if (warning != NULL)
        qm__op_warn(p->ctx, "%s", warning);
    g_free(warning);
    qm__weak_warn(p->ctx, p->dom->name, p->xml, p->url->dir);
    return qm__preflight_disks(p->ctx, p->request->preflight, p->dom, p->url,
                               &p->checks, error) &&
           (p->record.state != QM_STATE_SAVED || p->resuming ||
            qm__reprotect_check_disks(&p->record, p->xml, p->checks,
                                      p->request->force, error));
}

static bool
make_plan(protection *p, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root;

    if (!qm__cib_load(qm__op_deadline(p->ctx), &doc, &root, error))
        return false;
    p->rate = qm__slowest_rate(root);
    if (!(p->before != NULL
              ? qm__vm_config_plan_for(root, p->before->id, p->url->text,
                                       p->ctx->connect, p->dom->vcpus,
                                       p->dom->memory, p->request->stopped,
                                       &p->plan, error)
              : qm__vm_config_plan(root, p->dom->name, p->url->text,
                                   p->ctx->connect, p->dom->vcpus,
                                   p->dom->memory, p->request->stopped,
                                   &p->plan, error)))
        return false;
    p->plan->bound = p->dom->bound != NULL;
    p->plan->reserve = qm__attached_disks_reservable(root, p->dom);
    p->plan->ties =
        qm__storage_deps_for(root, p->plan->id, p->hardware, p->url->dir);
    return true;
}

static bool
check_cluster(const qm_op_context *ctx, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root;

    return qm__cib_load(qm__op_deadline(ctx), &doc, &root, error) &&
           qm__require_managed(root, error);
}

/* --- changes ------------------------------------------------------------- */

static bool
is_off(const qm_record *record, void *opaque, GError **error)
{
    return record->state == QM_STATE_OFF ||
           qm__refuse(error, "it was changed meanwhile: its vault says %s",
                      qm_state_name(record->state));
}

/* An existing vault keeps its generation: what nodes published about an older
 * one must not match a newer one. */
static bool
update_vault(const protection *p, uint16_t node_id, GError **error)
{
    g_autoptr(qm_vm_ref) target =
        qm__vm_ref_new(NULL, p->url->text, p->ctx->connect);
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    return qm__lock_vm(p->ctx, p->dom->uuid, &lock, error) &&
           qm__vm_ref_open(p->ctx, target, node_id, &vault, error) &&
           qm_vault_acquire(vault, is_off, NULL, qm__op_deadline(p->ctx),
                            &record, error) &&
           qm_vault_write_xml(vault, p->xml, error) &&
           qm__vault_rename(vault, p->dom->name, error);
}

static bool
format_vault(const protection *p, uint16_t node_id, GError **error)
{
    qm_vault_params params = {.url = p->url->text, .node_id = node_id};
    char *secret = NULL;
    bool ok;

    if (!qm__chap_secret(p->ctx, p->url, p->ctx->connect, true, &secret, error))
        return false;
    params.chap_secret = secret;
    ok = qm_vault_format(&params, p->dom->uuid, p->dom->name, p->xml,
                         p->request->force, qm__op_deadline(p->ctx), error);
    qm__secret_free(secret);
    return ok;
}

/* Reads the XML back, because libvirt's definition is removed next. */
static bool
check_written(const protection *p, GError **error)
{
    g_autoptr(qm_vm_ref) target =
        qm__vm_ref_new(NULL, p->url->text, p->ctx->connect);
    g_autoptr(qm_vault) vault = NULL;
    char *back = NULL;
    bool ok;

    if (!qm__vm_ref_open(p->ctx, target, 0, &vault, error) ||
        !qm_vault_read_xml(vault, &back, error))
        return false;
    ok = strcmp(back, p->xml) == 0 ||
         qm__refuse(error,
                    "the vault does not give back the XML that was written");
    qm__secret_free(back);
    return ok;
}

static bool
make_vault(const protection *p, GError **error)
{
    uint16_t node_id = (uint16_t) p->self.id;

    if (p->reprotect || p->resuming)
        return true; /* it is up to date */
    return (p->formatted ? update_vault(p, node_id, error)
                         : format_vault(p, node_id, error)) &&
           check_written(p, error);
}

static bool
shut_down(const protection *p, GError **error)
{
    unsigned defined;

    if (!(p->defined & QM_DEFINED_ACTIVE))
        return true;
    qm__op_progress(p->ctx, "Asking the guest to shut down");
    if (!qm__vm_shutdown(p->vm, qm__deadline_in(p->ctx->move_timeout * QM_S),
                         error)) {
        g_prefix_error(
            error, "%s was not protected, it stays as it is: ", p->dom->name);
        return false;
    }
    return qm__vm_defined(p->vm, qm__op_deadline(p->ctx), &defined, error) &&
           (!(defined & QM_DEFINED_ACTIVE) ||
            qm__refuse(error, "somebody has started %s again", p->dom->name));
}

/* Restores the definition in libvirt. */
static void
define_again(const protection *p)
{
    g_autoptr(GError) why = NULL;

    if (!(p->defined & QM_DEFINED_PERSISTENT))
        qm__op_warn(p->ctx,
                    "%s was not defined persistently: virsh create it from "
                    "quickmig vault show %s --xml",
                    p->dom->name, p->url->text);
    else if (!qm__vm_define_again(p->vm, p->xml, p->defined,
                                  qm__op_deadline(p->ctx), &why))
        qm__op_warn(
            p->ctx,
            "%s could not be returned to libvirt (%s): its XML is in the "
            "vault, quickmig vault show %s --xml",
            p->dom->name, why->message, p->url->text);
}

/* Pacemaker may manage it only after its probes found it on no node.  Otherwise
 * it would stop a copy under another host's libvirt. */
static bool
start_managing(const protection *p, int64_t deadline, GError **error)
{
    const char *id = p->plan->id;

    if (qm__await_probes(p->ctx, id, deadline, error) &&
        qm__resource_unset(id, "is-managed", error))
        return true;
    return qm__takeover_later(id, error);
}

/* Pacemaker's status is not enough: the vault must agree. */
static bool
confirm_start(const protection *p, GError **error)
{
    g_autoptr(qm_vm_ref) target =
        qm__vm_ref_new(p->plan->id, p->url->text, p->ctx->connect);

    return qm__arrival_confirm(p->ctx, target, p->node, error);
}

static bool
is_live(const protection *p)
{
    return p->resuming ||
           ((p->defined & QM_DEFINED_ACTIVE) && !p->request->restart);
}

static bool
take_over(const protection *p, GError **error)
{
    const qm_takeover t = {.ctx = p->ctx,
                           .plan = p->plan,
                           .node = p->self.name,
                           .vm = p->vm,
                           .xml = p->xml,
                           .dom = p->dom,
                           .defined = p->defined,
                           .before = p->before,
                           .live = is_live(p),
                           .stopped = p->request->stopped};

    return qm__take_over(&t, error);
}

/* This host's firmware state is the newest if its libvirt had the VM last;
 * otherwise the existing vault's is. */
static bool
import_firmware(const protection *p, GError **error)
{
    return (p->formatted && p->defined == 0) ||
           qm__firmware_import(p->ctx, p->url->text, p->dom, p->xml, error);
}

static bool
hand_over(const protection *p, GError **error)
{
    g_autofree char *xml = qm__vm_config_xml(p->plan, true);

    if (is_live(p) || p->before != NULL)
        return take_over(p, error);
    if (!shut_down(p, error) || !import_firmware(p, error) ||
        !qm__vm_undefine(p->vm, qm__op_deadline(p->ctx), error))
        return false;
    if (!qm__cib_apply(xml, error)) {
        define_again(p);
        return false;
    }
    return start_managing(p, qm__deadline_in(p->ctx->move_timeout * QM_S),
                          error);
}

static bool
await_start(protection *p, GError **error)
{
    int64_t deadline = qm__deadline_in(p->ctx->move_timeout * QM_S);

    /* A VM that was stopped under VirtualDomain stays stopped. */
    p->off = p->request->stopped || (p->before != NULL && !p->resuming &&
                                     !(p->defined & QM_DEFINED_ACTIVE));
    if (p->off)
        return true;
    qm__op_progress(p->ctx, "Waiting for the cluster to start it");
    return qm__await_resource(p->plan->id, QM_AWAIT_STARTED, deadline, &p->node,
                              error) &&
           confirm_start(p, error);
}

/* Completes an interrupted run, which has already created the resource. */
static bool
finish(protection *p, GError **error)
{
    int64_t deadline = qm__deadline_in(p->ctx->move_timeout * QM_S);
    g_autoptr(qm_vm_ref) target =
        qm__vm_ref_new(p->completed, p->url->text, p->ctx->connect);
    g_autoptr(qm_vault) vault = NULL;

    if (!p->request->stopped &&
        !qm__await_resource(p->completed, QM_AWAIT_STARTED, deadline, &p->node,
                            error))
        return false;
    p->has_info = qm__vm_ref_open(p->ctx, target, 0, &vault, NULL);
    if (p->has_info)
        p->info = *qm_vault_get_info(vault);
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

/* @timed: p->ctx, whose time limit follows what is known of the VM. */
static bool
run(protection *p, qm_op_context *timed, GError **error)
{
    const qm_protect_request *request = p->request;
    int asked = timed->move_timeout;

    timed->move_timeout = qm__move_time(asked, 0, 0);
    if (!qm__parse_address(request->vault, &p->url, error) ||
        (!request->dry_run &&
         !qm__takeover_finish(timed, p->url->text, &p->completed, error)))
        return false;
    if (p->completed != NULL)
        return finish(p, error);
    if (!inspect(p, request->vm, error) || !make_plan(p, error) ||
        !check_libvirt(p, error) || !check_storage(p, error))
        return false;
    qm__vm_config_set_rate(p->plan, p->rate);
    timed->move_timeout = qm__move_time(asked, p->dom->memory, p->rate);
    for (guint i = 0; i < p->checks->len; i++)
        p->plan->unfenced |=
            ((const qm_disk_check *) p->checks->pdata[i])->unfenced;
    if (p->reprotect)
        restore_params(p);
    if ((!request->dry_run && !check_cluster(timed, error)) ||
        !qm__attached_disks_plan(timed, p->dom, request->dry_run, p->plan,
                                 error) ||
        (!request->dry_run && (!make_vault(p, error) || !hand_over(p, error) ||
                               !await_start(p, error))))
        return false;
    p->plan->daemon |= p->plan->daemon_made;
    return true;
}

bool
qm__op_protect(const qm_op_context *ctx, const qm_protect_request *request,
               qm_protect_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry =
        request->dry_run ? NULL : qm__op_register("protect", request->vm);
    qm_op_context timed = *ctx;
    bool ok;

    ret->ctx = &timed;
    ret->request = request;
    ok = run(ret, &timed, error);
    ret->ctx = NULL;
    return ok;
}
