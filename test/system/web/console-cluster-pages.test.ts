/** Networks, projects, users and rounds of maintenance by the page alone, by HTTPS with a login. No machine reboots. */

import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { patienceMs, type Tab } from "../support/browser.ts";
import { type ConsoleSite, useConsole } from "../support/console-cluster.ts";
import { commandIn, rowOf, submit, tick } from "../support/console-steps.ts";
import { eventually } from "../support/eventually.ts";
import type { Json } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";
import { hasBrowser, markup, narrow, wide } from "../support/web-cluster.ts";

const run = useRun();
const { start, open } = useConsole(run);
const wait = ["--wait", "--timeout", `${patienceMs}ms`];
const file = (name: string): string => join(run.directory, name);
let site: ConsoleSite;
let node: TestNode;

async function listed(topic: string, name: string): Promise<Json> {
  return (await node.json([topic, "list", "--consistent"]))[`${topic}s`].find((one: Json) => one.name === name);
}

async function remove(tab: Tab, verb: string, name: string): Promise<void> {
  await tab.press(`${verb} ${name}`);
  await tab.fill(new RegExp(`^Type ${name} to confirm`), name);
  await tab.press(verb);
}

describe.skipIf(!hasBrowser)("in a browser", () => {
  beforeAll(async () => {
    site = await start({ nodes: 3, flags: ["--maintenance-run", "--reboot-command", `touch ${file("rebooted")}`] });
    node = site.cluster.any;
  });

  test("a private network and a pool are created, and one is tested and deleted", async () => {
    const tab = await open(wide, "/");
    await tab.go("Cluster");
    await tab.press("Networks", "link");
    await tab.press("Create network");
    await tab.fill("Name", "lan");
    await tab.fill("Range", markup);
    await tab.press("Create");
    await tab.sees(/range/i, "dialog [role=alert]");
    await tab.fill("Range", "10.77.0.0/24");
    await tick(tab, /^Internal/);
    expect(await commandIn(tab)).toBe("blixard network create lan --range 10.77.0.0/24 --internal");
    await submit(tab, "Create");
    await tab.sees(/internal.*10\.77\.0\.0\/24/, rowOf("Networks", "lan"));

    await tab.press("Create network");
    await tick(tab, /^Pool/, "radio");
    const pool = { Name: "office", Range: "10.78.0.0/24", Bridge: "br78", Pool: "10.78.0.10-10.78.0.19" };
    for (const [label, text] of Object.entries({ ...pool, "Name servers": "10.78.0.2, 10.78.0.3" }))
      await tab.fill(label, text);
    await submit(tab, "Create");
    await tab.sees(/pool on br78.*0 of 10/, rowOf("Networks", "office"));
    expect(await listed("network", "office")).toMatchObject({ dns: ["10.78.0.2", "10.78.0.3"] });

    await tab.press("Test lan");
    await tab.sees("No VM runs in it", "dialog");
    await submit(tab, "Close");
    await remove(tab, "Delete", "lan");
    await tab.closed();
    expect(await listed("network", "lan")).toBeUndefined();
  });

  test("a project shows its use, and a change keeps the limits that it does not name", async () => {
    const tab = await open(narrow, "/projects");
    await tab.press("Create project");
    for (const [label, text] of Object.entries({ Name: "shop", VMs: "1", CPUs: "4", Memory: "1025 MiB" }))
      await tab.fill(label, text);
    await submit(tab, "Create");
    await node.json([
      "vm",
      "create",
      "cart",
      "--driver",
      "process",
      "--memory",
      "256",
      "--project",
      "shop",
      "--no-start",
    ]);
    await tab.sees(/1 of 1 \(full\).*1 of 4.*256 MiB of 1 GiB/, rowOf("Projects", "shop"));
    expect(await tab.overflow()).toBe(0);
    // On a narrow screen, each value has the width of its card.
    expect((await tab.page.locator(".gauge").first().boundingBox())?.width).toBeGreaterThan(200);
    await tab.press("Change shop");
    await tab.fill("Disk", "10");
    await tab.reach(tab.page.getByRole("textbox", { name: "CPUs" }));
    await tab.page.keyboard.press("Delete");
    expect(await commandIn(tab)).toBe("blixard project set shop --cpus none --disk 10GiB");
    await submit(tab, "Change");
    expect((await listed("project", "shop")).limits).toEqual({ vms: 1, cpus: null, memoryMib: 1025, diskMib: 10_240 });
    await remove(tab, "Delete", "shop");
    await tab.sees(/project shop/i, "dialog [role=alert]");
    await node.json(["vm", "delete", "cart", ...wait]);
    await submit(tab, "Delete");
    expect(await listed("project", "shop")).toBeUndefined();
  });

  test("a user is added, sets a password by the link, gets another role, and is removed", async () => {
    const tab = await open(wide, "/users");
    const linkInDialog = (): Promise<string> => tab.page.getByRole("textbox", { name: /^Link/ }).inputValue();
    await tab.press("Add user");
    await tab.fill("Name", "anna");
    expect(await commandIn(tab)).toBe("blixard user add anna --role viewer");
    await tab.press("Add");
    const lost = await linkInDialog();
    await submit(tab, "Close");
    await tab.press("New link anna");
    await tab.press("Make link");
    const link = await linkInDialog();
    expect(link).not.toBe(lost);
    await submit(tab, "Close");

    const anna = await open(wide, link, { as: null });
    await anna.page.locator("[type=password]").first().waitFor();
    for (const field of await anna.page.locator("[type=password]").all()) await field.fill("a password of anna");
    await anna.page.keyboard.press("Enter");
    await anna.go("Cluster");
    await anna.press("Users", "link");
    await anna.sees(/viewer.*password/, rowOf("Users", "anna"));
    expect(await anna.page.locator("main button:enabled").count()).toBe(0);

    // A change of the role ends the open requests of the user, which a browser logs as an error.
    await anna.page.close();
    await tab.press("Change role anna");
    await tick(tab, /^operator/, "radio");
    await submit(tab, "Change");
    expect(await listed("user", "anna")).toMatchObject({ role: "operator" });
    await remove(tab, "Remove", "anna");
    await tab.closed();
    expect(await listed("user", "anna")).toBeUndefined();
  });

  test("a round of reboots is planned, started, followed and stopped, and never gets a command", async () => {
    const status = (): Promise<Json> => node.json(["cluster", "maintain", "--status"]);
    await node.json(["vm", "create", "job", "--node", "n3", "--driver", "process", "--memory", "64", ...wait]);
    const tab = await open(wide, "/maintenance");
    await tab.press("Start round");
    await tab.sees(/job.*cannot leave n3/, "dialog");
    expect(await tab.page.getByRole("button", { name: "Start", exact: true }).isDisabled()).toBe(true);
    for (const name of ["n1", "n2"]) await tick(tab, name);
    await tab.page.getByLabel("A VM that cannot move live").selectOption("restart");
    await tab.sees(/Order: n3\..*job.*restarts on n[12]/, "dialog");
    expect(await commandIn(tab)).toBe("blixard cluster maintain --reboot --only n3 --if-not-live restart");
    await submit(tab, "Start");
    await tab.sees("rebooting", rowOf("Machines", "n3"));
    await eventually(() => existsSync(file("rebooted")), patienceMs, "the reboot command has run");
    expect((await site.cluster.vm("job")).ownerName).not.toBe("n3");
    const { version } = await node.ask((client) => client.cluster.getMaintenance({}));
    await tab.press("Stop round");
    const stop = tab.page.waitForRequest("**/call/Maintenance.Stop");
    await submit(tab, "Stop");
    expect((await stop).postDataJSON()).toMatchObject({ version });
    await tab.sees("It stays drained", rowOf("Machines", "n3"));
    await tab.press("Undrain n3");
    await submit(tab, "Undrain");
    expect((await node.json(["worker", "status", "n3", "--consistent"])).admin).toBe("active");
    await node.json(["vm", "delete", "job", ...wait]);

    expect(await site.call("Maintenance.Start", { only: "n3", run: `touch ${file("ran")}` })).toMatchObject({
      value: { run: "" },
    });
    expect(await site.call("Maintenance.Stop", { version })).toMatchObject({ error: { code: "OBJECT_CHANGED" } });
    await node.json(["cluster", "maintain", "--stop"]);
    await node.json(["worker", "undrain", "n3"]);
    expect([(await status()).run, existsSync(file("ran"))]).toEqual(["", false]);
  });

  test("a round of the command line is followed to its end, with its command as text", async () => {
    const script = `for i in $(seq 900); do [ -e ${file("go")} ] && break; sleep 0.2; done # ${markup}`;
    await node.json(["cluster", "maintain", "--run", script, "--only", "n1,n2", "--detach"]);
    const tab = await open(narrow, "/maintenance");
    await tab.sees(/0 of 2 machines done.*running the command.*waiting/);
    await tab.sees(markup);
    expect(await tab.overflow()).toBe(0);
    writeFileSync(file("go"), "");
    await tab.sees("The last round is complete: 2 of 2 machines done");
  });
});
