// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * The backup schedule as the options of quickmig schedule set.
 */
export interface Schedule {
    directory: string;
    at: string;
    days: string | null;
    next_us: number;
    keep: number;
    keep_daily: number;
    keep_weekly: number;
    keep_monthly: number;
    bandwidth: number;
    exclude: string[];
    rehearse: boolean;
    scratch: string | null;
}

const MIB = 1 << 20;

function text(number: number): string {
    return number === 0 ? "" : String(number);
}

/** Also those that the page does not show: the command replaces the whole schedule. */
export function scheduleFields(s: Schedule | null): Record<string, string> {
    if (s === null)
        return { at: "01:30", "keep-daily": "7", "keep-weekly": "4" };
    return {
        at: s.at,
        days: s.days ?? "",
        keep: text(s.keep),
        "keep-daily": text(s.keep_daily),
        "keep-weekly": text(s.keep_weekly),
        "keep-monthly": text(s.keep_monthly),
        bandwidth: s.bandwidth > 0 && s.bandwidth % MIB === 0 ? `${text(s.bandwidth / MIB)}M` : text(s.bandwidth),
        exclude: s.exclude.join(","),
        scratch: s.scratch ?? "",
    };
}

export function scheduleCommand(directory: string, fields: Record<string, string>, rehearse: boolean): string[] {
    const options = Object.entries(fields).filter(([, value]) => value.trim() !== "")
        .map(([name, value]) => `--${name}=${value.trim()}`);

    return ["schedule", "set", ...options, ...rehearse ? ["--rehearse"] : [], "--", directory];
}
