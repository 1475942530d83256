/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Checks whether a VM can be protected, and plans its resource.  Changes
 * nothing.
 */
#include "config.h"
#include <string.h>
#include "ops/check/attached-disks.h"
#include "ops/check/definition-check.h"
#include "domain/edit/fit.h"
#include "domain/edit/tpm.h"
#include "convert.h"
#include "new-qemu.h"
#include "pacemaker/cib.h"
#include "protect.h"
#include "reprotect.h"
#include "ops/resource/storage-deps.h"
#include "ops/cluster/storage-owner.h"
#include "protect-running.h"
#include "ops/check/weak-locks.h"
#include "vault/vault-storage.h"
#include "virt/vm-bound.h"
#include "ops/lookup/transfer-rate.h"

typedef qm_protect_result protection;

static bool
read_libvirt_xml(protection *p, const char *name, GError **error)
{
    int64_t deadline = qm__op_deadline(p->ctx);
    g_autoptr(qm_vm) vm = NULL;

    return qm__op_open_vm(p->ctx, NULL, NULL, &vm, error) &&
           qm__vm_find(vm, name, deadline, &p->xml, &p->defined, error);
}

/* A VM that can only be restarted gets a warning, not a refusal. */
static bool
is_warning(const protection *p, const qm_obstacle *o)
{
    return o->kind == QM_OBSTACLE_RESTART ||
           (o->kind == QM_OBSTACLE_DOUBT &&
            (p->request->force || p->request->ignore_warnings));
}

static bool
check_obstacles(const protection *p, GError **error)
{
    g_autoptr(GString) text = g_string_new(NULL);
    bool blocked = false;

    QM_EACH_IN (const qm_obstacle, o, p->hardware->obstacles) {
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
    if (!read_libvirt_xml(p, name, &why) &&
        !g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND))
        return qm__propagate(error, &why);
    if (p->before != NULL)
        return qm__convert_read_xml(p, error);
    if (why == NULL)
        return true;
    if (p->url == NULL)
        return qm__propagate(error, &why);
    p->reprotect =
        qm__reprotect_read_xml(p->ctx, p->url, name, why, &p->xml, error);
    return p->reprotect;
}

/* Finds its VirtualDomain resource, if a cluster runs here. */
static bool
read_cluster(protection *p, const char *name, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__this_node(&p->self, error))
        return false;
    if (qm__op_cib(p->ctx, &cib, NULL)) {
        p->before = qm__vd_find(cib, name, qm__vd_name_of);
        p->carriers = qm__carriers(cib);
        if (p->pools == NULL)
            p->pools = qm__pools_of(cib);
    }
    return p->before == NULL ||
           qm__protect_check_vd(p->ctx, p->before, p->self.name, error);
}

/* Warns of networks and display addresses that only this host has. */
static void
warn_about_host(const protection *p)
{
    g_autofree char *network = qm__local_network_text(p->ctx->connect, p->dom,
                                                      qm__op_deadline(p->ctx));
    g_auto(GStrv) bound = NULL;

    if (network != NULL)
        qm__op_warn(p->ctx, "%s: %s", p->dom->name, network);
    if (!qm__fit_bound(p->xml, &bound, NULL))
        return;
    QM_EACH_STRING (address, bound) {
        g_autofree char *text = qm__display_text(address);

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
        !qm__local_hardware(p->xml, p->carriers, &p->hardware, error))
        return false;
    qm__pools_accept(p->hardware, p->pools);
    if (!check_obstacles(p, error) || !keep_tpm(p, error) ||
        (p->dom == NULL && !qm__domxml_parse(p->xml, &p->dom, error)))
        return false;
    if (strcmp(p->dom->name, name) != 0)
        return qm__refuse(error, "%s is the XML of %s, not of %s",
                          p->request->xml, p->dom->name, name);
    /* A VM that is protected again keeps its vault as it is. */
    if (!p->reprotect &&
        !qm__definition_check(p->ctx, p->request->preflight & QM_PREFLIGHT_SKIP,
                              &p->xml, error))
        return false;
    warn_about_host(p);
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
    return true;
}

static bool
plan_handover(protection *p, GError **error)
{
    const char *name = p->dom->name;
    const qm_handover_guest guest = {.vm = p->vm,
                                     .dom = p->dom,
                                     .state = p->record.state,
                                     .rate = p->rate,
                                     .reserves =
                                         qm__attached_disks_count(p->dom) > 0,
                                     .dry_run = p->request->dry_run};

    if (!(p->defined & QM_DEFINED_ACTIVE) ||
        (p->request->restart && !p->resuming))
        return true;
    if (!p->request->stopped &&
        !qm__handover_plan(p->ctx, &guest, &p->handover, error))
        return false;
    if (p->handover.in_place || qm__domxml_why_unsaved(p->dom) == NULL)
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
        name, qm__domxml_why_unsaved(p->dom));
}

/* An existing vault of this VM is reused if the VM is off. */
static bool
check_vault(protection *p, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GError) why = NULL;
    uint64_t own_rate;

    if (!qm__vault_open_at(p->ctx, p->url->text, 0, &vault, &why)) {
        if (g_error_matches(why, QM_ERROR, QM_ERROR_UNFORMATTED) ||
            (p->pool != NULL &&
             g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND)))
            return true;
        return qm__propagate(error, &why);
    }
    if (memcmp(qm_vault_get_info(vault)->uuid, p->dom->uuid, QM_UUID_LEN) != 0)
        return (p->request->force && p->pool == NULL) ||
               qm__refuse(error,
                          "%s is the vault of VM \"%s\"; --force replaces it",
                          p->url->text, qm_vault_get_info(vault)->name);
    if (!qm_vault_read_record(vault, &p->record, error))
        return false;
    /* A protect that was interrupted here. */
    p->resuming = p->record.owner.id == p->self.id &&
                  qm__protect_was_interrupted(&p->record, p->dom->uuid);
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
    g_autoptr(qm_url) pool = NULL;
    char *warning = NULL;

    if (!check_vault(p, error) ||
        (p->pool != NULL && !qm_url_parse(p->pool->address, &pool, error)) ||
        !qm__check_newcomer(p->ctx, p->xml, p->url->text, p->others, error) ||
        !qm__preflight_size(p->ctx, p->request->preflight | p->size_flags,
                            p->dom, pool != NULL ? pool : p->url, &warning,
                            error))
        return false;
    if (warning != NULL)
        qm__op_warn(p->ctx, "%s", warning);
    g_free(warning);
    qm__weak_warn(p->ctx, p->dom->name, p->xml, qm__vault_path(p->url));
    return qm__preflight_disks(p->ctx, p->request->preflight, p->dom, p->url,
                               &p->checks, error) &&
           (p->record.state != QM_STATE_SAVED || p->resuming ||
            qm__reprotect_check_disks(&p->record, p->xml, p->checks,
                                      p->request->force, error));
}

static bool
make_plan(protection *p, GError **error)
{
    const char *id = p->before != NULL ? p->before->id : p->request->resource;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(p->ctx, &cib, error))
        return false;
    if (p->before != NULL) {
        g_autoptr(qm_cib) whole = cib;

        cib = qm__vd_flatten(whole, p->before->id);
    }
    p->rate = qm__slowest_rate(cib);
    if (!(id != NULL
              ? qm__vm_config_plan_for(cib, id, p->url->text, p->ctx->connect,
                                       p->dom->vcpus, p->dom->memory,
                                       p->request->stopped, &p->plan, error)
              : qm__vm_config_plan(cib, p->dom->name, p->url->text,
                                   p->ctx->connect, p->dom->vcpus,
                                   p->dom->memory, p->request->stopped,
                                   &p->plan, error)))
        return false;
    if (qm__ask_bound(p->ctx->connect, p->dom, qm__op_deadline(p->ctx))) {
        g_autofree char *text = qm__restart_only_text(p->dom->bound);

        qm__op_warn(p->ctx, "%s", text);
    }
    if (p->before != NULL) /* the site's own constraints allow it */
        g_clear_pointer(&p->plan->allowed, g_strfreev);
    p->plan->teamed = p->dom->teamed;
    p->plan->teardown = p->dom->teardown;
    p->plan->bound = p->dom->bound != NULL;
    p->plan->ties = qm__storage_deps_for(cib, p->plan->id, p->hardware,
                                         qm__vault_path(p->url));

    return qm__protect_plan_migration(p, cib, error);
}

/* The VM passed the other checks when it was protected.  Its agent sorts out
 * the record's state, and checks the disks before it restores saved memory. */
static bool
check_recovery(protection *p, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;

    if (!qm__vault_open_at(p->ctx, p->url->text, 0, &vault, error) ||
        !qm_vault_read_record(vault, &p->record, error) ||
        !qm_vault_read_xml(vault, &p->xml, error) ||
        !qm__domxml_parse(p->xml, &p->dom, error) ||
        !qm__hardware_read(p->xml, NULL, &p->hardware, error) ||
        !make_plan(p, error))
        return false;
    p->reprotect = p->formatted = true;
    p->rate = MAX(p->rate, qm__vault_rate(vault));
    if (p->request->resource != NULL)
        return true;
    return qm__check_owner(p->ctx, p->xml, p->url->text, false, error) &&
           qm__preflight_disks(p->ctx, QM_PREFLIGHT_UNFENCED, p->dom, p->url,
                               &p->checks, error);
}

static bool
check_as_listed(const protection *p, GError **error)
{
    bool runs = p->defined & QM_DEFINED_ACTIVE;

    return !p->request->as_listed || runs != p->request->stopped ||
           qm__refuse(error, "%s was %s meanwhile: repeat the command",
                      p->dom->name, runs ? "started" : "shut down");
}

static bool
complete_plan(protection *p, GError **error)
{
    qm__vm_config_set_rate(p->plan, p->rate);
    QM_EACH_IN (const qm_disk_check, check, p->checks)
        p->plan->unfenced |= check->unfenced;
    return p->before == NULL || qm__convert_rehearse(p, error);
}

bool
qm__protect_check(protection *p, GError **error)
{
    if (p->request->recover)
        return check_recovery(p, error) && complete_plan(p, error);
    return inspect(p, p->request->vm, error) && check_as_listed(p, error) &&
           qm__protect_choose_vault(p, error) && make_plan(p, error) &&
           check_libvirt(p, error) && check_storage(p, error) &&
           complete_plan(p, error) && plan_handover(p, error) &&
           qm__protect_plan_new_qemu(p, error);
}
