// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * How a VM is, in a few words: its state, what is wrong with it and what
 * fixes that, its storage, and what may be done with it now.
 */
import { commandName } from "./cluster.ts";
import type { ClusterNode, Gate, Job, Vm, VmProblem } from "./report.ts";
import { _, count, fill } from "./text.ts";

export type Level = "success" | "unknown" | "info" | "warning" | "danger";

export interface Judgement {
    level: Level;
    text: string;
}

export interface Problem extends Judgement {
    /** a command that helps */
    fix?: string;
    topic?: VmProblem["topic"];
}

const RANK: Level[] = ["success", "unknown", "info", "warning", "danger"];

export function worst(levels: Level[]): Level {
    return levels.reduce((a, b) => RANK.indexOf(b) > RANK.indexOf(a) ? b : a, "success");
}

/** The node that runs it, as far as anybody knows. */
export function nodeOf(vm: Vm): string | null {
    return vm.away ?? vm.owner ?? null;
}

function ownerIsLost(vm: Vm, nodes: ClusterNode[]): boolean {
    const owner = nodes.find(n => n.node === nodeOf(vm));
    return owner !== undefined && !owner.online;
}

const DOING: Record<string, () => string> = {
    starting: () => _("Starting"),
    stopping: () => _("Stopping"),
    migrating: () => _("Migrating"),
};

const STATES: Record<string, () => Judgement> = {
    RUNNING: () => ({ level: "success", text: _("Running") }),
    SAVING: () => ({ level: "info", text: _("Saving its state") }),
    SAVED: () => ({ level: "info", text: _("Saved") }),
    RESTORING: () => ({ level: "info", text: _("Restoring its state") }),
    OFF: () => ({ level: "info", text: _("Off") }),
};

export function stateOf(vm: Vm, nodes: ClusterNode[], job?: Job): Judgement {
    if (job !== undefined)
        return { level: "info", text: _("Migrating") };
    if (vm.away !== undefined)
        return { level: "info", text: _("Unreachable from here") };
    if (vm.down?.cause === "storage" || vm.health === "no-storage")
        return { level: "danger", text: _("Waiting for storage") };
    if (vm.error !== null)
        return { level: "danger", text: _("Unknown") };
    if (vm.down?.recovering === true || (vm.doing === "starting" && ownerIsLost(vm, nodes)))
        return { level: "info", text: vm.state === "RUNNING" ? _("Failover in progress") : _("Starting") };
    if (ownerIsLost(vm, nodes))
        return { level: "danger", text: _("Node unreachable") };
    const doing = DOING[vm.doing ?? ""];
    if (doing !== undefined)
        return { level: "info", text: doing() };
    if (vm.down)
        return { level: "danger", text: _("Down") };
    if (vm.health === "paused")
        return { level: "danger", text: _("Paused") };
    if (vm.state === "RUNNING" && vm.paused)
        return { level: "warning", text: _("Paused") };
    return STATES[vm.state ?? ""]?.() ?? { level: "warning", text: vm.state ?? "?" };
}

/* One problem, however many nodes have tried. */
function whyDown({ down }: Vm): Problem[] {
    if (!down)
        return [];
    const text = down.text ?? down.failures.map(f => [f.node, f.action, f.reason].filter(Boolean).join(": ")).join("; ");
    return [{ level: "danger", text, ...down.fix !== null && !down.recovering && { fix: down.fix } }];
}

function reported(vm: Vm): Problem[] {
    return (vm.problems ?? []).map(({ topic, severity, text, fix }) =>
        ({ level: severity === "error" ? "danger" : "warning", text, topic, ...fix !== null && { fix } }));
}

function ofDisks(vm: Vm): Problem[] {
    const where = (vm.disks_now ?? []).filter(d => d.only_on !== null).map(d => ({
        level: "warning" as const,
        text: fill(_("Since a snapshot, disk $0 exists only on $1: the VM cannot leave that node."),
            d.disk, d.only_on ?? ""),
    }));
    const gates = (vm.gates ?? []).flatMap((gate): Problem[] => {
        const judged = judgeGate(gate);
        const broken = gate.broken_paths
            ? [{ level: "warning" as const,
                text: fill(_("Disk $0: path $1 is broken."), gate.disk, gate.broken_paths) }]
            : [];
        if (judged === null || judged.level === "success")
            return broken;
        const text = fill(_("Disk $0: $1"), gate.disk, gate.reason ?? judged.text);
        return [{ level: judged.level, text }, ...broken];
    });
    return [...gates, ...where];
}

/** Everything that is worth telling, the worst first. */
export function problemsOf(vm: Vm, nodes: ClusterNode[]): Problem[] {
    if (vm.away !== undefined)
        return [...reported(vm), ...vm.error ? [{ level: "info" as const, text: vm.error.message }] : []];
    if (vm.error !== null)
        return vm.down ? whyDown(vm) : [{ level: "danger", text: vm.error.message }, ...reported(vm)];
    const found: Problem[] = [];
    if (ownerIsLost(vm, nodes) && !vm.down)
        found.push({
            level: "danger",
            text: fill(_("$0 is unreachable. The VM fails over when that node has been fenced."),
                nodeOf(vm) ?? ""),
        });
    found.push(...whyDown(vm), ...reported(vm), ...ofDisks(vm));
    if (vm.state === "RUNNING" && vm.paused)
        found.push({ level: "warning", text: _("The guest has been paused."),
            fix: `virsh resume ${vm.vm ?? ""}` });
    if ((vm.failed_restores ?? 0) > 0)
        found.push({ level: "warning", text: count("Its state could not be restored once.",
            "Its state could not be restored $0 times.", vm.failed_restores ?? 0) });
    for (const change of vm.devices_changed ?? [])
        found.push({ level: "info", text: fill(_("$0 since it was started; the next boot reverts this."), change),
            fix: `quickmig vault edit ${commandName(vm)} --from-running` });
    for (const change of vm.pending ?? [])
        found.push({ level: "info", text: fill(_("Waits for a reboot: $0"), change) });
    return found.sort((a, b) => RANK.indexOf(b.level) - RANK.indexOf(a.level));
}

const UNHEALTHY: Record<string, () => string> = {
    crashed: () => _("Crashed"),
    unresponsive: () => _("Guest agent not responding"),
    unhealthy: () => _("Health check failing"),
    unchecked: () => _("Cannot be checked"),
};

/** Without its failover.  Null: it is off, and nothing is wrong. */
export function healthOf(vm: Vm, nodes: ClusterNode[]): Judgement | null {
    const problems = problemsOf(vm, nodes).filter(p => p.topic !== "failover" && p.level !== "info");
    const level = worst(problems.map(p => p.level));
    if (vm.stalled)
        return { level: "danger", text: vm.stalled };
    const only = problems.length === 1 ? problems[0]?.topic : undefined;
    if (only !== undefined && only !== "definition" && only !== "backup")
        return { level, text: only === "network" ? _("No carrier") : UNHEALTHY[vm.health ?? ""]?.() ?? _("Unknown") };
    if (problems.length > 0)
        return { level, text: count("$0 problem", "$0 problems", problems.filter(p => p.level === level).length) };
    if (vm.state !== "RUNNING" && vm.away === undefined)
        return null;
    return vm.health === "good" ? { level: "success", text: _("Good") } : { level: "unknown", text: _("Unknown") };
}

/** Green only after a rehearsal.  Null: it does not run. */
export function failoverOf(vm: Vm): Judgement | null {
    const failover = vm.failover;
    if (!failover)
        return null;
    const warned = (vm.problems ?? []).some(p => p.topic === "failover");
    if (failover.state === "unverified")
        return { level: warned ? "warning" : "unknown", text: _("Not verified") };
    if (failover.state !== "ready")
        return { level: "danger", text: _("Cannot fail over") };
    const ready = failover.nodes.filter(n => n.state === "ready").map(n => n.node);
    return { level: warned ? "warning" : "success", text: fill(_("Can fail over to $0"), ready.join(", ")) };
}

/* --- storage --- */

function judgeGate(gate: Gate): Judgement | null {
    switch (gate.state) {
    case null:
        return null;
    case "open":
        return gate.unfenced
            ? { level: "warning", text: _("Open, without a reservation") }
            : { level: "success", text: _("Open") };
    case "reconnecting":
        return { level: "danger", text: _("Reconnecting: guest I/O is blocked") };
    case "fenced":
        return { level: "danger", text: _("Taken over by another node") };
    default:
        return { level: "info", text: _("Being handed over") };
    }
}

/* The gates are on another node, or there are none. */
function storageElsewhere(vm: Vm): Judgement | null {
    if (vm.storage)
        return judgeGate(vm.storage === "unfenced"
            ? { disk: "", state: "open", unfenced: true, reason: null }
            : { disk: "", state: vm.storage, unfenced: false, reason: null });
    if (!vm.owner || (vm.gates ?? []).length > 0)
        return null;
    if ((vm.lvm_disks ?? 0) > 0)
        return { level: "info", text: _("Fenced per host") };
    if ((vm.ungated_disks ?? 0) > 0)
        return { level: "unknown", text: _("Fencing only") };
    return (vm.reserved_disks ?? 0) > 0 ? { level: "success", text: _("Reserved") } : null;
}

/** By the worst of its disks; null: it is off, or nobody knows. */
export function storageOf(vm: Vm, nodes: ClusterNode[]): Judgement | null {
    if (ownerIsLost(vm, nodes))
        return null;
    const judged = (vm.gates ?? []).map(judgeGate).filter(j => j !== null);
    if (judged.length === 0)
        return storageElsewhere(vm);
    const level = worst(judged.map(j => j.level));
    return judged.find(j => j.level === level) ?? null;
}

/* --- what may be done --- */

export interface Abilities {
    start: boolean;
    stop: boolean;
    move: boolean;
}

export function abilitiesOf(vm: Vm, nodes: ClusterNode[], job?: Job): Abilities {
    const calm = job === undefined && !vm.doing && vm.resource !== null;
    const runs = vm.state === "RUNNING" && !vm.down && !ownerIsLost(vm, nodes);
    return {
        start: calm && vm.error === null && !runs,
        stop: calm && (runs || vm.away !== undefined || vm.down != null),
        move: calm && (runs || vm.away !== undefined),
    };
}
