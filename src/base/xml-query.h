/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_XML_QUERY_H
#define QM_BASE_XML_QUERY_H

/*
 * Single values out of an XML text, by XPath.
 */
#include <glib.h>

/* The content of each match, without the space around it.  Empty if @xml is
 * NULL or does not parse.  The caller frees. */
GStrv qm__xml_query_all(const char *xml, const char *path);
/* The first of them; NULL: none. */
char *qm__xml_query(const char *xml, const char *path);
/* The same as a number; 0: none. */
guint64 qm__xml_query_number(const char *xml, const char *path);

#endif
