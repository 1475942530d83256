// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Answers of commands that are asked once, or again when something changes.
 */
import { useCallback, useEffect, useState } from "react";
import { mayForce, withOption, withoutOptions } from "./model/answer.ts";
import type { CommandError } from "./model/answer.ts";
import type { Said } from "./model/report.ts";
import { ask, askText, asError } from "./command.ts";
import type { Running } from "./command.ts";

export interface Answer<T> {
    value: T | null;
    error: CommandError | null;
    /** it is asked now; value may be the last one */
    busy: boolean;
    again: () => void;
}

interface Kept<T> {
    key: string;
    turn: string;
    value: T | null;
    error: CommandError | null;
}

/* @when: it is asked again whenever this changes. */
function useCommand<T>(command: string[], when: string, begin: (...command: string[]) => Running<T>): Answer<T> {
    const [kept, setKept] = useState<Kept<T> | null>(null);
    const [times, setTimes] = useState(0);
    const key = JSON.stringify(command);
    const turn = `${when}/${String(times)}`;

    useEffect(() => {
        let wanted = true;
        const running = begin(...JSON.parse(key) as string[]);
        running.answer.then(
            value => { if (wanted) setKept({ key, turn, value, error: null }); },
            (error: unknown) => {
                if (wanted)
                    setKept(before => ({
                        key, turn, error: asError(error),
                        value: before?.key === key ? before.value : null,
                    }));
            });
        return () => {
            wanted = false;
            running.stop();
        };
    }, [key, turn, begin]);

    const again = useCallback(() => { setTimes(n => n + 1); }, []);
    const mine = kept?.key === key ? kept : null;
    return {
        value: mine?.value ?? null,
        error: mine?.error ?? null,
        busy: mine?.turn !== turn,
        again,
    };
}

export function useAnswer<T>(command: string[], when = ""): Answer<T> {
    return useCommand<T>(command, when, ask);
}

export function useText(command: string[]): Answer<string> {
    return useCommand<string>(command, "", askText);
}

export interface Preview {
    /** null: it would fail */
    text: string | null;
    warnings: string[];
    error: CommandError | null;
}

/* If it needs --force, the refusal is a warning of the forced one. */
async function previewOf(command: string[], onAsk: (running: Running<Said>) => void): Promise<Preview> {
    const running = ask<Said>(...withOption(command, "--dry-run"));

    onAsk(running);
    try {
        return { text: (await running.answer).text, warnings: running.warnings ?? [], error: null };
    } catch (thrown) {
        const error = asError(thrown);
        if (!mayForce(error) || command.includes("--force"))
            return { text: null, warnings: [], error };
        const forced = await previewOf(withOption(command, "--force"), onAsk);
        return {
            ...forced,
            warnings: [withoutOptions(error.message), ...forced.warnings.filter(text => !error.message.includes(text))],
        };
    }
}

/** The dry runs that have answered so far.  They run one after the other, because there may be hundreds. */
export function usePreviews(commands: string[][]): { previews: Preview[]; busy: boolean } {
    const [kept, setKept] = useState<{ key: string; previews: Preview[] } | null>(null);
    const key = JSON.stringify(commands);
    const previews = kept?.key === key ? kept.previews : [];
    const next = JSON.stringify(commands[previews.length] ?? null);

    useEffect(() => {
        const command = JSON.parse(next) as string[] | null;
        let wanted = true;
        let stop: () => void = () => undefined;

        if (command !== null)
            void previewOf(command, running => { stop = running.stop; }).then(preview => {
                if (wanted)
                    setKept(before => ({ key, previews: [...before?.key === key ? before.previews : [], preview] }));
            });
        return () => {
            wanted = false;
            stop();
        };
    }, [key, next]);
    return { previews, busy: previews.length < commands.length };
}

/** The time, every so often; in microseconds since 1970. */
export function useNow(everyMs: number): number {
    const [now, setNow] = useState(() => Date.now() * 1000);

    useEffect(() => {
        const timer = window.setInterval(() => { setNow(Date.now() * 1000); }, everyMs);
        return () => { window.clearInterval(timer); };
    }, [everyMs]);
    return now;
}

/** Counts how often the user has come back to the page. */
export function useVisits(): number {
    const [visits, setVisits] = useState(0);

    useEffect(() => {
        const changed = () => { setVisits(n => cockpit.hidden ? n : n + 1); };
        cockpit.addEventListener("visibilitychange", changed);
        return () => { cockpit.removeEventListener("visibilitychange", changed); };
    }, []);
    return visits;
}
