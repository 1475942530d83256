/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_JSON_WALK_H
#define QM_BASE_JSON_WALK_H

/*
 * Reading the JSON of QEMU and qemu-img.  A node may be NULL, and one of the
 * wrong type counts as none.
 */
#include <stdint.h>
#include <json-glib/json-glib.h>

/* NULL: none. */
JsonNode *qm__json_member(JsonNode *object, const char *name);
JsonNode *qm__json_element(JsonNode *array, guint i);
JsonNode *qm__json_typed(JsonNode *object, const char *name, GType type);
/* A member's value; "", 0 or false if there is none. */
const char *qm__json_text_of(JsonNode *object, const char *name);
int64_t qm__json_number_of(JsonNode *object, const char *name);
bool qm__json_flag_of(JsonNode *object, const char *name);

#endif
