/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * This node's sbd.  It overwrites its arguments and environment with a process
 * title, so its settings come from its file.  The file may have changed since:
 * where the processes show something worse, that counts.
 */
#include "config.h"
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include "base/proc.h"
#include "sbd.h"

#define PID_FILE    "/run/sbd.pid"
#define TIMEOUT_S   5                  /* sbd's default */
#define WITH_VALUE  "Cwdnp12345tIFSsr" /* its options that take one */
#define WATCHER     "sbd: watcher: "
#define MISC_DEVICE makedev(10, 130) /* /dev/watchdog, which is watchdog0 */

/* --- its file ------------------------------------------------------------ */

const char *
qm__sbd_file(void)
{
    static const char *const files[] = {"/etc/default/sbd",
                                        "/etc/sysconfig/sbd"};

    for (size_t i = 0; i < G_N_ELEMENTS(files); i++)
        if (g_file_test(files[i], G_FILE_TEST_EXISTS))
            return files[i];
    return NULL;
}

/* NULL: not set, or empty. */
static char *
variable(GStrv lines, const char *name)
{
    g_autofree char *start = g_strconcat(name, "=", NULL), *found = NULL;

    QM_EACH_STRING (line, lines) {
        char *value;

        if (!g_str_has_prefix(g_strstrip(line), start))
            continue;
        value = g_shell_unquote(line + strlen(start), NULL);
        if (value == NULL)
            continue;
        g_free(found); /* the last one counts */
        found = g_strstrip(value);
    }
    return found != NULL && *found != '\0' ? g_steal_pointer(&found) : NULL;
}

static unsigned
seconds_of(const char *text)
{
    int64_t ms = text != NULL ? qm__cib_time(text) : -1;

    return ms >= 1000 ? (unsigned) MIN(ms / 1000, G_MAXINT16) : TIMEOUT_S;
}

/* @counts: how often each option is given. */
static void
parse_options(const char *text, qm_sbd *sbd, unsigned *counts)
{
    g_auto(GStrv) words = NULL;

    if (text == NULL || !g_shell_parse_argv(text, NULL, &words, NULL))
        return;
    for (char **word = words; *word != NULL; word++) {
        const char *at = *word, *value;

        if (*at++ != '-')
            continue;
        for (; *at != '\0' && strchr(WITH_VALUE, *at) == NULL; at++)
            counts[(guchar) *at]++;
        if (*at == '\0' || (at[1] == '\0' && word[1] == NULL))
            continue;
        value = at[1] != '\0' ? at + 1 : *++word;
        if (*at == '1')
            sbd->timeout_s = seconds_of(value);
        else if (*at == 'w')
            (void) g_strlcpy(sbd->device, value, sizeof sbd->device);
        else if (*at == 'd') {
            if (*sbd->disks != '\0')
                (void) g_strlcat(sbd->disks, ";", sizeof sbd->disks);
            (void) g_strlcat(sbd->disks, value, sizeof sbd->disks);
        }
    }
}

/* Such an option turns it on, and a second one off again. */
static bool
is_on(unsigned count, GStrv lines, const char *name)
{
    g_autofree char *value = variable(lines, name);

    return count > 0 ? count % 2 == 1 : qm__cib_bool(value, true);
}

qm_sbd
qm__sbd_parse(const char *text)
{
    g_auto(GStrv) lines = g_strsplit(text, "\n", -1);
    g_autofree char *timeout = variable(lines, "SBD_WATCHDOG_TIMEOUT");
    g_autofree char *device = variable(lines, "SBD_WATCHDOG_DEV");
    g_autofree char *disks = variable(lines, "SBD_DEVICE");
    g_autofree char *options = variable(lines, "SBD_OPTS");
    unsigned counts[G_MAXUINT8 + 1] = {0};
    qm_sbd sbd = {.runs = true};

    sbd.timeout_s = sbd.variable_s = seconds_of(timeout);
    (void) g_strlcpy(sbd.device, device != NULL ? device : "/dev/watchdog",
                     sizeof sbd.device);
    parse_options(options, &sbd, counts);
    if (*sbd.disks == '\0' && disks != NULL)
        (void) g_strlcpy(sbd.disks, disks, sizeof sbd.disks);
    sbd.has_disk = *sbd.disks != '\0';
    sbd.armed = strcmp(sbd.device, "/dev/null") != 0 &&
                is_on(counts['W'], lines, "SBD_WATCHDOG") &&
                is_on(counts['P'], lines, "SBD_PACEMAKER") &&
                counts['Z'] == 0; /* its debug modes disarm the watchdog */
    return sbd;
}

/* --- its processes ------------------------------------------------------- */

/* Its directory in /proc; NULL: it does not run. */
static char *
inquisitor(void)
{
    g_autofree char *pid = qm__read_text(PID_FILE);
    g_autofree char *name =
        pid != NULL ? qm__read_text("/proc/%s/comm", pid) : NULL;

    return qm__same(name, "sbd") ? g_strconcat("/proc/", pid, NULL) : NULL;
}

bool
qm__sbd_runs(void)
{
    g_autofree char *process = inquisitor();

    return process != NULL;
}

/* True also if that cannot be determined, as for a lack of descriptors: only
 * without a disk does Pacemaker's wait prove anything. */
static bool
watches_disk(void)
{
    g_autoptr(GDir) dir = g_dir_open("/proc", 0, NULL);
    const char *name;

    while (dir != NULL && (name = g_dir_read_name(dir)) != NULL) {
        g_autofree char *process = g_build_filename("/proc", name, NULL);
        g_autofree char *comm = NULL, *title = NULL;

        if (!g_ascii_isdigit(*name))
            continue;
        comm = qm__read_text("%s/comm", process);
        if (comm != NULL && strcmp(comm, "sbd") != 0)
            continue;
        title = qm__read_text("%s/cmdline", process);
        if (title != NULL ? g_str_has_prefix(title, WATCHER "/")
                          : g_file_test(process, G_FILE_TEST_EXISTS))
            return true;
    }
    return dir == NULL;
}

/* Only root can look; for others the file counts. */
static bool
has_open(const char *process, const struct stat *device)
{
    g_autofree char *fds = g_build_filename(process, "fd", NULL);
    g_autoptr(GDir) dir = g_dir_open(fds, 0, NULL);
    const char *name;

    while (dir != NULL && (name = g_dir_read_name(dir)) != NULL) {
        g_autofree char *path = g_build_filename(fds, name, NULL);
        struct stat st;

        if (stat(path, &st) == 0 && S_ISCHR(st.st_mode) &&
            st.st_rdev == device->st_rdev)
            return true;
    }
    return dir == NULL;
}

/* A driver may round the timeout up, and "-T" leaves it as it is. */
static unsigned
device_timeout(dev_t device)
{
    g_autofree char *dir = device == MISC_DEVICE
                               ? g_strdup("/sys/class/watchdog/watchdog0")
                               : g_strdup_printf("/sys/dev/char/%u:%u",
                                                 major(device), minor(device));
    g_autofree char *path = g_build_filename(dir, "timeout", NULL);

    return (unsigned) MIN(qm__read_labelled(path, ""), G_MAXINT16);
}

qm_sbd
qm__sbd_read(void)
{
    g_autofree char *process = inquisitor(), *text = NULL;
    const char *file = qm__sbd_file();
    struct stat device, null, written, started;
    qm_sbd sbd;

    if (file != NULL) /* else sbd's defaults */
        (void) g_file_get_contents(file, &text, NULL, NULL);
    sbd = qm__sbd_parse(text != NULL ? text : "");
    sbd.runs = process != NULL;
    if (!sbd.runs)
        return sbd;
    sbd.has_disk |= watches_disk();
    sbd.armed = sbd.armed && stat(sbd.device, &device) == 0 &&
                stat("/dev/null", &null) == 0 &&
                device.st_rdev != null.st_rdev && has_open(process, &device);
    if (sbd.armed)
        sbd.timeout_s = MAX(sbd.timeout_s, device_timeout(device.st_rdev));
    sbd.edited = file != NULL && stat(file, &written) == 0 &&
                 stat(PID_FILE, &started) == 0 &&
                 written.st_mtime > started.st_mtime;
    return sbd;
}

bool
qm__sbd_is_diskless(void)
{
    qm_sbd sbd = qm__sbd_read();

    return sbd.runs && !sbd.has_disk;
}
