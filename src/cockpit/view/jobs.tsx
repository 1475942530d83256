// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Moves under way, and what has happened to the VMs.
 */
import { useSyncExternalStore } from "react";
import {
    Button, Card, CardBody, CardTitle, EmptyState, FormSelect, FormSelectOption, SearchInput, Table, Tbody, Td, Th,
    Thead, Toolbar, ToolbarContent, ToolbarItem, Tr,
} from "../patternfly.ts";
import { useAnswer } from "../answers.ts";
import { useIncidents, useJobs } from "../feed.ts";
import { chartOf, median } from "../model/chart.ts";
import type { Cluster } from "../model/cluster.ts";
import { bytes, duration, moment } from "../model/format.ts";
import { underWay } from "../model/job.ts";
import { filterPast, pastOf, pausesOf, titleOf, withOutages } from "../model/past.ts";
import type { PastEvent } from "../model/past.ts";
import type { HistoryReport, Job } from "../model/report.ts";
import { _, count, fill } from "../model/text.ts";
import { open, usePlace } from "../place.ts";
import { begin } from "../tasks.ts";
import { JobProgress, Loading, Trouble } from "./parts.tsx";

const HEIGHT = 96;
const LEFT = 56; /* for the scale's words */
const ROWS = 200;
const telephone = window.matchMedia("(max-width: 600px)");

/* Its words stay as large as others. */
function useChartSize(): { width: number; most: number } {
    const isNarrow = useSyncExternalStore(listener => {
        telephone.addEventListener("change", listener);
        return () => { telephone.removeEventListener("change", listener); };
    }, () => telephone.matches);

    return isNarrow ? { width: 280, most: 16 } : { width: 640, most: 48 };
}

function Pauses({ events }: { events: PastEvent[] }) {
    const { width, most } = useChartSize();
    const pauses = pausesOf(events, most);
    const times = pauses.map(e => e.pauseUs);

    if (pauses.length === 0)
        return null;
    const { bars, lines } = chartOf(times, width - LEFT, HEIGHT);
    const summary = `${count("Downtime of the last migration", "Downtime of the last $0 migrations", pauses.length)}: ` +
        fill(_("median $0, longest $1"), duration(median(times)), duration(Math.max(...times)));
    return (
        <Card isCompact>
            <CardTitle component="h2">{summary}</CardTitle>
            <CardBody>
                <svg className="qm-chart" viewBox={`0 -8 ${String(width)} ${String(HEIGHT + 16)}`} role="img"
                        aria-label={summary}>
                    {lines.map(({ y, us }) => <g key={us}>
                        <line x1={LEFT} x2={width} y1={y} y2={y} />
                        <text x={LEFT - 6} y={y + 4} textAnchor="end">{duration(us)}</text>
                    </g>)}
                    {bars.map((bar, i) => {
                        const event = pauses[i];
                        return event && <rect key={event.id} x={LEFT + bar.x} y={bar.y} width={bar.width}
                                height={bar.height}>
                            <title>{`${event.vm}, ${moment(event.timeUs)}: ${duration(event.pauseUs)}`}</title>
                        </rect>;
                    })}
                </svg>
            </CardBody>
        </Card>
    );
}

function whereOf(event: PastEvent): string {
    return event.from !== null && event.from !== event.to
        ? `${event.from} → ${event.to ?? "?"}`
        : event.to ?? "–";
}

function orDash(value: number, shown: (value: number) => string): string {
    return value > 0 ? shown(value) : "–";
}

function Past({ events }: { events: PastEvent[] }) {
    return (
        <Table variant="compact" aria-label={_("History")} gridBreakPoint="grid-lg">
            <Thead>
                <Tr>
                    <Th>{_("Time")}</Th><Th>{_("VM")}</Th><Th>{_("Event")}</Th><Th>{_("Node")}</Th>
                    <Th modifier="nowrap">{_("Downtime")}</Th><Th modifier="nowrap">{_("Duration")}</Th>
                    <Th>{_("Copied")}</Th><Th>{_("Cause")}</Th>
                </Tr>
            </Thead>
            <Tbody>
                {events.slice(0, ROWS).map(event => <Tr key={event.id + event.kind}>
                    <Td dataLabel={_("Time")} modifier="nowrap">{moment(event.timeUs)}</Td>
                    <Td dataLabel={_("VM")} modifier="breakWord">{event.vm}</Td>
                    <Td dataLabel={_("Event")}>{titleOf(event)}</Td>
                    <Td dataLabel={_("Node")} modifier="nowrap">{whereOf(event)}</Td>
                    <Td dataLabel={_("Downtime")} modifier="nowrap">{orDash(event.pauseUs, duration)}</Td>
                    <Td dataLabel={_("Duration")} modifier="nowrap">{orDash(event.tookUs, duration)}</Td>
                    <Td dataLabel={_("Copied")} modifier="nowrap">{orDash(event.bytes, bytes)}</Td>
                    <Td dataLabel={_("Cause")}>{event.cause}</Td>
                </Tr>)}
            </Tbody>
        </Table>
    );
}

/* Migrations have progress bars instead. */
function Operations() {
    return useJobs().state?.operations.filter(op => op.operation !== "move").map(op => {
        const title = [op.node, `${op.operation} ${op.subject ?? ""}`].join(": ");

        return (
            <div key={op.id} className="qm-job">
                <div>{title}<div className="qm-quiet">{op.progress}</div></div>
                {op.cancellable && <Button variant="secondary" size="sm" onClick={() => begin(`cancel ${title}`, title,
                    ["cancel", "--", op.id ?? ""], () => _("Cancelled"))}>{_("Cancel")}</Button>}
            </div>
        );
    });
}

export function JobsPage({ cluster, jobs }: { cluster: Cluster; jobs: Job[] }) {
    const { options } = usePlace();
    const filter = { vm: options.vm ?? "", node: options.node ?? "" };
    const change = (changes: Partial<typeof filter>) => {
        open(["jobs"], Object.fromEntries(Object.entries({ ...filter, ...changes }).filter(([, text]) => text !== "")));
    };
    const running = underWay(jobs);
    /* A migration has ended, or a start has failed. */
    const turn = [jobs.length - running.length, ...cluster.vms.filter(vm => vm.down).map(vm => vm.sequence)].join();
    const history = useAnswer<HistoryReport>(["history", "--limit", "100"], turn);
    const events = filterPast(withOutages(pastOf(history.value?.vms ?? []), useIncidents(), cluster.vms), filter);

    return (
        <>
            <Card isCompact>
                <CardTitle component="h2">{_("In progress")}</CardTitle>
                <CardBody>
                    {running.length === 0 && <p>{_("No migration is in progress.")}</p>}
                    {running.map(job => <JobProgress key={job.uuid} job={job} />)}
                    <Operations />
                </CardBody>
            </Card>
            <Toolbar>
                <ToolbarContent>
                    <ToolbarItem>
                        <SearchInput aria-label={_("VM")} placeholder={_("VM")} value={filter.vm}
                            onChange={(_event, vm) => { change({ vm }); }} onClear={() => { change({ vm: "" }); }} />
                    </ToolbarItem>
                    <ToolbarItem>
                        <FormSelect aria-label={_("Node")} value={filter.node}
                                onChange={(_event, node) => { change({ node }); }}>
                            <FormSelectOption value="" label={_("All nodes")} />
                            {cluster.nodes.map(({ node }) => <FormSelectOption key={node} value={node} label={node} />)}
                        </FormSelect>
                    </ToolbarItem>
                </ToolbarContent>
            </Toolbar>
            <Pauses events={events} />
            {history.error !== null && <Trouble error={history.error} again={history.again} />}
            {history.value === null && history.error === null && <Loading />}
            {history.value !== null && events.length === 0 &&
                <EmptyState headingLevel="h2" titleText={_("No events yet")} />}
            {events.length > 0 && <Past events={events} />}
        </>
    );
}
