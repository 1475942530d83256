// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Moves that are under way, and how far they are.
 */
import type { Job, JobSide, Phase } from "./report.ts";
import { duration, speed, bytes } from "./format.ts";
import { _, fill } from "./text.ts";

const ENDED: Phase[] = ["done", "failed", "cancelled"];
/* From then on the state is saved, and the move completes. */
const COMMITTED: Phase[] = ["committed", "takeover", "done"];

export function hasEnded(job: Job): boolean {
    return ENDED.includes(job.phase);
}

export function canCancel(job: Job): boolean {
    return !hasEnded(job) && !COMMITTED.includes(job.phase);
}

export function underWay(jobs: Job[]): Job[] {
    return jobs.filter(job => !hasEnded(job));
}

export function jobOf(jobs: Job[], vm: { uuid?: string; resource: string | null }): Job | undefined {
    return underWay(jobs).find(job => job.uuid === vm.uuid ||
        (job.resource !== null && job.resource === vm.resource));
}

const PHASES: Record<Phase, () => string> = {
    prepare: () => _("Preparing"),
    ready: () => _("Ready to copy"),
    copy: () => _("Copying its memory"),
    wait: () => _("Copied; waiting for Pacemaker"),
    paused: () => _("Handing over"),
    loaded: () => _("Handing over"),
    committed: () => _("State saved"),
    takeover: () => _("Taking over the disks"),
    done: () => _("Moved"),
    failed: () => _("Failed"),
    cancelled: () => _("Cancelled"),
};

export function phaseName(phase: Phase): string {
    return (PHASES[phase] as (() => string) | undefined)?.() ?? phase;
}

/** The side that decides: the source until it has ended. */
function leading(job: Job): JobSide | undefined {
    return job.source ?? job.target;
}

/** "12 of 96 MiB, 80 MB/s, the guest writes 3 MB/s" */
export function progressText(job: Job): string {
    const side = leading(job);
    if (side === undefined || hasEnded(job))
        return side?.text ?? "";
    const parts: string[] = [];
    if (side.total > 0)
        parts.push(fill(_("$0 of $1"), bytes(side.bytes), bytes(side.total)));
    if (job.phase === "copy" && side.rate > 0)
        parts.push(speed(side.rate));
    if (job.phase === "copy" && side.dirty_rate > 0)
        parts.push(fill(_("the guest writes $0"), speed(side.dirty_rate)));
    if (side.expected_pause_ms > 0)
        parts.push(fill(_("expected downtime $0"), duration(side.expected_pause_ms * 1000)));
    return parts.join(", ");
}
