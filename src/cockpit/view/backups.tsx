// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * The cluster's backup schedule, and each VM's last backup and rehearsed restore.
 */
import { useState } from "react";
import {
    Button, Card, CardBody, CardTitle, Checkbox, Modal, ModalHeader, Table, Tbody, Td, Th, Thead, Tr,
} from "../patternfly.ts";
import { useAnswer } from "../answers.ts";
import { nameOf } from "../model/cluster.ts";
import { moment } from "../model/format.ts";
import type { Vm } from "../model/report.ts";
import { type Schedule, scheduleCommand, scheduleFields } from "../model/schedule.ts";
import { _, fill } from "../model/text.ts";
import { begin, useTasks } from "../tasks.ts";
import { Refusal, Status } from "./parts.tsx";
import { TextField } from "./vm-data.tsx";
import { KeptFields } from "./vm-settings.tsx";

const LEVELS = { passed: "success", unconfirmed: "info", failed: "danger" } as const;

function ScheduleDialog({ schedule, close }: { schedule: Schedule | null; close: () => void }) {
    const [directory, setDirectory] = useState(schedule?.directory ?? "");
    const [fields, setFields] = useState(scheduleFields(schedule));
    const [rehearse, setRehearse] = useState(schedule?.rehearse ?? false);
    const labels = {
        at: _("Time"),
        days: _("Days, such as mon-fri (optional)"),
        "keep-daily": _("Daily backups to keep"),
        "keep-weekly": _("Weekly backups to keep"),
        "keep-monthly": _("Monthly backups to keep"),
        bandwidth: _("Bandwidth per second, such as 100M (optional)"),
        exclude: _("VMs to leave out, separated by commas"),
    };
    const submit = () =>
        begin("schedule", _("Schedule"), scheduleCommand(directory, fields, rehearse), () => _("The schedule is set"));

    return (
        <Modal isOpen variant="medium" onClose={close} aria-labelledby="schedule-title">
            <ModalHeader labelId="schedule-title" title={_("Schedule")} />
            <KeptFields action={_("Set the schedule")} submit={directory.startsWith("/") ? submit : null} close={close}>
                <TextField id="schedule-dir" label={_("Backup directory, shared by all nodes")} value={directory}
                    set={setDirectory} />
                {Object.entries(labels).map(([name, label]) =>
                    <TextField key={name} id={`schedule-${name}`} label={label} value={fields[name] ?? ""}
                        set={value => { setFields({ ...fields, [name]: value }); }} />)}
                <Checkbox id="schedule-rehearse" label={_("Rehearse each VM's restore weekly")} isChecked={rehearse}
                    onChange={(_event, on) => { setRehearse(on); }} />
            </KeptFields>
        </Modal>
    );
}

function ScheduleCard() {
    const tasks = useTasks().map(task => [task.id, task.state]).join();
    const { value, error, busy } = useAnswer<{ schedule: Schedule | null }>(["schedule", "show"], tasks);
    const schedule = value?.schedule ?? null;
    const [editing, setEditing] = useState(false);
    const none = _("No backups are scheduled.");

    return (
        <Card isCompact>
            <CardTitle component="h2">{_("Schedule")}</CardTitle>
            <CardBody>
                <Refusal title={_("Schedule")} error={error} />
                <div className="qm-fix">
                    {value && <span>{schedule === null
                        ? none
                        : fill(_("Backups go to $0. Next: $1"), schedule.directory, moment(schedule.next_us))}</span>}
                    <Button variant="secondary" isDisabled={busy} onClick={() => { setEditing(true); }}>
                        {_("Set the schedule")}
                    </Button>
                    {schedule !== null && <Button variant="link" isDanger
                        onClick={() => begin("schedule", _("Schedule"), ["schedule", "remove"], () => none)}>
                        {_("Remove")}
                    </Button>}
                </div>
                {editing && <ScheduleDialog schedule={schedule} close={() => { setEditing(false); }} />}
            </CardBody>
        </Card>
    );
}

function BackupRow({ vm }: { vm: Vm }) {
    const { backup, restore_test: test } = vm;
    const directory = backup?.directory ?? null;
    const rehearse = () => begin(`rehearse ${nameOf(vm)}`, `${_("Rehearsed restore")}: ${nameOf(vm)}`,
        ["restore", "--rehearse", "--", nameOf(vm), directory ?? ""], ({ detail }: { detail: string }) => detail);

    return (
        <Tr>
            <Td dataLabel={_("Name")}>{nameOf(vm)}</Td>
            <Td dataLabel={_("Last backup")}>
                <div>{backup?.time_us ? moment(backup.time_us) : "–"}</div>
                {backup?.error && <Status judged={{ level: "danger", text: backup.error }} />}
            </Td>
            <Td dataLabel={_("Rehearsed restore")}>{test
                ? <Status judged={{ level: LEVELS[test.result], text: `${moment(test.time_us)}: ${test.detail}` }} />
                : "–"}</Td>
            <Td modifier="fitContent">
                <Button variant="secondary" size="sm" isDisabled={directory === null} onClick={rehearse}>
                    {_("Rehearse a restore")}
                </Button>
            </Td>
        </Tr>
    );
}

export function BackupsPage({ vms }: { vms: Vm[] }) {
    return (
        <>
            <ScheduleCard />
            <Table variant="compact" aria-label={_("Backups")}>
                <Thead><Tr>
                    <Th>{_("Name")}</Th><Th>{_("Last backup")}</Th><Th>{_("Rehearsed restore")}</Th>
                    <Th screenReaderText={_("Actions")} />
                </Tr></Thead>
                <Tbody>{vms.map(vm => <BackupRow key={nameOf(vm)} vm={vm} />)}</Tbody>
            </Table>
        </>
    );
}
