// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * The VMs of the cluster, one row each, with what may be done with them.
 */
import { useState } from "react";
import type { Ref } from "react";
import {
    ActionsColumn, Button, EllipsisVIcon, EmptyState, EmptyStateBody, MenuToggle,
    SearchInput, Table, Tbody, Td, Th, Thead, Toolbar, ToolbarContent, ToolbarItem, Tr,
} from "../patternfly.ts";
import type { IAction } from "../patternfly.ts";
import { useAnswer, useNow, useVisits } from "../answers.ts";
import type { Cluster } from "../model/cluster.ts";
import { commandName, keyOf, nameOf } from "../model/cluster.ts";
import { ago, duration } from "../model/format.ts";
import { useIncidents } from "../feed.ts";
import { lastOutage } from "../model/incident.ts";
import { jobOf } from "../model/job.ts";
import { lastPauses, pastOf } from "../model/past.ts";
import type { HistoryReport, Job, Vm } from "../model/report.ts";
import { abilitiesOf, healthOf, nodeOf, stateOf, storageOf } from "../model/vm.ts";
import type { Abilities } from "../model/vm.ts";
import { _, count, fill } from "../model/text.ts";
import { open } from "../place.ts";
import { JobProgress, Status } from "./parts.tsx";
import { CreateDialog } from "./create.tsx";
import { FailoverCell } from "./failover.tsx";
import { MoveDialog } from "./move.tsx";
import { PowerDialog } from "./power.tsx";
import type { Power } from "./power.tsx";
import { ProtectDialog, Unprotected } from "./protect.tsx";
import { Usage } from "./usage.tsx";
import { DataDialog, dataTitles } from "./vm-data.tsx";
import type { DataTask } from "./vm-data.tsx";
import { Details } from "./vm-details.tsx";
import { SettingsDialog } from "./vm-settings.tsx";

type Dialog = { kind: "move" | "placement" | "disk"; vm: Vm } | { kind: "power"; vms: Vm[]; power: Power } |
    { kind: "data"; vm: Vm; task: DataTask; title: string } | { kind: "protect" | "create" } | null;

interface Shown {
    cluster: Cluster;
    jobs: Job[];
}

interface RowProps extends Shown {
    vm: Vm;
    index: number;
    now: number;
    pause: number | undefined;
    selected: boolean;
    select: (on: boolean) => void;
    show: (dialog: Dialog) => void;
}

/** What can be done to all of these VMs. */
function powersOf(vms: Vm[], { cluster, jobs }: Shown, show: (dialog: Dialog) => void): IAction[] {
    const power = (title: string, what: Power, able: (can: Abilities, vm: Vm) => boolean): IAction => ({
        title,
        isDisabled: !vms.every(vm => able(abilitiesOf(vm, cluster.nodes, jobOf(jobs, vm)), vm)),
        onClick: () => { show({ kind: "power", vms, power: what }); },
    });

    return [
        power(_("Start"), "start", can => can.start),
        power(_("Stop"), "stop", can => can.stop),
        power(_("Shut down"), "shutdown", (can, vm) => can.stop || vm.state === "SAVED"),
        power(_("Power off"), "poweroff", (can, vm) => can.stop || vm.state === "SAVED"),
        power(_("Reboot"), "reboot", (can, vm) => can.stop && vm.state === "RUNNING"),
        { isSeparator: true },
        power(_("Unprotect"), "unprotect", can => can.start || can.stop),
        power(_("Remove"), "remove", can => can.start || can.stop),
    ];
}

function actionsOf(props: RowProps): IAction[] {
    const { vm, cluster, jobs, show } = props;

    return [
        ...powersOf([vm], props, show),
        { isSeparator: true },
        ...dataTitles().map(([task, title]) =>
            ({ title, isDisabled: vm.resource === null, onClick: () => { show({ kind: "data", vm, task, title }); } })),
        { isSeparator: true },
        { title: _("Placement"), isDisabled: vm.resource === null, onClick: () => { show({ kind: "placement", vm }); } },
        { title: _("Move a disk"), isDisabled: vm.state !== "OFF" && !abilitiesOf(vm, cluster.nodes, jobOf(jobs, vm)).move,
            onClick: () => { show({ kind: "disk", vm }); } },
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
    const can = abilitiesOf(vm, cluster.nodes, job);
    const toggle = () => { expand(!isExpanded); };

    return (
        <Tbody isExpanded={isExpanded} data-vm={name}>
            <Tr>
                <Td expand={{
                    rowIndex: index, isExpanded, expandId: "vm", onToggle: toggle,
                }} />
                <Td>
                    <input type="checkbox" aria-label={fill(_("Select $0"), name)} checked={props.selected}
                        onChange={event => { props.select(event.target.checked); }} />
                </Td>
                <Td dataLabel={_("Name")} modifier="breakWord">
                    {/* The toggle before it is called by this id. */}
                    <strong className="qm-name" id={`simple-node${String(index)}`}>{name}</strong>
                </Td>
                <Td dataLabel={_("Node")}>{nodeOf(vm) ?? "–"}</Td>
                <Td dataLabel={_("State")}>
                    <Status judged={stateOf(vm, cluster.nodes, job)} />
                    {vm.since_us !== undefined && vm.since_us > 0 && job === undefined &&
                        !vm.down && !vm.doing && !vm.stalled &&
                        <div className="qm-quiet">{ago(vm.since_us, now)}</div>}
                </Td>
                <Td dataLabel={_("Health")}>{health !== null
                    ? <Status judged={health} {...health.level !== "success" && health.level !== "unknown" && { onClick: toggle }} />
                    : "–"}</Td>
                <Td dataLabel={_("Usage")} modifier="nowrap">
                    {can.move && !vm.stalled ? <Usage key={nodeOf(vm)} vm={commandName(vm)} /> : "–"}
                </Td>
                <Td dataLabel={_("Failover")}><FailoverCell vm={vm} now={now} explain={toggle} /></Td>
                <Td dataLabel={_("Storage")}>{storage !== null ? <Status judged={storage} /> : "–"}</Td>
                <Td dataLabel={_("Last downtime")}>{pause !== undefined ? duration(pause) : "–"}</Td>
                <Td modifier="fitContent" className="qm-last"><div className="qm-actions">
                    {can.start && nodeOf(vm) === null
                        ? <Button variant="secondary" size="sm" aria-label={fill(_("Start $0"), name)}
                                onClick={() => { show({ kind: "power", vms: [vm], power: "start" }); }}>
                            {_("Start")}
                        </Button>
                        : <Button variant="secondary" size="sm" isDisabled={!can.move}
                                aria-label={fill(_("Move $0"), name)} onClick={() => { show({ kind: "move", vm }); }}>
                            {_("Move")}
                        </Button>}
                    <ActionsColumn items={actionsOf(props)} actionsToggle={toggle =>
                        <MenuToggle ref={toggle.toggleRef as Ref<HTMLButtonElement>} variant="plain"
                            icon={<EllipsisVIcon />} isExpanded={toggle.isOpen} onClick={toggle.onToggle}
                            aria-label={fill(_("More for $0"), name)} />} />
                </div></Td>
            </Tr>
            {job !== undefined && <Tr><Td colSpan={11}><JobProgress job={job} /></Td></Tr>}
            <Tr isExpanded={isExpanded}>
                <Td colSpan={11}>{isExpanded && <Details vm={vm} cluster={cluster} />}</Td>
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

/** What the sortable columns compare, by their index. */
function sortText(column: number, vm: Vm, { nodes }: Cluster): string {
    return [nameOf(vm), nodeOf(vm), stateOf(vm, nodes).text, healthOf(vm, nodes)?.text][column] ?? "";
}

/** Of a VM's last migration or outage, whichever is later. */
function useDowntime(jobs: Job[], now: number): (vm: Vm) => number | undefined {
    const history = useAnswer<HistoryReport>(["history", "--limit", "50"], turnOf(jobs));
    const past = pastOf(history.value?.vms ?? []);
    const pauses = lastPauses(past);
    const incidents = useIncidents();

    return vm => lastOutage(incidents, vm.resource,
        past.find(e => e.kind === "moved" && e.vm === nameOf(vm))?.timeUs ?? 0, now) ?? pauses.get(nameOf(vm));
}

export function VmsPage({ cluster, jobs }: Shown) {
    const [search, setSearch] = useState("");
    const [dialog, show] = useState<Dialog>(null);
    const now = useNow(30_000);
    const visits = useVisits();
    const downtime = useDowntime(jobs, now);
    const wanted = search.trim().toLowerCase();
    const [sortBy, setSortBy] = useState<{ index: number; direction: "asc" | "desc" }>({ index: 0, direction: "asc" });
    const [keys, setKeys] = useState<string[]>([]);
    const vms = cluster.vms.filter(vm => nameOf(vm).toLowerCase().includes(wanted)).toSorted((a, b) =>
        sortText(sortBy.index, a, cluster)
            .localeCompare(sortText(sortBy.index, b, cluster), undefined, { numeric: true }) *
        (sortBy.direction === "asc" ? 1 : -1));
    const selected = vms.filter(vm => keys.includes(keyOf(vm)));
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
                    {selected.length > 0 && <ToolbarItem>
                        <ActionsColumn items={powersOf(selected, { cluster, jobs }, show)} actionsToggle={toggle =>
                            <MenuToggle ref={toggle.toggleRef as Ref<HTMLButtonElement>} isExpanded={toggle.isOpen}
                                    onClick={toggle.onToggle}>
                                {fill(_("$0 selected"), selected.length)}
                            </MenuToggle>} />
                    </ToolbarItem>}
                    <ToolbarItem align={{ default: "alignEnd" }} gap={{ default: "gapSm" }}>
                        <Button variant="secondary" onClick={() => { show({ kind: "create" }); }}>
                            {_("Create a VM")}
                        </Button>
                        <Button variant="primary" onClick={() => { show({ kind: "protect" }); }}>
                            {_("Protect a VM")}
                        </Button>
                    </ToolbarItem>
                </ToolbarContent>
            </Toolbar>
            {vms.length === 0 && <Nobody filtered={wanted !== ""} />}
            {vms.length > 0 && <Table variant="compact" aria-label={_("VMs of the cluster")} gridBreakPoint="grid-lg"
                    className="qm-vms">
                <Thead>
                    <Tr>
                        <Th screenReaderText={_("Details")} />
                        <Th aria-label={_("Selection")}>
                            <input type="checkbox" aria-label={_("Select all")} checked={selected.length === vms.length}
                                onChange={event => { setKeys(event.target.checked ? vms.map(keyOf) : []); }} />
                        </Th>
                        {[_("Name"), _("Node"), _("State"), _("Health")].map((title, columnIndex) =>
                            <Th key={title} modifier="nowrap" sort={{
                                sortBy, columnIndex,
                                onSort: (_event, index, direction) => { setSortBy({ index, direction }); },
                            }}>{title}</Th>)}
                        <Th modifier="nowrap">{_("Usage")}</Th>
                        <Th modifier="nowrap">{_("Failover")}</Th><Th modifier="nowrap">{_("Storage")}</Th>
                        <Th modifier="wrap">{_("Last downtime")}</Th>
                        <Th screenReaderText={_("Actions")} />
                    </Tr>
                </Thead>
                {vms.map((vm, index) => <Row key={keyOf(vm)} vm={vm} index={index} cluster={cluster} jobs={jobs}
                    now={now} pause={downtime(vm)} show={show} selected={keys.includes(keyOf(vm))}
                    select={on => { setKeys(on ? [...keys, keyOf(vm)] : keys.filter(key => key !== keyOf(vm))); }} />)}
            </Table>}
            <Unprotected turn={[cluster.vms.length, visits].join()} />
            {dialog?.kind === "create" && <CreateDialog close={close} />}
            {dialog?.kind === "move" && <MoveDialog vm={dialog.vm} jobs={jobs} close={close} />}
            {dialog?.kind === "power" && <PowerDialog vms={dialog.vms} power={dialog.power} close={close} />}
            {(dialog?.kind === "placement" || dialog?.kind === "disk") &&
                <SettingsDialog kind={dialog.kind} vm={dialog.vm} cluster={cluster} close={close} />}
            {dialog?.kind === "data" &&
                <DataDialog vm={dialog.vm} task={dialog.task} title={dialog.title} close={close} />}
            {dialog?.kind === "protect" && <ProtectDialog close={close} />}
        </>
    );
}
