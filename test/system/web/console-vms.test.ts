/** An operator's work with images and VMs: in a real browser, by HTTPS with a login, and by keyboard only. */

import { createHash, randomBytes } from "node:crypto";
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { compareSync } from "bcryptjs";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { bootDisk, bootIso, echoDisk } from "../support/boot-disk.ts";
import { patienceMs, startWebCommand, type Tab } from "../support/browser.ts";
import { type ConsoleSite, type Login, useConsole } from "../support/console-cluster.ts";
import { ImageServer } from "../support/image-server.ts";
import type { Json } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { call, createVm, hasBrowser, hasQemu, markup, narrow, wide } from "../support/web-cluster.ts";

const run = useRun();
const { start, open } = useConsole(run);
const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl anna";
const wait = ["--wait", "--timeout", `${patienceMs}ms`];
/** The web process is another user, who must read the catalogue. */
const shared = mkdtempSync(join(tmpdir(), "blixard-catalogue-"));
let site: ConsoleSite;
let mirror: ImageServer;
let anna: Login;
let n1: TestNode, n2: TestNode, n3: TestNode;

beforeAll(async () => {
  chmodSync(shared, 0o755);
  mirror = await ImageServer.start(shared);
  await mirror.addRow("tiny:1", echoDisk("\r\ntiny login: "), { memory: "160MiB", disk: "2MiB", user: "tiny" });
  for (const [name, value] of Object.entries({ ...mirror.environment, no_proxy: "*" })) vi.stubEnv(name, value);
  site = await start({ nodes: 3 });
  [n1, n2, n3] = site.nodes as [TestNode, TestNode, TestNode];
  anna = await site.addUser("anna", "operator");
});

afterAll(() => {
  vi.unstubAllEnvs();
  mirror.close();
  rmSync(shared, { recursive: true });
});

const vmOf = (name: string): Promise<Json> => site.cluster.vm(name, n2);
const becomes = async (name: string, fields: object) =>
  await expect.poll(() => vmOf(name), { timeout: patienceMs }).toMatchObject(fields);
const imageNamed = async (name: string): Promise<Json> =>
  (await n2.json(["image", "list", "--consistent"])).images.find((one: Json) => one.name === name);
const choose = (tab: Tab, label: string, option: string) =>
  tab.page.getByRole("combobox", { name: label, exact: true }).selectOption({ label: option });

async function tick(tab: Tab, name: string): Promise<void> {
  await tab.reach(tab.page.getByRole("checkbox", { name, exact: true }));
  await tab.page.keyboard.press("Space");
}

async function upload(tab: Tab, name: string, buffer: Buffer): Promise<void> {
  await tab.press("Upload…");
  await tab.page.getByLabel("File", { exact: true }).setInputFiles({ name, buffer, mimeType: "" });
}

test.skipIf(!hasBrowser)("an image is uploaded in pieces, also if an answer is lost, and removed", async () => {
  const disk = Buffer.concat([bootDisk("login: "), randomBytes(1_500_160)]);
  const sha256 = createHash("sha256").update(disk).digest("hex");
  const tab = await open(wide, "/images", { as: anna, node: n1 });
  await upload(tab, `${markup}.img`, Buffer.alloc(4_096, 1));
  await tab.fill("Name", "junk");
  await tab.press("Upload");
  await tab.sees(`Upload of junk has failed. ${markup}.img is not a disk with a boot loader.`, ".jobs");
  await tab.press("Dismiss: Upload of junk");
  await tab.page.locator(".jobs").waitFor({ state: "detached" });

  await tab.page.route("**/upload?*offset=1048576", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await upload(tab, "Shop_1.2.raw", disk);
  await tab.fill("SHA-256", sha256);
  await tab.sees(`blixard image import ./Shop_1.2.raw --name shop-1-2 --sha256 ${sha256}`, "dialog");
  await tab.press("Upload");
  await tab.sees("The image shop-1-2 is ready", ".jobs");
  await tab.sees(/^shop-1-2disk image, 2.4 MiB/, "tr");
  expect((await imageNamed("shop-1-2")).manifest.disk).toEqual({ sha256, bytes: disk.length });
  expect(tab.errors.splice(0)).toEqual([expect.stringContaining("net::ERR_FAILED")]);

  await upload(tab, "shop-1-2.raw", bootDisk("other"));
  await tab.press("Upload");
  await tab.sees("There is an image shop-1-2 already", "dialog");
  await tab.press("Cancel");
  await tab.press("Remove shop-1-2…");
  await tab.fill(/^Type shop-1-2/, "shop-1-2");
  await tab.press("Remove");
  await tab.closed();
  expect(await imageNamed("shop-1-2")).toBeUndefined();
  await tab.press("Dismiss: Upload of shop-1-2");
});

test.skipIf(!hasBrowser)("only admins name a URL, and none on the machine of the server", async () => {
  const url = await mirror.publish("/own/own.img", bootDisk("login: "));
  expect(await site.call("Image.FetchUrl", { url, name: "own" }, anna)).toMatchObject({ error: { code: "FORBIDDEN" } });
  const operator = await open(narrow, "/images", { as: anna });
  await operator.sees("tiny:1", "tr");
  expect(await operator.page.getByRole("button", { name: "Fetch from a URL…" }).isDisabled()).toBe(true);
  expect(await operator.overflow()).toBe(0);
  const tab = await open(wide, "/images");
  await tab.press("Fetch from a URL…");
  await tab.fill("URL", url);
  await tab.sees(`blixard image import ${url} --name own`, "dialog");
  await tab.press("Fetch");
  await tab.sees("leads to a loopback or link-local address", "dialog");
  expect(mirror.requests.filter((path) => path.startsWith("/own"))).toEqual([]);
});

test.skipIf(!hasBrowser)("`blixard web` uploads too, and a viewer makes it fetch nothing", async () => {
  const environment = { XDG_CONFIG_HOME: run.directory };
  const { token } = await n2.json(["user", "add", "vera", "--role", "viewer"]);
  await run.cli(["login", n2.address, "--token", token, "--context", "prod"], { environment });
  const [web, viewer] = await Promise.all([
    startWebCommand(run.directory, ["--addr", n2.address]),
    startWebCommand(run.directory, ["--context", "prod"], environment),
  ]);
  const fields = { name: "tiny:1", url: mirror.url("/own/own.img"), newName: "copy", file: "a", bytes: 1 };
  for (const name of ["Image.Fetch", "Image.FetchUrl", "Image.Upload", "Vm.Clone"])
    expect((await call(viewer.url, name, fields)).error?.message, name).toMatch(/^you are viewer/);
  const tab = await open(wide, web.url.replace("/#", "/images#"), { as: null });
  await upload(tab, "local.raw", bootDisk("local"));
  await tab.press("Upload");
  await tab.sees(/^localdisk image, 1 MiB/, "tr");
  await tab.page.close();
  expect(await Promise.all([web.stop(), viewer.stop()])).toEqual([0, 0]);
});

test.skipIf(!hasBrowser)("the overview shows a failed backup, and the command for a new node is whole", async () => {
  await createVm("git", n2, "--driver", "process", "--disk", "1");
  const target = join(run.directory, "not-mounted");
  await n2.json(["backup", "schedule", "nightly", "--vms", "git", "--at", "02:00", "--to", target]);
  await n2.cli(["backup", "run", "nightly", ...wait]);
  const { warnings } = JSON.parse((await n2.cli(["cluster", "health", "--json"])).stdout);
  expect(warnings).toContainEqual(expect.stringMatching(/^the backup of VM git by schedule nightly has failed/));
  const tab = await open(wide, "/");
  await tab.sees(/a backup needs attention$/, "h1");
  for (const warning of warnings) await tab.sees(warning.split(/[;.] |`|\.$/)[0], ".needs li");
  expect(await tab.page.locator("main").innerText()).not.toContain("`");
  await n2.json(["backup", "remove", "nightly"]);
  await n2.json(["vm", "delete", "git", "--yes", ...wait]);

  await tab.go("Workers");
  await tab.press("Make token");
  await tab.fill("Name of the new node", "n4");
  await tab.press("Make token");
  await tab.sees(/^blixard join [\w.-]+$/, "dialog .command");
  await tab.sees(new RegExp(`address of the cluster: .*${n2.address}.*no other machine can join`), "dialog");
});

test.skipIf(!hasBrowser)("a task is cancelled only after a question", async () => {
  await n2.json(["task", "submit", "--name", "long", "--", "sleep", "1000"]);
  const tab = await open(wide, "/tasks/long");
  await tab.press("Cancel…");
  await tab.sees("blixard task cancel long", "dialog");
  await tab.press("End the task");
  await tab.sees("cancelled", ".lead");
});

const step = story("an operator fetches an image, and works with its VMs", { skip: !hasBrowser || !hasQemu });
let tab: Tab;

step("fetches an image of the catalogue", async () => {
  tab = await open(wide, "/images", { as: anna, node: n1 });
  await tab.press("Fetch tiny:1…");
  await tab.sees("blixard image import tiny:1", "dialog");
  await tab.press("Fetch");
  await tab.sees("The image tiny-1 is ready", ".jobs");
  await tab.press("Dismiss: Download of tiny-1");
  expect((await imageNamed("tiny-1")).manifest.memoryMib).toBe(160);
});

step("sees the button and the units in the whole dialog, and chooses among the projects and networks", async () => {
  await n2.json(["project", "create", "shop"]);
  await n2.json(["network", "create", "lan"]);
  await tab.press("Create VM from tiny-1");
  await tab.sees("Its user is tiny", "dialog");
  for (const summary of await tab.page.locator("details:not([open]) summary").elementHandles()) await summary.click();
  await tab.fill("Name", "web");
  const button = await tab.page.getByRole("button", { name: "Create and start" }).boundingBox();
  expect(button!.y + button!.height).toBeLessThan(800);
  await choose(tab, "Network", "lan");
  await choose(tab, "Project", "shop");
  await tab.fill("Disk", "10");
  expect(await tab.page.getByLabel("Unit of Disk").inputValue()).toBe("GiB");
  await tab.sees("vm create web --image tiny:1 --network lan --project shop --disk 10GiB", "dialog");
  await tab.fill("Disk", "");
  await choose(tab, "Network", "none (NAT only)");
});

step("creates a VM with a password and a key", async () => {
  await tab.fill("Public SSH keys", "/etc/hostname");
  await tab.sees("contains no public SSH key", "dialog footer");
  await tab.fill("Public SSH keys", key);
  await tab.fill("Password", "open sesame");
  await tab.fill("Description", markup);
  await tab.sees("--project shop --ssh-key KEY.pub --password-file PASSWORD-FILE --description", "dialog");
  expect(await tab.page.locator("dialog").innerText()).not.toContain("sesame");
  await tab.press("Create and start");
  await tab.sees("running on", ".lead");
  await tab.sees(markup, ".description");
  expect(await vmOf("web")).toMatchObject({ image: "tiny-1", memoryMib: 160, diskMib: 2, project: "shop" });
  const files = readdirSync(run.directory, { recursive: true, encoding: "utf8" });
  const seed = readFileSync(
    join(
      run.directory,
      files.find((path) => path.endsWith("seed.iso"))!,
    ),
    "latin1",
  );
  expect(seed).toContain(key);
  expect(compareSync("open sesame", /\$2y\$10\$[./\w]{53}/.exec(seed)![0])).toBe(true);
});

step("is offered a live move, also while a change is pending", async () => {
  await tab.press("Move");
  await tab.sees(/vm migrate web --to n\d --live/, "dialog");
  await tab.press("Cancel");
  await tab.press("Change");
  // The running QEMU lacks the right to listen below 1024.
  await tab.press("Add a port");
  await tab.fill("Worker port", "880");
  await tab.fill("Guest port", "80");
  await tab.sees("From its next start on: Ports", "dialog");
  await tab.press("Change");
  await tab.closed();
  await tab.press("Move");
  await tab.sees(/vm migrate web --to n\d --live/, "dialog");
  await tab.press("Cancel");
  await n2.json(["vm", "set", "web", "--unset", "publish"]);
});

step("clones it", async () => {
  await tab.choose("More", "Clone…");
  await tab.fill("Name of the new VM", "web-2");
  await choose(tab, "Worker", "n2");
  await tick(tab, "Start it");
  await tab.sees("blixard vm clone web web-2 --node n2 --start", "dialog");
  await tab.press("Clone");
  await tab.press("Open web-2", "link");
  await tab.sees("running on n2", ".lead");
  await tab.page.frameLocator("iframe").getByText("tiny login:").waitFor();
  await tab.press("Dismiss: Clone of web");
  await tab.go("Timeline");
  await tab.sees("The request to read the disk of web for a backup or a clone has succeeded", "[role=option]");
});

step("boots it from a CD, if it has one", async () => {
  await tab.find("web");
  await tab.choose("More", "Boot from CD…");
  await tick(tab, "Power off instead of a shutdown");
  await tab.sees("blixard vm restart web --boot cdrom --force", "dialog");
  await tab.press("Boot from CD");
  await tab.sees("has no CD to boot from", "dialog");
  writeFileSync(join(run.directory, "rescue.iso"), bootIso("FROM-CD "));
  await n2.json(["image", "import", join(run.directory, "rescue.iso"), "--name", "rescue"]);
  await n2.json(["vm", "set", "web", "--cdrom", "rescue"]);
  await tab.press("Boot from CD");
  await tab.closed();
  const screen = async (): Promise<string> => (await n2.cli(["vm", "logs", "web"])).stdout;
  await expect.poll(screen, { timeout: patienceMs }).toContain("FROM-CD");
});

step("is asked before a VM is powered off", async () => {
  await tab.find("web");
  await tab.choose("More", "Power off…");
  await tab.sees("blixard vm kill web", "dialog");
  expect(await vmOf("web")).toMatchObject({ desired: "running" });
  await tab.press("Power off");
  await becomes("web", { observed: "stopped" });
  await n2.json(["vm", "delete", "web", "web-2", "--yes", ...wait]);
});

test.skipIf(!hasBrowser)("an action on several VMs goes on at another node after its node was killed", async () => {
  const names = ["app-1", "app-2", "app-3"];
  await Promise.all([...names, "other"].map((name) => createVm(name, n2, "--driver", "process")));
  const tab = await open(narrow, "/vms?q=app-", { as: anna, node: n1 });
  await tick(tab, "Select app-1");
  await tab.page.keyboard.press("j");
  await tab.page.keyboard.press("x");
  await tab.sees("2 VMs selected");
  expect(await tab.overflow()).toBe(0);
  await tab.press("Stop…");
  await tab.sees(/^blixard vm stop app-1.*\sblixard vm stop app-2/, "dialog .command");
  await tab.press("Stop");
  await tab.closed();
  for (const name of ["app-1", "app-2"]) await becomes(name, { observed: "stopped" });
  await tab.sees("Stopped 2");

  // A process cannot move live. The stopped ones move all the same.
  await tick(tab, "Select all");
  await tab.press("Move…");
  await choose(tab, "To", "n3");
  await tab.press("Move");
  await tab.sees(/app-1acceptedapp-2acceptedapp-3VM app-3 is run by the driver process/, "dialog");
  await tab.sees("Try 1 VM again", "dialog");
  await tab.press("Close");
  await tab.sees("1 VM selected");
  for (const name of ["app-1", "app-2"]) await becomes(name, { ownerName: "n3" });

  await n1.kill9();
  await tab.sees("No connection", ".notice");
  // During the election, the page may disable a button just before the key is pressed.
  await site.cluster.leader();
  await tab.page.goto(`${site.urlOf(n3)}/vms?q=app-`);
  await tick(tab, "Select all");
  await tab.press("Delete…");
  expect(await tab.page.getByRole("button", { name: "Delete", exact: true }).isDisabled()).toBe(true);
  await tab.fill(/^Type delete 3 VMs/, "delete 3 VMs");
  await tab.press("Delete");
  await tab.sees("No VM matches");
  const { vms } = await n2.json(["vm", "list", "--consistent"]);
  expect(vms.filter(({ name }: Json) => /^(app-|other)/.test(name))).toMatchObject([
    { name: "other", desired: "running" },
  ]);
  await tab.go("Timeline");
  await tab.sees(/app-3 is marked for deletion.*by anna/, "[role=option]");
  // The web process outlives its killed daemon for a moment, and then answers with 503.
  expect(tab.errors.splice(0).filter((error) => !/net::ERR_|status of 503/.test(error))).toEqual([]);
  await n2.json(["vm", "delete", "other", "--yes", ...wait]);
  await n1.start();
  await site.web();
});
