/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ISCSI_REMOVE_GATES_H
#define QM_ISCSI_REMOVE_GATES_H

/*
 * A guest on its way from gates back to libvirt's own disks.
 */
#include "domain/domxml.h"

/* @saved: the XML it was saved with, behind gates.  @own: the vault's.
 * @ret_xml: @saved, its iSCSI disks reached as @own says.  MISMATCH: one of
 * them is missing. */
bool qm__domxml_leave(const char *saved, const char *own, char **ret_xml,
                      GError **error);

#endif
