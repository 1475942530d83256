// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * How a VM is, in a few words: its state, what is wrong with it and what
 * fixes that, its storage, and what may be done with it now.
 */
import { commandName } from "./cluster.ts";
import type { ClusterNode, Gate, Job, Vm } from "./report.ts";
import { _, count, fill } from "./text.ts";

export type Level = "success" | "info" | "warning" | "danger";

export interface Judgement {
    level: Level;
    text: string;
}

export interface Problem extends Judgement {
    /** a command that helps */
    fix?: string;
}

const RANK: Level[] = ["success", "info", "warning", "danger"];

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
    migrating: () => _("Under migration"),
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
        return { level: "info", text: _("Under migration") };
    if (vm.away !== undefined)
        return { level: "info", text: _("Unreachable from here") };
    if (vm.error !== null)
        return { level: "danger", text: _("Not known") };
    if (ownerIsLost(vm, nodes))
        return { level: "danger", text: _("Its node is lost") };
    const doing = DOING[vm.doing ?? ""];
    if (doing !== undefined)
        return { level: "info", text: doing() };
    if (vm.down)
        return { level: "danger", text: _("Down") };
    if (vm.state === "RUNNING" && vm.paused)
        return { level: "warning", text: _("Paused") };
    return STATES[vm.state ?? ""]?.() ?? { level: "warning", text: vm.state ?? "?" };
}

function whyDown(vm: Vm): Problem[] {
    const down = vm.down;
    if (!down)
        return [];
    const problems: Problem[] = down.failures.map(f => ({
        level: "danger" as const,
        text: [f.node, f.action, f.reason].filter(Boolean).join(": "),
    }));
    if (down.lost_node !== null)
        problems.unshift({
            level: "danger",
            text: down.fencing_fails
                ? fill(_("$0 is lost, and cannot be fenced: the VM may still run there."),
                    down.lost_node)
                : fill(_("It was on $0, which is lost."), down.lost_node),
        });
    if (problems.length === 0 || down.fix !== null)
        problems.push({ level: "danger", text: _("It should run, and does not."),
            ...down.fix !== null && { fix: down.fix } });
    return problems;
}

function ofDisks(vm: Vm): Problem[] {
    const where = (vm.disks_now ?? []).filter(d => d.only_on !== null).map(d => ({
        level: "warning" as const,
        text: fill(_("Disk $0 is on $1 only since a snapshot: the VM is bound to that node."),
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
        return vm.error ? [{ level: "info", text: vm.error.message }] : [];
    if (vm.error !== null)
        return [{ level: "danger", text: vm.error.message }];
    const found: Problem[] = [];
    if (ownerIsLost(vm, nodes))
        found.push({
            level: "danger",
            text: fill(_("$0 does not answer. The VM is booted elsewhere as soon as that node is fenced."),
                nodeOf(vm) ?? ""),
        });
    found.push(...whyDown(vm), ...ofDisks(vm));
    if (vm.state === "RUNNING" && vm.paused)
        found.push({ level: "warning", text: _("The guest has been paused."),
            fix: `virsh resume ${vm.vm ?? ""}` });
    if ((vm.failed_restores ?? 0) > 0)
        found.push({ level: "warning", text: count("Its state could not be restored once.",
            "Its state could not be restored $0 times.", vm.failed_restores ?? 0) });
    for (const change of vm.devices_changed ?? [])
        found.push({ level: "info", text: fill(_("$0 since it was started; its next boot is as before."), change),
            fix: `quickmig vault edit ${commandName(vm)} --from-running` });
    return found.sort((a, b) => RANK.indexOf(b.level) - RANK.indexOf(a.level));
}

/** Null: it is off, and nothing is wrong. */
export function healthOf(vm: Vm, nodes: ClusterNode[]): Judgement | null {
    const problems = problemsOf(vm, nodes);
    const level = worst(problems.map(p => p.level));
    if (level === "success" || level === "info")
        return vm.state === "RUNNING" || vm.away !== undefined
            ? { level: "success", text: _("Good") }
            : null;
    return { level, text: count("$0 problem", "$0 problems",
        problems.filter(p => p.level === level).length) };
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
        return { level: "danger", text: _("Reconnecting: the guest waits") };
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
    if ((vm.ungated_disks ?? 0) > 0)
        return { level: "info", text: _("Protected by fencing alone") };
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
