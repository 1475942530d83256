/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_AGENT_REPLY_H
#define QM_AGENT_REPLY_H

/*
 * Commands for the QEMU guest agent, and what it answers.  Pure.  A guest may
 * answer anything: what is not as it should be is an error.
 */
#include <stdint.h>
#include <quickmig/error.h>
#include "base/json-walk.h"

#define QM_AGENT_PING     "{\"execute\":\"guest-ping\"}"
#define QM_AGENT_SHUTDOWN "{\"execute\":\"guest-shutdown\"}"

/* For the agent or for QEMU.  Takes @arguments; the caller frees. */
char *qm__qmp_command(const char *name, JsonObject *arguments);
/* A command line as guest-exec; quotes group words.  INVALID: it is none. */
bool qm__agent_exec(const char *line, char **ret_command, GError **error);
/* guest-exec-status; the caller frees. */
char *qm__agent_status(int64_t pid);

/* guest-set-time to this time, µs since 1970; the caller frees. */
char *qm__agent_set_time(int64_t now);

/* The "return" of an answer, the agent's or QEMU's own; it lives as long as the
 * parser.  NULL: not understood. */
JsonNode *qm__reply_value(JsonParser *parser, const char *reply, GType type);
/* The same for an object. */
JsonNode *qm__reply_result(JsonParser *parser, const char *reply);

/* Any answer that is no error. */
bool qm__agent_read_done(const char *reply, GError **error);
/* Of guest-exec. */
bool qm__agent_read_pid(const char *reply, int64_t *ret_pid, GError **error);
/* Of guest-exec-status.  @ret_code: -1: by a signal. */
bool qm__agent_read_exit(const char *reply, bool *ret_exited, int64_t *ret_code,
                         GError **error);

#endif
