/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_PRINT_H
#define QM_CLI_PRINT_H

/*
 * Output for results of src/ops that several commands show.
 */
#include "ops/diagnose/outage.h"
#include "terminal/terminal.h"
#include "vault/source-note.h"
#include "ops/lookup/vm-report.h"

/* Adds "disks_now" and its siblings to the object that is open. */
void cli_disks_now_json(JsonBuilder *b, const qm_source_note *note);
/* @state: of @vm's record. */
void cli_outage_print(const qm_outage *down, const char *vm, qm_state state,
                      GString *out);
/* For --watch: prints and flushes.  On a terminal, text replaces the screen. */
void cli_watch_show(const char *text, bool json);
/* The edits that wait for a reboot: the member "pending", or lines of text. */
void cli_pending_json(JsonBuilder *b, const qm_vm_report *look);
void cli_pending_print(const qm_vm_report *look, GString *out);

/* Its last backup: the member "backup", or a line of text. */
void cli_backup_json(JsonBuilder *b, const qm_vm_report *look);
void cli_backup_print(const qm_vm_report *look, GString *out);

#endif
