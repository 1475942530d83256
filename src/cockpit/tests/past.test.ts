// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
import assert from "node:assert/strict";
import { test } from "node:test";
import { chartOf, median } from "../model/chart.ts";
import { harmless } from "../model/finding.ts";
import { ago, bytes, duration } from "../model/format.ts";
import { canCancel, jobOf, progressText } from "../model/job.ts";
import { filterPast, lastPauses, pastOf, pausesOf, titleOf, withOutages } from "../model/past.ts";
import type { HistoryEntry } from "../model/report.ts";
import { count, fill } from "../model/text.ts";
import { aJob, aVm, entry } from "./samples.ts";

const S = 1e6;

test("a move is one event", () => {
    const entries = [
        entry("n1", "OFF", "OFF", { cause: "new domain XML" }),
        entry("n1", "OFF", "RUNNING", { cause: "booted: VM was off" }),
        entry("n1", "RUNNING", "SAVING"),
        entry("n1", "SAVING", "SAVED", { bytes: 97, duration_us: 5 }),
        entry("n2", "SAVED", "RESTORING"),
        entry("n2", "RESTORING", "RUNNING", { pause_us: 49_000 }),
        entry("n3", "RUNNING", "RUNNING", { cause: "booted: owner lost" }),
        entry("n3", "RUNNING", "SAVING"),
        entry("n3", "SAVING", "RUNNING", { cause: "save failed: guest resumed here" }),
        entry("n3", "RUNNING", "OFF"),
    ];
    const past = pastOf([{ vm: "web", vault: "v", error: null, entries }]);
    assert.deepEqual(past.map(e => [e.kind, e.from, e.to]), [
        ["stopped", null, "n3"], ["stayed", null, "n3"], ["recovered", "n2", "n3"], ["moved", "n1", "n2"],
        ["booted", null, "n1"],
    ]);
    const move = past[3];
    assert.equal(move?.bytes, 97);
    assert.equal(move.tookUs, 3 * S);
    assert.deepEqual([...lastPauses(past)], [["web", 49_000]]);
    assert.equal(pausesOf(past, 10).length, 1);
    assert.equal(filterPast(past, { vm: "WE", node: "n1" }).length, 2);
    assert.equal(filterPast(past, { vm: "db", node: "" }).length, 0);
});

test("a direct migration is a move, and no stop and boot", () => {
    const entries = [
        entry("n1", "RUNNING", "SAVING"),
        entry("n1", "SAVING", "OFF", { direct: true, bytes: 97 }),
        entry("n2", "OFF", "RUNNING", { direct: true, pause_us: 49_000 }),
    ];
    const past = pastOf([{ vm: "web", vault: "v", error: null, entries }]);
    assert.deepEqual(past.map(e => [e.kind, e.from, e.to, e.bytes, e.pauseUs]), [["moved", "n1", "n2", 97, 49_000]]);
});

test("a stop that saves, and a start, are no move", () => {
    const saved = [entry("n1", "RUNNING", "SAVING"), entry("n1", "SAVING", "SAVED")];
    const kinds = (entries: typeof saved) =>
        pastOf([{ vm: "web", vault: "v", error: null, entries }]).map(e => e.kind);
    assert.deepEqual(kinds(saved), ["saved"]);
    assert.deepEqual(kinds([...saved, entry("n1", "SAVED", "RESTORING"), entry("n1", "RESTORING", "RUNNING")]),
        ["restored"]);
    assert.deepEqual(kinds([...saved, entry("n1", "SAVED", "SAVED", { cause: "new domain XML" })]), ["saved"]);
    assert.deepEqual(kinds([entry("n1", "RUNNING", "SAVING", { cause: "saving state for a stop" }),
        entry("n1", "SAVING", "SAVED"), entry("n2", "SAVED", "RESTORING"), entry("n2", "RESTORING", "RUNNING")]),
    ["restored", "saved"]);
});

function titles(...entries: HistoryEntry[]): string[] {
    return pastOf([{ vm: "web", vault: "v", error: null, entries }]).map(titleOf).reverse();
}

test("only a boot is called one, and only a shutdown", () => {
    const cases: [HistoryEntry["from"], HistoryEntry["to"], string, string][] = [
        ["OFF", "RUNNING", "taken over from libvirt", "Protected"],
        ["OFF", "RUNNING", "adopted: the guest was started outside the cluster", "Adopted"],
        ["OFF", "RUNNING", "booted: VM was off", "Booted"],
        ["RESTORING", "RUNNING", "booted: state could not be restored", "Booted"],
        ["SAVING", "RUNNING", "booted: lost while its state was being saved", "Booted"],
        ["RUNNING", "RUNNING", "booted: owner lost", "Failed over"],
        ["RUNNING", "RUNNING", "guest paused outside quickmig", "Paused"],
        ["RUNNING", "OFF", "the guest shut down", "Shut down"],
        ["RUNNING", "OFF", "powered off", "Powered off"],
        ["RUNNING", "OFF", "guest had ended", "Off"],
        ["RUNNING", "OFF", "handed back to libvirt, with its memory", "Unprotected"],
        ["SAVED", "OFF", "saved state discarded by an administrator", "Saved memory discarded"],
    ];

    for (const [from, to, cause, title] of cases)
        assert.deepEqual(titles(entry("n1", from, to, { cause })), [title]);
    assert.deepEqual(titles(entry("n1", "RUNNING", "SAVING", { cause: "saving state for a stop" }),
        entry("n1", "SAVING", "RUNNING")), ["Save failed"]);
});

test("a failover has the downtime of its outage", () => {
    const boot = entry("n2", "RUNNING", "RUNNING", { cause: "booted: owner lost" });
    const past = pastOf([{ vm: "web", uuid: "b9e9", vault: "v", error: null, entries: [boot] }]);
    const downtime = (vm: string, began: number, ended: number): number | undefined => {
        const common = { id: "", severity: "error" as const, text: "",
            began_us: boot.time_us + began, ended_us: boot.time_us + ended };
        const problems = [{ ...common, time_us: 0, type: "", subject: vm, vm }];

        return withOutages(past, [{ ...common, acknowledged: true, problems }], [aVm({ resource: "r" })])[0]?.pauseUs;
    };

    assert.deepEqual([downtime("r", -20, 4), downtime("db", -20, 4), downtime("r", -20, -4)], [24, 0, 0]);
});

test("jobs: whose, how far, and whether they can be cancelled", () => {
    assert.equal(jobOf([aJob("copy")], aVm())?.phase, "copy");
    assert.equal(jobOf([aJob("done")], aVm()), undefined);
    assert.equal(canCancel(aJob("copy")), true);
    assert.equal(canCancel(aJob("committed")), false);
    const source = { phase: "copy" as const, bytes: 1024, total: 2048, rate: 80e6, dirty_rate: 0,
        expected_pause_ms: 49, pause_ms: 0, elapsed_ms: 1, text: null };
    assert.equal(progressText(aJob("copy", { source })), "1 KiB of 2 KiB, 80 MB/s, expected downtime 49 ms");
});

test("sizes, times and numbers", () => {
    assert.equal(bytes(0), "0 B");
    assert.equal(bytes(1536), "1.5 KiB");
    assert.equal(bytes(256 * 2 ** 30), "256 GiB");
    assert.equal(duration(49_000), "49 ms");
    assert.equal(duration(1.5 * S), "1.5 s");
    assert.equal(duration(90 * S), "1.5 min");
    assert.equal(ago(0, 7200 * S), "2 hours ago");
    assert.equal(ago(10 * S, 5 * S), "just now");
    assert.equal(count("$0 VM", "$0 VMs", 1), "1 VM");
    assert.equal(count("$0 VM", "$0 VMs", 2), "2 VMs");
    assert.equal(fill("$1 and $0, $2", "$1", "b"), "b and $1, $2");
    assert.equal(median([3, 1, 2]), 2);
    assert.equal(median([4, 1, 2, 3]), 2.5);
});

test("a chart's bars stay inside", () => {
    for (const pauses of [[1], [49_000], [1e3, 1e4, 1e5, 1e6, 1e7], Array<number>(100).fill(61_000)]) {
        const { bars, lines } = chartOf(pauses, 600, 96);
        assert.equal(bars.length, pauses.length);
        for (const bar of bars)
            assert.ok(bar.x >= 0 && bar.x + bar.width <= 600 && bar.y >= -0.001 && bar.height >= 1,
                JSON.stringify(bar));
        assert.ok(lines.every(line => line.y >= -0.001 && line.y < 96));
    }
});

test("only commands that cannot stop a VM have a button", () => {
    assert.deepEqual(harmless("crm_resource --clear --resource web"), ["crm_resource", "--clear", "--resource", "web"]);
    for (const fix of [null, "", "crm_attribute --type crm_config --name stonith-enabled --update true",
        "crm_resource --clear --resource web; reboot", "crm_resource --clear --resource web   # after reading",
        "crm_resource --clear --resource --force", "crm_resource --ban --resource web",
        "crm_resource --clear --resource web\nreboot"])
        assert.equal(harmless(fix), null, String(fix));
});

test("backups and snapshots have their own titles", () => {
    const event = { id: "", vm: "web", timeUs: 0, from: null, to: null, pauseUs: 0, bytes: 0, tookUs: 0 };
    const causes = ["backed up as 1", "reverted to snapshot s", "snapshot s created", "new domain XML"];

    assert.deepEqual(causes.map(cause => titleOf({ ...event, kind: "changed", cause })),
        ["Backed up", "Reverted to a snapshot", "Snapshot taken", "Configuration changed"]);
});
