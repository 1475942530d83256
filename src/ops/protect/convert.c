/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The preview is the conversion itself, on a copy of the CIB.  So it names
 * every change, and fails where the conversion would.
 */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include "base/share-files.h"
#include "base/share.h"
#include "base/strv.h"
#include "domain/domxml-text.h"
#include "base/timeouts.h"
#include "convert.h"
#include "ops/check/preflight.h"
#include "ops/lookup/resource-defaults.h"
#include "pacemaker/cib.h"
#include "pacemaker/edit/vm-size.h"
#include "pacemaker/model/published.h"
#include "protect-running.h"
#include "vault/vault-backend.h"
#include "vault/vault-pool.h"

typedef qm_protect_result protection;

/* --- where, and from which definition ------------------------------------ */

typedef struct {
    const char *node, *path;
} file_request;

typedef struct {
    bool readable;
} file_result;

/* A request that cannot be passed on is run on the caller's node. */
static bool
test_file(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const file_request *r = in;
    qm_node self;

    if (!qm__this_node(&self, error))
        return false;
    ((file_result *) out)->readable =
        g_ascii_strcasecmp(self.name, r->node) == 0 &&
        qm__path_access(r->path, R_OK) == 0;
    return true;
}

const qm_remote_op qm__remote_test_file = {
    .name = "test file",
    .run = test_file,
    .request = QM_FIELDS(QM_FIELD(TEXT, file_request, node),
                         QM_FIELD(TEXT, file_request, path)),
    .result = QM_FIELDS(QM_FIELD(PLAIN, file_result, readable)),
    .request_size = sizeof(file_request),
    .result_size = sizeof(file_result),
};

static bool
is_on(const qm_op_context *ctx, const char *node, const char *path)
{
    file_result there;

    return qm__remote_run_on(ctx, &qm__remote_test_file, node,
                             &(file_request){node, path}, &there, NULL) &&
           there.readable;
}

/* That node has the newest UEFI variables and TPM state. */
static const char *
last_node(const qm_cib *cib, const char *id)
{
    const char *node = NULL;
    int64_t latest = -1;

    QM_EACH (state, cib->states)
        QM_EACH (a, state->history)
            if (state->online && qm__same(a->resource, id) &&
                qm__same(a->operation, "stop") && a->time_s > latest) {
                latest = a->time_s;
                node = state->name;
            }
    return node;
}

char *
qm__convert_node(const qm_op_context *ctx, const qm_cib *cib, const qm_vd *vd)
{
    char *active = qm__active_node(ctx, vd->id);
    const char *last = last_node(cib, vd->id);
    qm_node self;

    if (active != NULL || vd->config == NULL || !qm__this_node(&self, NULL))
        return active;
    if (last != NULL && is_on(ctx, last, vd->config))
        return g_strdup(last);
    if (is_on(ctx, self.name, vd->config))
        return NULL;
    QM_EACH (state, cib->states)
        if (state->online && !state->remote &&
            is_on(ctx, state->name, vd->config))
            return g_strdup(state->name);
    return NULL;
}

/* An interrupted run may have saved the guest. */
static char *
read_saved_xml(const protection *p)
{
    g_autoptr(qm_vault) vault = NULL;
    char *xml = NULL;
    qm_record record;

    if (p->url != NULL &&
        qm__vault_open_at(p->ctx, p->url->text, 0, &vault, NULL) &&
        strcmp(qm_vault_get_info(vault)->name, p->before->vm) == 0 &&
        qm_vault_read_record(vault, &record, NULL) &&
        record.state != QM_STATE_OFF)
        (void) qm_vault_read_xml(vault, &xml, NULL);
    return xml;
}

/* libvirt would make up a UUID at each start.  This one is the same in the
 * preview, and that of a definition that libvirt has. */
static char *
with_uuid(const protection *p, const char *xml)
{
    const char *end = strstr(xml, "</name>");
    g_autoptr(qm_domxml) known = NULL;
    char text[UUID_STR_LEN];
    uuid_t uuid;

    if (end == NULL || strstr(xml, "<uuid") != NULL)
        return g_strdup(xml);
    if (p->xml != NULL && qm__domxml_parse(p->xml, &known, NULL))
        memcpy(uuid, known->uuid, sizeof uuid);
    else
        uuid_generate_sha1(uuid, *uuid_get_template("url"), xml, strlen(xml));
    uuid_unparse_lower(uuid, text);
    end += strlen("</name>");
    return g_strdup_printf("%.*s\n  <uuid>%s</uuid>%s", (int) (end - xml), xml,
                           text, end);
}

static bool
read_file(const protection *p, char **ret, GError **error)
{
    g_autoptr(qm_secret_text) data = NULL, xml = NULL;
    size_t length;

    if (!qm__file_load(p->before->config, &data, &length, error) ||
        !qm__domxml_decode(data, length, &xml, error))
        return false;
    *ret = with_uuid(p, xml);
    return true;
}

/* VirtualDomain boots the file, whatever definition libvirt keeps.  A transient
 * guest's XML is that file with the addresses and devices that it has got. */
bool
qm__convert_read_xml(protection *p, GError **error)
{
    bool runs = p->defined & QM_DEFINED_ACTIVE;
    char *xml;

    if (runs && !(p->defined & QM_DEFINED_PERSISTENT))
        return true;
    xml = read_saved_xml(p);
    if (xml == NULL && !read_file(p, &xml, error))
        return qm__fail_prefixed(error, "config of %s, on %s: ", p->before->id,
                                 p->self.name);
    qm__secret_free(p->xml);
    p->xml = xml;
    return true;
}

/* --- checks -------------------------------------------------------------- */

static bool
check_resource(const protection *p, const qm_cib *cib, GError **error)
{
    const char *id = p->before->id;
    const qm_cib_rsc *r = qm__cib_primitive(cib, id);

    if (r == NULL)
        return qm__refuse(error, "resource %s is gone", id);
    if (r->parent != NULL && (r->clone != NULL || r->group == NULL))
        return qm__refuse(error,
                          "%s is in a clone or bundle, and a protected VM runs "
                          "only once: take it out first",
                          id);
    QM_EACH (a, r->params)
        if (qm__same(a->name, "config") && a->priority == QM_CONDITIONAL)
            return qm__refuse(error,
                              "config of %s depends on a rule, and a protected "
                              "VM has one definition: set one file first",
                              id);
    return true;
}

/* The conversion would end the site's maintenance, and clear a failure.  Only
 * an interrupted protect leaves a vault that is not marked as unprotected. */
static bool
check_state(const protection *p, const qm_cib *cib, GError **error)
{
    const char *id = p->before->id;
    bool runs = p->defined & QM_DEFINED_ACTIVE;
    g_auto(qm_placement) at = {0};

    if (qm__resource_is_held(cib, id) && p->formatted &&
        !qm__is_unprotected(&p->record))
        return true;
    if (!qm__placement_after_monitor(p->ctx, id, &at, error))
        return false;
    if (!at.managed)
        return qm__refuse(error,
                          "Pacemaker does not manage %s now: end its "
                          "maintenance first, or repeat an interrupted "
                          "quickmig unprotect",
                          id);
    if (at.failed || at.blocked || runs != (qm__placement_node(&at) != NULL))
        return p->resuming ||
               qm__refuse(error,
                          "%s has failed, or Pacemaker and libvirt on %s "
                          "disagree on whether it runs: crm_resource --refresh "
                          "--resource %s first",
                          id, p->self.name, id);
    if (!runs && !p->request->stopped &&
        !qm__cib_is_stopped(cib, qm__cib_primitive(cib, id)))
        qm__op_warn(p->ctx,
                    "%s is off but not disabled, so Pacemaker may start it "
                    "(--stopped disables it)",
                    id);
    return true;
}

static bool
has_same_hardware(const qm_hardware *a, const qm_hardware *b)
{
    return a->vcpus == b->vcpus && a->memory == b->memory &&
           a->disks->len == b->disks->len && a->nics->len == b->nics->len;
}

/* The vault gets a transient guest's definition. */
static void
compare_with_file(protection *p)
{
    g_autoptr(qm_secret_text) xml = NULL;
    g_autoptr(qm_hardware) filed = NULL;
    g_autoptr(qm_domxml) dom = NULL;

    if (p->request->xml != NULL ||
        !qm__op_load_xml(NULL, p->before->config, &xml, &dom, NULL) ||
        !qm__hardware_read(xml, NULL, &filed, NULL) ||
        has_same_hardware(filed, p->hardware))
        return;
    qm__op_warn(p->ctx,
                "%s: not converted: %s has other CPUs, memory, disks or NICs "
                "than the running guest; to apply it later: quickmig edit %s "
                "--xml FILE",
                p->before->id, p->before->config, p->before->id);
    p->lapses = true;
}

/* --- the changes --------------------------------------------------------- */

void
qm__step_add(GStrv *steps, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list args;

    va_start(args, format);
    text = g_strdup_vprintf(format, args);
    va_end(args);
    qm__strv_append(steps, text);
}

static bool
has_operation(const qm_cib_rsc *r, const char *id)
{
    QM_EACH (op, r->ops)
        if (qm__same(op->id, id))
            return true;
    return false;
}

static void
list_operations(protection *p, const qm_cib_rsc *old, const qm_cib_rsc *new)
{
    QM_EACH (op, new->ops) {
        const qm_cib_op *was = qm__rsc_op(old, op->name);

        if (!has_operation(old, op->id))
            qm__step_add(
                &p->changes, "add the operation %s, with %s%s", op->name,
                op->timeout != NULL ? "timeout=" : "the timeout of op_defaults",
                op->timeout != NULL ? op->timeout : "");
        else if (was->timeout == NULL && op->timeout != NULL)
            qm__step_add(&p->changes, "set timeout=%s for the operation %s",
                         op->timeout, op->name);
    }
    QM_EACH (op, old->ops)
        if (!has_operation(new, op->id))
            qm__step_add(&p->changes, "remove the operation %s", op->name);
}

static void
list_attributes(protection *p, const char *kind, const qm_attr *old,
                const qm_attr *new)
{
    QM_EACH (a, new)
        if (a->value == qm__attr(new, a->name) &&
            !qm__same(a->value, qm__attr(old, a->name)))
            qm__step_add(&p->changes, "set the %s %s=%s", kind, a->name,
                         a->value);
}

/* @flat: @cib, in which the resource has its template's settings. */
static void
list_changes(protection *p, const qm_cib *cib, const qm_cib *flat,
             const qm_cib *converted)
{
    const char *id = p->before->id;
    const qm_cib_rsc *template = qm__cib_primitive(cib, id)->template;
    const qm_cib_rsc *old = qm__cib_primitive(flat, id);
    const qm_cib_rsc *new = qm__cib_primitive(converted, id);

    qm__step_add(
        &p->changes,
        "give resource %s the agent ocf:quickmig:VirtualMachine, and keep its "
        "parameters in the template " QM_BEFORE_PREFIX "%s",
        id, id);
    if (template != NULL)
        qm__step_add(&p->changes,
                     "replace its template %s with a copy of its settings",
                     template->id);
    QM_EACH (tag, converted->tags)
        if (template != NULL && !g_hash_table_contains(cib->ids, tag->id))
            qm__step_add(
                &p->changes,
                "let the constraints on %s name the new tag %s instead",
                template->id, tag->id);
    list_attributes(p, "parameter", NULL, new->params);
    list_attributes(p, "meta attribute", old->meta, new->meta);
    list_attributes(p, "utilization", old->utilization, new->utilization);
    list_operations(p, old, new);
    QM_EACH (c, converted->constraints)
        if (!g_hash_table_contains(cib->ids, c->id))
            qm__step_add(&p->changes, "add the constraint %s", c->id);
}

static void
warn_of_timeouts(const protection *p, const qm_cib *converted)
{
    static const char *const names[] = {"start", "migrate_from", "stop",
                                        "migrate_to"};
    const qm_cib_rsc *r = qm__cib_primitive(converted, p->before->id);
    unsigned least = qm__transfer_timeout_at(p->dom->memory, 0, p->rate);

    for (size_t i = 0; i < G_N_ELEMENTS(names); i++) {
        int64_t has = qm__cib_op_timeout(converted, qm__rsc_op(r, names[i]));
        unsigned needs = qm__same(names[i], "migrate_to")
                             ? MAX(least, p->plan->migrate)
                             : least;

        if (has >= 0 && has < (int64_t) needs * 1000)
            qm__op_warn(p->ctx,
                        "%s keeps its %s timeout of %u s, but copying its "
                        "memory may take %u s: raise it",
                        r->id, names[i], (unsigned) (has / 1000), needs);
    }
}

bool
qm__convert_rehearse(protection *p, GError **error)
{
    const char *id = p->before->id;
    g_autoptr(qm_cib) cib = NULL, flat = NULL, converted = NULL;
    g_autofree char *graph = NULL;
    g_autoptr(qm_draft) d = NULL;

    if (!qm__op_cib(p->ctx, &cib, error))
        return false;
    flat = qm__vd_flatten(cib, id);
    d = qm__draft_new(cib);
    if (!check_resource(p, flat, error) || !check_state(p, cib, error) ||
        !qm__vd_replace(d, p->plan, error))
        return false;
    converted = qm__draft_model(d);
    if (!qm__cib_graph(converted->text, qm__op_move_deadline(p->ctx), &graph,
                       error))
        return qm__fail_prefixed(error, "%s cannot be converted: ", id);
    p->stays_put =
        !qm__cib_bool(qm__cib_meta(converted, qm__cib_primitive(converted, id),
                                   "allow-migrate"),
                      true);
    list_changes(p, cib, flat, converted);
    warn_of_timeouts(p, converted);
    compare_with_file(p);
    return true;
}

/* --- after a failure ----------------------------------------------------- */

static bool
is_back(const protection *p)
{
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *r;

    return qm__op_cib(p->ctx, &cib, NULL) &&
           (r = qm__cib_primitive(cib, p->before->id)) != NULL && !r->vm &&
           !qm__resource_is_held(cib, r->id);
}

/* A directory that the administrator has made stays. */
static bool
remove_vault(const protection *p, const qm_vault_params *params, GError **error)
{
    int64_t deadline = qm__op_deadline(p->ctx);

    return qm__vault_release(params, deadline, error) &&
           (p->formatted ||
            (qm__vault_remove(params, deadline, error) &&
             (p->pool != NULL || qm__vault_make(params, deadline, error))));
}

void
qm__convert_withdraw(const protection *p)
{
    g_autoptr(qm_vm_ref) ref =
        qm__vm_ref_new(p->before->id, p->url->text, p->ctx->connect);
    g_auto(qm_vault_login) login = {0};
    g_autoptr(GError) why = NULL;

    if (!is_back(p))
        return;
    if (!qm__vault_mark_unprotected(p->ctx, ref, &p->self, &why) &&
        p->pool != NULL &&
        (g_error_matches(why, QM_ERROR, QM_ERROR_UNFORMATTED) ||
         g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND)))
        g_clear_error(&why);
    if (why == NULL &&
        qm__vault_login_url(p->ctx, p->url, NULL, (uint16_t) p->self.id, &login,
                            &why) &&
        remove_vault(p, &login.params, &why))
        return;
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_UNFORMATTED))
        qm__op_warn(p->ctx, "the vault %s may be left: %s", p->url->text,
                    why->message);
}
