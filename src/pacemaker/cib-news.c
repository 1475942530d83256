/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pacemaker tells its clients each change of the CIB.  Its library needs GLib's
 * default main context for that, and gives the callbacks nothing of their own:
 * so one thread has both, and there is one listener a process.  That thread may
 * hang in Pacemaker; whoever listens does not.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include <crm/crm.h>
#include <crm/cib.h>
#include "backup-failure.h"
#include "base/fd.h"
#include "base/timeouts.h"
#include "cib-news.h"
#include "cluster.h"
#include "internal.h"
#include "pacemaker/edit/draft.h"

#define CHANGED "cib_diff_notify" /* T_CIB_DIFF_NOTIFY */
#define AGAIN   (2 * QM_S)        /* while there is no Pacemaker */

static struct {
    GMutex mutex; /* for the news */
    qm_cib_news news;
    int fd;
    GMainLoop *loop; /* the thread's */
} ear = {.fd = -1};

/* --- what a change says -------------------------------------------------- */

static GHashTable *
acted(qm_cib_news *news)
{
    if (news->acted == NULL)
        news->acted =
            g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    return news->acted;
}

void
qm__cib_news_clear(qm_cib_news *news)
{
    g_clear_pointer(&news->acted, g_hash_table_unref);
    *news = (qm_cib_news){0};
}

/* Recurring ones and probes that have found what was expected. */
static bool
is_routine(const xmlNode *op)
{
    static const char *const codes[] = {"0", "7", "193" /* under way */};

    for (size_t i = 0; i < G_N_ELEMENTS(codes); i++)
        if (qm__walk_has(op, "rc-code", codes[i]))
            return qm__walk_has(op, "operation", "monitor");
    return false;
}

/* "…/lrm_resource[@id='vm1']/…": vm1; NULL: it is not in there. */
static char *
resource_in(const char *path)
{
    static const char before[] = "/lrm_resource[@id='";
    const char *at = strstr(path, before), *end;

    if (at == NULL)
        return NULL;
    at += strlen(before);
    end = strchr(at, '\'');
    return end != NULL ? g_strndup(at, (gsize) (end - at)) : NULL;
}

/* Of an action that is below its resource in the change itself. */
static char *
resource_above(const xmlNode *op)
{
    return op->parent != NULL && qm__walk_is(op->parent, "lrm_resource")
               ? qm__walk_get(op->parent, "id")
               : NULL;
}

static void
read_actions(xmlNode *change, const char *path, qm_cib_news *news)
{
    QM_EACH_ELEMENT (n, change, "lrm_rsc_op") {
        char *id;

        if (is_routine(n))
            continue;
        news->any = true;
        id = resource_above(n);
        if (id == NULL)
            id = resource_in(path);
        if (id != NULL)
            (void) g_hash_table_add(acted(news), id);
    }
}

/* Of a node: has it come, gone, or joined? */
static bool
is_of_membership(xmlNode *change)
{
    static const char *const names[] = {"in_ccm", "crmd", "join", "expected"};

    QM_EACH_ELEMENT (n, change, "change-attr")
        for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
            if (qm__walk_has(n, "name", names[i]))
                return true;
    return false;
}

static bool
brings(const xmlNode *change, const char *element)
{
    return qm__walk_child(change, element) != NULL;
}

/* Was such an attribute added, changed or deleted?  An nvpair's ID ends with
 * its name. */
static bool
touches(xmlNode *change, const char *path, const char *prefix)
{
    g_autofree char *in_id = g_strconcat("-", prefix, NULL);

    if (strstr(path, in_id) != NULL)
        return true;
    QM_EACH_ELEMENT (n, change, "nvpair") {
        g_autofree char *name = qm__walk_get(n, "name");

        if (name != NULL && g_str_has_prefix(name, prefix))
            return true;
    }
    return false;
}

/* Those that quickmig status shows. */
static void
read_attributes(xmlNode *change, const char *path, qm_cib_news *news)
{
    news->any |= touches(change, path, QM_ATTRIBUTE_STORAGE) ||
                 touches(change, path, "quickmig-uplinks") ||
                 touches(change, path, "standby");
    news->readiness |= touches(change, path, "quickmig-rehearsals") ||
                       touches(change, path, "quickmig-reason-");
}

static void
read_status(xmlNode *change, const char *path, qm_cib_news *news)
{
    if (strstr(path, "/transient_attributes") != NULL ||
        brings(change, "transient_attributes")) {
        read_attributes(change, path, news);
        return;
    }
    if (strstr(path, "/lrm") == NULL)
        news->any |= !qm__walk_has(change, "operation", "modify") ||
                     is_of_membership(change);
    else if (qm__walk_has(change, "operation", "delete"))
        news->any = true; /* what was known of a resource is forgotten */
    read_actions(change, path, news);
}

/* Unlike the constraint of a move, others change where a VM can fail over. */
static bool
is_lasting_constraint(const xmlNode *change, const char *path)
{
    const xmlNode *added = xmlFirstElementChild((xmlNode *) change);
    g_autofree char *id = NULL;

    if (!g_str_has_suffix(path, "/constraints"))
        return strstr(path, "[@id='" QM_MOVE_PREFIX) == NULL;
    id = added != NULL ? qm__walk_get(added, "id") : NULL;
    return id != NULL && !g_str_has_prefix(id, QM_MOVE_PREFIX);
}

static void
read_configuration(xmlNode *change, const char *path, qm_cib_news *news)
{
    if (strstr(path, "/constraints") != NULL) {
        news->any |= is_lasting_constraint(change, path);
        return;
    }
    news->any = true;
    news->resources |= strstr(path, "/resources") != NULL &&
                       strstr(path, "/meta_attributes") == NULL &&
                       !brings(change, "meta_attributes");
    news->resources |= touches(change, path, QM_META_BACKUP_FAILED) ||
                       touches(change, path, QM_META_RESTORE_TEST);
}

void
qm__cib_news_read(xmlNode *notification, qm_cib_news *news)
{
    bool found = false;

    QM_EACH_ELEMENT (n, notification, "change") {
        g_autofree char *path = qm__walk_get(n, "path");

        found = true;
        if (path == NULL)
            continue;
        if (g_str_has_prefix(path, "/cib/configuration"))
            read_configuration(n, path, news);
        else if (g_str_has_prefix(path, "/cib/status"))
            read_status(n, path, news);
    }
    if (!found) /* all of it was replaced */
        news->any = news->resources = news->lost = true;
}

/* --- the thread ---------------------------------------------------------- */

static void
on_change(const char *event, xmlNode *message)
{
    bool any;

    g_mutex_lock(&ear.mutex);
    qm__cib_news_read(message, &ear.news);
    any = ear.news.any || ear.news.readiness;
    g_mutex_unlock(&ear.mutex);
    if (any)
        qm__event_set(ear.fd);
}

static void
all_is_new(void)
{
    g_mutex_lock(&ear.mutex);
    ear.news.any = ear.news.resources = ear.news.lost = true;
    g_mutex_unlock(&ear.mutex);
    qm__event_set(ear.fd);
}

static void
on_end(gpointer data)
{
    g_main_loop_quit(ear.loop);
}

static gpointer
listen_on(gpointer data)
{
    ear.loop = g_main_loop_new(NULL, FALSE);
    for (;;) {
        cib_t *cib = cib_new();

        if (cib != NULL &&
            cib->cmds->signon(cib, "quickmig", cib_command) == pcmk_ok) {
            if (cib->cmds->set_connection_dnotify(cib, on_end) == pcmk_ok &&
                cib->cmds->add_notify_callback(cib, CHANGED, on_change) ==
                    pcmk_ok) {
                all_is_new();
                g_main_loop_run(ear.loop);
                all_is_new();
            }
            (void) cib->cmds->signoff(cib); /* deleted next */
        }
        cib_delete(cib);
        g_usleep((gulong) AGAIN);
    }
    return NULL;
}

int
qm__cib_news_listen(GError **error)
{
    g_autoptr(GError) why = NULL;
    GThread *thread;

    ear.fd = qm__event_new();
    thread =
        ear.fd >= 0 ? g_thread_try_new("cib", listen_on, NULL, &why) : NULL;
    if (thread != NULL) {
        g_thread_unref(thread); /* it ends with the process */
        return ear.fd;
    }
    g_set_error(error, QM_ERROR, QM_ERROR_IO,
                "cannot watch the CIB for changes: %s",
                why != NULL ? why->message : g_strerror(errno));
    return -1;
}

void
qm__cib_news_take(qm_cib_news *ret)
{
    qm__event_clear(ear.fd);
    g_mutex_lock(&ear.mutex);
    *ret = ear.news;
    ear.news = (qm_cib_news){0};
    g_mutex_unlock(&ear.mutex);
}
