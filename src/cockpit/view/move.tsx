// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Moves a VM: where to, what it will cost, and then how far it is.
 */
import { useEffect, useState } from "react";
import {
    Alert, Button, DescriptionList, DescriptionListDescription, DescriptionListGroup, DescriptionListTerm,
    ExpandableSection, List, ListItem, Modal, ModalBody, ModalFooter, ModalHeader, Radio, Spinner, Table, Tbody,
    Td, Th, Thead, Tr, Wizard, WizardHeader, WizardStep,
} from "../patternfly.ts";
import { useAnswer, useText } from "../answers.ts";
import { commandName, nameOf } from "../model/cluster.ts";
import { bytes, duration, speed } from "../model/format.ts";
import { jobOf } from "../model/job.ts";
import type { Destination, Preview } from "../model/move.ts";
import { downtimeOf, effectsOnOthers, verdictOf } from "../model/move.ts";
import { networksIn } from "../model/network.ts";
import { loadOf } from "../model/node.ts";
import type { Host, HostsReport, Job, MoveResult, VaultReport, Vm } from "../model/report.ts";
import { _, fill } from "../model/text.ts";
import { begin, beginSend, expectCancel, moveKey, useTasks, variantOf, watch } from "../tasks.ts";
import { Leaving, Outside } from "./outside.tsx";
import { Command, JobProgress, Loading, Meter, Refusal, scrollTo, Status, Trouble } from "./parts.tsx";

const STARS = 5;

function Stars({ stars }: { stars: number }) {
    return (
        <span role="img" className="qm-stars" aria-label={fill(_("$0 of $1 stars"), stars, STARS)}>
            {"★".repeat(stars)}{"☆".repeat(Math.max(0, STARS - stars))}
        </span>
    );
}

function Load({ host }: { host: Host }) {
    const { cpu, memory, network } = loadOf(host);

    return (
        <div className="qm-parts">
            {cpu !== null && <Meter label={_("CPU")} used={cpu} />}
            {memory !== null && <Meter label={_("Memory")} used={memory} />}
            {network !== null && <Meter label={_("Network")} used={network} />}
            {host.storage_us !== undefined && host.storage_us > 0 &&
                <span className="qm-meter">
                    {fill(_("Storage latency: $0"), host.storage_us < 1000 ? "< 1 ms" : duration(host.storage_us))}
                </span>}
        </div>
    );
}

function mayGoTo(host: Host): boolean {
    return !host.here && ((host.can_move ?? (host.eligible || host.doubt)) || host.can_force === true);
}

interface TargetsProps {
    name: string;
    hosts: Destination[];
    chosen: string | null;
    choose: (node: string) => void;
}

function Targets({ name, hosts, chosen, choose }: TargetsProps) {
    return (
        <Table variant="compact" aria-label={fill(_("Destinations for $0"), name)} gridBreakPoint="grid-lg">
            <Thead>
                <Tr>
                    <Th>{_("Node")}</Th><Th>{_("Rating")}</Th><Th>{_("Resources")}</Th>
                    <Th modifier="nowrap">{_("Downtime")}</Th><Th>{_("Eligible")}</Th>
                </Tr>
            </Thead>
            <Tbody>
                {hosts.map(host => <Tr key={host.node} data-node={host.node}>
                    <Td dataLabel={_("Node")}>
                        <Radio id={`target-${host.node}`} name="target" label={host.node} isChecked={host.node === chosen}
                            isDisabled={!mayGoTo(host)} onChange={() => { choose(host.node); }} />
                    </Td>
                    <Td dataLabel={_("Rating")}>{host.known ? <Stars stars={host.stars ?? 0} /> : "–"}</Td>
                    <Td dataLabel={_("Resources")}>
                        <Load host={host} />
                    </Td>
                    <Td dataLabel={_("Downtime")} modifier="nowrap">
                        {downtimeOf(host.reboot, host.expected_pause_us)}
                    </Td>
                    <Td dataLabel={_("Eligible")} className="qm-verdict">{verdictOf(host)}</Td>
                </Tr>)}
            </Tbody>
        </Table>
    );
}

function Fact({ term, children }: { term: string; children: React.ReactNode }) {
    return (
        <DescriptionListGroup>
            <DescriptionListTerm>{term}</DescriptionListTerm>
            <DescriptionListDescription>{children}</DescriptionListDescription>
        </DescriptionListGroup>
    );
}

function Others({ others }: { others: string[] | null }) {
    if (others === null)
        return _("Unknown");
    if (others.length === 0)
        return _("None");
    return <List isPlain>{others.map(other => <ListItem key={other}>{other}</ListItem>)}</List>;
}

function Networks({ vm }: { vm: Vm }) {
    const vault = useAnswer<VaultReport>(["vault", "show", "--", commandName(vm)]);

    if (vault.error !== null)
        return vault.error.message;
    if (vault.value === null)
        return <Spinner size="md" aria-label={_("Reading its definition")} />;
    const networks = networksIn(new DOMParser().parseFromString(vault.value.xml, "application/xml"));
    return networks.length === 0
        ? _("None")
        : <List isPlain>{networks.map((n, i) =>
            <ListItem key={i}>{[n.source !== "" ? n.source : n.kind, n.mac].filter(Boolean).join(", ")}</ListItem>)}
        </List>;
}

function Script({ vm, node }: { vm: Vm; node: string }) {
    const { value, error } = useText(["plan", "--script", "--", commandName(vm), node]);
    const [copied, setCopied] = useState(false);

    if (error !== null)
        return error.message;
    if (value === null)
        return <Spinner size="md" aria-label={_("Generating the script")} />;
    return (
        <div ref={scrollTo}>
            <Button variant="secondary" size="sm" onClick={() => {
                void navigator.clipboard.writeText(value).then(() => { setCopied(true); });
            }}>{copied ? _("Copied to the clipboard") : _("Copy the script")}</Button>
            <pre className="qm-script">{value}</pre>
        </div>
    );
}

function Forecast({ vm, node }: { vm: Vm; node: string }) {
    const answer = useAnswer<Preview>(["plan", "--", commandName(vm), node]);
    const [isExpanded, expand] = useState(false);
    const plan = answer.value;

    if (answer.error !== null)
        return <Trouble error={answer.error} again={answer.again} />;
    if (plan === null)
        return <Loading />;
    return (
        <>
            {!plan.possible &&
                <Alert isInline component="h2" variant="danger" title={fill(_("It cannot be moved to $0 now"), node)}>
                    {plan.can_force && _("You can override this in the next step.")}
                </Alert>}
            <List isPlain className="qm-checks" aria-label={_("Checks")}>
                {plan.checks.map(check => <ListItem key={check.check + check.text}>
                    <Status judged={{ level: check.ok ? "success" : "danger", text: `${check.check}: ${check.text}` }} />
                </ListItem>)}
            </List>
            <DescriptionList isCompact isHorizontal>
                <Fact term={_("Expected downtime")}>
                    <strong>{downtimeOf(plan.method === "reboot", plan.expected_pause_us)}</strong>
                </Fact>
                {plan.method !== "reboot" && <Fact term={_("Copied")}>
                    {fill(_("$0 in $1, at $2"), bytes(plan.bytes), duration(plan.expected_us), speed(plan.rate))}
                    {!plan.measured && ` (${_("estimated: no measurement yet")})`}
                </Fact>}
                <Fact term={_("Networks")}><Networks vm={vm} /></Fact>
                <Fact term={_("Effects on other resources")}>
                    <Others others={effectsOnOthers(plan, vm.resource)} />
                </Fact>
            </DescriptionList>
            <ExpandableSection toggleText={_("Equivalent script")} isExpanded={isExpanded}
                    onToggle={(_event, expanded) => { expand(expanded); }}>
                {isExpanded && <Script vm={vm} node={node} />}
            </ExpandableSection>
            <Command>{`quickmig move ${commandName(vm)} ${node}`}</Command>
        </>
    );
}

/* @outside: of the cluster; then it is no job of the cluster's. */
function Moving({ vm, node, outside, jobs, task, follow, close }: {
    vm: Vm; node: string; outside: boolean; jobs: Job[]; task: number;
    follow: (task: number) => void; close: () => void;
}) {
    const job = jobOf(jobs, vm);
    const state = useTasks().find(t => t.id === task);
    const name = nameOf(vm);
    const force = state?.error?.canForce ? state.force : undefined;
    /* The migration's reports end before the command does. */
    const [last, setLast] = useState(job);
    const key = moveKey(commandName(vm));
    const cancelled = jobs.some(j => j.uuid === vm.uuid && j.phase === "cancelled");

    if (job !== undefined && job !== last)
        setLast(job);
    useEffect(() => { if (cancelled) expectCancel(key); }, [cancelled, key]);
    useEffect(() => watch(task), [task]);
    return (
        <Modal isOpen variant="medium" onClose={close} aria-labelledby="moving-title">
            <ModalHeader title={fill(_("$0 moves to $1"), name, node)} labelId="moving-title"
                description={_("It continues if you close this dialog or the browser.")} />
            <ModalBody>
                {state?.state === "running" && last !== undefined && <JobProgress job={last} over={job === undefined} />}
                {state?.state === "running" && last === undefined &&
                    <p role="status"><Spinner size="md" aria-hidden /> {state.text !== ""
                        ? state.text
                        : _("Preparing the migration")}</p>}
                {state?.state === "done" && <Alert isInline component="h2" variant={variantOf(state)} title={state.text}>
                    {state.warnings?.map(warning => <p key={warning}>{warning}</p>)}
                </Alert>}
                {state && <Refusal title={fill(_("$0 was not moved"), name)} error={state.error} variant={variantOf(state)} />}
            </ModalBody>
            <ModalFooter>
                <Button variant={state?.state === "running" ? "secondary" : "primary"} onClick={close}>
                    {_("Close")}
                </Button>
                {force && <Button variant="danger" onClick={() => { follow(force()); }}>{_("Move anyway")}</Button>}
                {outside && state?.state === "running" &&
                    <Button variant="link" onClick={state.stop}>{_("Cancel")}</Button>}
            </ModalFooter>
        </Modal>
    );
}

function ranOn(vm: string, node: string, pauseMs: number): string {
    const pause = pauseMs > 0 ? fill(_("; downtime $0"), duration(pauseMs * 1000)) : "";
    return fill(_("$0 runs on $1"), vm, node) + pause;
}

const told = (result: MoveResult) => ranOn(result.vm, result.node ?? "?", result.pause_ms);

export function MoveDialog({ vm, jobs, close }: { vm: Vm; jobs: Job[]; close: () => void }) {
    const name = nameOf(vm);
    const answer = useAnswer<HostsReport>(["hosts", "--", commandName(vm)]);
    const [chosen, choose] = useState<string | null>(null);
    const [uri, setUri] = useState<string | null>(null);
    const [mayLeave, decide] = useState(false);
    const [task, setTask] = useState<number | null>(null);
    const hosts = answer.value?.hosts ?? [];
    const node = chosen ?? hosts.find(h => h.first_choice && mayGoTo(h))?.node ?? null;
    const target = uri !== null ? uri.trim() : node;
    const without = target === null || target === "";

    if (task !== null && target !== null)
        return <Moving vm={vm} node={target} outside={uri !== null} jobs={jobs} task={task}
            follow={setTask} close={close} />;
    const move = () => {
        if (uri !== null)
            setTask(beginSend({ resource: commandName(vm), uuid: vm.uuid ?? "" }, uri.trim(),
                fill(_("Move $0 to $1"), name, uri),
                result => ranOn(result.vm, result.host, result.pause_ms)));
        else if (node !== null)
            setTask(begin<MoveResult>(moveKey(commandName(vm)), fill(_("Move $0 to $1"), name, node),
                ["move", "--yes", "--", commandName(vm), node], told));
    };
    return (
        <Modal isOpen variant="large" aria-label={fill(_("Move $0"), name)} onEscapePress={close}>
            <Wizard onClose={close} onSave={move} height={560} navAriaLabel={_("Steps")}
                    header={<WizardHeader title={fill(_("Move $0"), name)} onClose={close}
                        closeButtonAriaLabel={_("Close")} />}>
                <WizardStep id="target" name={_("Destination")} footer={{ isNextDisabled: without,
                    nextButtonText: _("Next"), cancelButtonText: _("Cancel"), backButtonText: _("Back") }}>
                    {answer.error !== null && <Trouble error={answer.error} again={answer.again} />}
                    {answer.value === null && answer.error === null && <Loading />}
                    {answer.value !== null && <Targets name={name} hosts={hosts} chosen={uri === null ? node : null}
                        choose={to => { setUri(null); choose(to); }} />}
                    {answer.value !== null && vm.state === "RUNNING" && <Outside uri={uri} choose={setUri} />}
                </WizardStep>
                <WizardStep id="plan" name={_("Review")} isDisabled={without}
                        footer={{
                            isNextDisabled: uri !== null && !mayLeave, nextButtonText: _("Move"), cancelButtonText: _("Cancel"), backButtonText: _("Back"),
                        }}>
                    {uri !== null && !without && <Leaving vm={vm} uri={uri.trim()} decide={decide} />}
                    {uri === null && node !== null && <Forecast vm={vm} node={node} />}
                </WizardStep>
            </Wizard>
        </Modal>
    );
}
