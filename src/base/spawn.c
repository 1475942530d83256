/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker's command-line tools are its stable interface for what its public
 * headers do not offer.  Invariant: no child outlives the call, and none is
 * waited for past the deadline.
 */
#include "config.h"
#include <sys/stat.h>
#include <sys/prctl.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include "fail.h"
#include "fd.h"
#include "spawn.h"
#include "timeouts.h"
#include "pace.h"

/* Bytes of one stream.  Pacemaker's state of 1000 VMs on 32 nodes is 17 MiB. */
#define OUTPUT_MAX    ((gsize) 128 * 1024 * 1024)
#define PACE_EVERY    (50 * QM_MS)
#define REAP_POLL_MIN (1 * QM_MS)
#define REAP_POLL_MAX (20 * QM_MS)

typedef struct {
    int fd; /* -1: at its end */
    GString *text;
} stream;

typedef struct {
    const char *const *argv;
    const char *input;          /* NULL: none */
    const char *file;           /* the text of QM_SPAWN_FILE, or NULL */
    char **environment;         /* NULL: ours, and our directory */
    GSpawnChildSetupFunc setup; /* may be NULL */
    const char *hidden;         /* a variable that it does not get, or NULL */
} program;

/* One read; at the end, or when there is too much, closes. */
static void
drain(stream *s)
{
    char buf[16384];
    ssize_t n = read(s->fd, buf, sizeof buf);

    if (n < 0 && (errno == EINTR || errno == EAGAIN))
        return;
    if (n > 0)
        g_string_append_len(s->text, buf, n);
    if (n <= 0 || s->text->len > OUTPUT_MAX) {
        close(s->fd);
        s->fd = -1;
    }
}

/* Reads what the pipe holds now, and closes it. */
static void
drain_rest(stream *s)
{
    int pending = 0;
    gsize until;

    if (s->fd >= 0)
        (void) ioctl(s->fd, FIONREAD, &pending); /* cannot fail for a pipe */
    for (until = s->text->len + (gsize) pending;
         s->fd >= 0 && s->text->len < until;)
        drain(s);
    if (s->fd >= 0)
        close(s->fd);
    s->fd = -1;
}

/* Reads both streams to their ends, or until the program has exited: what it
 * leaves in the background may keep them open.  false: deadline. */
static bool
collect(stream streams[2], pid_t pid, int64_t deadline)
{
    g_auto(qm_fd) exited = (int) syscall(SYS_pidfd_open, pid, 0);

    while (streams[0].fd >= 0 || streams[1].fd >= 0) {
        struct pollfd p[3] = {{.fd = streams[0].fd, .events = POLLIN},
                              {.fd = streams[1].fd, .events = POLLIN},
                              {.fd = exited, .events = POLLIN}};

        if (qm__passed(deadline))
            return false;
        if (poll(p, 3, qm__remaining_ms(deadline)) < 0 && errno != EINTR)
            return false;
        for (int i = 0; i < 2; i++)
            if (p[2].revents != 0)
                drain_rest(&streams[i]);
            else if (streams[i].fd >= 0 && p[i].revents != 0)
                drain(&streams[i]);
    }
    return true;
}

/* Usually the child is gone when its streams are at their end.
 * Returns 1: reaped, 0: deadline, -1: not our child any more. */
static int
reap(pid_t pid, int64_t deadline, int *ret_status)
{
    int64_t pause = REAP_POLL_MIN;

    for (;;) {
        pid_t got = waitpid(pid, ret_status, WNOHANG);

        if (got == pid)
            return 1;
        if (got < 0 && errno != EINTR)
            return -1;
        if (!qm__poll_again(pause, deadline))
            return 0;
        pause = MIN(pause * 2, REAP_POLL_MAX);
    }
}

int
qm__input_file(const char *input)
{
    int fd = memfd_create("input", MFD_CLOEXEC);

    if (fd >= 0 && qm__fd_write(fd, input, strlen(input)) &&
        lseek(fd, 0, SEEK_SET) == 0)
        return fd;
    qm__fd_close(fd);
    return -1;
}

static void
close_all(const int *fds, int n)
{
    for (int i = 0; i < n; i++)
        if (fds[i] >= 0)
            (void) close(fds[i]);
}

/* Whoever ignores it passes that on to the programs that he starts, and then
 * the kernel keeps no child's exit code. */
static void
need_exit_codes(void)
{
    struct sigaction action;

    if (sigaction(SIGCHLD, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
        (void) signal(SIGCHLD, SIG_DFL);
}

/* Unlike GLib's fork(), this neither copies the page tables nor stops the
 * caller's other threads.  @fds: its descriptors 0 to 3.  Returns an errno. */
static int
spawn_plain(const program *p, const int fds[4], pid_t *ret_pid)
{
    int count = fds[3] >= 0 ? 4 : 3;
    g_auto(GStrv) reduced = p->hidden != NULL
                                ? g_environ_unsetenv(g_get_environ(), p->hidden)
                                : NULL;
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t defaults;
    int code = posix_spawn_file_actions_init(&files);

    if (code != 0)
        return code;
    (void) posix_spawnattr_init(&attributes); /* these cannot fail */
    (void) sigfillset(&defaults);
    (void) posix_spawnattr_setsigdefault(&attributes, &defaults);
    (void) posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
    for (int i = 0; i < count && code == 0; i++)
        code = fds[i] >= 0 ? posix_spawn_file_actions_adddup2(&files, fds[i], i)
                           : posix_spawn_file_actions_addopen(
                                 &files, i, "/dev/null", O_RDONLY, 0);
    if (code == 0)
        code = posix_spawn_file_actions_addclosefrom_np(&files, count);
    if (code == 0)
        code = posix_spawnp(ret_pid, p->argv[0], &files, &attributes,
                            (char *const *) p->argv,
                            reduced != NULL ? reduced : environ);
    (void) posix_spawnattr_destroy(&attributes);
    (void) posix_spawn_file_actions_destroy(&files);
    return code;
}

static bool
spawn(const program *p, const int fds[4], pid_t *ret_pid, GError **error)
{
    g_autoptr(GError) why = NULL;
    int code = 0;

    if (p->setup == NULL && p->environment == NULL)
        code = spawn_plain(p, fds, ret_pid);
    else if (!g_spawn_async_with_fds(
                 p->environment != NULL ? "/" : NULL, (char **) p->argv,
                 p->environment,
                 G_SPAWN_SEARCH_PATH | G_SPAWN_DO_NOT_REAP_CHILD, p->setup,
                 NULL, ret_pid, fds[0], fds[1], fds[2], &why))
        code = g_error_matches(why, G_SPAWN_ERROR, G_SPAWN_ERROR_NOENT) ? ENOENT
                                                                        : EIO;
    return code == 0 ||
           qm__fail(error, code == ENOENT ? QM_ERROR_NOT_FOUND : QM_ERROR_IO,
                    "cannot run %s: %s", p->argv[0],
                    why != NULL ? why->message : g_strerror(code));
}

static bool
start(const program *p, pid_t *ret_pid, stream streams[2], GError **error)
{
    const char *const *argv = p->argv;
    /* Both pipes, the child's standard input, and its file. */
    int fds[6] = {-1, -1, -1, -1, -1, -1};

    need_exit_codes();
    if (pipe2(fds, O_CLOEXEC) < 0 || pipe2(fds + 2, O_CLOEXEC) < 0 ||
        (p->input != NULL && (fds[4] = qm__input_file(p->input)) < 0) ||
        (p->file != NULL && (fds[5] = qm__input_file(p->file)) < 0)) {
        g_set_error(error, QM_ERROR, QM_ERROR_IO, "cannot run %s: %s", argv[0],
                    g_strerror(errno));
        close_all(fds, G_N_ELEMENTS(fds));
        return false;
    }
    if (!spawn(p, (int[]){fds[4], fds[1], fds[3], fds[5]}, ret_pid, error)) {
        close_all(fds, G_N_ELEMENTS(fds));
        return false;
    }
    streams[0].fd = fds[0];
    streams[1].fd = fds[2];
    fds[0] = fds[2] = -1;
    close_all(fds, G_N_ELEMENTS(fds));
    return true;
}

static bool
finish(const char *name, pid_t pid, bool collected, int64_t deadline,
       int *ret_exit, GError **error)
{
    int status = 0;
    int reaped = collected ? reap(pid, deadline, &status) : 0;

    if (reaped == 0) {
        (void) kill(getpgid(pid) == pid ? -pid : pid, SIGKILL);
        /* SIGKILL ends it unless it hangs in the kernel: not for long. */
        (void) reap(pid, qm__deadline_in(200 * QM_MS), &status);
        return qm__fail(error, QM_ERROR_TIMEOUT,
                        "%s timed out: the daemon that it queries may be hung",
                        name);
    }
    if (reaped < 0 || !WIFEXITED(status))
        return qm__fail(error, QM_ERROR_IO, "%s was killed (signal %d)", name,
                        reaped < 0 ? 0 : WTERMSIG(status));
    *ret_exit = WEXITSTATUS(status);
    return true;
}

static bool
run(const program *p, int64_t deadline, int *ret_exit, char **ret_out,
    char **ret_err, GError **error)
{
    stream streams[2] = {{.fd = -1}, {.fd = -1}};
    bool ok, collected;
    pid_t pid;

    if (!start(p, &pid, streams, error))
        return false;
    for (int i = 0; i < 2; i++)
        streams[i].text = g_string_new(NULL);
    collected = collect(streams, pid, deadline);
    close_all((int[]){streams[0].fd, streams[1].fd}, 2);
    ok = finish(p->argv[0], pid, collected, deadline, ret_exit, error);
    for (int i = 0; i < 2; i++) {
        char **ret = i == 0 ? ret_out : ret_err;
        char *text = g_string_free(streams[i].text, !ok || ret == NULL);

        if (text != NULL)
            *ret = text;
    }
    return ok;
}

bool
qm__spawn_without(const char *variable, const char *const *argv,
                  int64_t deadline, int *ret_exit, char **ret_out,
                  char **ret_err, GError **error)
{
    return run(&(program){.argv = argv, .hidden = variable}, deadline, ret_exit,
               ret_out, ret_err, error);
}

bool
qm__spawn_in(char **environment, const char *const *argv, const char *input,
             int64_t deadline, int *ret_exit, char **ret_out, char **ret_err,
             GError **error)
{
    const program p = {
        .argv = argv, .input = input, .environment = environment};

    return run(&p, deadline, ret_exit, ret_out, ret_err, error);
}

bool
qm__spawn_fed(const char *const *argv, const char *input, int64_t deadline,
              int *ret_exit, char **ret_out, char **ret_err, GError **error)
{
    return qm__spawn_in(NULL, argv, input, deadline, ret_exit, ret_out, ret_err,
                        error);
}

bool
qm__spawn_with_file(const char *const *argv, const char *input,
                    const char *file, int64_t deadline, int *ret_exit,
                    char **ret_out, char **ret_err, GError **error)
{
    return run(&(program){.argv = argv, .input = input, .file = file}, deadline,
               ret_exit, ret_out, ret_err, error);
}

bool
qm__spawn(const char *const *argv, int64_t deadline, int *ret_exit,
          char **ret_out, char **ret_err, GError **error)
{
    return qm__spawn_fed(argv, NULL, deadline, ret_exit, ret_out, ret_err,
                         error);
}

static void
tie_to_parent(void *unused)
{
    (void) prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void) setpgid(0, 0); /* Ctrl-C is the caller's business */
    (void) umask(077);
}

bool
qm__spawn_tied_in(char **environment, const char *const *argv, int64_t deadline,
                  int *ret_exit, char **ret_out, char **ret_err, GError **error)
{
    const program p = {
        .argv = argv, .environment = environment, .setup = tie_to_parent};

    return run(&p, deadline, ret_exit, ret_out, ret_err, error);
}

bool
qm__spawn_tied(const char *const *argv, int64_t deadline, int *ret_exit,
               char **ret_out, char **ret_err, GError **error)
{
    return qm__spawn_tied_in(NULL, argv, deadline, ret_exit, ret_out, ret_err,
                             error);
}

/* Half a second of collect().  The program is stopped while it is ahead of its
 * limit, and what it has written last is waited for, too. */
static bool
collect_paced(stream streams[2], pid_t pid, qm_pace *pace)
{
    int64_t until = qm__deadline_in(QM_S / 2);

    if (pace->rate == 0)
        return collect(streams, pid, until);
    while (!qm__passed(until)) {
        bool ended = collect(streams, pid, qm__deadline_in(PACE_EVERY));
        bool ahead =
            qm__pace_is_ahead(pace, qm__bytes_written_by(pid), qm__now());

        (void) kill(-pid, ahead ? SIGSTOP : SIGCONT);
        if (ended && !ahead)
            return true;
        if (ended)
            g_usleep(PACE_EVERY);
    }
    return false;
}

bool
qm__spawn_polled(const char *const *argv, uint64_t rate,
                 qm_spawn_poll keep_going, void *opaque, int *ret_exit,
                 char **ret_output, GError **error)
{
    g_autoptr(GString) text = g_string_new(NULL);
    stream streams[2] = {{-1, text}, {-1, text}};
    qm_pace pace = {.rate = rate};
    bool ended;
    pid_t pid;

    if (!start(&(program){.argv = argv, .setup = tie_to_parent}, &pid, streams,
               error))
        return false;
    while (!(ended = collect_paced(streams, pid, &pace)) &&
           keep_going(opaque, text->str, error))
        if (text->len > OUTPUT_MAX / 64) /* progress bars */
            g_string_erase(text, OUTPUT_MAX / 512, OUTPUT_MAX / 128);
    close_all((int[]){streams[0].fd, streams[1].fd}, 2);
    if (!finish(argv[0], pid, ended, qm__deadline_in(600 * QM_S), ret_exit,
                ended ? error : NULL))
        return false;
    *ret_output = g_utf8_make_valid(text->str, -1);
    return true;
}

bool
qm__spawn_failed(const char *tool, const char *what, int code, const char *text,
                 GError **error)
{
    g_autofree char *said = g_strdup(text != NULL ? text : "");

    g_strdelimit(g_strstrip(said), "\n\r", ' ');
    return qm__fail(error, QM_ERROR_IO, "%s: cannot %s: %s (exit %d)", tool,
                    what, *said != '\0' ? said : "no reason given", code);
}

void
qm__leave_group(gpointer unused)
{
    (void) setsid();
}
