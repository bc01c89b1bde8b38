/** The server of `blixard web`: which requests it refuses, what roles may do, and that each action is applied once. */

import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { beforeAll, expect, test } from "vitest";
import { acquire, grant, useForeignFiles } from "../../unit/checker/verify/foreign/foreign-files.ts";
import { pageWith, patienceMs, startWebCommand } from "../support/browser.ts";
import { eventually } from "../support/eventually.ts";
import { expectRefusal, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { ask, call, hasBrowser, hasQemu, useWeb, type WebCluster, wide } from "../support/web-cluster.ts";

const { directoryWith, lock } = useForeignFiles();
const run = useRun();
const environment = { XDG_CONFIG_HOME: run.directory };
const { start, open } = useWeb(run);
let site: WebCluster;

beforeAll(async () => {
  site = await start({ check: false, guest: true });
});

const mail = () => eventually(() => site.cluster.vm("mail", site.n2), patienceMs, "n2 answers");

test("the server answers only its own page, and refuses bad requests", async () => {
  const { n1, n2, web } = site;
  const stop = { id: randomUUID(), name: "mail" };
  const statusOf = async (...args: [string, Record<string, string>?, (object | string)?]) =>
    (await ask(web.url, ...args)).status;
  const wrong = { authorization: "Bearer wrong" };
  expect(await statusOf("/live", wrong)).toBe(401);
  expect(await statusOf("/call/Vm.Stop", wrong, stop)).toBe(401);
  expect(await statusOf("/call/Vm.Stop", { ...wrong, host: "blixard.example" }, stop)).toBe(403);
  expect(await statusOf("/", { host: "127.0.0.1.example:80" })).toBe(403);
  for (const origin of ["http://blixard.example", "http://127.0.0.1:1", "null"])
    expect(await statusOf("/call/Vm.Stop", { origin }, stop)).toBe(403);
  // As through `ssh -L`.
  expect(await statusOf("/vms/mail", { host: "localhost:9", origin: "http://localhost:9" })).toBe(200);
  for (const name of ["Kv.Put", "Vm.Exec", "Task.Submit", "constructor"])
    expect(await statusOf(`/call/${name}`, {}, stop)).toBe(404);
  expect(await statusOf("/call/Vm.Stop")).toBe(405);
  expect(await statusOf("/files/..%2Fserver%2Fweb.js")).toBe(404);
  for (const body of ["{", "[]", JSON.stringify({ name: "x".repeat(300_000) })])
    expect(await statusOf("/call/Vm.Stop", {}, body)).toBe(400);
  for (const [name, fields] of [
    ["Vm.Stop", { name: 5 }],
    ["Vm.Stop", { name: "mail", id: "" }],
    ["Vm.Delete", { name: "mail", confirm: "db" }],
    ["Vm.Start", { name: "db", acceptDataLoss: true }],
    ["Worker.SetAdmin", { node: "n1", admin: "draining", dead: true, assert: "off" }],
    ["Vm.Create", { name: "new", memory: "much" }],
    ["Vm.Create", { name: "new", label: "--user-data=/etc/hostname" }],
  ] as const)
    expect(await call(web.url, name, fields), name).toMatchObject({ error: { code: "INVALID_ARGUMENT" } });
  expect((await n2.json(["vm", "list", "--consistent"])).vms).toMatchObject([
    { desired: "running" },
    { desired: "running" },
    { desired: "running" },
  ]);

  expect((await ask(web.url, "/")).policy).toBe(
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; frame-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  );
  expect((await ask(web.url, "/files/console.html")).policy).toMatch(
    /script-src 'self'; style-src 'self' 'unsafe-inline'.*ancestors 'self'$/,
  );
  expectRefusal(await run.cli(["web", "--addr", n1.address, "--port", new URL(web.url).port]), 6, "PORT_IN_USE");
});

/** Starts a server for a new viewer with this name, and one with --read-only. Each has the reason for its refusals. */
async function startRestrictedServers(user: string) {
  const { n2 } = site;
  const { token } = await n2.json(["user", "add", user, "--role", "viewer"]);
  succeeded(await run.cli(["login", n2.address, "--token", token, "--context", user], { environment }));
  const [viewer, readOnly] = await Promise.all([
    startWebCommand(run.directory, ["--context", user], environment),
    startWebCommand(run.directory, ["--addr", n2.address, "--read-only"]),
  ]);
  return [
    { ...viewer, reason: /You are viewer.*operator/ },
    { ...readOnly, reason: /--read-only/ },
  ] as const;
}

test.skipIf(!hasBrowser)("a viewer and --read-only see the console, and why the buttons are disabled", async () => {
  for (const { url, reason, stop } of await startRestrictedServers("vera")) {
    const tab = await open(wide, url.replace("/#", "/vms/mail#"));
    await tab.sees(reason, ".notice");
    expect(await tab.page.getByRole("button", { name: "Stop" }).isDisabled()).toBe(true);
    await tab.page.frameLocator("iframe").getByText("blixard-guest: ready").waitFor();
    await tab.page.close();
    expect(await stop()).toBe(0);
  }
});

test("a viewer and --read-only change nothing, and an action with one id is applied once", async () => {
  const { n3, web } = site;
  const [[viewer, readOnly], other] = await Promise.all([
    startRestrictedServers("anna"),
    startWebCommand(run.directory, ["--addr", n3.address]),
  ]);
  for (const { url, reason } of [viewer, readOnly]) {
    for (const name of ["Vm.Stop", "Vm.Type", "Vm.Vnc"])
      expect(await call(url, name, { name: "mail" })).toMatchObject({ error: { code: "FORBIDDEN" } });
    expect((await pageWith(url, "/", () => true)).frame.refusals.change).toMatch(reason);
  }
  const { page } = await pageWith(
    viewer.url,
    "/timeline?about=mail&level=decisions",
    ({ page }) => page.is === "timeline",
  );
  expect(page).toMatchObject({ level: "events", refusal: expect.stringContaining("operator") });

  const { generation } = await mail();
  const restart = { id: randomUUID(), name: "mail" };
  const answers = await Promise.all([web, web, other].map(({ url }) => call(url, "Vm.Restart", restart)));
  expect(answers).toEqual([{ value: {} }, { value: {} }, { value: {} }]);
  expect((await mail()).generation).toBe(generation + 1);
  expect(await Promise.all([viewer, readOnly, other].map(({ stop }) => stop()))).toEqual([0, 0, 0]);
});

test("the smaller dialogs make their calls", async () => {
  const { n2, web } = site;
  await n2.json(["service", "start", "api", "--wait", "--", "sleep", "1000"]);
  for (const [name, fields] of [
    ["Vm.Create", { name: "first", driver: "process", disk: "4", node: "n2", "ssh-key": "" }],
    ["Service.Stop", { name: "api" }],
    ["Cluster.CreateToken", { name: "n4" }],
  ] as const)
    expect(await call(web.url, name, fields), name).toEqual({ value: expect.anything() });
  await n2.json(["vm", "wait", "first", "--timeout", `${patienceMs}ms`]);
  await n2.json(["vm", "stop", "first", "--wait"]);
  for (const [name, fields] of [
    ["Vm.Rename", { name: "first", newName: "second" }],
    ["Vm.ChangeSnapshot", { name: "second", snapshot: "before" }],
    ["Service.Remove", { name: "api", confirm: "api" }],
  ] as const)
    expect(await call(web.url, name, fields), name).toEqual({ value: expect.anything() });
  await pageWith(web.url, "/vms/second", ({ page }) => page.is === "workload" && page.snapshots[0]?.name === "before");
  await pageWith(web.url, "/vms/first", ({ page }) => page.is === "missing");
  await n2.json(["vm", "delete", "second", "--yes", "--wait"]);
  await pageWith(web.url, "/services", ({ page }) => page.is === "list" && page.counts.all === 0);
});

test.skipIf(!hasQemu)("the dialog for a further disk makes its call", async () => {
  const { url } = site.web;
  const fields = { name: "box", disk: "data", size: "2 MiB" };
  expect(await call(url, "Vm.CreateVolume", fields)).toEqual({ value: expect.anything() });
  await pageWith(url, "/vms/box", ({ page }) => page.is === "workload" && page.disks[1]?.join() === "data,2 MiB");
});

test.skipIf(!hasBrowser)("a change whose answer is lost is made once; a hidden tab holds no connection", async () => {
  const { n2, web } = site;
  const tab = await open(wide, web.url.replace("/#", "/vms/mail#"));
  const { generation } = await mail();
  await tab.page.route("**/call/Vm.Restart", (route) => route.fetch().then(() => route.abort()));
  await tab.press("Restart");
  await tab.sees("The change may have been made");
  await tab.page.unrouteAll({ behavior: "wait" });
  await tab.page.getByRole("alert").waitFor({ state: "detached" });
  expect((await mail()).generation).toBe(generation + 1);
  expect(tab.errors.splice(0).filter((error) => !error.includes("net::ERR_FAILED"))).toEqual([]);

  const setHidden = (value: boolean) =>
    tab.page.evaluate(
      `Object.defineProperty(document, "hidden", { value: ${value}, configurable: true }).dispatchEvent(new Event("visibilitychange"))`,
    );
  await Promise.all([
    tab.page.waitForEvent("requestfailed", (asked) => asked.url().includes("/live")),
    setHidden(true),
  ]);
  await n2.json(["vm", "set", "mail", "--description", "changed meanwhile"]);
  await setHidden(false);
  await tab.sees("changed meanwhile");
});

test.skipIf(!hasBrowser)(
  "an empty cluster offers one button and the command; a wrong token shows nothing",
  async () => {
    const empty = await run.cluster(1);
    await empty.work();
    const web = await startWebCommand(run.directory, ["--addr", empty.any.address]);
    const tab = await open(wide, web.url);
    await tab.sees("No VM yet", "h1");
    await tab.sees(`blixard vm create web --wait --addr ${empty.any.address}`);
    expect(tab.page.url()).not.toContain("#");
    expect(await tab.page.context().cookies()).toEqual([]);
    await tab.page.keyboard.press("?");
    await tab.sees("Leave the console", "dialog");
    await tab.page.keyboard.press("Escape");
    await tab.closed();
    const stranger = await open(wide, web.url.replace(/#.*/, `#${"x".repeat(43)}`));
    await stranger.sees("The token is missing or wrong");
    expect(await stranger.page.locator("body").innerText()).not.toContain("worker");
    expect(stranger.errors.splice(0)).toEqual([expect.stringContaining("401")]);
    expect(web.stderr()).not.toContain("bug");
  },
);

test.skipIf(!hasBrowser)("the report of verify has the drawing of the timeline", async () => {
  const report = join(run.directory, "finding.html");
  const sample = join(import.meta.dirname, "../../samples/rejected/leader-without-votes");
  expect((await run.cli(["verify", sample, "--html", report])).stderr).toContain("shows the lines around it");
  const tab = await open(wide, pathToFileURL(report).href);
  await tab.sees("Why it does not fit", "#details");
  await tab.sees("BecomeLeader", ".row.bad.chosen");
  expect(await tab.page.locator(".step.bad").count()).toBe(1);
  await tab.page.getByRole("searchbox").fill("HandleAppendEntriesRequest");
  await tab.page.keyboard.press("Enter");
  await tab.sees(/It received what n\d sent at clock/, "#details");
  expect(await tab.page.locator(".sent.selected").count()).toBeGreaterThan(0);
  expect(await tab.page.evaluate(`getComputedStyle(document.querySelector(".sent")).stroke`)).toMatch(/^rgb/);
  await tab.page.locator(".row:not(.chosen)", { hasText: "Persist" }).last().click();
  await tab.sees(/^Persist of n\d/, "#details h2");
});

test.skipIf(!hasBrowser)("the report about another system has its lines and states", async () => {
  const directory = directoryWith({ "t.jsonl": [grant("r1", "c1", { node: "r1" }), acquire("c1", { node: "c1" })] });
  const report = join(directory, "finding.html");
  await run.cli(["verify", "--spec", lock, join(directory, "t.jsonl"), "--html", report]);
  const tab = await open(wide, pathToFileURL(report).href);
  await tab.sees("Votes(c) = {r1}", "#details");
  await tab.sees("c1 Acquire", ".row.bad.chosen");
  await tab.page.locator(".row:not(.chosen)", { hasText: "Grant" }).click();
  await tab.sees(/^Grant of r1$/, "#details h2");
  await tab.sees("r1 :> Nil", "#details");
});

test.skipIf(!hasBrowser)(
  "the report about concurrent lines draws their intervals, and has each next line",
  async () => {
    const lines = [
      grant("r1", "c1", { node: "r1", start: 1, end: 2 }),
      acquire("c1", { node: "c1", start: 0, end: 4 }),
      grant("r2", "c1", { node: "r2", start: 5, end: 6 }),
    ];
    const directory = directoryWith({ "t.jsonl": lines });
    const report = join(directory, "finding.html");
    await run.cli(["verify", "--spec", lock, "--interval", "start,end", join(directory, "t.jsonl"), "--html", report]);
    const tab = await open(wide, pathToFileURL(report).href);
    await tab.sees("c1 Acquire", ".row.bad.chosen");
    const heights = await Promise.all(
      (await tab.page.locator(".interval").all()).map((bar) => bar.getAttribute("height")),
    );
    expect(heights.map((height) => Math.round(Number(height) / 24))).toEqual([2, 2, 1]);
    await tab.page.locator(".row", { hasText: "r2 Grant" }).click();
    await tab.sees(/It cannot follow either: it comes after .*t\.jsonl:2/, "#details");
  },
);
