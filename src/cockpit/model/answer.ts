// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * From what a quickmig command wrote to its result, or to the reason of its
 * failure.  A command that found something to complain of ends with an exit
 * code, and its result counts all the same.
 */
import type { Effect, Failure } from "./report.ts";
import { _, fill } from "./text.ts";

export class CommandError extends Error {
    readonly code: string;
    /** Why the scheduler's simulation refused it. */
    readonly effects: Effect[];
    /** Whether --force overrides that. */
    readonly canForce: boolean;

    constructor(failure: Failure, effects: Effect[] = [], canForce = false) {
        super(failure.message);
        this.code = failure.code;
        this.effects = effects;
        this.canForce = canForce;
    }
}

/** How a process ended, as Cockpit tells it; null: with exit code 0. */
export interface Ending {
    problem?: string | null;
    exit_status?: number | null;
    message?: string;
}

function isObject(value: unknown): value is Record<string, unknown> {
    return typeof value === "object" && value !== null && !Array.isArray(value);
}

const OF_A_REFUSAL = ["error", "effects", "can_force"];

function failureOf(value: Record<string, unknown>): Failure | null {
    const error = value.error;
    if (!Object.keys(value).every(key => OF_A_REFUSAL.includes(key)) || !isObject(error))
        return null;
    return {
        code: typeof error.code === "string" ? error.code : "internal",
        message: typeof error.message === "string" ? error.message : _("No reason was reported."),
    };
}

function without(ending: Ending | null, command: string): CommandError {
    const problem = ending?.problem ?? "";
    if (problem === "access-denied")
        return new CommandError({ code: "access", message: _("Choose \"Limited access\" at the top of the window, and turn administrative access on.") });
    if (problem === "not-found")
        return new CommandError({
            code: "missing", message: fill(_("$0 is not installed on this node."), command),
        });
    const said = (ending?.message ?? "").trim().replace(/^quickmig: /, "");
    return new CommandError({
        code: problem === "" ? "internal" : problem,
        message: said !== "" ? said : _("The command ended without output."),
    });
}

export function readAnswer<T>(output: string, ending: Ending | null, command = "quickmig"): T {
    let value: unknown;
    try {
        value = JSON.parse(output);
    } catch {
        throw without(ending, command);
    }
    if (!isObject(value))
        throw without(ending, command);
    const failure = failureOf(value);
    if (failure !== null)
        throw new CommandError(failure, Array.isArray(value.effects) ? value.effects as Effect[] : [],
            value.can_force === true);
    return value as T;
}

/** @errors: what a command has written to its standard error. */
export function warningsIn(errors: string): string[] {
    return errors.match(/(?<=^quickmig: warning: ).+/gm) ?? [];
}

/** Cuts a stream of text into its lines, however it arrives. */
export class Lines {
    private rest = "";

    take(text: string): string[] {
        const lines = (this.rest + text).split("\n");
        this.rest = lines.pop() ?? "";
        return lines.filter(line => line.trim() !== "");
    }
}

/** A message without its advice on command-line options, which the page has buttons for. */
export function withoutOptions(message: string): string {
    const option = message.search(/(^| )--[a-z]/);
    if (option < 0)
        return message;
    const before = message.slice(0, option + 1);
    const sentence = Math.max(before.lastIndexOf(". "), before.lastIndexOf("; "));
    const end = sentence >= 0 ? sentence : before.lastIndexOf(": ");
    return end > 0 ? before.slice(0, end) : message;
}

export function mayForce(error: CommandError): boolean {
    return error.canForce || error.message.includes("--force");
}

/** What follows "--" is no option. */
export function withOption(command: string[], option: string): string[] {
    const names = command.indexOf("--");
    return command.toSpliced(names < 0 ? command.length : names, 0, option);
}
