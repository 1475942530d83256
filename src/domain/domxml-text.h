/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DOMXML_TEXT_H
#define QM_DOMXML_TEXT_H

/*
 * A domain XML as people save it, in whatever encoding, as the UTF-8 that
 * libvirt takes and vaults keep.
 */
#include <stddef.h>
#include <quickmig/error.h>

/* @data: a file as it is.  @ret_xml: in UTF-8, and it says of no other
 * encoding; all else is as it was.  The caller frees.  INVALID: it cannot be
 * told what the characters are. */
bool qm__domxml_decode(const char *data, size_t length, char **ret_xml,
                       GError **error);

/* UNSUPPORTED: a domain with so many bytes of XML cannot be restored.  libvirt
 * lets that of a running one grow further. */
bool qm__xml_check_size(size_t length, GError **error);

#endif
