// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * What a VM's row shows when it is expanded.
 */
import type { ReactNode } from "react";
import {
    Button, DescriptionList, DescriptionListDescription, DescriptionListGroup, DescriptionListTerm,
    ExpandableRowContent, List, ListItem,
} from "../patternfly.ts";
import { useAnswer, useNow } from "../answers.ts";
import type { Cluster } from "../model/cluster.ts";
import { commandName, nameOf } from "../model/cluster.ts";
import { bytes, moment } from "../model/format.ts";
import type { Vm, VmDetails } from "../model/report.ts";
import { nodeOf, problemsOf } from "../model/vm.ts";
import { _, fill } from "../model/text.ts";
import { FailoverNodes } from "./failover.tsx";
import { Command, Meter, Refusal, Status } from "./parts.tsx";

type Fact = [string, ReactNode];

/** Console, hardware and snapshots are cockpit-machines' job, on the node that runs the VM. */
function MachinesLink({ vm }: { vm: Vm }) {
    const where = useAnswer<{ uri: string; node: string }>(["uri", "--", commandName(vm)], nodeOf(vm) ?? "").value;
    const path = `/machines#/vm?name=${encodeURIComponent(nameOf(vm))}&connection=system`;

    if (where === null)
        return null;
    const text = fill(_("Console, hardware and snapshots on $0"), where.node);
    if (where.uri.includes(":///"))
        return <Button variant="link" isInline onClick={() => { cockpit.jump(path); }}>{text}</Button>;
    /* That node's own Cockpit: this one reaches only hosts that the user has added to it. */
    const url = new URL(path, window.location.origin);
    url.hostname = where.node;
    return <Button variant="link" isInline component="a" href={url.href} target="_blank" rel="noopener">{text}</Button>;
}

function factsOf(d: VmDetails): Fact[] {
    return [
        [_("CPUs"), d.cpu_percent === undefined
            ? d.vcpus
            : <Meter label={`${String(d.vcpus)} vCPU`} used={d.cpu_percent} />],
        [_("Memory"), d.memory_used === undefined
            ? bytes(d.memory)
            : <Meter label={bytes(d.memory)} used={d.memory_used / d.memory * 100} />],
        [_("Disks"), <List isPlain key="disks">{d.disks.map(({ disk, size, source }) =>
            <ListItem key={disk}>{disk}: {[size > 0 && bytes(size), source].filter(Boolean).join(", ")}</ListItem>)}
        </List>],
        [_("Addresses"), d.addresses.join(", ")],
        [_("Priority"), d.priority],
        [_("Home node"), d.home],
        [_("Keep apart from"), d.apart.join(", ")],
        [_("Start after"), d.after?.join(", ")],
    ];
}

export function Details({ vm, cluster }: { vm: Vm; cluster: Cluster }) {
    const problems = problemsOf(vm, cluster.nodes);
    const now = useNow(30_000);
    const details = useAnswer<VmDetails>(["show", "--", commandName(vm)], `${String(now)}/${String(vm.sequence)}`);
    const facts: Fact[] = [
        ...details.value ? factsOf(details.value) : [],
        [_("Failover"), vm.failover && <FailoverNodes failover={vm.failover} />],
        [_("Last backup"), vm.backup?.time_us ? moment(vm.backup.time_us) : null],
        [_("Resource"), vm.resource],
        [_("Vault"), vm.vault],
        [_("Last change"), vm.since_us ? `${moment(vm.since_us)}: ${vm.cause ?? ""}` : null],
        [_("Disks on this node"), (vm.gates ?? []).filter(g => g.state !== null)
            .map(g => `${g.disk} ${g.state ?? ""}`).join(", ")],
    ];

    return (
        <ExpandableRowContent>
            {problems.length > 0 && <List isPlain className="qm-problems">
                {problems.map(p => <ListItem key={p.text}>
                    <Status judged={p} />{p.fix !== undefined && <Command>{p.fix}</Command>}
                </ListItem>)}
            </List>}
            {vm.error === null && <Refusal title={_("Its hardware and usage are unknown")} error={details.error} />}
            <DescriptionList isCompact isHorizontal>
                {facts.filter(([, fact]) => Boolean(fact)).map(([term, fact]) =>
                    <DescriptionListGroup key={term}>
                        <DescriptionListTerm>{term}</DescriptionListTerm>
                        <DescriptionListDescription>{fact}</DescriptionListDescription>
                    </DescriptionListGroup>)}
            </DescriptionList>
            {(nodeOf(vm) !== null || vm.state === "OFF") && <MachinesLink vm={vm} />}
        </ExpandableRowContent>
    );
}
