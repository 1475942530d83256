/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A hand-written resource may have no vault yet, lack its operations, or find
 * its guest running under libvirt.  A task of quickmigd changes that, and the
 * actions here decide when it runs.
 *
 * Invariant: a guest that a probe has found counts as running until it is
 * adopted or has ended, so that Pacemaker never starts a second copy.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include "agent.h"
#include "base/daemon.h"
#include "base/fail.h"
#include "base/fd.h"
#include "base/log.h"
#include "domain/edit/origin.h"
#include "engine/state/found-guest.h"
#include "events/event-log.h"
#include "pacemaker/cib.h"
#include "pacemaker/edit/vm-complete.h"
#include "vault/definition.h"
#include "virt/vm.h"

#define EDIT_TIME (30 * QM_S) /* a failover may be waiting */

typedef struct {
    qm_agent *a;
    char *const *environment;
    qm_config **config;
    qm_timeouts t;
} definer;

/* Unless the administrator has set it. */
static void
set_param(definer *d, const char *name, const char *value)
{
    qm_config *old = *d->config;

    if (value == NULL || qm__config_given(old, name) != NULL)
        return;
    *d->config = qm__config_with(old, name, value);
    d->a->params = *qm__config_params(*d->config);
    qm__config_unref(old);
}

/* False: the resource has started no VM here. */
static bool
recall_params(definer *d)
{
    g_autofree char *vault = NULL;
    g_auto(qm_local) note = {0};

    if (!qm__local_find(d->a->resource, &vault, NULL) || vault == NULL)
        return false;
    if (d->a->params.vault == NULL && d->a->params.config != NULL &&
        qm__local_read(vault, &note, NULL)) {
        set_param(d, "vault", vault);
        if (d->a->action->run == qm__do_stop) /* it may have been deleted */
            set_param(d, "image_secret", note.image_secret);
    }
    return true;
}

/* NULL: it is gone, or the CIB cannot be read.  @ret_cib: a part of that. */
static const qm_cib_rsc *
read_resource(const definer *d, qm_cib **ret_cib)
{
    return qm__cib_load_resource(d->a->resource, qm__deadline_in(d->t.call),
                                 ret_cib, NULL)
               ? qm__cib_primitive(*ret_cib, d->a->resource)
               : NULL;
}

static void
look_up_vault(definer *d)
{
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *r = read_resource(d, &cib);

    if (r != NULL)
        set_param(d, "vault", qm__attr(r->meta, QM_META_VAULT));
}

/* --- quickmigd's task ---------------------------------------------------- */

static bool
read_answer(int fd, int64_t deadline, GString *text, GError **error)
{
    char buf[1024];
    ssize_t n = 1;

    while (n > 0) {
        struct pollfd readable = {fd, POLLIN, 0};

        if (qm__passed(deadline))
            return qm__fail(error, QM_ERROR_TIMEOUT,
                            "protecting it takes longer than this action; "
                            "quickmigd continues, and retries the start");
        if (poll(&readable, 1, (int) (qm__remaining(deadline) / QM_MS) + 1) >
                0 &&
            (n = read(fd, buf, sizeof buf)) > 0)
            g_string_append_len(text, buf, n);
    }
    if (g_str_has_prefix(text->str, QM_DEFINE_DONE))
        return true;
    if (g_str_has_prefix(text->str, QM_DEFINE_FAILED))
        return qm__fail(error, QM_ERROR_IO, "%s",
                        text->str + strlen(QM_DEFINE_FAILED));
    if (g_str_has_prefix(text->str, QM_DEFINE_REFUSED))
        return qm__fail(error, QM_ERROR_INVALID, "%s",
                        text->str + strlen(QM_DEFINE_REFUSED));
    return qm__fail(error, QM_ERROR_IO,
                    "quickmigd has died while protecting it; see its log");
}

/* It goes on after @deadline. */
static bool
define(definer *d, int64_t deadline, GError **error)
{
    const char *argv[] = {QM_SBINDIR "/quickmigd", "--task", NULL};
    g_auto(GStrv) environment =
        qm__task_environment(QM_DEFINE_TASK, d->a->resource);
    g_autoptr(GString) text = g_string_new(NULL);
    g_auto(GStrv) lines = NULL;
    g_auto(qm_fd) fd = -1;

    if (d->a->action->run == qm__do_start)
        environment =
            g_environ_setenv(environment, QM_DEFINE_STARTS, "yes", TRUE);
    if (!g_spawn_async_with_pipes(NULL, (char **) argv, environment,
                                  G_SPAWN_STDERR_TO_DEV_NULL, NULL, NULL, NULL,
                                  NULL, &fd, NULL, error) ||
        !read_answer(fd, deadline, text, error))
        return false;
    lines = g_strsplit(text->str + strlen(QM_DEFINE_DONE), "\n", -1);
    for (char **line = lines; *line != NULL; line++) {
        g_auto(GStrv) pair = g_strsplit(*line, "=", 2);

        set_param(d, pair[0], pair[0] != NULL ? pair[1] : NULL);
    }
    return true;
}

/* --- a guest that runs under libvirt ------------------------------------- */

static bool
is_stranger(const uint8_t *uuid)
{
    g_auto(qm_local) note = {0};
    bool runs = false;

    return qm__vm_has_process(uuid, &runs, NULL) && runs &&
           !qm__local_find_vm(uuid, &note);
}

static bool
has_strangers(void)
{
    g_autoptr(GArray) uuids = NULL;

    for (guint i = 0;
         (uuids != NULL || qm__vm_processes(&uuids, NULL)) && i < uuids->len;
         i++) {
        g_auto(qm_local) note = {0};

        if (!qm__local_find_vm((uint8_t *) uuids->data + i * QM_UUID_LEN,
                               &note))
            return true;
    }
    return false;
}

static bool
uuid_in_file(const definer *d, uint8_t *ret_uuid)
{
    g_autoptr(qm_origin) o = NULL;
    g_autoptr(qm_vm) vm = NULL;
    int64_t deadline = qm__deadline_in(d->t.call);

    if (!qm__origin_load(d->a->params.config, &o, NULL))
        return false;
    memcpy(ret_uuid, o->uuid, QM_UUID_LEN);
    return o->has_uuid ||
           (qm__vm_open(d->a->params.hypervisor, o->uuid, deadline, &vm,
                        NULL) &&
            qm__found_guest_uuid(vm, o->name, deadline, ret_uuid));
}

/* Beside a VM that has an owner or saved memory, the guest is a second copy. */
static bool
uuid_in_vault(const definer *d, uint8_t *ret_uuid)
{
    g_autoptr(qm_engine) e =
        qm__engine_new(&(qm_engine_setup){.params = &d->a->params,
                                          .action = d->a->action->name,
                                          .resource = d->a->resource,
                                          .began = d->a->began,
                                          .timeout_ms = d->a->timeout_ms});

    if (!qm__engine_open(e, NULL))
        return d->a->params.config != NULL &&
               !qm__address_is_known(d->a->params.vault) &&
               uuid_in_file(d, ret_uuid);
    memcpy(ret_uuid, qm__engine_uuid(e), QM_UUID_LEN);
    return qm__engine_read_record(e, NULL) &&
           qm__engine_record(e)->state == QM_STATE_OFF;
}

/* A copy of a protected VM is not adopted: somebody has bypassed the cluster.
 */
static bool
is_unprotected(const definer *d)
{
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *r;

    return qm__cib_load(qm__deadline_in(d->t.call), &cib, NULL) &&
           (r = qm__cib_primitive(cib, d->a->resource)) != NULL &&
           qm__vm_completeness(cib, r) != QM_VM_COMPLETE;
}

static bool
find_guest(const definer *d, uint8_t *ret_uuid)
{
    const char *vault = d->a->params.vault;

    if (vault == NULL)
        return has_strangers() && uuid_in_file(d, ret_uuid) &&
               is_stranger(ret_uuid);
    return (qm__address_vm(vault, ret_uuid) ? is_stranger(ret_uuid)
                                            : has_strangers()) &&
           is_unprotected(d) && uuid_in_vault(d, ret_uuid) &&
           is_stranger(ret_uuid);
}

static bool
is_being_defined(const definer *d)
{
    g_autofree char *path = qm__define_lock_path(d->a->resource);

    return qm__lock_is_held(path);
}

/* It cannot be saved without a vault.  The guest of a deleted resource stays as
 * it was found. */
static bool
shut_down(const definer *d, const uint8_t *uuid, GError **error)
{
    g_auto(GStrv) configured = NULL;
    g_autoptr(qm_vm) vm = NULL;

    if (is_being_defined(d))
        return qm__fail(error, QM_ERROR_BUSY, "it is still being adopted");
    if (qm__resource_environment(d->a->resource, qm__deadline_in(d->t.call),
                                 &configured, NULL) &&
        configured == NULL)
        return true;
    return qm__vm_open(d->a->params.hypervisor, uuid, d->t.end, &vm, error) &&
           (qm__vm_shutdown(vm, d->t.fallback, NULL) ||
            qm__vm_destroy(vm, QM_KILL_NO_STOP, d->t.end, error));
}

/* Returns as qm__define_first(). */
static bool
serve_found(definer *d, const uint8_t *uuid, ocf_code *ret_code)
{
    const qm_agent *a = d->a;
    bool monitor = a->action->run == qm__do_monitor;
    g_autoptr(GError) why = NULL, error = NULL;
    bool runs = true;

    *ret_code = OCF_SUCCESS;
    if (a->action->run == qm__do_reload)
        return false;
    if (!monitor || a->probe)
        (void) define(d, monitor ? d->t.storage : d->t.work, &why);
    if (monitor && is_being_defined(d))
        return false;
    (void) qm__vm_has_process(uuid, &runs, NULL); /* in doubt it runs */
    if (recall_params(d) || !runs) {
        qm__found_guest_clear(a->resource);
        return true;
    }
    if (monitor) {
        if (why != NULL && why->code != QM_ERROR_TIMEOUT) {
            qm__agent_reason(a, why->message);
            *ret_code = OCF_DEGRADED;
        }
    } else if (a->action->run != qm__do_stop) {
        g_set_error(&error, QM_ERROR, QM_ERROR_REFUSED, "it is not adopted: %s",
                    why != NULL ? why->message : "it is not managed");
    } else if (shut_down(d, uuid, &error)) {
        qm__found_guest_clear(a->resource);
    }
    if (error != NULL)
        *ret_code = qm__agent_failed(a, error);
    return false;
}

/* --- the actions --------------------------------------------------------- */

/* By this node's copy of the definition, so without the vault. */
static bool
may_be_edited(const definer *d)
{
    const qm_params *p = &d->a->params;
    g_autoptr(qm_definition) copy = NULL;
    g_autoptr(qm_origin) o = NULL;
    g_autoptr(GError) why = NULL;

    if (p->config == NULL)
        return false;
    copy = qm__definition_find(p->vault, NULL);
    if (!qm__origin_load(p->config, &o, &why))
        return copy == NULL || why->code == QM_ERROR_INVALID;
    if (copy == NULL || qm__origin_judge(o, copy->xml, "") != QM_ORIGIN_SAME)
        return true;
    qm__ev_resolve(QM_EV_CONFIG_OK, d->a->resource, NULL);
    return false;
}

/* Otherwise the reporter sees to it.  An action that is run by hand leaves the
 * CIB alone. */
static bool
may_lack_daemon(const definer *d)
{
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_rsc *r;

    return g_environ_getenv((char **) d->environment, QM_SCHEDULED) != NULL &&
           !qm__daemon_runs() && !qm__reporter_runs() &&
           (r = read_resource(d, &cib)) != NULL &&
           !qm__vm_is_left_alone(cib, r);
}

/* A VM that has a vault starts even if it cannot be completed. */
static bool
before_start(definer *d, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (d->a->params.vault == NULL)
        return define(d, d->t.work, error);
    if (!may_be_edited(d) && !may_lack_daemon(d))
        return true;
    if (define(d, MIN(d->t.storage, qm__deadline_in(EDIT_TIME)), &why))
        return true;
    qm__warning("%s: %s", d->a->resource, why->message);
    return why->code != QM_ERROR_INVALID || qm__propagate(error, &why);
}

bool
qm__define_first(qm_agent *a, char *const *environment, qm_config **config,
                 ocf_code *ret_code)
{
    definer d = {.a = a, .environment = environment, .config = config};
    bool probe = a->action->run == qm__do_monitor && a->probe;
    g_autoptr(GError) error = NULL;
    uint8_t uuid[QM_UUID_LEN];
    bool here = false;

    if (a->params.config == NULL && !qm__config_check_vault(*config, NULL))
        return true;
    qm__timeouts_for(a->timeout_ms, a->began, &d.t);
    if (probe || a->params.vault == NULL)
        here = recall_params(&d);
    if (a->params.vault == NULL && a->action->run != qm__do_stop)
        look_up_vault(&d);
    if (probe && !here && find_guest(&d, uuid))
        (void) qm__found_guest_set(a->resource, uuid, &error);
    if (error == NULL && qm__found_guest_get(a->resource, uuid) &&
        !serve_found(&d, uuid, ret_code))
        return false;
    if (a->action->run == qm__do_start)
        (void) before_start(&d, &error);
    else if (a->action->run == qm__do_migrate_from && a->params.vault == NULL)
        (void) define(&d, d.t.work, &error);
    if (error == NULL &&
        (a->params.vault != NULL || a->action->run != qm__do_monitor))
        return true;
    *ret_code = error != NULL ? qm__agent_failed(a, error) : OCF_NOT_RUNNING;
    return false;
}
