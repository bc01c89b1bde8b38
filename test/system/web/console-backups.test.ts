/** Schedules, backups and restores by the page alone, by HTTPS with a login (row D10). */

import { mkdirSync, readdirSync, readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { missingS3Server, s3Key, startS3Server } from "../../s3-server.ts";
import { patienceMs, type Tab } from "../support/browser.ts";
import { type ConsoleSite, useConsole } from "../support/console-cluster.ts";
import { commandIn, rowOf, submit, tick } from "../support/console-steps.ts";
import { type Json, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";
import { hasBrowser, markup, narrow, wide } from "../support/web-cluster.ts";

const run = useRun();
const { start, open } = useConsole(run);
const wait = ["--wait", "--timeout", `${patienceMs}ms`];
/** A time of the day in UTC that does not come during the test. */
const farOff = new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16);
let site: ConsoleSite;
let node: TestNode;

const inGuest = async (vm: string, command: string): Promise<string> =>
  succeeded(await node.cli(["vm", "exec", vm, "--", "sh", "-c", command])).stdout;
const scheduleOf = async (name: string): Promise<Json> =>
  (await node.json(["backup", "list", "--schedule", name, "--consistent"])).schedules[0];

async function textOf(vm: string): Promise<string> {
  await node.json(["vm", "wait", vm, ...wait.slice(1)]);
  return inGuest(vm, "head -c 8 disk.raw");
}

async function stopWith(vm: string, text: string): Promise<void> {
  await inGuest(vm, `printf ${text} | dd of=disk.raw conv=notrunc 2>/dev/null`);
  await node.json(["vm", "stop", vm, ...wait]);
}

async function createVm(vm: string, text: string): Promise<void> {
  await node.json(["vm", "create", vm, "--driver", "process", "--disk", "2", ...wait]);
  await stopWith(vm, text);
}

async function beginSchedule(tab: Tab, name: string, vm: string, target: string): Promise<void> {
  await tab.press("Create schedule");
  await tab.fill("Name", name);
  await tab.fill("Daily at", farOff);
  await tick(tab, "All VMs");
  await tick(tab, vm);
  await tab.fill("Target", target);
}

describe.skipIf(!hasBrowser)("in a browser", () => {
  beforeAll(async () => {
    site = await start();
    node = site.cluster.any;
  });

  test("a VM is backed up to a new schedule, and restored beside it and in place", async () => {
    await Promise.all([createVm("db", "precious"), createVm("mail", "whatever")]);
    const target = join(run.directory, "share");
    mkdirSync(target);
    const tab = await open(wide, "/backups");
    await beginSchedule(tab, "nightly", "db", "share");
    await tab.press("Create");
    await tab.sees("The target is neither an absolute path nor an S3 URL", "dialog");
    await tick(tab, "mail");
    await tab.fill("Target", target);
    await tick(tab, "The directory is on a disk of each worker");
    expect(await commandIn(tab)).toContain(`backup schedule nightly --vms db,mail --at ${farOff} --zone UTC`);
    await submit(tab, "Create");
    await tab.sees(/db and mail.*keeps 7 days, 4 weeks/, rowOf("Schedules", "nightly"));

    await tab.find("db");
    await tab.choose("More", "Back up…");
    await tab.sees("blixard backup run nightly --vm db", "dialog");
    await submit(tab, "Back up");
    await tab.sees("good", rowOf("Latest backups", "db"));
    expect(readdirSync(join(target, "nightly"))).toEqual([expect.stringMatching(/^db\..*vmbackup$/)]);

    await tab.press("Backups of db by nightly", "link");
    await tab.press(/^Restore db of/);
    await tick(tab, "Start it afterwards");
    const command = await commandIn(tab);
    await submit(tab, "Restore");
    await tab.sees("restored", `${rowOf("Restores", "db-restored")} .state`);
    await tab.sees("by root-admin", rowOf("Restores", "db-restored"));
    expect(await textOf("db-restored")).toBe("precious");
    await node.json(command.replace("db-restored", "db-typed").split(" ").slice(1));
    expect(await textOf("db-typed")).toBe("precious");

    await node.json(["vm", "start", "db", ...wait]);
    await tab.press("Backups of db by nightly", "link");
    await tab.press(/^Restore db of/);
    await tick(tab, /^Over the disks of db/, "radio");
    await tick(tab, "Start it afterwards");
    await tab.fill(/^Type db to confirm/, "db");
    await tab.press("Restore");
    await tab.sees("VM db must be stopped before its disks are replaced", "dialog");
    await stopWith("db", "spoiled!");
    await submit(tab, "Restore");
    await tab.sees(/restored.*is in snapshot before-restore-/, rowOf("Restores", "db"));
    expect(await textOf("db")).toBe("precious");
  });

  test("an encrypted schedule in S3 keeps its keys through a change, and restores a deleted VM", async ({ skip }) => {
    skip(missingS3Server() !== null, missingS3Server() ?? "");
    const [server] = await Promise.all([startS3Server(run.directory), createVm("wiki", "treasure")]);
    const tab = await open(narrow, "/backups");
    await beginSchedule(tab, "away", "wiki", "s3://backups/site");
    await tab.fill("Endpoint", server.endpoint);
    await tab.fill("Access key", s3Key.accessKey);
    await tab.page.getByLabel("Secret key").fill(s3Key.secretKey);
    await tick(tab, "Encrypt the backups");
    expect(await commandIn(tab)).not.toContain(s3Key.secretKey);
    await tab.press("Create");
    const recoveryKey = await tab.page.getByRole("textbox", { name: "Recovery key" }).inputValue();
    expect(recoveryKey).toMatch(/^blixard-key-/i);
    // A browser lets a page refuse only the first Esc.
    for (let count = 0; count < 3; count += 1) await tab.page.keyboard.press("Escape");
    await submit(tab, "I have saved it");
    await tab.press("Run away");
    await submit(tab, "Run");
    await tab.sees("good", rowOf("Latest backups", "wiki"));
    const [file = ""] = readdirSync(join(server.bucket, "site/away"));
    expect(readFileSync(join(server.bucket, "site/away", file), "latin1")).not.toContain('"driver":"process"');

    const before = await scheduleOf("away");
    await tab.press("Change away");
    await tab.fill("Keep", "3");
    await submit(tab, "Change");
    expect(await scheduleOf("away")).toEqual({ ...before, keep: "3", encrypt: true });
    for (const [lock, lockDays] of [
      ["30d", 30],
      ["", null],
    ] as const) {
      await tab.press("Change away");
      await tab.sees("Nobody can undo a lock", "dialog[open]");
      await tab.fill("Lock", lock);
      await submit(tab, "Change");
      expect(await scheduleOf("away")).toMatchObject({ lockDays });
      if (lockDays !== null) await tab.sees("locked for 30 days", rowOf("Schedules", "away"));
    }
    const rows = JSON.stringify(await site.call("Backup.Rows", {}));
    for (const secret of [recoveryKey, s3Key.accessKey, s3Key.secretKey]) expect(rows).not.toContain(secret);
    expect(await tab.overflow()).toBe(0);

    await node.json(["vm", "delete", "wiki", ...wait]);
    await tab.press("Backups of away", "link");
    await tab.sees("not in the cluster", rowOf("Files", "wiki"));
    await tab.press(/^Restore wiki of/);
    await tick(tab, "Start it afterwards");
    await submit(tab, "Restore");
    await tab.sees("restored", rowOf("Restores", "wiki"));
    expect(await textOf("wiki")).toBe("treasure");

    await tab.press("Remove away");
    await tab.fill(/^Type away to confirm/, "away");
    await submit(tab, "Remove");
    await tab.page.locator(rowOf("Schedules", "away")).waitFor({ state: "detached" });
    expect(readdirSync(join(server.bucket, "site/away"))).toEqual([file]);
    await server.stop();
  });

  test("a viewer sees a target as text, and why its backup has failed, but can change nothing", async () => {
    const target = join(run.directory, markup.replaceAll("/", ""));
    mkdirSync(target);
    await node.json([
      "backup",
      "schedule",
      "odd",
      "--cluster",
      "--at",
      farOff,
      "--zone",
      "UTC",
      "--to",
      target,
      "--local",
    ]);
    await node.json(["backup", "run", "odd", ...wait]);
    const tab = await open(wide, "/backups/odd", { as: await site.addUser("vera", "viewer") });
    await tab.sees("Cluster state", "table");
    renameSync(target, join(run.directory, "unmounted"));
    await node.json(["backup", "schedule", "odd", "--cluster", "--at", farOff, "--zone", "UTC", "--to", target]);
    await tab.press("Refresh");
    await tab.sees(`cannot read the target: the folder ${target}/odd is not there`);
    await node.json(["backup", "run", "odd"]);
    await tab.go("Backups");
    await tab.sees(target, rowOf("Schedules", "odd"));
    await tab.sees("failed", rowOf("Latest backups", "Cluster state"));
    expect(await tab.page.locator("main button:enabled, main img").count()).toBe(0);
  });

  test("no field of a schedule names a file of the web process", async () => {
    const fields = {
      name: "plain",
      cluster: "yes",
      at: farOff,
      zone: "UTC",
      to: "/none",
      "key-file": process.execPath,
    };
    expect(await site.call("Schedule.Set", fields)).toEqual({ value: { recoveryKey: "" } });
    expect(await scheduleOf("plain")).toMatchObject({ encrypt: false });
  });
});
