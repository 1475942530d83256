// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * The cluster as the lines of "status --watch" tell it: each has only what has
 * changed since the one before.
 */
import type { Blocked, ClusterNode, Failure, StatusLine, Vm } from "./report.ts";

export interface Cluster {
    vms: Vm[];
    nodes: ClusterNode[];
    blocked: Blocked | null;
    /** it does not answer; the rest is as it was before */
    error: Failure | null;
}

/** What tells one VM from another; names may change. */
export function keyOf(vm: Vm): string {
    return vm.resource ?? vm.vault ?? vm.uuid ?? "";
}

export function nameOf(vm: Vm): string {
    return vm.vm ?? vm.resource ?? vm.vault ?? "?";
}

/** What commands call it: an id without spaces, if there is one. */
export function commandName(vm: Vm): string {
    return vm.resource ?? vm.vm ?? vm.vault ?? "";
}

export function apply(before: Cluster | null, line: StatusLine): Cluster {
    const known = new Map((before?.vms ?? []).map(vm => [keyOf(vm), vm]));
    for (const vm of line.vms ?? [])
        known.set(keyOf(vm), vm);
    for (const resource of line.removed ?? [])
        known.delete(resource);
    return {
        vms: [...known.values()].sort((a, b) =>
            nameOf(a).localeCompare(nameOf(b), undefined, { numeric: true })),
        nodes: line.nodes ?? before?.nodes ?? [],
        blocked: line.blocked !== undefined ? line.blocked : before?.blocked ?? null,
        error: line.error ?? null,
    };
}
