/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig-pcmk serve: keeps a copy of the CIB current from Pacemaker's diffs,
 * and answers "query" and "select" from it.  A child passes "fencings" on
 * to the fencer.  A request is one message with its words; the reply is one
 * byte with a file that holds the output.  Any failure closes the connection,
 * and the caller asks Pacemaker itself.
 *
 * Invariant: an answer is never older than its request.  The CIB manager is
 * asked for its version each time, and a copy that does not reach exactly that
 * version is read again.
 */
#include "config.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>
#include <glib-unix.h>
#include <libxml/xpath.h>
#include <crm/crm.h>
#include <crm/cib.h>
#include "base/fd-message.h"
#include "client.h"

#define BACKLOG     64
#define REQUEST_MAX 16384 /* bytes */
#define CHILD_S     2     /* its caller has given up by then */

typedef struct {
    gint64 part[3];
} version;

static struct { /* libcib gives its callbacks no data */
    cib_t *cib;
    xmlNode *xml; /* NULL: it has to be read */
    int text;     /* a file with all of it; -1: none yet */
    bool patched; /* since it was read */
    version awaited;
    bool reached; /* that version */
} copy = {.text = -1};

/* --- versions ------------------------------------------------------------ */

/* A part that is missing is -1. */
static version
version_of(const xmlNode *element)
{
    static const char *const names[] = {"admin_epoch", "epoch", "num_updates"};
    version v;

    for (size_t i = 0; i < G_N_ELEMENTS(names); i++) {
        xmlChar *text = xmlGetProp(element, BAD_CAST names[i]);

        v.part[i] =
            text != NULL ? g_ascii_strtoll((char *) text, NULL, 10) : -1;
        xmlFree(text);
    }
    return v;
}

static int
compare(version a, version b)
{
    for (size_t i = 0; i < G_N_ELEMENTS(a.part); i++)
        if (a.part[i] != b.part[i])
            return a.part[i] < b.part[i] ? -1 : 1;
    return 0;
}

/* --- the copy ------------------------------------------------------------ */

static void
forget_text(void)
{
    if (copy.text >= 0)
        (void) close(copy.text);
    copy.text = -1;
}

static void
forget(void)
{
    forget_text();
    g_clear_pointer(&copy.xml, free_xml);
}

/* The first one below @top, by levels; NULL: none within @depth of them. */
static xmlNode *
find(xmlNode *top, const char *name, int depth)
{
    xmlNode *found = NULL;

    for (xmlNode *n = xmlFirstElementChild(top); n != NULL && found == NULL;
         n = xmlNextElementSibling(n))
        if (xmlStrEqual(n->name, BAD_CAST name))
            found = n;
    for (xmlNode *n = xmlFirstElementChild(top);
         n != NULL && found == NULL && depth > 1; n = xmlNextElementSibling(n))
        found = find(n, name, depth - 1);
    return found;
}

/* False: there is a gap, or a notification that is not understood. */
static bool
apply(xmlNode *notification)
{
    xmlChar *result = xmlGetProp(notification, BAD_CAST "cib_rc");
    bool known = result != NULL, rejected = known && result[0] == '-';
    xmlNode *diff = find(notification, "diff", 2);
    xmlNode *source = diff != NULL ? find(diff, "source", 2) : NULL;

    xmlFree(result);
    if (rejected)
        return true;
    if (!known || source == NULL)
        return false;
    if (!copy.patched && compare(version_of(source), version_of(copy.xml)) < 0)
        return true; /* it was sent before the copy was read */
    forget_text();
    copy.patched = true;
    return compare(version_of(source), version_of(copy.xml)) == 0 &&
           xml_apply_patchset(copy.xml, diff, TRUE) == pcmk_ok;
}

static void
on_change(const char *event, xmlNode *notification)
{
    if (copy.xml != NULL && !apply(notification))
        forget();
    copy.reached |=
        copy.xml != NULL && compare(version_of(copy.xml), copy.awaited) == 0;
}

static bool
catch_up(void)
{
    xmlNode *root = NULL;
    int rc = copy.cib->cmds->query(copy.cib, "/cib", &root,
                                   cib_sync_call | cib_xpath | cib_no_children);
    bool known = rc == pcmk_ok && root != NULL;

    if (known)
        copy.awaited = version_of(root);
    g_clear_pointer(&root, free_xml);
    if (!known)
        return false;
    copy.reached = compare(version_of(copy.xml), copy.awaited) == 0;
    while (!copy.reached && copy.xml != NULL &&
           g_main_context_iteration(NULL, FALSE))
        ;
    return copy.reached && copy.xml != NULL;
}

static bool
make_current(void)
{
    if (copy.xml != NULL && catch_up())
        return true;
    forget();
    copy.patched = false;
    if (copy.cib->cmds->query(copy.cib, NULL, &copy.xml, cib_sync_call) !=
            pcmk_ok ||
        copy.xml == NULL || xmlDocGetRootElement(copy.xml->doc) != copy.xml)
        forget();
    return copy.xml != NULL;
}

/* --- answers ------------------------------------------------------------- */

static bool
print_matches(xmlOutputBuffer *out, const char *xpath, bool children)
{
    xmlXPathContext *context = xmlXPathNewContext(copy.xml->doc);
    xmlXPathObject *found =
        context != NULL ? xmlXPathEval(BAD_CAST xpath, context) : NULL;
    const xmlNodeSet *set = found != NULL ? found->nodesetval : NULL;
    bool ok = found != NULL;

    for (int i = 0; set != NULL && i < set->nodeNr && ok; i++) {
        xmlNode *match = set->nodeTab[i];
        xmlNode *alone = children ? NULL : xmlCopyNode(match, 2);

        ok = children || alone != NULL;
        if (ok)
            xmlNodeDumpOutput(out, match->doc, children ? match : alone, 0, 1,
                              NULL);
        xmlFreeNode(alone);
    }
    xmlXPathFreeObject(found);
    xmlXPathFreeContext(context);
    return ok;
}

/* Returns a file, or -1.  @whole NULL: all of the CIB. */
static int
print(const char *whole, const char *childless)
{
    int fd = memfd_create("cib", MFD_CLOEXEC);
    xmlOutputBuffer *out = fd >= 0 ? xmlOutputBufferCreateFd(fd, NULL) : NULL;
    bool ok = out != NULL;

    if (ok && whole == NULL)
        xmlNodeDumpOutput(out, copy.xml->doc, copy.xml, 0, 1, NULL);
    else if (ok)
        ok = xmlOutputBufferWriteString(out, "<cib>") >= 0 &&
             print_matches(out, whole, true) &&
             print_matches(out, childless, false) &&
             xmlOutputBufferWriteString(out, "</cib>") >= 0;
    if (out != NULL && xmlOutputBufferClose(out) >= 0 && ok)
        return fd;
    if (fd >= 0)
        (void) close(fd);
    return -1;
}

static void
reply(int connection, int file)
{
    char byte = copy.patched; /* tests check that */

    if (file >= 0) /* if this fails, the caller has given up */
        (void) qm__fds_send(connection, &byte, 1, &file, 1);
}

/* The fencer may hang.  The child does not use its parent's connections. */
static void
ask_fencer(int connection, char **args)
{
    int file;

    if (fork() != 0)
        return;
    (void) alarm(CHILD_S);
    file = memfd_create("answer", MFD_CLOEXEC);
    if (file >= 0 && dup2(file, STDOUT_FILENO) >= 0 &&
        client_fencings(args) == pcmk_rc_ok && fflush(stdout) == 0)
        reply(connection, file);
    _exit(CRM_EX_OK);
}

static void
answer(int connection, char **words)
{
    guint count = g_strv_length(words);

    if (count == 1 && strcmp(words[0], "query") == 0 && make_current()) {
        if (copy.text < 0)
            copy.text = print(NULL, NULL);
        reply(connection, copy.text);
    } else if (count == 3 && strcmp(words[0], "select") == 0 &&
               make_current()) {
        int file = print(words[1], words[2]);

        reply(connection, file);
        if (file >= 0)
            (void) close(file);
    } else if (count == 1 && strcmp(words[0], "fencings") == 0) {
        ask_fencer(connection, words + 1);
    }
}

/* --- the socket ---------------------------------------------------------- */

static GQueue requests; /* connections that have one */

/* Not answered here: that dispatches the main context again. */
static gboolean
on_request(gint connection, GIOCondition condition, gpointer unused)
{
    if ((condition & G_IO_HUP) != 0)
        (void) close(connection);
    else
        g_queue_push_tail(&requests, GINT_TO_POINTER(connection));
    return G_SOURCE_REMOVE;
}

static gboolean
on_connection(gint listener, GIOCondition condition, gpointer unused)
{
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    if (fd >= 0)
        (void) g_unix_fd_add(fd, G_IO_IN | G_IO_HUP, on_request, NULL);
    else if (errno == EMFILE || errno == ENFILE)
        _exit(CRM_EX_OSERR); /* instead of spinning; quickmigd restarts it */
    return G_SOURCE_CONTINUE;
}

static void
attend(int connection)
{
    char text[REQUEST_MAX];
    ssize_t n = recv(connection, text, sizeof text, MSG_TRUNC);
    g_auto(GStrv) words = NULL;

    if (n > 0 && n < REQUEST_MAX) {
        text[n] = '\0';
        words = g_strsplit(text, "\n", -1);
        answer(connection, words);
    }
    (void) close(connection);
}

/* Returns an errno. */
static int
start_listening(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd;

    if (g_strlcpy(address.sun_path, path, sizeof address.sun_path) >=
        sizeof address.sun_path)
        return ENAMETOOLONG;
    fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    (void) unlink(path); /* of one that has ended */
    if (fd < 0 || bind(fd, (struct sockaddr *) &address, sizeof address) < 0 ||
        listen(fd, BACKLOG) < 0)
        return errno;
    (void) g_unix_fd_add(fd, G_IO_IN, on_connection, NULL);
    return 0;
}

static void
on_disconnect(gpointer unused)
{
    _exit(CRM_EX_DISCONNECT); /* quickmigd starts another one */
}

int
client_serve(char **args)
{
    int rc;

    (void) umask(077);               /* the libraries have changed it */
    (void) signal(SIGCHLD, SIG_IGN); /* nobody waits for its children */
    copy.cib = cib_new();
    if (copy.cib == NULL)
        return ENOMEM;
    rc = copy.cib->cmds->signon(copy.cib, "quickmig", cib_command);
    if (rc == pcmk_ok)
        rc = copy.cib->cmds->set_connection_dnotify(copy.cib, on_disconnect);
    if (rc == pcmk_ok)
        rc = copy.cib->cmds->add_notify_callback(copy.cib, "cib_diff_notify",
                                                 on_change);
    rc = rc == pcmk_ok ? start_listening(args[0]) : pcmk_legacy2rc(rc);
    while (rc == pcmk_rc_ok) {
        (void) g_main_context_iteration(NULL, TRUE);
        while (!g_queue_is_empty(&requests))
            attend(GPOINTER_TO_INT(g_queue_pop_head(&requests)));
    }
    return rc;
}
