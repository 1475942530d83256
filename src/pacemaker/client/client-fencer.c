/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig-pcmk's requests to the fencer, through libstonithd.
 *
 * The full history is read, because stonith_api_time() also answers "never"
 * when it fails, and counts unfencing ("on") as fencing.
 */
#include "config.h"
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <crm/crm.h>
#include <crm/stonith-ng.h>
#include "client.h"
#include "pacemaker/fence-devices.h"

#define FENCER_LIMIT_S 120 /* the caller's deadline comes first */

static stonith_t *
connect_fencer(void)
{
    stonith_t *fencer = stonith_api_new();
    int fd;

    if (fencer == NULL ||
        fencer->cmds->connect(fencer, "quickmig", &fd) != pcmk_ok)
        return NULL;
    return fencer;
}

static bool
stops_node(const stonith_history_t *entry)
{
    return entry->target != NULL && entry->state != st_failed &&
           (g_strcmp0(entry->action, "off") == 0 ||
            g_strcmp0(entry->action, "reboot") == 0);
}

/* Prints "KIND END NODE" for each fencing that has not failed, and then "end".
 * KIND: p(ending), d(one) or c(onfirmed).  END: µs since 1970, or 0. */
int
client_fencings(char **args)
{
    stonith_t *fencer = connect_fencer();
    stonith_history_t *entry = NULL;
    int rc;

    if (fencer == NULL)
        return ENOTCONN;
    rc = fencer->cmds->history(fencer, st_opt_sync_call, NULL, &entry,
                               FENCER_LIMIT_S);
    (void) fencer->cmds->disconnect(fencer); /* only read */
    if (rc != pcmk_ok)
        return pcmk_legacy2rc(rc);
    for (; entry != NULL; entry = entry->next) {
        if (!stops_node(entry))
            continue;
        if (entry->state != st_done)
            printf("p 0 %s\n", entry->target);
        else
            printf("%c %" PRId64 " %s\n",
                   g_strcmp0(entry->delegate, QM_CONFIRMED_BY) == 0 ? 'c' : 'd',
                   (int64_t) entry->completed * G_USEC_PER_SEC +
                       entry->completed_nsec / 1000,
                   entry->target);
    }
    printf("end\n");
    return pcmk_rc_ok;
}

/* Prints the devices that can fence the node, one per line. */
int
client_fence_devices(char **args)
{
    stonith_t *fencer = connect_fencer();
    stonith_key_value_t *device = NULL;
    int rc;

    if (fencer == NULL)
        return ENOTCONN;
    rc = fencer->cmds->query(fencer, st_opt_sync_call | st_opt_allow_suicide,
                             args[0], &device, FENCER_LIMIT_S);
    (void) fencer->cmds->disconnect(fencer); /* only read */
    if (rc < 0)
        return pcmk_legacy2rc(rc);
    for (; device != NULL; device = device->next)
        printf("%s\n", device->value);
    return pcmk_rc_ok;
}
