// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * What quickmig prints with --json, as quickmig(8) has it.  Only what the page
 * uses; times ending in _us are microseconds, sizes bytes.
 */

export interface Failure {
    code: string;
    message: string;
}

/** What Pacemaker would do to one resource. */
export interface Effect {
    resource: string | null;
    action: string;
    vm: boolean;
    harmful: boolean;
    text: string;
}

export type VmState = "OFF" | "RUNNING" | "SAVING" | "SAVED" | "RESTORING";
export type GateState = string;

export interface Gate {
    disk: string;
    /** null: none runs on this node */
    state: GateState | null;
    unfenced: boolean;
    reason: string | null;
    paths?: number;
    broken_paths?: string | null;
}

export interface DiskNow {
    disk: string;
    source: string;
    only_on: string | null;
    snapshot?: boolean;
}

export interface Down {
    cause?: string;
    /** all reasons in one sentence */
    text?: string;
    lost_node: string | null;
    recovering?: boolean;
    fencing_fails: boolean;
    failures: { node: string | null; action: string | null; reason: string | null }[];
    fix: string | null;
}

export type FailoverState = "ready" | "unverified" | "failed" | "excluded";

export interface FailoverNode {
    node: string;
    state: FailoverState;
    reason: string | null;
    /** what could not be rehearsed */
    inspected: string | null;
    rehearsed_us: number | null;
}

export interface Failover {
    state: FailoverState;
    text: string;
    rehearsed_us: number | null;
    nodes: FailoverNode[];
}

export interface VmProblem {
    topic: "health" | "network" | "failover" | "definition" | "backup";
    severity: "warning" | "error";
    text: string;
    fix: string | null;
}

export interface VerifyReport {
    ok: boolean;
    vms: { can_fail_over_to: string[]; nodes: { node: string; state: string; reason: string | null }[] }[];
}

/** One of status' "vms".  With an error only resource, vault and error are there. */
export interface Vm {
    resource: string | null;
    vault: string | null;
    error: Failure | null;
    down?: Down | null;
    /** the vault is with this node, and out of reach from here */
    away?: string;
    vm?: string;
    uuid?: string;
    state?: VmState;
    paused?: boolean;
    owner?: string | null;
    last_owner?: string | null;
    target?: string | null;
    generation?: number;
    sequence?: number;
    failed_restores?: number;
    since_us?: number;
    cause?: string | null;
    gates?: Gate[];
    ungated_disks?: number;
    lvm_disks?: number;
    /** attached by the host, and reserved */
    reserved_disks?: number;
    /** by the word of the node that runs it; null: not known */
    storage?: "open" | "unfenced" | "reconnecting" | "fenced" | null;
    allow_unfenced?: boolean;
    disks_now?: DiskNow[];
    devices_changed?: string[];
    /** edits that wait for a reboot */
    pending?: string[];
    backup?: { time_us: number; directory: string | null; error: string | null } | null;
    restore_test?: { time_us: number; result: "passed" | "unconfirmed" | "failed"; detail: string } | null;
    /** false: somebody has stopped it */
    wanted?: boolean | null;
    /** what Pacemaker does with it now */
    doing?: string | null;
    health?: "unknown" | "good" | "unresponsive" | "unhealthy" | "crashed" | "paused" | "no-storage" | "unchecked";
    /** why it waits for its storage */
    stalled?: string | null;
    /** null: it does not run */
    failover?: Failover | null;
    problems?: VmProblem[];
}

export interface ClusterNode {
    node: string;
    online: boolean;
    standby: boolean;
    maintenance: boolean;
    /** gone, and not fenced yet */
    lost: boolean;
    /** resources that undrain brings back */
    returns: string[];
    /** the other nodes would lose the quorum without it */
    quorum_needs?: boolean;
}

/** Why Pacemaker starts nothing at all. */
export interface Blocked {
    cause: string;
    text: string;
    fix: string;
}

/** A line of status --watch: what has changed since the line before. */
export interface StatusLine {
    vms?: Vm[];
    nodes?: ClusterNode[];
    blocked?: Blocked | null;
    removed?: string[];
    error?: Failure | null;
}

/** A result or preview in the command's own words. */
export interface Said {
    text: string;
}

export interface DrainResult {
    node: string;
    moved: number;
    safe?: boolean;
    stayed?: string[];
    effects?: Effect[];
}

export interface JobSide {
    phase: Phase;
    bytes: number;
    total: number;
    rate: number;
    dirty_rate: number;
    expected_pause_ms: number;
    pause_ms: number;
    elapsed_ms: number;
    text: string | null;
}

export type Phase = "prepare" | "ready" | "copy" | "wait" | "paused" | "loaded" | "committed" |
    "takeover" | "done" | "failed" | "cancelled";

export interface Job {
    vm: string;
    uuid: string;
    resource: string | null;
    from: string;
    to: string;
    mode: "live" | "quick";
    phase: Phase;
    percent: number;
    image_id: number;
    source?: JobSide;
    target?: JobSide;
}

export interface Operation {
    operation: string;
    subject: string | null;
    /** null: on another node */
    pid: number | null;
    id?: string;
    node?: string;
    progress?: string | null;
    cancellable?: boolean;
}

export interface JobsReport {
    jobs: Job[];
    operations: Operation[];
}

export type Part = "cpu" | "memory" | "disk" | "network";

export interface Host {
    node: string;
    online: boolean;
    here: boolean;
    eligible: boolean;
    reason: string | null;
    first_choice: boolean;
    doubt: boolean;
    can_move?: boolean;
    can_force?: boolean;
    expected_pause_us: number;
    known: boolean;
    rating?: number;
    stars?: number;
    parts?: Record<Part, number>;
    cpus?: number;
    load_percent?: number;
    memory_mib?: number;
    memory_free_mib?: number;
    /** 0: unknown, here and below */
    storage_us?: number;
    link_mb_per_s?: number;
    network_mb_per_s?: number;
}

export interface HostsReport {
    vm?: string;
    hosts: Host[];
}

export interface Plan {
    vm: string;
    from: string | null;
    to: string;
    possible: boolean;
    checks: { check: string; ok: boolean; text: string }[];
    mode: string;
    bytes: number;
    rate: number;
    measured: boolean;
    expected_us: number;
    expected_pause_us: number;
    others: string[] | null;
    can_force?: boolean;
}

export interface HistoryEntry {
    time_us: number;
    sequence: number;
    generation?: number;
    /** it belongs to a start that failed */
    failed?: boolean;
    /** it is the commit or the takeover of a direct migration */
    direct?: boolean;
    node: string | null;
    from: VmState;
    to: VmState;
    bytes: number;
    duration_us: number;
    pause_us: number;
    cause: string | null;
}

export interface VmHistory {
    vm?: string;
    uuid?: string;
    vault: string | null;
    error: Failure | null;
    entries: HistoryEntry[];
}

export interface HistoryReport {
    vms: VmHistory[];
}

export interface NodeRoom {
    name: string;
    usable: boolean;
    cpus: number | null;
    memory: number | null;
    cpus_used: number;
    memory_used: number;
    without_room: string[];
    /** what would be down after it fails */
    stopped?: Effect[];
}

export interface CapacityReport {
    placement_strategy: string | null;
    nodes: NodeRoom[];
}

export type Severity = "fine" | "info" | "warning" | "error";

export interface Finding {
    check: string;
    severity: Severity;
    subject: string | null;
    text: string;
    fix: string | null;
    /** those that have found it */
    nodes?: string[];
}

export interface DoctorReport {
    worst: Severity;
    errors: number;
    warnings: number;
    findings: Finding[];
    nodes?: { node: string; error: string | null }[];
}

export interface Obstacle {
    severity: "blocks" | "restart" | "doubt" | "note";
    text: string;
}

export interface FoundVm {
    name: string;
    uuid: string;
    running: boolean;
    memory?: number;
    vcpus?: number;
    protected: boolean | null;
    obstacles: Obstacle[];
}

export interface PoolsReport {
    pools: { name: string }[];
}

export interface DiscoverReport {
    cluster_error: Failure | null;
    hypervisors: { uri: string; error: Failure | null; hostname?: string; vms?: FoundVm[] }[];
}

export interface VaultReport {
    vm: string;
    xml: string;
}

export interface MoveResult {
    vm: string;
    node: string | null;
    moved: boolean;
    pause_ms: number;
    total_ms: number;
}

export interface Policy {
    priority: number;
    home: string | null;
    /** resources */
    apart: string[];
    after?: string[];
}

/** Of "quickmig show".  The usage is there only while it runs. */
export interface VmDetails extends Policy {
    node: string | null;
    vcpus: number;
    memory: number;
    cpu_percent?: number;
    memory_used?: number;
    disks: { disk: string; kind: string; source: string | null; drive: boolean; size: number }[];
    addresses: string[];
}

export interface Snapshot {
    name: string;
    time_us: number;
    memory: boolean;
    deleting: boolean;
}

export interface BackupPoint {
    point: string;
    state: "ok" | "unchecked" | "damaged";
    time_us: number;
}
