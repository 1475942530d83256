/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A patch names the version of the CIB that it applies to, and the one that it
 * produces.  The former includes num_updates, which changes with the result of
 * every action, so in a busy cluster it is stale before the patch arrives.
 *
 * Pacemaker also accepts a patch with only the version that it produces, and
 * applies it unless the CIB is that new already.  It does not document this. So
 * a patch that is rejected is sent again with both versions.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/spawn.h"
#include "base/xml-walk.h"
#include "internal.h"
#include "pacemaker/model/arena.h"
#include "patch.h"

#define CALL     (30 * QM_S)
#define EXIT_OLD 103 /* CRM_EX_OLD */

#define VERSION_OF(element)                                                    \
    "<" element " admin_epoch='%" PRIi64 "' epoch='%" PRIi64                   \
    "' num_updates='%" PRIi64 "'/>"

typedef struct {
    int64_t admin_epoch, epoch;
    int64_t updates; /* -1: any */
} cib_version;

/* --- patches ------------------------------------------------------------- */

static bool
make_patch(const char *before, const char *after, int64_t deadline,
           char **ret_patch, GError **error)
{
    static const char *const argv[] = {"crm_diff", "--original", QM_SPAWN_FILE,
                                       "--new",    "/dev/stdin", "--no-version",
                                       NULL};
    g_autofree char *err = NULL;
    int code;

    if (!qm__tool_run_with_file(argv, after, before, deadline, &code, ret_patch,
                                &err, error))
        return false;
    return code == 0 || code == 1 || /* there is a difference */
           qm__spawn_failed(argv[0], "compare configurations", code, err,
                            error);
}

static char *
with_versions(const char *patch, const cib_version *from)
{
    GString *text = g_string_new(patch);
    g_autoptr(GString) first = g_string_new("<version>");

    if (from->updates >= 0)
        g_string_append_printf(first, VERSION_OF("source"), from->admin_epoch,
                               from->epoch, from->updates);
    g_string_append_printf(first, VERSION_OF("target") "</version><change ",
                           from->admin_epoch, from->epoch + 1, INT64_C(0));
    if (from->epoch != QM_ANY_EPOCH)
        (void) g_string_replace(text, "<change ", first->str, 1);
    return g_string_free(text, FALSE);
}

/* @cib: the text of a CIB to change instead of the cluster's; may be NULL.
 * CONFLICT: it is newer than @from. */
static bool
send_patch(const char *cib, const char *patch, const cib_version *from,
           int64_t deadline, GError **error)
{
    static const char variable[] = "CIB_file=" QM_SPAWN_FILE;
    g_autofree char *text = with_versions(patch, from), *err = NULL;
    const char *argv[] = {"env",     variable,     "cibadmin",
                          "--patch", "--xml-pipe", NULL};
    int code;

    if (!qm__tool_run_with_file(cib != NULL ? argv : argv + 2, text, cib,
                                deadline, &code, NULL, &err, error))
        return false;
    if (code == EXIT_OLD && from->epoch != QM_ANY_EPOCH)
        return qm__fail(error, QM_ERROR_CONFLICT,
                        "the cluster's configuration was changed meanwhile");
    return code == 0 ||
           qm__spawn_failed("cibadmin", "change the cluster's configuration",
                            code, err, error);
}

/* Of the last <cib> in @xml: "select" wraps its answer in another one. */
static bool
parse_version(const char *xml, cib_version *ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    const xmlNode *cib;

    if (!qm__walk_parse(xml, "the CIB's version", &doc, error))
        return false;
    cib = xmlDocGetRootElement(doc);
    cib = qm__walk_child(cib, "cib") ?: cib;
    *ret = (cib_version){qm__arena_number(cib, "admin_epoch", 0),
                         qm__arena_number(cib, "epoch", 0),
                         qm__arena_number(cib, "num_updates", 0)};
    return true;
}

static bool
read_version(int64_t deadline, cib_version *ret, GError **error)
{
    static const char *const request[] = {"select", "/none", "/cib", NULL};
    g_autofree char *xml = NULL;

    return qm__library_call(request, NULL, "read the CIB's version", deadline,
                            &xml, error) &&
           parse_version(xml, ret, error);
}

/* With both versions, until it arrives between two updates of the status. */
static bool
send_exact_patch(const char *patch, const cib_version *from, int64_t deadline,
                 GError **error)
{
    cib_version now;

    while (read_version(deadline, &now, error)) {
        g_autoptr(GError) why = NULL;

        if (now.admin_epoch != from->admin_epoch || now.epoch != from->epoch)
            return qm__fail(
                error, QM_ERROR_CONFLICT,
                "the cluster's configuration was changed meanwhile");
        if (send_patch(NULL, patch, &now, deadline, &why))
            return true;
        if (why->code != QM_ERROR_CONFLICT)
            return qm__propagate(error, &why);
    }
    return false;
}

bool
qm__cib_patch(const char *before, const char *after, int64_t admin_epoch,
              int64_t epoch, GError **error)
{
    const cib_version from = {admin_epoch, epoch, -1};
    g_autoptr(GError) why = NULL;
    g_autofree char *patch = NULL;
    int64_t deadline;

    if (!make_patch(before, after, qm__deadline_in(CALL), &patch, error))
        return false;
    /* They differ only in layout.  cibadmin rejects an empty patch. */
    if (*g_strstrip(patch) == '\0')
        return true;
    deadline = qm__deadline_in(CALL);
    if (send_patch(NULL, patch, &from, deadline, &why))
        return true;
    if (epoch == QM_ANY_EPOCH || why->code == QM_ERROR_TIMEOUT)
        return qm__propagate(error, &why);
    return send_exact_patch(patch, &from, deadline, error);
}

/* --- the test ------------------------------------------------------------ */

/* A patch for the version @at of @cib applies, and one for an earlier
 * configuration does not. */
static bool
test_versions(const char *cib, const char *patch, cib_version at,
              int64_t deadline, GError **error)
{
    g_autoptr(GError) why = NULL;
    cib_version stale = at;

    stale.epoch--;
    if (send_patch(cib, patch, &stale, deadline, &why))
        return qm__fail(error, QM_ERROR_MISMATCH,
                        "cibadmin applies a patch for an outdated "
                        "configuration");
    if (why->code != QM_ERROR_CONFLICT)
        return qm__propagate(error, &why);
    return send_patch(cib, patch, &at, deadline, error);
}

bool
qm__cib_test_patch(int64_t deadline, bool *ret_slow, GError **error)
{
    static const char *const argv[] = {"cibadmin", "--empty", NULL};
    g_autofree char *empty = NULL, *err = NULL, *patch = NULL;
    g_autoptr(GString) after = NULL;
    g_autoptr(GError) why = NULL;
    cib_version exact, any;
    int code;

    if (!qm__tool_run(argv, NULL, deadline, &code, &empty, &err, error) ||
        (code != 0 &&
         !qm__spawn_failed(argv[0], "create a CIB", code, err, error)) ||
        !parse_version(empty, &exact, error))
        return false;
    after = g_string_new(empty);
    (void) g_string_replace(after, "<nodes/>",
                            "<nodes><node id='1' uname='test'/></nodes>", 1);
    if (!make_patch(empty, after->str, deadline, &patch, error))
        return false;
    any = exact;
    any.updates = -1;
    *ret_slow = !test_versions(empty, patch, any, deadline, &why);
    /* Only a patch that is rejected is sent again. */
    if (g_error_matches(why, QM_ERROR, QM_ERROR_MISMATCH))
        return qm__propagate(error, &why);
    return why == NULL || test_versions(empty, patch, exact, deadline, error);
}
