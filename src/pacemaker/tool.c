/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Starts the processes that talk to Pacemaker: quickmig-pcmk for what its
 * libraries offer publicly, and its own tools for the rest.  Either is killed
 * at its deadline, whereas a library call blocks for as long as a daemon hangs.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include <crm_config.h>
#include <crm/common/results.h>
#include "base/fail.h"
#include "cib-copy.h"
#include "internal.h"

#define CLIENT QM_LIBEXECDIR "/quickmig/quickmig-pcmk"

static bool
only_reads(const char *const *argv)
{
    static const char *const words[] = {"query",        "select",
                                        "--query",      "crm_mon",
                                        "crm_simulate", "corosync-quorumtool",
                                        "fencings",     "fence-devices"};

    for (size_t i = 0; i < G_N_ELEMENTS(words); i++)
        if (words[i][0] == '-'
                ? g_strv_contains(argv, words[i])
                : qm__same(argv[0], words[i]) || qm__same(argv[1], words[i]))
            return true;
    return false;
}

static bool
client_failed(int code, char *reason, GError **error)
{
    if (code == CRM_EX_DISCONNECT)
        g_set_error(error, QM_ERROR, QM_ERROR_IO,
                    "no connection to Pacemaker; is it running on this node?");
    else if (code == CRM_EX_INSUFFICIENT_PRIV)
        g_set_error(error, QM_ERROR, QM_ERROR_AUTH,
                    "permission denied by Pacemaker; run this as root");
    else
        g_set_error(error, QM_ERROR, QM_ERROR_IO, "%s (Pacemaker error %d)",
                    g_strdelimit(g_strstrip(reason), "\r\n", ' '), code);
    return false;
}

const char *
qm__library_program(void)
{
    const char *program = secure_getenv("QM_PCMK_PROGRAM"); /* for tests */

    return program != NULL ? program : CLIENT;
}

bool
qm__library_call(const char *const *request, const char *input,
                 const char *what, int64_t deadline, char **ret_out,
                 GError **error)
{
    g_autoptr(GPtrArray) argv = g_ptr_array_new();
    g_autofree char *out = NULL, *err = NULL;
    g_autoptr(GError) why = NULL;
    int code;

    if (ret_out != NULL && qm__cib_copy_ask(request, deadline, ret_out))
        return true;
    g_ptr_array_add(argv, (char *) qm__library_program());
    while (*request != NULL)
        g_ptr_array_add(argv, (char *) *request++);
    g_ptr_array_add(argv, NULL);
    if (qm__tool_run((const char *const *) argv->pdata, input, deadline, &code,
                     &out, &err, &why) &&
        (code == CRM_EX_OK || client_failed(code, err, &why))) {
        if (ret_out != NULL)
            *ret_out = g_steal_pointer(&out);
        return true;
    }
    /* To callers NOT_FOUND means a missing resource, not a missing program. */
    return qm__fail(error,
                    why->code == QM_ERROR_NOT_FOUND ? QM_ERROR_IO : why->code,
                    "cannot %s: %s", what,
                    why->code == QM_ERROR_TIMEOUT
                        ? "timed out waiting for Pacemaker, which may be hung"
                        : why->message);
}

bool
qm__tool_run_with_file(const char *const *argv, const char *input,
                       const char *file, int64_t deadline, int *ret_exit,
                       char **ret_out, char **ret_err, GError **error)
{
    if (!only_reads(argv))
        qm__read_cache_flush();
    /* Else "all" is the node that Pacemaker has named to an agent. */
    if (qm__same(argv[0], "attrd_updater") && g_strv_contains(argv, "--all"))
        return qm__spawn_without("OCF_RESKEY_CRM_meta_on_node", argv, deadline,
                                 ret_exit, ret_out, ret_err, error);
    return qm__spawn_with_file(argv, input, file, deadline, ret_exit, ret_out,
                               ret_err, error);
}

bool
qm__tool_run(const char *const *argv, const char *input, int64_t deadline,
             int *ret_exit, char **ret_out, char **ret_err, GError **error)
{
    return qm__tool_run_with_file(argv, input, NULL, deadline, ret_exit,
                                  ret_out, ret_err, error);
}

/* Loading the schema takes more than half of a small simulation, and the
 * cluster has validated its CIB.  But a CIB of another major version needs its
 * schema to be upgraded, and Pacemaker 2.1.8 has deprecated "none". */
static void
skip_validation(GString *cib)
{
    static const char current[] = " validate-with=\"pacemaker-3.";
    const char *at = strstr(cib->str, current);
    const char *end = at != NULL ? strchr(at + strlen(current), '"') : NULL;

    if (end == NULL || strverscmp(PACEMAKER_VERSION, "2.1.8") >= 0)
        return;
    g_string_erase(cib, at - cib->str, end - at);
    g_string_insert(cib, at - cib->str, " validate-with=\"none");
}

bool
qm__tool_simulate(const char *const *argv, const char *cib, int64_t deadline,
                  int *ret_exit, char **ret_out, char **ret_err, GError **error)
{
    g_autoptr(GString) input = g_string_new(cib);

    skip_validation(input);
    return qm__tool_run(argv, input->str, deadline, ret_exit, ret_out, ret_err,
                        error);
}

bool
qm__tool_check(const char *const *argv, const char *input, const char *what,
               int64_t deadline, GError **error)
{
    g_autofree char *err = NULL;
    int code;

    return qm__tool_run(argv, input, deadline, &code, NULL, &err, error) &&
           (code == 0 || qm__spawn_failed(argv[0], what, code, err, error));
}
