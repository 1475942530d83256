// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
import assert from "node:assert/strict";
import { test } from "node:test";
import { moment } from "../model/format.ts";
import { inBrowserZone, lastOutage, timelineOf } from "../model/incident.ts";
import type { Incident, Span } from "../model/incident.ts";

function span(subject: string, vm: string | null, began_us: number, ended_us: number | null): Span {
    return { id: subject, time_us: began_us, type: "", severity: "error", subject, vm, text: "", began_us, ended_us };
}

const incident: Incident = {
    id: "1", began_us: 100, ended_us: null, severity: "error", acknowledged: false, text: "",
    problems: [span("web", "web", 100, 124), span("n2", null, 100, null)],
};

test("nodes come first, and an open problem lasts until now", () => {
    assert.deepEqual(timelineOf(incident, 200).map(lane => [lane.subject, lane.bars[0]?.width]),
        [["n2", 100], ["web", 24]]);
});

test("a lane's duration is that of its outages", () => {
    const warning = (vm: string): Span => ({ ...span(vm, vm, 100, 111), severity: "warning" });
    const problems = [
        warning("db"), warning("web"), span("web", "web", 150, 170), span("web", "web", 120, 130),
        span("web", "web", 155, 160), span("web", "web", 165, 175),
    ];

    assert.deepEqual(timelineOf({ ...incident, problems }, 200).map(lane => [lane.subject, lane.outageUs]),
        [["db", null], ["web", 35]]);
});

test("a banner's time has the 24-hour clock of its text", () => {
    assert.match(moment(new Date(2027, 0, 1, 20, 6, 43).getTime() * 1000), / 20:06:43$/);
    assert.match(moment(new Date(2027, 0, 1, 0, 6, 43).getTime() * 1000), / 00:06:43$/);
});

test("the times in its text are in the browser's zone", () => {
    const began = new Date(2027, 0, 1, 0, 14);
    const text = (ahead: number, time: string): string => inBrowserZone({
        ...incident, began_us: began.getTime() * 1000, utc_offset: (ahead - began.getTimezoneOffset()) * 60,
        text: `n3 failed at ${time}. n3 could not be fenced at ${time}: no route at 10:00:aa`,
    }).text;

    for (const [ahead, time] of [[0, "00:14"], [-60, "23:14"], [345, "05:59"]] as const)
        assert.equal(text(ahead, time), "n3 failed at 00:14. n3 could not be fenced at 00:14: no route at 10:00:aa");
});

test("an outage is the last downtime until the next migration", () => {
    assert.equal(lastOutage([incident], "web", 50, 200), 24);
    assert.equal(lastOutage([incident], "web", 150, 200), undefined);
    assert.equal(lastOutage([incident], null, 0, 200), undefined);
});
