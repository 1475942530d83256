/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MARKS_H
#define QM_MARKS_H

/*
 * The metadata by which libvirt's hook recognizes a protected VM.  No mark is
 * ever stored in a vault.  Pure; callers free the results.
 */
#include <quickmig/error.h>

#define QM_MARK_COPY    "urn:quickmig:working-copy:1" /* on the definition */
#define QM_MARK_RUNNING "urn:quickmig:running:1"      /* on the live domain */

/* @xml marked as a working copy; NULL: it does not parse. */
char *qm__mark_as_copy(const char *xml);
/* The element that marks a running domain.  @booted: see pending.h. */
char *qm__mark_running(const char *xml, const char *booted);
/* An attribute of the mark @uri; NULL: @xml has no mark for its own UUID. */
char *qm__mark_get(const char *xml, const char *uri, const char *attribute);
bool qm__mark_is_set(const char *xml, const char *uri);
/* @xml without marks; byte for byte the same if it has none. */
char *qm__marks_strip(const char *xml);

#endif
