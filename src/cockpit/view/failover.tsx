/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Where a VM can fail over to, and the button that rehearses it now.
 */
import { Button, List, ListItem } from "../patternfly.ts";
import { commandName, nameOf } from "../model/cluster.ts";
import { ago, moment } from "../model/format.ts";
import type { Failover, FailoverNode, VerifyReport, Vm } from "../model/report.ts";
import { _, fill } from "../model/text.ts";
import { verified } from "../model/verify.ts";
import { failoverOf } from "../model/vm.ts";
import { begin, useTasks } from "../tasks.ts";
import { Status } from "./parts.tsx";

export function FailoverCell({ vm, now, explain }: { vm: Vm; now: number; explain: () => void }) {
    const name = nameOf(vm);
    const key = `verify ${commandName(vm)}`;
    const busy = useTasks().some(task => task.key === key && task.state === "running");
    const judged = failoverOf(vm);
    const time = vm.failover?.rehearsed_us ?? null;
    const verify = () => {
        begin<VerifyReport>(key, fill(_("Verify the failover of $0"), name), ["verify", "--", commandName(vm)],
            report => verified(name, report));
    };

    return judged === null ? "–" : (
        <div>
            <Status judged={judged} {...judged.level !== "success" && { onClick: explain }} />
            <div className="qm-quiet">
                {time !== null && `${ago(time, now)} · `}
                <Button variant="link" isInline isLoading={busy} isDisabled={busy} onClick={verify}
                    aria-label={fill(_("Verify now: $0"), name)}>{_("Verify now")}</Button>
            </div>
        </div>
    );
}

function describe({ reason, inspected, rehearsed_us: time }: FailoverNode): string {
    return [
        reason ?? _("rehearsal passed"),
        inspected !== null && fill(_("only inspected: $0"), inspected),
        time !== null && moment(time),
    ].filter(Boolean).join("; ");
}

export function FailoverNodes({ failover }: { failover: Failover }) {
    return (
        <List isPlain>
            <ListItem>{failover.text}</ListItem>
            {failover.state !== "failed" && failover.nodes.map(n =>
                <ListItem key={n.node} className="qm-quiet">{`${n.node}: ${describe(n)}`}</ListItem>)}
        </List>
    );
}
