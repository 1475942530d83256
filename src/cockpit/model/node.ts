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
import { _, fill } from "./text.ts";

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
            safe: node.standby && !node.lost && cluster.error === null &&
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
    if (node.standby)
        return { level: "info", text: _("In standby") };
    return { level: "success", text: _("Online") };
}
