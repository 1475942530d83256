/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A VM that goes into a cluster: quickmig protect is given on the node that it
 * has come to, by the way that libvirt takes there.
 */
#include "config.h"
#include "base/fail.h"
#include "base/plain.h"
#include "base/spawn.h"
#include "base/timeouts.h"
#include "virt/ssh-tunnel.h"
#include "send.h"

#define LOOK    (60 * QM_S)
#define PROTECT (3600 * QM_S) /* its guest is saved and loaded */
#define LACKING 5             /* quickmig capacity: some VMs have no room */

static char *
command_of(const send_job *job)
{
    g_autofree char *name = g_shell_quote(job->note->name);
    GString *command = g_string_new("quickmig protect ");

    g_string_append(command, name);
    if (job->request->vault != NULL) {
        g_autofree char *vault = g_shell_quote(job->request->vault);

        g_string_append_printf(command, " --vault %s", vault);
    }
    if (job->request->force)
        g_string_append(command, " --force");
    return g_string_free(command, FALSE);
}

static bool
run(const send_job *job, const char *command, int64_t deadline, int *ret_code,
    char **ret_out, char **ret_text, GError **error)
{
    static const char *const options[] = {"-oBatchMode=yes", NULL};
    g_auto(GStrv) argv = qm__ssh_command(job->there->uri, options, command);

    return qm__spawn((const char *const *) argv, deadline, ret_code, ret_out,
                     ret_text, error);
}

bool
send_check_protect(const send_job *job, GError **error)
{
    g_autofree char *command = command_of(job);
    g_autofree char *text = NULL;
    int code;

    if (qm__uri_wire(job->there->uri) != QM_WIRE_SSH)
        return qm__refuse(
            error,
            "--protect runs a command on %s, which needs SSH (qemu+ssh://...). "
            " Otherwise run this there after the move: %s",
            job->there->name, command);
    if (!run(job, "quickmig capacity", qm__deadline_in(LOOK), &code, NULL,
             &text, error))
        return false;
    return code == 0 || code == LACKING ||
           qm__refuse(error, "%s is not a node of a quickmig cluster: %s",
                      job->there->name,
                      text != NULL ? qm__one_line(text) : "no reason given");
}

bool
send_protect(const send_job *job, char **ret_output, GError **error)
{
    g_autofree char *command = command_of(job);
    g_autofree char *said = NULL, *text = NULL;
    g_autoptr(GError) why = NULL;
    int code = -1;

    if (run(job, command, qm__deadline_in(PROTECT), &code, &said, &text,
            &why) &&
        code == 0) {
        *ret_output = g_steal_pointer(&said);
        return true;
    }
    return qm__fail(
        error, QM_ERROR_IO,
        "%s has moved to %s, but is not protected: %s.  Run this on "
        "that host: %s",
        job->note->name, job->there->name,
        why != NULL    ? why->message
        : text != NULL ? qm__one_line(text)
                       : "no reason given",
        command);
}
