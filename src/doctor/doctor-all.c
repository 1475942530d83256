/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What the other nodes find, each on itself and from where it stands: a vault
 * may be out of reach for one of them only.  Their quickmigds say it
 * (node/examine.c).  What several have found alike is one finding.
 */
#include "config.h"
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <json-glib/json-glib.h>
#include "base/timeouts.h"
#include "pacemaker/cib.h"
#include "doctor.h"
#include "hints/peer.h"
#include "pacemaker/model/published.h"
#include "pacemaker/cluster-attributes.h"
#include "pacemaker/cluster.h"

#define OPEN    (2 * QM_S)
#define HEARD   (5 * QM_S)   /* to say that it looks */
#define ANSWER  (130 * QM_S) /* to have looked */
#define LOOK_MS 700

/* Of a check that this version does not have. */
static const cli_check unknown = {.name = "other", .meaning = ""};

struct cli_round {
    qm_peer *peer;
    uint64_t question;
    int64_t asked;
};

cli_round *
cli_round_begin(void)
{
    cli_round *r = g_new0(cli_round, 1);
    qm_message ask = {.kind = QM_MESSAGE_EXAMINE};

    r->question = (uint64_t) g_get_real_time();
    r->asked = qm__now();
    ask.time.question = r->question;
    if (qm__peer_open(false, qm__deadline_in(OPEN), &r->peer, NULL))
        qm__peer_send(r->peer, &ask);
    return r; /* without corosync nobody answers, and that is told */
}

/* --- findings ------------------------------------------------------------ */

static const cli_check *
check_named(const char *name)
{
    for (size_t i = 0; i < cli_n_checks; i++)
        if (strcmp(cli_checks[i].name, name) == 0)
            return &cli_checks[i];
    return &unknown;
}

static cli_severity
severity_named(const char *name)
{
    for (int s = CLI_ERROR; s > CLI_INFO; s--)
        if (strcmp(cli_severity_name((cli_severity) s), name) == 0)
            return (cli_severity) s;
    return CLI_INFO;
}

static cli_finding *
find_same(const GPtrArray *findings, const cli_finding *like)
{
    QM_EACH_IN (cli_finding, f, findings)
        if (f->check == like->check && strcmp(f->subject, like->subject) == 0 &&
            strcmp(f->text, like->text) == 0)
            return f;
    return NULL;
}

static void
found_by(cli_finding *f, const char *node)
{
    if (f->nodes == NULL)
        f->nodes = g_ptr_array_new_with_free_func(g_free);
    g_ptr_array_add(f->nodes, g_strdup(node));
}

static const char *
member(JsonObject *o, const char *name)
{
    return json_object_get_string_member_with_default(o, name, "");
}

static void
take_finding(GPtrArray *findings, JsonObject *o, const char *node)
{
    const char *mend = member(o, "fix");
    cli_finding told = {.check = check_named(member(o, "check")),
                        .severity = severity_named(member(o, "severity")),
                        .subject = (char *) member(o, "subject"),
                        .text = (char *) member(o, "text")};
    cli_finding *same = find_same(findings, &told);

    if (same == NULL) {
        same = g_new0(cli_finding, 1);
        *same = told;
        same->subject = g_strdup(told.subject);
        same->text = g_strdup(told.text);
        same->mend = mend[0] != '\0' ? g_strdup(mend) : NULL;
        g_ptr_array_add(findings, same);
    }
    found_by(same, node);
}

bool
cli_round_take(const char *text, uint64_t question, const char *node,
               GPtrArray *findings, char **ret_error)
{
    g_autoptr(JsonParser) parser = json_parser_new();
    JsonObject *o;
    JsonNode *list;
    gint64 left_out;

    if (!json_parser_load_from_data(parser, text, -1, NULL) ||
        !JSON_NODE_HOLDS_OBJECT(json_parser_get_root(parser)))
        return false;
    o = json_node_get_object(json_parser_get_root(parser));
    if ((uint64_t) json_object_get_int_member_with_default(o, "question", 0) <
        question)
        return false; /* an old one */
    if (member(o, "error")[0] != '\0')
        *ret_error = g_strdup(member(o, "error"));
    list = json_object_get_member(o, "findings");
    for (guint i = 0; list != NULL && JSON_NODE_HOLDS_ARRAY(list) &&
                      i < json_array_get_length(json_node_get_array(list));
         i++) {
        JsonNode *n = json_array_get_element(json_node_get_array(list), i);

        if (JSON_NODE_HOLDS_OBJECT(n))
            take_finding(findings, json_node_get_object(n), node);
    }
    left_out = json_object_get_int_member_with_default(o, "left_out", 0);
    if (left_out > 0)
        *ret_error = g_strdup_printf("%" PRIi64 " more findings: run quickmig "
                                     "doctor there",
                                     (int64_t) left_out);
    return true;
}

/* --- the others ---------------------------------------------------------- */

static void
free_node(gpointer p)
{
    g_free(((cli_node *) p)->name);
    g_free(((cli_node *) p)->error);
    g_free(p);
}

static void
fail(cli_node *n, const char *why)
{
    n->answered = true;
    n->error = g_strdup(why);
}

static GPtrArray *
list_nodes(const cli_round *r, const cli_patient *p)
{
    GPtrArray *nodes = g_ptr_array_new_with_free_func(free_node);

    QM_EACH (at, p->monitor != NULL ? p->monitor->hosts : NULL) {
        cli_node *n = g_new0(cli_node, 1);

        n->name = g_strdup(at->name);
        n->id = at->id;
        g_ptr_array_add(nodes, n);
        if (g_strcmp0(n->name, p->self) == 0)
            n->answered = true;
        else if (!at->online)
            fail(n, "it is offline");
        else if (r->peer == NULL || !qm__peer_has_daemon(r->peer, n->id))
            fail(n, "quickmigd does not run there: run quickmig doctor on it");
    }
    return nodes;
}

static void
hear(cli_round *r, GPtrArray *nodes)
{
    qm_message m;

    while (r->peer != NULL && qm__peer_next(r->peer, &m))
        QM_EACH_IN (cli_node, n, nodes)
            n->heard |= m.kind == QM_MESSAGE_EXAMINES && m.from == n->id &&
                        m.time.question == r->question;
}

/* Returns how many are still to answer. */
static guint
look(cli_round *r, GPtrArray *nodes, GPtrArray *findings)
{
    g_autoptr(GHashTable) copies = NULL;
    int64_t waited = qm__now() - r->asked;
    guint left = 0;

    hear(r, nodes);
    /* Private attributes, because the CIB gets none during a migration. */
    (void) qm__cluster_get_told(QM_TOLD_DOCTOR, qm__deadline_in(HEARD), &copies,
                                NULL);
    QM_EACH_IN (cli_node, n, nodes) {
        const char *copy =
            copies != NULL ? g_hash_table_lookup(copies, n->name) : NULL;

        if (n->answered)
            continue;
        if (copy != NULL &&
            cli_round_take(copy, r->question, n->name, findings, &n->error))
            n->answered = true;
        else if (!n->heard && waited > HEARD)
            fail(n, "its quickmigd does not answer: run "
                    "quickmig doctor there");
        else if (waited > ANSWER)
            fail(n, "it timed out: run quickmig doctor there");
        left += !n->answered;
    }
    return left;
}

GPtrArray *
cli_round_end(cli_round *r, const cli_patient *p, GPtrArray *findings)
{
    GPtrArray *nodes = list_nodes(r, p);

    for (guint i = 0; i < findings->len; i++)
        found_by(findings->pdata[i], cli_self_name(p));
    while (look(r, nodes, findings) > 0 && qm__now() - r->asked < 2 * ANSWER)
        (void) poll(NULL, 0, LOOK_MS); /* a sleep: no descriptors */
    g_clear_pointer(&r->peer, qm__peer_close);
    g_free(r);
    return nodes;
}
