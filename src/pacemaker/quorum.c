/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * votequorum's threshold already reflects two_node, a quorum device and
 * last_man_standing.  auto_tie_breaker is assumed to have its default, the
 * lowest node id.  SBD without a disk does not accept two_node's quorum of one.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "internal.h"
#include "quorum.h"
#include "sbd.h"

static guint64
number_after(const char *text, const char *label)
{
    const char *at = strstr(text, label);

    return at != NULL ? g_ascii_strtoull(at + strlen(label), NULL, 10) : 0;
}

bool
qm__quorum_parse(const char *text, bool diskless_sbd, GStrv *ret_ids,
                 GError **error)
{
    guint64 expected = number_after(text, "\nExpected votes:");
    guint64 total = number_after(text, "\nTotal votes:");
    guint64 quorum = number_after(text, "\nQuorum:");
    bool breaks_ties = strstr(text, "AutoTieBreaker") != NULL, lowest = true;
    g_autoptr(GStrvBuilder) ids = g_strv_builder_new();
    g_auto(GStrv) lines = g_strsplit(text, "\n", -1);

    if (diskless_sbd && strstr(text, " 2Node") != NULL)
        quorum = total;
    QM_EACH_STRING (line, lines) {
        char *end;
        guint64 id = g_ascii_strtoull(line, &end, 10);
        guint64 left = total - MIN(g_ascii_strtoull(end, NULL, 10), total);

        if (id == 0)
            continue; /* no member, or the quorum device */
        *end = '\0';
        if (left < quorum && !(breaks_ties && !lowest && 2 * left == expected))
            g_strv_builder_add(ids, g_strchug(line));
        lowest = false;
    }
    if (quorum == 0 || total == 0 || lowest)
        return qm__fail(error, QM_ERROR_CORRUPT,
                        "corosync-quorumtool printed no votes");
    *ret_ids = g_strv_builder_end(ids);
    return true;
}

bool
qm__quorum_needs(int64_t deadline, GStrv *ret_ids, GError **error)
{
    static const char *const argv[] = {"corosync-quorumtool", "-s", "-i", NULL};
    g_autofree char *out = NULL, *err = NULL;
    int code; /* not 0 without quorum, too */

    return qm__tool_run(argv, NULL, deadline, &code, &out, &err, error) &&
           (qm__quorum_parse(out, qm__sbd_is_diskless(), ret_ids, NULL) ||
            qm__spawn_failed(argv[0], "read the votes", code, err, error));
}

bool
qm__quorum_depends_on(GStrv ids, uint32_t id)
{
    g_autofree char *text = g_strdup_printf("%u", id);

    return ids != NULL && g_strv_contains((const char *const *) ids, text);
}

bool
qm__others_need_vote(const qm_status *status, GStrv ids, const char *node)
{
    const qm_status_node *host = qm__status_host(status, node);

    if (host == NULL || status->ignores_quorum ||
        !qm__quorum_depends_on(ids, host->id))
        return false;
    QM_EACH (n, status->hosts)
        if (n->online && n != host)
            return true;
    return false;
}
