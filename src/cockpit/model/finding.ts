// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * What doctor has found, and which of its advice the page may follow with one
 * click.
 */
import type { DoctorReport, Finding, Severity } from "./report.ts";

const ORDER: Severity[] = ["error", "warning", "info", "fine"];

export function sortFindings(report: DoctorReport): Finding[] {
    return report.findings
        .filter(f => f.severity !== "fine")
        .sort((a, b) => ORDER.indexOf(a.severity) - ORDER.indexOf(b.severity));
}

/* Pacemaker looks again, or forgets an old failure or a wish that a move left:
 * nothing that could stop a VM. */
const HARMLESS = /^crm_resource --(cleanup|refresh|clear) --resource ([A-Za-z_][\w.-]*)$/;

/** The command as arguments, if it is exactly one of those; else null. */
export function harmless(fix: string | null): string[] | null {
    return fix !== null && HARMLESS.test(fix) ? fix.split(" ") : null;
}
