/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig protect: from a VM of libvirt's to a VM of the cluster's.
 *
 * Never two copies: the VM is off before its definition is taken away from
 * libvirt, that is before the cluster hears of it; what fails before the last
 * step leaves the VM as libvirt's, defined as it was.  A guest that runs was
 * started without gates: it is saved, and goes on behind them (takeover.h), or
 * it is started anew (--restart).
 */
#include "ops/attached-disks.h"
#include "config.h"
#include <string.h>
#include "ops/resource-defaults.h"
#include "ops/reprotect.h"
#include "ops/arrival.h"
#include "input.h"
#include "cli.h"
#include "pacemaker/cluster.h"
#include "domain/fit.h"
#include "domain/tpm.h"
#include "ops/firmware-transfer.h"
#include "ops/previous-params.h"
#include "ops/hardware.h"
#include "ops/resource-wait.h"
#include "base/timeouts.h"
#include "protect-report.h"
#include "ops/storage-deps.h"
#include "vault/vault-name.h"
#include "ops/weak-locks.h"
#include "ops/storage-owner.h"

typedef cli_protecting protection;

static void
clear(protection *p)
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
}

/* --- looking ------------------------------------------------------------- */

static bool
ask_libvirt(protection *p, const char *name, GError **error)
{
    static const uint8_t no_vm[QM_UUID_LEN];
    int64_t deadline = cli_deadline(p->o);
    g_autoptr(qm_vm) vm = NULL;

    return qm__vm_open(p->o->op.connect, no_vm, deadline, &vm, error) &&
           qm__vm_find(vm, name, deadline, &p->xml, &p->defined, error);
}

/* Restart only: to be said aloud, and no reason to refuse. */
static bool
is_warning(const protection *p, const qm_obstacle *o)
{
    return o->kind == QM_OBSTACLE_RESTART ||
           (o->kind == QM_OBSTACLE_DOUBT && p->o->force);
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
            cli_warn("%s", o->text);
            continue;
        }
        blocked = blocked || o->kind == QM_OBSTACLE_BLOCK;
        g_string_append_printf(text, "%s%s", text->len > 0 ? "; " : "",
                               o->text);
    }
    if (text->len == 0)
        return true;
    return cli_refuse(
        error, "%s cannot be protected: %s%s", p->hardware->name, text->str,
        blocked ? "" : "; --force if you have taken care of that");
}

/* Also whoever starts it from the vault's XML by hand shall not lose what its
 * TPM holds. */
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

    if (p->o->xml != NULL)
        return cli_load_xml(p->o->xml, &p->xml, &p->dom, error);
    if (ask_libvirt(p, name, &why))
        return true;
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND)) {
        g_propagate_error(error, g_steal_pointer(&why));
        return false;
    }
    if (p->before != NULL)
        p->xml = qm__takeover_xml(&p->o->op, p->before, p->url->text, name);
    if (p->xml != NULL)
        return true;
    p->again =
        qm__reprotect_read_xml(&p->o->op, p->url, name, why, &p->xml, error);
    return p->again;
}

/* Does VirtualDomain run it?  Without a cluster here, nobody can tell yet. */
static bool
look_at_cluster(protection *p, const char *name, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root;

    if (!qm__this_node(&p->self, error))
        return false;
    if (qm__cib_load(cli_deadline(p->o), &doc, &root, NULL)) {
        p->before = qm__vd_find(root, name, qm__vd_name_of);
        p->carriers = qm__carriers(root);
    }
    return p->before == NULL ||
           qm__takeover_check(&p->o->op, p->before, p->self.name, error);
}

/* The XML, from libvirt or a file; and what libvirt here has of this VM. */
static bool
look(protection *p, const char *name, GError **error)
{
    int64_t deadline = cli_deadline(p->o);

    if (!look_at_cluster(p, name, error))
        return false;
    if (p->before != NULL)
        name = p->before->vm;
    if (!find_xml(p, name, error) ||
        !qm__local_hardware(p->xml, p->carriers, &p->hardware, error) ||
        !check_obstacles(p, error) || !keep_tpm(p, error) ||
        (p->dom == NULL && !qm__domxml_parse(p->xml, &p->dom, error)))
        return false;
    if (strcmp(p->dom->name, name) != 0)
        return cli_refuse(error, "%s is the XML of %s, not of %s", p->o->xml,
                          p->dom->name, name);
    cli_protect_report_displays(p);
    return qm__vm_open(p->o->op.connect, p->dom->uuid, deadline, &p->vm,
                       error) &&
           qm__vm_defined(p->vm, deadline, &p->defined, error);
}

static bool
check_libvirt(const protection *p, GError **error)
{
    const char *name = p->dom->name;
    g_autofree char *quoted = qm__shell_word(name);

    if (p->defined & QM_DEFINED_MANAGED_SAVE)
        return cli_refuse(
            error,
            "libvirt has a saved state of %s: start it and shut it "
            "down first, or: virsh managedsave-remove %s",
            name, quoted);
    if (p->defined & QM_DEFINED_SNAPSHOTS)
        return cli_refuse(
            error,
            "libvirt has snapshots or checkpoints of %s, which "
            "would be lost: delete them first (virsh snapshot-list "
            "%s)",
            name, quoted);
    if (!(p->defined & QM_DEFINED_ACTIVE) || p->o->restart ||
        p->dom->bound == NULL)
        return true;
    if (p->o->dry_run) {
        cli_warn("%s runs and has to be restarted once: --restart", name);
        return true;
    }
    return cli_refuse(
        error,
        "%s runs, cannot be saved (%s), and has to be restarted once: "
        "--restart shuts it down and lets the cluster start it",
        name, p->dom->bound);
}

/* A vault of this VM, and off, is taken as it is. */
static bool
check_vault(protection *p, GError **error)
{
    g_autoptr(qm_vm_ref) target =
        qm__vm_ref_new(NULL, p->url->text, p->o->op.connect);
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GError) why = NULL;
    uint64_t own_rate;

    if (!qm__vm_ref_open(&p->o->op, target, 0, &vault, &why)) {
        if (why->domain == QM_ERROR && why->code == QM_ERROR_UNFORMATTED)
            return true;
        g_propagate_error(error, g_steal_pointer(&why));
        return false;
    }
    if (memcmp(qm_vault_get_info(vault)->uuid, p->dom->uuid, QM_UUID_LEN) != 0)
        return p->o->force ||
               cli_refuse(error,
                          "%s is the vault of VM \"%s\"; --force replaces it",
                          p->url->text, qm_vault_get_info(vault)->name);
    if (!qm_vault_read_record(vault, &p->record, error))
        return false;
    /* A takeover that was cut off here. */
    p->kept = p->record.owner.id == p->self.id &&
              qm__takeover_begun(&p->record, p->dom->uuid);
    if (p->record.state != QM_STATE_OFF && !p->kept &&
        !(p->again && p->record.state == QM_STATE_SAVED))
        return cli_refuse(error,
                          "its vault says that %s is %s%s%s: it is in use, or "
                          "was left so; see quickmig vault show",
                          p->dom->name, qm_state_name(p->record.state),
                          qm__has_owner(&p->record) ? " on " : "",
                          qm__has_owner(&p->record) ? p->record.owner.name
                                                    : "");
    p->formatted = true;
    own_rate = qm__vault_rate(vault);
    if (own_rate > 0) /* its own counts more */
        p->rate = own_rate;
    return true;
}

static bool
check_storage(protection *p, GError **error)
{
    char *warning = NULL;

    if (!check_vault(p, error) ||
        !qm__check_owner(&p->o->op, p->xml, p->url->text, false, error) ||
        !qm__preflight_size(&p->o->op, cli_preflight_flags(p->o), p->dom,
                            p->url, &warning, error))
        return false;
    if (warning != NULL)
        cli_warn("%s", warning);
    g_free(warning);
    qm__weak_warn(&p->o->op, p->dom->name, p->xml, p->url->dir);
    return qm__preflight_disks(&p->o->op, cli_preflight_flags(p->o), p->dom,
                               p->url, &p->checks, error) &&
           (p->record.state != QM_STATE_SAVED || p->kept ||
            qm__reprotect_check_disks(&p->record, p->xml, p->checks,
                                      p->o->force, error));
}

static bool
make_plan(protection *p, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root;

    if (!qm__cib_load(cli_deadline(p->o), &doc, &root, error))
        return false;
    p->rate = qm__slowest_rate(root);
    if (!(p->before != NULL
              ? qm__vm_config_plan_for(root, p->before->id, p->url->text,
                                       p->o->op.connect, p->dom->vcpus,
                                       p->dom->memory, p->o->stopped, &p->plan,
                                       error)
              : qm__vm_config_plan(root, p->dom->name, p->url->text,
                                   p->o->op.connect, p->dom->vcpus,
                                   p->dom->memory, p->o->stopped, &p->plan,
                                   error)))
        return false;
    p->plan->bound = p->dom->bound != NULL;
    p->plan->reserve = qm__attached_disks_reservable(root, p->dom);
    p->plan->ties =
        qm__storage_deps_for(root, p->plan->id, p->hardware, p->url->dir);
    return true;
}

static bool
check_cluster(const cli_options *o, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root;

    return qm__cib_load(cli_deadline(o), &doc, &root, error) &&
           qm__require_managed(root, error);
}

/* --- doing --------------------------------------------------------------- */

static void
say(const protection *p, const char *what)
{
    if (!p->o->json)
        g_printerr("%s\n", what);
}

static bool
is_off(const qm_record *record, void *opaque, GError **error)
{
    return record->state == QM_STATE_OFF ||
           cli_refuse(error, "it was changed meanwhile: its vault says %s",
                      qm_state_name(record->state));
}

/* A vault that is there keeps its generation: what nodes have said about an
 * older one must not fit a newer one. */
static bool
update_vault(const protection *p, uint16_t node_id, GError **error)
{
    g_autoptr(qm_vm_ref) target =
        qm__vm_ref_new(NULL, p->url->text, p->o->op.connect);
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    return qm__lock_vm(&p->o->op, p->dom->uuid, &lock, error) &&
           qm__vm_ref_open(&p->o->op, target, node_id, &vault, error) &&
           qm_vault_acquire(vault, is_off, NULL, cli_deadline(p->o), &record,
                            error) &&
           qm_vault_write_xml(vault, p->xml, error) &&
           qm__vault_rename(vault, p->dom->name, error);
}

static bool
format_vault(const protection *p, uint16_t node_id, GError **error)
{
    qm_vault_params params = {.url = p->url->text, .node_id = node_id};
    char *secret = NULL;
    bool ok;

    if (!qm__chap_secret(&p->o->op, p->url, p->o->op.connect, true, &secret,
                         error))
        return false;
    params.chap_secret = secret;
    ok = qm_vault_format(&params, p->dom->uuid, p->dom->name, p->xml,
                         p->o->force, cli_deadline(p->o), error);
    qm__secret_free(secret);
    return ok;
}

/* Reading it back is the proof: libvirt's definition goes next. */
static bool
check_written(const protection *p, GError **error)
{
    g_autoptr(qm_vm_ref) target =
        qm__vm_ref_new(NULL, p->url->text, p->o->op.connect);
    g_autoptr(qm_vault) vault = NULL;
    char *back = NULL;
    bool ok;

    if (!qm__vm_ref_open(&p->o->op, target, 0, &vault, error) ||
        !qm_vault_read_xml(vault, &back, error))
        return false;
    ok = strcmp(back, p->xml) == 0 ||
         cli_refuse(error,
                    "the vault does not give back the XML that was written");
    qm__secret_free(back);
    return ok;
}

static bool
make_vault(const protection *p, GError **error)
{
    uint16_t node_id = (uint16_t) p->self.id;

    if (p->again || p->kept)
        return true; /* it is as it shall be */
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
    say(p, "Asking the guest to shut down");
    if (!qm__vm_shutdown(p->vm, qm__deadline_in(p->o->op.move_timeout * QM_S),
                         error)) {
        g_prefix_error(
            error, "%s was not protected, it stays as it is: ", p->dom->name);
        return false;
    }
    return qm__vm_defined(p->vm, cli_deadline(p->o), &defined, error) &&
           (!(defined & QM_DEFINED_ACTIVE) ||
            cli_refuse(error, "somebody has started %s again", p->dom->name));
}

/* It is libvirt's again. */
static void
give_back(const protection *p)
{
    g_autoptr(GError) why = NULL;

    if (!(p->defined & QM_DEFINED_PERSISTENT))
        cli_warn("%s was not defined persistently: virsh create it from "
                 "quickmig vault show %s --xml",
                 p->dom->name, p->url->text);
    else if (!qm__vm_define_again(p->vm, p->xml, p->defined, cli_deadline(p->o),
                                  &why))
        cli_warn("%s could not be returned to libvirt (%s): its XML is in the "
                 "vault, quickmig vault show %s --xml",
                 p->dom->name, why->message, p->url->text);
}

/* Pacemaker has looked on every node, and found it nowhere: only now it may
 * act.  A copy under another host's libvirt would be ended otherwise. */
static bool
release(const protection *p, int64_t deadline, GError **error)
{
    const char *id = p->plan->id;

    if (qm__await_probes(&p->o->op, id, deadline, error) &&
        qm__resource_unset(id, "is-managed", error))
        return true;
    return qm__takeover_later(id, error);
}

/* Pacemaker's word is not enough: its vault has to say so, too. */
static bool
confirm(const protection *p, GError **error)
{
    g_autoptr(qm_vm_ref) target =
        qm__vm_ref_new(p->plan->id, p->url->text, p->o->op.connect);

    return qm__arrival_confirm(&p->o->op, target, p->node, error);
}

static bool
is_live(const protection *p)
{
    return p->kept || ((p->defined & QM_DEFINED_ACTIVE) && !p->o->restart);
}

static bool
take_over(const protection *p, GError **error)
{
    const qm_takeover t = {.ctx = &p->o->op,
                           .plan = p->plan,
                           .node = p->self.name,
                           .vm = p->vm,
                           .xml = p->xml,
                           .dom = p->dom,
                           .defined = p->defined,
                           .before = p->before,
                           .live = is_live(p),
                           .stopped = p->o->stopped};

    return qm__take_over(&t, error);
}

/* What this host has is the newest where its libvirt had the VM last; else the
 * vault that the VM has had knows better. */
static bool
hand_in_firmware(const protection *p, GError **error)
{
    return (p->formatted && p->defined == 0) ||
           qm__firmware_import(&p->o->op, p->url->text, p->dom, p->xml, error);
}

static bool
hand_over(const protection *p, GError **error)
{
    g_autofree char *xml = qm__vm_config_xml(p->plan, true);

    if (is_live(p) || p->before != NULL)
        return take_over(p, error);
    if (!shut_down(p, error) || !hand_in_firmware(p, error) ||
        !qm__vm_undefine(p->vm, cli_deadline(p->o), error))
        return false;
    if (!qm__cib_apply(xml, error)) {
        give_back(p);
        return false;
    }
    return release(p, qm__deadline_in(p->o->op.move_timeout * QM_S), error);
}

static bool
await_start(protection *p, GError **error)
{
    int64_t deadline = qm__deadline_in(p->o->op.move_timeout * QM_S);

    /* One that VirtualDomain did not run stays as it was, too. */
    p->off = p->o->stopped || (p->before != NULL && !p->kept &&
                               !(p->defined & QM_DEFINED_ACTIVE));
    if (p->off)
        return true;
    say(p, "Waiting for the cluster to start it");
    return qm__await_resource(p->plan->id, QM_AWAIT_STARTED, deadline, &p->node,
                              error) &&
           confirm(p, error);
}

/* What an earlier command had begun. */
static bool
finish(protection *p, char *id, GString *out, GError **error)
{
    g_autofree char *resource = id;
    int64_t deadline = qm__deadline_in(p->o->op.move_timeout * QM_S);

    if (!p->o->stopped &&
        !qm__await_resource(id, QM_AWAIT_STARTED, deadline, &p->node, error))
        return false;
    cli_protect_report_rest(p, id, out);
    return true;
}

/* Its resource was deleted, and what that was told with it. */
static void
find_former(const protection *p)
{
    g_autofree char *text = NULL, *line = NULL;

    qm__previous_params_find(p->plan, NULL);
    text = qm__vm_config_extra(p->plan);
    line = g_strconcat("It keeps what its deleted resource had:", text, NULL);
    if (*text != '\0')
        say(p, line);
}

bool
cli_protect(const cli_options *o, GString *out, GError **error)
{
    cli_options timed = *o;
    protection p = {.o = &timed};
    char *id = NULL;
    bool ok = false;

    if (o->vault == NULL) {
        g_set_error(error, QM_USAGE_ERROR, 0,
                    "protect: --vault VAULT is missing: the LUN or directory "
                    "for the VM's record and saved memory");
        return false;
    }
    timed.op.move_timeout = qm__move_time(o->op.move_timeout, 0, 0);
    if (!qm__parse_address(o->vault, &p.url, error) ||
        (!o->dry_run &&
         !qm__takeover_finish(&timed.op, p.url->text, &id, error)))
        goto out;
    if (id != NULL) {
        ok = finish(&p, id, out, error);
        goto out;
    }
    if (!look(&p, o->args[0], error) || !make_plan(&p, error) ||
        !check_libvirt(&p, error) || !check_storage(&p, error))
        goto out;
    qm__vm_config_set_rate(p.plan, p.rate);
    timed.op.move_timeout =
        qm__move_time(o->op.move_timeout, p.dom->memory, p.rate);
    for (guint i = 0; i < p.checks->len; i++)
        p.plan->unfenced |=
            ((const qm_disk_check *) p.checks->pdata[i])->unfenced;
    if (p.again)
        find_former(&p);
    if ((!o->dry_run && !check_cluster(o, error)) ||
        !qm__attached_disks_plan(&o->op, p.dom, o->dry_run, p.plan, error) ||
        (!o->dry_run && (!make_vault(&p, error) || !hand_over(&p, error) ||
                         !await_start(&p, error))))
        goto out;
    cli_protect_report(&p, out);
    ok = true;
out:
    clear(&p);
    return ok;
}
