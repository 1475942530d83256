// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * One thing that a user does on the page, in a real browser:
 *   node page.mjs STEP [ARGUMENT...]
 * It prints what the page says.  PAGE_URL is the page, PAGE_MODULES where the npm
 * packages are, PAGE_PICTURES a directory for pictures of it.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";

const { PAGE_URL, PAGE_MODULES, PAGE_PICTURES, PAGE_PATIENCE } = process.env;
const modules = createRequire(`${PAGE_MODULES}/`);
const { chromium } = modules("playwright-core");
const PATIENCE = Number(PAGE_PATIENCE ?? 1);
const LONG = 120_000 * PATIENCE; /* for what moves data, or asks every node */
const WIDTH = 1200;
const NARROW = 380; /* a telephone */
const faults = [];

const row = (page, vm) => page.locator("tbody[data-vm]")
    .filter({ has: page.locator(".qm-name").getByText(vm, { exact: true }) });
const node = (page, name) => page.locator(`tbody[data-node="${name}"]`);
const button = (where, name) => where.getByRole("button", { name, exact: true });
const say = text => process.stdout.write(`${text.replace(/\s+/g, " ").trim()}\n`);

async function go(page, part) {
    await page.getByRole("navigation", { name: "Sections" }).getByRole("link", { name: part }).click();
}

/** Without what comes and goes: messages, and the mouse on a button. */
async function picture(page, name, height = 600) {
    if (!PAGE_PICTURES)
        return;
    for (const message of await page.locator(".pf-v6-c-alert-group button").all())
        await message.dispatchEvent("click");
    await page.mouse.move(0, 0);
    await page.setViewportSize({ width: WIDTH, height });
    await page.screenshot({ path: path.join(PAGE_PICTURES, `console-${name}.png`) });
}

const outcome = page => page.locator(".pf-v6-c-alert-group li").first();

/** Opens the dialog of an entry in the VM's menu. */
async function act(page, vm, entry) {
    await button(row(page, vm), `More for ${vm}`).click();
    await page.getByRole("menuitem", { name: entry }).click();
    return page.getByRole("dialog");
}

async function previewIn(dialog) {
    await dialog.locator("[aria-busy=true]").waitFor({ state: "detached", timeout: LONG });
    return dialog.innerText();
}

async function dismissed(page) {
    const text = await outcome(page).innerText({ timeout: LONG });
    await outcome(page).getByRole("button", { name: /^Close/ }).click();
    await outcome(page).waitFor({ state: "detached" });
    return text;
}

/** Records every state of a dialog's progress bar in window.shown; -1: "Preparing" without a bar. */
function recordProgress(page) {
    return page.evaluate(() => {
        window.shown = [];
        new MutationObserver(() => {
            const dialog = document.querySelector("[role=dialog]");
            const percent = dialog?.querySelector("[role=progressbar]")?.getAttribute("aria-valuenow") ??
                (dialog?.textContent.includes("Preparing") ? -1 : null);
            if (percent !== null && Number(percent) !== window.shown.at(-1))
                window.shown.push(Number(percent));
        }).observe(document.body, { subtree: true, childList: true, attributes: true });
    });
}

/** The wizard, up to its first step. */
async function choose(page, vm) {
    await button(row(page, vm), `Move ${vm}`).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByRole("radio").first().waitFor();
    return dialog;
}

/** ... and to the move itself. */
async function begin(page, vm, target, shown = true) {
    const dialog = await choose(page, vm);
    await dialog.getByRole("radio", { name: target }).check();
    if (shown)
        await picture(page, "target");
    await button(dialog, "Next").click();
    await dialog.getByText("Effects on other resources", { exact: true }).waitFor();
    await dialog.getByText(/^br0/).waitFor();
    await button(dialog, "Move").click();
    return page.getByRole("dialog");
}

/** What a screen reader could not tell, and colours that are hard to read. */
async function check(page, where) {
    await page.evaluate(readFileSync(modules.resolve("axe-core/axe.min.js"), "utf8"));
    const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ["violations"] }));
    for (const { id, help, nodes } of violations)
        faults.push(`${where}: ${id}: ${help}: ${nodes.map(n => n.html.slice(0, 200)).join("\n    ")}`);
}

/** What is wider than its window is cut off, or has to be scrolled to. */
async function fits(place, where) {
    const [needs, has] = await place.evaluate(element => [element.scrollWidth, element.clientWidth]);
    if (needs > has)
        faults.push(`${where}: it is ${needs} wide, the window ${has}`);
}

async function parts(page, mode) {
    for (const part of ["Jobs and history", "Nodes", "Doctor", "Virtual machines"]) {
        await go(page, part);
        await page.locator(part === "Nodes" ? "table meter" : "table").first().waitFor();
        await check(page, `${mode}: ${part}`);
        await fits(page.locator("main"), `${mode}: ${part}`);
    }
}

const steps = {
    /** Every part of the page, light and dark, wide and narrow; a dialog without a mouse. */
    async accessible(page, vm) {
        await parts(page, "light");
        await button(row(page, vm), `${vm} Details`).focus();
        await page.keyboard.press("Enter");
        await page.getByText("Last change").waitFor();
        await check(page, "details");
        await button(row(page, vm), `Move ${vm}`).focus();
        await page.keyboard.press("Enter");
        await page.getByRole("dialog").getByRole("radio").first().waitFor();
        await check(page, "dialog");
        await page.keyboard.press("Escape");
        await page.getByRole("dialog").waitFor({ state: "detached" });
        await page.evaluate(() => localStorage.setItem("shell:style", "dark"));
        await page.reload();
        await page.setViewportSize({ width: NARROW, height: 600 });
        await parts(page, "dark");
        await fits((await choose(page, vm)).locator(".pf-v6-c-wizard__main"), "dark: dialog");
    },

    /** Start, Stop and the like: "preview | result", with its colour. */
    async power(page, vm, ...actions) {
        for (const what of actions) {
            const dialog = await act(page, vm, what);
            const preview = await previewIn(dialog);
            await button(dialog, what).click();
            say(`${preview} | ${await dismissed(page)}`);
        }
    },

    async details(page, vm) {
        await button(row(page, vm), `${vm} Details`).click();
        await row(page, vm).getByText(/MiB: \d+ % in use/).waitFor();
        say(await row(page, vm).getByRole("link", { name: /^Console, hardware and snapshots on n/ }).getAttribute("href"));
        await check(page, "details");
        say(await row(page, vm).innerText());
    },

    async place(page, vm, home, other) {
        const dialog = await act(page, vm, "Placement");
        await dialog.getByLabel("Priority").fill("99999999999"); /* refused: the other fields must stay */
        await dialog.getByLabel("Home node").selectOption(home);
        for (const name of ["Keep apart from", "Start after"])
            await dialog.getByRole("group", { name }).getByLabel(other, { exact: true }).check();
        await button(dialog, "Apply").click();
        say(await dialog.getByRole("heading", { name: /priority must be/ }).innerText());
        await dialog.getByLabel("Priority").fill("5");
        await check(page, "placement");
        await button(dialog, "Apply").click();
        say(await outcome(page).innerText());
    },

    /** To a LUN that holds data, which is refused at first. */
    async moveDisk(page, vm, lun) {
        const dialog = await act(page, vm, "Move a disk");
        await dialog.getByLabel("New file").fill(lun);
        await button(dialog, "Move").click();
        const refusal = await outcome(page).innerText({ timeout: LONG });
        await button(outcome(page), "Continue anyway").click();
        await outcome(page).getByText("is moved").waitFor({ timeout: LONG });
        say(refusal);
    },

    /** Takes a snapshot with memory or of the disks, reverts to it, and deletes it. */
    async snapshot(page, vm, name, kind) {
        const dialog = await act(page, vm, "Snapshots");
        await dialog.getByRole("heading", { name: "Loading" }).waitFor({ state: "detached", timeout: LONG });
        await dialog.getByLabel("Name of a new").fill(name);
        if (kind === "disks")
            await dialog.getByLabel("Disks only").check();
        await button(dialog, "Take a snapshot").click();
        say(await dismissed(page));
        for (const action of ["Revert", "Delete"]) {
            await button(await act(page, vm, "Snapshots"), action).click({ timeout: LONG });
            const preview = await previewIn(dialog);
            await button(dialog, action).click();
            say(`${preview} | ${await dismissed(page)}`);
        }
    },

    /** Backs up, restores and clones. */
    async data(page, vm, directory) {
        const submit = async (dialog, action, result) => {
            await button(dialog, action).click({ timeout: LONG });
            await page.locator(".pf-v6-c-alert-group").getByText(result).waitFor({ timeout: LONG });
            say(result);
        };
        const dialog = page.getByRole("dialog");
        await (await act(page, vm, "Back up")).getByLabel("Backup directory").fill(directory);
        await submit(dialog, "Back up", "is backed up");
        await (await act(page, vm, "Restore")).getByLabel("Backup directory").fill(directory);
        await submit(dialog, "Restore", "is restored");
        await submit(await act(page, vm, "Clone"), "Clone", "is protected, and off");
        await page.getByText("Backups", { exact: true }).click();
        await button(page, "Set the schedule").click();
        await dialog.getByLabel("Backup directory").fill(directory);
        await dialog.getByLabel("Bandwidth").fill("50M");
        await dialog.getByLabel("Time").fill("2am");
        await button(dialog, "Set the schedule").click();
        await dialog.getByRole("heading", { name: /2am/ }).waitFor();
        await dialog.getByLabel("Time").fill("02:00");
        await dialog.getByLabel("VMs to leave out").fill("nosuch");
        await submit(dialog, "Set the schedule", "the cluster has no resource nosuch to exclude");
        await page.getByText(`Backups go to ${directory}`).waitFor({ timeout: LONG });
        await button(page, "Rehearse a restore").first().click();
        await page.locator("table").getByText("no agent to ask").waitFor({ timeout: LONG });
        await picture(page, "backups", 420);
    },

    /** Sorts by name, descending, and acts on all VMs. */
    async all(page, what) {
        await button(page, "Name").click();
        say((await page.locator(".qm-name").allInnerTexts()).join());
        await page.getByLabel("Select all").check();
        await button(page, /selected$/).click();
        await page.getByRole("menuitem", { name: what }).click();
        await button(page.getByRole("dialog"), what).click();
        await page.locator(".pf-v6-c-alert-group li").nth(1).waitFor({ timeout: LONG });
        say(await page.locator(".pf-v6-c-alert-group").innerText());
    },

    /** @moved: one whose pause is there, too. */
    async row(page, vm, moved) {
        await row(page, vm).getByText("Running").waitFor();
        await row(page, vm).getByText(/CPU \d+ %/).waitFor();
        await page.getByText(/^\d of 3 nodes online/).waitFor();
        if (moved)
            await row(page, moved).locator("td[data-label='Last downtime']").getByText(/[0-9]/).waitFor();
        await picture(page, "vms", 480);
        say(await row(page, vm).innerText());
    },

    async move(page, vm, target) {
        await recordProgress(page);
        const dialog = await begin(page, vm, target);
        await dialog.getByText(/ runs on |was not moved/).waitFor({ timeout: LONG });
        const shown = await page.evaluate(() => window.shown);
        if (shown.some((percent, i) => percent < shown[i - 1]))
            throw new Error(`the progress went back: ${shown.join()}`);
        say(`progress: ${shown.join()}`);
        say(await dialog.innerText());
        await button(dialog, "Close").last().click();
        await row(page, vm).locator("td[data-label=Node]").getByText(target, { exact: true }).waitFor();
    },

    /** Not green before the rehearsal. */
    async verify(page, vm) {
        const cell = row(page, vm).locator("td[data-label=Failover]");
        await cell.getByText(/^(Not verified|Can fail over)/).waitFor();
        const before = await row(page, vm).innerText();
        await button(cell, `Verify now: ${vm}`).click();
        const message = page.locator(".pf-v6-c-alert-group li").first();
        await message.waitFor({ timeout: LONG });
        const outcome = await message.innerText();
        await cell.getByText(/^Can fail over to n., n./).waitFor();
        say(`${before} | ${outcome} | ${await cell.innerText()}`);
    },

    /** A VM's problems, and its history. */
    async problems(page, vm) {
        await row(page, vm).getByText("Down", { exact: true }).waitFor();
        await button(row(page, vm), /problem/).click();
        const details = await row(page, vm).innerText();
        await check(page, "problems");
        await go(page, "Jobs and history");
        await page.getByRole("searchbox", { name: "VM" }).or(page.getByRole("textbox", { name: "VM" })).fill(vm);
        await page.getByText("Start failed").first().waitFor();
        say(`${details} | ${await page.locator("table").innerText()}`);
    },

    /** A drain of @from is refused; so is the move to @target, until it is overridden. */
    async override(page, vm, from, target) {
        await go(page, "Nodes");
        await button(node(page, from), `Drain ${from}`).click();
        await button(page.getByRole("dialog"), "Drain anyway").waitFor();
        const drain = await page.getByRole("dialog").innerText();
        await check(page, "effects");
        await button(page.getByRole("dialog"), "Cancel").click();
        await go(page, "Virtual machines");
        const dialog = await begin(page, vm, target, false);
        await button(dialog, "Move anyway").waitFor();
        const move = await dialog.innerText();
        await button(dialog, "Move anyway").click();
        await dialog.getByText(`${vm} runs on ${target}`).waitFor();
        say(`${drain} | ${move}`);
    },

    async blocked(page) {
        const banner = page.locator(".pf-v6-c-alert").filter({ hasText: "The cluster starts no VMs" });
        await banner.getByText("no quorum").waitFor();
        say(await banner.innerText());
    },

    /** Why a VM may not go somewhere. */
    async refused(page, vm, target) {
        const dialog = await choose(page, vm);
        if (await dialog.getByRole("radio", { name: target }).isEnabled())
            throw new Error(`${target} can be chosen`);
        say(await dialog.locator(`tr[data-node="${target}"] .qm-verdict`).innerText());
    },

    async cancel(page, vm, target) {
        const dialog = await begin(page, vm, target);
        await dialog.getByText("Copying its memory").waitFor();
        await picture(page, "moving");
        await button(dialog, `Cancel the move of ${vm}`).click();
        await dialog.locator(".pf-v6-c-alert.pf-m-info").getByText("was not moved").waitFor();
        say(await dialog.innerText());
    },

    async drain(page, name) {
        await go(page, "Nodes");
        await button(node(page, name), `Drain ${name}`).click();
        await button(page.getByRole("dialog"), "Drain").click();
        await node(page, name).getByText("Draining").waitFor();
        await node(page, name).getByText("Safe to switch off").waitFor();
        await picture(page, "nodes", 380);
        say(await node(page, name).innerText());
    },

    /** After the page was loaded anew. */
    async stopDrain(page, name) {
        await go(page, "Nodes");
        await button(node(page, name), `Drain ${name}`).click();
        await button(page.getByRole("dialog"), "Drain").click();
        await node(page, name).getByText("Draining").waitFor();
        await page.getByText("Copying its memory").first().waitFor();
        await page.reload();
        const stop = button(node(page, name), `Stop draining ${name}`);
        await stop.click();
        await stop.waitFor({ state: "detached" });
        await node(page, name).getByText("Online").waitFor();
        say(await node(page, name).innerText());
    },

    async back(page, name) {
        await go(page, "Nodes");
        await button(node(page, name), `Undrain ${name}`).click();
        await node(page, name).getByText("Online").waitFor();
        await page.getByText(`${name} is out of standby`).waitFor();
    },

    /** Makes the file @ready when it looks; prints when it saw it, in ms since 1970. */
    async death(page, name, ready) {
        await go(page, "Nodes");
        await node(page, name).getByText("Online").waitFor();
        writeFileSync(ready, "");
        await node(page, name).getByText(/^(Unreachable|Offline)/).waitFor();
        say(String(Date.now()));
        await go(page, "Virtual machines");
        await page.getByRole("region", { name: "Condition of the cluster" }).getByText(`: ${name}`).waitFor();
    },

    /** A VM of this host's libvirt. */
    async protect(page, vm, vault) {
        await button(page, "Protect a VM").click();
        const dialog = page.getByRole("dialog");
        const choice = dialog.getByLabel("VM of this host");
        await choice.selectOption({ label: await choice.locator("option", { hasText: vm }).first().innerText() });
        await dialog.getByLabel("Vault address").fill(vault);
        await button(dialog, "Check only").click();
        await dialog.getByText("All checks passed").waitFor();
        await dialog.getByText(`${vm} will be paused for about`).waitFor();
        await check(page, "protect");
        await button(dialog, "Pause and protect").click();
        const message = page.locator(".pf-v6-c-alert-group li").first();
        await message.waitFor({ timeout: LONG });
        say(await message.innerText());
        await row(page, vm).getByText("Running").waitFor();
    },

    /** The only unprotected VM cannot be saved: both the offer and the dialog warn. */
    async restartOnly(page) {
        const warning = where => where.locator(".pf-v6-c-label.pf-m-warning", { hasText: "RESTARTS ONLY" });
        await warning(page).waitFor();
        await check(page, "offer with a warning");
        await button(page, "Protect a VM").click();
        say(await warning(page.getByRole("dialog")).innerText());
    },

    /** Of a running guest with gates. */
    async unprotect(page, vm) {
        const dialog = await act(page, vm, "Unprotect");
        await dialog.getByText(`${vm} will be paused for about`).waitFor();
        await button(dialog, "Unprotect").click();
        say(await outcome(page).innerText({ timeout: LONG }));
    },

    /** Into the vault pool. */
    async oneClick(page, vm) {
        const offer = button(page, `Protect ${vm}`);
        await offer.waitFor();
        await check(page, "offer");
        await offer.click();
        say(await outcome(page).innerText({ timeout: LONG }));
        await row(page, vm).getByText("Running").waitFor();
        await offer.waitFor({ state: "detached" });
    },

    /** Follows the link to the real cockpit-machines, and sets the VM's memory there. */
    async machines(first, vm, mib) {
        /* Cockpit's session ends while no page is open, so the first one stays. */
        const page = await first.context().browser().newPage({ viewport: { width: WIDTH, height: 900 } });
        page.setDefaultTimeout(40_000 * PATIENCE);
        /* The nodes have no KVM. */
        await page.addInitScript(() => localStorage.setItem("virtualization-disabled-ignored", "true"));
        await page.goto(new URL("/quickmig", PAGE_URL).href);
        const ours = page.frameLocator("iframe[name$='/quickmig']");
        const theirs = page.frameLocator("iframe[name$='/machines']");
        await button(ours, "Create a VM").click();
        await button(ours, "Open cockpit-machines").click();
        await button(theirs, "Create VM").waitFor();
        await page.goBack();
        await button(ours.locator(`tbody[data-vm="${vm}"]`), `${vm} Details`).click();
        await button(ours, /^Console, hardware and snapshots on /).click();
        await button(theirs.locator(`#vm-${vm}-memory-count`), "edit").click();
        const dialog = theirs.getByRole("dialog");
        await dialog.locator(`#vm-${vm}-memory-modal-memory`).fill(mib);
        await dialog.locator(`#vm-${vm}-memory-modal-memory`).blur();
        await button(dialog, "Save").click();
        await dialog.waitFor({ state: "detached" });
        say(await theirs.locator(`#vm-${vm}-memory-count`).innerText());
    },

    /** To a host outside of the cluster. */
    async send(page, vm, uri) {
        const dialog = await choose(page, vm);
        await dialog.getByRole("radio", { name: "A host outside of the cluster" }).check();
        await dialog.getByLabel("libvirt URI").fill(uri);
        await button(dialog, "Next").click();
        await dialog.getByText("It can leave the cluster without a restart").waitFor();
        await check(page, "outside");
        await button(dialog, "Move").click();
        const end = page.getByRole("dialog").getByText(/ runs on |was not moved/);
        await end.waitFor({ timeout: LONG });
        say(await page.getByRole("dialog").innerText());
        await button(page.getByRole("dialog"), "Close").last().click();
        await row(page, vm).waitFor({ state: "detached" });
    },

    /** Follows the doctor's advice for a resource. */
    async mend(page, resource) {
        await go(page, "Doctor");
        const mends = page.getByRole("button", { name: new RegExp(`^Run: crm_resource .* ${resource}$`) });
        await mends.first().waitFor({ timeout: LONG });
        say(await mends.first().getAttribute("aria-label"));
        await mends.first().click();
        await mends.first().waitFor({ state: "detached", timeout: LONG });
    },

    /** Open, with so many VMs, for as long as there is the file @open. */
    async watch(page, vms, open) {
        await page.getByText(`${vms} VMs`).waitFor({ timeout: LONG });
        writeFileSync(open, "");
        while (existsSync(open))
            await page.waitForTimeout(500);
    },

    async history(page, vm) {
        await go(page, "Jobs and history");
        await page.getByRole("searchbox", { name: "VM" }).or(page.getByRole("textbox", { name: "VM" })).fill(vm);
        await page.getByRole("img", { name: /median/ }).waitFor();
        await picture(page, "history", 600);
        say(await page.locator("table").innerText());
    },

    /** Its events, oldest first, once the newest has @text: "title (downtime);" each. */
    async past(page, text) {
        await go(page, "Jobs and history");
        const rows = page.getByRole("grid", { name: "History" }).locator("tbody tr");
        await rows.first().filter({ hasText: new RegExp(text) }).waitFor();
        const column = name => rows.locator(`td[data-label=${name}]`).allInnerTexts();
        const downtimes = await column("Downtime");
        say((await column("Event")).map((title, i) => `${title} (${downtimes[i]});`).reverse().join(" "));
    },

    async receiver(page, url) {
        await go(page, "Events");
        await page.getByLabel("Mail address or webhook URL").fill(url);
        await button(page, "Add a receiver").click();
        await button(page, "Send a test").click();
        say(await outcome(page).innerText());
    },

    /** The VM's node loses power once the file @ready exists. */
    async incident(page, vm, ready) {
        writeFileSync(ready, "");
        await row(page, vm).getByText("Failover in progress", { exact: true }).waitFor({ timeout: LONG });
        await picture(page, "failover");
        await page.locator(".qm-incident").getByText(`${vm} was booted`).waitFor({ timeout: LONG });
        await picture(page, "incident");
        const banner = await page.locator(".qm-incident").first().innerText();
        if (!/ (\d\d:\d\d):\d\d: \S+ failed at \1/.test(banner))
            throw new Error(`two time zones: ${banner}`);
        await button(page, "Timeline").click();
        await page.getByRole("img", { name: `${vm} went down` }).waitFor();
        await page.getByRole("list", { name: "Legend" }).getByText("Outage", { exact: true }).waitFor();
        await page.getByText("has been failed over").waitFor();
        await check(page, "events");
        await picture(page, "events", 800);
        say(await page.getByRole("main").innerText());
        await button(page, "Acknowledge").click();
        await button(page, "Acknowledge").waitFor({ state: "detached" });
    },

    async noCluster(page) {
        await page.getByRole("heading", { name: "The cluster is not responding", exact: true }).waitFor();
        say(await page.getByRole("main").innerText());
    },

    async doctor(page) {
        await go(page, "Doctor");
        await page.getByRole("status").getByText(/error/).waitFor();
        say(await page.locator("table").innerText());
    },
};

const [step, ...args] = process.argv.slice(2);
const browser = await chromium.launch({
    executablePath: execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim(),
    args: ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
        "--disable-component-update", "--disable-sync"],
});
const page = await browser.newPage({
    viewport: { width: WIDTH, height: 600 }, reducedMotion: "reduce",
    timezoneId: PAGE_PICTURES ? undefined : "Asia/Kathmandu", /* not the nodes' */
});
page.setDefaultTimeout(20_000 * PATIENCE);
page.on("pageerror", error => faults.push(String(error)));
let code = 0;
try {
    await page.goto(PAGE_URL);
    if (step !== "noCluster")
        await button(page, "Protect a VM").waitFor();
    await steps[step](page, ...args);
} catch (error) {
    process.stderr.write(`${step}: ${error}\nThe page says:\n${await page.locator("body").innerText()}\n`);
    code = 1;
}
await browser.close();
for (const fault of faults)
    process.stderr.write(`error on the page: ${fault}\n`);
process.exitCode = code || (faults.length > 0 ? 1 : 0);
