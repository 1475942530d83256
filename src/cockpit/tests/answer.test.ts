// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
import assert from "node:assert/strict";
import { test } from "node:test";
import { CommandError, Lines, readAnswer, warningsIn, withoutOptions } from "../model/answer.ts";

function codeOf(read: () => unknown): string {
    try {
        read();
    } catch (error) {
        return error instanceof CommandError ? `${error.code}: ${error.message}` : String(error);
    }
    return "none";
}

test("a result counts, whatever the exit code", () => {
    assert.deepEqual(readAnswer('{"worst": "error", "findings": []}', { exit_status: 6 }),
        { worst: "error", findings: [] });
    assert.deepEqual(readAnswer('{"vm": "x", "error": {"code": "io", "message": "m"}}', { exit_status: 1 }),
        { vm: "x", error: { code: "io", message: "m" } });
});

test("a failure is told as the command says it", () => {
    assert.equal(codeOf(() => readAnswer('{"error": {"code": "refused", "message": "it runs"}}', null)),
        "refused: it runs");
    assert.equal(codeOf(() => readAnswer("", { exit_status: 1, message: "quickmig: no cluster\n" })),
        "internal: no cluster");
    assert.match(codeOf(() => readAnswer("", { problem: "access-denied" })), /^access: /);
    assert.match(codeOf(() => readAnswer("", { problem: "not-found" })), /^missing: quickmig /);
});

test("what is no object is no result", () => {
    for (const output of ["", "[1]", "null", "7", "{", '"text"'])
        assert.notEqual(codeOf(() => readAnswer(output, null)), "none", output);
});

test("lines come whole, however the text arrives", () => {
    const lines = new Lines();
    assert.deepEqual(lines.take('{"a"'), []);
    assert.deepEqual(lines.take(': 1}\n\n{"b": 2}\n{"c"'), ['{"a": 1}', '{"b": 2}']);
    assert.deepEqual(lines.take(": 3}\n"), ['{"c": 3}']);
});

test("messages lose their command-line options", () => {
    assert.equal(withoutOptions("this LUN is in use: 2 hosts. If it is free: --force"), "this LUN is in use: 2 hosts");
    assert.equal(withoutOptions("the new LUN holds data; --force overwrites it"), "the new LUN holds data");
    assert.equal(withoutOptions("it has to be restarted: --restart does that"), "it has to be restarted");
    assert.equal(withoutOptions("a--b is off"), "a--b is off");
});

test("warnings are told from progress", () => {
    assert.deepEqual(warningsIn("web: saving\nquickmig: warning: a: b\nquickmig: warning: c"), ["a: b", "c"]);
    assert.deepEqual(warningsIn("web: no quickmig: warning: here\n"), []);
});
