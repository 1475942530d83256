/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Domain XML.  The promise that matters: in what is made for the gates, no
 * hard disk is reached over iSCSI by QEMU itself, wherever libvirt would look
 * for disks, and no credentials of such a disk are left.
 */
#include "config.h"
#include <libxml/xpath.h>
#include "domain/domxml-internal.h"
#include "domain/references.h"
#include "domain/scratch/scratch.h"
#include "fuzz.h"

/* As libvirt finds them. */
#define PAST_THE_GATES                                                         \
    "/domain/devices/disk[@type='network']"                                    \
    "[not(@device) or @device='disk' or @device='lun']"                        \
    "/source[@protocol='iscsi']"

static unsigned
count(const char *xml, const char *path)
{
    xmlDocPtr doc = xmlReadMemory(xml, (int) strlen(xml), NULL, NULL,
                                  XML_PARSE_NONET | XML_PARSE_NOERROR |
                                      XML_PARSE_NOWARNING);
    xmlXPathContextPtr context;
    xmlXPathObjectPtr found;
    unsigned n;

    FUZZ_CHECK(doc != NULL);
    context = xmlXPathNewContext(doc);
    found = xmlXPathEvalExpression(BAD_CAST path, context);
    FUZZ_CHECK(found != NULL);
    n = found->nodesetval != NULL ? (unsigned) found->nodesetval->nodeNr : 0;
    xmlXPathFreeObject(found);
    xmlXPathFreeContext(context);
    xmlFreeDoc(doc);
    return n;
}

/* They are stored as lines, whatever is in their names. */
static void
check_references(const char *xml)
{
    g_autoptr(GPtrArray) found = qm__references_new();
    g_autoptr(GPtrArray) stored = NULL;
    g_autofree char *lines = NULL;

    FUZZ_CHECK(qm__references_of_domain(xml, found, NULL));
    lines = qm__references_format(found);
    stored = qm__references_parse(lines);
    FUZZ_CHECK(stored->len == found->len);
}

static void
check_scratch(const char *xml)
{
    static const char *const none[] = {NULL};
    static const qm_scratch_host host = {"/scratch", none, true};
    g_autoptr(qm_scratch) scratch = NULL;
    g_autofree char *out = NULL;

    FUZZ_CHECK(qm__scratch_new(xml, &host, &scratch, NULL));
    out = qm__scratch_text(scratch);
    FUZZ_CHECK(count(out, "/domain/devices/hostdev | /domain/devices/lease | "
                          "/domain/devices/interface/mac") == 0);
}

void
fuzz_domxml(const uint8_t *data, size_t size)
{
    g_autofree char *text = fuzz_text(data, size), *out = NULL;
    g_autoptr(qm_domxml) d = NULL, again = NULL;
    bool ok, same;

    FUZZ_TRY(ok, qm__domxml_parse(text, &d, &err));
    FUZZ_TRY(same, qm__domxml_for_gates(text, &out, &err));
    FUZZ_CHECK(ok == same);
    if (!ok)
        return;
    FUZZ_CHECK(d->name[0] != '\0' && strlen(d->name) < QM_NAME_MAX);
    FUZZ_CHECK(d->n_disks > 0 && d->n_disks >= d->disks->len);
    check_references(out);
    FUZZ_CHECK(count(out, PAST_THE_GATES) == 0);
    FUZZ_CHECK(qm__domxml_parse(out, &again, NULL));
    FUZZ_CHECK(again->disks->len == 0 && again->n_disks == d->n_disks);
    FUZZ_CHECK(memcmp(again->uuid, d->uuid, QM_UUID_LEN) == 0);
    check_scratch(out);
}
