/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_CLIENT_H
#define QM_PACEMAKER_CLIENT_H

/*
 * The requests of quickmig-pcmk.  Each takes its NULL-terminated arguments,
 * prints its result, and returns a standard Pacemaker return code: ENOTCONN if
 * the daemon cannot be reached.
 */

/* client-cib.c */
int client_query(char **args);
int client_modify(char **args);
int client_delete(char **args);
int client_delete_all(char **args);
int client_select(char **args);
int client_await_quiet(char **args);
int client_node_attribute(char **args);

/* client-serve.c: returns only if it fails. */
int client_serve(char **args);

/* client-fencer.c */
int client_fencings(char **args);
int client_fence_devices(char **args);

/* client-controller.c */
int client_fail(char **args);
int client_refresh(char **args);
int client_dc_state(char **args);

#endif
