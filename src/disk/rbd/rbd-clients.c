/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The list of an image's clients is text: a first line with a random number,
 * which makes every write differ from all earlier ones, and then "GENERATION
 * NODE ADDRESS" for each.  QEMU's key can write it, so it is not trusted.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "rbd.h"

#define ATTRIBUTE   "quickmig.clients"
#define CLIENTS_MAX 64

static bool
parse_line(const char *line, qm_rbd_client *ret)
{
    g_auto(GStrv) word = g_strsplit(line, " ", 4); /* more may follow */
    guint64 generation, node;

    if (g_strv_length(word) < 3 ||
        !g_ascii_string_to_unsigned(word[0], 10, 0, UINT64_MAX, &generation,
                                    NULL) ||
        !g_ascii_string_to_unsigned(word[1], 10, 0, UINT32_MAX, &node, NULL) ||
        !g_str_is_ascii(word[2]) || !qm__rbd_is_client(word[2]))
        return false;
    *ret =
        (qm_rbd_client){.generation = generation, .node_id = (uint32_t) node};
    g_strlcpy(ret->address, word[2], sizeof ret->address);
    return true;
}

GArray *
qm__rbd_clients_in(const char *text)
{
    GArray *clients = g_array_new(FALSE, FALSE, sizeof(qm_rbd_client));
    g_auto(GStrv) lines = g_strsplit(text, "\n", -1);
    qm_rbd_client client;

    for (char **line = lines; *line != NULL && clients->len < CLIENTS_MAX;
         line++)
        if (parse_line(*line, &client))
            g_array_append_val(clients, client);
    return clients;
}

char *
qm__rbd_clients_out(const GArray *clients)
{
    g_autofree char *version = g_uuid_string_random();
    GString *text = g_string_new(version);

    QM_EACH_ITEM (const qm_rbd_client, c, clients)
        g_string_append_printf(text, "\n%" PRIu64 " %" PRIu32 " %s",
                               c->generation, c->node_id, c->address);
    return g_string_free(text, FALSE);
}

bool
qm__rbd_clients_read(qm_ceph *image, int64_t deadline, GArray **ret_clients,
                     char **ret_version, GError **error)
{
    if (!qm__ceph_attribute(image, qm__rbd_header(image), ATTRIBUTE, deadline,
                            ret_version, error))
        return false;
    *ret_clients = qm__rbd_clients_in(*ret_version);
    return true;
}

bool
qm__rbd_clients_write(qm_ceph *image, const char *version,
                      const GArray *clients, int64_t deadline, GError **error)
{
    g_autofree char *text = qm__rbd_clients_out(clients);
    const qm_ceph_change how = {.guard = ATTRIBUTE,
                                .expected = version,
                                .name = ATTRIBUTE,
                                .value = text};

    return qm__ceph_change(image, qm__rbd_header(image), &how, deadline, error);
}
