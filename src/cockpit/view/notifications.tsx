// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Who is notified of incidents.
 */
import { useState } from "react";
import { Button, Card, CardBody, CardTitle, Checkbox, TextInput } from "../patternfly.ts";
import { useAnswer } from "../answers.ts";
import { asError, askSecretly } from "../command.ts";
import { CommandError } from "../model/answer.ts";
import { _, fill } from "../model/text.ts";
import { begin, useTasks } from "../tasks.ts";
import { Refusal, Status } from "./parts.tsx";

interface Receiver {
    id: string;
    kind: string;
    name: string;
    failure: string | null;
}

interface Receivers {
    receivers: Receiver[];
}

function tested({ receivers }: Receivers): string {
    const message = receivers[0]?.failure ?? null;

    if (message !== null)
        throw new CommandError({ code: "io", message });
    return _("The test message is sent");
}

function ReceiverRow({ receiver: { id, kind, name, failure } }: { receiver: Receiver }) {
    return (
        <div className="qm-fix" role="group" aria-label={name}>
            <span>{name}</span>
            {kind === "heartbeat" && <Status judged={{ level: "info", text: _("Heartbeat") }} />}
            {failure !== null && <Status judged={{ level: "danger", text: failure }} />}
            <Button variant="link" onClick={() => begin(`notify test ${id}`, name, ["notify", "test", id], tested)}>
                {_("Send a test")}
            </Button>
            <Button variant="link" isDanger onClick={() => begin(`notify remove ${id}`, name,
                ["notify", "remove", id], () => fill(_("$0 is no longer notified"), name))}>
                {_("Remove")}
            </Button>
        </div>
    );
}

function AddReceiver({ added }: { added: () => void }) {
    const [text, setText] = useState("");
    const [heartbeat, setHeartbeat] = useState(false);
    const [busy, setBusy] = useState(false);
    const [error, setError] = useState<CommandError | null>(null);
    const add = () => {
        setBusy(true);
        setError(null);
        askSecretly(text.includes(":") ? text : `mailto:${text.trim()}`,
            "notify", "add", ...heartbeat ? ["--heartbeat"] : [], "-")
            .then(() => { setText(""); added(); })
            .catch((thrown: unknown) => { setError(asError(thrown)); })
            .finally(() => { setBusy(false); });
    };

    return (
        <form className="qm-outside" onSubmit={event => { event.preventDefault(); add(); }}>
            <TextInput aria-label={_("Mail address or webhook URL")} placeholder={_("Mail address or webhook URL")}
                autoComplete="off" value={text} onChange={(_event, value) => { setText(value); }} />
            <Checkbox id="heartbeat" label={_("Instead, call this URL every minute as a heartbeat")}
                isChecked={heartbeat} onChange={(_event, checked) => { setHeartbeat(checked); }} />
            <div>
                <Button type="submit" variant="secondary" isDisabled={busy || text === ""} isLoading={busy}>
                    {_("Add a receiver")}
                </Button>
            </div>
            <Refusal title={_("Add a receiver")} error={error} />
        </form>
    );
}

export function Notifications({ turn }: { turn: string }) {
    const tasks = useTasks().map(task => task.state).join();
    const list = useAnswer<Receivers>(["notify", "list"], turn + tasks);

    return (
        <Card isCompact>
            <CardTitle component="h2">{_("Notifications")}</CardTitle>
            <CardBody>
                {list.value?.receivers.length === 0 && <p>{_("Nobody is notified of incidents.")}</p>}
                {list.value?.receivers.map(receiver => <ReceiverRow key={receiver.id} receiver={receiver} />)}
                <AddReceiver added={list.again} />
            </CardBody>
        </Card>
    );
}
