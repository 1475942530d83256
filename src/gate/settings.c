/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reading the configuration.  A member that is missing, of the wrong type or
 * out of range ends the start: nothing is guessed, except what has a default.
 */
#include "config.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>
#include <json-glib/json-glib.h>
#include <uuid/uuid.h>
#include "base/fail.h"
#include "base/fd.h"
#include "base/runtime.h"
#include "base/secret.h"
#include "storage/iscsi/ways.h"
#include "engine/access/iscsi/gate-client.h"
#include "settings.h"

#define INPUT_MAX         (64 * 1024) /* bytes */
#define RECONNECT_DEFAULT 120         /* s */

typedef struct {
    JsonObject *object;
    GError **error;
    bool ok; /* no member was bad so far */
} reader;

/* --- secrets ------------------------------------------------------------- */

/* Where the text of member @name begins in @json; NULL: it has none. */
static char *
find_text(char *json, const char *name)
{
    g_autofree char *key = g_strdup_printf("\"%s\"", name);

    for (char *at = strstr(json, key); at != NULL; at = strstr(at + 1, key)) {
        char *p = at + strlen(key);

        p += strspn(p, " \t\r\n");
        if (*p != ':')
            continue; /* a value */
        p += 1 + strspn(p + 1, " \t\r\n");
        return *p == '"' ? p + 1 : NULL;
    }
    return NULL;
}

/* json-glib makes several copies of a text and wipes none.  So a secret is
 * taken out of @json before, and something of its length left in its place.
 * NULL: none, or one with escapes that only the parser can read. */
static char *
take_secret(char *json, const char *name)
{
    char *from = find_text(json, name), *to = from, *secret, *out;

    while (to != NULL && *to != '"') {
        if (*to == '\\' && strchr("\"\\/n", *++to) == NULL)
            return NULL;
        if (*to++ == '\0')
            return NULL;
    }
    if (from == NULL)
        return NULL;
    out = secret = g_malloc((size_t) (to - from) + 1);
    for (const char *p = from; p < to; p++) {
        bool escaped = *p == '\\';

        p += escaped;
        *out++ = escaped && *p == 'n' ? '\n' : *p;
    }
    *out = '\0';
    memset(from, 'x', (size_t) (to - from));
    return secret;
}

/* @taken: what take_secret() took; it is used up. */
static void
put_secret(char **member, char *taken)
{
    if (*member != NULL && taken != NULL) {
        g_free(*member); /* what was left in its place */
        *member = taken;
    } else {
        g_clear_pointer(&taken, qm__secret_free);
    }
}

/* --- members ------------------------------------------------------------- */

static void
bad(reader *r, const char *name, const char *what)
{
    if (r->ok)
        g_set_error(r->error, QM_ERROR, QM_ERROR_INVALID,
                    "the gate's configuration: \"%s\" %s", name, what);
    r->ok = false;
}

static JsonNode *
member(reader *r, const char *name, GType type)
{
    JsonNode *n = json_object_get_member(r->object, name);

    if (n == NULL || JSON_NODE_HOLDS_NULL(n))
        return NULL;
    if (!JSON_NODE_HOLDS_VALUE(n) || json_node_get_value_type(n) != type) {
        bad(r, name, "has the wrong type");
        return NULL;
    }
    return n;
}

static char *
text(reader *r, const char *name, bool required)
{
    JsonNode *n = member(r, name, G_TYPE_STRING);

    if (n != NULL && *json_node_get_string(n) != '\0')
        return g_strdup(json_node_get_string(n));
    if (required)
        bad(r, name, "is missing");
    return NULL;
}

static int64_t
number(reader *r, const char *name, int64_t min, int64_t max, int64_t absent)
{
    JsonNode *n = member(r, name, G_TYPE_INT64);
    int64_t v = n != NULL ? json_node_get_int(n) : absent;

    if (v < min || v > max)
        bad(r, name, n != NULL ? "is out of range" : "is missing");
    return v;
}

static bool
boolean(reader *r, const char *name, bool absent)
{
    JsonNode *n = member(r, name, G_TYPE_BOOLEAN);

    return n != NULL ? json_node_get_boolean(n) : absent;
}

static char *
path(reader *r, const char *name, char *absent)
{
    char *p = text(r, name, false);

    if (p == NULL)
        return absent;
    g_free(absent);
    if (!g_path_is_absolute(p))
        bad(r, name, "is not an absolute path");
    return p;
}

static void
read_lun(reader *r, gate_settings *s)
{
    g_autofree char *more = NULL;

    s->url.portal = text(r, "portal", true);
    more = text(r, "portals", false);
    if (more != NULL)
        s->url.more = g_strsplit(more, ",", QM_WAYS_MAX);
    s->url.iqn = text(r, "iqn", true);
    s->url.lun = (int) number(r, "lun", 0, QM_LUN_MAX, -1);
    s->url.user = text(r, "user", false);
    s->secret = text(r, "secret", false);
    s->url.text = g_strdup_printf("iscsi://%s/%s/%d", s->url.portal, s->url.iqn,
                                  s->url.lun);
    if ((s->url.user != NULL) != (s->secret != NULL))
        bad(r, "secret", "and \"user\" belong together");
}

static void
read_paths(reader *r, gate_settings *s)
{
    s->socket = path(r, "socket", qm__gate_socket(s->vm_uuid, s->disk));
    s->vhost = path(r, "vhost", qm__gate_vhost(s->vm_uuid, s->disk));
    s->control = path(r, "control", qm__gate_control(s->vm_uuid, s->disk));
    s->lock = g_strconcat(s->control, ".lock", NULL);
}

static void
read_members(reader *r, gate_settings *s)
{
    g_autofree char *uuid = text(r, "vm_uuid", true);

    if (uuid != NULL && uuid_parse(uuid, s->vm_uuid) != 0)
        bad(r, "vm_uuid", "is not a UUID");
    s->vm_name = text(r, "vm_name", true);
    s->disk = text(r, "disk", true);
    s->read_only = boolean(r, "read_only", false);
    s->vault = text(r, "vault", !s->read_only);
    s->vault_secret = text(r, "vault_secret", false);
    s->initiator = text(r, "initiator", false);
    s->node_id = (uint16_t) number(r, "node_id", 1, UINT16_MAX, 0);
    s->qemu_uid = (uid_t) number(r, "qemu_uid", 0, UINT32_MAX - 1, -1);
    s->qemu_gid = (gid_t) number(r, "qemu_gid", 0, UINT32_MAX - 1, -1);
    s->reconnect_limit_s = (unsigned) number(
        r, "reconnect_limit_s", 1, QM_GATE_NO_LIMIT, RECONNECT_DEFAULT);
    s->check_quorum = boolean(r, "check_quorum", true);
    s->allow_unfenced = boolean(r, "allow_unfenced", false);
    s->serial = text(r, "serial", false);
    s->discard = boolean(r, "discard", false);
    read_lun(r, s);
    if (r->ok)
        read_paths(r, s);
}

static bool
parse(const char *json, size_t length, gate_settings **ret, GError **error)
{
    g_autoptr(JsonParser) parser = json_parser_new();
    g_autoptr(gate_settings) s = g_new0(gate_settings, 1);
    g_autoptr(GError) why = NULL;
    reader r = {.error = error, .ok = true};
    JsonNode *root;

    /* The parser's message may quote the input, and with it a secret. */
    if (!json_parser_load_from_data(parser, json, (gssize) length, &why) ||
        (root = json_parser_get_root(parser)) == NULL ||
        !JSON_NODE_HOLDS_OBJECT(root))
        return qm__fail(error, QM_ERROR_INVALID,
                        "the gate's configuration is not a JSON object");
    r.object = json_node_get_object(root);
    read_members(&r, s);
    if (!r.ok)
        return false;
    *ret = g_steal_pointer(&s);
    return true;
}

bool
gate_settings_parse(const char *json, size_t length, gate_settings **ret,
                    GError **error)
{
    char *copy = g_malloc0(length + 1), *secret, *vault_secret;
    bool ok;

    memcpy(copy, json, length);
    secret = take_secret(copy, "secret");
    vault_secret = take_secret(copy, "vault_secret");
    ok = parse(copy, length, ret, error);
    explicit_bzero(copy, length);
    g_free(copy);
    if (ok) {
        put_secret(&(*ret)->secret, secret);
        put_secret(&(*ret)->vault_secret, vault_secret);
    } else {
        g_clear_pointer(&secret, qm__secret_free);
        g_clear_pointer(&vault_secret, qm__secret_free);
    }
    return ok;
}

bool
gate_settings_read(int fd, gate_settings **ret, GError **error)
{
    g_autofree char *buf = g_malloc(INPUT_MAX);
    ssize_t length = qm__fd_read(fd, buf, INPUT_MAX);
    bool ok;

    if (length < 0)
        ok = qm__fail(error, QM_ERROR_IO,
                      "cannot read the gate's configuration from standard "
                      "input: %s",
                      g_strerror(errno));
    else if (length == INPUT_MAX)
        ok = qm__fail(error, QM_ERROR_INVALID,
                      "the gate's configuration is larger than %d bytes",
                      INPUT_MAX);
    else
        ok = gate_settings_parse(buf, (size_t) length, ret, error);
    explicit_bzero(buf, INPUT_MAX);
    return ok;
}

void
gate_settings_free(gate_settings *s)
{
    if (s == NULL)
        return;
    g_clear_pointer(&s->secret, qm__secret_free);
    g_clear_pointer(&s->vault_secret, qm__secret_free);
    g_free(s->vm_name);
    g_free(s->disk);
    g_free(s->url.text);
    g_free(s->url.portal);
    g_free(s->url.iqn);
    g_free(s->url.user);
    g_strfreev(s->url.more);
    g_free(s->vault);
    g_free(s->initiator);
    g_free(s->serial);
    g_free(s->socket);
    g_free(s->vhost);
    g_free(s->control);
    g_free(s->lock);
    g_free(s);
}
