/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A node is the same on every machine and in every run, and its installed
 * programs are those of the build directory.
 */
#include "config.h"
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysinfo.h>
#include <unistd.h>
#include <glib.h>
#include <openssl/rand.h>
#include "page.h"
#include "wire.h"

#define CPUS 4

/* @built: PATH_MAX bytes. */
static const char *
find_program(const char *path, char *built)
{
    static const char helpers[] = QM_LIBEXECDIR "/quickmig/";

    if (strncmp(path, helpers, strlen(helpers)) != 0 &&
        strcmp(path, QM_SBINDIR "/quickmigd") != 0)
        return path;
    (void) snprintf(built, PATH_MAX, SIM_DIR "/bin%s", strrchr(path, '/'));
    return built;
}

int
execve(const char *path, char *const argv[], char *const environment[])
{
    char built[PATH_MAX];

    return execvpe(find_program(path, built), argv, environment);
}

int
posix_spawnp(pid_t *ret_pid, const char *path,
             const posix_spawn_file_actions_t *files,
             const posix_spawnattr_t *attributes, char *const argv[],
             char *const environment[])
{
    char built[PATH_MAX];

    return REAL(posix_spawnp)(ret_pid, find_program(path, built), files,
                              attributes, argv, environment);
}

int
execv(const char *path, char *const argv[])
{
    return execve(path, argv, environ);
}

static void
report_crash(int number)
{
    (void) signal(number, SIG_DFL);
    (void) sim_status(FIELDS("sim.crashed", NUMBER(number)));
}

/* Nobody else would notice the crash of a worker. */
static __attribute__((constructor)) void
watch_crashes(void)
{
    (void) signal(SIGSEGV, report_crash);
    (void) signal(SIGABRT, report_crash);
}

int
getloadavg(double ret[], int n)
{
    memset(ret, 0, (size_t) n * sizeof *ret);
    return n;
}

int
sysinfo(struct sysinfo *ret)
{
    *ret = (struct sysinfo){
        .totalram = 8192, .freeram = 6144, .mem_unit = 1 << 20};
    return 0;
}

int
get_nprocs(void)
{
    return CPUS;
}

guint
g_get_num_processors(void)
{
    return CPUS;
}

int
sched_setscheduler(pid_t pid, int policy, const struct sched_param *param)
{
    return 0;
}

/* For random delays. */
gint32
g_random_int_range(gint32 begin, gint32 end)
{
    return begin + (gint32) (sim_get_page()->now * 7919 % (end - begin));
}

/* The node's key is in the CIB, by which the scheduler's answers are cached. */
int
RAND_priv_bytes(unsigned char *ret, int size)
{
    memset(ret, 1, (size_t) size);
    (void) gethostname((char *) ret, (size_t) size);
    return 1;
}

/* Pacemaker's notifications are not simulated: its daemons seem to be down. */
void *cib_new(void), *stonith_api_new(void);
void cib_delete(void *cib), stonith_api_delete(void *fencer);

void *
cib_new(void)
{
    return NULL;
}

void
cib_delete(void *cib)
{
}

void *
stonith_api_new(void)
{
    return NULL;
}

void
stonith_api_delete(void *fencer)
{
}
