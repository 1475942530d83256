// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
import assert from "node:assert/strict";
import { test } from "node:test";
import { apply, nameOf } from "../model/cluster.ts";
import { conditionOf, judgeNode, loadOf, viewNodes } from "../model/node.ts";
import { abilitiesOf, healthOf, problemsOf, stateOf, storageOf } from "../model/vm.ts";
import { aGate, aJob, aNode, aVm } from "./samples.ts";

const nodes = [aNode("n1"), aNode("n2")];

test("lines of status --watch add up", () => {
    let cluster = apply(null, { vms: [aVm(), aVm({ resource: "db10", vm: "db10" }), aVm({ resource: "db9", vm: "db9" })], nodes });
    assert.deepEqual(cluster.vms.map(nameOf), ["db9", "db10", "web"]);
    cluster = apply(cluster, { vms: [aVm({ owner: "n2" })] });
    assert.equal(cluster.vms.length, 3);
    assert.equal(cluster.vms.at(-1)?.owner, "n2");
    assert.equal(cluster.nodes.length, 2);
    cluster = apply(cluster, { error: { code: "io", message: "no cluster" } });
    assert.equal(cluster.vms.length, 3);
    assert.equal(cluster.error?.message, "no cluster");
    cluster = apply(cluster, { removed: ["web"], nodes: [aNode("n1")] });
    assert.deepEqual(cluster.vms.map(nameOf), ["db9", "db10"]);
    assert.equal(cluster.error, null);
    assert.equal(cluster.nodes.length, 1);
});

test("a VM's state in words", () => {
    const lost = [aNode("n1", { online: false, lost: true })];
    assert.equal(stateOf(aVm(), nodes).text, "Running");
    assert.equal(stateOf(aVm({ paused: true }), nodes).text, "Paused");
    assert.equal(stateOf(aVm({ state: "OFF", owner: null }), nodes).text, "Off");
    assert.equal(stateOf(aVm(), nodes, aJob("copy")).text, "Migrating");
    assert.equal(stateOf(aVm({ doing: "starting" }), nodes).text, "Starting");
    assert.deepEqual(stateOf(aVm(), lost), { level: "danger", text: "Node unreachable" });
    assert.equal(abilitiesOf(aVm(), lost).move, false);
});

test("an unknown state is shown as it is", () => {
    const vm = JSON.parse(JSON.stringify(aVm()).replace("RUNNING", "DREAMING")) as ReturnType<typeof aVm>;
    assert.equal(stateOf(vm, nodes).text, "DREAMING");
});

test("storage is as good as its worst disk", () => {
    const text = (...gates: ReturnType<typeof aGate>[]) => storageOf(aVm({ gates }), nodes)?.text;
    assert.equal(text(), undefined);
    assert.equal(text(aGate(null)), undefined);
    assert.equal(text(aGate("open")), "Open");
    assert.equal(text(aGate("open"), aGate("open", { unfenced: true })), "Open, without a reservation");
    assert.equal(text(aGate("open"), aGate("reconnecting")), "Reconnecting: guest I/O is blocked");
    assert.equal(text(aGate("fenced"), aGate("open")), "Taken over by another node");
    assert.equal(storageOf(aVm({ ungated_disks: 1 }), nodes)?.text, "Fencing only");
    assert.equal(storageOf(aVm({ reserved_disks: 1 }), nodes)?.text, "Reserved");
});

test("storage on another node is as that node says", () => {
    const text = (storage: "open" | "unfenced" | "reconnecting" | "fenced" | null) =>
        storageOf(aVm({ gates: [aGate(null)], storage }), nodes)?.text;
    assert.equal(text(null), undefined);
    assert.equal(text("open"), "Open");
    assert.equal(text("unfenced"), "Open, without a reservation");
    assert.equal(text("reconnecting"), "Reconnecting: guest I/O is blocked");
    assert.equal(text("fenced"), "Taken over by another node");
    assert.equal(storageOf(aVm({ gates: [aGate("reconnecting")], storage: "open" }), nodes)?.text,
        "Reconnecting: guest I/O is blocked", "this node knows better");
    assert.equal(storageOf(aVm({ storage: "open" }), [aNode("n1", { online: false, lost: true })]), null,
        "the word of a node that is lost");
});

test("health names what is wrong, with the command that helps", () => {
    assert.equal(healthOf(aVm(), nodes)?.text, "Good");
    assert.equal(healthOf(aVm({ state: "OFF", owner: null }), nodes), null);
    const down = aVm({ down: { lost_node: null, fencing_fails: false, fix: "crm_resource --cleanup --resource web",
        failures: [{ node: "n2", action: "start", reason: "no bridge br5" }] } });
    assert.equal(healthOf(down, nodes)?.level, "danger");
    assert.ok(problemsOf(down, nodes).some(p => p.text === "n2: start: no bridge br5"));
    assert.ok(problemsOf(down, nodes).some(p => p.fix?.includes("--cleanup")));
    assert.equal(problemsOf(aVm({ error: { code: "io", message: "no answer" } }), nodes)[0]?.text, "no answer");
});

test("a node is safe to switch off when nothing can be there", () => {
    const view = (cluster: Parameters<typeof apply>[1], jobs = [] as ReturnType<typeof aJob>[]) =>
        viewNodes(apply(null, cluster), jobs, [], []).find(v => v.node.node === "n1");
    const away = [aNode("n1", { standby: true }), aNode("n2")];
    const there = aVm({ owner: "n2" });
    assert.equal(view({ vms: [there], nodes: away })?.safe, true);
    assert.equal(view({ vms: [there], nodes })?.safe, false, "it takes VMs");
    const voters = away.map(node => ({ ...node, quorum_needs: true }));
    assert.equal(view({ vms: [there], nodes: voters })?.safe, false, "the others need its vote");
    assert.equal(view({ vms: [aVm()], nodes: away })?.safe, false, "one runs there");
    assert.equal(view({ vms: [there], nodes: away }, [aJob("copy")])?.safe, false, "one is leaving");
    assert.equal(view({ vms: [aVm({ error: { code: "io", message: "" } })], nodes: away })?.safe, false, "not known");
    const unsure = view({ vms: [there, aVm({ vm: "db", resource: "db", owner: null, error: { code: "io", message: "" } })],
        nodes: away });
    assert.match(unsure ? judgeNode(unsure).text : "", /db may be there/);
    const safe = view({ vms: [there], nodes: away });
    assert.equal(safe && judgeNode(safe).text, "Safe to switch off");
});

test("the cluster's condition names failed nodes", () => {
    assert.deepEqual(conditionOf(apply(null, { vms: [aVm()], nodes })), [{ level: "success", text: "2 of 2 nodes online" }]);
    const troubled = apply(null, { vms: [aVm({ stalled: "no space" })],
        nodes: [aNode("n1"), aNode("n2", { online: false }), aNode("n3", { online: false, lost: true })] });
    assert.deepEqual(conditionOf(troubled).map(j => j.text),
        ["1 of 3 nodes online", "Unreachable, not fenced yet: n3", "Offline: n2", "1 VM has a storage problem"]);
});

test("an unknown link speed is no load", () => {
    assert.deepEqual(loadOf({
        node: "n1", online: true, here: false, eligible: true, reason: null, first_choice: false, doubt: false,
        expected_pause_us: 0, known: true, cpus: 2, load_percent: 7, memory_mib: 400, memory_free_mib: 100,
        link_mb_per_s: 0,
    }), { cpu: 7, memory: 75, network: null });
});
