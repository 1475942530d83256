/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * librados waits for a cluster that does not answer, so each call runs on a
 * thread of its own.  The library's own timeouts only end the threads that were
 * left behind.
 */
#include "config.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/bounded.h"
#include "base/fd.h"
#include "base/timeouts.h"
#include "base/xml-query.h"
#include "ceph-internal.h"

#define DEFAULT_CONFIG "/etc/ceph/ceph.conf"
#define CLOSE_TIME     QM_S
#define ATTRIBUTE_MAX  65536 /* bytes */

static gint connections; /* not yet shut down */

/* --- calls --------------------------------------------------------------- */

static void
finalize(gpointer data)
{
    qm_ceph *c = data;

    qm__ceph_drop_requests(c);
    if (c->image != NULL)
        (void) c->rbd->close(c->image); /* it was only read */
    if (c->io != NULL)
        c->rados->ioctx_destroy(c->io);
    if (c->cluster != NULL)
        c->rados->shutdown(c->cluster);
    if (c->event >= 0)
        (void) close(c->event);
    g_async_queue_unref(c->ended);
    g_free(c->pool);
    g_free(c->header);
    g_free(c->host);
    g_atomic_int_add(&connections, -1);
}

static void
release(qm_ceph *c)
{
    g_atomic_rc_box_release_full(c, finalize);
}

static void
clear_call(gpointer data)
{
    qm_ceph_call *call = data;

    g_clear_pointer(&call->ceph, release);
    for (char **text = call->in; *text != NULL; text++)
        explicit_bzero(*text, strlen(*text)); /* one may be a key */
    g_strfreev(call->in);
    g_strfreev(call->out);
    g_free(call->buf);
}

qm_ceph_call *
qm__ceph_call(qm_ceph *c, int (*run)(qm_ceph_call *), ...)
{
    qm_ceph_call *call = g_atomic_rc_box_new0(qm_ceph_call);
    g_autoptr(GStrvBuilder) in = g_strv_builder_new();
    const char *text;
    va_list args;

    va_start(args, run);
    while ((text = va_arg(args, const char *)) != NULL)
        g_strv_builder_add(in, text);
    va_end(args);
    call->ceph = g_atomic_rc_box_acquire(c);
    call->run = run;
    call->in = g_strv_builder_end(in);
    return call;
}

void
qm__ceph_call_free(qm_ceph_call *call)
{
    g_atomic_rc_box_release_full(call, clear_call);
}

bool
qm__ceph_failed(const qm_ceph *c, const char *what, int result, GError **error)
{
    static const struct {
        int number;
        qm_error_code code;
    } codes[] = {
        {ENOENT, QM_ERROR_NOT_FOUND}, {ECANCELED, QM_ERROR_CONFLICT},
        {EEXIST, QM_ERROR_CONFLICT},  {EPERM, QM_ERROR_AUTH},
        {EACCES, QM_ERROR_AUTH},      {ENOSPC, QM_ERROR_NO_SPACE},
        {EDQUOT, QM_ERROR_NO_SPACE},  {ETIMEDOUT, QM_ERROR_TIMEOUT},
        {EINVAL, QM_ERROR_INVALID},   {EOPNOTSUPP, QM_ERROR_UNSUPPORTED},
    };
    qm_error_code code = QM_ERROR_IO;

    for (size_t i = 0; i < G_N_ELEMENTS(codes); i++)
        if (codes[i].number == -result)
            code = codes[i].code;
    return qm__fail(error, code, "Ceph pool %s: %s: %s%s", c->pool, what,
                    code == QM_ERROR_CONFLICT ? "another node has changed it"
                                              : g_strerror(-result),
                    code == QM_ERROR_AUTH ? "; check the user's key and caps"
                                          : "");
}

/* The libraries' destructors crash under threads that are still running. */
static void
skip_destructors(int status, void *unused)
{
    if (g_atomic_int_get(&connections) == 0)
        return;
    (void) fflush(NULL); /* nobody could be told */
    _exit(status);
}

static bool
run_call(void *box, GError **error)
{
    qm_ceph_call *call = box;

    call->result = call->run(call);
    return true;
}

static bool
run_bounded(qm_ceph_call *call, const char *what, int64_t deadline,
            GError **error)
{
    static gint guarded;

    if (qm__bounded_storage(what, run_call, call, clear_call, deadline, error))
        return true;
    if (g_atomic_int_compare_and_exchange(&guarded, 0, 1))
        (void) on_exit(skip_destructors, NULL); /* the exit is only less tidy */
    return false;
}

bool
qm__ceph_run(qm_ceph_call *call, const char *what, int64_t deadline,
             GError **error)
{
    const qm_ceph *c = call->ceph;

    if (!run_bounded(call, what, deadline, NULL))
        return qm__ceph_failed(c, what, -ETIMEDOUT, error);
    return call->result >= 0 || qm__ceph_failed(c, what, call->result, error);
}

/* --- the connection ------------------------------------------------------ */

enum { IN_USER, IN_CONFIG, IN_SPACE, IN_SETTINGS };

static int
configure(qm_ceph *c, char **in)
{
    static const char *const quiet[] = {"log_to_stderr",
                                        "false",
                                        "err_to_stderr",
                                        "false",
                                        "log_file",
                                        "",
                                        "admin_socket",
                                        "",
                                        "rados_osd_op_timeout",
                                        "120",
                                        "rados_mon_op_timeout",
                                        "30",
                                        "client_mount_timeout",
                                        "30",
                                        NULL};
    int r = 0;

    if (*in[IN_CONFIG] != '\0')
        r = c->rados->conf_read_file(c->cluster, in[IN_CONFIG]);
    for (const char *const *s = quiet; r >= 0 && *s != NULL; s += 2)
        r = c->rados->conf_set(c->cluster, s[0], s[1]);
    for (char **s = in + IN_SETTINGS; r >= 0 && *s != NULL; s += 2)
        if (*s[1] != '\0')
            r = c->rados->conf_set(c->cluster, s[0], s[1]);
    return r;
}

static int
run_connect(qm_ceph_call *call)
{
    qm_ceph *c = call->ceph;
    char **in = call->in;
    int r = c->rados->create(&c->cluster,
                             *in[IN_USER] != '\0' ? in[IN_USER] : NULL);

    if (r < 0 || (r = configure(c, in)) < 0 ||
        (r = c->rados->connect(c->cluster)) < 0 ||
        (r = c->rados->ioctx_create(c->cluster, c->pool, &c->io)) < 0)
        return r;
    c->rados->ioctx_set_namespace(c->io, in[IN_SPACE]);
    /* Otherwise a write to a full pool blocks instead of failing. */
    c->rados->set_pool_full_try(c->io);
    return 0;
}

static const char *
or_empty(const char *text)
{
    return text != NULL ? text : "";
}

bool
qm__ceph_open(const qm_ceph_params *p, int64_t deadline, qm_ceph **ret,
              GError **error)
{
    const qm_librados *rados = qm__librados(error);
    const char *config = p->config;
    g_autoptr(qm_ceph) c = NULL;
    g_autoptr(qm_ceph_call) call = NULL;

    if (rados == NULL)
        return false;
    if (config == NULL && access(DEFAULT_CONFIG, R_OK) == 0)
        config = DEFAULT_CONFIG;
    g_atomic_int_inc(&connections);
    c = g_atomic_rc_box_new0(qm_ceph);
    c->rados = rados;
    c->pool = g_strdup(p->pool);
    c->ended = g_async_queue_new();
    c->event = qm__event_new();
    if (c->event < 0)
        return qm__ceph_failed(c, "connecting", -errno, error);
    call = qm__ceph_call(c, run_connect, or_empty(p->user), or_empty(config),
                         or_empty(p->space), "mon_host", or_empty(p->monitors),
                         "key", or_empty(p->key), NULL);
    if (!qm__ceph_run(call, "connecting", deadline, error))
        return false;
    *ret = g_steal_pointer(&c);
    return true;
}

/* The last reference shuts the connection down, which can block. */
static int
run_close(qm_ceph_call *call)
{
    g_clear_pointer(&call->ceph, release);
    return 0;
}

void
qm__ceph_close(qm_ceph *c)
{
    g_autoptr(qm_ceph_call) call = NULL;

    if (c == NULL)
        return;
    call = qm__ceph_call(c, run_close, NULL);
    release(c);
    /* Else it ends in the background. */
    (void) run_bounded(call, "closing", qm__deadline_in(CLOSE_TIME), NULL);
}

/* --- the monitors -------------------------------------------------------- */

int
qm__ceph_command_now(qm_ceph *c, const char *command, char **ret_output)
{
    char *output = NULL, *status = NULL;
    size_t length = 0, status_length = 0;
    int r = c->rados->mon_command(c->cluster, &command, 1, "", 0, &output,
                                  &length, &status, &status_length);

    if (r >= 0 && ret_output != NULL)
        *ret_output = g_strndup(or_empty(output), length);
    c->rados->buffer_free(output);
    c->rados->buffer_free(status);
    return r;
}

static int
run_command(qm_ceph_call *call)
{
    return qm__ceph_command_now(call->ceph, call->in[0], &call->buf);
}

bool
qm__ceph_command(qm_ceph *c, const char *command, const char *what,
                 int64_t deadline, char **ret_output, GError **error)
{
    g_autoptr(qm_ceph_call) call = qm__ceph_call(c, run_command, command, NULL);

    if (!qm__ceph_run(call, what, deadline, error))
        return false;
    if (ret_output != NULL)
        *ret_output = g_steal_pointer(&call->buf);
    return true;
}

static uint64_t
number_in(const char *xml, unsigned pool, const char *name)
{
    g_autofree char *path =
        g_strdup_printf("(//pool[stats][name])[%u]/stats/%s", pool + 1, name);

    return qm__xml_query_number(xml, path);
}

bool
qm__ceph_space(qm_ceph *c, int64_t deadline, uint64_t *ret_size,
               uint64_t *ret_free)
{
    g_autofree char *xml = NULL;
    g_auto(GStrv) pools = NULL;

    if (!qm__ceph_command(
            c, "{\"prefix\":\"df\",\"detail\":\"detail\",\"format\":\"xml\"}",
            "reading its free space", deadline, &xml, NULL))
        return false;
    pools = qm__xml_query_all(xml, "//pool[stats]/name");
    for (unsigned i = 0; pools[i] != NULL; i++) {
        uint64_t stored, quota;

        if (strcmp(pools[i], c->pool) != 0)
            continue;
        stored = number_in(xml, i, "stored");
        quota = number_in(xml, i, "quota_bytes");
        *ret_size = stored + number_in(xml, i, "max_avail");
        if (quota > 0)
            *ret_size = MIN(*ret_size, MAX(quota, stored));
        *ret_free = *ret_size - stored;
        return *ret_size > 0;
    }
    return false;
}

/* --- objects ------------------------------------------------------------- */

static int
run_read(qm_ceph_call *call)
{
    int r = call->ceph->rados->read(call->ceph->io, call->in[0], call->buf,
                                    call->length, call->offset);

    return r == -ENOENT ? 0 : r;
}

bool
qm__ceph_read(qm_ceph *c, const char *object, uint64_t offset, void *buf,
              size_t length, int64_t deadline, GError **error)
{
    g_autoptr(qm_ceph_call) call = qm__ceph_call(c, run_read, object, NULL);

    call->buf = g_malloc0(length);
    call->offset = offset;
    call->length = length;
    if (!qm__ceph_run(call, "reading", deadline, error))
        return false;
    memcpy(buf, call->buf, length);
    return true;
}

static int
run_attribute(qm_ceph_call *call)
{
    int r = call->ceph->rados->getxattr(call->ceph->io, call->in[0],
                                        call->in[1], call->buf, ATTRIBUTE_MAX);

    return r == -ENODATA ? 0 : r;
}

bool
qm__ceph_attribute(qm_ceph *c, const char *object, const char *name,
                   int64_t deadline, char **ret_value, GError **error)
{
    g_autoptr(qm_ceph_call) call =
        qm__ceph_call(c, run_attribute, object, name, NULL);

    call->buf = g_malloc(ATTRIBUTE_MAX);
    if (!qm__ceph_run(call, "reading", deadline, error))
        return false;
    *ret_value = g_strndup(call->buf, (gsize) call->result);
    return true;
}

static int
run_change(qm_ceph_call *call)
{
    const qm_librados *rados = call->ceph->rados;
    int r = rados->write_op_operate(call->handle, call->ceph->io, call->in[0],
                                    NULL, 0);

    rados->release_write_op(call->handle);
    return r;
}

bool
qm__ceph_change(qm_ceph *c, const char *object, const qm_ceph_change *how,
                int64_t deadline, GError **error)
{
    g_autoptr(qm_ceph_call) call = qm__ceph_call(c, run_change, object, NULL);
    rados_write_op_t op = c->rados->create_write_op();

    if (how->create != 0) {
        c->rados->write_op_create(op, LIBRADOS_CREATE_EXCLUSIVE, NULL);
        c->rados->write_op_truncate(op, how->create);
    } else {
        c->rados->write_op_assert_exists(op);
        c->rados->write_op_cmpxattr(op, how->guard, LIBRADOS_CMPXATTR_OP_EQ,
                                    how->expected, strlen(how->expected));
    }
    if (how->name != NULL)
        c->rados->write_op_setxattr(op, how->name, how->value,
                                    strlen(how->value));
    if (how->data != NULL)
        c->rados->write_op_write(op, how->data, how->length, how->offset);
    call->handle = op;
    return qm__ceph_run(call, "writing", deadline, error);
}

static int
run_remove(qm_ceph_call *call)
{
    const qm_librados *rados = call->ceph->rados;
    guint n = g_strv_length(call->out), begun = 0;
    g_autofree rados_completion_t *done = g_new(rados_completion_t, n);
    int result = 0;

    while (begun < n && result == 0) {
        result = rados->aio_create_completion2(NULL, NULL, &done[begun]);
        if (result < 0)
            break;
        result =
            rados->aio_remove(call->ceph->io, call->out[begun], done[begun]);
        if (result < 0)
            rados->aio_release(done[begun]);
        else
            begun++;
    }
    for (guint i = 0; i < begun; i++) {
        int r;

        (void) rados->aio_wait_for_complete(done[i]); /* always 0 */
        r = rados->aio_get_return_value(done[i]);
        rados->aio_release(done[i]);
        if (r < 0 && r != -ENOENT)
            result = r;
    }
    return result;
}

bool
qm__ceph_remove(qm_ceph *c, const char *const *objects, int64_t deadline,
                GError **error)
{
    g_autoptr(qm_ceph_call) call = qm__ceph_call(c, run_remove, NULL);

    call->out = g_strdupv((char **) objects);
    return qm__ceph_run(call, "deleting", deadline, error);
}

static int
run_list(qm_ceph_call *call)
{
    const qm_librados *rados = call->ceph->rados;
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();
    rados_list_ctx_t list;
    const char *name;
    int r = rados->nobjects_list_open(call->ceph->io, &list);

    if (r < 0)
        return r;
    while ((r = rados->nobjects_list_next(list, &name, NULL, NULL)) == 0)
        if (g_str_has_prefix(name, call->in[0]))
            g_strv_builder_add(names, name);
    rados->nobjects_list_close(list);
    call->out = g_strv_builder_end(names);
    return r == -ENOENT ? 0 : r;
}

bool
qm__ceph_list(qm_ceph *c, const char *prefix, int64_t deadline,
              GStrv *ret_names, GError **error)
{
    g_autoptr(qm_ceph_call) call = qm__ceph_call(c, run_list, prefix, NULL);

    if (!qm__ceph_run(call, "listing", deadline, error))
        return false;
    *ret_names = g_steal_pointer(&call->out);
    return true;
}
