/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: fitted for a host, and then for another one, a domain has what it
 * would have if it had been fitted for the other one at once.  Only a medium
 * that was ejected stays so.
 */
#include "config.h"
#include <arpa/inet.h>
#include <string.h>
#include "base/cause.h"
#include "base/strv.h"
#include "base/xml-walk.h"
#include "domain/domxml-internal.h"
#include "fit-internal.h"

#define URI     "urn:quickmig:fitted:1"
#define PREFIX  "quickmig"
#define ELEMENT "fitted"
#define WAS     "was"

/* --- addresses ----------------------------------------------------------- */

typedef struct {
    int family;
    uint8_t bytes[16];
    unsigned length; /* of them, bits */
    unsigned prefix; /* bits */
} address;

/* "10.77.0.2/24", or without the network.  False: a name, or a scope. */
static bool
read_address(const char *text, address *ret)
{
    g_auto(GStrv) parts = g_strsplit(text, "/", 2);
    guint64 prefix;

    if (parts[0] == NULL)
        return false;
    memset(ret, 0, sizeof *ret);
    ret->family = strchr(parts[0], ':') != NULL ? AF_INET6 : AF_INET;
    ret->length = ret->prefix = ret->family == AF_INET6 ? 128 : 32;
    if (parts[1] != NULL) {
        if (!g_ascii_string_to_unsigned(parts[1], 10, 0, ret->length, &prefix,
                                        NULL))
            return false;
        ret->prefix = (unsigned) prefix;
    }
    return inet_pton(ret->family, parts[0], ret->bytes) == 1;
}

static bool
equal(const address *a, const address *b, unsigned bits)
{
    unsigned whole = bits / 8, rest = bits % 8;

    return a->family == b->family && memcmp(a->bytes, b->bytes, whole) == 0 &&
           (rest == 0 ||
            (a->bytes[whole] ^ b->bytes[whole]) >> (8 - rest) == 0);
}

/* Every host has it: the wildcard, and loopback. */
static bool
is_everywhere(const address *a)
{
    static const char *const texts[] = {"0.0.0.0", "127.0.0.0/8", "::", "::1"};

    for (size_t i = 0; i < G_N_ELEMENTS(texts); i++) {
        address known;

        if (read_address(texts[i], &known) && equal(a, &known, known.prefix))
            return true;
    }
    return false;
}

/* Where a display that was to listen on @wanted does on @host. */
static char *
address_on(const qm_fit_host *host, const char *wanted, bool *ret_loopback)
{
    const char *neighbour = NULL;
    address a, own;

    *ret_loopback = false;
    if (!read_address(wanted, &a) || is_everywhere(&a))
        return g_strdup(wanted);
    for (size_t i = 0; host->addresses[i] != NULL; i++) {
        if (!read_address(host->addresses[i], &own))
            continue;
        if (equal(&a, &own, own.length))
            return g_strdup(wanted);
        if (neighbour == NULL && own.prefix > 0 && own.prefix < own.length &&
            equal(&a, &own, own.prefix))
            neighbour = host->addresses[i];
    }
    *ret_loopback = neighbour == NULL;
    if (neighbour == NULL)
        return g_strdup(a.family == AF_INET6 ? "::1" : "127.0.0.1");
    return g_strndup(neighbour, strcspn(neighbour, "/"));
}

/* --- what was changed for a host ----------------------------------------- */

char *
qm__fit_wanted(const qm_fitting *f, const char *place, const char *now)
{
    QM_EACH_CHILD (n, f->old, WAS)
        if (qm__walk_has(n, "place", place) && qm__walk_has(n, "now", now)) {
            char *value = qm__walk_get(n, "value");

            if (value != NULL)
                return value;
        }
    return g_strdup(now);
}

void
qm__fit_keep(qm_fitting *f, const char *place, const char *wanted,
             const char *there)
{
    if (f->kept == NULL)
        f->kept = qm__xml_new_metadata(f->root, ELEMENT, URI, PREFIX);
    qm__xml_add_with(f->kept, WAS, "place", place, "value", wanted, "now",
                     there, NULL);
}

/* --- displays ------------------------------------------------------------ */

/* The <listen> that names an address; NULL: none. */
static xmlNode *
listen_of(const xmlNode *graphics)
{
    QM_EACH_CHILD (n, graphics, "listen")
        if (qm__walk_has(n, "type", "address"))
            return n;
    return NULL;
}

/* Networks and sockets are named in a <listen>, too: then the attribute only
 * repeats what libvirt found there. */
static char *
address_of(const xmlNode *graphics)
{
    const xmlNode *listen = listen_of(graphics);

    if (listen != NULL)
        return qm__walk_get(listen, "address");
    return qm__walk_child(graphics, "listen") == NULL
               ? qm__walk_get(graphics, "listen")
               : NULL;
}

static void
set_address(xmlNode *graphics, const char *value)
{
    xmlNode *listen = listen_of(graphics);

    if (listen != NULL)
        qm__xml_set(listen, "address", value);
    if (listen == NULL || xmlHasProp(graphics, BAD_CAST "listen") != NULL)
        qm__xml_set(graphics, "listen", value);
}

static void
fit_display(qm_fitting *f, xmlNode *graphics, const char *place)
{
    g_autofree char *now = address_of(graphics);
    g_autofree char *wanted = NULL;
    g_autofree char *there = NULL;
    bool loopback;

    if (now == NULL)
        return;
    wanted = qm__fit_wanted(f, place, now);
    there = address_on(f->host, wanted, &loopback);
    if (strcmp(there, wanted) != 0)
        qm__fit_keep(f, place, wanted, there);
    if (strcmp(there, now) == 0)
        return;
    set_address(graphics, there);
    qm__strv_take(&f->changes,
                  loopback
                      ? g_strdup_printf("display on %s only: %s has no address "
                                        "in the network of %s",
                                        there, f->host->node, wanted)
                      : g_strdup_printf("display on %s", there));
}

static void
fit_displays(qm_fitting *f)
{
    unsigned number = 0;

    QM_EACH_CHILD (n, f->devices, "graphics") {
        g_autofree char *place = g_strdup_printf("graphics %u", number++);

        fit_display(f, n, place);
    }
}

/* --- media --------------------------------------------------------------- */

/* What says where the medium is; an empty drive has none of it. */
static void
eject(xmlNode *drive, const qm_disk *medium)
{
    if (!medium->device)
        qm__xml_set(drive, "type", "file");
    qm__xml_drop(drive, "source", "backingStore", "mirror", "auth",
                 "encryption", NULL);
}

static void
fit_drive(qm_fitting *f, xmlNode *drive)
{
    g_autoptr(qm_disk) medium = qm__xml_disk(drive);

    if (medium->name == NULL || !f->host->is_missing(medium, f->host->opaque))
        return;
    eject(drive, medium);
    qm__strv_take(
        &f->changes,
        g_strdup_printf("%s" QM_CAUSE_EJECTED "%s has no %s",
                        medium->target != NULL ? medium->target : "medium",
                        f->host->node, medium->name));
}

static void
fit_media(qm_fitting *f)
{
    for (xmlNode *n = f->devices->children; n != NULL; n = n->next)
        if (qm__xml_is_drive(n))
            fit_drive(f, n);
}

/* --- all of it ----------------------------------------------------------- */

bool
qm__fit(const char *xml, const qm_fit_host *host, char **ret_xml,
        GStrv *ret_changes, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    qm_fitting f = {.host = host};

    f.devices = qm__xml_open_devices(xml, &doc, error);
    if (f.devices == NULL)
        return false;
    f.root = xmlDocGetRootElement(doc);
    f.old = qm__xml_metadata(f.root, ELEMENT, URI);
    if (f.old != NULL)
        xmlUnlinkNode(f.old);
    fit_media(&f);
    fit_displays(&f);
    qm__fit_pins(&f);
    if (f.old != NULL)
        xmlFreeNode(f.old);
    *ret_changes = f.changes != NULL ? f.changes : g_new0(char *, 1);
    *ret_xml = f.changes != NULL ? qm__walk_text(doc, f.root) : NULL;
    return true;
}

bool
qm__fit_bound(const char *xml, GStrv *ret_addresses, GError **error)
{
    g_autoptr(GStrvBuilder) found = g_strv_builder_new();
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *devices = qm__xml_open_devices(xml, &doc, error);

    if (devices == NULL)
        return false;
    QM_EACH_CHILD (n, devices, "graphics") {
        g_autofree char *text = address_of(n);
        address a;

        if (text != NULL && read_address(text, &a) && !is_everywhere(&a))
            g_strv_builder_add(found, text);
    }
    *ret_addresses = g_strv_builder_end(found);
    return true;
}
