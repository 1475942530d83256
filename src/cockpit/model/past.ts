// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * What has happened to the VMs, made from the transitions in their vaults: a
 * move is four of them, and people ask for moves.
 */
import type { Incident } from "./incident.ts";
import type { HistoryEntry, Vm, VmHistory, VmState } from "./report.ts";
import { _ } from "./text.ts";

export type EventKind = "moved" | "restored" | "booted" | "recovered" | "saved" | "stopped" | "stayed" |
    "unsaved" | "taken" | "failed" | "changed";

export interface PastEvent {
    id: string;
    vm: string;
    uuid?: string | undefined;
    kind: EventKind;
    timeUs: number;
    from: string | null;
    to: string | null;
    pauseUs: number;
    bytes: number;
    tookUs: number;
    cause: string;
}

export const KINDS: Record<EventKind, () => string> = {
    moved: () => _("Moved"),
    restored: () => _("Restored"),
    booted: () => _("Booted"),
    recovered: () => _("Failed over"),
    saved: () => _("Saved"),
    stopped: () => _("Off"),
    unsaved: () => _("Save failed"),
    taken: () => _("Adopted"),
    failed: () => _("Start failed"),
    changed: () => _("Configuration changed"),
    stayed: () => _("Migration aborted"),
};

/* Stored causes that say more than their transition. */
const TITLES: [RegExp, () => string][] = [
    [/^taken over from libvirt/, () => _("Protected")],
    [/^(handed back to libvirt|unprotected)/, () => _("Unprotected")],
    [/^not taken over/, () => _("Not protected")],
    [/^vault rebuilt/, () => _("Vault rebuilt")],
    [/^guest paused outside/, () => _("Paused")],
    [/^guest resumed outside/, () => _("Resumed")],
    [/^saved state discarded/, () => _("Saved memory discarded")],
    [/^powered off/, () => _("Powered off")],
    [/^(the |save failed, )?guest shut down/, () => _("Shut down")],
    [/^backed up as /, () => _("Backed up")],
    [/^backup failed: /, () => _("Backup failed")],
    [/^restored from backup /, () => _("Restored from a backup")],
    [/^reverted to snapshot /, () => _("Reverted to a snapshot")],
    [/^snapshot .* created$/, () => _("Snapshot taken")],
    [/^snapshot .* deleted$/, () => _("Snapshot deleted")],
];

function causeTitle(cause: string): string | undefined {
    return TITLES.find(([pattern]) => pattern.test(cause))?.[1]();
}

export function titleOf(event: PastEvent): string {
    return causeTitle(event.cause) ?? KINDS[event.kind]();
}

function runs(state: VmState): boolean {
    return state === "RUNNING";
}

/* The first entry of a save: a restore afterwards belongs to it. */
interface Saving {
    beganUs: number;
    node: string | null;
    bytes: number;
    stop: boolean;
}

/* Stored formats: see src/base/cause.c. */
const STOPPING = "saving state for a stop";
const BOOTED = "booted";

/* A boot is recorded before it is tried.  If it fails, a later entry has the reason,
 * and the stop that cleans up is no event. */
function kindOf(entry: HistoryEntry, before: HistoryEntry | undefined, after: HistoryEntry | undefined,
    runsOn: string | null, saving: Saving | null): EventKind | null {
    const sameRun = entry.generation !== undefined && entry.generation === before?.generation;
    const cause = entry.cause ?? "";
    if (entry.failed)
        return runs(entry.to) && !sameRun ? null : "failed";
    if (before?.failed && runs(before.to) && entry.to === "OFF")
        return null;
    if (entry.from === entry.to && (causeTitle(cause) !== undefined || (runs(entry.to) && sameRun)))
        return "changed";
    if (entry.direct)
        return runs(entry.to) ? "moved" : null;
    if (entry.to === "SAVED")
        return entry.from === "SAVING" && (saving?.stop || after?.to !== "RESTORING") ? "saved" : null;
    if (!runs(entry.to))
        return entry.to === "OFF" && entry.from !== "OFF" ? "stopped" : null;
    if (cause.startsWith(BOOTED))
        return cause.startsWith(`${BOOTED}: owner lost`) || (["RUNNING", "SAVING"].includes(entry.from) &&
            runsOn !== null && entry.node !== runsOn) ? "recovered" : "booted";
    if (entry.from === "RESTORING")
        return saving !== null && saving.node !== entry.node ? "moved" : "restored";
    if (entry.from === "SAVING")
        return saving?.stop ? "unsaved" : "stayed";
    return "taken";
}

function eventsOf(history: VmHistory): PastEvent[] {
    const name = history.vm ?? history.vault ?? "?";
    const events: PastEvent[] = [];
    let runsOn: string | null = null;
    let saving: Saving | null = null;

    const add = (kind: EventKind, entry: HistoryEntry) => {
        const whole = saving !== null && (kind === "moved" || kind === "stayed") ? saving : null;
        events.push({
            id: `${history.uuid ?? name}/${String(entry.sequence)}`,
            vm: name,
            uuid: history.uuid,
            kind,
            timeUs: entry.time_us,
            from: kind === "moved" ? whole?.node ?? runsOn : kind === "recovered" ? runsOn : null,
            to: entry.node,
            pauseUs: kind === "saved" ? 0 : entry.pause_us, /* it ends with the restore */
            bytes: entry.bytes > 0 ? entry.bytes : whole?.bytes ?? 0,
            tookUs: whole !== null ? entry.time_us - whole.beganUs : entry.duration_us,
            cause: entry.cause ?? "",
        });
    };

    for (const [i, entry] of history.entries.entries()) {
        const kind = kindOf(entry, history.entries[i - 1], history.entries[i + 1], runsOn, saving);
        if (entry.to === "SAVING")
            saving = { beganUs: entry.time_us, node: entry.node, bytes: 0, stop: entry.cause === STOPPING };
        else if ((entry.to === "SAVED" || (entry.direct && entry.to === "OFF")) && saving !== null)
            saving.bytes = entry.bytes;
        if (kind !== null)
            add(kind, entry);
        if (kind !== null && kind !== "changed" && !entry.failed && (kind !== "saved" || saving?.stop))
            saving = null;
        if (runs(entry.to) && !entry.failed && kind !== "changed")
            runsOn = entry.node;
    }
    return events;
}

/** Newest first. */
export function pastOf(histories: VmHistory[]): PastEvent[] {
    return histories.flatMap(eventsOf).sort((a, b) => b.timeUs - a.timeUs);
}

/** A boot that ended an outage has that as its downtime. */
export function withOutages(events: PastEvent[], incidents: Incident[], vms: Vm[]): PastEvent[] {
    const resources = new Map(vms.map(vm => [vm.uuid, vm.resource]));
    const outages = incidents.flatMap(incident => incident.problems).filter(p => p.severity === "error");

    return events.map(e => e.kind !== "booted" && e.kind !== "recovered" ? e : {
        ...e,
        pauseUs: Math.max(e.pauseUs, ...outages.map(({ vm, began_us, ended_us }) =>
            vm !== null && vm === resources.get(e.uuid) && ended_us !== null &&
            began_us <= e.timeUs && e.timeUs <= ended_us ? ended_us - began_us : 0)),
    });
}

export interface Filter {
    vm: string;
    node: string;
}

export function filterPast(events: PastEvent[], filter: Filter): PastEvent[] {
    const text = filter.vm.trim().toLowerCase();
    return events.filter(e =>
        (text === "" || e.vm.toLowerCase().includes(text)) &&
        (filter.node === "" || e.from === filter.node || e.to === filter.node));
}

/** The pauses of moves, oldest first, for a chart. */
export function pausesOf(events: PastEvent[], most: number): PastEvent[] {
    return events.filter(e => e.kind === "moved" && e.pauseUs > 0).slice(0, most).reverse();
}

/** By VM: the pause of its last move. */
export function lastPauses(events: PastEvent[]): Map<string, number> {
    const pauses = new Map<string, number>();
    for (const e of events)
        if (e.kind === "moved" && e.pauseUs > 0 && !pauses.has(e.vm))
            pauses.set(e.vm, e.pauseUs);
    return pauses;
}
