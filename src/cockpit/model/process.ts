// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * The drains in progress on this node, whoever started them.
 */
import type { Operation } from "./report.ts";

export interface Drain {
    pid: string;
    node: string;
}

export function drainsIn(operations: Operation[]): Drain[] {
    return operations.flatMap(({ operation, subject, pid }) =>
        operation === "drain" && subject !== null && pid !== null ? [{ pid: String(pid), node: subject }] : []);
}
