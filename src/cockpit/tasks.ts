// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * What somebody has asked for on this page and what became of it: each is
 * known until it is dismissed, also when its dialog was closed meanwhile.
 */
import { useSyncExternalStore } from "react";
import { asError, findDrains, run, sendAway } from "./command.ts";
import type { Running } from "./command.ts";
import { withOption } from "./model/answer.ts";
import type { CommandError } from "./model/answer.ts";
import type { SendResult } from "./model/leave.ts";
import { _, fill } from "./model/text.ts";

export interface Task {
    id: number;
    /** "drain n2": what tells it from others */
    key: string;
    title: string;
    state: "running" | "done" | "failed";
    /** of a task that is done; else how far it is, if it tells */
    text: string;
    error: CommandError | null;
    /** of a task that is done */
    warnings?: string[];
    /** a dialog shows it */
    watched: boolean;
    /** somebody has asked to cancel it */
    cancelling?: boolean;
    stop: () => void;
    /** repeats it with --force; returns the new task */
    force?: () => number;
}

let tasks: Task[] = [];
let lastId = 0;
const listeners = new Set<() => void>();

function change(next: Task[]): void {
    tasks = next;
    for (const listener of listeners)
        listener();
}

function update(id: number, changes: Partial<Task>): void {
    change(tasks.map(task => task.id === id ? { ...task, ...changes } : task));
}

export function expectCancel(key: string): void {
    change(tasks.map(task => task.key === key && task.state === "running" ? { ...task, cancelling: true } : task));
}

/** A cancel is no failure.  A cancelled move exits as refused. */
export function variantOf({ state, error, warnings, cancelling }: Task): "success" | "info" | "warning" | "danger" {
    if (state === "done")
        return warnings?.length ? "warning" : "success";
    return error?.code === "cancelled" || (cancelling && error?.code === "refused") ? "info" : "danger";
}

export function moveKey(resource: string): string {
    return `move ${resource}`;
}

export function drainKey(node: string): string {
    return `drain ${node}`;
}

/** Takes up drains that the page did not begin, or has forgotten when it was
 * loaded again.  What became of them the node's state tells. */
export async function takeUpDrains(): Promise<void> {
    for (const { node, ended, stop } of await findDrains()) {
        const key = drainKey(node);
        const id = ++lastId;

        if (tasks.some(t => t.key === key && t.state === "running"))
            continue;
        change([...tasks.filter(t => t.key !== key),
            { id, key, title: fill(_("Drain $0"), node), state: "running", text: "", error: null, watched: true, stop }]);
        void ended.then(() => { dismiss(id); });
    }
}

function follow<T>(id: number, key: string, title: string, running: Running<T>, told: (result: T) => string): number {
    const stop = (): void => {
        expectCancel(key);
        running.stop();
    };

    change([...tasks.filter(t => t.key !== key || t.state === "running"),
        { id, key, title, state: "running", text: "", error: null, watched: false, stop }]);
    running.answer.then(told).then(
        text => { update(id, { state: "done", text, warnings: running.warnings ?? [] }); },
        (error: unknown) => { update(id, { state: "failed", error: asError(error) }); });
    return id;
}

/** @told: what to say of its result. */
export function begin<T>(key: string, title: string, command: string[], told: (result: T) => string): number {
    const id = follow(++lastId, key, title, run<T>(...command), told);

    update(id, { force: () => begin(key, title, withOption(command, "--force"), told) });
    return id;
}

/** A VM leaves for a host outside of the cluster. */
export function beginSend(vm: { resource: string; uuid: string }, uri: string, title: string,
    told: (result: SendResult) => string): number {
    const id = ++lastId;
    return follow(id, `send ${vm.uuid}`, title,
        sendAway(vm.resource, vm.uuid, uri, text => { update(id, { text }); }), told);
}

export function dismiss(id: number): void {
    change(tasks.filter(task => task.id !== id));
}

/** A dialog shows it until the returned function is called. */
export function watch(id: number): () => void {
    update(id, { watched: true });
    return () => {
        change(tasks.filter(task => task.id !== id || task.state === "running"));
        update(id, { watched: false });
    };
}

const subscribe = (listener: () => void): (() => void) => {
    listeners.add(listener);
    return () => { listeners.delete(listener); };
};

export function useTasks(): Task[] {
    return useSyncExternalStore(subscribe, () => tasks);
}
