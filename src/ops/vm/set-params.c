/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The change is made in a copy of the CIB first.  Pacemaker's scheduler then
 * shows which values the agent would get, and that nothing would be restarted.
 */
#include "config.h"
#include <string.h>
#include "base/units.h"
#include "ops/cluster/cluster-retry.h"
#include "config/migration-uri.h"
#include "config/param-value.h"
#include "domain/domxml.h"
#include "ops/handover/firmware-transfer.h"
#include "image/room.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "pacemaker/probe-history.h"
#include "pacemaker/rest.h"
#include "pacemaker/simulate/simulation.h"
#include "ops/plan/reboots.h"
#include "ops/registry.h"
#include "set-params.h"
#include "ops/remote/vault-contents.h"
#include "ops/lookup/vm-report.h"

#define WAIT_S 300 /* for the cluster to become idle, and the reload */

typedef struct {
    const qm_op_context *ctx;
    const qm_set_request *request;
    qm_set_result *result;
    qm_vm_ref *target;
    GPtrArray
        *values; /* char *: for each of the result's names; NULL removes */
    qm_cib *cib;
    qm_draft *draft;
    char *node; /* where it runs; NULL: nowhere */
    bool managed;
    int64_t deadline;
} setter;

/* --- the request --------------------------------------------------------- */

/* An unknown parameter can be removed. */
static bool
parse_value(const setter *s, const char *name, const char *text, char **ret,
            GError **error)
{
    const qm_parameter *p = qm__parameter_find(name);
    g_autoptr(GError) why = NULL;

    if (p == NULL &&
        (*text != '\0' || qm__config_given(s->target->config, name) == NULL))
        return qm__fail_usage(
            error, "unknown parameter \"%s\"; quickmig set %s --list shows all",
            name, s->target->resource);
    if (p != NULL && !p->reloadable)
        return qm__refuse(error, "a change of %s would restart %s: use %s",
                          name, s->target->resource,
                          strcmp(name, "vault") == 0 ? "quickmig vault move"
                                                     : "crm or pcs");
    if (*text == '\0' || qm__parameter_parse(p, text, ret, &why))
        return true;
    return qm__fail_usage(error, "%s", why->message);
}

static bool
parse_assignment(setter *s, const char *text, GError **error)
{
    size_t length = strcspn(text, "=");
    g_autofree char *name = g_strndup(text, length);
    char *value = NULL;

    if (text[length] != '=' || !g_utf8_validate(text, -1, NULL))
        return qm__fail_usage(error, "%s: expected NAME=VALUE", name);
    if (qm__ids_contain(s->result->names, name))
        return qm__fail_usage(error, "%s is given twice", name);
    if (!parse_value(s, name, text + length + 1, &value, error))
        return false;
    g_ptr_array_add(s->result->names, g_steal_pointer(&name));
    g_ptr_array_add(s->values, value);
    return true;
}

/* --- the copy of the CIB ------------------------------------------------- */

static bool
edit(const setter *s, qm_draft *d, GError **error)
{
    const char *id = s->target->resource;

    if (qm__cib_primitive(s->cib, id) == NULL)
        return qm__refuse(error, "resource %s no longer exists", id);
    for (guint i = 0; i < s->values->len; i++)
        qm__draft_set_param(d, id, s->result->names->pdata[i],
                            s->values->pdata[i]);
    return true;
}

static bool
simulate(setter *s, GError **error)
{
    g_autoptr(qm_simulation) sim = NULL;
    const qm_primitive *primitive;

    if (!qm__simulation_new(s->cib, &sim, error))
        return false;
    s->node = g_strdup(qm__simulation_node(sim, s->target->resource));
    primitive = qm__simulation_primitive(sim, s->target->resource);
    s->managed = primitive != NULL && primitive->managed;
    qm__probe_duplicates_drop(qm__simulation_edit(sim));
    if (!edit(s, qm__simulation_edit(sim), error) ||
        !qm__simulation_run(sim, error))
        return false;
    qm__effects_find_reboots(s->ctx, qm__simulation_effects(sim), true);
    QM_EACH_IN (const qm_effect, e, qm__simulation_effects(sim)) {
        g_autofree char *text = qm__effect_text(e);
        g_autofree char *done = qm__effect_announcement(e);

        if (e->kind != QM_EFFECT_START && e->kind != QM_EFFECT_MIGRATE &&
            !s->request->force)
            return qm__refuse(error, "%s (--force sets it anyway)", text);
        qm__op_warn(s->ctx, "%s", s->request->dry_run ? text : done);
    }
    return true;
}

static bool
evaluate(const setter *s, const char *cib, qm_config **ret, GError **error)
{
    g_autoptr(qm_given) given = NULL;
    qm_node self;

    if (!qm__this_node(&self, error) ||
        !qm__cib_given(cib, s->node != NULL ? s->node : self.name,
                       qm__op_deadline(s->ctx), &given, error))
        return false;
    *ret = qm__given_config(given, s->target->resource);
    return true;
}

static bool
check_effective(const setter *s, GError **error)
{
    for (guint i = 0; i < s->values->len; i++) {
        const char *name = s->result->names->pdata[i],
                   *value = s->values->pdata[i];
        const char *after = qm__config_given(s->result->after, name);
        bool removed =
            value == NULL &&
            g_strcmp0(after, qm__config_given(s->result->before, name)) != 0;

        if (g_strcmp0(after, value) != 0 && !removed)
            return qm__refuse(error,
                              "%s gets %s from a rule, template, group or "
                              "shared set: change it there with crm or pcs",
                              s->target->resource, name);
    }
    return true;
}

static bool
plan(setter *s, GError **error)
{
    qm_set_result *r = s->result;
    g_autofree char *edited = NULL;

    if (!qm__draft_load(qm__op_deadline(s->ctx), &s->cib, &s->draft, error))
        return false;
    if (!edit(s, s->draft, error))
        return false;
    edited = qm__draft_text(s->draft);
    if (!simulate(s, error) || !evaluate(s, s->cib->text, &r->before, error) ||
        !evaluate(s, edited, &r->after, error))
        return false;
    r->changed = !qm__config_equal(r->before, r->after);
    return check_effective(s, error);
}

/* --- can the VM still be saved and migrated? ----------------------------- */

static bool
check_direct(const qm_params *p, GError **error)
{
    if (!qm__params_need_uri(p))
        return true;
    if (p->migration_uri == NULL)
        return qm__refuse(error, "mode=direct needs migration_uri");
    return p->image_secret == NULL ||
           qm__migration_uri_is_encrypted(p->migration_uri) ||
           qm__refuse(error,
                      "with image_secret, migration_uri must use TLS or SSH");
}

static bool
check_space(const setter *s, GError **error)
{
    g_auto(qm_vault_contents) c = {0};
    g_autoptr(qm_domxml) dom = NULL;
    g_autofree char *has = NULL, *needs = NULL;

    if (!qm__op_vault_contents(s->ctx, s->target, QM_CONTENTS_XML, &c, error) ||
        !qm__domxml_parse(c.xml, &dom, error))
        return false;
    has = qm__bytes(c.info.image_capacity);
    needs = qm__bytes(qm__room_to_save(dom->memory));
    return c.info.image_capacity >= qm__room_to_save(dom->memory) ||
           qm__refuse(error,
                      "its memory would need %s in its vault, which has space "
                      "for %s: see quickmig vault move",
                      needs, has);
}

/* What the vault holds is encrypted with the old secret. */
static bool
check_secret(const setter *s, const char *secret, GError **error)
{
    g_autoptr(qm_image_key) key = NULL;

    if (s->node == NULL)
        return qm__refuse(error, "change image_secret only while the VM runs");
    return qm__image_key_fetch(s->ctx, s->target, secret, &key, error);
}

/* Only what this change makes worse. */
static bool
check_usable(const setter *s, GError **error)
{
    const qm_params *old = qm__config_params(s->result->before);
    const qm_params *new = qm__config_params(s->result->after);
    g_autoptr(GError) why = NULL;

    if ((!check_direct(old, NULL) || check_direct(new, &why)) &&
        (qm__params_need_image(old) || !qm__params_need_image(new) ||
         check_space(s, &why)) &&
        (g_strcmp0(old->image_secret, new->image_secret) == 0 ||
         check_secret(s, new->image_secret, &why)))
        return true;
    if (!s->request->force)
        return qm__refuse(error, "%s: %s (--force sets it anyway)",
                          s->target->resource, why->message);
    qm__op_warn(s->ctx, "%s: %s", s->target->resource, why->message);
    return true;
}

/* --- the operation ------------------------------------------------------- */

/* A change of the CIB aborts the transition, which can turn any VM's migration
 * into a restart. */
static bool
await_idle(const setter *s, GError **error)
{
    bool idle;

    if (!qm__cluster_rests(NULL, qm__op_deadline(s->ctx), &idle, error))
        return false;
    if (!idle)
        qm__op_progress(s->ctx, "waiting for the cluster to become idle");
    return idle || qm__await_idle(s->ctx, s->deadline, error);
}

static bool
apply(const setter *s, GError **error)
{
    const char *id = s->target->resource;

    if (!qm__probe_duplicates_remove(qm__op_deadline(s->ctx), error) ||
        !qm__draft_commit(s->draft, error))
        return false;
    if (!s->managed && s->node != NULL)
        qm__op_warn(s->ctx,
                    "%s is unmanaged: the change applies when Pacemaker "
                    "manages it again",
                    id);
    if (qm__cluster_await_rest_of(id, s->deadline, error))
        return true;
    return qm__fail_prefixed(
        error, "the parameters of %s are stored, but not yet in effect: ", id);
}

static bool
run(setter *s, GError **error)
{
    g_autoptr(qm_op_entry) entry = NULL;

    if (!qm__vm_ref_find_resource(s->ctx, s->request->vm, &s->target, error))
        return false;
    s->result->resource = g_strdup(s->target->resource);
    QM_EACH_STRING (a, s->request->assignments)
        if (!parse_assignment(s, a, error))
            return false;
    if (s->values->len == 0 || s->request->dry_run)
        return plan(s, error) && check_usable(s, error);
    entry = qm__op_register("set", s->request->vm);
    return await_idle(s, error) && plan(s, error) && check_usable(s, error) &&
           (!s->result->changed || apply(s, error));
}

bool
qm__op_set(const qm_op_context *ctx, const qm_set_request *request,
           qm_set_result *ret, GError **error)
{
    g_autoptr(GPtrArray) values = g_ptr_array_new_with_free_func(g_free);
    setter s = {.ctx = ctx,
                .request = request,
                .result = ret,
                .values = values,
                .deadline = qm__deadline_in(WAIT_S * QM_S)};
    bool ok;

    *ret = (qm_set_result){.names = g_ptr_array_new_with_free_func(g_free)};
    ok = run(&s, error);
    qm__vm_ref_free(s.target);
    qm__cib_unref(s.cib);
    qm__draft_free(s.draft);
    g_free(s.node);
    return ok;
}

void
qm__set_result_clear(qm_set_result *result)
{
    g_clear_pointer(&result->resource, g_free);
    g_clear_pointer(&result->names, g_ptr_array_unref);
    g_clear_pointer(&result->before, qm__config_unref);
    g_clear_pointer(&result->after, qm__config_unref);
}
