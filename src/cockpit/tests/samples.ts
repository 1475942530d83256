// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * VMs and nodes as quickmig tells them, for tests.
 */
import type { ClusterNode, Gate, HistoryEntry, Job, Phase, Vm, VmState } from "../model/report.ts";

export function aVm(changes: Partial<Vm> = {}): Vm {
    return {
        resource: "web", vault: "iscsi://10.0.0.5/iqn.2026-11.org.example:web/1", error: null, down: null,
        vm: "web", uuid: "b9e9", state: "RUNNING", paused: false, owner: "n1", last_owner: "n1", target: null,
        generation: 1, sequence: 1, failed_restores: 0, since_us: 1, cause: "", gates: [], ungated_disks: 0,
        disks_now: [], devices_changed: [], wanted: true, doing: null, health: "good", ...changes,
    };
}

export function aGate(state: string | null, changes: Partial<Gate> = {}): Gate {
    return { disk: "vda", state, unfenced: false, reason: null, ...changes };
}

export function aNode(node: string, changes: Partial<ClusterNode> = {}): ClusterNode {
    return { node, online: true, standby: false, maintenance: false, lost: false, returns: [], ...changes };
}

export function aJob(phase: Phase, changes: Partial<Job> = {}): Job {
    return {
        vm: "web", uuid: "b9e9", resource: "web", from: "n1", to: "n2", mode: "live", phase, percent: 10,
        image_id: 2, ...changes,
    };
}

let sequence = 0;

export function entry(node: string, from: VmState, to: VmState, changes: Partial<HistoryEntry> = {}): HistoryEntry {
    sequence++;
    return {
        time_us: sequence * 1e6, sequence, node, from, to, bytes: 0, duration_us: 0, pause_us: 0, cause: null,
        ...changes,
    };
}
