// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Start, stop, reboot: asked once more, then done in the background.
 */
import { Button, Modal, ModalBody, ModalFooter, ModalHeader } from "../patternfly.ts";
import { commandName, nameOf } from "../model/cluster.ts";
import type { StartResult, Vm } from "../model/report.ts";
import { _, fill } from "../model/text.ts";
import { begin } from "../tasks.ts";

export type Power = "start" | "stop" | "reboot";

interface Words {
    title: string;
    button: string;
    text: string;
}

function wordsOf(power: Power, name: string): Words {
    switch (power) {
    case "start":
        return {
            title: fill(_("Start $0?"), name),
            button: _("Start"),
            text: _("Pacemaker starts it on the node that suits it best. It resumes from its saved state, if it has one."),
        };
    case "stop":
        return {
            title: fill(_("Stop $0?"), name),
            button: _("Stop"),
            text: _("Its state is saved, or the guest is shut down, as its resource says. It stays off until it is started again."),
        };
    case "reboot":
        return {
            title: fill(_("Reboot $0?"), name),
            button: _("Reboot"),
            text: _("The guest is shut down and booted again on the same node."),
        };
    }
}

function resultOf(name: string, result: StartResult): string {
    if (result.node !== null)
        return fill(_("$0 runs on $1"), name, result.node);
    return result.state === "SAVED" ? fill(_("$0 is saved"), name) : fill(_("$0 is off"), name);
}

export function PowerDialog({ vm, power, close }: { vm: Vm; power: Power; close: () => void }) {
    const name = nameOf(vm);
    const words = wordsOf(power, name);
    const confirm = () => {
        begin<StartResult>(`power ${commandName(vm)}`, `${words.button}: ${name}`,
            [power, "--", commandName(vm)], result => resultOf(name, result));
        close();
    };

    return (
        <Modal isOpen variant="small" onClose={close} aria-labelledby="power-title" aria-describedby="power-text">
            <ModalHeader title={words.title} labelId="power-title" />
            <ModalBody id="power-text">{words.text}</ModalBody>
            <ModalFooter>
                <Button variant={power === "start" ? "primary" : "danger"} onClick={confirm}>{words.button}</Button>
                <Button variant="link" onClick={close}>{_("Cancel")}</Button>
            </ModalFooter>
        </Modal>
    );
}
