/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Simulates a migration: crm_simulate runs on a copy of the CIB with the move's
 * constraint.  So constraints, scores and capacities apply, and the effects on
 * other resources are visible.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "internal.h"
#include "preview.h"
#include "base/xml-walk.h"

/* "Migrate web ( n1 -> n2 )", as people know it from crm_simulate.  Of
 * promotable clones the roles are left out. */
static char *
in_words(const xmlNode *action)
{
    g_autofree char *what = qm__walk_get(action, "action");
    g_autofree char *resource = qm__walk_get(action, "resource");
    g_autofree char *node = qm__walk_get(action, "node");
    g_autofree char *source = qm__walk_get(action, "source");
    g_autofree char *dest = qm__walk_get(action, "dest");
    g_autofree char *reason = qm__walk_get(action, "reason");
    const char *from = source != NULL ? source : node;
    GString *text = g_string_new(what != NULL ? what : "?");

    text->str[0] = g_ascii_toupper(text->str[0]);
    g_string_append_printf(
        text, " %s ( %s%s%s )", resource, from != NULL ? from : "",
        from != NULL && dest != NULL ? " -> " : "", dest != NULL ? dest : "");
    if (reason != NULL)
        g_string_append_printf(text, " due to %s", reason);
    if (qm__walk_has(action, "blocked", "true"))
        g_string_append(text, reason != NULL ? " (blocked)" : " blocked");
    return g_string_free(text, FALSE);
}

/* "Fence (reboot) n3 'peer is no longer part of the cluster'" */
static char *
of_a_node(const xmlNode *action)
{
    g_autofree char *task = qm__walk_get(action, "task");
    g_autofree char *node = qm__walk_get(action, "node");
    g_autofree char *reason = qm__walk_get(action, "reason");

    return g_strdup_printf("%s %s '%s'", task, node,
                           reason != NULL ? reason : "");
}

bool
qm__preview_parse(const char *xml, const char *resource, const char *node,
                  qm_preview *ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    const xmlNode *actions;

    if (!qm__walk_parse(xml, "what would follow, as printed by crm_simulate",
                        &doc, error))
        return false;
    *ret = (qm_preview){.others = g_ptr_array_new_with_free_func(g_free)};
    actions = qm__walk_child(xmlDocGetRootElement(doc), "actions");
    for (const xmlNode *n = actions != NULL ? actions->children : NULL;
         n != NULL; n = n->next) {
        if (qm__walk_is(n, "node_action"))
            g_ptr_array_add(ret->others, of_a_node(n));
        if (!qm__walk_is(n, "rsc_action"))
            continue;
        if (!qm__walk_has(n, "resource", resource)) {
            g_ptr_array_add(ret->others, in_words(n));
            continue;
        }
        ret->arrives = qm__walk_has(n, "action", "migrate") &&
                       qm__walk_has(n, "dest", node);
        ret->leaves = (qm__walk_has(n, "action", "migrate") ||
                       qm__walk_has(n, "action", "move")) &&
                      qm__walk_has(n, "source", node);
        ret->restarts =
            qm__walk_has(n, "action", "move") && qm__walk_has(n, "dest", node);
        g_free(ret->own);
        ret->own = in_words(n);
    }
    return true;
}

static bool
run(const char *const *argv, int64_t deadline, char **ret_out, GError **error)
{
    g_autofree char *err = NULL;
    int code;

    if (!qm__tool_run(argv, NULL, deadline, &code, ret_out, &err, error))
        return false;
    if (code == 0)
        return true;
    g_set_error(error, QM_ERROR, QM_ERROR_IO, "%s: %s (exit %d)", argv[2],
                g_strstrip(err), code);
    return false;
}

/* @file: the CIB's copy.  @what: an option of crm_resource. */
static bool
simulate(const char *file, const char *what, const char *resource,
         const char *node, int64_t deadline, char **ret_text, GError **error)
{
    g_autofree char *cib = g_strconcat("CIB_file=", file, NULL);
    const char *change[] = {"env",        cib,      "crm_resource",
                            "--resource", resource, what,
                            "--node",     node,     NULL};
    const char *ask[] = {"env", cib,          "crm_simulate",    "--xml-file",
                         file,  "--simulate", "--output-as=xml", NULL};

    return run(change, deadline, NULL, error) &&
           run(ask, deadline, ret_text, error);
}

static bool
preview(const char *what, const char *resource, const char *node,
        int64_t deadline, qm_preview *ret, GError **error)
{
    g_autofree char *xml = NULL, *file = NULL, *text = NULL;
    int fd;
    bool ok;

    if (!qm__cib_query(deadline, &xml, error))
        return false;
    fd = g_file_open_tmp("quickmig-XXXXXX.xml", &file, error);
    if (fd < 0)
        return false;
    (void) close(fd);
    ok = g_file_set_contents_full(file, xml, -1, G_FILE_SET_CONTENTS_NONE, 0600,
                                  error) &&
         simulate(file, what, resource, node, deadline, &text, error);
    (void) unlink(file);
    return ok && qm__preview_parse(text, resource, node, ret, error);
}

bool
qm__preview_move(const char *resource, const char *node, int64_t deadline,
                 qm_preview *ret, GError **error)
{
    return preview("--move", resource, node, deadline, ret, error);
}

bool
qm__preview_release(const char *resource, const char *node, int64_t deadline,
                    qm_preview *ret, GError **error)
{
    return preview("--clear", resource, node, deadline, ret, error);
}

void
qm__preview_clear(qm_preview *preview)
{
    g_clear_pointer(&preview->own, g_free);
    g_clear_pointer(&preview->others, g_ptr_array_unref);
}
