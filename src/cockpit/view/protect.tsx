// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Hands a VM of this host's libvirt to the cluster.
 */
import { useEffect, useRef, useState } from "react";
import {
    Alert, Button, Checkbox, Form, FormGroup, FormHelperText, FormSelect, FormSelectOption, HelperText, HelperTextItem,
    List, ListItem, Modal, ModalBody, ModalFooter, ModalHeader, TextInput,
} from "../patternfly.ts";
import { useAnswer } from "../answers.ts";
import { asError, run } from "../command.ts";
import type { CommandError } from "../model/answer.ts";
import { bytes, duration } from "../model/format.ts";
import type { DiscoverReport, FoundVm, Obstacle, PoolsReport } from "../model/report.ts";
import { _, fill } from "../model/text.ts";
import { begin, useTasks } from "../tasks.ts";
import { Loading, Refusal, Status, Trouble } from "./parts.tsx";

const LEVELS = { blocks: "danger", restart: "warning", doubt: "warning", note: "info" } as const;

function Obstacles({ obstacles }: { obstacles: Obstacle[] }) {
    return obstacles.length > 0 && (
        <List isPlain aria-label={_("Obstacles")}>
            {obstacles.map(o => <ListItem key={o.text}>
                <Status judged={{ level: LEVELS[o.severity], text: o.text }} />
            </ListItem>)}
        </List>
    );
}

function describe(vm: FoundVm): string {
    const state = vm.running ? _("running") : _("off");
    return vm.memory === undefined ? `${vm.name} (${state})` : `${vm.name} (${state}, ${bytes(vm.memory)})`;
}

interface ProtectResult {
    vm: string;
    resource: string;
    node: string | null;
    expected_pause_ms?: number;
    pause_ms?: number;
}

function told(result: ProtectResult): string {
    if (result.node !== null && result.pause_ms)
        return fill(_("$0 is protected, and runs on $1. It was paused for $2."),
            result.vm, result.node, duration(result.pause_ms * 1000));
    return result.node !== null
        ? fill(_("$0 is protected, and runs on $1"), result.vm, result.node)
        : fill(_("$0 is protected"), result.vm);
}

function protect(vm: FoundVm, options: string[]): void {
    begin<ProtectResult>(`protect ${vm.uuid}`, fill(_("Protect $0"), vm.name),
        ["protect", ...options, "--", vm.name], told);
}

interface Checked {
    key: string;
    busy?: boolean;
    pause?: number;
    error?: CommandError;
}

/** A dry run comes first: a guest is paused only after the user has seen for how long. */
function useProtection(vm: FoundVm | undefined, options: string[], begun?: () => void) {
    const key = JSON.stringify([vm?.uuid, options]);
    const [last, setLast] = useState<Checked>({ key });
    const checked: Checked = last.key === key ? last : { key };
    const wanted = useRef<string | null>(key);
    useEffect(() => {
        wanted.current = key;
        return () => { wanted.current = null; };
    }, [key]);
    const start = () => {
        if (vm === undefined || wanted.current !== key)
            return;
        protect(vm, options);
        begun?.();
    };
    const check = (withoutPause?: () => void) => {
        setLast({ key, busy: true });
        run<ProtectResult>("protect", "--dry-run", ...options, "--", vm?.name ?? "").answer.then(
            ({ expected_pause_ms: pause = 0 }) => {
                setLast({ key, pause });
                if (pause === 0)
                    withoutPause?.();
            },
            (error: unknown) => { setLast({ key, error: asError(error) }); });
    };
    const submit = () => {
        if (vm?.running && checked.pause === undefined)
            check(start);
        else
            start();
    };
    return { checked, check, submit, label: checked.pause ? _("Pause and protect") : _("Protect") };
}

export function PauseWarning({ name, ms = 0 }: { name: string; ms: number | undefined }) {
    return ms > 0 && <Alert isInline component="h2" variant="warning"
        title={fill(_("$0 will be paused for about $1"), name, duration(ms * 1000))} />;
}

function Forecast({ name, checked: { pause, error } }: { name: string; checked: Checked }) {
    return (
        <>
            <PauseWarning name={name} ms={pause} />
            <Refusal title={_("It cannot be protected")} error={error ?? null} />
        </>
    );
}

function useHasPool(): boolean {
    return (useAnswer<PoolsReport>(["pool", "list"]).value?.pools.length ?? 0) > 0;
}

function unprotectedIn(found: DiscoverReport | null): FoundVm[] {
    return (found?.hypervisors[0]?.vms ?? []).filter(vm => vm.protected !== true);
}

function ProtectForm({ vms, close }: { vms: FoundVm[]; close: () => void }) {
    const hasPool = useHasPool();
    const [uuid, setUuid] = useState(vms[0]?.uuid ?? "");
    const [vault, setVault] = useState("");
    const [restart, setRestart] = useState(false);
    const vm = vms.find(v => v.uuid === uuid);
    const address = vault.trim();
    const blocked = vm === undefined || (address === "" && !hasPool) || vm.obstacles.some(o => o.severity === "blocks");
    const options = [...address !== "" ? ["--vault", address] : [], ...restart ? ["--restart"] : []];
    const { checked, check, submit, label } = useProtection(vm, options, close);
    const busy = checked.busy === true;
    return (
        <>
            <ModalBody className="qm-content">
                <Form onSubmit={event => { event.preventDefault(); }}>
                    <FormGroup label={_("VM of this host")} fieldId="protect-vm">
                        <FormSelect id="protect-vm" value={uuid} onChange={(_event, value) => { setUuid(value); }}>
                            {vms.map(v => <FormSelectOption key={v.uuid} value={v.uuid} label={describe(v)} />)}
                        </FormSelect>
                    </FormGroup>
                    {vm !== undefined && <Obstacles obstacles={vm.obstacles} />}
                    <FormGroup label={_("Vault address")} isRequired={!hasPool} fieldId="protect-vault">
                        <TextInput id="protect-vault" isRequired={!hasPool} value={vault} aria-describedby="protect-vault-help"
                            placeholder={hasPool ? _("In the vault pool") : ""}
                            onChange={(_event, value) => { setVault(value); }} />
                        <FormHelperText><HelperText id="protect-vault-help"><HelperTextItem>
                            {_("A small LUN of its own, iscsi://HOST/IQN/LUN, or a directory on shared storage")}
                        </HelperTextItem></HelperText></FormHelperText>
                    </FormGroup>
                    <Checkbox id="protect-restart" label={_("Restart the guest instead of keeping its memory")}
                        isChecked={restart} onChange={(_event, value) => { setRestart(value); }} />
                </Form>
                {checked.pause !== undefined &&
                    <Alert isInline component="h2" variant="success" title={_("All checks passed")} />}
                <Forecast name={vm?.name ?? ""} checked={checked} />
            </ModalBody>
            <ModalFooter>
                <Button variant="primary" isDisabled={blocked || busy} onClick={submit}>{label}</Button>
                <Button variant="secondary" isDisabled={blocked || busy} isLoading={busy}
                        onClick={() => { check(); }}>
                    {_("Check only")}
                </Button>
                <Button variant="link" onClick={close}>{_("Cancel")}</Button>
            </ModalFooter>
        </>
    );
}

export function ProtectDialog({ close }: { close: () => void }) {
    const found = useAnswer<DiscoverReport>(["discover"]);
    const here = found.value?.hypervisors[0];
    const vms = unprotectedIn(found.value);

    return (
        <Modal isOpen variant="medium" onClose={close} aria-labelledby="protect-title">
            <ModalHeader title={_("Protect a VM")} labelId="protect-title"
                description={_("The cluster runs it from then on. A running guest keeps its memory.")} />
            {found.value !== null && vms.length > 0
                ? <ProtectForm vms={vms} close={close} />
                : <ModalBody>
                    {found.error !== null && <Trouble error={found.error} again={found.again} />}
                    {here?.error && <Alert isInline component="h2" variant="danger" title={here.error.message} />}
                    {found.value === null && found.error === null && <Loading />}
                    {here !== undefined && !here.error &&
                        <p>{_("This host's libvirt has no VM that is not protected.")}</p>}
                </ModalBody>}
        </Modal>
    );
}

function Offer({ vm }: { vm: FoundVm }) {
    const running = useTasks().some(task => task.state === "running" && task.key === `protect ${vm.uuid}`);
    const { checked, submit, label } = useProtection(vm, vm.running ? [] : ["--stopped"]);
    return (
        <ListItem>
            {describe(vm)}{" "}
            <Button variant="link" isInline isDisabled={running || checked.busy === true} onClick={submit}
                    aria-label={fill(checked.pause ? _("Pause and protect $0") : _("Protect $0"), vm.name)}>
                {label}
            </Button>
            <Obstacles obstacles={vm.obstacles.filter(o => o.severity === "restart")} />
            <Forecast name={vm.name} checked={checked} />
        </ListItem>
    );
}

function Offers({ vms }: { vms: FoundVm[] }) {
    return useHasPool() && (
        <Alert isInline component="h2" variant="info" title={_("VMs of this host that are not protected")}>
            <List isPlain>{vms.map(vm => <Offer key={vm.uuid} vm={vm} />)}</List>
        </Alert>
    );
}

/** With a vault pool, one click protects a VM.  @turn: changes when the cluster's VMs do. */
export function Unprotected({ turn }: { turn: string }) {
    const vms = unprotectedIn(useAnswer<DiscoverReport>(["discover"], turn).value)
        .filter(vm => vm.protected === false && !vm.obstacles.some(o => o.severity === "blocks"));

    return vms.length > 0 && <Offers vms={vms} />;
}
