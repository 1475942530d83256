/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * How the distribution runs this host: systemd's order at shutdown, the way to
 * the gates' sockets, and what AppArmor or SELinux make of it.  All of it is
 * set up by an installation, and nobody would notice that it is missing before
 * a VM has lost its memory or does not start.
 */
#include "config.h"
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include "base/runtime.h"
#include "base/spawn.h"
#include "base/timeouts.h"
#include "doctor-selinux.h"

#define CALL        (10 * QM_S)
#define PACEMAKER   "pacemaker.service"
#define NEEDED      "resource-agents-deps.target" /* by what Pacemaker runs */
#define GUESTS      "virt-guest-shutdown.target" /* libvirt's VMs stop after it */
#define ONE         "libvirtd"                   /* does everything, or */
#define MANY        "virtqemud"                  /* is one of several */
#define DROP_IN     "/etc/systemd/system/" NEEDED ".d"
#define ABSTRACTION QM_SYSCONFDIR "/apparmor.d/abstractions/libvirt-qemu"
#define ADDITION    ABSTRACTION ".d/quickmig"
#define SPACE_MIB   16
#define PASS        0001u /* mode bit: QEMU's user may pass through */

/* --- looking ------------------------------------------------------------- */

static char *
answer_of(const char *const *argv)
{
    g_autofree char *out = NULL;
    int code;

    return qm__spawn(argv, qm__deadline_in(CALL), &code, &out, NULL, NULL) &&
                   code == 0 && out != NULL && *g_strstrip(out) != '\0'
               ? g_steal_pointer(&out)
               : NULL;
}

static char *
ask_systemd(void)
{
    static const char *const argv[] = {
        "systemctl",
        "show",
        "--property=Id,LoadState,ActiveState,UnitFileState,After",
        PACEMAKER,
        NEEDED,
        GUESTS,
        ONE ".service",
        ONE ".socket",
        MANY ".service",
        MANY ".socket",
        NULL};

    return answer_of(argv);
}

/* The newest complaint about our files.  One that is older than AppArmor's rule
 * for them is mended. */
static char *
ask_journal(void)
{
    struct stat rule = {0};
    g_autofree char *since = NULL;
    const char *argv[] = {"journalctl",
                          "--boot",
                          "--quiet",
                          "--no-pager",
                          "--output=cat",
                          "--lines=1",
                          ("--grep=" CLI_DENIAL_PATTERN),
                          NULL,
                          "_TRANSPORT=kernel",
                          "_TRANSPORT=audit",
                          NULL};

    (void) stat(ADDITION, &rule); /* none: since ever */
    since = g_strdup_printf("--since=@%lld", (long long) rule.st_ctime);
    argv[7] = since;
    return answer_of(argv);
}

static bool
apparmor_runs(void)
{
    g_autofree char *text = NULL;

    return g_file_get_contents("/sys/module/apparmor/parameters/enabled", &text,
                               NULL, NULL) &&
           text[0] == 'Y';
}

/* The first directory on the way to the gates' sockets that is closed. */
static char *
find_closed(void)
{
    g_autofree char *gates = g_build_filename(qm__run_dir(), "gate", NULL);
    const char *dirs[] = {qm__run_dir(), gates};
    struct stat st;

    for (size_t i = 0; i < G_N_ELEMENTS(dirs); i++)
        if (stat(dirs[i], &st) == 0 && (st.st_mode & PASS) == 0)
            return g_strdup(dirs[i]);
    return NULL;
}

/* Pacemaker does not write as root, so reserved blocks do not count. */
static const char *
find_full(void)
{
    const char *dirs[] = {QM_LOCALSTATEDIR "/lib", qm__state_dir(),
                          QM_LOCALSTATEDIR "/lib/pacemaker",
                          QM_LOCALSTATEDIR "/log", qm__run_dir()};
    struct statvfs fs;

    for (size_t i = 0; i < G_N_ELEMENTS(dirs); i++)
        if (statvfs(dirs[i], &fs) == 0 &&
            ((fs.f_blocks > 0 &&
              ((uint64_t) fs.f_bavail * fs.f_frsize) >> 20 < SPACE_MIB) ||
             (fs.f_files > 0 && fs.f_favail == 0)))
            return dirs[i];
    return NULL;
}

void
cli_patient_setup(cli_setup *s)
{
    if (g_file_test("/run/systemd/system", G_FILE_TEST_IS_DIR)) {
        s->units = ask_systemd();
        s->denial = ask_journal();
    }
    s->selinux = cli_selinux_of_host();
    s->closed = find_closed();
    s->full = find_full();
    s->no_hook = !g_file_test(CLI_HOOK, G_FILE_TEST_IS_EXECUTABLE);
    s->no_rule = apparmor_runs() &&
                 g_file_test(ABSTRACTION, G_FILE_TEST_EXISTS) &&
                 !g_file_test(ADDITION, G_FILE_TEST_EXISTS);
}

void
cli_setup_clear(cli_setup *s)
{
    g_free(s->units);
    g_free(s->denial);
    g_free(s->closed);
    cli_selinux_free(s->selinux);
    memset(s, 0, sizeof *s);
}

void
cli_check_local_space(cli_examination *x)
{
    const char *full = x->patient->setup.full;

    if (full != NULL)
        cli_find(x, CLI_ERROR, cli_self_name(x->patient),
                 g_strdup_printf("%s has less than %d MiB or no inodes left: "
                                 "starts and migrations can fail on this node",
                                 full, SPACE_MIB),
                 g_strdup_printf("df -h %s; df -i %s   # then free some space",
                                 full, full));
}

/* --- the order at shutdown ----------------------------------------------- */

/* Does @unit's property @name list @value?  systemctl prints a block of lines
 * "NAME=WORD WORD..." for each unit, with an empty line between two. */
static bool
lists(const char *units, const char *unit, const char *name, const char *value)
{
    g_auto(GStrv) blocks = g_strsplit(units, "\n\n", -1);
    g_autofree char *id = g_strconcat("Id=", unit, NULL);
    g_autofree char *start = g_strconcat(name, "=", NULL);

    QM_EACH_STRING (block, blocks) {
        g_auto(GStrv) lines = g_strsplit(block, "\n", -1);

        if (!g_strv_contains((const char *const *) lines, id))
            continue;
        QM_EACH_STRING (line, lines) {
            g_auto(GStrv) words = NULL;

            if (!g_str_has_prefix(line, start))
                continue;
            words = g_strsplit(line + strlen(start), " ", -1);
            return g_strv_contains((const char *const *) words, value);
        }
    }
    return false;
}

/* Its service or its socket. */
static bool
either(const char *units, const char *daemon, const char *name,
       const char *value)
{
    g_autofree char *service = g_strconcat(daemon, ".service", NULL);
    g_autofree char *socket = g_strconcat(daemon, ".socket", NULL);

    return lists(units, service, name, value) ||
           lists(units, socket, name, value);
}

/* Does Pacemaker end before @unit does? */
static bool
ends_before(const char *units, const char *unit)
{
    return lists(units, PACEMAKER, "After", unit) ||
           (lists(units, PACEMAKER, "After", NEEDED) &&
            lists(units, NEEDED, "After", unit));
}

/* The daemon that saves the VMs, if there is one. */
static bool
daemon_stays(const char *units)
{
    static const char *const daemons[] = {ONE, MANY};

    for (size_t i = 0; i < G_N_ELEMENTS(daemons); i++) {
        g_autofree char *service = g_strconcat(daemons[i], ".service", NULL);

        if (either(units, daemons[i], "ActiveState", "active") &&
            !ends_before(units, service))
            return false;
    }
    return true;
}

void
cli_check_shutdown_order(cli_examination *x)
{
    const char *units = x->patient->setup.units;
    bool ordered;

    if (units == NULL || !lists(units, PACEMAKER, "ActiveState", "active"))
        return; /* somebody else starts it; or the check "cluster" says so */
    ordered = ends_before(units, GUESTS) && daemon_stays(units);
    if (ordered && lists(units, GUESTS, "ActiveState", "active"))
        return;
    cli_find(
        x, CLI_ERROR, cli_self_name(x->patient),
        g_strdup("systemd does not let Pacemaker stop before libvirt's "
                 "VMs: when this host shuts down or reboots, they are "
                 "killed while they are saved, and lose their memory"),
        ordered
            ? g_strdup("systemctl start " GUESTS)
            : g_strdup("mkdir -p " DROP_IN " && printf "
                       "'[Unit]\\nWants=" GUESTS "\\nAfter=" GUESTS
                       " libvirt-guests.service libvirtd.service "
                       "virtqemud.service virtlogd.service "
                       "virtlockd.service\\n' >" DROP_IN "/guests.conf && "
                       "systemctl daemon-reload && systemctl start " GUESTS));
}

/* --- libvirt's daemons --------------------------------------------------- */

void
cli_check_daemons(cli_examination *x)
{
    const char *units = x->patient->setup.units;
    const char *self = cli_self_name(x->patient);
    bool one, many;

    if (units == NULL)
        return;
    one = either(units, ONE, "LoadState", "loaded");
    many = either(units, MANY, "LoadState", "loaded");
    if (either(units, ONE, "ActiveState", "active") &&
        either(units, MANY, "ActiveState", "active"))
        cli_find(x, CLI_ERROR, self,
                 g_strdup(ONE " and " MANY
                              " are both enabled, but only one of them "
                              "can run: it is unpredictable which"),
                 g_strdup("systemctl disable --now libvirtd.service "
                          "libvirtd{,-ro,-admin,-tcp,-tls}.socket"));
    else if ((one || many) && !either(units, ONE, "UnitFileState", "enabled") &&
             !either(units, MANY, "UnitFileState", "enabled"))
        cli_find(x, CLI_ERROR, self,
                 g_strdup("libvirt is not enabled at boot: after the next "
                          "reboot no VM can run here"),
                 g_strdup(many ? "systemctl enable " MANY ".socket"
                               : "systemctl enable " ONE ".service"));
}

/* --- QEMU's way to its gates --------------------------------------------- */

void
cli_check_runtime_directory(cli_examination *x)
{
    const char *closed = x->patient->setup.closed;

    if (closed != NULL)
        cli_find(x, CLI_ERROR, closed,
                 g_strdup("QEMU's user cannot traverse it to reach the gates' "
                          "sockets: VMs do not start here"),
                 g_strdup_printf("chmod 0711 %s", closed));
}

void
cli_check_security_module(cli_examination *x)
{
    const cli_setup *s = &x->patient->setup;
    const char *self = cli_self_name(x->patient);

    cli_check_selinux(x, s->selinux,
                      s->units != NULL &&
                          either(s->units, MANY, "ActiveState", "active"));
    if (s->no_rule)
        cli_find(
            x, CLI_WARNING, self,
            g_strdup("AppArmor has no rule that lets QEMU reach its gates: on "
                     "a kernel that enforces this, VMs do not start"),
            g_strdup_printf("mkdir -p " ABSTRACTION ".d && echo "
                            "'%s/gate/*.sock rw,' >" ADDITION,
                            qm__run_dir()));
    if (s->denial != NULL)
        cli_find(
            x, CLI_ERROR, self,
            g_strdup_printf("the security module has denied something that "
                            "a VM needs: %s",
                            s->denial),
            s->no_rule
                ? g_strdup("see the warning about AppArmor's rule")
                : g_strdup("allow it in " ABSTRACTION ".d/local, or with "
                           "audit2allow -M, where SELinux runs"));
}
