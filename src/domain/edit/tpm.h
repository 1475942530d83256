/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_TPM_H
#define QM_TPM_H

/*
 * What a guest's emulated TPM holds (keys that its disks are sealed to) lies in
 * a directory of the host, and libvirt deletes that when a domain without a
 * definition ends, unless the XML says persistent_state='yes' (libvirt 7.0).
 * In the cluster no domain has a definition.
 */
#include <quickmig/error.h>

/* Says so in @xml.  @ret_xml NULL: @xml will do as it is. */
bool qm__tpm_keep_text(const char *xml, char **ret_xml, GError **error);

#endif
