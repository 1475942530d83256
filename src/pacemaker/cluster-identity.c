/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Recognizes this host in a record that has its former node name or node ID.
 * Names and IDs can be changed and given to other hosts, so only the boot ID
 * counts as evidence.
 *
 * /var/lib/quickmig/boots lists this host's latest boot IDs, one per line.
 */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include "base/each.h"
#include "base/runtime.h"
#include "base/uuid-text.h"
#include "internal.h"

#define BOOTS_KEPT      32
#define BOOTS_PUBLISHED 3

static char *
boots_path(void)
{
    return g_build_filename(qm__state_dir(), "boots", NULL);
}

static bool
is_listed(const char *boots, const uint8_t *boot)
{
    return strstr(boots, QM_UUID_TEXT(boot)) != NULL;
}

/* Returns the list, which includes @boot. */
static char *
record_boot(const uint8_t *boot)
{
    g_autofree char *path = boots_path(), *before = NULL;
    char text[UUID_STR_LEN], *boots;

    if (g_file_get_contents(path, &before, NULL, NULL) &&
        is_listed(before, boot))
        return g_steal_pointer(&before);
    uuid_unparse_lower(boot, text);
    boots = g_strdup_printf("%s\n%.*s", text, (BOOTS_KEPT - 1) * UUID_STR_LEN,
                            before != NULL ? before : "");
    /* Without the file, an administrator has to confirm that this boot ended.
     */
    if (g_mkdir_with_parents(qm__state_dir(), 0700) == 0)
        (void) g_file_set_contents_full(path, boots, -1,
                                        G_FILE_SET_CONTENTS_CONSISTENT |
                                            G_FILE_SET_CONTENTS_DURABLE,
                                        0600, NULL);
    return boots;
}

/* A VM's record can still name one of the last few. */
char *
qm__identity_ended_boots(const uint8_t *boot)
{
    g_autofree char *boots = record_boot(boot);
    g_auto(GStrv) ids = g_strsplit(boots, "\n", -1);
    g_autoptr(GStrvBuilder) ended = g_strv_builder_new();
    g_auto(GStrv) list = NULL;
    unsigned count = 0;

    QM_EACH_STRING (id, ids)
        if (g_uuid_string_is_valid(id) && !is_listed(id, boot) &&
            count++ < BOOTS_PUBLISHED)
            g_strv_builder_add(ended, id);
    list = g_strv_builder_end(ended);
    return count > 0 ? g_strjoinv(" ", list) : NULL;
}

bool
qm__identity_is_former(const qm_node *owner, const qm_node *self,
                       const qm_cib *nodes)
{
    bool this_boot = memcmp(owner->boot, self->boot, QM_UUID_LEN) == 0;
    bool known = false, taken = false;

    QM_EACH (n, nodes->nodes) {
        if (g_ascii_strcasecmp(n->name, self->name) == 0)
            known |= n->id == self->id;
        else
            taken |= n->id == owner->id ||
                     g_ascii_strcasecmp(n->name, owner->name) == 0;
    }
    /* corosync may have the new name before Pacemaker, which still fences by
     * the old one.  A host that was cloned from another node has that node's
     * list of boots, including the one that still runs. */
    return known && (this_boot || !taken);
}

bool
qm__cluster_is_former_self(qm_cluster *c, const qm_node *owner,
                           int64_t deadline, bool *ret_former, GError **error)
{
    const qm_node *self = qm__cluster_self(c);
    g_autofree char *boots = record_boot(self->boot);
    g_autoptr(qm_cib) nodes = NULL;

    if ((owner->id == self->id &&
         g_ascii_strcasecmp(owner->name, self->name) == 0) ||
        !is_listed(boots, owner->boot)) {
        *ret_former = false;
        return true;
    }
    if (!qm__cib_load_nodes(deadline, &nodes, error))
        return false;
    *ret_former = qm__identity_is_former(owner, self, nodes);
    return true;
}
