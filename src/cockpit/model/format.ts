// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Sizes, durations and times as people read them.
 */
import { _, fill, language } from "./text.ts";

const UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

function digits(value: number): string {
    return value.toLocaleString(language(), { maximumFractionDigits: value < 10 ? 1 : 0 });
}

export function bytes(size: number): string {
    let unit = 0;
    while (size >= 1024 && unit < UNITS.length - 1) {
        size /= 1024;
        unit++;
    }
    return `${digits(size)} ${UNITS[unit] ?? ""}`;
}

/** As storage people count: 1 MB is a million. */
export function speed(bytesPerSecond: number): string {
    return `${digits(bytesPerSecond / 1e6)} MB/s`;
}

export function duration(us: number): string {
    if (us < 1e6)
        return `${digits(us / 1e3)} ms`;
    if (us < 60e6)
        return `${digits(us / 1e6)} s`;
    if (us < 3600e6)
        return fill(_("$0 min"), digits(us / 60e6));
    return fill(_("$0 h"), digits(us / 3600e6));
}

const STEPS: [Intl.RelativeTimeFormatUnit, number][] = [
    ["day", 86400], ["hour", 3600], ["minute", 60],
];

/** "3 minutes ago"; both in microseconds since 1970. */
export function ago(us: number, nowUs: number): string {
    const seconds = Math.max(0, (nowUs - us) / 1e6);
    for (const [unit, length] of STEPS)
        if (seconds >= length)
            return new Intl.RelativeTimeFormat(language(), { numeric: "auto" })
                .format(-Math.floor(seconds / length), unit);
    return _("just now");
}

/** With the 24-hour clock in every language, like the times within quickmig's texts. */
export function moment(us: number): string {
    return new Date(us / 1000).toLocaleString(language(),
        { dateStyle: "short", timeStyle: "medium", hourCycle: "h23" });
}
