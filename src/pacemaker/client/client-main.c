/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig-pcmk makes one request through Pacemaker's libraries and exits.
 * Only "serve" stays, for as long as quickmigd does.
 *
 * The libraries have global state, attach to GLib's default main context, abort
 * on errors, and block while a daemon hangs.  In a process of their own they
 * share nothing with the caller's threads, and can be killed at a deadline
 * (qm__library_call()).  The exit code is Pacemaker's crm_exit_t.
 *
 * A running quickmigd uses the program of a newer package: add requests, but do
 * not change them.
 */
#include "config.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>
#include <crm/crm.h>
#include <crm/common/logging.h>
#include "client.h"

static const struct {
    const char *name, *usage;
    int min_args, max_args;
    int (*run)(char **args);
} requests[] = {
    {"query", "[SECTION]", 0, 1, client_query},
    {"select", "XPATH XPATH", 2, 2, client_select},
    {"await-quiet", "MILLISECONDS", 1, 1, client_await_quiet},
    {"modify", "[SECTION] <XML", 0, 1, client_modify},
    {"delete-all", "XPATH", 1, 1, client_delete_all},
    {"delete", "XPATH", 1, 1, client_delete},
    {"node-attribute", "NODE attribute|utilization NAME [VALUE]", 3, 4,
     client_node_attribute},
    {"fencings", "", 0, 0, client_fencings},
    {"fence-devices", "NODE", 1, 1, client_fence_devices},
    {"fail", "NODE RESOURCE", 2, 2, client_fail},
    {"refresh", "NODE RESOURCE", 2, 2, client_refresh},
    {"dc-state", "", 0, 0, client_dc_state},
    {"serve", "SOCKET", 1, 1, client_serve},
};

[[noreturn]] static void
run(int (*request)(char **args), char **args)
{
    int rc;

    /* Once the caller is dead, nobody else enforces the deadline. */
    (void) prctl(PR_SET_PDEATHSIG, SIGKILL);
    /* Initializes the XML library, with all logging off. */
    crm_log_preinit("quickmig", 0, NULL);
    rc = request(args);
    if (rc == pcmk_rc_ok && (fflush(stdout) != 0 || ferror(stdout)))
        rc = EIO;
    if (rc != pcmk_rc_ok)
        fprintf(stderr, "%s\n", pcmk_rc_str(rc));
    /* Nothing is freed: Pacemaker 3 has no public function for its XML. */
    _exit((int) pcmk_rc2exitc(rc));
}

int
main(int argc, char **argv)
{
    for (size_t i = 0; argc > 1 && i < G_N_ELEMENTS(requests); i++)
        if (strcmp(argv[1], requests[i].name) == 0 &&
            argc - 2 >= requests[i].min_args &&
            argc - 2 <= requests[i].max_args)
            run(requests[i].run, argv + 2);
    fprintf(stderr, "quickmig-pcmk is internal to quickmig. Requests:\n");
    for (size_t i = 0; i < G_N_ELEMENTS(requests); i++)
        fprintf(stderr, "  %s %s\n", requests[i].name, requests[i].usage);
    return CRM_EX_USAGE;
}
