/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CommandError, readAnswer } from "../model/answer.ts";
import { apply } from "../model/cluster.ts";
import { judgeFailure, viewNodes } from "../model/node.ts";
import { pastOf } from "../model/past.ts";
import type { Failover, FailoverState, Vm, VmProblem } from "../model/report.ts";
import { verified } from "../model/verify.ts";
import { failoverOf, healthOf, problemsOf, stateOf } from "../model/vm.ts";
import { aNode, aVm, entry } from "./samples.ts";

const nodes = [aNode("n1"), aNode("n2"), aNode("n3")];
const problem = (topic: VmProblem["topic"], severity: VmProblem["severity"]) => ({ topic, severity, text: "", fix: null });

function failover(state: FailoverState, ...others: FailoverState[]): Failover {
    return { state, text: "", rehearsed_us: null, nodes: others.map((other, i) =>
        ({ node: `n${String(i + 2)}`, state: other, reason: null, inspected: null, rehearsed_us: null })) };
}

test("health is good only after a check", () => {
    assert.deepEqual(healthOf(aVm({ health: "unknown" }), nodes), { level: "unknown", text: "Unknown" });
    assert.deepEqual(healthOf(aVm({ health: "crashed", problems: [problem("health", "error")] }), nodes),
        { level: "danger", text: "Crashed" });
    assert.equal(healthOf(aVm({ problems: [problem("network", "error")] }), nodes)?.text, "No carrier");
});

test("failover is green only after a rehearsal", () => {
    const ofNode = (vm: Vm) => viewNodes(apply(null, { vms: [vm], nodes }), [], [],
        [{ name: "n1", usable: true, cpus: 1, memory: 1, cpus_used: 0, memory_used: 0, without_room: [] }])
        .map(judgeFailure)[0]?.level;
    const ready = aVm({ failover: failover("ready", "ready", "ready") });
    const unverified = aVm({ failover: failover("unverified", "unverified", "excluded") });
    const failed = aVm({ failover: failover("failed", "failed", "failed") });

    assert.deepEqual(failoverOf(ready), { level: "success", text: "Can fail over to n2, n3" });
    assert.deepEqual(failoverOf(aVm({ failover: failover("ready", "failed", "ready"),
        problems: [problem("failover", "warning")] })), { level: "warning", text: "Can fail over to n3" });
    assert.deepEqual([unverified, failed].map(vm => failoverOf(vm)?.level), ["unknown", "danger"]);
    assert.deepEqual([ready, unverified, failed].map(ofNode), ["success", "unknown", "danger"]);
    assert.throws(() => verified("web", { ok: false, vms: [{ can_fail_over_to: [],
        nodes: [{ node: "n2", state: "failed", reason: "no secret" }] }] }), /n2: no secret/);
});

test("a start that fails on every node is one problem", () => {
    const down = { lost_node: null, fencing_fails: false, fix: "cleanup", text: "start on n1, n2, n3: bad bus",
        failures: nodes.map(({ node }) => ({ node, action: "start", reason: "bad bus" })) };
    const vm = aVm({ state: "OFF", owner: null, down });

    assert.equal(healthOf(vm, nodes)?.text, "1 problem");
    assert.deepEqual(problemsOf(vm, nodes).map(p => p.text), [down.text]);
    assert.equal(stateOf(aVm({ down: { ...down, cause: "storage" }, error: { code: "io", message: "" } }), nodes).text,
        "Waiting for storage");
});

test("neither a failed start nor an edit is a boot", () => {
    const entries = [
        entry("n1", "OFF", "RUNNING", { generation: 1, cause: "booted: VM was off" }),
        entry("n1", "RUNNING", "RUNNING", { generation: 1, cause: "disk vdb attached" }),
        entry("n2", "RUNNING", "RUNNING", { generation: 2, failed: true, cause: "boot attempted" }),
        entry("n2", "RUNNING", "OFF", { generation: 2, failed: true, cause: "no CPU" }),
        entry("n3", "OFF", "RUNNING", { generation: 3, failed: true, cause: "boot attempted" }),
        entry("n3", "RUNNING", "RUNNING", { generation: 3, failed: true, cause: "timeout" }),
        entry("n3", "RUNNING", "OFF", { generation: 3 }),
    ];

    assert.deepEqual(pastOf([{ vm: "web", vault: "v", error: null, entries }]).map(e => `${e.kind} ${e.cause}`),
        ["failed timeout", "failed no CPU", "changed disk vdb attached", "booted booted: VM was off"]);
});

test("a refusal keeps its effects", () => {
    const refusal = '{"error": {"code": "refused", "message": "m"}, "effects": [{"text": "db stops"}], "can_force": true}';

    assert.throws(() => readAnswer(refusal, { exit_status: 4 }),
        (error: unknown) => error instanceof CommandError && error.canForce && error.effects[0]?.text === "db stops");
});

test("a guest that waits for storage shows why", () => {
    const full = aVm({ health: "paused", stalled: "paused: no space for vda" });
    assert.equal(stateOf(full, nodes).text, "Paused");
    assert.equal(healthOf(full, nodes)?.text, "paused: no space for vda");
    assert.equal(stateOf(aVm({ health: "no-storage" }), nodes).text, "Waiting for storage");
});
