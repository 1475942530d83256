/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The outcome of "quickmig verify" for one VM.
 */
import { CommandError } from "./answer.ts";
import type { VerifyReport } from "./report.ts";
import { _, fill } from "./text.ts";

/** Throws unless every rehearsal has passed. */
export function verified(name: string, report: VerifyReport): string {
    const vm = report.vms[0];
    const reasons = (vm?.nodes ?? []).filter(n => n.state !== "passed").map(n => `${n.node}: ${n.reason ?? n.state}`);

    if (vm === undefined || vm.nodes.length === 0)
        throw new CommandError({ code: "refused", message: _("No other node is available.") });
    if (reasons.length > 0)
        throw new CommandError({ code: "refused", message: reasons.join("; ") });
    return fill(_("The rehearsal of $0 passed on $1"), name, vm.nodes.map(n => n.node).join(", "));
}
