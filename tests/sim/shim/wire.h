/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef SIM_WIRE_H
#define SIM_WIRE_H

/*
 * Calls to the simulator (simulator/kernel.py).  Each is one packet of
 * NUL-terminated fields on a connection of its own, so threads and fork() need
 * no care.  A reply's first field is an error number, or 0.
 */
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/resource.h>

#define SIM_DIR "/run/sim"

#define FIELDS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define NUMBER(n)   sim_format((char[24]){0}, (long long) (n))

/* NULL-terminated, in one allocation; freed at the end of its scope. */
#define sim_reply __attribute__((cleanup(sim_reply_clear))) char **

static inline void
sim_reply_clear(char ***reply)
{
    free(*reply);
}

const char *sim_format(char *buffer, long long number);

/* Returns the connection, on which events may follow the reply. */
int sim_send(const char *const *request);

/* NULL: the connection has ended, or nothing has come and not @wait. */
char **sim_receive(int fd, bool wait);

char **sim_call(const char *const *request);

/* Only the error number.  Allocates nothing, for children of a raw clone(). */
int sim_status(const char *const *request);

/* Fails the scenario.  The libraries that make-stub generates call it. */
void sim_unsupported(const char *function);

/* A descriptor of the simulation's own, even if the process has none left. */
#define SPARE_FD(call)                                                         \
    ({                                                                         \
        int fd_ = (int) (call);                                                \
        struct rlimit old_;                                                    \
        if (fd_ < 0 && errno == EMFILE &&                                      \
            getrlimit(RLIMIT_NOFILE, &old_) == 0) {                            \
            (void) setrlimit(RLIMIT_NOFILE,                                    \
                             &(struct rlimit){old_.rlim_max, old_.rlim_max});  \
            fd_ = (int) (call);                                                \
            (void) setrlimit(RLIMIT_NOFILE, &old_);                            \
        }                                                                      \
        fd_;                                                                   \
    })

/* The function that a preloaded one replaces. */
#define REAL(name)                                                             \
    ({                                                                         \
        static typeof(name) *real_;                                            \
        if (real_ == NULL)                                                     \
            real_ = dlsym(RTLD_NEXT, #name);                                   \
        real_;                                                                 \
    })

#endif
