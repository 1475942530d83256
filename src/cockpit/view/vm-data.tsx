// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Dialogs for a VM's data: snapshots, backup, restore and clone.
 */
import { useState } from "react";
import {
    Button, Checkbox, FormGroup, FormSelect, FormSelectOption, Modal, ModalHeader, Table, Tbody, Td, TextInput, Th,
    Thead, Tr,
} from "../patternfly.ts";
import { useAnswer, usePreviews } from "../answers.ts";
import { commandName, nameOf } from "../model/cluster.ts";
import { moment } from "../model/format.ts";
import type { BackupPoint, Said, Snapshot, Vm } from "../model/report.ts";
import { _, fill } from "../model/text.ts";
import { begin } from "../tasks.ts";
import { Loading, Previews, Refusal } from "./parts.tsx";
import { Fields } from "./vm-settings.tsx";

export type DataTask = "snapshots" | "backup" | "restore" | "clone";

interface Props {
    vm: Vm;
    close: () => void;
}

interface Choice {
    action: "revert" | "delete";
    name: string;
}

export function TextField({ id, label, value, set }: {
    id: string; label: string; value: string; set: (v: string) => void;
}) {
    return (
        <FormGroup label={label} fieldId={id}>
            <TextInput id={id} value={value} onChange={(_event, text) => { set(text); }} />
        </FormGroup>
    );
}

/** @result: for a command that does not word its own. */
function start(vm: Vm, action: string, command: string[], names: string[], result?: string): void {
    begin<Said>(`data ${commandName(vm)}`, `${action}: ${nameOf(vm)}`, [...command, "--", commandName(vm), ...names],
        said => result ?? said.text);
}

function SnapshotTable({ snapshots, choose }: { snapshots: Snapshot[]; choose: (choice: Choice) => void }) {
    return snapshots.length > 0 && (
        <Table variant="compact" aria-label={_("Snapshots")}>
            <Thead><Tr>
                <Th>{_("Name")}</Th><Th>{_("Taken")}</Th><Th>{_("Contents")}</Th><Th screenReaderText={_("Actions")} />
            </Tr></Thead>
            <Tbody>{snapshots.map(({ name, time_us, memory, deleting }) =>
                <Tr key={name}>
                    <Td>{name}</Td>
                    <Td>{moment(time_us)}</Td>
                    <Td>{deleting ? _("Partly deleted") : memory ? _("Disks and memory") : _("Disks")}</Td>
                    <Td modifier="nowrap">
                        <Button variant="secondary" size="sm" isDisabled={deleting}
                            onClick={() => { choose({ action: "revert", name }); }}>{_("Revert")}</Button>
                        <Button variant="link" size="sm" isDanger
                            onClick={() => { choose({ action: "delete", name }); }}>{_("Delete")}</Button>
                    </Td>
                </Tr>)}
            </Tbody>
        </Table>
    );
}

/* A revert waits for its preview, which holds the VM's lock. */
function ConfirmSnapshot({ vm, close, action, name }: Props & Choice) {
    const reverts = action === "revert";
    const button = reverts ? _("Revert") : _("Delete");
    const previews = usePreviews(reverts ? [["snapshot", action, "--", commandName(vm), name]] : []);

    return (
        <Fields action={button} close={close}
                submit={previews.busy ? null : () => { start(vm, button, ["snapshot", action], [name]); }}>
            {reverts ? <Previews {...previews} /> : <p>{fill(_("Delete $0? The VM keeps its current data."), name)}</p>}
        </Fields>
    );
}

function Snapshots({ vm, close }: Props) {
    const { value, error, busy } = useAnswer<{ snapshots: Snapshot[] }>(["snapshot", "list", "--", commandName(vm)]);
    const [choice, setChoice] = useState<Choice | null>(null);
    const [name, setName] = useState("");
    const [brief, setBrief] = useState(false);
    const submit = () => {
        start(vm, _("Take a snapshot"), ["snapshot", "create", ...brief ? ["--no-memory"] : []],
            [name.trim()].filter(Boolean));
    };
    if (choice !== null)
        return <ConfirmSnapshot vm={vm} close={close} {...choice} />;
    return (
        <Fields action={_("Take a snapshot")} submit={submit} close={close}>
            <Refusal title={_("The list cannot be read")} error={error} />
            {busy ? <Loading /> : <SnapshotTable snapshots={value?.snapshots ?? []} choose={setChoice} />}
            <TextField id="snapshot-name" label={_("Name of a new snapshot")} value={name} set={setName} />
            {vm.state === "RUNNING" && <Checkbox id="snapshot-brief" isChecked={brief}
                label={_("Disks only: do not pause the guest to save its memory")}
                onChange={(_event, on) => { setBrief(on); }} />}
        </Fields>
    );
}

function Backup({ vm, close }: Props) {
    const [dir, setDir] = useState(vm.backup?.directory ?? "");
    const submit = () => { start(vm, _("Back up"), ["backup"], [dir], fill(_("$0 is backed up"), nameOf(vm))); };
    return (
        <Fields action={_("Back up")} submit={dir.startsWith("/") ? submit : null} close={close}>
            <TextField id="backup-dir" label={_("Backup directory, shared by all nodes")} value={dir} set={setDir} />
        </Fields>
    );
}

function Restore({ vm, close }: Props) {
    const [dir, setDir] = useState(vm.backup?.directory ?? "/");
    const [chosen, setChosen] = useState("");
    const [name, setName] = useState("");
    const { value, error } = useAnswer<{ backups: BackupPoint[] }>(["restore", "--list", "--", nameOf(vm), dir]);
    const points = value?.backups.toReversed() ?? [];
    const point = (points.find(p => p.point === chosen) ?? points[0])?.point ?? "";
    const as = name.trim();
    const submit = () => {
        begin(`data ${commandName(vm)}`, `${_("Restore")}: ${nameOf(vm)}`,
            ["restore", "--yes", `--point=${point}`, ...as ? [`--as=${as}`] : [], "--", nameOf(vm), dir],
            () => fill(_("$0 is restored"), as || nameOf(vm)));
    };
    return (
        <Fields action={_("Restore")} submit={point === "" ? null : submit} close={close}>
            <TextField id="restore-dir" label={_("Backup directory, shared by all nodes")} value={dir} set={setDir} />
            <Refusal title={_("The list cannot be read")} error={error} />
            <FormGroup label={_("Taken")} fieldId="restore-point">
                <FormSelect id="restore-point" value={point} onChange={(_event, id) => { setChosen(id); }}>
                    {points.map(p => <FormSelectOption key={p.point} value={p.point}
                        label={p.state === "damaged" ? fill(_("$0 (damaged)"), moment(p.time_us)) : moment(p.time_us)} />)}
                </FormSelect>
            </FormGroup>
            <TextField id="restore-as" label={_("As a new VM with this name (optional)")} value={name} set={setName} />
            {as === "" && <p>{_("All disks are replaced. The old data is kept, except on LUNs and devices. A running guest is powered off and booted.")}</p>}
        </Fields>
    );
}

function Clone({ vm, close }: Props) {
    const [name, setName] = useState(`${nameOf(vm)}-clone`);
    const submit = () => {
        start(vm, _("Clone"), ["clone"], [name.trim()], fill(_("$0 is protected, and off"), name.trim()));
    };
    return (
        <Fields action={_("Clone")} submit={name.trim() === "" ? null : submit} close={close}>
            <TextField id="clone-name" label={_("Name")} value={name} set={setName} />
        </Fields>
    );
}

export function dataTitles(): [DataTask, string][] {
    return [["snapshots", _("Snapshots")], ["backup", _("Back up")], ["restore", _("Restore")], ["clone", _("Clone")]];
}

const CONTENTS = { snapshots: Snapshots, backup: Backup, restore: Restore, clone: Clone };

export function DataDialog({ task, title, ...props }: Props & { task: DataTask; title: string }) {
    const Content = CONTENTS[task];
    return (
        <Modal isOpen variant="medium" onClose={props.close} aria-labelledby="data-title">
            <ModalHeader labelId="data-title" title={`${title}: ${nameOf(props.vm)}`} />
            <Content {...props} />
        </Modal>
    );
}
