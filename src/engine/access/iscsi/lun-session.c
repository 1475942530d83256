/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: nothing here registers with a LUN or writes to it.
 */
#include "config.h"
#include <errno.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/secret.h"
#include "base/url.h"
#include "lun-session.h"
#include "gate-client.h"

bool
qm__disk_log_in(qm_engine *e, const qm_disk *disk, bool writer,
                int64_t deadline, qm_lun **ret, GError **error)
{
    qm_lun_params params = {
        .url = disk->url,
        .nexus = writer ? QM_NEXUS_WRITER : QM_NEXUS_READER,
        .node_id = writer ? (uint16_t) qm__cluster_self(e->cluster)->id : 0};
    g_autoptr(qm_secret_text) secret = NULL;

    if (disk->url->user != NULL &&
        !qm__vm_secret(e->vm, qm__url_secret_name(disk->url),
                       qm__engine_call(e, deadline), &secret, error))
        return false;
    params.chap_secret = secret;
    return qm__lun_open(&params, deadline, ret, error);
}

bool
qm__engine_holder(qm_engine *e, const qm_disk *disk, uint64_t *ret_key,
                  GError **error)
{
    int64_t deadline = qm__engine_call(e, e->t.end);
    g_autoptr(qm_lun) lun = NULL;
    g_auto(qm_pr_state) state = {0};
    bool ok = qm__disk_log_in(e, disk, false, deadline, &lun, error) &&
              qm__pr_read(lun, deadline, &state, error);

    if (ok)
        *ret_key = state.holder;
    return ok;
}

/* --- rehearsals ---------------------------------------------------------- */

static bool
refuse(GError **error, const char *name, const char *problem)
{
    return qm__fail(error, QM_ERROR_READ_ONLY, "%s: %s", name, problem);
}

static bool
check_writable(qm_lun *lun, const qm_url *url, bool allow_unfenced,
               int64_t deadline, GError **error)
{
    g_autoptr(GError) why = NULL;
    uint32_t keys;
    bool held;

    if (!qm__pr_check_usable(lun, deadline, &keys, &held, &why) &&
        !(allow_unfenced &&
          g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED)))
        return qm__propagate(error, &why);
    return !qm__lun_info(lun)->read_only ||
           refuse(error, url->text, "the LUN is write-protected");
}

static bool
check_lun(qm_engine *e, const qm_disk *disk, GError **error)
{
    const qm_url *url = disk->url;
    int64_t deadline = qm__engine_call(e, e->t.end);
    qm_disk_note is = {.where = qm__disk_where(url->iqn, url->lun)};
    g_autoptr(qm_lun) lun = NULL;

    if (!qm__disk_log_in(e, disk, false, deadline, &lun, error))
        return false;
    g_strlcpy(is.target, disk->target, sizeof is.target);
    g_strlcpy(is.serial, qm__lun_info(lun)->serial, sizeof is.serial);
    is.size = qm__lun_info(lun)->size;
    return qm__disk_compare(e, &is, url->text, error) &&
           (disk->read_only ||
            check_writable(lun, url, e->params.allow_unfenced, deadline,
                           error));
}

/* access() also accepts a directory or a device with an execute bit. */
static bool
check_program(const char *path, GError **error)
{
    if (access(path, X_OK) != 0)
        return refuse(error, path, g_strerror(errno));
    return g_file_test(path, G_FILE_TEST_IS_REGULAR) ||
           refuse(error, path, "it is not a regular file");
}

/* Each LUN has a deadline of its own. */
bool
qm__gates_rehearse(qm_engine *e, int64_t deadline, GError **error)
{
    if (e->dom->disks->len > 0 && !check_program(QM_GATE_PROGRAM, error))
        return false;
    QM_EACH_IN (const qm_disk, disk, e->dom->disks)
        if (!check_lun(e, disk, error))
            return qm__fail_prefixed(error, "disk %s: ", disk->target);
    return true;
}
