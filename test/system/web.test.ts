/** `blixard web` in a real browser, by keyboard only, with a cluster of which nodes are killed. */

import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import type { Update } from "../../src/web/page-data.ts";
import { missingProgram } from "../optional-programs.ts";
import { echoDisk } from "./boot-disk.ts";
import {
  hurryChecks,
  launchBrowser,
  type Look,
  pageWith,
  patienceMs,
  startWebCommand,
  Tab,
  type Web,
} from "./browser.ts";
import type { Cluster } from "./cluster.ts";
import { atThisPace, eventually } from "./eventually.ts";
import { newId } from "./every-call.ts";
import { killIfThere } from "./own-processes.ts";
import { expectRefusal, succeeded } from "./program.ts";
import { missingForQemu } from "./qemu-here.ts";
import { useRun } from "./run.ts";
import type { TestNode } from "./test-node.ts";

const run = useRun();
// The check on n3 reads the lines while the tests run.
run.isVerified = false;
const noBrowser = missingProgram("chromium");
if (noBrowser !== null) process.stdout.write(`the web page is not tested in a browser: ${noBrowser}\n`);
const hasQemu = missingForQemu() === null;

const markup = `<script>alert(1)</script><img src=x onerror=alert(2)>`;
const looks: readonly Look[] = [
  { width: 1280, colorScheme: "light" },
  { width: 390, colorScheme: "dark" },
];
/** The browser takes much of the machine, which must not cause elections. */
const flags = ["--heartbeat", "300ms", "--election-timeout", "3s"];
const environment = { XDG_CONFIG_HOME: run.directory };

let cluster: Cluster;
let [n1, n2, n3] = [] as unknown as [TestNode, TestNode, TestNode];
let web: Web;
let browser: Browser | undefined;
let tabs: Tab[] = [];

async function open(look: Look, url = web.url): Promise<Tab> {
  const tab = await Tab.open((browser ??= await launchBrowser()), url, look);
  tabs.push(tab);
  return tab;
}

async function createVm(name: string, node: TestNode, ...more: readonly string[]): Promise<void> {
  await n2.json(["vm", "create", name, "--node", node.name, "--wait", "--timeout", `${patienceMs}ms`, ...more]);
}

const mail = () => eventually(() => cluster.vm("mail", n2), patienceMs, "n2 answers");

async function createBox(): Promise<void> {
  await n2.json(["task", "submit", "--name", "markup", "--wait", "--", "echo", markup]);
  const disk = join(run.directory, "echo.raw");
  writeFileSync(disk, echoDisk("\r\n<script>alert(3)</script>\r\nlogin: "));
  if (hasQemu) await n3.json(["image", "import", disk, "--name", "echo"]);
  await createVm("box", n3, "--memory", "64", ...(hasQemu ? ["--image", "echo"] : ["--driver", "process"]));
}

beforeAll(async () => {
  cluster = await run.cluster(0);
  const nodes = [await cluster.make("n1"), await cluster.make("n2"), await cluster.make("n3")] as const;
  [n1, n2, n3] = nodes;
  for (const node of nodes) node.launchOptions = { flags: node === n3 ? [...flags, "--verify"] : flags };
  await Promise.all(nodes.map((node) => node.start()));
  await n2.json(["cluster", "init"]);
  for (const node of [n1, n3]) await cluster.join(node, n2);
  await cluster.work("--cpus", "8", "--memory", "16GiB");
  web = await startWebCommand(run.directory, ["--addr", n1.address]);
});

let vms: Promise<unknown> | undefined;

beforeEach(async ({ task }) => {
  hurryChecks(run.directory);
  if (task.name.startsWith("an empty cluster")) return;
  await (vms ??= Promise.all([
    createVm("mail", n1, "--driver", "process", "--memory", "1GiB"),
    createVm("db", n1, "--driver", "process", "--memory", "2GiB", "--disk", "8", "--failover", "lease"),
    createBox(),
  ]));
});

afterEach(async () => {
  const errors = tabs.flatMap((tab) => tab.errors);
  await Promise.all(tabs.map(({ page }) => page.context().close()));
  tabs = [];
  expect(errors, "errors in the console of the browser").toEqual([]);
  expect(web.stderr()).not.toContain("bug");
});

afterAll(() => browser?.close());

interface Answer {
  readonly status: number;
  readonly text: string;
  readonly policy: string;
}

function ask(url: string, path: string, headers: Record<string, string> = {}, body?: object | string): Promise<Answer> {
  const { port, hash } = new URL(url);
  const all = { authorization: `Bearer ${hash.slice(1)}`, ...headers };
  return new Promise((resolve, reject) => {
    const options = {
      host: "127.0.0.1",
      port,
      path,
      headers: all,
      method: body === undefined ? "GET" : "POST",
      agent: false,
    };
    const asked = request(options, async (response) => {
      const text = (await response.setEncoding("utf8").toArray()).join("");
      resolve({ status: response.statusCode ?? 0, text, policy: String(response.headers["content-security-policy"]) });
    });
    asked.on("error", reject).end(typeof body === "object" ? JSON.stringify(body) : body);
  });
}

const call = async (url: string, name: string, fields: object) =>
  JSON.parse((await ask(url, `/call/${name}`, {}, { id: randomUUID(), ...fields })).text);

test.skipIf(noBrowser !== null)(
  "an empty cluster offers one button and the command; a wrong token shows nothing",
  async () => {
    const tab = await open(looks[0]!);
    await tab.sees("No VM yet", "h1");
    await tab.sees(`blixard vm create web --wait --addr ${n1.address}`);
    expect(tab.page.url()).not.toContain("#");
    expect(await tab.page.context().cookies()).toEqual([]);
    await tab.page.keyboard.press("?");
    await tab.sees("Leave the console", "dialog");
    await tab.page.keyboard.press("Escape");
    await tab.closed();
    const stranger = await open(looks[0]!, web.url.replace(/#.*/, `#${"x".repeat(43)}`));
    await stranger.sees("The token is missing or wrong");
    expect(await stranger.page.locator("body").innerText()).not.toContain("worker");
    expect(stranger.errors.splice(0)).toEqual([expect.stringContaining("401")]);
  },
);

test("the server answers only its own page, and refuses bad requests", async () => {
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

test("a viewer and --read-only change nothing, and an action with one id is applied once", async () => {
  const { token } = await n2.json(["user", "add", "anna", "--role", "viewer"]);
  succeeded(await run.cli(["login", n2.address, "--token", token, "--context", "prod"], { environment }));
  const [viewer, readOnly, other] = await Promise.all([
    startWebCommand(run.directory, ["--context", "prod"], environment),
    startWebCommand(run.directory, ["--addr", n2.address, "--read-only"]),
    startWebCommand(run.directory, ["--addr", n3.address]),
  ]);
  for (const [{ url }, reason] of [
    [viewer, /You are viewer.*operator/],
    [readOnly, /--read-only/],
  ] as const) {
    for (const name of ["Vm.Stop", "Vm.Type", "Vm.Vnc"])
      expect(await call(url, name, { name: "mail" })).toMatchObject({ error: { code: "FORBIDDEN" } });
    expect((await pageWith(url, "/", () => true)).frame.refusals.change).toMatch(reason);
    if (noBrowser !== null) continue;
    const tab = await open(looks[0]!, url.replace("/#", "/vms/mail#"));
    await tab.sees(reason, ".notice");
    expect(await tab.page.getByRole("button", { name: "Stop" }).isDisabled()).toBe(true);
    await tab.page.frameLocator("iframe").getByText("blixard-guest: ready").waitFor();
    await tab.page.close();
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
    ...(hasQemu ? [["Vm.CreateVolume", { name: "box", disk: "data", size: "2 MiB" }] as const] : []),
    ["Service.Remove", { name: "api", confirm: "api" }],
  ] as const)
    expect(await call(web.url, name, fields), name).toEqual({ value: expect.anything() });
  await pageWith(web.url, "/vms/second", ({ page }) => page.is === "workload" && page.snapshots[0]?.name === "before");
  if (hasQemu)
    await pageWith(web.url, "/vms/box", ({ page }) => page.is === "workload" && page.disks[1]?.join() === "data,2 MiB");
  await pageWith(web.url, "/vms/first", ({ page }) => page.is === "missing");
  await n2.json(["vm", "delete", "second", "--yes", "--wait"]);
  await pageWith(web.url, "/services", ({ page }) => page.is === "list" && page.counts.all === 0);
});

test.skipIf(noBrowser !== null)(
  "a change whose answer is lost is made once; a hidden tab holds no connection",
  async () => {
    const tab = await open(looks[0]!, web.url.replace("/#", "/vms/mail#"));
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
  },
);

/** Creates a VM, changes it, moves it, empties its worker, and deletes it. */
async function manageVm(tab: Tab, name: string): Promise<void> {
  const { keyboard } = tab.page;
  await keyboard.press("c");
  await tab.fill("Name", name);
  await tab.fill("Memory", "99 GiB");
  await tab.sees(/n3.*has free only.*No worker has room/, "dialog");
  await tab.fill("Memory", "2 GiB");
  await tab.reach(tab.page.locator("summary"));
  await keyboard.press("Enter");
  await tab.reach(tab.page.getByLabel("Driver"));
  await keyboard.press("p");
  await tab.sees(/n2 fits best\s*14 GiB left free/, "dialog");
  await tab.sees(`blixard vm create ${name} --driver process --memory 2GiB`, "dialog");
  expect(await tab.overflow()).toBe(0);
  await tab.press("Create and start");
  await tab.sees("running on n2", ".lead");
  await tab.sees("chosen, most room");

  await tab.press("Stop");
  await tab.sees("stopped on n2", ".lead");
  await tab.sees(`${name} has ended on n2: it was asked to stop`, ".timeline li");
  await tab.sees("by a local admin", ".timeline li");
  // The last output stays.
  await tab.page.frameLocator("iframe").getByText("blixard-guest: ready").waitFor();
  await tab.press("Start");
  await tab.sees("running on n2", ".lead");
  await tab.press("Change");
  await tab.fill("CPUs", "2");
  await tab.sees("From its next start on: cpus", "dialog");
  await tab.fill("Labels", `a=${markup.replaceAll(" ", "/")}`);
  await tab.sees(/labels must be KEY=VALUE.*--label .a=<script>alert\(1\)<\/script>/, "dialog");
  await tab.fill("Labels", "app=shop");
  await tab.fill("Description", markup);
  await tab.press("Change");
  await tab.closed();
  await tab.sees(markup, ".description");
  await tab.sees("1 (2 from its next start on)");
  await tab.press("Restart");
  await expect
    .poll(() => cluster.vm(name, n2), { timeout: patienceMs })
    .toMatchObject({ cpus: 2, labels: ["app=shop"], description: markup, observed: "running" });
  expect(await tab.overflow()).toBe(0);

  await tab.press("Workers", "link");
  await tab.press("Drain n2…");
  await tab.press("Drain");
  await tab.closed();
  await tab.sees(/^n2.*drained/, "tr");
  await tab.press("Undrain n2");
  await tab.sees(/^n2.*healthy/, "tr");
  expect(await tab.overflow()).toBe(0);
  await tab.find(name);
  await tab.sees("running on n3", ".lead");
  await tab.press("Move");
  await tab.sees(`vm migrate ${name} --to n2`, "dialog");
  await tab.reach(tab.page.getByRole("radio", { name: /^n2/ }));
  await keyboard.press("ArrowDown");
  await tab.sees(`vm migrate ${name} --to n1`, "dialog");
  await tab.press("Move");
  await tab.closed();
  await tab.sees("running on n1", ".lead");

  await tab.press("More");
  await tab.press("Delete…");
  expect(await tab.page.getByRole("button", { name: "Delete", exact: true }).isDisabled()).toBe(true);
  await tab.fill(/^Type .* in the cluster [0-9a-f-]{36}$/, name);
  await keyboard.press("Enter");
  await tab.sees(/^VMs$/, "h1");
  await expect
    .poll(async () => (await call(web.url, "Vm.Stop", { name })).error?.code, { timeout: patienceMs })
    .toBe("NOT_FOUND");
}

async function useGuest(tab: Tab, word: string): Promise<void> {
  const { keyboard } = tab.page;
  const guest = tab.page.frameLocator("iframe");
  const hasFocus = () => guest.locator("textarea:focus, canvas:focus").waitFor({ state: "attached" });
  const hasWritten = (text: string) =>
    eventually(
      async () => (await n2.cli(["vm", "logs", "box"])).stdout.includes(text),
      patienceMs,
      `the guest gets ${text}`,
    );
  await tab.find("box");
  await guest.getByText("<script>alert(3)</script>").waitFor();
  await tab.press("Type");
  await hasFocus();
  // These keys mean something outside of the console.
  await keyboard.type(`\nc/?${word}\n`);
  await guest.getByText(`c/?${word}`).waitFor();
  await keyboard.press("Control+Shift+Escape");
  await tab.page.locator("button:focus").waitFor();
  await tab.press("Ctrl");
  await hasFocus();
  await keyboard.type(`i${word}`);
  await hasWritten(`\t${word}`);
  await keyboard.press("Control+]");
  await tab.page.locator("button:focus").waitFor();
  await tab.press("Paste…");
  await tab.fill("Text", `pasted-${word}`);
  await tab.press("Type it");
  await hasWritten(`pasted-${word}`);
  await keyboard.press("Control+]");
  await tab.page.locator("button:focus").waitFor();

  await tab.press("Show screen");
  await guest.locator("[data-state=connected]").waitFor();
  const hasPicture = (canvas: {
    width: number;
    height: number;
    getContext(kind: string): { getImageData(...box: number[]): { data: Uint8Array } };
  }) =>
    canvas
      .getContext("2d")
      .getImageData(0, 0, canvas.width, canvas.height)
      .data.some((value, at) => at % 4 === 0 && value > 128);
  await eventually(
    () =>
      guest
        .locator("canvas")
        .first()
        .evaluate(hasPicture as never),
    patienceMs,
    "the screen shows the BIOS",
  );
  await tab.press("Type");
  await hasFocus();
  await keyboard.type(`key${word}`, { delay: 30 });
  await hasWritten(`key${word}`);
  await keyboard.press("Control+]");
  await tab.page.locator("button:focus").waitFor();
}

async function seeRoom(tab: Tab): Promise<void> {
  await tab.press("Overview", "link");
  await tab.sees(/^n1healthydbmaildb, mail13 GiB/, "tr");
  expect(await tab.page.getByRole("link", { name: "db: 2 GiB" }).getAttribute("style")).toContain("12.5%");
  expect(await tab.overflow()).toBe(0);
}

test.skipIf(noBrowser !== null).each(looks)(
  "VMs are found, created, changed, moved and used at $width px, $colorScheme",
  async (look) => {
    const tab = await open(look);
    await tab.sees("All 3 VMs run", "h1");
    await seeRoom(tab);
    await manageVm(tab, `shop-${look.width}`);
    if (hasQemu) await useGuest(tab, look.colorScheme);
    await tab.press("Tasks", "link");
    await tab.sees(/markup\s*completed/, "tr");
    for (const key of ["j", "Enter"]) await tab.page.keyboard.press(key);
    await tab.page.frameLocator("iframe").getByText("<script>alert(1)</script>").waitFor();
    await tab.sees(`echo '${markup}'`, "dd");
  },
);

test.skipIf(noBrowser !== null || !hasQemu)("a VM pauses, and moves with its memory, and has one bar", async () => {
  await createVm("hopper", n3, "--memory", "64", "--image", "echo");
  const tab = await open(looks[0]!, web.url.replace("/#", "/vms/hopper#"));
  for (const [button, state] of [
    ["Pause", "paused"],
    ["Resume", "running"],
  ] as const) {
    await tab.press("More");
    await tab.press(button);
    await tab.sees(`${state} on n3`, ".lead");
  }
  await tab.press("Move");
  await tab.sees("vm migrate hopper --to n2 --live", "dialog");
  await tab.press("Move");
  await tab.sees("running on n2", ".lead");
  await tab.press("All steps, with the verdict", "link");
  await tab.sees(/n3 has paused hopper.*to n2 with its memory.*hopper continues on n2.*is running/, ".timeline");
  await tab.sees("hopper never ran on two nodes at once", "h1");
  const bars = await Promise.all((await tab.page.locator(".drawing .runs").all()).map((bar) => bar.boundingBox()));
  expect(bars).toHaveLength(2);
  expect(bars[0]!.y + bars[0]!.height).toBeLessThanOrEqual(bars[1]!.y);
  await tab.press("Messages", "link");
  await tab.sees(/^Every message/, "h1");
  await tab.page.locator(".drawing .runs").first().waitFor({ state: "attached" });
  const { stdout } = succeeded(await n2.cli(["vm", "migrate", "hopper", "--to", "n3", "--wait"]));
  expect(stdout).toContain("VM hopper has moved to n3: running");
  await n2.json(["vm", "delete", "hopper", "--yes", "--wait"]);
});

test.skipIf(noBrowser !== null)("the report of verify has the drawing of the timeline", async () => {
  const report = join(run.directory, "finding.html");
  const sample = join(import.meta.dirname, "../samples/rejected/leader-without-votes");
  expect((await run.cli(["verify", sample, "--html", report])).stderr).toContain("shows the lines around it");
  const tab = await open(looks[0]!, pathToFileURL(report).href);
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

async function seeTrouble(tab: Tab): Promise<void> {
  await tab.sees(/^1 of \d VMs waits for n1$/, "h1");
  await tab.sees(/n1 has not answered since \d\d:.*1 of its VMs has moved to n[23]/);
  await tab.sees(/db waits for worker n1, which holds its disk.*Start the daemon on n1/);
  await expect.poll(() => tab.page.title(), { timeout: patienceMs }).toBe("1 VM waits · blixard");
  expect(await tab.page.locator(".room a.wait").allInnerTexts()).toContain("db");
  expect(await tab.overflow()).toBe(0);
  await tab.press("Start without disk…");
  await tab.sees("Type db to confirm", "dialog");
  await tab.page.keyboard.press("Escape");
  await tab.press("What happened", "link");
  await tab.sees("n1 has failed", "[role=option]");
  await tab.press("VMs", "link");
  await tab.sees(/^db\s*waitingwaits for worker n1, which holds its disk/, "tr");
  expect(await tab.overflow()).toBe(0);
  await tab.find("mail");
  await tab.press("All steps, with the verdict", "link");
  await tab.sees("n1 falls silent. mail may still run there", "[role=option]");
}

/** How often n1 has failed while it ran mail. */
let failures = 0;

async function seeProof(tab: Tab): Promise<void> {
  await tab.sees(new RegExp(`(n1 is back.*n1 may run VMs again.*){${failures}}`), ".timeline");
  await tab.sees("mail never ran on two nodes at once", "h1");
  await tab.sees("Every step follows the specification", ".lead");
  await tab.reach(tab.page.locator("[role=option][aria-selected=true]"));
  await tab.page.keyboard.press("Home");
  await tab.sees(/mail is assigned to n1.*stored it before it was decided.*Allowed/, "#step");
  const expiry = (await tab.page.getByRole("option").allInnerTexts()).findLastIndex((text) =>
    text.includes("has not heard n1"),
  );
  for (let row = 0; row < expiry; row++) await tab.page.keyboard.press("j");
  await tab.sees(/may give up n1 after 30 s.*ExpireLease/s, "#step");
  expect(await tab.page.locator(".drawing .runs.maybe").count()).toBe(failures);
  expect(await tab.page.evaluate(`getComputedStyle(document.querySelector(".runs")).fill`)).not.toBe("rgb(0, 0, 0)");
  expect(await tab.overflow()).toBe(0);
  // The selected step has an address.
  await tab.page.reload();
  await tab.sees("has not heard n1", "[aria-selected=true]");
  await tab.press("Every message around this step", "link");
  await tab.sees(/proposes entr.*the lease of n1 ends/, "[role=option]");
  expect(await tab.page.locator(".sent").count()).toBeGreaterThan(1);
}

test.skipIf(noBrowser !== null)(
  "a killed node appears on open pages, and then the timeline proves that its VM never ran twice",
  async () => {
    const all = await Promise.all(looks.map((look) => open(look)));
    for (const tab of all) await tab.sees("All 3 VMs run", "h1");
    await all[0]!.sees("Verified", ".top");
    // It is the daemon that the server asks.
    await n1.kill9();
    failures++;
    const isSilent = async () =>
      (await n2.ask((client) => client.worker.list({}))).workers.some(
        ({ name, health }) => name === "n1" && ["degraded", "failed"].includes(health),
      );
    await eventually(isSilent, patienceMs, "the leader misses n1");
    const knownMs = performance.now();
    await all[0]!.sees(/^n1silent/, "tr");
    const lateMs = performance.now() - knownMs;
    process.stdout.write(`web: a silent worker appears ${Math.round(lateMs)} ms after the leader knows it\n`);
    expect(lateMs).toBeLessThan(atThisPace(2_000));
    for (const tab of all) {
      await seeTrouble(tab);
      await tab.sees("Lines of n1 are missing");
      await tab.sees("What was decided about mail", "h1");
    }

    await n1.start();
    for (const tab of all) {
      await seeProof(tab);
      await tab.press("Overview", "link");
      await tab.sees("All 3 VMs run", "h1");
    }
  },
);

test.skipIf(noBrowser !== null)("the ten tasks work with 10,000 VMs, of which the browser gets 100", async () => {
  await n2.json(["vm", "migrate", "mail", "--to", "n1", "--wait"]);
  let next = 0;
  const create = () =>
    n2.ask(async ({ vm }) => {
      while (next < 10_000)
        await vm.create(
          { ...newId(), name: `idle-${next++}`, driver: "process", node: "n3" },
          { timeoutMs: patienceMs },
        );
    });
  await Promise.all(Array.from({ length: 500 }, create));
  await pageWith(web.url, "/vms", ({ page }) => page.is === "list" && page.counts.all === 10_003);

  const tab = await open({ width: 1280, colorScheme: "dark" });
  await tab.sees("10,000 VMs are stopped");
  const cdp = await tab.page.context().newCDPSession(tab.page);
  await cdp.send("Performance.enable", { timeDomain: "threadTicks" });
  const usedMs = async (...names: readonly string[]): Promise<number> =>
    (await cdp.send("Performance.getMetrics")).metrics.reduce(
      (sum, { name, value }) => sum + (names.includes(name) ? 1000 * value : 0),
      0,
    );
  const work = ["ScriptDuration", "LayoutDuration", "RecalcStyleDuration"];
  await tab.page.reload();
  await tab.sees("10,000 VMs are stopped");
  const firstMs = await usedMs(...work);
  await tab.press("VMs", "link");
  await tab.sees("1 to 100 of 10,003");
  expect(await tab.page.locator("tbody tr").count()).toBe(100);
  const changes: number[] = [];
  for (let cpus = 2; cpus < 8; cpus++) {
    const before = await usedMs(...work);
    await n2.json(["vm", "set", "idle-0", "--cpus", String(cpus)]);
    await tab.sees(new RegExp(`^idle-0\\s*stoppedn3–${cpus}`), "tr");
    changes.push((await usedMs(...work)) - before);
  }
  process.stdout.write(
    `web: the browser computes ${firstMs.toFixed(0)} ms for the first page, ${changes.map((ms) => ms.toFixed(1))} ms for changes\n`,
  );
  expect(firstMs).toBeLessThan(200);
  expect(Math.min(...changes)).toBeLessThan(16);

  const all = [tab, await open({ width: 390, colorScheme: "light" })];
  for (const [at, one] of all.entries()) {
    await one.sees(/./, "h1");
    await one.find("idle-9999");
    await seeRoom(one);
    await manageVm(one, `shop-large-${at}`);
    if (hasQemu) await useGuest(one, `large${at}`);
    await one.press("Overview", "link");
  }
  await n1.kill9();
  failures++;
  for (const one of all) await seeTrouble(one);
  await n1.start();
  const beganMs = performance.now();
  await awaitCheck();
  process.stdout.write(
    `web: the check of 10,000 VMs needs ${((performance.now() - beganMs) / 1000).toFixed(0)} s more\n`,
  );
  for (const one of all) await seeProof(one);
});

/** The check takes a quarter of a processor, and needs minutes for 10,000 VMs. It must only not stand still. */
async function awaitCheck(): Promise<void> {
  const check = async () => (await n3.ask((client) => client.cluster.nodeStatus({}))).traceCheck!;
  for (let last = await check(); last.behindMs > 10_000 || last.detail !== ""; last = await check()) {
    expect(last.state).toBe("following");
    await eventually(async () => (await check()).lines > last.lines, patienceMs, "the check makes progress");
  }
}

test.skipIf(noBrowser !== null)(
  "with a context, the page outlives its daemon; the user says that it is off",
  async () => {
    if (!n1.isUp) await n1.start();
    await createVm("pinned", n1, "--driver", "process", "--failover", "never");
    const { token } = await n2.json(["user", "add", "ben", "--role", "operator"]);
    succeeded(await run.cli(["login", n1.address, "--token", token, "--context", "ops"], { environment }));
    const { url, stop } = await startWebCommand(run.directory, ["--context", "ops"], environment);
    const isAsked = (node: TestNode, { page }: Update): boolean => page.is === "workers" && page.seed === node.address;
    await pageWith(url, "/workers", (update) => isAsked(n1, update));
    const tab = await open(looks[1]!, url.replace("/#", "/workers#"));
    await tab.sees(/^n1.*healthy/, "tr");
    const { pid } = await cluster.vm("pinned", n2);
    await n1.kill9();
    killIfThere(pid, "SIGKILL");
    await pageWith(url, "/workers", (update) => isAsked(n2, update) || isAsked(n3, update));

    // While n1 holds its lease, the cluster would refuse it. The button waits for the end.
    await tab.press("n1 is off…");
    await tab.sees("These VMs are bound to it, and no lease ends them: pinned.", "dialog");
    await tab.fill("Type n1 to confirm this in the cluster ops", "n1");
    expect(await tab.page.getByRole("button", { name: "It is off", exact: true }).isDisabled()).toBe(true);
    await tab.fill("How do you know?", "pulled <b>the plug</b>");
    await tab.sees("worker drain n1 --dead --assert 'pulled <b>the plug</b>' --context ops", "dialog");
    await tab.press("It is off");
    await tab.closed();
    await tab.find("pinned");
    await tab.sees(/running on n[23]/, ".lead");
    await tab.press("All steps, with the verdict", "link");
    await tab.sees(/relies on what an operator has asserted: .*pulled <b>the plug<\/b>/, ".lead");
    await tab.sees("An operator asserts that n1 is off", "[role=option]");
    await tab.page.close();
    await n2.json(["vm", "delete", "pinned", "--yes", "--wait"]);
    expect(await stop()).toBe(0);
  },
);

test.skipIf(noBrowser !== null)(
  "without a quorum, a daemon or the server, the page says so and keeps its content; a violation is red",
  async () => {
    if (n1.isUp) await n1.kill9();
    const tab = await open(looks[0]!);
    const isCreateDisabled = () => tab.page.getByRole("button", { name: "Create VM" }).isDisabled();
    await tab.press("Start without disk…");
    await tab.fill(/^Type db/, "db");
    await tab.page.keyboard.press("Enter");
    await tab.sees("All 3 VMs run", "h1");
    await n2.ask((client) =>
      client.cluster.reportViolation({ ...newId(), nodeId: n2.id, seq: 40, law: "OneLeaderPerTerm", detail: markup }),
    );
    await tab.sees(`OneLeaderPerTerm is violated at line 40 of the trace of n2: ${markup}`, ".notice.bad");
    await tab.press("Show the step", "link");
    await tab.sees("OneLeaderPerTerm is violated", "#step");
    expect(await tab.page.locator("[role=option].bad").count()).toBe(1);
    await tab.press("Overview", "link");

    await n3.kill9();
    await tab.sees(/Nothing can be changed: 1 of 3 nodes answers.*Start n[13] or n[13]/, ".notice.bad");
    expect(await isCreateDisabled()).toBe(true);
    await n2.kill9();
    await tab.sees(/No connection to n2 since \d\d:.*Trying n[13] and n[13]/, ".notice.bad");
    await tab.sees(/^n2/, "tr");
    expect(await web.stop()).toBe(0);
    await tab.sees("No connection to blixard web since", ".notice.bad");
    expect(await isCreateDisabled()).toBe(true);
    await tab.page.close();
    expect(tab.errors.splice(0).filter((error) => !error.includes("net::ERR_"))).toEqual([]);
  },
);
