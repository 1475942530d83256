/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Only root can read the vaults, the iSCSI initiator name and /run/quickmig.  A
 * member of haclient can change the CIB, so a command would get halfway and
 * then misreport what it cannot read.  Therefore every command needs root,
 * unless it is listed here.  This gives an early, accurate error; it is no
 * access control.
 */
#include "config.h"
#include <errno.h>
#include <grp.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/runtime.h"
#include "ops/lookup/vault-access.h"
#include "privileges.h"
#include "base/share.h"

/* Pacemaker admits every member of haclient. */
static bool
is_in_haclient(const cli_options *o)
{
    const struct group *haclient = getgrnam("haclient");

    return haclient != NULL &&
           (getegid() == haclient->gr_gid || group_member(haclient->gr_gid));
}

/* corosync admits only those whose primary group it is, such as hacluster. */
static bool
runs_as_haclient(const cli_options *o)
{
    const struct group *haclient = getgrnam("haclient");

    return haclient != NULL && getegid() == haclient->gr_gid;
}

static bool
only_ends_standby(const cli_options *o)
{
    return o->stay && runs_as_haclient(o);
}

static bool
is_own_directory(const char *vault)
{
    struct stat st;

    return qm__is_address(vault) && qm__path_stat(vault, &st) == 0 &&
           S_ISDIR(st.st_mode) && st.st_uid == geteuid();
}

static bool
names_own_vaults(const cli_options *o)
{
    QM_EACH_STRING (vm, o->args)
        if (!is_own_directory(vm))
            return false;
    return o->vault != NULL ? is_own_directory(o->vault) : o->args[0] != NULL;
}

/* A member of haclient would see the cluster's resources but not their vaults,
 * and so list protected VMs as unprotected. */
static bool
names_other_hosts(const cli_options *o)
{
    QM_EACH_STRING (uri, o->args)
        if (strstr(uri, ":///system") != NULL)
            return false;
    return o->args[0] != NULL && !is_in_haclient(o);
}

/* libvirt decides, and reports its own refusal. */
static bool
stays_outside_cluster(const cli_options *o)
{
    return !o->to_cluster && (access("/run/libvirt/libvirt-sock", W_OK) == 0 ||
                              access("/run/libvirt/virtqemud-sock", W_OK) == 0);
}

/* With QM_RUN_DIR, a user has an installation of their own. */
static bool
has_run_dir(void)
{
    g_autofree char *parent = g_path_get_dirname(qm__run_dir());

    return access(qm__run_dir(), W_OK) == 0 ||
           (errno == ENOENT && access(parent, W_OK) == 0);
}

static const struct {
    const char *command;
    bool (*works)(const cli_options *o);
} unprivileged[] = {
    {"capacity", is_in_haclient},      {"jobs", runs_as_haclient},
    {"cancel", runs_as_haclient},      {"start", runs_as_haclient},
    {"stop", runs_as_haclient},        {"shutdown", runs_as_haclient},
    {"poweroff", runs_as_haclient},    {"reboot", runs_as_haclient},
    {"undrain", only_ends_standby},    {"status", names_own_vaults},
    {"history", names_own_vaults},     {"vault create", names_own_vaults},
    {"vault show", names_own_vaults},  {"discover", names_other_hosts},
    {"import", stays_outside_cluster},
};

bool
cli_check_privileges(const cli_command *command, const cli_options *o,
                     GError **error)
{
    if (geteuid() == 0 || has_run_dir())
        return true;
    for (size_t i = 0; i < G_N_ELEMENTS(unprivileged); i++)
        if (strcmp(command->name, unprivileged[i].command) == 0 &&
            unprivileged[i].works(o))
            return true;
    return qm__fail(error, QM_ERROR_AUTH,
                    "%s needs root privileges: run it as root or with sudo",
                    command->name);
}

bool
cli_run_handler(const cli_command *command, const cli_options *o,
                cli_output *out, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (command->handler(o, out, &why))
        return true;
    g_set_error(error, why->domain, why->code, "%s%s", why->message,
                geteuid() != 0 && why->domain == QM_ERROR
                    ? " (run without root privileges)"
                    : "");
    return false;
}
