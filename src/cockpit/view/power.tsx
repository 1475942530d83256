// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Start, stop, remove and the like, for one VM or several: asked once more, then done in the background.
 */
import { useState } from "react";
import { Button, Checkbox, Modal, ModalBody, ModalFooter, ModalHeader } from "../patternfly.ts";
import { useAnswer, usePreviews } from "../answers.ts";
import { commandName, nameOf } from "../model/cluster.ts";
import { duration } from "../model/format.ts";
import type { Vm } from "../model/report.ts";
import { _, fill } from "../model/text.ts";
import { begin } from "../tasks.ts";
import { Previews } from "./parts.tsx";
import { PauseWarning } from "./protect.tsx";

export type Power = "start" | "stop" | "reboot" | "shutdown" | "poweroff" | "unprotect" | "remove";

interface Words {
    title: string;
    button: string;
    /** only for a command that has no preview in words */
    text?: string;
}

interface Result {
    text?: string;
    node?: string | null;
    disks?: string[];
    pause_ms?: number;
}

function wordsOf(power: Power, name: string): Words {
    switch (power) {
    case "start":
        return { title: fill(_("Start $0?"), name), button: _("Start") };
    case "stop":
        return { title: fill(_("Stop $0?"), name), button: _("Stop") };
    case "reboot":
        return { title: fill(_("Reboot $0?"), name), button: _("Reboot") };
    case "shutdown":
        return { title: fill(_("Shut down $0?"), name), button: _("Shut down") };
    case "poweroff":
        return { title: fill(_("Power off $0?"), name), button: _("Power off") };
    case "unprotect":
        return {
            title: fill(_("Unprotect $0?"), name),
            button: _("Unprotect"),
            text: _("It becomes an ordinary libvirt VM on its node, and no longer fails over."),
        };
    case "remove":
        return {
            title: fill(_("Remove $0?"), name),
            button: _("Remove"),
            text: _("The guest is shut down. Its definition and saved memory are deleted; its disks stay."),
        };
    }
}

function resultOf(power: Power, name: string, result: Result): string {
    if (power === "remove")
        return fill(_("$0 is removed. Its disks stay: $1"), name, (result.disks ?? []).join(", "));
    if (power === "unprotect" && result.pause_ms)
        return fill(_("$0 is a libvirt VM on $1. It was paused for $2."),
            name, result.node ?? "", duration(result.pause_ms * 1000));
    if (power === "unprotect")
        return fill(_("$0 is a libvirt VM on $1"), name, result.node ?? "");
    return result.text ?? "";
}

function UnprotectPause({ vm }: { vm: Vm }) {
    const plan = useAnswer<{ expected_pause_ms?: number }>(["unprotect", "--dry-run", "--", commandName(vm)]);
    return <PauseWarning name={nameOf(vm)} ms={plan.value?.expected_pause_ms} />;
}

export function PowerDialog({ vms, power, close }: { vms: Vm[]; power: Power; close: () => void }) {
    const [restart, setRestart] = useState(false);
    const words = wordsOf(power, vms.map(nameOf).join(", "));
    const options = power === "remove" ? ["--yes"] : restart ? ["--restart"] : [];
    const commandOf = (vm: Vm): string[] => [power, ...options, "--", commandName(vm)];
    const previews = usePreviews(words.text === undefined ? vms.map(commandOf) : []);
    const confirm = () => {
        for (const vm of vms)
            begin<Result>(`power ${commandName(vm)}`, `${words.button}: ${nameOf(vm)}`,
                commandOf(vm), result => resultOf(power, nameOf(vm), result));
        close();
    };

    return (
        <Modal isOpen variant="small" onClose={close} aria-labelledby="power-title" aria-describedby="power-text">
            <ModalHeader title={words.title} labelId="power-title" />
            <ModalBody id="power-text" className="qm-content">
                {words.text === undefined ? <Previews {...previews} /> : <p>{words.text}</p>}
                {power === "unprotect" && !restart && vms.map(vm => <UnprotectPause key={commandName(vm)} vm={vm} />)}
                {power === "unprotect" && <Checkbox id="power-restart" isChecked={restart}
                    label={_("Restart the guest instead of keeping its memory")}
                    onChange={(_event, value) => { setRestart(value); }} />}
            </ModalBody>
            <ModalFooter>
                <Button variant={power === "start" ? "primary" : "danger"} onClick={confirm}>{words.button}</Button>
                <Button variant="link" onClick={close}>{_("Cancel")}</Button>
            </ModalFooter>
        </Modal>
    );
}
