// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * A VM leaves the cluster, and then its host: "quickmig unprotect", then
 * "quickmig send", which prints a line for each step and its result, or the
 * reason of its failure, at the end.
 */
import { CommandError, readAnswer } from "./answer.ts";
import type { Ending } from "./answer.ts";
import { _, fill } from "./text.ts";

export interface SendResult {
    vm: string;
    host: string;
    pause_ms: number;
}

interface SendStep {
    text?: string | null;
    percent?: number;
    total?: number;
}

/** Between the two commands. */
export const LEFT = '{"left": true}';

/** Addresses in /etc/quickmig/hosts: one a line. */
export function hostsIn(file: string): string[] {
    return file.split("\n").map(line => line.trim()).filter(line => line !== "" && !line.startsWith("#"));
}

/** Of the last whole line; null: it says nothing of a step. */
export function stepText(line: string): string | null {
    let step: SendStep | null;
    try {
        step = JSON.parse(line) as SendStep | null;
    } catch {
        return null; /* part of an answer */
    }
    if (typeof step?.text !== "string")
        return null;
    return (step.total ?? 0) > 0 ? `${step.text}, ${String(step.percent ?? 0)} %` : step.text;
}

/** The answer begins in the last line that begins an object. */
export function readSent(output: string, ending: Ending | null): SendResult {
    const begins = output.lastIndexOf("\n{") + 1;
    const left = output.startsWith(LEFT);
    try {
        return readAnswer<SendResult>(output.slice(begins), ending);
    } catch (error) {
        if (!left || !(error instanceof CommandError))
            throw error;
        throw new CommandError({
            code: error.code,
            message: fill(_("$0. It has left the cluster and remains on this host: protect it again."), error.message),
        });
    }
}
