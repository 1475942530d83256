/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig doctor --all asks every quickmigd to examine its node.  The question
 * is a message that anybody may send who may talk to corosync: it makes this
 * node look, one look at a time, and nothing else.  The answer is a private
 * attribute of the node.
 */
#include "config.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <json-glib/json-glib.h>
#include "base/bounded.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "pacemaker/cluster.h"
#include "pacemaker/model/published.h"
#include "doctor/finding-json.h"
#include "node.h"
#include "terminal/terminal.h"
#include "pacemaker/cluster-attributes.h"

#define QUESTION      "QM_QUESTION" /* for the process */
#define AT_MOST       (120 * QM_S)
#define CALL          (20 * QM_S)
#define SIZE_MAX_TOLD 24000 /* bytes of findings: the cluster keeps them */

/* --- the process --------------------------------------------------------- */

/* @box: receives a JsonNode, the array of findings. */
static bool
run_checks(void *box, GError **error)
{
    const qm_op_context ctx = {.timeout = CLI_DEFAULT_TIMEOUT,
                               .move_timeout = -1};
    g_autoptr(JsonBuilder) b = json_builder_new();
    g_autoptr(GPtrArray) findings = NULL;
    cli_patient patient = {0};
    unsigned skipped;

    cli_patient_gather(&ctx, &patient);
    findings = cli_examine(&patient, &skipped);
    cli_findings_json(b, findings);
    *(JsonNode **) box = json_builder_get_root(b);
    cli_patient_clear(&patient);
    return true;
}

static void
clear_box(gpointer box)
{
    g_clear_pointer((JsonNode **) box, json_node_unref);
}

/* Those of one severity, as long as there is room. */
static void
add_findings(JsonArray *to, JsonArray *from, const char *severity, size_t *size,
             gint64 *left_out)
{
    for (guint i = 0; i < json_array_get_length(from); i++) {
        JsonNode *node = json_array_get_element(from, i);
        g_autofree char *text = json_to_string(node, FALSE);

        if (strcmp(json_object_get_string_member_with_default(
                       json_node_get_object(node), "severity", ""),
                   severity) != 0)
            continue;
        if (*size + strlen(text) > SIZE_MAX_TOLD) {
            (*left_out)++;
            continue;
        }
        *size += strlen(text);
        json_array_add_element(to, json_node_copy(node));
    }
}

static char *
answer(gint64 question)
{
    static const char *const severities[] = {"error", "warning", "info"};
    JsonNode **box = g_atomic_rc_box_new0(JsonNode *);
    g_autoptr(JsonObject) told = json_object_new();
    g_autoptr(JsonNode) root = json_node_new(JSON_NODE_OBJECT);
    g_autoptr(GError) why = NULL;
    JsonArray *findings = json_array_new();
    gint64 left_out = 0;
    size_t size = 0;

    json_object_set_int_member(told, "question", question);
    if (qm__bounded("examining this node", run_checks, box, clear_box,
                    qm__deadline_in(AT_MOST), &why)) {
        JsonArray *all = json_node_get_array(*box);

        for (size_t i = 0; i < G_N_ELEMENTS(severities); i++)
            add_findings(findings, all, severities[i], &size, &left_out);
    } else {
        json_object_set_string_member(told, "error", why->message);
    }
    g_atomic_rc_box_release_full(box, clear_box);
    json_object_set_int_member(told, "left_out", left_out);
    json_object_set_array_member(told, "findings", findings);
    json_node_set_object(root, told);
    return json_to_string(root, FALSE);
}

int
qm__examine_main(void)
{
    const char *text = getenv(QUESTION);
    gint64 question = text != NULL ? g_ascii_strtoll(text, NULL, 10) : 0;
    g_autofree char *value = question > 0 ? answer(question) : NULL;
    g_autoptr(GError) why = NULL;

    if (value != NULL && !qm__cluster_tell_private(QM_TOLD_DOCTOR, value,
                                                   qm__deadline_in(CALL), &why))
        qm__warning("%s", why->message);
    return EXIT_SUCCESS;
}

/* --- the daemon ---------------------------------------------------------- */

static uint64_t next; /* a question that came meanwhile; 0: none */

static void begin(uint64_t question);

static void
on_end(int code, void *data)
{
    uint64_t question = next;

    next = 0;
    if (question != 0)
        begin(question);
}

static void
begin(uint64_t question)
{
    g_autofree char *text = g_strdup_printf("%" PRIu64, question);
    const char *const settings[] = {QUESTION, text, NULL};
    const qm_role_order order = {.settings = settings, .ended = on_end};

    (void) qm__role_spawn(QM_ROLE_EXAMINE, &order);
}

void
qm__examine_handle(qm_peer *peer, uint32_t self, const qm_message *m)
{
    qm_message heard = {.kind = QM_MESSAGE_EXAMINES, .time = m->time};

    if (m->kind != QM_MESSAGE_EXAMINE || m->time.question == 0 ||
        m->from == self) /* whoever asks looks at this node itself */
        return;
    qm__peer_send(peer, &heard);
    if (qm__role_count(QM_ROLE_EXAMINE) > 0)
        next = m->time.question;
    else
        begin(m->time.question);
}
