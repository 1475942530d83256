/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>
#include <uuid/uuid.h>
#include "base/daemon.h"
#include "base/log.h"
#include "base/runtime.h"
#include "pacemaker/model/list.h"
#include "node/reconcile/memory.h"
#include "roles.h"
#include "task.h"

static char *
lock_path(qm_task task, const char *subject)
{
    g_autofree char *suffix = g_strconcat(".", qm__tasks[task].name, NULL);

    return qm__memory_path(subject, suffix);
}

bool
qm__task_is_running(qm_task task, const char *subject)
{
    g_autofree char *path = lock_path(task, subject);

    return qm__lock_is_held(path);
}

void
qm__task_kill(qm_task task, const char *subject)
{
    g_autofree char *path = lock_path(task, subject);
    pid_t pid;

    if (qm__lock_holder(path, &pid, NULL) && pid > 0)
        (void) kill(pid, SIGKILL); /* it may have ended */
}

bool
qm__task_start(qm_task task, const char *subject, const char *const *settings)
{
    const char *const own[] = {QM_TASK_NAME, qm__tasks[task].name,
                               QM_TASK_SUBJECT, subject, NULL};
    const qm_role_order order = {.settings = own, .more_settings = settings};

    return (!qm__tasks[task].concurrent &&
            qm__task_is_running(task, subject)) ||
           qm__role_spawn(QM_ROLE_TASK, &order) != 0;
}

bool
qm__task_vm(const char *subject, qm_local *ret)
{
    uuid_t uuid;

    return uuid_parse(subject, uuid) == 0 && qm__local_find_vm(uuid, ret) &&
           ret->resource != NULL;
}

static bool
run(qm_task task, const char *subject, GError **error)
{
    const qm_task_row *row = &qm__tasks[task];
    g_autofree char *dir = qm__memory_path("", "");
    g_autofree char *path = lock_path(task, subject);
    g_autoptr(qm_lock) lock = NULL;

    (void) alarm(row->timeout_s);
    if (!row->concurrent)
        (void) g_mkdir_with_parents(dir, 0700); /* else the lock fails */
    return (row->concurrent ||
            qm__lock_take(path, "the same task", 0, &lock, error)) &&
           row->run(subject, error);
}

int
qm__task_main(void)
{
    const char *subject = g_getenv(QM_TASK_SUBJECT);

    for (qm_task task = 0; subject != NULL && task < QM_TASK_COUNT; task++) {
        g_autoptr(GError) why = NULL;

        if (!qm__same(qm__tasks[task].name, g_getenv(QM_TASK_NAME)))
            continue;
        if (run(task, subject, &why))
            return EXIT_SUCCESS;
        qm__warning("%s: %s", *subject != '\0' ? subject : qm__tasks[task].name,
                    why->message);
    }
    return EXIT_FAILURE;
}
