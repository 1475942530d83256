/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include "base/fd-message.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/runtime.h"
#include "base/timeouts.h"
#include "cib-copy.h"
#include "internal.h"
#include "status-cache.h"

/* Whoever changes the messages gives it another name. */
#define SOCKET   "cib.sock"
#define PATIENCE QM_S
#define AVOID    (10 * QM_S) /* after it has been silent */
#define TEXT_MAX (128 * 1024 * 1024)

static _Atomic int64_t avoid_until;

static char *
socket_path(void)
{
    return g_build_filename(qm__run_dir(), SOCKET, NULL);
}

int
qm__cib_copy_main(void)
{
    g_autofree char *path = socket_path();
    const char *argv[] = {qm__library_program(), "serve", path, NULL};

    qm__status_cache_clear();
    (void) execv(argv[0], (char **) argv);
    qm__warning("cannot run %s: %s", argv[0], g_strerror(errno));
    return EXIT_FAILURE;
}

/* Other users have their ACLs, and CIB_file and its like name another CIB. */
static bool
is_served(const char *const *request)
{
    QM_EACH_STRING (variable, environ)
        if (g_str_has_prefix(variable, "CIB_"))
            return false;
    return geteuid() == 0 &&
           (qm__same(request[0], "select") ||
            qm__same(request[0], "fencings") ||
            (qm__same(request[0], "query") && request[1] == NULL));
}

static bool
send_request(qm_fd connection, const char *const *request)
{
    g_autofree char *path = socket_path();
    g_autofree char *text = g_strjoinv("\n", (char **) request);
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    return g_strlcpy(address.sun_path, path, sizeof address.sun_path) <
               sizeof address.sun_path &&
           connect(connection, (struct sockaddr *) &address, sizeof address) ==
               0 &&
           send(connection, text, strlen(text), MSG_NOSIGNAL) > 0;
}

/* Other callers share its offset. */
static bool
read_file(qm_fd file, char **ret)
{
    g_autofree char *text = NULL;
    struct stat st;

    if (fstat(file, &st) < 0 || st.st_size <= 0 || st.st_size > TEXT_MAX)
        return false;
    text = g_malloc((gsize) st.st_size + 1);
    if (pread(file, text, (size_t) st.st_size, 0) != st.st_size)
        return false;
    text[st.st_size] = '\0';
    *ret = g_steal_pointer(&text);
    return true;
}

bool
qm__cib_copy_ask(const char *const *request, int64_t deadline, char **ret_out)
{
    int64_t patience = CLAMP(qm__remaining(deadline) / 2, 0, PATIENCE);
    g_auto(qm_fd) connection = -1, file = -1;
    struct pollfd p = {.events = POLLIN};
    int ready;
    char byte;

    if (!is_served(request) || !qm__passed(avoid_until))
        return false;
    p.fd = connection =
        socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (connection < 0 || !send_request(connection, request))
        return false;
    ready = poll(&p, 1, (int) (patience / QM_MS));
    if (ready == 0 && patience == PATIENCE)
        avoid_until = qm__deadline_in(AVOID);
    return qm__fds_receive(connection, &byte, 1, &file, 1) &&
           read_file(file, ret_out);
}
