// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * The nodes: what is left on each, whether the others could take its VMs, and
 * emptying one for maintenance.
 */
import { useEffect, useState } from "react";
import {
    Alert, Button, List, ListItem, Modal, ModalBody, ModalFooter, ModalHeader, Table, Tbody, Td, Th, Thead, Tr,
} from "../patternfly.ts";
import { useAnswer } from "../answers.ts";
import type { Cluster } from "../model/cluster.ts";
import { bytes } from "../model/format.ts";
import { underWay } from "../model/job.ts";
import { judgeNode, viewNodes } from "../model/node.ts";
import type { NodeView } from "../model/node.ts";
import type { CapacityReport, DrainResult, HostsReport, Job } from "../model/report.ts";
import { _, count, fill } from "../model/text.ts";
import { begin, drainKey, takeUpDrains, useTasks } from "../tasks.ts";
import type { Task } from "../tasks.ts";
import { JobProgress, Meter, Status, Trouble } from "./parts.tsx";

const MIB = 1024 * 1024;

function Memory({ view }: { view: NodeView }) {
    const all = view.host?.memory_mib ?? 0;
    const free = view.host?.memory_free_mib ?? 0;

    return all === 0 ? "–" : <Meter used label={_("Memory in use")} value={100 - free / all * 100}
        text={fill(_("$0 free"), bytes(free * MIB))} />;
}

function IfItDied({ view }: { view: NodeView }) {
    const without = view.room?.without_room;

    if (without === undefined || !view.node.online)
        return "–";
    if (without.length === 0)
        return <Status judged={{ level: "success", text: _("Its VMs would fit elsewhere") }} />;
    return <Status judged={{ level: "warning", text: fill(_("No capacity for $0"), without.join(", ")) }} />;
}

function back(node: string): void {
    begin<DrainResult>(`undrain ${node}`, fill(_("Use $0 again"), node), ["undrain", "--", node],
        result => [fill(_("$0 takes VMs again"), node),
            ...result.moved > 0 ? [count("$0 VM came back", "$0 VMs came back", result.moved)] : []].join("; "));
}

function Actions({ view, draining, ask }: { view: NodeView; draining: Task | undefined; ask: () => void }) {
    const { node, online, standby } = view.node;

    if (draining !== undefined)
        return <Button variant="secondary" size="sm" onClick={draining.stop}
            aria-label={fill(_("Stop emptying $0"), node)}>{_("Stop")}</Button>;
    if (standby)
        return <Button variant="secondary" size="sm" onClick={() => { back(node); }} isDisabled={!online}
            aria-label={fill(_("Use again: $0"), node)}>{_("Use again")}</Button>;
    return <Button variant="secondary" size="sm" onClick={ask} isDisabled={!online}
        aria-label={fill(_("Drain $0"), node)}>{_("Drain")}</Button>;
}

function Row({ view, tasks, ask }: { view: NodeView; tasks: Task[]; ask: () => void }) {
    const { node } = view.node;
    const draining = tasks.find(t => t.key === drainKey(node) && t.state === "running");
    const load = view.host?.load_percent;

    return (
        <Tbody data-node={node}>
            <Tr>
                <Td dataLabel={_("Node")}><strong>{node}</strong></Td>
                <Td dataLabel={_("State")}>
                    {draining !== undefined
                        ? <Status judged={{ level: "info", text: count("Being emptied: $0 VM left",
                            "Being emptied: $0 VMs left", view.vms.length) }} />
                        : <Status judged={judgeNode(view)} />}
                </Td>
                <Td dataLabel={_("VMs")}>{view.vms.length}</Td>
                <Td dataLabel={_("Load")}>
                    {load === undefined ? "–" : <Meter used label={_("Load")} value={load} text={`${String(load)} %`} />}
                </Td>
                <Td dataLabel={_("Memory")}><Memory view={view} /></Td>
                <Td dataLabel={_("If it fails")}><IfItDied view={view} /></Td>
                <Td modifier="fitContent" className="qm-last"><Actions view={view} draining={draining} ask={ask} /></Td>
            </Tr>
            {view.leaving.length > 0 && <Tr><Td colSpan={7}>
                {view.leaving.map(job => <JobProgress key={job.uuid} job={job} />)}
            </Td></Tr>}
        </Tbody>
    );
}

function DrainDialog({ view, close }: { view: NodeView; close: () => void }) {
    const { node } = view.node;
    const without = view.room?.without_room ?? [];
    const drain = () => {
        begin<DrainResult>(drainKey(node), fill(_("Drain $0"), node), ["drain", "--yes", "--", node],
            () => fill(_("$0 is empty: it is safe to switch it off"), node));
        close();
    };

    return (
        <Modal isOpen variant="small" onClose={close} aria-labelledby="drain-title">
            <ModalHeader title={fill(_("Drain $0?"), node)} labelId="drain-title"
                description={_("Its VMs move to the other nodes, and it takes none until you say so.")} />
            <ModalBody className="qm-content">
                {without.length > 0 && <Alert isInline component="h2" variant="warning"
                    title={fill(_("The other nodes may have no capacity for $0"), without.join(", "))} />}
                {view.vms.length === 0
                    ? <p>{_("No VM runs there.")}</p>
                    : <List aria-label={_("VMs that move")}>
                        {view.vms.map(vm => <ListItem key={vm}>{vm}</ListItem>)}
                    </List>}
            </ModalBody>
            <ModalFooter>
                <Button variant="primary" onClick={drain}>{_("Drain")}</Button>
                <Button variant="link" onClick={close}>{_("Cancel")}</Button>
            </ModalFooter>
        </Modal>
    );
}

export function NodesPage({ cluster, jobs }: { cluster: Cluster; jobs: Job[] }) {
    const [asked, ask] = useState<string | null>(null);
    const tasks = useTasks();
    /* Figures of a node change with what runs there. */
    const turn = JSON.stringify([cluster.nodes, cluster.vms.map(vm => [vm.owner, vm.state])]);
    const hosts = useAnswer<HostsReport>(["hosts"], turn);
    const rooms = useAnswer<CapacityReport>(["capacity"], turn);
    const views = viewNodes(cluster, underWay(jobs), hosts.value?.hosts ?? [], rooms.value?.nodes ?? []);
    const chosen = views.find(view => view.node.node === asked);

    useEffect(() => { void takeUpDrains(); }, []);
    return (
        <>
            {hosts.error !== null && <Trouble error={hosts.error} again={hosts.again} />}
            <Table variant="compact" aria-label={_("Nodes of the cluster")} gridBreakPoint="grid-lg">
                <Thead>
                    <Tr>
                        <Th>{_("Node")}</Th><Th>{_("State")}</Th><Th>{_("VMs")}</Th><Th>{_("Load")}</Th>
                        <Th>{_("Memory")}</Th><Th>{_("If it fails")}</Th><Th screenReaderText={_("Actions")} />
                    </Tr>
                </Thead>
                {views.map(view => <Row key={view.node.node} view={view} tasks={tasks}
                    ask={() => { ask(view.node.node); }} />)}
            </Table>
            {chosen !== undefined && <DrainDialog view={chosen} close={() => { ask(null); }} />}
        </>
    );
}
