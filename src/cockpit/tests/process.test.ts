// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
import assert from "node:assert/strict";
import { test } from "node:test";
import { drainsIn } from "../model/process.ts";

test("drains in progress are found among the operations", () => {
    assert.deepEqual(drainsIn([]), []);
    assert.deepEqual(drainsIn([
        { pid: 12, operation: "balance", subject: null },
        { pid: 4711, operation: "drain", subject: "n2" },
        { pid: 4712, operation: "drain", subject: "n3" },
        { pid: 4714, operation: "undrain", subject: "n1" },
    ]), [{ pid: "4711", node: "n2" }, { pid: "4712", node: "n3" }]);
});
