/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The control side.  A request that takes time is answered when it ends; the
 * connection waits meanwhile, the gate does not.  Who hangs up is forgotten,
 * what was asked for goes on.
 */
#include "config.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include "base/each.h"
#include "base/fail.h"
#include "control.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "base/json-walk.h"

#define LINE_MAX_BYTES  4096
#define TALKERS_MAX     32
#define ACQUIRE_DEFAULT 30000              /* ms */
#define ACQUIRE_MAX     (24 * 3600 * 1000) /* ms */
#define FAILING_FOR     (10 * QM_S)        /* after a request was held */

typedef enum {
    WAITS_NOT,
    WAITS_ACQUIRE, /* for GATE_ACQUIRE_ENDED */
    WAITS_DRAIN,   /* for GATE_DRAIN_ENDED */
    WAITS_MEASURE, /* for GATE_MEASURE_ENDED */
} talker_wait;

/* One control connection. */
typedef struct {
    control *control;
    int fd;
    loop_source *source;
    char line[LINE_MAX_BYTES];
    size_t length; /* bytes of an unfinished line */
    talker_wait waits;
} talker;

struct control {
    gate *gate;
    int fd;
    loop_source *source;
    GPtrArray *talkers;
};

static void
hang_up(talker *t)
{
    g_ptr_array_remove_fast(t->control->talkers, t);
    loop_remove(t->source);
    close(t->fd);
    g_free(t);
}

/* --- replies ------------------------------------------------------------- */

static void
add_number(JsonObject *r, const char *name, uint64_t value)
{
    json_object_set_int_member(r, name, (gint64) value);
}

JsonObject *
control_reply_new(const GError *error)
{
    JsonObject *r = json_object_new();

    json_object_set_boolean_member(r, "ok", error == NULL);
    if (error != NULL) {
        json_object_set_string_member(r, "error",
                                      error->domain == QM_ERROR
                                          ? qm_error_name(error->code)
                                          : "internal");
        json_object_set_string_member(r, "message", error->message);
    }
    return r;
}

char *
control_reply_line(JsonObject *reply)
{
    g_autoptr(JsonNode) root = json_node_new(JSON_NODE_OBJECT);
    g_autofree char *text = NULL;

    json_node_take_object(root, reply);
    text = json_to_string(root, FALSE);
    return g_strconcat(text, "\n", NULL);
}

/* A reply that does not fit into the socket's empty buffer is nobody's: the
 * talker does not read. */
static void
reply(talker *t, JsonObject *r)
{
    g_autofree char *line = control_reply_line(r);

    t->waits = WAITS_NOT;
    if (send(t->fd, line, strlen(line), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
        qm__debug("control connection: %s", g_strerror(errno));
}

static void
reply_result(talker *t, const GError *error)
{
    reply(t, control_reply_new(error));
}

/* --- requests ------------------------------------------------------------ */

static int64_t
get_number(JsonNode *o, const char *name, int64_t absent)
{
    JsonNode *n = qm__json_member(o, name);

    if (n == NULL || !JSON_NODE_HOLDS_VALUE(n) ||
        json_node_get_value_type(n) != G_TYPE_INT64)
        return absent;
    return json_node_get_int(n);
}

static void
add_paths(JsonObject *r, const gate_paths *p)
{
    JsonArray *paths = json_array_new();

    for (guint i = 0; i < p->n; i++) {
        JsonObject *path = json_object_new();

        json_object_set_string_member(path, "portal", p->all[i].way);
        json_object_set_string_member(path, "state",
                                      path_state_name(p->all[i].state));
        json_array_add_object_element(paths, path);
    }
    json_object_set_array_member(r, "paths", paths);
}

static bool
do_status(talker *t, JsonNode *o, GError **error)
{
    const gate *g = t->control->gate;
    JsonObject *r = control_reply_new(NULL);
    char key[24];

    g_snprintf(key, sizeof key, "0x%" PRIx64, g->key);
    json_object_set_string_member(r, "state", qm__gate_state_name(g->state));
    add_number(r, "generation", g->generation);
    json_object_set_string_member(r, "key", key);
    add_number(r, "pid", (uint64_t) getpid());
    json_object_set_string_member(r, "lun", g->settings->url.text);
    json_object_set_string_member(r, "serial", g->info.serial);
    json_object_set_string_member(
        r, "initiator", g->info.initiator != NULL ? g->info.initiator : "");
    add_number(r, "size", g->info.size);
    json_object_set_boolean_member(r, "unfenced", g->unfenced);
    json_object_set_boolean_member(
        r, "failing", g->held_at != 0 && qm__now() - g->held_at < FAILING_FOR);
    json_object_set_boolean_member(r, "sealed", g->sealed);
    add_number(r, "client_pid", (uint64_t) clients_pid(g));
    add_number(r, "clients", g->clients->len);
    json_object_set_string_member(r, "protocol", clients_protocol(g));
    json_object_set_boolean_member(r, "vhost", g->flight >= 0);
    add_number(r, "in_flight", g->n_in_flight);
    add_number(r, "waiting", g->n_waiting);
    add_number(r, "unflushed", g->unflushed.bytes);
    add_number(r, "reads", g->counters.reads);
    add_number(r, "writes", g->counters.writes);
    add_number(r, "flushes", g->counters.flushes);
    add_number(r, "discards", g->counters.discards);
    add_number(r, "errors", g->counters.errors);
    add_number(r, "read_bytes", g->counters.read_bytes);
    add_number(r, "written_bytes", g->counters.written_bytes);
    add_number(r, "discarded_bytes", g->counters.discarded_bytes);
    add_number(r, "read_us", g->counters.read_us);
    add_number(r, "write_us", g->counters.write_us);
    add_number(r, "flush_us", g->counters.flush_us);
    add_number(r, "reconnects", g->counters.reconnects);
    add_number(r, "reconnect_limit_s", g->limit_s);
    json_object_set_string_member(r, "reason",
                                  g->reason != NULL ? g->reason : "");
    add_paths(r, &g->paths);
    reply(t, r);
    return true;
}

static bool
do_recent(talker *t, JsonNode *o, GError **error)
{
    const qm_recent_writes *recent = &t->control->gate->recent;
    JsonObject *r = control_reply_new(NULL);
    JsonArray *slots = json_array_new();

    for (unsigned i = 0; i < QM_RECENT_SLOTS; i++)
        json_array_add_int_element(slots, (gint64) recent->slots[i]);
    json_object_set_array_member(r, "slots", slots);
    reply(t, r);
    return true;
}

static bool
do_acquire(talker *t, JsonNode *o, GError **error)
{
    int64_t generation = get_number(o, "generation", 0);
    int64_t ms = get_number(o, "timeout_ms", ACQUIRE_DEFAULT);
    bool ended;

    if (generation <= 0 || ms <= 0)
        return qm__fail(error, QM_ERROR_INVALID,
                        "acquire: \"generation\" and \"timeout_ms\" have to be "
                        "positive");
    if (!gate_acquire(t->control->gate, (uint64_t) generation,
                      qm__json_flag_of(o, "hold"),
                      qm__deadline_in(MIN(ms, ACQUIRE_MAX) * QM_MS), &ended,
                      error))
        return false;
    if (ended)
        reply_result(t, NULL);
    else
        t->waits = WAITS_ACQUIRE;
    return true;
}

static bool
do_open(talker *t, JsonNode *o, GError **error)
{
    if (!gate_open(t->control->gate, error))
        return false;
    reply_result(t, NULL);
    return true;
}

static bool
do_drain(talker *t, JsonNode *o, GError **error)
{
    bool ended;

    if (!gate_drain(t->control->gate, &ended, error))
        return false;
    if (ended)
        reply_result(t, NULL);
    else
        t->waits = WAITS_DRAIN;
    return true;
}

static bool
do_seal(talker *t, JsonNode *o, GError **error)
{
    if (!gate_seal(t->control->gate, error))
        return false;
    return do_status(t, o, error);
}

static bool
do_resize(talker *t, JsonNode *o, GError **error)
{
    if (!gate_measure(t->control->gate, qm__json_flag_of(o, "renew"), error))
        return false;
    t->waits = WAITS_MEASURE;
    return true;
}

static bool
do_configure(talker *t, JsonNode *o, GError **error)
{
    gate *g = t->control->gate;
    int64_t limit = get_number(o, "reconnect_limit_s", 0);

    if (limit < 1 || limit > QM_GATE_NO_LIMIT)
        return qm__fail(error, QM_ERROR_INVALID,
                        "configure: \"reconnect_limit_s\" is out of range");
    if (g->state == QM_GATE_RECONNECTING)
        g->give_up_at += (limit - g->limit_s) * QM_S;
    g->limit_s = (unsigned) limit;
    reply_result(t, NULL);
    return true;
}

/* A client means a guest, unless this gate writes for nobody. */
static bool
do_quit(talker *t, JsonNode *o, GError **error)
{
    gate *g = t->control->gate;
    bool serves = g->state != QM_GATE_STANDBY && g->state != QM_GATE_DRAINED &&
                  g->state != QM_GATE_FENCED;

    if (serves && clients_pid(g) != 0 && !qm__json_flag_of(o, "force"))
        return qm__fail(
            error, QM_ERROR_BUSY,
            "process %d is connected and the gate is %s: stop the guest first",
            (int) clients_pid(g), qm__gate_state_name(g->state));
    g->quit = true;
    qm__notice("disk %s: asked to quit while %s", g->settings->disk,
               qm__gate_state_name(g->state));
    reply_result(t, NULL);
    return true;
}

static const struct {
    const char *name;
    bool (*handler)(talker *t, JsonNode *o, GError **error);
} requests[] = {
    {"status", do_status}, {"acquire", do_acquire}, {"open", do_open},
    {"drain", do_drain},   {"seal", do_seal},       {"resize", do_resize},
    {"quit", do_quit},     {"recent", do_recent},   {"configure", do_configure},
};

static bool
handle(talker *t, JsonNode *o, GError **error)
{
    const char *what = qm__json_text_of(o, "do");

    for (size_t i = 0; i < G_N_ELEMENTS(requests); i++)
        if (g_strcmp0(what, requests[i].name) == 0)
            return requests[i].handler(t, o, error);
    return qm__fail(error, QM_ERROR_INVALID, "unknown request");
}

static void
handle_line(talker *t, const char *line, size_t length)
{
    g_autoptr(JsonParser) parser = json_parser_new();
    g_autoptr(GError) error = NULL;
    JsonNode *root = NULL;

    if (json_parser_load_from_data(parser, line, (gssize) length, NULL))
        root = json_parser_get_root(parser);
    if (root == NULL || !JSON_NODE_HOLDS_OBJECT(root))
        g_set_error(&error, QM_ERROR, QM_ERROR_INVALID,
                    "the request is not a JSON object");
    else
        (void) handle(t, root, &error);
    if (error != NULL)
        reply_result(t, error);
}

/* --- connections --------------------------------------------------------- */

/* One line; the next one is looked at when this one is answered. */
static bool
next_line(talker *t)
{
    char *end = memchr(t->line, '\n', t->length);
    size_t n;

    if (end == NULL || t->waits != WAITS_NOT)
        return false;
    n = (size_t) (end - t->line);
    handle_line(t, t->line, n);
    t->length -= n + 1;
    memmove(t->line, end + 1, t->length);
    return true;
}

static void
talker_ready(void *opaque, uint32_t events)
{
    talker *t = opaque;
    ssize_t n = 0;

    if (t->length < sizeof t->line)
        n = recv(t->fd, t->line + t->length, sizeof t->line - t->length,
                 MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (n <= 0) { /* gone, or a line that does not end */
        hang_up(t);
        return;
    }
    t->length += (size_t) n;
    while (next_line(t))
        ;
}

static void
news(void *opaque, gate_news what, const GError *error)
{
    static const talker_wait waits[] = {
        [GATE_ACQUIRE_ENDED] = WAITS_ACQUIRE,
        [GATE_DRAIN_ENDED] = WAITS_DRAIN,
        [GATE_MEASURE_ENDED] = WAITS_MEASURE,
    };
    control *c = opaque;

    QM_EACH_IN (talker, t, c->talkers) {
        if (t->waits != waits[what])
            continue;
        if (what == GATE_MEASURE_ENDED && error == NULL)
            (void) do_status(t, NULL, NULL); /* always true */
        else
            reply_result(t, error);
        while (next_line(t))
            ;
    }
}

static void
accept_talker(void *opaque, uint32_t events)
{
    control *c = opaque;
    int fd = accept4(c->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    g_autoptr(GError) why = NULL;
    fence_process *process;
    talker *t;

    if (fd < 0)
        return;
    if (c->talkers->len >= TALKERS_MAX ||
        !fence_identify(fd, 0, &process, &why)) {
        qm__warning("control connection refused: %s",
                    why != NULL ? why->message : "too many");
        close(fd);
        return;
    }
    fence_process_free(process);
    t = g_new0(talker, 1);
    t->control = c;
    t->fd = fd;
    t->source = loop_add(c->gate->loop, fd, EPOLLIN, talker_ready, t);
    g_ptr_array_add(c->talkers, t);
}

control *
control_new(gate *g, int fd)
{
    control *c = g_new0(control, 1);

    c->gate = g;
    c->fd = fd;
    c->talkers = g_ptr_array_new();
    c->source = loop_add(g->loop, fd, EPOLLIN, accept_talker, c);
    g->notify = news;
    g->notify_opaque = c;
    return c;
}

void
control_free(control *c)
{
    if (c == NULL)
        return;
    c->gate->notify = NULL;
    while (c->talkers->len > 0)
        hang_up(g_ptr_array_index(c->talkers, 0));
    g_ptr_array_free(c->talkers, TRUE);
    loop_remove(c->source);
    close(c->fd);
    g_free(c);
}
