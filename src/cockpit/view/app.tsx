// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * The page: its parts, and what became of what somebody has asked for.
 */
import type { ReactNode } from "react";
import {
    Alert, AlertActionCloseButton, AlertGroup, Button, Nav, NavItem, NavList, Page, PageSection,
} from "../patternfly.ts";
import { useCluster, useJobs } from "../feed.ts";
import { mayForce } from "../model/answer.ts";
import type { Cluster } from "../model/cluster.ts";
import { conditionOf } from "../model/node.ts";
import type { Job } from "../model/report.ts";
import { _ } from "../model/text.ts";
import { usePlace } from "../place.ts";
import { dismiss, useTasks, variantOf } from "../tasks.ts";
import { BackupsPage } from "./backups.tsx";
import { DoctorPage } from "./doctor.tsx";
import { EventsPage, IncidentBanners } from "./events.tsx";
import { JobsPage } from "./jobs.tsx";
import { NodesPage } from "./nodes.tsx";
import { Command, Loading, Reason, Status, Trouble } from "./parts.tsx";
import { VmsPage } from "./vms.tsx";

interface Part {
    name: string;
    title: () => string;
    show: (cluster: Cluster, jobs: Job[]) => ReactNode;
}

const VMS: Part = {
    name: "vms", title: () => _("Virtual machines"),
    show: (cluster, jobs) => <VmsPage cluster={cluster} jobs={jobs} />,
};

const PARTS: Part[] = [
    VMS,
    { name: "jobs", title: () => _("Jobs and history"),
        show: (cluster, jobs) => <JobsPage cluster={cluster} jobs={jobs} /> },
    { name: "nodes", title: () => _("Nodes"),
        show: (cluster, jobs) => <NodesPage cluster={cluster} jobs={jobs} /> },
    { name: "backups", title: () => _("Backups"), show: cluster => <BackupsPage vms={cluster.vms} /> },
    { name: "events", title: () => _("Events"), show: () => <EventsPage /> },
    { name: "doctor", title: () => _("Doctor"), show: () => <DoctorPage /> },
];

/** Only a success goes away by itself. */
function Outcomes() {
    return (
        <AlertGroup isToast isLiveRegion>
            {useTasks().filter(task => task.state !== "running" && !task.watched).map(task =>
                <Alert key={task.id} variant={variantOf(task)}
                        title={task.state === "done" ? task.text.split("\n")[0] : task.title}
                        actionClose={<AlertActionCloseButton onClose={() => { dismiss(task.id); }} />}
                        {...variantOf(task) === "success" && { timeout: 10_000, onTimeout: () => { dismiss(task.id); } }}>
                    {[...task.text.split("\n").slice(1), ...task.warnings ?? []].map(line => <p key={line}>{line}</p>)}
                    {task.error && <Reason error={task.error} />}
                    {task.error && mayForce(task.error) && task.force && <Button variant="danger" size="sm" onClick={task.force}>
                        {_("Continue anyway")}
                    </Button>}
                </Alert>)}
        </AlertGroup>
    );
}

function Content({ part }: { part: Part }) {
    const cluster = useCluster();
    const jobs = useJobs();
    const error = cluster.error ?? cluster.state?.error ?? null;

    if (cluster.state === null || (error !== null && cluster.state.nodes.length === 0)) /* it has never answered */
        return part.name === "events" ? <EventsPage /> : error !== null ? <Trouble error={error} /> : <Loading />;
    const blocked = cluster.state.blocked;
    return (
        <>
            {error !== null &&
                <Alert isInline component="h2" variant="danger" title={_("The cluster is not responding: showing its last known state")}>
                    {error.message}
                </Alert>}
            {error === null && <section className="qm-names" aria-label={_("Condition of the cluster")}>
                {conditionOf(cluster.state).map(judged => <Status key={judged.text} judged={judged} />)}
            </section>}
            {error === null && blocked?.cause === "fencing-pending" &&
                <Alert isInline component="h2" variant="info" title={_("Failover in progress")}>{blocked.text}</Alert>}
            {error === null && blocked !== null && blocked.cause !== "fencing-pending" &&
                <Alert isInline component="h2" variant="danger" title={_("The cluster starts no VMs")}>
                    <p>{blocked.text}</p><Command>{blocked.fix}</Command>
                </Alert>}
            {part.name !== "events" && <IncidentBanners />}
            {part.show(cluster.state, jobs.state?.jobs ?? [])}
        </>
    );
}

export function App() {
    const place = usePlace();
    const part = PARTS.find(p => p.name === place.path[0]) ?? VMS;

    return (
        <Page className="pf-m-no-sidebar" mainAriaLabel={part.title()} isContentFilled>
            <h1 className="pf-v6-screen-reader">{part.title()}</h1>
            <PageSection type="subnav">
                <Nav variant="horizontal-subnav" aria-label={_("Sections")}>
                    <NavList>
                        {PARTS.map(p => <NavItem key={p.name} itemId={p.name} isActive={p === part} to={`#/${p.name}`}>
                            {p.title()}
                        </NavItem>)}
                    </NavList>
                </Nav>
            </PageSection>
            <PageSection isFilled hasBodyWrapper={false} className="qm-content"><Content part={part} /></PageSection>
            <Outcomes />
        </Page>
    );
}
