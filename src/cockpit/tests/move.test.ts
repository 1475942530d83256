// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Destination, Preview } from "../model/move.ts";
import { downtimeOf, effectsOnOthers, verdictOf } from "../model/move.ts";

const migration = (resource: string, from: string, to: string) => ({
    resource, action: "migrate", vm: true, harmful: false, side_effect: resource !== "web",
    text: `${resource} would migrate from ${from} to ${to}`,
});
const effects = [migration("web", "n1", "n2"), migration("db", "n2", "n1")];
const n2: Destination = {
    node: "n2", online: true, here: false, eligible: true, reason: null, first_choice: true, doubt: false,
    expected_pause_us: 0, known: true,
};

test("a destination says what else would move", () => {
    assert.equal(verdictOf({ ...n2, effects: effects.slice(0, 1) }), "Yes, the best choice");
    assert.equal(verdictOf({ ...n2, effects }), "Warning: db would migrate from n2 to n1");
    assert.equal(verdictOf({ ...n2, effects, doubt: true, reason: "slow" }),
        "Warning: slow; db would migrate from n2 to n1");
    assert.deepEqual(effectsOnOthers({ effects } as unknown as Preview, "web"), ["db would migrate from n2 to n1"]);
});

test("a reboot is not shown as a short pause", () => {
    assert.equal(downtimeOf(true, 0), "Reboot");
    assert.equal(downtimeOf(false, 47000), "47 ms");
});
