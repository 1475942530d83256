// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * What a move would cost the VM, and what else it would affect.
 */
import { duration } from "./format.ts";
import type { Effect, Host, Plan } from "./report.ts";
import { _, fill } from "./text.ts";

export interface Destination extends Host {
    reboot?: boolean;
    effects?: (Effect & { side_effect: boolean })[] | null;
}

export interface Preview extends Plan {
    method: string;
    effects: Effect[] | null;
}

export function downtimeOf(reboot: boolean | undefined, us: number): string {
    if (reboot)
        return _("Reboot");
    return us > 0 ? duration(us) : "–";
}

/** A node that displaces another resource is not called the best choice. */
export function verdictOf(host: Destination): string {
    const others = (host.effects ?? []).filter(effect => effect.side_effect).map(effect => effect.text);

    if (host.here)
        return _("Current node");
    if (host.reason !== null && !host.doubt)
        return host.reason;
    if (host.reason !== null || others.length > 0)
        return fill(_("Warning: $0"), [host.reason ?? [], others].flat().join("; "));
    if (host.first_choice)
        return _("Yes, the best choice");
    return host.known ? _("Yes") : _("Unknown: is quickmigd running there?");
}

/** null: unknown */
export function effectsOnOthers(plan: Preview, resource: string | null): string[] | null {
    return plan.effects?.filter(effect => effect.resource !== resource).map(effect => effect.text) ?? null;
}
