/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What nodes say of themselves through node attributes.
 *
 * Pacemaker's tools are used, because libcrmcommon's interface to the
 * attribute manager is private (ipc_attrd_internal.h) and changes with each
 * release, while the tools' options do not.  A call costs some 10 ms of CPU,
 * and none of them is on the path of a recurring monitor.
 *
 *   quickmig-boot           transient (attrd): BOOT@TIME, in hex and in µs of
 *                           that node's wall clock.  Vanishes with the node.
 *   quickmig-ended-boots    permanent (CIB): the IDs of its last boots before
 *                           this one.  They prove a reboot after it has left.
 *   quickmig-released-UUID  permanent (CIB): the generation whose VM this
 *                           node has stopped for good.  Must outlive the
 *                           node's leaving, and must be known everywhere when
 *                           the stop returns; attrd promises neither.  A
 *                           stale one names an older generation and means
 *                           nothing.
 *   quickmig-mode-RESOURCE  private to attrd (no run of the scheduler): how
 *                           the next move from this node shall be made.  Who
 *                           sets it removes it.
 *   quickmig-secret-UUID    private to attrd: the mark of this node's secret
 *                           that encrypts saved states (vault/image-secret.c).
 *   quickmig-failure-RESOURCE  private to attrd: why its last action failed on
 *                           this node, where that is too long for Pacemaker.
 *   quickmig-watermark-UUID  private to attrd: the VM's newest record that the
 *                           node knows of (integrity/watermark.c).
 *   quickmig-moving-RESOURCE  transient, on the node that a VM is copied ahead
 *                           from: "to NODE", for people who look at crm_mon.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/daemon.h"
#include "base/uuid-text.h"
#include "change.h"
#include "cluster-attributes.h"
#include "internal.h"
#include "node-keys.h"
#include "base/timeouts.h"
#include "base/xml-walk.h"

#define ATTRIBUTE_RELEASED "quickmig-released-"
#define ATTRIBUTE_ENDED    "quickmig-ended-boots"
#define ATTRIBUTE_MODE     "quickmig-mode-"
#define ATTRIBUTE_SECRET   "quickmig-secret-"
#define ATTRIBUTE_FAILURE  "quickmig-failure-"
#define ATTRIBUTE_SHUTDOWN "shutdown" /* Pacemaker's own */
#define PRINTED            "attributes as printed by attrd_updater"
#define EXIT_CONFIG        78 /* CRM_EX_CONFIG: so attrd_updater 2.1.5 */

static bool
says_no_such(int code, const char *text)
{
    return code == QM_EXIT_NO_SUCH ||
           (code == EXIT_CONFIG && strstr(text, "does not exist") != NULL);
}

/* Runs a tool that must succeed.  @ret_out: NULL when the tool says that
 * there is no such attribute (allowed where @ret_out is given). */
static bool
run_tool(const char *const *argv, const char *what, int64_t deadline,
         char **ret_out, GError **error)
{
    g_autofree char *out = NULL, *err = NULL;
    int code;

    if (!qm__tool_run(argv, NULL, deadline, &code, &out, &err, error))
        return false;
    /* In XML what went wrong is on standard output. */
    if (ret_out != NULL && (says_no_such(code, err) || says_no_such(code, out)))
        g_clear_pointer(&out, g_free);
    else if (code != 0)
        return qm__spawn_failed(argv[0], what, code, err, error);
    if (ret_out != NULL)
        *ret_out = g_steal_pointer(&out);
    return true;
}

/* <attribute name="x" host="n1" value="..."/> */
static xmlNode *
next_attribute(xmlDoc *doc, xmlNode *after)
{
    return qm__walk_element(xmlDocGetRootElement(doc), after, "attribute");
}

bool
qm__attribute_value(const char *xml, char **ret_value)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *attribute;
    char *value;

    if (!qm__walk_parse(xml, PRINTED, &doc, NULL))
        return false;
    attribute = next_attribute(doc, NULL);
    value = attribute != NULL ? qm__walk_get(attribute, "value") : NULL;
    if (value == NULL)
        return false;
    *ret_value = value;
    return true;
}

/* @ret_value NULL: not set, or empty.  @node NULL: this node, for an agent;
 * whom else attrd_updater means then depends on its release. */
bool
qm__attribute_query(const char *name, const char *node, int64_t deadline,
                    char **ret_value, GError **error)
{
    const char *argv[] = {"attrd_updater",
                          "--output-as=xml",
                          "--query",
                          "--name",
                          name,
                          node != NULL ? "--node" : NULL,
                          node,
                          NULL};
    g_autofree char *out = NULL, *value = NULL;

    if (!run_tool(argv, "query a node attribute", deadline, &out, error))
        return false;
    if (out != NULL && qm__attribute_value(out, &value) && *value == '\0')
        g_clear_pointer(&value, g_free);
    *ret_value = g_steal_pointer(&value);
    return true;
}

bool
qm__attribute_hosts(const char *xml, GHashTable **ret_hosts, GError **error)
{
    g_autoptr(GHashTable) hosts =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *n = NULL;

    if (!qm__walk_parse(xml, PRINTED, &doc, error))
        return false;
    while ((n = next_attribute(doc, n)) != NULL) {
        char *host = qm__walk_get(n, "host");

        if (host != NULL)
            (void) g_hash_table_replace(hosts, host, qm__walk_get(n, "value"));
    }
    *ret_hosts = g_steal_pointer(&hosts);
    return true;
}

bool
qm__cluster_get_told(const char *name, int64_t deadline, GHashTable **ret_hosts,
                     GError **error)
{
    const char *argv[] = {"attrd_updater",
                          "--output-as=xml",
                          "--query",
                          "--all",
                          "--name",
                          name,
                          NULL};
    g_autofree char *out = NULL;

    qm__read_cache_renew();
    if ((out = qm__read_cache_get(name)) == NULL) {
        if (!run_tool(argv, "query the nodes' attributes", deadline, &out,
                      error))
            return false;
        if (out == NULL)
            out = g_strdup("<none/>");
        qm__read_cache_put(name, out, (GBoxedCopyFunc) g_strdup, g_free);
    }
    return qm__attribute_hosts(out, ret_hosts, error);
}

/* --- boot --- */

bool
qm__attribute_boots(int64_t deadline, GHashTable **ret_boots, GError **error)
{
    return qm__cluster_get_told(QM_ATTRIBUTE_BOOT, deadline, ret_boots, error);
}

char *
qm__boot_value(const uint8_t *boot)
{
    GString *text = g_string_new(NULL);

    for (int i = 0; i < QM_UUID_LEN; i++)
        g_string_append_printf(text, "%02x", boot[i]);
    g_string_append_printf(text, "@%" PRId64, g_get_real_time());
    return g_string_free(text, FALSE);
}

bool
qm__boot_value_parse(const char *value, uint8_t *ret_boot, int64_t *ret_time_us)
{
    uint8_t boot[QM_UUID_LEN];
    int64_t time_us;

    for (int i = 0; i < QM_UUID_LEN; i++) {
        int high = g_ascii_xdigit_value(value[0]);
        int low = high < 0 ? -1 : g_ascii_xdigit_value(value[1]);

        if (low < 0)
            return false;
        boot[i] = (uint8_t) (high << 4 | low);
        value += 2;
    }
    if (*value != '@' ||
        !g_ascii_string_to_signed(value + 1, 10, 1, INT64_MAX, &time_us, NULL))
        return false;
    memcpy(ret_boot, boot, sizeof boot);
    *ret_time_us = time_us;
    return true;
}

bool
qm__attribute_boot(const char *node, int64_t deadline, bool *ret_known,
                   uint8_t *ret_boot, GError **error)
{
    g_autofree char *value = NULL;
    int64_t time_us;

    if (!qm__attribute_query(QM_ATTRIBUTE_BOOT, node, deadline, &value, error))
        return false;
    *ret_known =
        value != NULL && qm__boot_value_parse(value, ret_boot, &time_us);
    return true;
}

bool
qm__attribute_boot_has_ended(const qm_cib *nodes, const char *node,
                             const uint8_t *boot)
{
    const char *ended = qm__cib_permanent(nodes, node, ATTRIBUTE_ENDED);

    return ended != NULL && strstr(ended, QM_UUID_TEXT(boot)) != NULL;
}

static bool
publish_ended_boots(const qm_cib *cib, const qm_node *self, int64_t deadline,
                    GError **error)
{
    g_autofree char *ended = qm__identity_ended_boots(self->boot);

    return ended == NULL ||
           qm__same(qm__cib_permanent(cib, self->name, ATTRIBUTE_ENDED),
                    ended) ||
           qm__node_set_attribute(self->name, ATTRIBUTE_ENDED, ended, deadline,
                                  error);
}

/* Only a reporter sees a node leave cleanly, which ends its sbd.  quickmigd's
 * resource starts one the same way. */
static void
start_reporter(const qm_cib *cib, int64_t deadline)
{
    static const char *const argv[] = {QM_SBINDIR "/quickmigd", "--spread",
                                       NULL};

    QM_EACH (r, cib->primitives)
        if (r->daemon)
            return;
    if (qm__sbd_runs() && !qm__reporter_runs())
        (void) qm__tool_check(argv, NULL, "start the reporter", deadline,
                              NULL); /* the other nodes have one, too */
}

/* Once a boot: every update costs a run of the scheduler.  The key comes first;
 * see node-keys.c. */
bool
qm__cluster_publish_boot(qm_cluster *c, int64_t deadline, GError **error)
{
    const qm_node *self = qm__cluster_self(c);
    g_autofree char *value = qm__boot_value(self->boot);
    const char *argv[] = {"attrd_updater", "--name", QM_ATTRIBUTE_BOOT,
                          "--update",      value,    NULL};
    g_autoptr(qm_cib) cib = NULL;
    uint8_t boot[QM_UUID_LEN];
    bool known;

    if (!qm__attribute_boot(self->name, deadline, &known, boot, error))
        return false;
    if (known && memcmp(boot, self->boot, sizeof boot) == 0) {
        (void) qm__node_key_refresh(self->name, false, deadline,
                                    NULL); /* the next probe or start does it */
        return true;
    }
    if (!qm__node_key_refresh(self->name, true, deadline, error) ||
        !qm__cib_load_without_vms(deadline, &cib, error) ||
        !qm__watchdog_publish(cib, self->name, deadline, error) ||
        !publish_ended_boots(cib, self, deadline, error) ||
        (qm__doubt_of(cib, self->name).flaw != QM_WATCHDOG_SOUND &&
         !qm__doubt_publish(self->name, (qm_doubt){0}, deadline, error)) ||
        !run_tool(argv, "publish this node's boot ID", deadline, NULL, error))
        return false;
    start_reporter(cib, deadline);
    return true;
}

/* --- released --- */

static char *
released_name(const uint8_t *vm_uuid)
{
    return g_strconcat(ATTRIBUTE_RELEASED, QM_UUID_TEXT(vm_uuid), NULL);
}

bool
qm__cluster_publish_released(qm_cluster *c, const uint8_t *vm_uuid,
                             uint64_t generation, int64_t deadline,
                             GError **error)
{
    g_autofree char *name = released_name(vm_uuid);
    g_autofree char *value = g_strdup_printf("%" PRIu64, generation);

    return qm__node_set_attribute(qm__cluster_self(c)->name, name, value,
                                  deadline, error);
}

uint64_t
qm__attribute_released(const qm_cib *nodes, const char *node,
                       const uint8_t *vm_uuid)
{
    g_autofree char *name = released_name(vm_uuid);
    const char *value = qm__cib_permanent(nodes, node, name);
    uint64_t generation;

    return value != NULL && g_ascii_string_to_unsigned(value, 10, 1, UINT64_MAX,
                                                       &generation, NULL)
               ? generation
               : 0;
}

/* --- mode of a move --- */

bool
qm__cluster_set_mode(const char *resource, const char *node, const char *mode,
                     int64_t deadline, GError **error)
{
    g_autofree char *name = g_strconcat(ATTRIBUTE_MODE, resource, NULL);
    const char *argv[] = {"attrd_updater",
                          "--private",
                          "--node",
                          node,
                          "--name",
                          name,
                          mode != NULL ? "--update" : "--delete",
                          mode,
                          NULL};

    return run_tool(argv, "publish the migration mode", deadline, NULL, error);
}

/* attrd_updater rejects other characters, and Pacemaker 2.1.5 cannot store
 * them.  No quote or backslash is added, so JSON stays valid.  NULL for NULL.
 */
char *
qm__attribute_text(const char *value)
{
    g_autofree char *valid = NULL;
    GString *out;

    if (value == NULL)
        return NULL;
    valid = g_utf8_make_valid(value, -1);
    out = g_string_new(NULL);
    for (const char *p = valid; *p != '\0'; p = g_utf8_next_char(p)) {
        g_autofree char *one = g_utf8_substring(p, 0, 1);
        g_autofree char *ascii = g_str_to_ascii(one, "C");

        if (!g_str_is_ascii(one))
            g_strdelimit(ascii, "\"\\", '\'');
        g_string_append(out, ascii);
    }
    return g_string_free(out, FALSE);
}

bool
qm__cluster_tell(const char *name, const char *value, int64_t deadline,
                 GError **error)
{
    g_autofree char *ascii = qm__attribute_text(value);
    const char *argv[] = {"attrd_updater",
                          "--name",
                          name,
                          value != NULL ? "--update" : "--delete",
                          ascii,
                          NULL};

    return run_tool(argv, "set a node attribute", deadline, NULL, error);
}

bool
qm__node_end_transient_standby(const char *node, int64_t deadline,
                               GError **error)
{
    const char *argv[] = {"attrd_updater", "--node",   node, "--name",
                          "standby",       "--delete", NULL};

    return run_tool(argv, "delete a node attribute", deadline, NULL, error);
}

bool
qm__cluster_tell_private(const char *name, const char *value, int64_t deadline,
                         GError **error)
{
    g_autofree char *ascii = qm__attribute_text(value);
    const char *argv[] = {"attrd_updater", "--private", "--name", name,
                          "--update",      ascii,       NULL};

    return run_tool(argv, "set a node attribute", deadline, NULL, error);
}

char *
qm__attribute_pattern(const char *prefix, GStrv names)
{
    g_autofree char *all = g_strjoinv("\n", names);
    g_autofree char *escaped = g_regex_escape_string(all, -1);

    g_strdelimit(escaped, "\n", '|');
    return g_strdup_printf("^%s(%s)$", prefix, escaped);
}

/* attrd_updater changes one at a time. */
bool
qm__cluster_change(const char *node, const char *prefix, GStrv names,
                   const char *value, int64_t deadline, GError **error)
{
    g_autofree char *pattern = qm__attribute_pattern(prefix, names);
    const char *argv[] = {
        "crm_attribute", "--lifetime", "reboot",   "--node", node,
        "--pattern",     pattern,      "--update", value,    NULL};

    return run_tool(argv, "change node attributes", deadline, NULL, error);
}

static bool
set_private(const char *node, const char *name, const char *value,
            int64_t deadline, GError **error)
{
    const char *argv[] = {
        "attrd_updater", "--private", "--node", node, "--name", name,
        "--update",      value,       NULL};

    return run_tool(argv, "set a node attribute", deadline, NULL, error);
}

bool
qm__cluster_share(qm_cluster *c, const char *name, const char *value,
                  bool outlive_node, int64_t deadline, GError **error)
{
    const char *self = qm__cluster_self(c)->name;
    g_autoptr(GHashTable) boots = NULL;
    GHashTableIter nodes;
    void *node, *boot;

    if (!set_private(self, name, value, deadline, error))
        return false;
    if (!outlive_node)
        return true;
    if (!qm__attribute_boots(deadline, &boots, error))
        return false;
    g_hash_table_iter_init(&nodes, boots);
    for (int left = 2;
         left > 0 && g_hash_table_iter_next(&nodes, &node, &boot);) {
        if (strcmp(node, self) == 0 || boot == NULL || *(char *) boot == '\0')
            continue;
        if (!set_private(node, name, value, deadline, error))
            return false;
        left--;
    }
    return true;
}

bool
qm__cluster_get_mode(const char *resource, int64_t deadline, char **ret_mode,
                     GError **error)
{
    g_autofree char *name = g_strconcat(ATTRIBUTE_MODE, resource, NULL);

    return qm__attribute_query(name, NULL, deadline, ret_mode, error);
}

/* --- failures --- */

bool
qm__cluster_tell_failure(const char *resource, const char *reason,
                         int64_t deadline, GError **error)
{
    g_autofree char *name = g_strconcat(ATTRIBUTE_FAILURE, resource, NULL);
    g_autofree char *value =
        g_strdelimit(qm__attribute_text(reason), "\"\n", '\'');
    const char *argv[] = {"attrd_updater", "--private", "--name", name,
                          "--update",      value,       NULL};

    return run_tool(argv, "report why an action failed", deadline, NULL, error);
}

bool
qm__cluster_get_failures(const char *resource, int64_t deadline,
                         GHashTable **ret_reasons, GError **error)
{
    g_autofree char *name = g_strconcat(ATTRIBUTE_FAILURE, resource, NULL);

    return qm__cluster_get_told(name, deadline, ret_reasons, error);
}

/* --- secrets --- */

bool
qm__cluster_tell_secret(const char *secret, const char *mark, int64_t deadline,
                        GError **error)
{
    g_autofree char *name = g_strconcat(ATTRIBUTE_SECRET, secret, NULL);
    const char *argv[] = {"attrd_updater", "--private", "--name", name,
                          "--update",      mark,        NULL};

    return run_tool(argv, "publish whether this node has image_secret",
                    deadline, NULL, error);
}

bool
qm__cluster_get_secret(const char *secret, const char *node, int64_t deadline,
                       char **ret_mark, GError **error)
{
    g_autofree char *name = g_strconcat(ATTRIBUTE_SECRET, secret, NULL);

    return qm__attribute_query(name, node, deadline, ret_mark, error);
}

/* --- shutdown --- */

bool
qm__cluster_shutting_down(qm_cluster *c, int64_t deadline,
                          bool *ret_shutting_down, GError **error)
{
    g_autofree char *value = NULL;

    if (!qm__attribute_query(ATTRIBUTE_SHUTDOWN, qm__cluster_self(c)->name,
                             deadline, &value, error))
        return false;
    *ret_shutting_down = value != NULL && strcmp(value, "0") != 0;
    return true;
}

bool
qm__node_may_be_leaving(int64_t deadline)
{
    g_autoptr(qm_cluster) cluster = NULL;
    bool leaving;

    return !qm__cluster_open(deadline, &cluster, NULL) ||
           !qm__cluster_shutting_down(cluster, deadline, &leaving, NULL) ||
           leaving;
}
