// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * What this page uses of Cockpit's own script, base1/cockpit.js.
 */

/** Why a channel or a process ended. */
interface CockpitProblem {
    /** "access-denied", "not-found", "terminated" …; null: the program failed */
    problem?: string | null;
    exit_status?: number | null;
    message?: string;
}

interface CockpitProcess extends Promise<string> {
    stream(callback: (text: string) => void): this;
    input(text: string): this;
    close(problem?: string): void;
}

interface CockpitLocation {
    path: string[];
    options: Record<string, string | string[]>;
    go(path: string[], options?: Record<string, string>): void;
    replace(path: string[], options?: Record<string, string>): void;
}

interface Cockpit {
    spawn(args: string[], options?: {
        superuser?: "require" | "try";
        err?: "out" | "ignore" | "message";
        environ?: string[];
    }): CockpitProcess;
    gettext(text: string): string;
    ngettext(one: string, many: string, n: number): string;
    jump(path: string, host?: string): void;
    location: CockpitLocation;
    /** of the installed pages, by name */
    manifests?: { machines?: object };
    language?: string;
    hidden: boolean;
    addEventListener(event: "locationchanged" | "visibilitychange", listener: () => void): void;
    removeEventListener(event: "locationchanged" | "visibilitychange", listener: () => void): void;
}

declare const cockpit: Cockpit;

declare module "*.css";

declare module "gettext-parser" {
    interface Message {
        msgid: string;
        msgid_plural?: string;
        msgstr: string[];
    }
    export const po: {
        parse(catalogue: string | Uint8Array): { translations: Record<string, Record<string, Message>> };
    };
}
