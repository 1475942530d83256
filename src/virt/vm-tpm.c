/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt deletes the state of a domain's TPM with the last that it knows of
 * the domain.  A definition for the moment of its end, with the attribute that
 * keeps the state, is what libvirt then knows last.  It bears a mark, so that
 * one that a crash left behind goes with the next end.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "domain/edit/tpm.h"
#include "vm-tpm.h"

#define URI  "urn:quickmig:ending:1"
#define MARK "<ending/>"

#if !LIBVIR_CHECK_VERSION(8, 9, 0)
#define VIR_DOMAIN_UNDEFINE_KEEP_TPM (1 << 6)
#endif
#define KNOWS_KEEP_TPM 8009000

/* Its XML with the attribute; NULL: it has that, or no TPM. */
static char *
keeping_xml(virDomainPtr domain)
{
    char *xml = virDomainGetXMLDesc(domain, VIR_DOMAIN_XML_INACTIVE |
                                                VIR_DOMAIN_XML_SECURE);
    char *keeping = NULL;

    if (xml == NULL)
        return NULL;
    if (!qm__tpm_keep_text(xml, &keeping, NULL))
        keeping = NULL;
    qm__secret_free(xml);
    return keeping;
}

/* No failure of this keeps a domain from ending. */
bool
qm__vm_tpm_hold(virConnectPtr conn, virDomainPtr domain)
{
    virDomainPtr defined = NULL;
    char *xml;

    if (virDomainIsActive(domain) != 1 || virDomainIsPersistent(domain) != 0)
        return false;
    xml = keeping_xml(domain);
    if (xml != NULL)
        defined = virDomainDefineXMLFlags(conn, xml, 0);
    qm__secret_free(xml);
    if (defined == NULL)
        return false;
    (void) virDomainSetMetadata(defined, VIR_DOMAIN_METADATA_ELEMENT, MARK,
                                "ending", URI, VIR_DOMAIN_AFFECT_CONFIG);
    (void) virDomainFree(defined);
    return true;
}

void
qm__vm_tpm_release(virConnectPtr conn, virDomainPtr domain)
{
    char *mark;

    if (virDomainIsPersistent(domain) != 1)
        return;
    mark = virDomainGetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, URI,
                                VIR_DOMAIN_AFFECT_CONFIG);
    if (mark != NULL)
        (void) qm__vm_forget(conn, domain); /* else the next end does it */
    free(mark);
}

int
qm__vm_forget(virConnectPtr conn, virDomainPtr domain)
{
    return qm__vm_forget_with(conn, domain, 0);
}

/* An older libvirt goes by the definition alone. */
int
qm__vm_forget_with(virConnectPtr conn, virDomainPtr domain, unsigned more)
{
    unsigned flags = VIR_DOMAIN_UNDEFINE_KEEP_NVRAM | more;
    unsigned long version = 0;
    virDomainPtr kept = NULL;
    char *xml;

    if (virConnectGetLibVersion(conn, &version) == 0 &&
        version >= KNOWS_KEEP_TPM)
        return virDomainUndefineFlags(domain,
                                      flags | VIR_DOMAIN_UNDEFINE_KEEP_TPM);
    xml = keeping_xml(domain);
    if (xml != NULL) {
        kept = virDomainDefineXMLFlags(conn, xml, 0);
        qm__secret_free(xml);
        if (kept == NULL)
            return -1;
        (void) virDomainFree(kept);
    }
    return virDomainUndefineFlags(domain, flags);
}
