/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DOCTOR_FINDING_JSON_H
#define QM_DOCTOR_FINDING_JSON_H

#include <json-glib/json-glib.h>
#include "doctor.h"

/* Adds an array of @findings (cli_finding): for quickmig doctor --json, and for
 * quickmigd's answer to another node's doctor. */
void cli_findings_json(JsonBuilder *b, const GPtrArray *findings);

#endif
