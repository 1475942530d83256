// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Runs quickmig on this node as the administrator who is logged in.
 *
 * What only reads ends with whoever asked for it.  What changes something
 * (run) has a session of its own: a move or a drain goes on when the page is
 * closed, and interrupt() is Ctrl-C.
 */
import { CommandError, Lines, readAnswer, warningsIn, withOption } from "./model/answer.ts";
import type { Ending } from "./model/answer.ts";
import { hostsIn, LEFT, readSent, stepText } from "./model/leave.ts";
import type { SendResult } from "./model/leave.ts";
import { drainsIn } from "./model/process.ts";
import type { JobsReport } from "./model/report.ts";

export interface Running<T> {
    answer: Promise<T>;
    stop: () => void;
    /** complete once it has answered */
    warnings?: string[];
}

/* Cockpit's promises differ from JavaScript's: what a handler of theirs throws is
 * lost. */
function collect(args: string[], onText: (text: string) => void, input?: string):
{ ended: Promise<Ending | null>; warnings: string[]; close: () => void } {
    const warnings: string[] = [];
    const process = cockpit.spawn(args, { superuser: "require", err: "message" }).stream(onText);
    if (input !== undefined)
        void process.input(input);
    return {
        ended: new Promise(resolve => {
            void process.then((_output: string, errors?: string) => {
                warnings.push(...warningsIn(errors ?? ""));
                resolve(null);
            }, (ending: unknown) => { resolve(ending as Ending); });
        }),
        warnings,
        close: () => { process.close("cancelled"); },
    };
}

function inJson(command: string[]): string[] {
    return ["quickmig", ...withOption(command, "--json")];
}

export function askText(...command: string[]): Running<string> {
    let output = "";
    const process = collect(["quickmig", ...command], text => { output += text; });
    return {
        answer: process.ended.then(ending => ending === null || output !== ""
            ? output
            : readAnswer<string>("", ending)),
        stop: process.close,
    };
}

export function ask<T>(...command: string[]): Running<T> {
    let output = "";
    const process = collect(inJson(command), text => { output += text; });
    return {
        answer: process.ended.then(ending => readAnswer<T>(output, ending)),
        warnings: process.warnings,
        stop: process.close,
    };
}

/** @secret is the command's input, so that ps does not show it. */
export async function askSecretly(secret: string, ...command: string[]): Promise<void> {
    let output = "";
    const ending = await collect(inJson(command), text => { output += text; }, secret).ended;
    readAnswer(output, ending);
}

/* Its first line is its process id.  Nobody may be left to read the others. */
const ON_ITS_OWN = ["setsid", "--fork", "--wait", "sh", "-c", 'trap "" PIPE; echo $$; exec "$@"', "sh"];

function interrupt(pid: string): void {
    void collect(["kill", "-INT", pid], () => undefined).ended;
}

function runProgram(program: string[], read: (output: string, ending: Ending | null) => unknown,
    onText: (text: string) => void = () => undefined): Running<unknown> {
    let output = "";
    const process = collect([...ON_ITS_OWN, ...program], text => {
        output += text;
        onText(text);
    });
    return {
        answer: process.ended.then(ending => read(output.slice(output.indexOf("\n") + 1), ending)),
        warnings: process.warnings,
        stop: () => {
            const pid = /^(\d+)\n/.exec(output)?.[1];
            if (pid !== undefined)
                interrupt(pid);
        },
    };
}

export function run<T>(...command: string[]): Running<T> {
    return runProgram(inJson(command), readAnswer<T>) as Running<T>;
}

/* One after the other, also without anybody who looks on. */
const LEAVE = `answer=$(quickmig unprotect --json -- "$1") || { code=$?; printf %s "$answer"; exit $code; }
echo '${LEFT}'
exec quickmig send --yes --json -- "$2" "$3"`;

/** Takes a VM out of the cluster and sends it to another host. */
export function sendAway(resource: string, uuid: string, uri: string, onStep: (text: string) => void):
Running<SendResult> {
    const lines = new Lines();
    return runProgram(["sh", "-c", LEAVE, "sh", resource, uuid, uri], readSent, text => {
        for (const step of lines.take(text).map(stepText))
            if (step !== null)
                onStep(step);
    }) as Running<SendResult>;
}

/** Hosts outside of the cluster that "quickmig send" knows. */
export async function knownHosts(): Promise<string[]> {
    let output = "";
    await collect(["cat", "/etc/quickmig/hosts"], text => { output += text; }).ended;
    return hostsIn(output);
}

/** Another program, of which only success counts. */
export function runOther(program: string[]): Promise<void> {
    return runProgram(program, (_output, ending) => {
        if (ending !== null)
            readAnswer("", ending, program[0]);
    }).answer as Promise<void>;
}

export interface Found {
    node: string;
    /** it has ended */
    ended: Promise<unknown>;
    stop: () => void;
}

/** Drains that are under way on this node, whoever began them. */
export async function findDrains(): Promise<Found[]> {
    /* The page's feeds report it if the cluster does not answer. */
    const operations = await ask<JobsReport>("jobs").answer.then(report => report.operations, () => []);
    return drainsIn(operations).map(({ pid, node }) => ({
        node,
        ended: collect(["tail", `--pid=${pid}`, "-f", "/dev/null"], () => undefined).ended,
        stop: () => { interrupt(pid); },
    }));
}

/** As an error of ours, whatever was thrown. */
export function asError(thrown: unknown): CommandError {
    return thrown instanceof CommandError
        ? thrown
        : new CommandError({ code: "internal", message: String(thrown) });
}
