// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Hosts outside of the cluster: a VM that goes there has to leave the cluster
 * first, so both are looked at before anything is done.
 */
import { useEffect, useState } from "react";
import {
    Alert, FormHelperText, HelperText, HelperTextItem, List, ListItem, Radio, TextInput,
} from "../patternfly.ts";
import { useAnswer } from "../answers.ts";
import { knownHosts } from "../command.ts";
import { commandName, nameOf } from "../model/cluster.ts";
import type { DiscoverReport, Vm } from "../model/report.ts";
import { _, fill } from "../model/text.ts";
import type { Judgement } from "../model/vm.ts";
import { Command, Loading, scrollTo, Status } from "./parts.tsx";

interface OutsideProps {
    /** null: another one is chosen */
    uri: string | null;
    choose: (uri: string) => void;
}

export function Outside({ uri, choose }: OutsideProps) {
    const [known, setKnown] = useState<string[]>([]);

    useEffect(() => { void knownHosts().then(setKnown); }, []);
    return (
        <div className="qm-outside">
            <Radio id="target-outside" name="target" label={_("A host outside of the cluster")}
                isChecked={uri !== null} onChange={() => { choose(known[0] ?? ""); }} />
            {uri !== null && <div ref={scrollTo}>
                <TextInput id="outside-uri" value={uri} list="outside-known" aria-label={_("libvirt URI")}
                    aria-describedby="outside-help" placeholder="qemu+ssh://HOST/system"
                    onChange={(_event, value) => { choose(value); }} />
                <datalist id="outside-known">{known.map(host => <option key={host} value={host}>{host}</option>)}</datalist>
                <FormHelperText><HelperText id="outside-help"><HelperTextItem>
                    {_("This node connects to it as root. The suggestions come from /etc/quickmig/hosts.")}
                </HelperTextItem></HelperText></FormHelperText>
            </div>}
        </div>
    );
}

function judgeHost(report: DiscoverReport | null, vm: Vm): Judgement | null {
    const host = report?.hypervisors[0];

    if (host === undefined)
        return null;
    if (host.error)
        return { level: "danger", text: host.error.message };
    if (host.vms?.some(other => other.uuid === vm.uuid || other.name === vm.vm))
        return { level: "danger", text: fill(_("$0 already has a VM with this name or UUID"), host.hostname ?? host.uri) };
    return { level: "success", text: fill(_("$0 is reachable"), host.hostname ?? host.uri) };
}

interface LeavingProps {
    vm: Vm;
    uri: string;
    /** may it begin? */
    decide: (fine: boolean) => void;
}

export function Leaving({ vm, uri, decide }: LeavingProps) {
    const there = useAnswer<DiscoverReport>(["discover", "--", uri]);
    const here = useAnswer<{ node: string }>(["unprotect", "--dry-run", "--", commandName(vm)]);
    const host: Judgement | null = there.error !== null
        ? { level: "danger", text: there.error.message }
        : judgeHost(there.value, vm);
    const fine = host?.level === "success" && here.value !== null && here.error === null;

    useEffect(() => {
        decide(fine);
        return () => { decide(false); };
    }, [fine, decide]);
    if (host === null || (here.value === null && here.error === null))
        return <Loading />;
    return (
        <>
            <List isPlain className="qm-checks" aria-label={_("Checks")}>
                <ListItem><Status judged={host} /></ListItem>
                <ListItem><Status judged={here.error !== null
                    ? { level: "danger", text: here.error.message }
                    : { level: "success", text: _("It can leave the cluster without a restart") }} /></ListItem>
            </List>
            <Alert isInline component="h2" variant="warning"
                    title={fill(_("The cluster will no longer manage $0"), nameOf(vm))}>
                {_("It is not restarted elsewhere if its host fails. Its disks move with it. If the other host cannot take it, it stays here, outside of the cluster.")}
            </Alert>
            <List isPlain className="qm-checks" aria-label={_("Equivalent commands")}>
                <ListItem><Command>{`quickmig unprotect ${commandName(vm)}`}</Command></ListItem>
                <ListItem><Command>{`quickmig send ${vm.uuid ?? ""} ${uri}`}</Command></ListItem>
            </List>
        </>
    );
}
