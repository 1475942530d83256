/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The QEMU guest agent's JSON.  Invariant: whatever the reply, it is read
 * within its bounds, and a value of the wrong type counts as none.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <json-glib/json-glib.h>
#include "base/fail.h"
#include "agent-reply.h"

#define REPLY_MAX 4096 /* bytes; the parser's depth is bounded by it, too */

char *
qm__qmp_command(const char *name, JsonObject *arguments)
{
    g_autoptr(JsonNode) root = json_node_new(JSON_NODE_OBJECT);
    JsonObject *command = json_object_new();

    json_object_set_string_member(command, "execute", name);
    json_object_set_object_member(command, "arguments", arguments);
    json_node_take_object(root, command);
    return json_to_string(root, FALSE);
}

bool
qm__agent_exec(const char *line, char **ret_command, GError **error)
{
    g_autoptr(GError) why = NULL;
    g_auto(GStrv) words = NULL;
    JsonObject *arguments;
    JsonArray *rest;

    if (!g_utf8_validate(line, -1, NULL) ||
        !g_shell_parse_argv(line, NULL, &words, &why))
        return qm__fail(error, QM_ERROR_INVALID, "\"%s\": %s", line,
                        why != NULL ? why->message : "not UTF-8");
    rest = json_array_new();
    for (char **w = words + 1; *w != NULL; w++)
        json_array_add_string_element(rest, *w);
    arguments = json_object_new();
    json_object_set_string_member(arguments, "path", words[0]);
    json_object_set_array_member(arguments, "arg", rest);
    *ret_command = qm__qmp_command("guest-exec", arguments);
    return true;
}

char *
qm__agent_status(int64_t pid)
{
    return g_strdup_printf("{\"execute\":\"guest-exec-status\","
                           "\"arguments\":{\"pid\":%" PRIi64 "}}",
                           pid);
}

static bool
bad(GError **error)
{
    return qm__fail(error, QM_ERROR_IO, "cannot parse its guest agent's reply");
}

JsonNode *
qm__reply_value(JsonParser *parser, const char *reply, GType type)
{
    if (strlen(reply) > REPLY_MAX ||
        !json_parser_load_from_data(parser, reply, -1, NULL))
        return NULL;
    return qm__json_typed(json_parser_get_root(parser), "return", type);
}

JsonNode *
qm__reply_result(JsonParser *parser, const char *reply)
{
    return qm__reply_value(parser, reply, JSON_TYPE_OBJECT);
}

char *
qm__agent_set_time(int64_t now)
{
    return g_strdup_printf("{\"execute\":\"guest-set-time\",\"arguments\":"
                           "{\"time\":%" PRIi64 "}}",
                           now * 1000); /* ns */
}

bool
qm__agent_read_done(const char *reply, GError **error)
{
    g_autoptr(JsonParser) parser = json_parser_new();

    return qm__reply_result(parser, reply) != NULL || bad(error);
}

bool
qm__agent_read_pid(const char *reply, int64_t *ret_pid, GError **error)
{
    g_autoptr(JsonParser) parser = json_parser_new();
    JsonNode *o = qm__reply_result(parser, reply);
    JsonNode *pid = qm__json_typed(o, "pid", G_TYPE_INT64);

    if (pid == NULL)
        return bad(error);
    *ret_pid = json_node_get_int(pid);
    return true;
}

bool
qm__agent_read_exit(const char *reply, bool *ret_exited, int64_t *ret_code,
                    GError **error)
{
    g_autoptr(JsonParser) parser = json_parser_new();
    JsonNode *o = qm__reply_result(parser, reply);
    JsonNode *exited = qm__json_typed(o, "exited", G_TYPE_BOOLEAN);
    JsonNode *code;

    if (exited == NULL)
        return bad(error);
    code = qm__json_typed(o, "exitcode", G_TYPE_INT64);
    *ret_exited = json_node_get_boolean(exited);
    *ret_code = *ret_exited && code != NULL ? json_node_get_int(code) : -1;
    return true;
}
