// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Incidents, and their timeline.
 */
export interface ClusterEvent {
    id: string;
    time_us: number;
    type: string;
    severity: "info" | "warning" | "error";
    subject: string;
    vm: string | null;
    text: string;
}

export interface Span extends ClusterEvent {
    began_us: number;
    ended_us: number | null;
}

export interface Incident {
    id: string;
    began_us: number;
    ended_us: number | null;
    severity: "warning" | "error";
    acknowledged: boolean;
    text: string;
    /** of the times in the text, in seconds */
    utc_offset?: number;
    problems: Span[];
}

export interface Lane {
    subject: string;
    /** left and width in percent */
    bars: { span: Span; left: number; width: number; lastedUs: number }[];
    /** all of its outages together, without warnings; null: it had none */
    outageUs: number | null;
}

/** Converts the times in its text from the node's time zone to the browser's, which the page uses. */
export function inBrowserZone(incident: Incident): Incident {
    const { text, began_us, utc_offset } = incident;

    if (utc_offset === undefined)
        return incident;
    const shift = -new Date(began_us / 1000).getTimezoneOffset() - utc_offset / 60;
    return {
        ...incident,
        text: text.replace(/(?<= at )(\d\d):(\d\d)(?![\d:]\w)/g, (_time, hours: string, minutes: string) =>
            new Date(Date.UTC(1970, 0, 2, Number(hours), Number(minutes) + shift)).toISOString().slice(11, 16)),
    };
}

const NARROWEST = 0.5; /* percent */

/* A VM can stall and then go down, so its outages may overlap. */
function outageOf(bars: Lane["bars"]): number | null {
    const outages = bars.filter(bar => bar.span.severity === "error")
        .toSorted((a, b) => a.span.began_us - b.span.began_us);
    let total = 0, counted = -Infinity;

    for (const { span, lastedUs } of outages) {
        const end = span.began_us + lastedUs;

        total += Math.max(end - Math.max(span.began_us, counted), 0);
        counted = Math.max(counted, end);
    }
    return outages.length > 0 ? total : null;
}

/** A lane for each node, then for each VM. */
export function timelineOf(incident: Incident, nowUs: number): Lane[] {
    const until = incident.ended_us ?? Math.max(nowUs, ...incident.problems.map(p => p.ended_us ?? p.began_us));
    const percent = (us: number) => 100 * us / Math.max(until - incident.began_us, 1);
    const lanes = new Map<string, Omit<Lane, "outageUs">>();

    for (const span of incident.problems.toSorted((a, b) => Number(a.vm !== null) - Number(b.vm !== null))) {
        const key = `${span.vm === null ? "node" : "vm"} ${span.subject}`;
        const lane = lanes.get(key) ?? { subject: span.subject, bars: [] };
        const lastedUs = (span.ended_us ?? until) - span.began_us;

        lane.bars.push({
            span, lastedUs,
            left: Math.min(percent(Math.max(span.began_us - incident.began_us, 0)), 100 - NARROWEST),
            width: Math.max(percent(lastedUs), NARROWEST),
        });
        lanes.set(key, lane);
    }
    return [...lanes.values()].map(lane => ({ ...lane, outageUs: outageOf(lane.bars) }));
}

/** How long the resource's last outage has lasted, if that is after @afterUs. */
export function lastOutage(incidents: Incident[], resource: string | null, afterUs: number, nowUs: number):
number | undefined {
    const last = incidents.flatMap(incident => incident.problems)
        .filter(p => p.vm !== null && p.vm === resource && p.severity === "error" && (p.ended_us ?? nowUs) > afterUs)
        .toSorted((a, b) => a.began_us - b.began_us).at(-1);

    return last && Math.max((last.ended_us ?? nowUs) - last.began_us, 0);
}
