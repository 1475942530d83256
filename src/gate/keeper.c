/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Whoever can read and write the vault is as good as root on every node, since
 * libvirt starts what the vault's XML says.  A gate reads what a guest's QEMU
 * sends, and may be taken over by it; so it has neither the vault's secret nor
 * root's files, but asks here.  All it can learn is yes or no.
 *
 * There are two channels, each with a thread: the right to the disk, which
 * takes as long as storage and cluster do, and questions that are answered at
 * once.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/runtime.h"
#include "base/secret.h"
#include "base/timeouts.h"
#include "storage/iscsi/portals.h"
#include "keeper.h"
#include "admit.h"
#include "right.h"
#include "sandbox.h"
#include "base/share.h"

#define NAME    "quickmig-keeper"
#define YES     (-1)
#define AT_ONCE (2 * QM_S)    /* a quick question, on a busy machine */
#define MARGIN  (500 * QM_MS) /* so that its own words arrive */
#define LEARN   (2 * QM_S)    /* from a target, of its portals … */
#define ANEW    (3600 * QM_S) /* … after so long again */
#define SLOWLY  (30 * QM_S)   /* … and if nobody waits for it */

typedef enum {
    ASK_RIGHT,
    ASK_QUORUM,
    ASK_PORTALS,
    ASK_PEER,
    ASK_REMOVE
} subject;

typedef struct {
    uint64_t id;
    subject subject;
    pid_t pid;           /* PEER */
    uint64_t generation; /* RIGHT … */
    int64_t deadline;
    bool need_quorum;
    bool learn; /* PORTALS */
} question;

typedef struct {
    uint64_t id;        /* of the question */
    int32_t code;       /* YES, or QM_ERROR_… */
    char message[1020]; /* why not; PORTALS: "host:port,…" */
} answer;               /* without gaps, where something else could lie */

static_assert(sizeof(answer) == 8 + 4 + 1020);

typedef struct {
    int fd;
    uint64_t asked; /* questions */
} channel;

struct keeper {
    channel slow, quick;
};

/* --- the keeper's side --------------------------------------------------- */

/* A start cannot wait for a busy target's portals, but the gate needs them when
 * its path fails.  Half the age overrides the pause after the first timeout. */
static gpointer
discover_slowly(gpointer settings)
{
    const gate_settings *s = settings;

    while (!qm__portals_learn(&s->url, s->initiator, ANEW / 2,
                              qm__deadline_in(SLOWLY)))
        g_usleep(SLOWLY);
    return NULL;
}

static void
discover(const gate_settings *s, int64_t deadline)
{
    static GThread *retries; /* it ends with the process */

    if (!qm__portals_learn(&s->url, s->initiator, ANEW,
                           MIN(qm__deadline_in(LEARN), deadline)) &&
        retries == NULL)
        retries =
            g_thread_try_new("discovery", discover_slowly, (gpointer) s, NULL);
}

/* As many as there is room for. */
static void
write_portals(const gate_settings *s, const question *q, char *out, size_t size)
{
    g_auto(GStrv) portals = NULL;
    size_t length = 0;

    if (q->learn)
        discover(s, q->deadline);
    portals = qm__portals(&s->url);
    for (char **p = portals; *p != NULL; p++) {
        if (length + strlen(*p) + 2 > size)
            break;
        length += (size_t) g_snprintf(out + length, size - length, "%s%s",
                                      length > 0 ? "," : "", *p);
    }
}

static bool
find_answer(const gate_settings *s, const question *q, answer *a,
            GError **error)
{
    switch (q->subject) {
    case ASK_PORTALS:
        write_portals(s, q, a->message, sizeof a->message);
        return true;
    case ASK_RIGHT:
        return right_check(s, q->generation, q->need_quorum, q->deadline,
                           error);
    case ASK_QUORUM:
        return right_check_quorum(q->deadline, error);
    case ASK_PEER:
        return admit_is_guest(QM_LIBVIRT_STATUS_DIR, s->vm_name, s->vm_uuid,
                              q->pid, error);
    case ASK_REMOVE:
        (void) unlink(s->socket); /* a gate that starts removes them too */
        (void) unlink(s->vhost);
        (void) unlink(s->control);
        return true;
    }
    return qm__fail(error, QM_ERROR_INVALID, "unknown question");
}

/* Until the gate has ended. */
static void
answer_all(int fd, const gate_settings *s)
{
    question q;

    while (recv(fd, &q, sizeof q, 0) == (ssize_t) sizeof q) {
        g_autoptr(GError) why = NULL;
        answer a = {.id = q.id, .code = YES};

        if (!find_answer(s, &q, &a, &why)) {
            a.code = why->domain == QM_ERROR ? why->code : QM_ERROR_INTERNAL;
            g_strlcpy(a.message, why->message, sizeof a.message);
        }
        if (send(fd, &a, sizeof a, MSG_NOSIGNAL) < 0)
            return;
    }
}

typedef struct {
    int fd;
    const gate_settings *settings;
} quick_side;

static gpointer
answer_quickly(gpointer data)
{
    const quick_side *side = data;

    answer_all(side->fd, side->settings);
    _exit(EXIT_SUCCESS);
}

/* Descriptors of the gate that stayed open here would outlive it: its lock, and
 * the pipe on which its starter waits for the end. */
static void
keep_only(int a, int b)
{
    unsigned low = (unsigned) MIN(a, b), high = (unsigned) MAX(a, b);
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);

    for (int fd = STDIN_FILENO; null >= 0 && fd <= STDERR_FILENO; fd++)
        (void) dup2(null, fd); /* both are valid */
    (void) close_range(STDERR_FILENO + 1, low - 1, 0);
    if (high > low + 1)
        (void) close_range(low + 1, high - 1, 0);
    (void) close_range(high + 1, ~0u, 0);
}

[[noreturn]] static void
live(const gate_settings *s, int slow, int quick, char *title)
{
    static char name[] = NAME;
    quick_side side = {quick, s};
    size_t room = strlen(title);

    keep_only(slow, quick);
    /* Only the gate's end ends it. */
    (void) signal(SIGTERM, SIG_IGN);
    (void) signal(SIGINT, SIG_IGN);
    (void) signal(SIGHUP, SIG_IGN);
    (void) prctl(PR_SET_NAME, NAME);
    memset(title, 0, room);
    memcpy(title, NAME, MIN(room, strlen(NAME)));
    program_invocation_short_name = name; /* was a part of it */
    qm__share_forgo_helpers();            /* the gate has the deadlines */
    /* Without it the gate is where it would be without a keeper. */
    (void) gate_sandbox_keeper(NULL);
    (void) g_thread_new("quick", answer_quickly, &side);
    answer_all(slow, s);
    _exit(EXIT_SUCCESS);
}

/* --- the gate's side ----------------------------------------------------- */

static bool
fail(GError **error)
{
    return qm__fail(error, QM_ERROR_IO, "cannot start the keeper: %s",
                    g_strerror(errno));
}

static bool
split(gate_settings *s, int slow[2], int quick[2], char *title, GError **error)
{
    pid_t child = fork();

    if (child < 0)
        return fail(error);
    if (child == 0) {
        g_clear_pointer(&s->secret, qm__secret_free);
        live(s, slow[1], quick[1], title);
    }
    g_clear_pointer(&s->vault_secret, qm__secret_free);
    return true;
}

bool
keeper_start(gate_settings *settings, char *title, keeper **ret_keeper,
             GError **error)
{
    const int type = SOCK_SEQPACKET | SOCK_CLOEXEC;
    int slow[2], quick[2];
    bool ok;

    if (socketpair(AF_UNIX, type, 0, slow) < 0)
        return fail(error);
    if (socketpair(AF_UNIX, type, 0, quick) < 0) {
        (void) fail(error);
        close(slow[0]);
        close(slow[1]);
        return false;
    }
    (void) signal(SIGCHLD, SIG_IGN); /* nobody waits for it */
    ok = split(settings, slow, quick, title, error);
    close(slow[1]);
    close(quick[1]);
    if (!ok) {
        close(slow[0]);
        close(quick[0]);
        return false;
    }
    *ret_keeper = g_new0(keeper, 1);
    (*ret_keeper)->slow.fd = slow[0];
    (*ret_keeper)->quick.fd = quick[0];
    return true;
}

void
keeper_free(keeper *k)
{
    if (k == NULL)
        return;
    close(k->slow.fd);
    close(k->quick.fd);
    g_free(k);
}

int
keeper_fd(const keeper *k)
{
    return k->quick.fd;
}

bool
keeper_lives(const keeper *k)
{
    answer late;
    ssize_t n;

    do { /* answers that nobody waited for any more */
        n = recv(k->quick.fd, &late, sizeof late, MSG_DONTWAIT);
    } while (n > 0);
    return n < 0 && (errno == EAGAIN || errno == EINTR);
}

static bool
gone(GError **error)
{
    return qm__fail(error, QM_ERROR_LOST, "the gate's keeper has ended");
}

/* Earlier answers, that nobody waited for any more, are passed over. */
static bool
await_answer(const channel *c, int64_t deadline, answer *a, GError **error)
{
    do {
        struct pollfd p = {.fd = c->fd, .events = POLLIN};
        ssize_t n;

        if (poll(&p, 1, qm__remaining_ms(deadline)) == 0)
            return qm__fail(error, QM_ERROR_TIMEOUT,
                            "the gate's keeper does not answer");
        n = recv(c->fd, a, sizeof *a, MSG_DONTWAIT);
        if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
            return gone(error);
        if (n < 0)
            a->id = 0;
    } while (a->id != c->asked);
    return true;
}

static bool
ask_for(channel *c, question *q, int64_t deadline, answer *a, GError **error)
{
    q->id = ++c->asked;
    if (send(c->fd, q, sizeof *q, MSG_NOSIGNAL | MSG_DONTWAIT) < 0)
        return gone(error);
    if (!await_answer(c, deadline, a, error))
        return false;
    if (a->code != YES)
        g_set_error_literal(error, QM_ERROR, a->code, a->message);
    return a->code == YES;
}

static bool
ask(channel *c, question *q, int64_t deadline, GError **error)
{
    answer a;

    return ask_for(c, q, deadline, &a, error);
}

bool
keeper_right(keeper *k, uint64_t generation, bool need_quorum, int64_t deadline,
             GError **error)
{
    question q = {.subject = ASK_RIGHT,
                  .generation = generation,
                  .deadline = deadline,
                  .need_quorum = need_quorum};

    return ask(&k->slow, &q, qm__deadline_in(qm__remaining(deadline) + MARGIN),
               error);
}

bool
keeper_quorum(keeper *k, int64_t deadline, GError **error)
{
    question q = {.subject = ASK_QUORUM, .deadline = deadline};

    return ask(&k->slow, &q, qm__deadline_in(qm__remaining(deadline) + MARGIN),
               error);
}

char **
keeper_portals(keeper *k, bool learn, int64_t deadline)
{
    question q = {.subject = ASK_PORTALS, .deadline = deadline, .learn = learn};
    int64_t until = qm__deadline_in(LEARN + AT_ONCE);
    answer a;

    if (!ask_for(&k->slow, &q, MIN(until, deadline), &a, NULL) ||
        a.message[0] == '\0')
        return NULL;
    a.message[sizeof a.message - 1] = '\0';
    return g_strsplit(a.message, ",", -1);
}

bool
keeper_knows(keeper *k, pid_t pid, GError **error)
{
    question q = {.subject = ASK_PEER, .pid = pid};

    return ask(&k->quick, &q, qm__deadline_in(AT_ONCE), error);
}

void
keeper_remove_sockets(keeper *k)
{
    question q = {.subject = ASK_REMOVE};

    /* Who connects to one that is left finds nobody there. */
    (void) ask(&k->quick, &q, qm__deadline_in(AT_ONCE), NULL);
}
