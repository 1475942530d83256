/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Vault addresses:
 * iscsi://[user@]portal[:port][,portal…]/iqn/lun[?secret=NAME],
 * ceph://[user@][monitor[:port],…]/pool/vault[?secret=NAME], or an absolute
 * directory.  A password has no place in an address: addresses show in process
 * lists, logs and the CIB.
 */
#include "config.h"
#include <string.h>
#include <gio/gio.h>
#include <quickmig/error.h>
#include "fail.h"
#include "url.h"

#define SCHEME     "iscsi://"
#define CEPH       "ceph://"
#define ISCSI_PORT 3260
#define MAX_LENGTH 1024
#define IQN_MAX    223 /* RFC 3720, 3.2.6.1 */
#define PORTALS    16  /* of a target, at most */

void
qm_url_free(qm_url *url)
{
    if (url == NULL)
        return;
    g_free(url->text);
    g_free(url->dir);
    g_free(url->portal);
    g_free(url->iqn);
    g_free(url->user);
    g_free(url->secret);
    g_strfreev(url->more);
    g_free(url);
}

/* What stands before the last '@' may be a password: it is not repeated. */
static bool
bad(const char *text, const char *why, GError **error)
{
    const char *at = strrchr(text, '@');
    g_autofree char *shown = at != NULL ? g_strconcat("…", at, NULL) : NULL;

    return qm__fail(
        error, QM_ERROR_INVALID,
        "vault address \"%s\": %s; expected "
        "iscsi://[user@]host[:port]/iqn/lun, "
        "ceph://[user@]monitor/pool[/vault] or an absolute directory",
        shown != NULL ? shown : text, why);
}

/* RFC 3720, 3.2.6.2: what stands in a name, and what is seen in practice. */
static bool
is_name(const char *text)
{
    for (; *text != '\0'; text++)
        if (!g_ascii_isalnum(*text) && strchr("-.:_", *text) == NULL)
            return false;
    return true;
}

/* Printable, without spaces: what may stand in any part. */
static bool
is_clean(const char *text)
{
    const char *p;

    for (p = text; *p != '\0'; p++)
        if (!g_ascii_isgraph(*p))
            return false;
    return true;
}

static bool
is_number(const char *text, guint64 min, guint64 max, guint64 *ret)
{
    return g_ascii_string_to_unsigned(text, 10, min, max, ret, NULL);
}

/* What stands between brackets. */
static bool
is_v6(const char *text, size_t length)
{
    g_autofree char *address = g_strndup(text, length);

    return strchr(address, ':') != NULL && g_hostname_is_ip_address(address);
}

/* "host", "host:port", "[v6]", "[v6]:port" → with the port, if it has one or
 * @number is not 0. */
static char *
parse_portal(const char *text, guint64 number)
{
    const char *end, *port = NULL;
    g_autofree char *host = NULL;

    if (text[0] == '[') {
        end = strchr(text, ']');
        if (end == NULL || !is_v6(text + 1, end - text - 1))
            return NULL;
        host = g_strndup(text, end + 1 - text);
        if (end[1] == ':')
            port = end + 2;
        else if (end[1] != '\0')
            return NULL;
    } else {
        end = strchr(text, ':');
        if (end != NULL && strchr(end + 1, ':') != NULL)
            return NULL; /* IPv6 needs brackets */
        host = end != NULL ? g_strndup(text, end - text) : g_strdup(text);
        port = end != NULL ? end + 1 : NULL;
        if (host[0] == '\0' || !is_name(host))
            return NULL;
    }
    if (port != NULL && !is_number(port, 1, 65535, &number))
        return NULL;
    return number != 0 ? g_strdup_printf("%s:%u", host, (unsigned) number)
                       : g_steal_pointer(&host);
}

static bool
has_kind(const char *text)
{
    return g_str_has_prefix(text, "iqn.") || g_str_has_prefix(text, "eui.") ||
           g_str_has_prefix(text, "naa.");
}

/* Many targets want the initiator's own name, with its colons, as the user;
 * what else stands behind a colon is a password. */
static bool
is_user(const char *text)
{
    return text[0] != '\0' && strchr(text, '%') == NULL &&
           (strchr(text, ':') == NULL || (has_kind(text) && is_name(text)));
}

/* The first one, and the others behind it. */
static bool
parse_portals(const char *text, guint64 port, qm_url *url)
{
    g_auto(GStrv) part = g_strsplit(text, ",", PORTALS + 1);
    guint n = g_strv_length(part);

    if (n == 0 || n > PORTALS)
        return false;
    for (guint i = 0; i < n; i++) {
        char *portal = parse_portal(part[i], port);

        if (portal == NULL)
            return false;
        g_free(part[i]);
        part[i] = portal;
    }
    url->portal = g_strdup(part[0]);
    url->more = n > 1 ? g_strdupv(part + 1) : NULL;
    return true;
}

/* These names know no capitals (RFC 3722).  One that was typed in them is made
 * small; else it is left to the target, some of which do tell the difference.
 * NULL: it is none. */
static char *
parse_iqn(const char *text)
{
    g_autofree char *small = g_ascii_strdown(text, -1);
    size_t length = strlen(text);

    if (length <= 4 || length > IQN_MAX || !is_name(text) || !has_kind(small))
        return NULL;
    return has_kind(text) ? g_strdup(text) : g_steal_pointer(&small);
}

/* "host/iqn/1/": what stands there for nothing. */
static void
drop_slashes(char *path)
{
    size_t length = strlen(path);

    while (length > 0 && path[length - 1] == '/')
        path[--length] = '\0';
}

/* What follows the @scheme, without options and final slashes. */
static GStrv
split_path(const char *text, const char *scheme)
{
    const char *rest = text + strlen(scheme);
    g_autofree char *path = g_strndup(rest, strcspn(rest, "?"));

    drop_slashes(path);
    return g_strsplit(path, "/", -1);
}

/* @query may be NULL. */
static bool
parse_option(const char *text, const char *query, qm_url *url, GError **error)
{
    if (query == NULL)
        return true;
    if (!g_str_has_prefix(query, "?secret=") || query[8] == '\0' ||
        strpbrk(query + 1, "?&#") != NULL)
        return bad(text, "the only option is ?secret=NAME", error);
    url->secret = g_strdup(query + 8);
    return true;
}

static bool
parse_iscsi(const char *text, qm_url *url, GError **error)
{
    g_auto(GStrv) part = split_path(text, SCHEME);
    char *at;
    guint64 lun;

    if (g_strv_length(part) != 3)
        return bad(text, "host, target name and LUN are needed", error);
    at = strchr(part[0], '@');
    if (at != NULL) {
        *at = '\0';
        if (!is_user(part[0]))
            return bad(text,
                       "give the CHAP user alone; the password belongs in a "
                       "libvirt secret",
                       error);
        url->user = g_strdup(part[0]);
    }
    if (!parse_portals(at != NULL ? at + 1 : part[0], ISCSI_PORT, url))
        return bad(text, "the portal is not host[:port]", error);
    url->iqn = parse_iqn(part[1]);
    if (url->iqn == NULL)
        return bad(text, "the target name is not an iqn., eui. or naa. name",
                   error);
    if (!is_number(part[2], 0, QM_LUN_MAX, &lun))
        return bad(text, "the LUN is not a number from 0 to 16383", error);
    url->lun = (int) lun;
    return parse_option(text, strchr(text, '?'), url, error);
}

static bool
parse_ceph(const char *text, qm_url *url, GError **error)
{
    g_auto(GStrv) part = split_path(text, CEPH);
    guint n = g_strv_length(part);
    char *at = n > 0 ? strchr(part[0], '@') : NULL;
    const char *monitors = at != NULL ? at + 1 : part[0];
    g_autofree char *secret = NULL;

    if (n < 2 || n > 3)
        return bad(text, "monitors and a pool are needed", error);
    for (guint i = 1; i < n; i++)
        if (part[i][0] == '\0' || !is_name(part[i]))
            return bad(
                text,
                "a name has other characters than letters, digits and -.:_",
                error);
    if (at != NULL) {
        url->user = g_strndup(part[0], at - part[0]);
        if (!is_user(url->user) || !is_name(url->user))
            return bad(
                text,
                "give the Ceph user alone; the key belongs in a libvirt secret",
                error);
    }
    if (monitors[0] != '\0' && !parse_portals(monitors, 0, url))
        return bad(text, "a monitor is not host[:port]", error);
    if (!parse_option(text, strchr(text, '?'), url, error))
        return false;
    if (url->user == NULL)
        return url->secret == NULL || bad(text, "a secret needs a user", error);
    /* The default is the usage in Ceph's own documentation. */
    secret = url->secret != NULL
                 ? url->secret
                 : g_strdup_printf("client.%s secret", url->user);
    url->secret = g_strconcat(QM_BINARY_SECRET, secret, NULL);
    return true;
}

/* Without the spaces around it, which come with copying.  A directory may have
 * one at its end. */
static char *
trim(const char *text)
{
    char *copy = g_strdup(text);

    return g_path_is_absolute(text) ? copy : g_strstrip(copy);
}

static char *
plain_ceph(const char *text, const qm_url *url)
{
    g_auto(GStrv) part = split_path(text, CEPH);
    g_autofree char *path = g_strjoinv("/", part);

    return g_strconcat(CEPH, path, strchr(text, '?'), NULL);
}

static char *
plain_iscsi(const char *text, const qm_url *url)
{
    g_autofree char *host =
        g_strndup(text + strlen(SCHEME), strcspn(text + strlen(SCHEME), "/"));

    return g_strdup_printf(SCHEME "%s/%s/%d%s%s", host, url->iqn, url->lun,
                           url->secret != NULL ? "?secret=" : "",
                           url->secret != NULL ? url->secret : "");
}

typedef struct {
    const char *prefix;
    int (*compare)(const char *, const char *, size_t);
    bool (*parse)(const char *text, qm_url *url, GError **error);
    char *(*plain)(const char *text, const qm_url *url);
} scheme;

static const scheme schemes[] = {
    {SCHEME, g_ascii_strncasecmp, parse_iscsi, plain_iscsi},
    {CEPH, strncmp, parse_ceph, plain_ceph},
};

/* NULL: none. */
static const scheme *
scheme_of(const char *text)
{
    for (const scheme *s = schemes; s < schemes + G_N_ELEMENTS(schemes); s++)
        if (s->compare(text, s->prefix, strlen(s->prefix)) == 0)
            return s;
    return NULL;
}

bool
qm_url_parse(const char *text, qm_url **ret_url, GError **error)
{
    g_autoptr(qm_url) url = g_new0(qm_url, 1);
    g_autofree char *inner = NULL;
    const scheme *s;

    if (text == NULL || text[0] == '\0')
        return bad("", "it is empty", error);
    if (strlen(text) > MAX_LENGTH)
        return bad("…", "it is longer than 1024 characters", error);
    url->text = g_strdup(text);
    inner = trim(text);
    s = scheme_of(inner);
    if (s != NULL) {
        if (!is_clean(inner))
            return bad(text, "spaces or control characters in it", error);
        if (!s->parse(inner, url, error))
            return false;
    } else if (g_path_is_absolute(inner)) {
        url->dir = g_canonicalize_filename(inner, "/");
    } else {
        return bad(text, "neither iscsi:// nor an absolute path, nor ceph://",
                   error);
    }
    *ret_url = g_steal_pointer(&url);
    return true;
}

/* By its name alone: it may be missing here. */
bool
qm__url_is_device(const qm_url *url)
{
    return url->dir != NULL && g_str_has_prefix(url->dir, "/dev/") &&
           !g_str_has_prefix(url->dir, "/dev/shm/");
}

GStrv
qm__url_pool_path(const qm_url *url)
{
    g_autofree char *inner = trim(url->text);
    g_auto(GStrv) part = split_path(inner, CEPH);

    return g_strdupv(part + 1);
}

char *
qm__url_plain(const qm_url *url)
{
    g_autofree char *inner = trim(url->text);
    const scheme *s = scheme_of(inner);

    return s != NULL ? s->plain(inner, url) : g_steal_pointer(&inner);
}

const char *
qm__url_secret_name(const qm_url *url)
{
    return url->secret != NULL ? url->secret : url->iqn;
}

bool
qm__url_same_lun(const qm_url *a, const qm_url *b)
{
    return a->iqn != NULL && b->iqn != NULL &&
           g_ascii_strcasecmp(a->iqn, b->iqn) == 0 && a->lun == b->lun;
}

char *
qm__portal_split(const char *portal, const char **ret_port)
{
    bool bracket = portal[0] == '[';
    size_t length = strcspn(portal + bracket, bracket ? "]" : ":");
    const char *colon = strchr(portal + bracket + length, ':');

    *ret_port = colon != NULL ? colon + 1 : NULL;
    return g_strndup(portal + bracket, length);
}
