// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * The VMs of the cluster, one row each, with what may be done with them.
 */
import { useState } from "react";
import type { ReactNode, Ref } from "react";
import {
    ActionsColumn, Button, DescriptionList, DescriptionListDescription, DescriptionListGroup,
    DescriptionListTerm, EllipsisVIcon, EmptyState, EmptyStateBody, ExpandableRowContent, List, ListItem, MenuToggle,
    SearchInput, Table, Tbody, Td, Th, Thead, Toolbar, ToolbarContent, ToolbarItem, Tr,
} from "../patternfly.ts";
import type { IAction } from "../patternfly.ts";
import { useAnswer, useNow } from "../answers.ts";
import type { Cluster } from "../model/cluster.ts";
import { keyOf, nameOf } from "../model/cluster.ts";
import { ago, duration, moment } from "../model/format.ts";
import { jobOf } from "../model/job.ts";
import { lastPauses, pastOf } from "../model/past.ts";
import type { HistoryReport, Job, Vm } from "../model/report.ts";
import { abilitiesOf, healthOf, nodeOf, problemsOf, stateOf, storageOf } from "../model/vm.ts";
import { _, count, fill } from "../model/text.ts";
import { open } from "../place.ts";
import { Command, JobProgress, Status } from "./parts.tsx";
import { FailoverCell, FailoverNodes } from "./failover.tsx";
import { MoveDialog } from "./move.tsx";
import { PowerDialog } from "./power.tsx";
import type { Power } from "./power.tsx";
import { ProtectDialog } from "./protect.tsx";

type Dialog = { kind: "move"; vm: Vm } | { kind: "power"; vm: Vm; power: Power } | { kind: "protect" } | null;

interface Shown {
    cluster: Cluster;
    jobs: Job[];
}

function Details({ vm, cluster }: { vm: Vm; cluster: Cluster }) {
    const problems = problemsOf(vm, cluster.nodes);
    const facts: [string, ReactNode][] = [
        [_("Failover"), vm.failover && <FailoverNodes failover={vm.failover} />],
        [_("Resource"), vm.resource],
        [_("Vault"), vm.vault],
        [_("Last change"), vm.since_us ? `${moment(vm.since_us)}: ${vm.cause ?? ""}` : null],
        [_("Disks on this node"), (vm.gates ?? []).filter(g => g.state !== null)
            .map(g => `${g.disk} ${g.state ?? ""}`).join(", ")],
    ];

    return (
        <ExpandableRowContent>
            {problems.length > 0 && <List isPlain className="qm-problems">
                {problems.map(p => <ListItem key={p.text}>
                    <Status judged={p} />{p.fix !== undefined && <Command>{p.fix}</Command>}
                </ListItem>)}
            </List>}
            <DescriptionList isCompact isHorizontal>
                {facts.filter(([, fact]) => fact).map(([term, fact]) =>
                    <DescriptionListGroup key={term}>
                        <DescriptionListTerm>{term}</DescriptionListTerm>
                        <DescriptionListDescription>{fact}</DescriptionListDescription>
                    </DescriptionListGroup>)}
            </DescriptionList>
        </ExpandableRowContent>
    );
}

interface RowProps extends Shown {
    vm: Vm;
    index: number;
    now: number;
    pause: number | undefined;
    show: (dialog: Dialog) => void;
}

function actionsOf({ vm, cluster, jobs, show }: RowProps): IAction[] {
    const can = abilitiesOf(vm, cluster.nodes, jobOf(jobs, vm));
    const power = (title: string, what: Power, able: boolean): IAction =>
        ({ title, isDisabled: !able, onClick: () => { show({ kind: "power", vm, power: what }); } });

    return [
        power(_("Start"), "start", can.start),
        power(_("Stop"), "stop", can.stop),
        power(_("Reboot"), "reboot", can.stop && vm.state === "RUNNING"),
        { isSeparator: true },
        { title: _("History"), onClick: () => { open(["jobs"], { vm: nameOf(vm) }); } },
    ];
}

function Row(props: RowProps) {
    const { vm, index, cluster, jobs, now, pause, show } = props;
    const [isExpanded, expand] = useState(false);
    const name = nameOf(vm);
    const job = jobOf(jobs, vm);
    const storage = storageOf(vm, cluster.nodes);
    const health = healthOf(vm, cluster.nodes);
    const toggle = () => { expand(!isExpanded); };

    return (
        <Tbody isExpanded={isExpanded} data-vm={name}>
            <Tr>
                <Td expand={{
                    rowIndex: index, isExpanded, expandId: "vm", onToggle: toggle,
                }} />
                <Td dataLabel={_("Name")} modifier="breakWord">
                    {/* The toggle before it is called by this id. */}
                    <strong className="qm-name" id={`simple-node${String(index)}`}>{name}</strong>
                </Td>
                <Td dataLabel={_("Node")}>{nodeOf(vm) ?? "–"}</Td>
                <Td dataLabel={_("State")}>
                    <Status judged={stateOf(vm, cluster.nodes, job)} />
                    {vm.since_us !== undefined && vm.since_us > 0 && job === undefined &&
                        <div className="qm-quiet">{ago(vm.since_us, now)}</div>}
                </Td>
                <Td dataLabel={_("Health")}>{health !== null
                    ? <Status judged={health} {...health.level !== "success" && health.level !== "unknown" && { onClick: toggle }} />
                    : "–"}</Td>
                <Td dataLabel={_("Failover")}><FailoverCell vm={vm} now={now} explain={toggle} /></Td>
                <Td dataLabel={_("Storage")}>{storage !== null ? <Status judged={storage} /> : "–"}</Td>
                <Td dataLabel={_("Last downtime")}>{pause !== undefined ? duration(pause) : "–"}</Td>
                <Td modifier="fitContent" className="qm-last"><div className="qm-actions">
                    <Button variant="secondary" size="sm" isDisabled={!abilitiesOf(vm, cluster.nodes, job).move}
                            aria-label={fill(_("Move $0"), name)} onClick={() => { show({ kind: "move", vm }); }}>
                        {_("Move")}
                    </Button>
                    <ActionsColumn items={actionsOf(props)} actionsToggle={toggle =>
                        <MenuToggle ref={toggle.toggleRef as Ref<HTMLButtonElement>} variant="plain"
                            icon={<EllipsisVIcon />} isExpanded={toggle.isOpen} onClick={toggle.onToggle}
                            aria-label={fill(_("More for $0"), name)} />} />
                </div></Td>
            </Tr>
            {job !== undefined && <Tr><Td colSpan={9}><JobProgress job={job} /></Td></Tr>}
            <Tr isExpanded={isExpanded}>
                <Td colSpan={9}>{isExpanded && <Details vm={vm} cluster={cluster} />}</Td>
            </Tr>
        </Tbody>
    );
}

function Nobody({ filtered }: { filtered: boolean }) {
    return (
        <EmptyState headingLevel="h2" titleText={filtered ? _("No matching VM") : _("No VM yet")}>
            {!filtered && <EmptyStateBody>
                {_("Protect a VM of this host: then the cluster runs it, moves it, and boots it elsewhere if its host fails.")}
            </EmptyStateBody>}
        </EmptyState>
    );
}

/** Changes when a move has ended: then there is a new pause. */
function turnOf(jobs: Job[]): string {
    return jobs.filter(job => job.phase === "done").map(job => `${job.uuid}${String(job.image_id)}`).join();
}

export function VmsPage({ cluster, jobs }: Shown) {
    const [search, setSearch] = useState("");
    const [dialog, show] = useState<Dialog>(null);
    const now = useNow(30_000);
    const history = useAnswer<HistoryReport>(["history", "--limit", "50"], turnOf(jobs));
    const pauses = lastPauses(pastOf(history.value?.vms ?? []));
    const wanted = search.trim().toLowerCase();
    const vms = cluster.vms.filter(vm => nameOf(vm).toLowerCase().includes(wanted));
    const close = () => { show(null); };

    return (
        <>
            <Toolbar>
                <ToolbarContent>
                    <ToolbarItem>
                        <SearchInput aria-label={_("Search by name")} placeholder={_("Search by name")} value={search}
                                onChange={(_event, text) => { setSearch(text); }} onClear={() => { setSearch(""); }} />
                    </ToolbarItem>
                    <ToolbarItem alignSelf="center">{count("$0 VM", "$0 VMs", vms.length)}</ToolbarItem>
                    <ToolbarItem align={{ default: "alignEnd" }}>
                        <Button variant="primary" onClick={() => { show({ kind: "protect" }); }}>
                            {_("Protect a VM")}
                        </Button>
                    </ToolbarItem>
                </ToolbarContent>
            </Toolbar>
            {vms.length === 0 && <Nobody filtered={wanted !== ""} />}
            {vms.length > 0 && <Table variant="compact" aria-label={_("VMs of the cluster")} gridBreakPoint="grid-lg">
                <Thead>
                    <Tr>
                        <Th screenReaderText={_("Details")} />
                        <Th>{_("Name")}</Th><Th>{_("Node")}</Th><Th>{_("State")}</Th><Th>{_("Health")}</Th>
                        <Th width={20}>{_("Failover")}</Th><Th>{_("Storage")}</Th>
                        <Th modifier="wrap">{_("Last downtime")}</Th>
                        <Th screenReaderText={_("Actions")} />
                    </Tr>
                </Thead>
                {vms.map((vm, index) => <Row key={keyOf(vm)} vm={vm} index={index} cluster={cluster} jobs={jobs}
                    now={now} pause={pauses.get(nameOf(vm))} show={show} />)}
            </Table>}
            {dialog?.kind === "move" && <MoveDialog vm={dialog.vm} jobs={jobs} close={close} />}
            {dialog?.kind === "power" && <PowerDialog vm={dialog.vm} power={dialog.power} close={close} />}
            {dialog?.kind === "protect" && <ProtectDialog close={close} />}
        </>
    );
}
