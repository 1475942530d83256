/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SPAWN_H
#define QM_SPAWN_H

/*
 * Running another program, with a deadline and without a shell.
 */
#include <stdint.h>
#include <quickmig/error.h>

/* Runs @argv (NULL-terminated, searched in PATH, input from /dev/null) and
 * waits for its end.  At @deadline it is killed: TIMEOUT.  @ret_exit: its exit
 * code; death by signal is IO.  NOT_FOUND: no such program.
 * @ret_out, @ret_err (may be NULL): what it printed, up to 128 MiB; caller
 * frees. */
bool qm__spawn(const char *const *argv, int64_t deadline, int *ret_exit,
               char **ret_out, char **ret_err, GError **error);
/* The same, with a text as its input. */
bool
qm__spawn_fed(const char *const *argv, const char *input, int64_t deadline,
              int *ret_exit, char **ret_out, char **ret_err, GError **error);
/* qm__spawn_fed() with a second text, unless @file is NULL.  The program finds
 * it at this path.  Nothing is written to a disk, or left after a kill. */
#define QM_SPAWN_FILE "/dev/fd/3"
bool qm__spawn_with_file(const char *const *argv, const char *input,
                         const char *file, int64_t deadline, int *ret_exit,
                         char **ret_out, char **ret_err, GError **error);
/* qm__spawn() without that environment variable. */
bool qm__spawn_without(const char *variable, const char *const *argv,
                       int64_t deadline, int *ret_exit, char **ret_out,
                       char **ret_err, GError **error);
/* qm__spawn_fed() as a daemon would: in "/", with only @environment.  @argv[0]
 * is a path. */
bool qm__spawn_in(char **environment, const char *const *argv,
                  const char *input, int64_t deadline, int *ret_exit,
                  char **ret_out, char **ret_err, GError **error);
/* qm__spawn() for a program that must die with this process.  At @deadline its
 * children are killed, too. */
bool qm__spawn_tied(const char *const *argv, int64_t deadline, int *ret_exit,
                    char **ret_out, char **ret_err, GError **error);
/* Both: with only @environment, and tied to this process. */
bool qm__spawn_tied_in(char **environment, const char *const *argv,
                       int64_t deadline, int *ret_exit, char **ret_out,
                       char **ret_err, GError **error);
/* For g_spawn_async(): the child outlives an action, whose process group
 * Pacemaker ends. */
void qm__leave_group(gpointer unused);
/* A file without a name that holds @input, to be read from its beginning.  -1:
 * see errno. */
int qm__input_file(const char *input);
/* False, with the error "TOOL: cannot WHAT: TEXT (exit CODE)"; @text: what it
 * printed, may be NULL. */
bool qm__spawn_failed(const char *tool, const char *what, int code,
                      const char *text, GError **error);

/* Gets the program's output so far, twice a second.  False kills it. */
typedef bool (*qm_spawn_poll)(void *opaque, const char *output, GError **error);

/* For a program that may take hours.  It dies with this process, and creates
 * private files.  @ret_output has both of its streams.  @rate: the bytes that
 * it may write in a second; 0: any. */
bool qm__spawn_polled(const char *const *argv, uint64_t rate,
                      qm_spawn_poll keep_going, void *opaque, int *ret_exit,
                      char **ret_output, GError **error);

#endif
