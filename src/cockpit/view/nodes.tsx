// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * The nodes: what is left on each, whether the others could take its VMs, and
 * emptying one for maintenance.
 */
import { useEffect, useState } from "react";
import {
    Button, List, ListItem, Modal, ModalBody, ModalFooter, ModalHeader, Table, Tbody, Td, Th, Thead, Tr,
} from "../patternfly.ts";
import { useAnswer } from "../answers.ts";
import type { Cluster } from "../model/cluster.ts";
import { bytes } from "../model/format.ts";
import { underWay } from "../model/job.ts";
import { judgeFailure, judgeNode, viewNodes } from "../model/node.ts";
import type { NodeView } from "../model/node.ts";
import type { CapacityReport, DrainResult, HostsReport, Job } from "../model/report.ts";
import { _, count, fill } from "../model/text.ts";
import { begin, drainKey, takeUpDrains, useTasks } from "../tasks.ts";
import type { Task } from "../tasks.ts";
import { Effects, JobProgress, Meter, Refusal, Status, Trouble } from "./parts.tsx";

const MIB = 1024 * 1024;

function Memory({ view }: { view: NodeView }) {
    const all = view.host?.memory_mib ?? 0;
    const free = view.host?.memory_free_mib ?? 0;

    return all === 0 ? "–" : <Meter label={_("Memory")} used={100 - free / all * 100}
        note={fill(_("$0 free"), bytes(free * MIB))} />;
}

function back(node: string): void {
    begin<DrainResult>(`undrain ${node}`, fill(_("Undrain $0"), node), ["undrain", "--", node],
        result => [fill(_("$0 is out of standby"), node),
            ...result.moved > 0 ? [count("$0 VM came back", "$0 VMs came back", result.moved)] : []].join("; "));
}

function Actions({ view, draining, ask }: { view: NodeView; draining: Task | undefined; ask: () => void }) {
    const { node, online, standby } = view.node;

    if (draining !== undefined)
        return <Button variant="secondary" size="sm" onClick={draining.stop}
            aria-label={fill(_("Stop draining $0"), node)}>{_("Stop")}</Button>;
    if (standby)
        return <Button variant="secondary" size="sm" onClick={() => { back(node); }} isDisabled={!online}
            aria-label={fill(_("Undrain $0"), node)}>{_("Undrain")}</Button>;
    return <Button variant="secondary" size="sm" onClick={ask} isDisabled={!online}
        aria-label={fill(_("Drain $0"), node)}>{_("Drain")}</Button>;
}

function Row({ view, tasks, ask }: { view: NodeView; tasks: Task[]; ask: () => void }) {
    const { node } = view.node;
    const draining = tasks.find(t => t.key === drainKey(node) && t.state === "running");
    const load = view.host?.load_percent;
    const failure = judgeFailure(view);

    return (
        <Tbody data-node={node}>
            <Tr>
                <Td dataLabel={_("Node")}><strong>{node}</strong></Td>
                <Td dataLabel={_("State")}>
                    {draining !== undefined
                        ? <Status judged={{ level: "info", text: count("Draining: $0 VM left",
                            "Draining: $0 VMs left", view.vms.length) }} />
                        : <Status judged={judgeNode(view)} />}
                </Td>
                <Td dataLabel={_("VMs")}>{view.vms.length}</Td>
                <Td dataLabel={_("Load")}>
                    {load === undefined ? "–" : <Meter label={_("CPU")} used={load} />}
                </Td>
                <Td dataLabel={_("Memory")}><Memory view={view} /></Td>
                <Td dataLabel={_("If it fails")}>{failure !== null ? <Status judged={failure} /> : "–"}</Td>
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
    const { value: plan, error, busy } = useAnswer<DrainResult>(["drain", "--dry-run", "--", node]);
    const force = error?.canForce === true;
    const drain = () => {
        begin<DrainResult>(drainKey(node), fill(_("Drain $0"), node),
            ["drain", "--yes", ...force ? ["--force"] : [], "--", node],
            result => fill(result.safe === false
                ? _("$0 is in standby, but not safe to switch off")
                : _("$0 is empty: it is safe to switch it off"), node));
        close();
    };

    return (
        <Modal isOpen variant="small" onClose={close} aria-labelledby="drain-title">
            <ModalHeader title={fill(_("Drain $0?"), node)} labelId="drain-title"
                description={_("Its VMs migrate to the other nodes, and it stays in standby until you undrain it.")} />
            <ModalBody className="qm-content">
                {view.vms.length === 0
                    ? <p>{_("No VM runs there.")}</p>
                    : <List aria-label={_("VMs that move")}>
                        {view.vms.map(vm => <ListItem key={vm}>{vm}</ListItem>)}
                    </List>}
                <Refusal title={fill(force ? _("Draining $0 has harmful effects") : _("$0 cannot be drained"), node)}
                    error={error} />
                <Effects effects={(plan?.effects ?? []).filter(effect => !effect.vm || effect.action !== "migrate")} />
            </ModalBody>
            <ModalFooter>
                <Button variant={force ? "danger" : "primary"} onClick={drain} isLoading={busy}
                        isDisabled={plan === null && !force}>
                    {force ? _("Drain anyway") : _("Drain")}
                </Button>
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
