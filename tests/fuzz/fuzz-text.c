/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Texts from outside: addresses, messages of other nodes, the cluster's state,
 * the gate's configuration, the resource's parameters.
 */
#include "config.h"
#include "../../src/gate/settings.h"
#include "virt/agent-reply.h"
#include "config/params.h"
#include "domain/cpu.h"
#include "rating/eligible.h"
#include "rating/facts.h"
#include "rating/readiness.h"
#include "rating/spread.h"
#include "fuzz.h"
#include "ops/backup/backup-label.h"
#include "hints/job.h"
#include "pacemaker/model/published.h"
#include "rating/uplinks.h"
#include "base/url.h"
#include "disk/rbd/rbd.h"
#include "vault/vault-backend.h"
#include "pacemaker/edit/vm-settings.h"

void
fuzz_url(const uint8_t *data, size_t size)
{
    g_autofree char *text = fuzz_text(data, size);
    g_autoptr(qm_url) url = NULL, again = NULL;
    bool ok;

    FUZZ_TRY(ok, qm_url_parse(text, &url, &err));
    if (!ok)
        return;
    FUZZ_CHECK(qm__vault_ceph_ops.match(url) ||
               (url->dir != NULL) != (url->portal != NULL));
    FUZZ_CHECK(url->dir == NULL || url->dir[0] == '/');
    FUZZ_CHECK(url->portal == NULL || url->lun <= QM_LUN_MAX);
    FUZZ_CHECK(qm_url_parse(url->text, &again, NULL));
    FUZZ_CHECK(g_strcmp0(url->iqn, again->iqn) == 0);
}

void
fuzz_clients(const uint8_t *data, size_t size)
{
    g_autofree char *text = fuzz_text(data, size);
    g_autoptr(GArray) clients = qm__rbd_clients_in(text);
    g_autofree char *out = qm__rbd_clients_out(clients);
    g_autoptr(GArray) again = qm__rbd_clients_in(out);

    FUZZ_CHECK(again->len == clients->len);
    for (guint i = 0; i < clients->len; i++) {
        const char *address = g_array_index(clients, qm_rbd_client, i).address;

        FUZZ_CHECK(strpbrk(address, "\"\\ ") == NULL &&
                   !g_str_has_suffix(address, "/0"));
    }
}

void
fuzz_message(const uint8_t *data, size_t size)
{
    g_autofree qm_message *m = g_new0(qm_message, 1),
                          *n = g_new0(qm_message, 1);
    g_autofree char *json = NULL, *twice = NULL;
    bool ok;

    FUZZ_TRY(ok, qm__message_from_json((const char *) data, size, m, &err));
    if (!ok)
        return;
    json = qm__message_to_json(m);
    FUZZ_CHECK(strlen(json) > QM_MESSAGE_MAX ||
               qm__message_from_json(json, strlen(json), n, NULL));
    if (strlen(json) > QM_MESSAGE_MAX)
        return;
    twice = qm__message_to_json(n);
    FUZZ_CHECK(strcmp(json, twice) == 0);
}

static void
look_at_node(const qm_told *told, const char *node)
{
    const char *text = qm__told_get(told, node, QM_TOLD_FACTS, NULL);
    g_auto(GStrv) names = qm__told_names(told, node, QM_TOLD_ELIGIBLE);
    const char *line = qm__told_get(told, node, QM_TOLD_CPU, NULL);
    g_autoptr(qm_node_facts) facts = NULL;
    qm_cpu cpu = {0};
    bool ok;

    (void) qm__told_is_online(told, node);
    g_free(qm__uplinks_problem(told, node, "vm"));
    if (line != NULL) {
        FUZZ_TRY(ok, qm__cpu_parse(line, &cpu, &err));
        qm__cpu_clear(&cpu);
    }
    for (char **n = names; *n != NULL; n++)
        (void) qm__told_where(told, *n);
    if (text == NULL)
        return;
    g_hash_table_unref(qm__rehearsals_parse(text, 0));
    FUZZ_TRY(ok, qm__facts_from_json(text, &facts, &err));
    if (ok) {
        g_autofree char *json = qm__facts_to_json(facts);
        g_autoptr(qm_node_facts) again = NULL;

        FUZZ_CHECK(qm__facts_from_json(json, &again, NULL));
    }
}

/* The same text as what crm_mon prints: both have nodes and resources. */
static void
spread(const qm_cib *cib, const qm_told *told)
{
    g_autoptr(qm_status) status = NULL;
    g_autoptr(qm_spread) s = NULL;
    g_autofree unsigned *scores = NULL;
    bool ok;

    FUZZ_TRY(ok, qm__status_parse(cib->text, &status, &err));
    if (!ok)
        return;
    s = qm__spread_read(cib, status, told, NULL);
    scores = g_new0(unsigned, s->c->users->len + 1);
    for (guint n = 0; n < s->c->nodes->len; n++)
        qm__spread_tell(s, (int) n, scores);
}

void
fuzz_told(const uint8_t *data, size_t size)
{
    g_autofree char *text = fuzz_text(data, size);
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_told) told = NULL;
    g_autoptr(qm_node_facts) facts = NULL;
    bool ok;

    FUZZ_TRY(ok, qm__facts_from_json(text, &facts, &err));
    FUZZ_TRY(ok, qm__cib_parse(text, &cib, &err));
    if (!ok)
        return;
    told = qm__told_read(cib);
    for (const char *const *n = qm__told_nodes(told); *n != NULL; n++)
        look_at_node(told, *n);
    spread(cib, told);
}

void
fuzz_settings(const uint8_t *data, size_t size)
{
    g_autoptr(gate_settings) s = NULL;
    bool ok;

    FUZZ_TRY(ok, gate_settings_parse((const char *) data, size, &s, &err));
    if (!ok)
        return;
    FUZZ_CHECK(s->url.portal != NULL && s->url.iqn != NULL && s->url.lun >= 0 &&
               s->url.lun <= 255);
    FUZZ_CHECK(s->socket[0] == '/' && s->control[0] == '/');
    FUZZ_CHECK(s->disk != NULL && s->vm_name != NULL && s->node_id > 0);
    FUZZ_CHECK(s->read_only || s->vault != NULL);
}

/* The environment, one variable a line. */
void
fuzz_params(const uint8_t *data, size_t size)
{
    g_autofree char *text = fuzz_text(data, size);
    g_auto(GStrv) environment = g_strsplit(text, "\n", 64);
    g_autoptr(qm_config) config = qm__config_new(environment, QM_RESKEY);
    const qm_param_problem *problem;
    bool ok;

    FUZZ_TRY(ok, qm__config_check_vault(config, &err));
    FUZZ_CHECK(!ok || qm__config_params(config)->vault != NULL);
    for (unsigned i = 0; (problem = qm__config_problem(config, i)) != NULL; i++)
        FUZZ_CHECK(problem->effect != NULL);
}

/* A guest's answers, and the command line that it is given. */
void
fuzz_agent(const uint8_t *data, size_t size)
{
    g_autofree char *text = fuzz_text(data, size);
    g_autofree char *command = NULL;
    int64_t number;
    bool ok, exited;

    FUZZ_TRY(ok, qm__agent_read_done(text, &err));
    FUZZ_TRY(ok, qm__agent_read_pid(text, &number, &err));
    FUZZ_TRY(ok, qm__agent_read_exit(text, &exited, &number, &err));
    FUZZ_CHECK(!ok || exited || number == -1);
    FUZZ_TRY(ok, qm__agent_exec(text, &command, &err));
    FUZZ_CHECK(!ok || strchr(command, '\n') == NULL);
}

void
fuzz_label(const uint8_t *data, size_t size)
{
    g_autofree char *text = fuzz_text(data, size);
    g_auto(qm_backup_label) label = {0};
    qm_listed_file file;
    bool ok;

    FUZZ_TRY(ok, qm__backup_label_parse(text, size, &label, &err));
    for (char **entry = label.data; entry != NULL && *entry != NULL; entry++)
        FUZZ_CHECK(qm__listed_file_parse(*entry, &file) &&
                   strchr(file.name, '/') == NULL);
}

void
fuzz_vm_settings(const uint8_t *data, size_t size)
{
    g_autofree char *text = fuzz_text(data, size), *xml = NULL, *after = NULL;
    g_auto(GStrv) names = g_strsplit("n1=n2 a=vm", " ", 0);
    g_autoptr(qm_draft) draft = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__settings_rename(text, &(qm_renames){names, names, names}, &xml,
                             NULL))
        return;
    FUZZ_CHECK(qm__cib_parse(
        "<cib><configuration><resources><primitive "
        "id='vm'><instance_attributes id='i'>"
        "<nvpair id='v' name='vault' "
        "value='/new'/></instance_attributes></"
        "primitive></resources><constraints/></configuration></cib>",
        &cib, NULL));
    draft = qm__draft_new(cib);
    qm__settings_apply(draft, xml, qm__cib_primitive(cib, "vm"));
    qm__settings_constrain(draft, xml, cib);
    after = qm__draft_text(draft);
    FUZZ_CHECK(strstr(after, "\"/new\"") != NULL);
}
