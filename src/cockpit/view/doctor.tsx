// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * What is wrong with the installation, on any node, and what fixes it.
 */
import { useState } from "react";
import {
    Alert, Button, EmptyState, EmptyStateBody, Label, Table, Tbody, Td, Th, Thead, Toolbar, ToolbarContent, ToolbarItem,
    Tr,
} from "../patternfly.ts";
import { useAnswer } from "../answers.ts";
import { asError, runOther } from "../command.ts";
import type { CommandError } from "../model/answer.ts";
import { harmless, sortFindings } from "../model/finding.ts";
import type { DoctorReport, Finding, Severity } from "../model/report.ts";
import type { Level } from "../model/vm.ts";
import { _, count, fill } from "../model/text.ts";
import { Command, Loading, Refusal, Status, Trouble } from "./parts.tsx";

const LEVELS: Record<Severity, { level: Level; text: () => string }> = {
    error: { level: "danger", text: () => _("Error") },
    warning: { level: "warning", text: () => _("Warning") },
    info: { level: "info", text: () => _("Note") },
    fine: { level: "success", text: () => _("OK") },
};

function Fix({ fix, done }: { fix: string; done: () => void }) {
    const [busy, setBusy] = useState(false);
    const [error, setError] = useState<CommandError | null>(null);
    const program = harmless(fix);
    const runFix = (args: string[]) => {
        setBusy(true);
        setError(null);
        runOther(args).then(() => { setBusy(false); done(); },
            (thrown: unknown) => { setBusy(false); setError(asError(thrown)); });
    };

    return (
        <div className="qm-fix">
            <Command>{fix}</Command>
            {program !== null && <Button variant="secondary" size="sm" isLoading={busy} isDisabled={busy}
                aria-label={fill(_("Run: $0"), fix)} onClick={() => { runFix(program); }}>{_("Run")}</Button>}
            <Refusal title={_("The command failed")} error={error} />
        </div>
    );
}

function Row({ finding, done }: { finding: Finding; done: () => void }) {
    const { level, text } = LEVELS[finding.severity];

    return (
        <Tr data-check={finding.check}>
            <Td dataLabel={_("Severity")}><Status judged={{ level, text: text() }} /></Td>
            <Td dataLabel={_("Details")}>
                <div><strong>{finding.subject ?? finding.check}</strong>: {finding.text}</div>
                {finding.fix !== null && <Fix fix={finding.fix} done={done} />}
            </Td>
            <Td dataLabel={_("Found on")}>
                <div className="qm-names">
                    {(finding.nodes ?? []).map(node => <Label key={node} isCompact>{node}</Label>)}
                </div>
            </Td>
        </Tr>
    );
}

export function DoctorPage() {
    const doctor = useAnswer<DoctorReport>(["doctor", "--all"]);
    const report = doctor.value;
    const findings = report === null ? [] : sortFindings(report);

    return (
        <>
            <Toolbar>
                <ToolbarContent>
                    <ToolbarItem alignSelf="center">
                        <span role="status">{doctor.busy
                            ? _("Checking all nodes")
                            : report !== null && [count("$0 error", "$0 errors", report.errors),
                                count("$0 warning", "$0 warnings", report.warnings)].join(", ")}</span>
                    </ToolbarItem>
                    <ToolbarItem align={{ default: "alignEnd" }}>
                        <Button variant="secondary" isLoading={doctor.busy} isDisabled={doctor.busy}
                                onClick={doctor.again}>
                            {_("Check again")}
                        </Button>
                    </ToolbarItem>
                </ToolbarContent>
            </Toolbar>
            {(report?.nodes ?? []).filter(n => n.error !== null).map(n =>
                <Alert key={n.node} isInline component="h2" variant="warning" title={fill(_("The results of $0 are incomplete"), n.node)}>
                    {n.error}
                </Alert>)}
            {doctor.error !== null && <Trouble error={doctor.error} again={doctor.again} />}
            {report === null && doctor.error === null && <Loading />}
            {report !== null && findings.length === 0 &&
                <EmptyState status="success" headingLevel="h2" titleText={_("No problems found")}>
                    <EmptyStateBody>{_("Fencing, quorum, storage, clocks and every VM were checked.")}</EmptyStateBody>
                </EmptyState>}
            {findings.length > 0 && <Table variant="compact" aria-label={_("Findings")} gridBreakPoint="grid-md">
                <Thead><Tr><Th>{_("Severity")}</Th><Th>{_("Details")}</Th><Th>{_("Found on")}</Th></Tr></Thead>
                <Tbody>
                    {findings.map(f =>
                        <Row key={f.check + (f.subject ?? "") + f.text} finding={f} done={doctor.again} />)}
                </Tbody>
            </Table>}
        </>
    );
}
