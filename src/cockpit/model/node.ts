// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Nodes: what they have, who runs there, and what may be done with them.
 */
import type { Cluster } from "./cluster.ts";
import { nameOf } from "./cluster.ts";
import type { ClusterNode, Host, Job, NodeRoom, Vm } from "./report.ts";
import type { Judgement } from "./vm.ts";
import { failoverOf, nodeOf } from "./vm.ts";
import { _, count, fill } from "./text.ts";

export interface NodeView {
    node: ClusterNode;
    host?: Host;
    room?: NodeRoom;
    /** names of the VMs that are there, or still hold something there */
    vms: string[];
    /** those of them that cannot fail over, or are not verified */
    stranded: string[];
    unverified: string[];
    leaving: Job[];
    /** of which nobody knows where they are */
    unknown: string[];
    /** nothing is lost if somebody pulls the plug */
    safe: boolean;
}

function isThere(vm: Vm, node: string): boolean {
    return nodeOf(vm) === node;
}

/** A node is safe to switch off when it takes no VMs any more and has none. A
 * VM that nobody knows anything of may be there. */
export function viewNodes(cluster: Cluster, jobs: Job[], hosts: Host[], rooms: NodeRoom[]): NodeView[] {
    const unknown = cluster.vms.filter(vm => vm.error !== null && vm.away === undefined).map(nameOf);
    return cluster.nodes.map(node => {
        const vms = cluster.vms.filter(vm => isThere(vm, node.node));
        const leaving = jobs.filter(job => job.from === node.node);
        const host = hosts.find(h => h.node === node.node);
        const room = rooms.find(r => r.name === node.node);
        return {
            node,
            ...(host !== undefined && { host }),
            ...(room !== undefined && { room }),
            vms: vms.map(nameOf),
            stranded: vms.filter(vm => failoverOf(vm)?.level === "danger").map(nameOf),
            unverified: vms.filter(vm => vm.failover?.state !== "ready").map(nameOf),
            leaving,
            unknown,
            safe: node.standby && !node.lost && node.quorum_needs !== true && cluster.error === null &&
                vms.length + leaving.length + unknown.length === 0,
        };
    });
}

/** What its failure would do to the VMs; null: not known. */
export function judgeFailure({ node, room, stranded, unverified }: NodeView): Judgement | null {
    if (room === undefined || !node.online)
        return null;
    if (stranded.length > 0)
        return { level: "danger", text: fill(_("$0 cannot fail over"), stranded.join(", ")) };
    const stopped = (room.stopped ?? []).filter(effect => effect.vm).map(effect => effect.resource);
    if (stopped.length > 0)
        return { level: "danger", text: fill(_("$0 would stay down"), stopped.join(", ")) };
    if (room.without_room.length > 0)
        return { level: "warning", text: fill(_("No capacity for $0"), room.without_room.join(", ")) };
    return unverified.length > 0
        ? { level: "unknown", text: _("Enough capacity; failover not verified") }
        : { level: "success", text: _("All VMs can fail over") };
}

export function judgeNode(view: NodeView): Judgement {
    const { node } = view;
    if (node.lost)
        return { level: "danger", text: _("Unreachable, not fenced yet") };
    if (!node.online)
        return { level: "danger", text: _("Offline") };
    if (node.maintenance)
        return { level: "warning", text: _("In maintenance mode") };
    if (view.safe)
        return { level: "success", text: _("Safe to switch off") };
    if (node.standby && view.vms.length === 0 && view.unknown.length > 0)
        return { level: "warning", text: fill(_("In standby, but $0 may be there"), view.unknown.join(", ")) };
    if (node.standby && node.quorum_needs === true)
        return { level: "warning", text: _("In standby, but needed for the quorum") };
    if (node.standby)
        return { level: "info", text: _("In standby") };
    return { level: "success", text: _("Online") };
}

/** The cluster's condition, for every tab. */
export function conditionOf({ nodes, vms }: Cluster): Judgement[] {
    const online = nodes.filter(n => n.online).length;
    const about = (level: Judgement["level"], text: string, which: (n: ClusterNode) => boolean) => nodes.some(which)
        ? [{ level, text: fill(text, nodes.filter(which).map(n => n.node).join(", ")) }]
        : [];
    const stalled = vms.filter(vm => Boolean(vm.stalled) || vm.storage === "reconnecting" ||
        vm.down?.cause === "storage" || (vm.error !== null && vm.away === undefined)).length;
    const down = vms.filter(vm => vm.down).length;
    const danger = (n: number, text: string): Judgement[] => n > 0 ? [{ level: "danger", text }] : [];

    return [
        { level: online === nodes.length ? "success" : "warning",
            text: fill(_("$0 of $1 nodes online"), online, nodes.length) },
        ...about("danger", _("Unreachable, not fenced yet: $0"), n => n.lost),
        ...about("danger", _("Offline: $0"), n => !n.online && !n.lost),
        ...about("warning", _("In maintenance mode: $0"), n => n.online && n.maintenance),
        ...about("info", _("In standby: $0"), n => n.online && n.standby),
        ...danger(stalled, count("$0 VM has a storage problem", "$0 VMs have storage problems", stalled)),
        ...danger(down, count("$0 VM is down", "$0 VMs are down", down)),
    ];
}

/** Percent in use, as measured; null: unknown.  A rating's parts are scores, with 50 for unknown. */
export function loadOf(host: Host): Record<"cpu" | "memory" | "network", number | null> {
    return {
        cpu: host.cpus ? host.load_percent ?? null : null,
        memory: host.memory_mib ? 100 - (host.memory_free_mib ?? 0) / host.memory_mib * 100 : null,
        network: host.link_mb_per_s ? (host.network_mb_per_s ?? 0) / host.link_mb_per_s * 100 : null,
    };
}
