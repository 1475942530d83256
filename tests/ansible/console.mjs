// SPDX-License-Identifier: LGPL-2.1-or-later
// Copyright (C) 2026 the quickmig authors
/*
 * node console.mjs MODULES <PASSWORD logs in to Cockpit on n1, and follows the
 * page's link to the console of the VM "web" on n2.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";

const { chromium } = createRequire(`${process.argv[2]}/`)("playwright-core");
const password = readFileSync(0, "utf8").trim();

async function logIn(page) {
    await page.locator("#login-user-input").fill("admin");
    await page.locator("#login-password-input").fill(password);
    await page.locator("#login-button").click();
}

const browser = await chromium.launch({
    executablePath: execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim(),
    args: ["--disable-gpu", "--disable-background-networking",
        "--host-resolver-rules=MAP n1 192.0.2.1, MAP n2 192.0.2.2, MAP * ~NOTFOUND"],
});
const context = await browser.newContext({ ignoreHTTPSErrors: true });
context.setDefaultTimeout(90_000);
/* The nodes have no KVM, and the user has turned on administrative access before. */
await context.addInitScript(() => {
    localStorage.setItem("virtualization-disabled-ignored", "true");
    localStorage.setItem("superuser:admin", "any");
});
try {
    const first = await context.newPage();
    await first.goto("https://n1:9090/quickmig");
    await logIn(first);
    const ours = first.frameLocator("iframe[name$='/quickmig']");
    await ours.getByRole("button", { name: "web Details" }).click();
    const [second] = await Promise.all([
        context.waitForEvent("page"),
        ours.getByText("Console, hardware and snapshots on n2").click(),
    ]);
    await logIn(second);
    /* The canvas takes the size of the guest's text screen once VNC is connected. */
    await second.frameLocator("iframe[name$='/machines']").locator("canvas[width='720']").waitFor();
    console.log(`the console is at ${second.url()}`);
} catch (error) {
    for (const frame of context.pages().flatMap(page => page.frames()))
        console.error(frame.url(), await frame.locator("body").innerText());
    throw error;
} finally {
    await browser.close();
}
