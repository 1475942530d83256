/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CONFIG_PARAM_VALUE_H
#define QM_CONFIG_PARAM_VALUE_H

/*
 * Validating the value of one parameter.  Errors are INVALID.
 */
#include "param-table.h"

/* @ret_plain (may be NULL): @value in its one spelling and without a unit.
 * The caller frees. */
bool qm__parameter_parse(const qm_parameter *p, const char *value,
                         char **ret_plain, GError **error);
/* The index of @value in @p's choices; -1: it is NULL, or none of them. */
int qm__parameter_choice(const qm_parameter *p, const char *value);

/* For the table's rows. */
bool qm__param_check_vault(const char *value, GError **error);
bool qm__param_check_uuid(const char *value, GError **error);
bool qm__param_check_command(const char *value, GError **error);
bool qm__param_check_paths(const char *value, GError **error);
bool qm__param_check_netmap(const char *value, GError **error);
char *qm__param_salvage_netmap(const char *value);

#endif
