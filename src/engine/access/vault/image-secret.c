/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The secret that encrypts saved states, which is each node's own to have.  A
 * target that lacks it, or has another one, could not read what is saved for
 * it: so it is asked before the guest is paused.  Where quickmigd runs there,
 * the offer tells it the mark of the source's secret, and it refuses.  Where
 * none does, nobody answers; but Pacemaker has the agent look for the VM on
 * each node that comes (a probe), and that leaves the mark of its secret as a
 * node attribute, private to attrd.
 */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include "base/fail.h"
#include "engine/engine-private.h"
#include "vault/part.h"
#include "image-secret.h"

#define MARK_PLAIN "plain" /* in an offer: the state is not encrypted */

static_assert(sizeof(((qm_offer *) NULL)->key_mark) == QM_KEY_MARK_MAX,
              "a mark does not fit into an offer");

bool
qm__engine_need_key(qm_engine *e, GError **error)
{
    const char *name = e->params.image_secret;
    g_autoptr(GError) why = NULL;
    char *secret = NULL;
    uuid_t uuid;
    bool ok;

    if (name == NULL || e->image_key != NULL)
        return true;
    if (uuid_parse(name, uuid) != 0)
        return qm__fail(error, QM_ERROR_KEY,
                        "image_secret: \"%s\" is not a UUID", name);
    ok = qm__vm_secret(e->vm, name, qm__engine_call(e, e->t.end), &secret,
                       &why) &&
         qm__image_key_new(secret, &e->image_key, &why);
    qm__secret_free(secret);
    if (ok)
        return true;
    /* Not the image's fault, and nothing that a second try here mends. */
    if (g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND) ||
        g_error_matches(why, QM_ERROR, QM_ERROR_INVALID))
        why->code = QM_ERROR_KEY;
    g_propagate_prefixed_error(error, g_steal_pointer(&why), "image_secret: ");
    return false;
}

bool
qm__engine_key_mark(const qm_engine *e, char *ret, GError **error)
{
    if (e->image_key != NULL)
        return qm__image_key_mark(e->image_key, ret, error);
    g_strlcpy(ret, MARK_PLAIN, QM_KEY_MARK_MAX);
    return true;
}

bool
qm__engine_check_mark(const qm_engine *e, const char *source,
                      const char *theirs, GError **error)
{
    char ours[QM_KEY_MARK_MAX];

    if (!qm__engine_key_mark(e, ours, error))
        return false;
    if (theirs[0] == '\0' || strcmp(theirs, ours) == 0)
        return true;
    if (strcmp(theirs, MARK_PLAIN) == 0)
        g_set_error(error, QM_ERROR, QM_ERROR_KEY,
                    "image_secret is set on this node, but not on %s", source);
    else if (e->image_key == NULL)
        g_set_error(error, QM_ERROR, QM_ERROR_KEY,
                    "image_secret is set on %s, but not on this node", source);
    else
        g_set_error(error, QM_ERROR, QM_ERROR_KEY,
                    "image_secret: secret %s has another value here than on "
                    "%s; fix it with virsh secret-set-value",
                    e->params.image_secret, source);
    return false;
}

void
qm__engine_tell_key(qm_engine *e)
{
    char mark[QM_KEY_MARK_MAX] = QM_KEY_MARK_MISSING;
    g_autoptr(GError) why = NULL;
    g_autoptr(GError) also = NULL;

    if (e->params.image_secret == NULL)
        return;
    if ((!qm__engine_need_key(e, &why) ||
         !qm__engine_key_mark(e, mark, &why)) &&
        !g_error_matches(why, QM_ERROR, QM_ERROR_KEY)) {
        qm__engine_report(e, "secret",
                          "cannot check whether this node has it: %s",
                          why->message);
        return;
    }
    if (why != NULL)
        qm__engine_report(e, "secret", "%s", why->message);
    if (!qm__cluster_tell_secret(e->params.image_secret, mark,
                                 qm__engine_call(e, e->t.end), &also))
        qm__engine_report(e, "secret", "%s", also->message);
}

bool
qm__engine_target_has_key(qm_engine *e, const qm_node *target, GError **error)
{
    const char *secret = e->params.image_secret;
    g_autofree char *theirs = NULL;
    g_autoptr(GError) why = NULL;
    char ours[QM_KEY_MARK_MAX];

    if (e->image_key == NULL)
        return true;
    if (!qm__engine_key_mark(e, ours, error))
        return false;
    if (!qm__cluster_get_secret(secret, target->name,
                                qm__engine_call(e, e->t.end), &theirs, &why) ||
        theirs == NULL) {
        qm__engine_report(e, "secret", "it is not known whether %s has it%s%s",
                          target->name, why != NULL ? ": " : "",
                          why != NULL ? why->message : "");
        return true;
    }
    if (strcmp(theirs, ours) == 0)
        return true;
    return qm__fail(
        error, QM_ERROR_KEY,
        "image_secret %s on %s; fix it, then: crm_resource --refresh "
        "-r %s -N %s (secret %s, as the last probe found it)",
        strcmp(theirs, QM_KEY_MARK_MISSING) == 0 ? "is missing"
                                                 : "has another value",
        target->name, e->resource != NULL ? e->resource : "VM", target->name,
        secret);
}

bool
qm__engine_record_secret(qm_engine *e, GError **error)
{
    int64_t deadline = qm__engine_call(e, e->t.work);
    g_autofree char *recorded = NULL;

    qm__vault_set_deadline(e->vault, deadline);
    return qm__vault_read_secret(e->vault, &recorded, error) &&
           (g_strcmp0(recorded, e->params.image_secret) == 0 ||
            (qm__engine_need_vault(e, deadline, error) &&
             qm__vault_write_secret(e->vault, e->params.image_secret, error)));
}
