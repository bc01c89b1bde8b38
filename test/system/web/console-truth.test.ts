/**
 * The console and the history say what has happened, and a dialog acts on what it has shown: in a browser, on three
 * nodes that lose a machine and then their quorum. With BLIXARD_SCREENSHOTS=DIR, some pages are saved there.
 */

import { randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { beforeAll, describe, expect, test } from "vitest";
import { bootDisk } from "../support/boot-disk.ts";
import { patienceMs, type Tab } from "../support/browser.ts";
import { type ConsoleSite, useConsole } from "../support/console-cluster.ts";
import { commandIn, rowOf, submit, tick } from "../support/console-steps.ts";
import { eventually } from "../support/eventually.ts";
import { type Json, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { hasBrowser, narrow, wide } from "../support/web-cluster.ts";

const run = useRun();
const { start, open } = useConsole(run);
const farOff = `${(new Date().getUTCHours() + 12) % 24}:00`;
const nodeId = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/;
let site: ConsoleSite;
let n1: TestNode;

const cli = (line: string, ...more: readonly string[]): Promise<Json> =>
  n1.json([...line.split(" "), ...more, "--timeout", `${patienceMs}ms`]);
const openAt = (path: string, look = wide): Promise<Tab> => open(look, path, { node: n1 });
const visit = (tab: Tab, path: string) => tab.page.goto(new URL(path, site.urlOf(n1)).href);
const listRow = (name: string): string => `.workloads tr:has(a[href="/vms/${name}"])`;
const fact = (title: string): string => `dt:text-is("${title}") + dd`;
const timelineRow = "[role=option]";
const createVm = (name: string, more = "--no-start") =>
  cli(`vm create ${name} --driver process --node n1 --disk 2 ${more}`);
const eventsOf = async (...flags: readonly string[]): Promise<string> =>
  succeeded(await n1.cli(["events", ...flags])).stdout;

async function schedule(name: string, flags: string): Promise<string> {
  const target = join(run.directory, `target-${name}`);
  mkdirSync(target, { recursive: true });
  await cli(`backup schedule ${name} --local --at ${farOff} ${flags} --to`, target);
  return target;
}

async function shoot(tab: Tab, name: string): Promise<void> {
  expect(await tab.overflow(), name).toBe(0);
  const directory = process.env["BLIXARD_SCREENSHOTS"];
  if (directory) await tab.page.screenshot({ path: join(directory, `${name}.png`) });
}

const confirm = (tab: Tab, name: string): Promise<void> => tab.fill(/^Type .* to confirm/, name);

/** Presses the button of the dialog, which must refuse with this text. */
async function refused(tab: Tab, button: string, text: string | RegExp): Promise<void> {
  await tab.press(button);
  await tab.sees(text, "dialog [role=alert]");
  await tab.press("Cancel");
  await tab.closed();
}

async function createStopped(name: string, more = ""): Promise<void> {
  await createVm(name, `--wait ${more}`.trim());
  await cli(`vm stop ${name} --wait`);
}

async function swapNames(one: string, other: string): Promise<void> {
  for (const names of [`${one} between`, `${other} ${one}`, `between ${other}`]) await cli(`vm rename ${names}`);
}

/** Opens a page on which this call fails, as if the daemon had refused it. */
async function openWithout(call: string, path: string): Promise<Tab> {
  const tab = await openAt("about:blank");
  const error = { code: "FAILED", message: "the daemon has failed", next: "", mayRepeat: false };
  await tab.page.route(`**/call/${call}`, (route) => route.fulfill({ body: `${JSON.stringify({ error })}\n` }));
  await visit(tab, path);
  return tab;
}

describe.skipIf(!hasBrowser || missingForQemu() !== null)("in a browser", () => {
  beforeAll(async () => {
    site = await start({ nodes: 3 });
    n1 = site.cluster.node("n1");
  });

  describe("the history", () => {
    test("a request about a snapshot is shown as a request, with its outcome; a restore explains itself", async () => {
      await createStopped("web");
      await cli("snapshot create web monday");
      await cli("vm start web --wait");
      const tab = await openAt("/vms/web");
      await tab.press("Restore…");
      await confirm(tab, "monday");
      await refused(tab, "Restore", "must be stopped");
      await cli("vm stop web --wait");
      await tab.choose("More", "Snapshot…");
      await tab.fill("Name of the snapshot", "monday");
      await refused(tab, "Create snapshot", "already");
      await tab.press("Restore…");
      await confirm(tab, "monday");
      const beforeMs = Date.now();
      await tab.press("Restore");
      await tab.sees(/Snapshot monday is restored.*had before is in the new snapshot before-\d{4}-/, "dialog");
      await shoot(tab, "restored");
      await submit(tab, "Close");
      await tab.sees("snapshot of the disks before the restore at");
      await shoot(tab, "vm");
      const { snapshots } = await n1.ask((client) => client.vm.listSnapshots({ name: "web" }));
      expect(snapshots.find(({ snapshot }) => snapshot !== "monday")!.createdMs).toBeGreaterThanOrEqual(beforeMs);

      await tab.go("Timeline");
      const restore = "request to restore snapshot monday of web";
      for (const text of [
        `A ${restore} is received.*root-admin`,
        `The ${restore} is refused: VM web must be stopped.*root-admin`,
        "The request to take snapshot monday of web is refused: .*already",
        `The ${restore} has succeeded.*root-admin`,
      ])
        await tab.sees(new RegExp(text), timelineRow);
      await shoot(tab, "timeline");
      const lines = (await eventsOf("--kind", "access"))
        .split("\n")
        .filter((line) => line.includes("web snapshot-restore"));
      expect(lines.map((line) => /snapshot monday: (\w+)/.exec(line)?.[1])).toEqual([
        "requested",
        "refused",
        "requested",
        "done",
      ]);
    });

    test("a restore names its user, and that of a damaged backup is recorded as failed, also in exports", async () => {
      await createVm("db", "--wait");
      succeeded(await n1.cli(["vm", "exec", "db", "--", "sh", "-c", "head -c 900000 /dev/urandom 1<>disk.raw"]));
      await cli("vm stop db --wait");
      const folder = join(await schedule("nightly", "--vms db"), "nightly");
      const tab = await openAt("/backups");
      await tab.press("Run nightly");
      await submit(tab, "Run");
      const isWritten = async () => (await eventsOf("--kind", "backup")).includes("written");
      await eventually(isWritten, patienceMs, "the backup is written");
      expect(await eventsOf("--by", "root-admin")).toContain("db vm-read-disk");
      await tab.press("Backups of nightly", "link");
      await tab.press(/^Restore db of/);
      await submit(tab, "Restore");
      await tab.sees("restored", `${rowOf("Restores", "db-restored")} .state`);
      expect(await eventsOf("--by", "root-admin")).toContain("vm db-restored created");

      await tab.press("Backups of nightly", "link");
      await tab.press(/^Restore db of/);
      await tab.fill("Name of the new VM", "db-restored");
      await refused(tab, "Restore", "exists already");
      expect(await eventsOf("--by", "root-admin")).toMatch(/db-restored backup-restore.*refused: .*exists already/);
      await tab.go("Backups");

      const file = join(folder, readdirSync(folder)[0]!);
      const middle = Math.floor(statSync(file).size / 2);
      writeFileSync(file, readFileSync(file).fill(7, middle, middle + 64));
      await tab.press("Backups of nightly", "link");
      await tab.press(/^Restore db of/);
      await tab.fill("Name of the new VM", "db-damaged");
      await submit(tab, "Restore");
      await tab.sees("failed", `${rowOf("Restores", "db-damaged")} .state`);
      await tab.go("Timeline");
      await tab.sees(/The request to restore db-restored from a backup has succeeded.*root-admin/, timelineRow);
      await tab.sees(/The request to restore db-damaged from a backup has failed: .*root-admin/, timelineRow);

      for (const [name, flags, text] of [
        ["plain", [], /"what":"backup-restore","subject":"db-damaged".*"text":"file db\.\S+: failed: /],
        ["redacted", ["--redact"], /"what":"backup-restore".*"text":"failed: /],
      ] as const) {
        const path = join(run.directory, `${name}.jsonl.gz`);
        await cli("trace export --audit", path, ...flags);
        expect(gunzipSync(readFileSync(path)).toString()).toMatch(text);
      }
    });

    test("a VM that is killed from outside has the signal as its reason", async () => {
      await createVm("victim", "--wait");
      process.kill((await site.cluster.vmWithPid("victim", n1)).pid, "SIGKILL");
      const tab = await openAt("/vms/victim");
      await tab.sees("It was killed by SIGKILL", ".note");
      await cli("vm delete victim --yes --wait");
    });
  });

  describe("a dialog", () => {
    test("that creates a schedule or a target never replaces one, and notify add says that it does", async () => {
      const tab = await openAt("/backups");
      await tab.press("Create schedule");
      const target = await schedule("taken", "--cluster --keep 12m");
      await tab.fill("Name", "taken");
      await tab.fill("Target", target);
      await refused(tab, "Create", "Schedule taken already exists");
      expect((await cli("backup list --schedule taken")).schedules[0]).toMatchObject({ keep: "12m" });

      const targets = await openAt("/notifications");
      await targets.press("Add target");
      const add = (port: number) => n1.cli(["notify", "add", "chat", "--webhook", `http://127.0.0.1:${port}/hook`]);
      expect(succeeded(await add(1)).stderr).not.toContain("replaced");
      await targets.fill("Name", "chat");
      await targets.fill("URL", "http://127.0.0.1:2/hook");
      await refused(targets, "Add", "Notification target chat already exists");
      expect(succeeded(await add(3)).stderr).toMatch(
        /chat existed \(webhook: \S*127.0.0.1:1\S*\), and all its settings were replaced/,
      );
      await cli("notify remove chat");
    });

    const hook = "notify add x --webhook http://127.0.0.1:1/hook";
    const nightly = () => `backup schedule x --cluster --local --at ${farOff} --to ${run.directory}`;
    type Fill = (tab: Tab) => Promise<void>;
    const typeName: Fill = (tab) => confirm(tab, "x");
    // The page, the creation, and for each dialog: its button, what happens meanwhile, and what the user enters.
    const objects: readonly (readonly [string, () => string, readonly [string, () => readonly string[], Fill][]])[] = [
      [
        "/backups",
        nightly,
        [
          ["Change", () => [`${nightly()} --keep 3`], (tab) => tab.fill("Keep", "1")],
          ["Run", () => [`${nightly()} --keep 2`], () => Promise.resolve()],
          ["Remove", () => ["backup remove x", nightly()], typeName],
        ],
      ],
      [
        "/notifications",
        () => hook,
        [
          ["Replace", () => [`${hook} --every 5m`], (tab) => tab.fill("URL", "http://127.0.0.1:2/hook")],
          ["Test", () => [`${hook} --every 6m`], () => Promise.resolve()],
          ["Remove", () => ["notify remove x", hook], typeName],
        ],
      ],
      [
        "/projects",
        () => "project create x",
        [
          ["Change", () => ["project set x --vms 3"], (tab) => tab.fill("VMs", "9")],
          ["Delete", () => ["project delete x", "project create x"], typeName],
        ],
      ],
      ["/networks", () => "network create x", [["Delete", () => ["network delete x", "network create x"], typeName]]],
      [
        "/users",
        () => "user add x --role viewer",
        [
          ["Change role", () => ["user set x --role operator"], (tab) => tick(tab, /^admin/, "radio")],
          ["New link", () => ["user set x --role admin"], () => Promise.resolve()],
          ["Remove", () => ["user remove x", "user add x --role viewer"], typeName],
        ],
      ],
    ];

    test.each(objects)("of %s acts only on the version that it has shown", async (path, creation, dialogs) => {
      await cli(creation());
      const tab = await openAt(path);
      for (const [verb, meanwhile, fill] of dialogs) {
        await tab.press(`${verb} x`);
        for (const line of meanwhile()) await cli(line);
        await fill(tab);
        const button = { "Change role": "Change", "New link": "Make link", Test: "Send" }[verb] ?? verb;
        await refused(tab, button, /x was changed or replaced after it was read.*Nothing was changed/);
      }
      // The last dialog removes it, and works with the present version.
      const [verb] = dialogs.at(-1)!;
      await tab.page.reload();
      await tab.press(`${verb} x`);
      await typeName(tab);
      await submit(tab, verb);
    });

    test("about a VM does not act on another one that has got its name", async () => {
      await Promise.all([createStopped("app", "--description shown"), createStopped("twin", "--description unseen")]);
      for (const name of ["app", "twin"]) await cli(`snapshot create ${name} old`);
      await schedule("apps", "--vms app");
      await cli("backup run apps --wait");
      const dialogs: readonly (readonly [string, (tab: Tab) => Promise<void>])[] = [
        ["Delete", (tab) => tab.choose("More", "Delete…").then(() => confirm(tab, "app"))],
        ["Rename", (tab) => tab.choose("More", "Rename…").then(() => tab.fill("New name", "other"))],
        ["Change", (tab) => tab.press("Change").then(() => tab.fill("Labels", "a=b"))],
        ["Move", (tab) => tab.press("Move").then(() => tab.sees("--to n", "dialog"))],
        ["Back up", (tab) => tab.choose("More", "Back up…").then(() => tab.sees("run apps", "dialog"))],
        ["Restore", (tab) => tab.press("Restore…").then(() => confirm(tab, "old"))],
        [
          "Create snapshot",
          (tab) => tab.choose("More", "Snapshot…").then(() => tab.fill("Name of the snapshot", "new")),
        ],
        [
          "Restore",
          async (tab) => {
            await tab.go("Backups");
            await tab.press("Backups of apps", "link");
            await tab.press(/^Restore app of/);
            await tick(tab, /^Over the disks of app/, "radio");
            await confirm(tab, "app");
          },
        ],
      ];
      const tab = await openAt("/vms/app");
      const stateOfTwin = async () => [(await cli("vm status twin")).generation, await cli("snapshot list twin")];
      const before = await stateOfTwin();
      const text = "VM app is not the one that was read";
      /** The names are swapped while the dialog is open, and afterwards again. */
      async function whileSwapped(prepare: () => Promise<void>, act: () => Promise<void>): Promise<void> {
        await tab.sees("shown", ".description");
        await prepare();
        await swapNames("app", "twin");
        await act();
        if (tab.page.url().endsWith("/vms/app")) await tab.sees("unseen", ".description");
        await swapNames("app", "twin");
        if (!tab.page.url().endsWith("/vms/app")) await tab.find("app");
      }
      for (const [button, prepare] of dialogs)
        await whileSwapped(
          () => prepare(tab),
          () => refused(tab, button, text),
        );
      await whileSwapped(
        async () => {
          await tab.go("VMs");
          await tab.page.locator(`${listRow("app")} input[type=checkbox]`).check();
          await tab.press("Delete…");
          await confirm(tab, "delete 1 VM");
        },
        async () => {
          await tab.press("Delete");
          await tab.sees(text, "dialog");
          await submit(tab, "Close");
        },
      );
      await whileSwapped(
        () => tab.choose("More", "Clone…").then(() => tab.fill("Name of the new VM", "copy")),
        () => submit(tab, "Clone").then(() => tab.sees(text, "body")),
      );
      await tab.press("Dismiss: Clone of app");
      expect(await stateOfTwin()).toEqual(before);
    });

    test("adds no disk to, powers off or starts no other workload that has got the name", async () => {
      await cli("vm create job --disk 2 --no-start");
      const tab = await openAt("/vms/job");
      await tab.press("Add disk");
      await tab.fill("Name", "data");
      await tab.fill("Size", "1");
      await cli("vm delete job --yes --wait");
      await createVm("job", "--wait");
      await refused(tab, "Add disk", "VM job is not the one that was read");
      await visit(tab, "/vms/job");
      await tab.choose("More", "Power off…");
      await cli("vm delete job --yes --wait");
      await createVm("job", "--wait");
      await refused(tab, "Power off", "VM job is not the one that was read");
      await cli("vm delete job --yes --wait");

      succeeded(await n1.cli(["service", "start", "cron", "--", "sleep", "600"]));
      expect(await site.call("Service.Start", { name: "cron", uuid: randomUUID() })).toMatchObject({
        error: { code: "OBJECT_CHANGED" },
      });
      await cli("service remove cron --yes");
    });

    test("about an image does not remove or replace another version", async () => {
      const file = join(run.directory, "base.raw");
      const importBase = (text: string) => {
        writeFileSync(file, bootDisk(text));
        return cli("image import --name base --new-version", file);
      };
      await importBase("one");
      const tab = await openAt("/images");
      await tab.press("Remove base…");
      await importBase("two");
      await confirm(tab, "base");
      await refused(tab, "Remove", "Image base was changed or replaced after it was read");

      await tab.page.reload();
      await tab.sees("base", ".images");
      await tab.press("Upload…");
      const upload = { name: "base.raw", buffer: bootDisk("mine"), mimeType: "" };
      await tab.page.getByLabel("File", { exact: true }).setInputFiles(upload);
      await tick(tab, /^Replace the image base/);
      const before = await importBase("three").then(() => cli("image list"));
      await submit(tab, "Upload");
      await tab.sees("base was changed or replaced after it was read", "body");
      await tab.press("Dismiss: Upload of base");
      const digestsOf = ({ images }: Json) => images.map(({ digest }: Json) => digest);
      expect(digestsOf(await cli("image list"))).toEqual(digestsOf(before));
    });

    test("about a snapshot does not act on a later one with its name", async () => {
      await createStopped("wiki");
      await cli("snapshot create wiki daily");
      const tab = await openAt("/vms/wiki");
      await tab.press("Delete…");
      await cli("snapshot delete wiki daily --yes");
      await cli("snapshot create wiki daily");
      await confirm(tab, "daily");
      await refused(tab, "Delete", "Snapshot daily is not the one that was read");
    });

    test("does not bring back a firewall rule that somebody else has removed", async () => {
      await cli("vm create shop --no-start --allow tcp:22 --allow tcp:443");
      const tab = await openAt("/vms/shop");
      await tab.press("Change");
      await tab.press("Add a rule");
      await tab.page.getByRole("group", { name: "rule 3" }).getByLabel("Port or range").fill("80");
      await cli("vm set shop --allow tcp:443");
      await refused(tab, "Change", "VM shop was changed or replaced after it was read");
      await tab.sees(/^allows TCP 443$/, fact("Firewall"));
      await tab.go("Timeline");
      await tab.sees("shop is changed: allow; removed firewall rules: tcp:22", timelineRow);
    });

    test("has three choices for the firewall, fields for rules and ports, and the warnings of the daemon", async () => {
      await cli("vm create mail --no-start");
      const tab = await openAt("/vms/mail");
      await tab.sees("everything is open", fact("Firewall"));
      await tab.press("Change");
      await tick(tab, /^Only these rules/, "radio");
      const isDisabled = (name: string) =>
        tab.page.locator("dialog").getByRole("button", { name, exact: true }).isDisabled();
      expect([await isDisabled("Change"), await isDisabled("Remove rule 1")]).toEqual([true, true]);
      await tab.fill("Port or range", "25");
      await tab.fill("From", "10.0.0.0/24");
      await tab.press("Add a port");
      await tab.fill("Worker port", "8080");
      await tab.fill("Guest port", "80");
      expect(await commandIn(tab)).toContain("--publish 127.0.0.1:8080:80 --allow tcp:25,from=10.0.0.0/24");
      await shoot(tab, "change");
      await tab.press("Change");
      await tab.sees(/^Done: Change mail.*port 8080 is closed, because no firewall rule allows tcp:80/, "dialog");
      await shoot(tab, "warning");
      await submit(tab, "Close");
      await tab.sees("allows TCP 25 from 10.0.0.0/24", fact("Firewall"));

      const phone = await openAt("/vms/mail", narrow);
      await phone.press("Change");
      await phone.fill("Port or range", "");
      expect(await commandIn(phone)).toContain("--allow tcp:NUMBER");
      await shoot(phone, "change-phone");
      await phone.press("Remove port 1");
      await tick(phone, /^Closed/, "radio");
      await submit(phone, "Change");
      await phone.sees("everything is closed", fact("Firewall"));
      await phone.press("Change");
      await tick(phone, /^Open/, "radio");
      await submit(phone, "Change");
      await phone.sees("everything is open", fact("Firewall"));
      expect(await eventsOf("--kind", "vm")).toContain("the firewall allows all, formerly none");
    });
  });

  describe("a list", () => {
    test("of backups says that its target is missing, before and after the first backup", async () => {
      const target = await schedule("lost", "--cluster");
      const tab = await openAt("/backups/lost");
      await tab.sees("There is no backup.");
      renameSync(target, `${target}-away`);
      await tab.press("Refresh");
      await tab.sees(`the folder ${target} is not there`);
      renameSync(`${target}-away`, target);
      await cli("backup run lost --wait");
      renameSync(join(target, "lost"), `${target}-away`);
      await tab.press("Refresh");
      await tab.sees(`the folder ${target}/lost is not there`);
      await tab.sees("No backup is known, because a part of the target cannot be read.");
    });

    test.each([
      ["Backup.Restores", "/backups", "", "The restores cannot be read"],
      ["Project.Rows", "/users", "Add user", "The projects cannot be read"],
      ["Project.Rows", "/networks", "Create network", "The projects cannot be read"],
      ["Maintenance.Members", "/maintenance", "Start round", "The daemon has failed"],
    ])("from %s on %s is not shown as empty if it cannot be read", async (call, path, button, text) => {
      const tab = await openWithout(call, path);
      if (button !== "") await tab.press(button);
      await tab.sees(text, "[role=alert]");
      expect(await tab.page.locator("[role=alert]").count()).toBe(1);
    });

    test("of VMs knows that a schedule for all has a new one, and Members counts stopped ones", async () => {
      await schedule("everything", "--vms all");
      await cli("vm create fresh --driver process --node n2 --disk 2 --no-start");
      const tab = await openAt("/vms");
      await tab.sees("no backup yet", listRow("fresh"));
      await tab.go("Cluster");
      await tab.sees(/\d \(\d stopped\)/, rowOf("Members", "n2"));
      await cli("backup remove everything");
    });
  });

  describe("at last", () => {
    const steps = story("machines fail");
    /** Each step has one tab, and leaves its page at the end: an open page would report the nodes that stop. */
    const step = (name: string, work: (tab: Tab) => Promise<void>): void =>
      steps(name, async () => {
        const tab = await openAt("about:blank");
        await work(tab);
        await tab.page.goto("about:blank");
      });

    step("the replica of a pinned VM is not green", async (tab) => {
      await cli("vm create pinned --node n1 --disk 16 --replicas 2 --failover never --wait");
      await cli("vm create mobile --node n1 --disk 16 --replicas 2 --wait");
      await visit(tab, "/vms");
      await tab.sees("replica in sync", `${listRow("mobile")} .state.good`);
      await tab.sees("replica, but pinned", `${listRow("pinned")} .state.wait`);
      await shoot(tab, "list");
      await tab.find("pinned");
      await tab.sees(/is in sync.*pinned to its worker, so it does not fail over/, ".note:has(.state.wait)");
      await cli("vm delete pinned --yes --wait");
    });

    step("a statement that a machine is off names its user, and is offered once", async (tab) => {
      await cli("vm create ledger --driver process --node n3 --disk 2 --failover lease --wait");
      await cli("vm create journal --driver process --node n2 --disk 2 --wait");
      await cli("vm create visitor --driver process --node n3 --wait");
      await site.cluster.node("n3").kill9();
      await visit(tab, "/workers");
      await tab.press("n3 is off…");
      await tab.fill("How do you know?", "I have pulled its plug");
      await confirm(tab, "n3");
      await submit(tab, "It is off");
      await tab.sees("Taken as off");
      expect(await tab.page.getByRole("button", { name: "n3 is off…" }).count()).toBe(0);
      await shoot(tab, "off");
      expect(await eventsOf("--kind", "worker")).toContain("says root-admin: I have pulled its plug");
    });

    step("no reason has the id of a node", async (tab) => {
      await visit(tab, "/vms/ledger");
      await tab.sees(/^ledger$/, "h1");
      await tab.sees("cannot be listed now");
      await shoot(tab, "waiting");
      expect(await tab.page.locator("main").innerText()).not.toMatch(nodeId);
      await tab.go("Timeline");
      await tab.page.locator(timelineRow, { hasText: "visitor moves to" }).click();
      await tab.sees(/from worker n3/, "#step");
      expect(await tab.page.locator("main").innerText()).not.toMatch(nodeId);
    });

    step("without a quorum, no pool, disk or replica is shown as well", async (tab) => {
      await visit(tab, "/storage/default");
      await tab.sees("current", rowOf("Disks", "journal"));
      await site.cluster.node("n2").kill9();
      await tab.sees(/unknown.*n2 does not answer/, rowOf("Disks", "journal"));
      const hasGreen = async () => (await tab.page.locator("main .state.good").count()) > 0;
      await eventually(async () => !(await hasGreen()), patienceMs, "nothing is green");
      expect(await tab.page.locator("main").innerText()).not.toMatch(/\b(?:available|current)\b/);
      expect(await tab.page.locator("main").innerText()).not.toContain("n1 does not answer");
      await shoot(tab, "no-quorum");
    });

    steps("the specification allows each refusal", () => site.cluster.verifyTraces());
  });
});
