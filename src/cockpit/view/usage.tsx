// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * A running VM's CPU and memory usage.  Each sample is a request to its node, so only rows
 * on the screen ask, one at a time.
 */
import { useEffect, useRef, useState } from "react";
import { useNow, useVisits } from "../answers.ts";
import { ask } from "../command.ts";
import { bytes } from "../model/format.ts";
import type { VmDetails } from "../model/report.ts";
import { _, fill } from "../model/text.ts";

const EVERY_MS = 120_000;

let queue = Promise.resolve();

export function Usage({ vm }: { vm: string }) {
    const cell = useRef<HTMLDivElement>(null);
    const [onScreen, setOnScreen] = useState(false);
    const [sample, setSample] = useState<VmDetails | null>(null);
    const now = useNow(EVERY_MS);
    const visits = useVisits();

    useEffect(() => {
        const observer = new IntersectionObserver(seen => { setOnScreen(seen.at(-1)?.isIntersecting ?? false); });
        if (cell.current !== null)
            observer.observe(cell.current);
        return () => { observer.disconnect(); };
    }, []);
    useEffect(() => {
        let wanted = onScreen;
        queue = queue.then(async () => {
            /* The expanded row shows why it fails. */
            if (wanted && !cockpit.hidden)
                setSample(await ask<VmDetails>("show", "--", vm).answer.catch(() => null));
        });
        return () => { wanted = false; };
    }, [vm, onScreen, now, visits]);

    return (
        <div ref={cell}>
            {sample?.cpu_percent === undefined
                ? "–"
                : <>
                    {fill(_("CPU $0 %"), sample.cpu_percent)}
                    <div className="qm-quiet">{bytes(sample.memory_used ?? 0)} / {bytes(sample.memory)}</div>
                </>}
        </div>
    );
}
