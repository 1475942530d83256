// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * Small things that several pages show.
 */
import { Fragment, useId } from "react";
import type { ReactNode } from "react";
import {
    Alert, Button, ClipboardCopy, EmptyState, EmptyStateActions, EmptyStateBody, EmptyStateFooter, Label, List,
    ListItem, Progress, Spinner,
} from "../patternfly.ts";
import type { Preview } from "../answers.ts";
import { withoutOptions } from "../model/answer.ts";
import type { CommandError } from "../model/answer.ts";
import { canCancel, phaseName, progressText } from "../model/job.ts";
import type { Effect, Failure, Job } from "../model/report.ts";
import type { Judgement } from "../model/vm.ts";
import { _, fill } from "../model/text.ts";
import { begin, expectCancel, moveKey, useTasks } from "../tasks.ts";

/** As "ref" of what was asked for, and may be below the edge of its window. */
export function scrollTo(element: HTMLElement | null): void {
    element?.scrollIntoView({ block: "nearest" });
}

export function Status({ judged, onClick }: { judged: Judgement; onClick?: () => void }) {
    const { level, text } = judged;
    return <Label isCompact variant="outline" {...level !== "unknown" && { status: level }} {...onClick && { onClick }}>
        {text}
    </Label>;
}

/** What Pacemaker would do besides, the harmful first. */
export function Effects({ effects }: { effects: Effect[] }) {
    return effects.length > 0 && <List isPlain className="qm-checks" aria-label={_("Effects on other resources")}>
        {effects.toSorted((a, b) => Number(b.harmful) - Number(a.harmful)).map(({ harmful, text }) =>
            <ListItem key={text}><Status judged={{ level: harmful ? "danger" : "info", text }} /></ListItem>)}
    </List>;
}

/** The effects stand in for the message, which repeats them and names command line options. */
export function Reason({ error }: { error: CommandError }) {
    return error.canForce && error.effects.length > 0
        ? <Effects effects={error.effects} />
        : withoutOptions(error.message);
}

export function Loading() {
    return <EmptyState headingLevel="h2" titleText={_("Loading")} icon={Spinner} />;
}

const TITLES: Record<string, () => string> = {
    access: () => _("Administrative access is needed"),
    missing: () => _("quickmig is not installed here"),
};

/** In place of a page that cannot be shown. */
export function Trouble({ error, again }: { error: Failure; again?: () => void }) {
    return (
        <EmptyState status="danger" headingLevel="h2"
                titleText={(TITLES[error.code] ?? (() => _("The cluster is not responding")))()}>
            <EmptyStateBody>{error.message}</EmptyStateBody>
            {again && <EmptyStateFooter><EmptyStateActions>
                <Button variant="link" onClick={again}>{_("Try again")}</Button>
            </EmptyStateActions></EmptyStateFooter>}
        </EmptyState>
    );
}

/** A command to be copied into a shell. */
export function Command({ children }: { children: string }) {
    return (
        <ClipboardCopy isReadOnly isCode variant="inline-compact" className="qm-command"
                hoverTip={_("Copy")} clickTip={_("Copied")} copyAriaLabel={fill(_("Copy: $0"), children)}>
            {children}
        </ClipboardCopy>
    );
}

function CancelMove({ job }: { job: Job }) {
    const key = `cancel ${job.uuid} ${String(job.image_id)}`;
    const asked = useTasks().some(task => task.key === key && task.state !== "failed");
    const cancel = (): void => {
        expectCancel(moveKey(job.resource ?? job.vm));
        begin<{ node: string }>(key, fill(_("Cancel the move of $0"), job.vm), ["cancel", "--timeout", "60", "--", job.vm],
            ({ node }) => fill(_("$0 stays on $1"), job.vm, node));
    };

    return (
        <Button variant="secondary" size="sm" isDisabled={!canCancel(job) || asked} isLoading={asked}
                aria-label={fill(_("Cancel the move of $0"), job.vm)} onClick={cancel}>
            {_("Cancel")}
        </Button>
    );
}

/** @over: @job is the last that was heard of it. */
export function JobProgress({ job, over = false }: { job: Job; over?: boolean }) {
    const title = fill(_("$0: $1 → $2"), job.vm, job.from, job.to);
    const id = useId();

    return (
        <div className="qm-job" data-vm={job.vm}>
            <Progress id={id} value={job.percent} title={title} size="sm" helperText={
                <span role="status">{over
                    ? _("Waiting for Pacemaker")
                    : [phaseName(job.phase), progressText(job)].filter(Boolean).join(": ")}</span>
            } aria-describedby={`${id}-description`} />
            {!over && <CancelMove job={job} />}
        </div>
    );
}

/** Every bar shows how much is in use. */
export function Meter({ label, used, note }: { label: string; used: number; note?: string }) {
    const percent = Math.round(Math.min(100, Math.max(0, used)));
    const text = fill(_("$0: $1 % in use"), label, percent);

    return (
        <span className="qm-meter">
            <meter min={0} max={100} low={80} high={95} optimum={0} value={percent} aria-label={label} />
            {" "}<span>{note === undefined ? text : `${text} (${note})`}</span>
        </span>
    );
}

/** What went wrong with a command that a dialog has run. */
export function Refusal({ title, error, variant = "danger" }: {
    title: string; error: CommandError | null; variant?: "success" | "info" | "warning" | "danger";
}): ReactNode {
    return error && <Alert isInline component="h2" variant={variant} title={title}><Reason error={error} /></Alert>;
}

/** What commands would do, in their own words. */
export function Previews({ previews, busy }: { previews: Preview[]; busy: boolean }): ReactNode {
    return (
        <div className="qm-content" role="status" aria-busy={busy}>
            {previews.map(({ text, warnings, error }, i) => <Fragment key={i}>
                {text !== null && <p>{text}</p>}
                {warnings.map(warning => <Alert key={warning} isInline component="h2" variant="warning" title={warning} />)}
                <Refusal title={_("The dry run has failed")} error={error} />
            </Fragment>)}
            {busy && <Spinner size="md" aria-label={_("Loading")} />}
        </div>
    );
}
