// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Dialogs that change one VM: its placement, and the storage of a disk.
 */
import { useEffect, useState } from "react";
import type { ReactNode } from "react";
import {
    Alert, Button, Checkbox, Form, FormGroup, FormSelect, FormSelectOption, Modal, ModalBody, ModalFooter,
    ModalHeader, TextInput,
} from "../patternfly.ts";
import { useAnswer } from "../answers.ts";
import { mayForce } from "../model/answer.ts";
import type { Cluster } from "../model/cluster.ts";
import { commandName, nameOf } from "../model/cluster.ts";
import type { Vm, VmDetails } from "../model/report.ts";
import { _, fill } from "../model/text.ts";
import { begin, useTasks, watch } from "../tasks.ts";
import { Loading, Trouble } from "./parts.tsx";

interface Props {
    vm: Vm;
    cluster: Cluster;
    close: () => void;
}

interface FieldsProps<Result = void> {
    action: string;
    /** null: the input is incomplete */
    submit: (() => Result) | null;
    close: () => void;
    children: ReactNode;
}

function Layout({ action, submit, close, children }: FieldsProps) {
    return (
        <>
            <ModalBody><Form onSubmit={event => { event.preventDefault(); }}>{children}</Form></ModalBody>
            <ModalFooter>
                <Button variant="primary" isDisabled={submit === null} onClick={() => { submit?.(); }}>
                    {action}
                </Button>
                <Button variant="link" onClick={close}>{_("Cancel")}</Button>
            </ModalFooter>
        </>
    );
}

/** For a long command: the dialog closes at once. */
export function Fields(props: FieldsProps) {
    const { submit, close } = props;
    return <Layout {...props} submit={submit && (() => { submit(); close(); })} />;
}

/** For a short one: the dialog keeps its input, and shows why it was refused.  @submit returns its task. */
export function KeptFields({ action, submit, close, children }: FieldsProps<number>) {
    const [id, setId] = useState(0);
    const task = useTasks().find(t => t.id === id);
    const refusal = task?.error && !mayForce(task.error) ? task.error : null;
    const ended = task !== undefined && task.state !== "running" && refusal === null;

    useEffect(() => refusal ? watch(id) : undefined, [refusal, id]);
    useEffect(() => { if (ended) close(); }, [ended, close]);
    return (
        <Layout action={action} close={close}
                submit={submit === null || task?.state === "running" ? null : () => { setId(submit()); }}>
            {refusal && <Alert isInline component="h2" variant="danger" title={refusal.message} />}
            {children}
        </Layout>
    );
}

function VmChoice({ name, label, vms, chosen, choose }: {
    name: string; label: string; vms: Vm[]; chosen: string[]; choose: (ids: string[]) => void;
}) {
    return vms.length > 0 && <FormGroup label={label} role="group" fieldId={`set-${name}`} isStack>
        {vms.map(vm => {
            const id = commandName(vm);
            return <Checkbox key={id} id={`set-${name}-${id}`} label={nameOf(vm)} isChecked={chosen.includes(id)}
                onChange={(_event, on) => { choose(on ? [...chosen, id] : chosen.filter(c => c !== id)); }} />;
        })}
    </FormGroup>;
}

function Placement({ vm, cluster, close, details }: Props & { details: VmDetails }) {
    const [priority, setPriority] = useState(String(details.priority));
    const [home, setHome] = useState(details.home ?? "");
    const [apart, setApart] = useState(details.apart);
    const [after, setAfter] = useState(details.after ?? []);
    const others = cluster.vms.filter(other => other.resource !== null && other.resource !== vm.resource);
    const submit = () =>
        begin(`set ${commandName(vm)}`, fill(_("Placement of $0"), nameOf(vm)),
            ["set", "--priority", priority, "--home", home, "--apart", apart.join(),
                ...details.after ? ["--after", after.join()] : [], "--", commandName(vm)],
            () => fill(_("The placement of $0 is changed"), nameOf(vm)));

    return (
        <KeptFields action={_("Apply")} submit={/^-?\d*$/.test(priority) ? submit : null} close={close}>
            <FormGroup label={_("Priority")} fieldId="set-priority">
                <TextInput id="set-priority" type="number" value={priority}
                    onChange={(_event, value) => { setPriority(value); }} />
            </FormGroup>
            <FormGroup label={_("Home node")} fieldId="set-home">
                <FormSelect id="set-home" value={home} onChange={(_event, value) => { setHome(value); }}>
                    <FormSelectOption value="" label={_("Any node")} />
                    {cluster.nodes.map(({ node }) => <FormSelectOption key={node} value={node} label={node} />)}
                </FormSelect>
            </FormGroup>
            <VmChoice name="apart" label={_("Keep apart from")} vms={others} chosen={apart} choose={setApart} />
            {details.after &&
                <VmChoice name="after" label={_("Start after")} vms={others} chosen={after} choose={setAfter} />}
        </KeptFields>
    );
}

function DiskMove({ vm, close, details }: Props & { details: VmDetails }) {
    const disks = details.disks.filter(d => !d.drive);
    const [disk, setDisk] = useState(disks[0]?.disk ?? "");
    const [to, setTo] = useState("");
    const submit = () => {
        begin<{ old: string }>(`move-disk ${commandName(vm)}`, fill(_("Move a disk of $0"), nameOf(vm)),
            ["move-disk", "--", commandName(vm), disk, to.trim()],
            ({ old }) => fill(_("Disk $0 is moved. The old one is kept: $1"), disk, old));
    };

    return (
        <Fields action={_("Move")} submit={to.trim() === "" ? null : submit} close={close}>
            <FormGroup label={_("Disk")} fieldId="disk-name">
                <FormSelect id="disk-name" value={disk} onChange={(_event, value) => { setDisk(value); }}>
                    {disks.map(d => <FormSelectOption key={d.disk} value={d.disk} label={`${d.disk}: ${d.source ?? ""}`} />)}
                </FormSelect>
            </FormGroup>
            <FormGroup label={_("New file, or iscsi://HOST/IQN/LUN")} isRequired fieldId="disk-to">
                <TextInput id="disk-to" isRequired value={to} onChange={(_event, value) => { setTo(value); }} />
            </FormGroup>
        </Fields>
    );
}

export function SettingsDialog(props: Props & { kind: "placement" | "disk" }) {
    const { value, error } = useAnswer<VmDetails>(["show", "--", commandName(props.vm)]);
    const placement = props.kind === "placement";
    const Content = placement ? Placement : DiskMove;

    return (
        <Modal isOpen variant="medium" onClose={props.close} aria-labelledby="settings-title">
            <ModalHeader labelId="settings-title"
                title={fill(placement ? _("Placement of $0") : _("Move a disk of $0"), nameOf(props.vm))}
                description={placement
                    ? _("VMs with a higher priority run first if capacity is short. VMs migrate as needed.")
                    : _("The guest keeps running, and is paused briefly at the end.")} />
            {value !== null
                ? <Content {...props} details={value} />
                : <ModalBody>{error !== null ? <Trouble error={error} /> : <Loading />}</ModalBody>}
        </Modal>
    );
}
