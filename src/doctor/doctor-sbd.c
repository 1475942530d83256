/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * SBD: a node that was told so through a shared disk, or that has lost it and
 * the cluster, ends itself, and its watchdog sees to that.  The others take it
 * for fenced after a while, whether it has heard them or not: so a node where
 * SBD does not work is worse than a cluster without.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "doctor.h"
#include "pacemaker/fence-devices.h"

#define CALL     (10 * QM_S)
#define DEFAULT  "/dev/watchdog"
#define NOTHING  "/dev/null" /* as a watchdog: none */
#define IDENTITY "/sys/class/watchdog/watchdog0/identity"
#define SOFTDOG  "Software Watchdog"
#define STONITH  60000 /* ms: Pacemaker's default */

/* --- looking ------------------------------------------------------------- */

static void
free_disk(gpointer data)
{
    cli_sbd_disk *d = data;

    g_free(d->path);
    g_free(d->header);
    g_free(d);
}

static void
look_at_disks(cli_sbd *s, const char *list)
{
    g_auto(GStrv) paths = g_strsplit(list, ";", -1);

    QM_EACH_STRING (path, paths) {
        cli_sbd_disk *d;

        if (*g_strstrip(path) == '\0')
            continue;
        d = g_new0(cli_sbd_disk, 1);
        d->path = g_strdup(path);
        d->header = qm__sbd_header(path, qm__deadline_in(CALL));
        g_ptr_array_add(s->disks, d);
    }
}

void
cli_patient_sbd(cli_sbd *s)
{
    g_autofree char *identity = NULL;
    const qm_sbd sbd = qm__sbd_read();

    s->disks = g_ptr_array_new_with_free_func(free_disk);
    s->runs = sbd.runs;
    s->file = qm__sbd_file();
    s->watchdog = g_strdup(sbd.armed ? sbd.device : NOTHING);
    (void) qm__watchdog_load(NULL, qm__deadline_in(CALL), &s->fencing,
                             NULL); /* the check "cluster" says so */
    look_at_disks(s, sbd.disks);
    s->soft = g_file_get_contents(IDENTITY, &identity, NULL, NULL) &&
              g_str_has_prefix(identity, SOFTDOG);
}

void
cli_sbd_clear(cli_sbd *s)
{
    g_free(s->watchdog);
    g_clear_pointer(&s->disks, g_ptr_array_unref);
    memset(s, 0, sizeof *s);
}

/* --- is it used ---------------------------------------------------------- */

static bool
is_agent(const qm_cib_rsc *device, const char *const *types)
{
    QM_EACH_STRING (type, types)
        if (qm__rsc_is_a(device, "stonith", NULL, type))
            return true;
    return false;
}

static bool
is_used(const cli_patient *p)
{
    static const char *const types[] = {"fence_sbd", "external/sbd",
                                        "fence_watchdog", NULL};

    QM_EACH (n, p->cib->primitives)
        if (is_agent(n, types))
            return true;
    return qm__watchdog_property(p->cib) != NULL;
}

/* --- on this node -------------------------------------------------------- */

/* "Timeout (msgwait)  : 10"; 0: it does not say. */
static unsigned
seconds(const char *header, const char *name)
{
    g_autofree char *start = g_strdup_printf("Timeout (%s)", name);
    const char *at = strstr(header, start);

    at = at != NULL ? strchr(at, ':') : NULL;
    return at != NULL ? (unsigned) g_ascii_strtoull(at + 1, NULL, 10) : 0;
}

/* Pacemaker 3.0.2 renamed the property, and prefers the new name. */
static void
check_stonith_timeout(cli_examination *x, const char *disk, unsigned wait)
{
    const char *renamed = qm__cib_property(x->patient->cib, "fencing-timeout");
    const char *name = renamed != NULL ? "fencing-timeout" : "stonith-timeout";
    const char *text = qm__cib_property(x->patient->cib, name);
    int64_t ms = text != NULL ? qm__cib_time(text) : STONITH;
    unsigned need = wait + wait / 5 + 1;

    if (ms < 0 || ms > (int64_t) wait * 1200)
        return;
    cli_find(x, CLI_ERROR, disk,
             g_strdup_printf("SBD fencing takes %u s, and Pacemaker times out "
                             "after %u s: the node's VMs stay down",
                             wait, (unsigned) (ms / 1000)),
             g_strdup_printf("crm_attribute --type crm_config --name "
                             "%s --update %us",
                             name, need));
}

static void
check_disk(cli_examination *x, const cli_sbd_disk *d)
{
    unsigned reset, wait;

    if (d->header == NULL) {
        cli_find(x, CLI_ERROR, d->path,
                 g_strdup("this node cannot read the SBD device: it can "
                          "neither receive a fencing request nor fence others"),
                 g_strdup_printf("sbd -d %s dump", d->path));
        return;
    }
    reset = seconds(d->header, "watchdog");
    wait = seconds(d->header, "msgwait");
    if (wait < 2 * reset)
        cli_find(x, CLI_ERROR, d->path,
                 g_strdup_printf("a node may take %u s to reset itself, and "
                                 "counts as fenced after %u s: it could still "
                                 "run its VMs while others start them",
                                 reset, wait),
                 g_strdup_printf("sbd -d %s -1 %u -4 %u create   # with the "
                                 "cluster stopped on all nodes",
                                 d->path, reset, 2 * reset));
    check_stonith_timeout(x, d->path, wait);
}

static void
check_watchdog_fencing(cli_examination *x)
{
    const qm_watchdog *w = &x->patient->sbd.fencing;
    const char *property = qm__watchdog_property(x->patient->cib);

    if (property == NULL || w->wait_s == 0 || w->timeout_s == 0)
        return;
    if (w->flaw == QM_WATCHDOG_HAS_DISK)
        cli_find(x, CLI_ERROR, "cluster",
                 g_strdup_printf("%s is set, but SBD has a disk: a node that "
                                 "still reaches it counts as fenced and keeps "
                                 "running",
                                 property),
                 g_strdup_printf("crm_attribute --type crm_config --name %s "
                                 "--delete   # and use fence_sbd",
                                 property));
    else if (w->flaw == QM_WATCHDOG_SLOW_QUORUM)
        cli_find(
            x, CLI_ERROR, "cluster",
            g_strdup_printf("the quorum device's sync_timeout exceeds the "
                            "watchdog's %u s: sbd does not finish starting, "
                            "and so Pacemaker does not start",
                            w->timeout_s),
            g_strdup("lower quorum.device.sync_timeout: see "
                     "doc/guides/sbd.md"));
    else if (w->wait_s < w->need_s)
        cli_find(x, CLI_WARNING, "cluster",
                 g_strdup_printf("a node may take %u s to reset itself, and "
                                 "counts as fenced after %u s: VMs wait for "
                                 "the reset, but other resources do not",
                                 w->need_s, w->wait_s),
                 g_strdup_printf("crm_attribute --type crm_config --name %s "
                                 "--update %us",
                                 property, w->need_s));
}

static void
check_property_name(cli_examination *x)
{
    const char *ignored = qm__watchdog_ignored_property(x->patient->cib);

    if (ignored != NULL)
        cli_find(x, CLI_WARNING, "cluster",
                 g_strdup_printf("Pacemaker ignores %s before 3.0.2, and uses "
                                 "only stonith-watchdog-timeout",
                                 ignored),
                 g_strdup_printf("crm_attribute --type crm_config --name %s "
                                 "--delete",
                                 ignored));
}

static void
check_two_nodes(cli_examination *x)
{
    if (x->patient->corosync.two_node && x->patient->sbd.disks->len == 0)
        cli_find(x, CLI_ERROR, "cluster",
                 g_strdup("SBD without a disk needs three votes: when one of "
                          "the two nodes fails or stops, the other is reset"),
                 g_strdup("add a quorum device: see doc/guides/sbd.md"));
}

void
cli_check_sbd(cli_examination *x)
{
    const cli_sbd *s = &x->patient->sbd;
    const char *self = cli_self_name(x->patient);

    if (s->disks == NULL)
        return;
    check_property_name(x);
    if (!is_used(x->patient))
        return;
    if (!s->runs) {
        cli_find(
            x, CLI_ERROR, self,
            g_strdup("SBD does not run here, but the cluster relies on it: "
                     "this node would count as fenced and keep running"),
            g_strdup("systemctl enable sbd   # then: crm cluster restart, "
                     "or pcs cluster stop and start"));
        return;
    }
    if (strcmp(s->watchdog, NOTHING) == 0)
        cli_find(
            x, CLI_ERROR, self,
            g_strdup("SBD has no armed watchdog here: nothing resets this node "
                     "when it hangs"),
            g_strdup_printf("set SBD_WATCHDOG_DEV=" DEFAULT
                            " and SBD_PACEMAKER=yes in %s, "
                            "and remove -w, -W, -P and -Z from SBD_OPTS; then "
                            "restart the cluster here",
                            s->file != NULL ? s->file : "/etc/default/sbd"));
    else if (s->soft)
        cli_find(x, CLI_INFO, self,
                 g_strdup("the watchdog is the kernel's softdog: it does not "
                          "help when the kernel itself hangs"),
                 NULL);
    check_watchdog_fencing(x);
    check_two_nodes(x);
    QM_EACH_IN (const cli_sbd_disk, d, s->disks)
        check_disk(x, d);
}

/* --- boards that die with their hosts ------------------------------------ */

/* Does it speak to a board in the very host that it switches off? */
static bool
is_board(const qm_cib_rsc *device)
{
    static const char *const types[] = {"fence_ipmilan",
                                        "fence_ipmilanplus",
                                        "fence_idrac",
                                        "fence_drac",
                                        "fence_drac5",
                                        "fence_ilo",
                                        "fence_ilo2",
                                        "fence_ilo3",
                                        "fence_ilo3_ssh",
                                        "fence_ilo4",
                                        "fence_ilo4_ssh",
                                        "fence_ilo5",
                                        "fence_ilo5_ssh",
                                        "fence_ilo_ssh",
                                        "fence_ilo_mp",
                                        "fence_imm",
                                        "fence_redfish",
                                        "fence_rsa",
                                        "fence_rsb",
                                        "fence_amt_ws",
                                        "external/ipmi",
                                        "external/riloe",
                                        "external/drac5",
                                        "external/ibmrsa",
                                        NULL};

    return is_agent(device, types);
}

void
cli_check_boards(cli_examination *x)
{
    const cli_patient *p = x->patient;
    unsigned boards = 0, others = 0;

    QM_EACH (n, p->cib->primitives) {
        if (!n->fence)
            continue;
        if (is_board(n))
            boards++;
        else
            others++;
    }
    if (boards == 0 || others > 0 || qm__watchdog_property(p->cib) != NULL)
        return;
    cli_find(
        x, CLI_INFO, "cluster",
        g_strdup("nodes are fenced only through their own BMCs: one that "
                 "loses power together with its BMC cannot be fenced, and "
                 "its VMs stay down"),
        g_strdup("add the watchdog as a second level: see doc/guides/sbd.md"));
}
