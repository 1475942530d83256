// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * What the page shows all the time: the lines of a command that goes on
 * (--watch), put together.  It runs while somebody looks, and is started again
 * when it ends.
 */
import { useSyncExternalStore } from "react";
import { CommandError, Lines, readAnswer } from "./model/answer.ts";
import type { Ending } from "./model/answer.ts";
import { apply } from "./model/cluster.ts";
import type { Cluster } from "./model/cluster.ts";
import { inBrowserZone } from "./model/incident.ts";
import type { Incident } from "./model/incident.ts";
import type { JobsReport, StatusLine } from "./model/report.ts";
import { asError } from "./command.ts";

const AGAIN_MS = [1000, 2000, 5000, 15000];

export interface Seen<State> {
    state: State | null;
    error: CommandError | null;
}

class Feed<Line, State> {
    private seen: Seen<State> = { state: null, error: null };
    private readonly listeners = new Set<() => void>();
    private process: CockpitProcess | null = null;
    private timer: number | undefined;
    private failures = 0;
    private readonly command: string[];
    private readonly add: (before: State | null, line: Line) => State;

    constructor(command: string[], add: (before: State | null, line: Line) => State) {
        this.command = command;
        this.add = add;
    }

    readonly subscribe = (listener: () => void): (() => void) => {
        this.listeners.add(listener);
        if (this.listeners.size === 1) {
            cockpit.addEventListener("visibilitychange", this.look);
            this.look();
        }
        return () => {
            this.listeners.delete(listener);
            if (this.listeners.size === 0) {
                cockpit.removeEventListener("visibilitychange", this.look);
                this.end();
            }
        };
    };

    readonly snapshot = (): Seen<State> => this.seen;

    private readonly look = (): void => {
        if (cockpit.hidden)
            this.end();
        else if (this.process === null)
            this.begin();
    };

    private begin(): void {
        const lines = new Lines();
        let first = true;
        let rest = "";
        window.clearTimeout(this.timer);
        const process = cockpit.spawn(["quickmig", ...this.command, "--json", "--watch"],
            { superuser: "require", err: "message" });
        this.process = process;
        void process.stream(text => {
            if (this.process !== process)
                return;
            for (const line of lines.take(text)) {
                /* The first line has everything, also after an interruption. */
                rest = line;
                this.take(line, first);
                first = false;
            }
        });
        void process.then(() => { this.ended(process, rest, null); },
            (ending: unknown) => { this.ended(process, rest, ending as Ending); });
    }

    private take(line: string, first: boolean): void {
        try {
            const state = this.add(first ? null : this.seen.state, JSON.parse(line) as Line);
            this.failures = 0;
            this.tell({ state, error: null });
        } catch (error) {
            this.tell({ ...this.seen, error: asError(error) });
        }
    }

    private ended(process: CockpitProcess, last: string, ending: Ending | null): void {
        if (this.process !== process)
            return;
        this.process = null;
        try {
            readAnswer(ending === null ? last : "", ending);
        } catch (error) {
            this.tell({ ...this.seen, error: asError(error) });
        }
        const wait = AGAIN_MS[Math.min(this.failures++, AGAIN_MS.length - 1)];
        this.timer = window.setTimeout(this.look, wait);
    }

    private end(): void {
        const process = this.process;
        this.process = null;
        window.clearTimeout(this.timer);
        process?.close("cancelled");
    }

    private tell(seen: Seen<State>): void {
        this.seen = seen;
        for (const listener of this.listeners)
            listener();
    }
}

const clusterFeed = new Feed<StatusLine, Cluster>(["status"], apply);
const jobsFeed = new Feed<JobsReport, JobsReport>(["jobs"], (_before, line) => line);
const incidentsFeed = new Feed<{ incidents: Incident[] }, Incident[]>(["incidents", "--all"],
    (_before, line) => line.incidents.map(inBrowserZone));

export function useCluster(): Seen<Cluster> {
    return useSyncExternalStore(clusterFeed.subscribe, clusterFeed.snapshot);
}

/** Those that have just ended are among them. */
export function useJobs(): Seen<JobsReport> {
    return useSyncExternalStore(jobsFeed.subscribe, jobsFeed.snapshot);
}

/** Oldest first. */
export function useIncidents(): Incident[] {
    return useSyncExternalStore(incidentsFeed.subscribe, incidentsFeed.snapshot).state ?? [];
}
