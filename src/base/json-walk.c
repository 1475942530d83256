/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/json-walk.h"

JsonNode *
qm__json_member(JsonNode *object, const char *name)
{
    return object != NULL && JSON_NODE_HOLDS_OBJECT(object)
               ? json_object_get_member(json_node_get_object(object), name)
               : NULL;
}

JsonNode *
qm__json_element(JsonNode *array, guint i)
{
    return array != NULL && JSON_NODE_HOLDS_ARRAY(array) &&
                   i < json_array_get_length(json_node_get_array(array))
               ? json_array_get_element(json_node_get_array(array), i)
               : NULL;
}

JsonNode *
qm__json_typed(JsonNode *object, const char *name, GType type)
{
    JsonNode *node = qm__json_member(object, name);

    return node != NULL && json_node_get_value_type(node) == type ? node : NULL;
}

const char *
qm__json_text_of(JsonNode *object, const char *name)
{
    JsonNode *value = qm__json_typed(object, name, G_TYPE_STRING);

    return value != NULL ? json_node_get_string(value) : "";
}

int64_t
qm__json_number_of(JsonNode *object, const char *name)
{
    JsonNode *value = qm__json_typed(object, name, G_TYPE_INT64);

    return value != NULL ? json_node_get_int(value) : 0;
}

bool
qm__json_flag_of(JsonNode *object, const char *name)
{
    JsonNode *value = qm__json_typed(object, name, G_TYPE_BOOLEAN);

    return value != NULL && json_node_get_boolean(value);
}
