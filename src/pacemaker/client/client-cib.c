/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig-pcmk's requests to the CIB manager, through libcib.  As in
 * Pacemaker's tools, the caller's ACLs apply, and CIB_file and CIB_shadow
 * select a file instead.
 */
#include "config.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <libxml/parser.h>
#include <crm/crm.h>
#include <crm/cib.h>
#include <crm/cib/util.h>
#include "client.h"

/* Returns a legacy return code, as libcib does. */
typedef int (*cib_request)(cib_t *cib, char **args);

/* Since Pacemaker 2.1.7, a change of the nodes or the status starts a DC
 * election that rewrites all resource history, unless the client's name is that
 * of the tool for such changes.  Access control goes by the user, not by this
 * name. */
#define OWN_NAME        "quickmig"
#define ATTRIBUTES_TOOL "crm_attribute"
#define HISTORY_TOOL    "crm_resource"

static int
with_cib(const char *name, cib_request request, char **args)
{
    cib_t *cib = cib_new();
    int rc, written;

    if (cib == NULL)
        return ENOMEM;
    rc = cib->cmds->signon(cib, name, cib_command);
    if (rc != pcmk_ok)
        return pcmk_legacy2rc(rc);
    rc = request(cib, args);
    written = cib->cmds->signoff(cib); /* a CIB_file is written now */
    return pcmk_legacy2rc(rc != pcmk_ok ? rc : written);
}

static int
query(cib_t *cib, char **args)
{
    xmlNode *xml = NULL;
    xmlOutputBuffer *out;
    int rc = cib->cmds->query(cib, args[0], &xml, cib_sync_call);

    if (rc != pcmk_ok)
        return rc;
    if (xml == NULL)
        return -ENODATA;
    out = xmlOutputBufferCreateFile(stdout, NULL);
    if (out == NULL)
        return -ENOMEM;
    xmlNodeDumpOutput(out, xml->doc, xml, 0, 1, NULL);
    return xmlOutputBufferClose(out) < 0 ? -EIO : pcmk_ok;
}

static int
modify(cib_t *cib, char **args)
{
    xmlDoc *doc = xmlReadFd(STDIN_FILENO, NULL, NULL,
                            XML_PARSE_NONET | XML_PARSE_NOBLANKS);

    if (doc == NULL)
        return -EBADMSG;
    return cib->cmds->modify(cib, "configuration", xmlDocGetRootElement(doc),
                             cib_sync_call | cib_can_create);
}

static int
delete_first(cib_t *cib, char **args)
{
    int rc = cib->cmds->remove(cib, args[0], NULL, cib_sync_call | cib_xpath);

    return rc == -ENXIO ? pcmk_ok : rc;
}

static int
node_attribute(cib_t *cib, char **args)
{
    const char *node = args[0], *name = args[2], *value = args[3];
    const char *set = strcmp(args[1], "utilization") == 0 ? args[1] : NULL;
    char *id = NULL;
    int remote = 0;
    int rc = query_node_uuid(cib, node, &id, &remote);

    if (rc != pcmk_ok) {
        fprintf(stderr, "node %s is not in the CIB: ", node);
        return rc;
    }
    if (value != NULL)
        return update_attr_delegate(cib, cib_sync_call, "nodes", id, set, NULL,
                                    NULL, name, value, FALSE, NULL,
                                    remote ? "remote" : NULL);
    rc = delete_attr_delegate(cib, cib_sync_call, "nodes", id, set, NULL, NULL,
                              name, NULL, FALSE, NULL);
    return rc == -ENXIO ? pcmk_ok : rc;
}

int
client_query(char **args)
{
    return with_cib(OWN_NAME, query, args);
}

int
client_modify(char **args)
{
    return with_cib(OWN_NAME, modify, args);
}

int
client_delete(char **args)
{
    bool history = g_str_has_prefix(args[0], "/cib/status/");

    return with_cib(history ? HISTORY_TOOL : OWN_NAME, delete_first, args);
}

int
client_node_attribute(char **args)
{
    return with_cib(ATTRIBUTES_TOOL, node_attribute, args);
}
