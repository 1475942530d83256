// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Incidents with their timelines, and the list of events.
 */
import {
    Alert, Button, Card, CardBody, CardTitle, Table, Tbody, Td, Th, Thead, Tr,
} from "../patternfly.ts";
import { useAnswer, useNow } from "../answers.ts";
import { useIncidents } from "../feed.ts";
import { duration, moment } from "../model/format.ts";
import { timelineOf } from "../model/incident.ts";
import type { ClusterEvent, Incident } from "../model/incident.ts";
import { _ } from "../model/text.ts";
import { open } from "../place.ts";
import { begin } from "../tasks.ts";
import { Notifications } from "./notifications.tsx";
import { Status } from "./parts.tsx";

const BANNERS = 3;
const CARDS = 20;
const ROWS = 200;

function Acknowledge({ incident }: { incident: Incident }) {
    return !incident.acknowledged &&
        <Button variant="link" isInline onClick={() => begin(`acknowledge ${incident.id}`, _("Acknowledge"),
            ["acknowledge", "--", incident.id], () => _("The incident is acknowledged"))}>
            {_("Acknowledge")}
        </Button>;
}

function isAcute(incident: Incident): boolean {
    return incident.severity === "error" && incident.ended_us === null;
}

/** Above every other section, until they are acknowledged. */
export function IncidentBanners() {
    return useIncidents().filter(incident => !incident.acknowledged).slice(-BANNERS).map(incident =>
        <Alert key={incident.id} isInline component="h2" variant={isAcute(incident) ? "danger" : "warning"}
            className="qm-incident" title={`${moment(incident.began_us)}: ${incident.text}`} actionLinks={<>
                <Button variant="link" isInline onClick={() => { open(["events"]); }}>{_("Timeline")}</Button>
                <Acknowledge incident={incident} />
            </>} />);
}

const SEVERITIES = [
    { severity: "error", label: () => _("Outage") },
    { severity: "warning", label: () => _("Warning, no outage") },
] as const;

function heightOf(severity: string): string {
    return severity === "error" ? "100%" : "40%";
}

function Legend({ incident }: { incident: Incident }) {
    return (
        <ul className="qm-legend qm-quiet" aria-label={_("Legend")}>
            {SEVERITIES.filter(({ severity }) => incident.problems.some(p => p.severity === severity))
                .map(({ severity, label }) => <li key={severity}>
                    <svg aria-hidden><rect className={`qm-${severity}`} width="100%" height={heightOf(severity)} /></svg>
                    {label()}
                </li>)}
        </ul>
    );
}

function Timeline({ incident, now }: { incident: Incident; now: number }) {
    return (
        <div className="qm-timeline" role="group" aria-label={_("Timeline")}>
            {timelineOf(incident, now).map(({ subject, bars, outageUs }) => <div key={bars[0]?.span.id}>
                <span>{subject === "" ? _("Quorum") : subject}</span>
                <svg role="img" aria-label={bars.map(bar => bar.span.text).join("; ")}>
                    {bars.map(({ span, left, width, lastedUs }) =>
                        <rect key={span.id} className={`qm-${span.severity}`} x={`${String(left)}%`}
                                width={`${String(width)}%`} height={heightOf(span.severity)}>
                            <title>{`${moment(span.began_us)}, ${duration(lastedUs)}: ${span.text}`}</title>
                        </rect>)}
                </svg>
                <span className="qm-quiet">{outageUs === null ? _("No outage") : duration(outageUs)}</span>
            </div>)}
            <p className="qm-quiet">
                <span>{moment(incident.began_us)}</span><span>{moment(incident.ended_us ?? now)}</span>
            </p>
            <Legend incident={incident} />
        </div>
    );
}

function IncidentCard({ incident, now }: { incident: Incident; now: number }) {
    return (
        <Card isCompact>
            <CardTitle component="h2" className="qm-fix">
                {moment(incident.began_us)}
                <Status judged={incident.ended_us !== null
                    ? { level: "success", text: _("Over") }
                    : { level: isAcute(incident) ? "danger" : "warning", text: _("Ongoing") }} />
                <Acknowledge incident={incident} />
            </CardTitle>
            <CardBody><p>{incident.text}</p><Timeline incident={incident} now={now} /></CardBody>
        </Card>
    );
}

function EventList({ turn }: { turn: string }) {
    const events = useAnswer<{ events: ClusterEvent[] }>(["events", "--since", "7d"], turn).value?.events ?? [];

    return events.length > 0 &&
        <Table variant="compact" aria-label={_("Events")}>
            <Thead><Tr><Th>{_("Time")}</Th><Th>{_("Event")}</Th></Tr></Thead>
            <Tbody>
                {events.slice(-ROWS).reverse().map(event => <Tr key={event.id}>
                    <Td dataLabel={_("Time")} modifier="fitContent">{moment(event.time_us)}</Td>
                    <Td dataLabel={_("Event")} modifier="breakWord">{event.text}</Td>
                </Tr>)}
            </Tbody>
        </Table>;
}

export function EventsPage() {
    const incidents = useIncidents().slice(-CARDS).reverse();
    const now = useNow(2000);
    const turn = [useNow(30_000), ...incidents.map(incident => incident.text)].join();

    return (
        <>
            {incidents.length === 0 && <p>{_("There has been no incident.")}</p>}
            {incidents.map(incident => <IncidentCard key={incident.id} incident={incident} now={now} />)}
            <Notifications turn={turn} />
            <EventList turn={turn} />
        </>
    );
}
