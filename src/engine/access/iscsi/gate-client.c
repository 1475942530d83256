/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Talking to a gate's control socket: one request, one reply, one deadline.
 * A gate that cannot be reached is not there; one that does not answer is
 * never taken for one that agreed.
 */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include "base/fd.h"
#include "base/fail.h"
#include "base/patience.h"
#include "gate-client-internal.h"
#include "base/runtime.h"
#include "base/timeouts.h"

#define REPLY_MAX 16384 /* bytes */

static const char *const state_names[QM_GATE_COUNT] = {
    [QM_GATE_STANDBY] = "standby",           [QM_GATE_ACQUIRING] = "acquiring",
    [QM_GATE_HOLDING] = "holding",           [QM_GATE_OPEN] = "open",
    [QM_GATE_RECONNECTING] = "reconnecting", [QM_GATE_DRAINING] = "draining",
    [QM_GATE_DRAINED] = "drained",           [QM_GATE_FENCED] = "fenced",
};

const char *
qm__gate_state_name(qm_gate_state state)
{
    return (unsigned) state < QM_GATE_COUNT ? state_names[state] : "?";
}

/* --- one exchange -------------------------------------------------------- */

bool
qm__gate_connect(const char *path, int *ret_fd, GError **error)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd, code;

    if (strlen(path) >= sizeof address.sun_path)
        return qm__fail(error, QM_ERROR_INVALID,
                        "the path of the socket %s is too long", path);
    g_strlcpy(address.sun_path, path, sizeof address.sun_path);
    fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 &&
        connect(fd, (struct sockaddr *) &address, sizeof address) == 0) {
        *ret_fd = fd;
        return true;
    }
    code = errno;
    if (fd >= 0)
        close(fd);
    return qm__fail(error,
                    code == ENOENT || code == ECONNREFUSED ? QM_ERROR_NOT_FOUND
                    : code == EAGAIN                       ? QM_ERROR_TIMEOUT
                                                           : QM_ERROR_IO,
                    "cannot connect to %s: %s", path, g_strerror(code));
}

bool
qm__gate_read_line(int fd, int64_t deadline, char **ret_line, GError **error)
{
    g_autoptr(GString) line = g_string_new(NULL);
    char buf[1024];

    while (strchr(line->str, '\n') == NULL && line->len < REPLY_MAX) {
        struct pollfd p = {.fd = fd, .events = POLLIN};
        ssize_t n;

        if (qm__patience_poll(&p, 1, deadline) <= 0)
            return qm__fail(error, QM_ERROR_TIMEOUT, "no answer in time");
        n = read(fd, buf, sizeof buf);
        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            continue;
        if (n <= 0)
            return qm__fail(error, QM_ERROR_LOST,
                            "it exited before it answered");
        g_string_append_len(line, buf, n);
    }
    *ret_line = g_strdup(line->str);
    return true;
}

static int
code_of(const char *name)
{
    for (int i = 0; i <= QM_ERROR_INTERNAL; i++)
        if (name != NULL && strcmp(name, qm_error_name(i)) == 0)
            return i;
    return QM_ERROR_INTERNAL;
}

/* The gate's own error, as it was there. */
static bool
pass_error(JsonObject *o, GError **error)
{
    const char *message =
        json_object_get_string_member_with_default(o, "message", "failed");

    g_set_error_literal(
        error, QM_ERROR,
        code_of(json_object_get_string_member_with_default(o, "error", NULL)),
        message);
    return false;
}

bool
qm__gate_parse_reply(const char *line, JsonObject **ret_reply, GError **error)
{
    g_autoptr(JsonParser) parser = json_parser_new();
    JsonNode *root = NULL;
    JsonObject *o;

    if (json_parser_load_from_data(parser, line, -1, NULL))
        root = json_parser_get_root(parser);
    if (root == NULL || !JSON_NODE_HOLDS_OBJECT(root))
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "the reply is not a JSON object");
    o = json_node_get_object(root);
    if (!json_object_get_boolean_member_with_default(o, "ok", FALSE))
        return pass_error(o, error);
    if (ret_reply != NULL)
        *ret_reply = json_object_ref(o);
    return true;
}

/* A request is shorter than any socket buffer. */
static bool
send_line(int fd, const char *line, GError **error)
{
    size_t length = strlen(line);

    if (send(fd, line, length, MSG_NOSIGNAL) == (ssize_t) length)
        return true;
    return qm__fail(error, QM_ERROR_LOST, "cannot send the request: %s",
                    g_strerror(errno));
}

bool
qm__gate_ask(int fd, const char *request, int64_t deadline,
             JsonObject **ret_reply, GError **error)
{
    g_autofree char *line = NULL;

    return send_line(fd, request, error) &&
           qm__gate_read_line(fd, deadline, &line, error) &&
           qm__gate_parse_reply(line, ret_reply, error);
}

/* Connects, asks, hangs up. */
static bool
ask_once(const uint8_t *uuid, const char *disk, const char *request,
         int64_t deadline, JsonObject **ret_reply, GError **error)
{
    g_autofree char *path = qm__gate_control(uuid, disk);
    g_auto(qm_fd) fd = -1;

    return qm__gate_connect(path, &fd, error) &&
           qm__gate_ask(fd, request, deadline, ret_reply, error);
}

/* --- requests ------------------------------------------------------------ */

static qm_gate_state
state_of(const char *name)
{
    for (int i = 0; i < QM_GATE_COUNT; i++)
        if (strcmp(name, state_names[i]) == 0)
            return (qm_gate_state) i;
    return QM_GATE_COUNT;
}

static uint64_t
number(JsonObject *o, const char *name)
{
    return (uint64_t) json_object_get_int_member_with_default(o, name, 0);
}

static const char *
text(JsonObject *o, const char *name)
{
    return json_object_get_string_member_with_default(o, name, "");
}

static void
add_name(char *to, size_t size, const char *name)
{
    if (*to != '\0')
        g_strlcat(to, ", ", size);
    g_strlcat(to, name, size);
}

static void
read_paths(JsonObject *o, qm_gate_status *s)
{
    JsonNode *n = json_object_get_member(o, "paths");
    JsonArray *all =
        n != NULL && JSON_NODE_HOLDS_ARRAY(n) ? json_node_get_array(n) : NULL;

    for (guint i = 0; all != NULL && i < json_array_get_length(all); i++) {
        JsonNode *e = json_array_get_element(all, i);
        JsonObject *path;

        if (!JSON_NODE_HOLDS_OBJECT(e))
            continue;
        path = json_node_get_object(e);
        s->paths++;
        if (strcmp(text(path, "state"), "used") == 0)
            g_strlcpy(s->path, text(path, "portal"), sizeof s->path);
        if (strcmp(text(path, "state"), "broken") != 0)
            continue;
        s->broken++;
        add_name(s->lame, sizeof s->lame, text(path, "portal"));
    }
}

bool
qm__gate_get_status(const uint8_t *uuid, const char *disk, int64_t deadline,
                    qm_gate_status *ret_status, GError **error)
{
    g_autoptr(JsonObject) o = NULL;
    qm_gate_state state;

    if (!ask_once(uuid, disk, "{\"do\":\"status\"}\n", deadline, &o, error))
        return qm__gate_failed(disk, "status", error);
    state = state_of(text(o, "state"));
    if (state == QM_GATE_COUNT) {
        g_set_error(error, QM_ERROR, QM_ERROR_CORRUPT, "unknown state \"%s\"",
                    text(o, "state"));
        return qm__gate_failed(disk, "status", error);
    }
    *ret_status = (qm_gate_status){
        .state = state,
        .generation = number(o, "generation"),
        .key = g_ascii_strtoull(text(o, "key"), NULL, 16),
        .pid = (pid_t) number(o, "pid"),
        .client_pid = (pid_t) number(o, "client_pid"),
        .limit_s = (unsigned) number(o, "reconnect_limit_s"),
        .reconnects = number(o, "reconnects"),
        .written_bytes = number(o, "written_bytes"),
        .read_bytes = number(o, "read_bytes"),
        .reads = number(o, "reads"),
        .writes = number(o, "writes"),
        .flushes = number(o, "flushes"),
        .errors = number(o, "errors"),
        .read_us = number(o, "read_us"),
        .write_us = number(o, "write_us"),
        .flush_us = number(o, "flush_us"),
        .unfenced =
            json_object_get_boolean_member_with_default(o, "unfenced", FALSE),
        .failing =
            json_object_get_boolean_member_with_default(o, "failing", FALSE),
        .size = number(o, "size"),
        .vhost = json_object_get_boolean_member_with_default(o, "vhost", FALSE),
    };
    g_strlcpy(ret_status->protocol, text(o, "protocol"),
              sizeof ret_status->protocol);
    g_strlcpy(ret_status->serial, text(o, "serial"), sizeof ret_status->serial);
    g_strlcpy(ret_status->lun, text(o, "lun"), sizeof ret_status->lun);
    g_strlcpy(ret_status->reason, text(o, "reason"), sizeof ret_status->reason);
    read_paths(o, ret_status);
    return true;
}

bool
qm__gate_poll(const uint8_t *uuid, const char *disk, int64_t deadline,
              qm_gate_status *ret_status, GError **error)
{
    return qm__gate_get_status(uuid, disk,
                               MIN(deadline, qm__deadline_in(5 * QM_S)),
                               ret_status, error);
}

bool
qm__gate_acquire(const uint8_t *uuid, const char *disk, uint64_t generation,
                 bool hold, int64_t deadline, GError **error)
{
    g_autofree char *request =
        g_strdup_printf("{\"do\":\"acquire\",\"generation\":%" G_GUINT64_FORMAT
                        ",\"hold\":%s,\"timeout_ms\":%d}\n",
                        generation, hold ? "true" : "false",
                        MAX(qm__remaining_ms(deadline), 1));

    return ask_once(uuid, disk, request, deadline, NULL, error) ||
           qm__gate_failed(disk, "acquire", error);
}

bool
qm__gate_open(const uint8_t *uuid, const char *disk, int64_t deadline,
              GError **error)
{
    return ask_once(uuid, disk, "{\"do\":\"open\"}\n", deadline, NULL, error) ||
           qm__gate_failed(disk, "open", error);
}

bool
qm__gate_set_limit(const uint8_t *uuid, const char *disk, unsigned seconds,
                   int64_t deadline, GError **error)
{
    g_autofree char *request = g_strdup_printf(
        "{\"do\":\"configure\",\"reconnect_limit_s\":%u}\n", seconds);

    return ask_once(uuid, disk, request, deadline, NULL, error) ||
           qm__gate_failed(disk, "configure", error);
}

bool
qm__gate_seal(const uint8_t *uuid, const char *disk, int64_t deadline,
              uint64_t *ret_key, GError **error)
{
    g_autoptr(JsonObject) reply = NULL;

    if (!ask_once(uuid, disk, "{\"do\":\"seal\"}\n", deadline, &reply, error))
        return qm__gate_failed(disk, "seal", error);
    *ret_key = g_ascii_strtoull(text(reply, "key"), NULL, 16);
    return true;
}

bool
qm__gate_resize(const uint8_t *uuid, const char *disk, bool renew,
                int64_t deadline, uint64_t *ret_size, GError **error)
{
    g_autoptr(JsonObject) reply = NULL;

    if (!ask_once(uuid, disk,
                  renew ? "{\"do\":\"resize\",\"renew\":true}\n"
                        : "{\"do\":\"resize\"}\n",
                  deadline, &reply, error))
        return qm__gate_failed(disk, "resize", error);
    *ret_size = number(reply, "size");
    return true;
}

bool
qm__gate_drain(const uint8_t *uuid, const char *disk, int64_t deadline,
               GError **error)
{
    return ask_once(uuid, disk, "{\"do\":\"drain\"}\n", deadline, NULL,
                    error) ||
           qm__gate_failed(disk, "drain", error);
}

bool
qm__gate_recent_writes(const uint8_t *uuid, const char *disk, int64_t deadline,
                       qm_recent_writes *ret, GError **error)
{
    g_autoptr(JsonObject) reply = NULL;
    JsonArray *slots;

    if (!ask_once(uuid, disk, "{\"do\":\"recent\"}\n", deadline, &reply, error))
        return qm__gate_failed(disk, "recent writes", error);
    slots = json_object_get_array_member(reply, "slots");
    for (guint i = 0; i < QM_RECENT_SLOTS; i++)
        ret->slots[i] = slots != NULL && i < json_array_get_length(slots)
                            ? (uint64_t) json_array_get_int_element(slots, i)
                            : 0;
    return true;
}
