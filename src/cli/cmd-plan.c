/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig plan, and the plan that quickmig move shows before it asks.
 */
#include "config.h"
#include <string.h>
#include "base/plain.h"
#include "base/timeouts.h"
#include "cli.h"
#include "effects.h"
#include "ops/move/move-plan.h"

static void
print_script(const qm_move_plan *p, GString *out)
{
    const char *r = p->survey.target->resource, *n = p->target;

    g_string_append_printf(
        out,
        "#!/bin/sh\n"
        "# Moves %s to %s.\n"
        "set -e\n"
        "if command -v crm >/dev/null; then\n"
        "    crm resource move %s %s force\n"
        "    crm_resource --wait\n"
        "    crm resource clear %s\n"
        "else\n"
        "    pcs resource move-with-constraint %s %s\n"
        "    crm_resource --wait\n"
        "    pcs resource clear %s\n"
        "fi\n"
        "crm_resource --wait\n"
        "crm_resource --resource %s --locate | grep -q 'on: %s *$'\n",
        p->survey.info.name, n, r, n, r, r, n, r, r, n);
}

static const char *
mode_text(const qm_move_plan *p)
{
    if (p->forecast.method == QM_METHOD_SAVE)
        return p->survey.steps != NULL
                   ? "saved, then moved with its storage, then restored"
                   : "saved, then restored";
    if (p->forecast.method == QM_METHOD_PAUSED)
        return p->survey.transport->uses_image
                   ? "quick, paused for the whole copy"
                   : "direct, paused for the whole copy";
    if (p->forecast.method != QM_METHOD_LIVE)
        return qm__method_name(p->forecast.method);
    if (qm__params_need_uri(qm__vm_params(p->survey.target)))
        return "direct: as requested";
    if (!p->survey.transport->uses_image)
        return "direct, or else through the vault";
    if (g_strcmp0(p->survey.mode, "live") == 0)
        return "live: as requested; quick where QEMU cannot";
    return "auto: live where QEMU can, else quick";
}

static bool
is_other(const qm_move_plan *p, const qm_effect *e)
{
    return strcmp(e->resource, p->survey.target->resource) != 0;
}

static void
print_others(const qm_move_plan *p, GString *out)
{
    unsigned n = 0;

    QM_EACH_IN (const qm_effect, e, p->effects) {
        g_autofree char *text = qm__effect_text(e);

        if (is_other(p, e))
            g_string_append_printf(out, "  %-9s %s\n",
                                   n++ == 0 ? "others:" : "", text);
    }
    if (n == 0)
        g_string_append_printf(
            out, "  others:   %s\n",
            p->effects != NULL ? "no other resource is touched" : "not known");
}

static void
print_rehearsal(const qm_move_plan *p, GString *out)
{
    const qm_rehearsal *r = qm__move_survey_rehearsal(&p->survey, p->target);
    g_autofree char *text = r != NULL ? cli_rehearsal_text(r) : NULL;

    if (r == NULL)
        return;
    g_string_append_printf(out, "  verify:   rehearsal on %s: %s", p->target,
                           text);
    if (r->reason != NULL)
        g_string_append_printf(out, " (%s)", r->reason);
    if (r->inspected != NULL)
        g_string_append_printf(out, "; only inspected: %s", r->inspected);
    g_string_append_c(out, '\n');
}

static const char *
origin(const qm_forecast *f)
{
    if (f->limited)
        return "migration_speed; faster if the timeout requires it";
    switch (f->from) {
    case QM_FROM_NODES:
        return "the rate of the last images on both nodes";
    case QM_FROM_LAST:
        return "as in its last save or migration";
    default:
        return "a guess: nothing was measured yet";
    }
}

/* "fs_web 340 ms, drbd_web" */
static char *
storage_text(const qm_move_plan *p)
{
    g_autoptr(GString) text = g_string_new(NULL);

    for (guint i = 0; i < p->survey.steps->len; i++) {
        const qm_carrier_step *step = p->survey.steps->pdata[i];
        g_autofree char *took =
            step->us > 0 ? qm__duration((uint64_t) step->us) : NULL;

        g_string_append_printf(text, "%s%s%s%s", i > 0 ? ", " : "", step->id,
                               took != NULL ? " " : "",
                               took != NULL ? took : "");
    }
    return g_string_free(g_steal_pointer(&text), FALSE);
}

/* What the guest stands still for, one after the other. */
static void
print_pause(const qm_move_plan *p, GString *out)
{
    const qm_forecast *f = &p->forecast;
    g_autofree char *pause = qm__duration(f->pause_us);
    g_autofree char *save = qm__duration(f->save_us);
    g_autofree char *restore = qm__duration(f->restore_us);
    g_autofree char *storage = p->survey.steps != NULL ? storage_text(p) : NULL;

    if (f->method == QM_METHOD_SAVE) {
        g_string_append_printf(
            out, "  pause:    %s: save %s, %s%srestore %s (%s)\n%s", pause,
            save, storage != NULL ? storage : "", storage != NULL ? ", " : "",
            restore,
            p->survey.pause_us == 0 ? "a guess: it was never moved"
                                    : "as measured last",
            storage != NULL ? "  storage:  moves with it\n" : "");
        return;
    }
    g_string_append_printf(
        out,
        "  pause:    %s (%s)\n"
        "  storage:  %s %s; its disks are handed over at the end\n",
        pause,
        f->diverges
            ? "the copy would not converge: on_downtime_exceeded applies"
        : f->restores_later             ? "the destination has no quickmigd"
        : f->method == QM_METHOD_PAUSED ? "the whole copy"
        : f->throttle > 0               ? "with the guest throttled"
        : p->survey.pause_us == 0       ? "a guess: it was never moved"
        : f->method == QM_METHOD_QUICK  ? "its last move's, at this rate"
                                        : "as in its last move",
        p->survey.transport->uses_image ? "through" : "ownership by",
        p->survey.target->vault);
}

static void
print_load(const qm_move_plan *p, GString *out)
{
    g_autofree char *rate = qm__speed(p->survey.load.dirty_rate, QM_S);

    if (!p->survey.load.known)
        return;
    g_string_append_printf(out, "  guest:    dirties %s",
                           p->survey.load.dirty_rate > 0 ? rate
                                                         : "hardly any memory");
    if (p->forecast.throttle > 0)
        g_string_append_printf(out, "; it would be throttled by %u %%",
                               p->forecast.throttle);
    g_string_append_c(out, '\n');
}

static void
print_copy(const qm_move_plan *p, GString *out)
{
    const qm_forecast *f = &p->forecast;
    g_autofree char *bytes = qm__bytes(f->bytes);
    g_autofree char *took = qm__duration(f->took_us);
    g_autofree char *rate = qm__speed(f->rate, QM_S);

    g_string_append_printf(out, "  copy:     %s in %s, at %s (%s)\n", bytes,
                           took, rate, origin(f));
    print_load(p, out);
    print_pause(p, out);
}

static void
print_text(const qm_move_plan *p, GString *out)
{
    const qm_forecast *f = &p->forecast;

    g_string_append_printf(
        out, "%s: %s -> %s\n", p->survey.info.name,
        p->survey.where != NULL ? p->survey.where : "nowhere", p->target);
    QM_EACH_ITEM (const qm_plan_check, c, p->checks)
        g_string_append_printf(out, "  %-6s %-9s %s\n", c->ok ? "ok" : "FAILED",
                               c->what, c->text);
    g_string_append_printf(out, "  mode:     %s%s%s\n", mode_text(p),
                           f->why[0] != '\0' ? ": " : "", f->why);
    if (f->method == QM_METHOD_REBOOT)
        g_string_append(out, "  pause:    until it has booted; the guest "
                             "loses its memory\n");
    else
        print_copy(p, out);
    print_rehearsal(p, out);
    print_others(p, out);
}

/* Null: it moves without its storage. */
static void
print_parts(JsonBuilder *b, const qm_move_plan *p)
{
    CLI_JSON_OBJECT (b, "pause_parts",
                     p->survey.steps != NULL &&
                         p->forecast.method == QM_METHOD_SAVE) {
        cli_json_number(b, "save_us", p->forecast.save_us);
        cli_json_number(b, "storage_us", p->forecast.storage_us);
        cli_json_number(b, "restore_us", p->forecast.restore_us);
        CLI_JSON_ARRAY (b, "storage")
            QM_EACH_IN (const qm_carrier_step, step, p->survey.steps)
                CLI_JSON_ELEMENT (b) {
                    cli_json_string(b, "resource", step->id);
                    cli_json_number(b, "us", (uint64_t) step->us);
                }
    }
}

static void
print_json(const qm_move_plan *p, JsonBuilder *b)
{
    cli_json_string(b, "vm", p->survey.info.name);
    cli_json_string(b, "from", p->survey.where);
    cli_json_string(b, "to", p->target);
    cli_json_bool(b, "possible", p->possible);
    CLI_JSON_ARRAY (b, "checks")
        QM_EACH_ITEM (const qm_plan_check, c, p->checks)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "check", c->what);
                cli_json_bool(b, "ok", c->ok);
                cli_json_string(b, "text", c->text);
            }
    cli_json_string(b, "mode",
                    p->survey.mode != NULL ? p->survey.mode : "auto");
    cli_json_number(b, "bytes", p->forecast.bytes);
    cli_json_number(b, "rate", p->forecast.rate);
    cli_json_bool(b, "measured", p->forecast.from != QM_FROM_NOTHING);
    cli_json_number(b, "expected_us", p->forecast.took_us);
    cli_json_number(b, "expected_pause_us", p->forecast.pause_us);
    cli_json_string(b, "method", qm__method_name(p->forecast.method));
    cli_json_string(b, "transport", p->survey.transport->name);
    cli_json_number_if(b, "dirty_rate", p->survey.load.known,
                       (gint64) p->survey.load.dirty_rate);
    cli_json_number(b, "expected_throttle", p->forecast.throttle);
    cli_json_bool(b, "converges", !p->forecast.diverges);
    print_parts(b, p);
    cli_json_string(b, "vault", p->survey.target->vault);
    if (p->effects == NULL) {
        cli_json_string(b, "others", NULL);
    } else {
        CLI_JSON_ARRAY (b, "others")
            QM_EACH_IN (const qm_effect, e, p->effects)
                if (is_other(p, e))
                    json_builder_add_string_value(b, e->summary);
    }
    cli_effects_json(b, "effects", p->effects);
    cli_json_bool(b, "can_force", p->can_force);
    cli_rehearsal_json(b, qm__move_survey_rehearsal(&p->survey, p->target));
}

static bool
check_possible(const cli_options *o, const qm_move_plan *p, GError **error)
{
    return p->possible || (o->force && p->can_force) ||
           qm__refuse(error, "%s cannot be moved to %s now", o->args[0],
                      p->target);
}

bool
cli_plan(const cli_options *o, cli_output *out, GError **error)
{
    g_auto(qm_move_plan) p = {0};

    if (!qm__op_plan(&o->op, o->args[0], o->args[1], NULL, &p, error))
        return false;
    if (o->json)
        print_json(&p, out->json);
    else if (o->script && p.possible)
        print_script(&p, out->text);
    else
        print_text(&p, out->text);
    return check_possible(o, &p, error);
}

bool
cli_plan_confirm(const cli_options *o, const char *node, GError **error)
{
    g_autoptr(GString) text = g_string_new(NULL);
    g_auto(qm_move_plan) p = {0};

    if (!qm__op_plan(&o->op, o->args[0], node, o->mode, &p, error))
        return false;
    print_text(&p, text);
    g_printerr("%s", qm__plain_lines(text->str));
    return check_possible(o, &p, error) &&
           (cli_ask("Move it?") || qm__refuse(error, "not confirmed"));
}
