/**
 * The pages about storage and machines, and "is it safe?" in the list of VMs (row X7): in a browser, on three nodes,
 * first healthy and then with a dead one. With BLIXARD_SCREENSHOTS=DIR, each page is saved there.
 */

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect } from "vitest";
import { type Look, patienceMs, type Tab } from "../support/browser.ts";
import { type ConsoleSite, type Login, useConsole } from "../support/console-cluster.ts";
import { commandIn, rowOf, submit } from "../support/console-steps.ts";
import { eventually } from "../support/eventually.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { hasBrowser, narrow, wide } from "../support/web-cluster.ts";

const run = useRun();
const { start, open } = useConsole(run);
const looks = [wide, narrow];
/** A name that would be markup, in the one place that takes any text. */
const fastPath = "<img src=x onerror=alert(1)>";
let site: ConsoleSite;
let n1: TestNode;
let anna: Login;

const cli = (line: string, ...more: readonly string[]) =>
  n1.json([...line.split(" "), ...more, "--timeout", `${patienceMs}ms`]);
const openAt = (look: Look, path: string, as = site.admin): Promise<Tab> => open(look, path, { as, node: n1 });
const listRow = (name: string): string => `.workloads tr:has(a[href="/vms/${name}"])`;
const fact = (title: string): string => `dt:text-is("${title}") + dd`;

/** Also checks that the page has loaded all its parts, and fits into the window. */
async function shoot(tab: Tab, name: string): Promise<void> {
  await tab.page.locator(".loading").first().waitFor({ state: "detached" });
  expect(await tab.overflow(), name).toBe(0);
  const directory = process.env["BLIXARD_SCREENSHOTS"];
  const path = directory && join(directory, `${name}-${tab.page.viewportSize()!.width}.png`);
  if (path) await tab.page.screenshot({ path, fullPage: true });
}

async function eachLook(path: string, work: (tab: Tab, look: Look) => Promise<void>, as?: Login): Promise<void> {
  for (const look of looks) {
    const tab = await openAt(look, path, as);
    await work(tab, look);
    await tab.page.goto("about:blank");
  }
}

describe.skipIf(!hasBrowser || missingForQemu() !== null)("in a browser", () => {
  beforeAll(async () => {
    site = await start({ nodes: 3 });
    n1 = site.cluster.node("n1");
    for (const node of site.nodes.slice(0, 2)) {
      const path = join(run.directory, node.name, "..", `${node.name}-${fastPath}`);
      mkdirSync(path);
      await node.json(["pool", "add", "fast", path, "--size", "10GiB"]);
    }
    await cli("project create shop --pools default,fast");
    await cli("project create secret");
    await cli("network create lan");
    await cli("vm create db --node n1 --disk 64 --storage fast --replicas 2 --project shop --no-start");
    await cli("vm start db --wait");
    await cli("vm create ledger --driver process --node n3 --disk 32 --project secret --wait");
    await cli("vm create wiki --driver process --node n3 --disk 16 --wait");
    await cli("vm stop wiki --wait");
    await cli("vm migrate wiki --to n2 --wait");
    await cli("vm create web --no-start --network lan --allow tcp:22,from=10.0.0.0/24 --health process");
    await cli("snapshot create db before-upgrade");
    mkdirSync(join(run.directory, "backups"));
    await cli(
      `backup schedule nightly --local --vms db --at ${(new Date().getUTCHours() + 12) % 24}:00 --to`,
      join(run.directory, "backups"),
    );
    await cli("backup run nightly --wait");
    anna = await site.addUser("anna", "operator", "shop");
  }, 600_000);

  const step = story("storage, machines and protection are shown, also with a dead machine");

  step("`pool list` has the free space of the default pool", async () => {
    const { pools } = await cli("pool list");
    for (const { name, freeMib, totalMib } of pools) expect(totalMib - freeMib, name).toBeLessThan(totalMib);
    expect(pools).toHaveLength(5);
    // Both pools are on one file system, whose size other tests can change only by what is reserved for root.
    const totals = pools.map(({ totalMib }: { totalMib: number }) => totalMib);
    expect(Math.min(...totals) / Math.max(...totals)).toBeGreaterThan(0.9);
  });

  step("Storage has each pool with its workers and its space, and a pool its disks and snapshots", () =>
    eachLook("/", async (tab) => {
      await tab.go("Storage");
      await tab.sees(/available.*[\d.]+ \w+ of [\d.]+ \w+.*48 MiB of /, rowOf("Pool default", "n3"));
      await tab.sees(/available.*64 MiB of 10 GiB/, rowOf("Pool fast", "n2"));
      await tab.sees(fastPath, rowOf("Pool fast", "n1"));
      await tab.sees("2 disks and 1 older copy");
      await shoot(tab, "storage");
      await tab.press("fast", "link");
      await tab.sees(/db.*current.*disk.*n1.*64 MiB/, rowOf("Disks", "db"));
      await tab.sees(/db.*in sync.*replica.*n2/, rowOf("Disks", "db"));
      await tab.sees(/before-upgrade.*n1/, rowOf("Snapshots", "db"));
      expect(await tab.page.locator("main").innerText()).not.toContain("ledger");
      await shoot(tab, "pool");
    }),
  );

  step("the list of VMs says whether each is safe", () =>
    eachLook("/vms", async (tab) => {
      await tab.sees(/replica in sync.*backup \d+ min old/, `${listRow("db")} .protection`);
      await tab.sees("no replicano backup", `${listRow("ledger")} .protection`);
      await tab.page
        .locator(`${listRow("db")} .protection .state.good`)
        .nth(1)
        .waitFor({ state: "visible" });
      expect(await tab.page.locator(`${listRow("ledger")} .protection .good`).count()).toBe(0);
      await shoot(tab, "vms");
    }),
  );

  step("Create VM offers the replica and the pools without unfolding anything", () =>
    eachLook("/vms", async (tab) => {
      await tab.press("Create VM");
      const dialog = tab.page.locator("dialog");
      for (const text of ["It survives a reboot", "It survives the loss of a machine"])
        await dialog.getByText(text).waitFor({ state: "visible" });
      const pool = dialog.getByRole("combobox", { name: "Pool" });
      expect(await pool.locator("option").allInnerTexts()).toEqual(["default", "fast"]);
      await pool.selectOption("fast");
      await dialog.getByRole("radio", { name: /With a replica/ }).check();
      expect(await commandIn(tab)).toMatch(/--storage fast --replicas 2/);
      await shoot(tab, "create");
    }),
  );

  step("settings are shown as people read them, and the reason of a placement is one", async () => {
    await eachLook("/vms/web", async (tab) => {
      await tab.sees(/^network lan, address 10\.100\.0\.2\s*NAT through its worker$/, fact("Network"));
      await tab.sees("allows TCP 22 from 10.0.0.0/24", fact("Firewall"));
      await shoot(tab, "settings");
    });
    await (await openAt(wide, "/vms/wiki")).sees("chosen by a user, for a move");
    await cli("vm migrate db --to n2 --live --wait");
    await (await openAt(wide, "/vms/db")).sees("it had the replica");
  });

  step("Cluster opens on the members, and a machine has its page", async () => {
    const never = await openAt(wide, "/members/n2");
    await never.sees("It was never validated");
    // It boots and migrates several guests, which takes minutes without KVM.
    await run.cli(["cluster", "validate", "--worker", "n2", "--addr", n1.address], { deadlineMs: 900_000 });
    await never.sees(/a run of this worker: \d+ passed/, ".validation");
    await (await openAt(wide, "/members/n3")).sees("It was never validated");
    await eachLook("/", async (tab, look) => {
      await tab.sees("run", "h1");
      if (look === narrow) expect((await tab.page.locator(".top").boundingBox())!.height).toBeLessThan(60);
      await tab.go("Cluster");
      // The stopped VM `web` is on the worker that was the first to take part in networks.
      await tab.sees(
        /healthy.*votes(VMs)?(1|2 \(1 stopped\))\s*(Address)?127\.0\.0\.1.*\d\.\d\.\d/,
        rowOf("Members", "n3"),
      );
      await shoot(tab, "members");
      await tab.press("n2", "link");
      await tab.sees(/running/, rowOf("VMs", "db"));
      await tab.sees(/1 disk/, rowOf("Pools", "fast"));
      await tab.sees(/, and is a worker$/, fact("Role"));
      await tab.sees(/^\d+\.\d+/, fact("QEMU"));
      await tab.sees(/in use/, fact("KVM"));
      await tab.sees("within 1 s of the others", fact("Clock"));
      await tab.sees(/available/, fact("lan"));
      await tab.sees("db moves to n2", ".timeline li");
      await shoot(tab, "member");
      await tab.page.goto(new URL("/members/n1", tab.page.url()).href);
      await tab.sees("replica in sync", rowOf("Replicas", "db"));
      if (look === narrow) await tab.openHeader().then(() => shoot(tab, "menu"));
    });
  });

  step("a machine is drained and undrained on its page, but not by a viewer", async () => {
    const viewer = await openAt(wide, "/members/n1", await site.addUser("vera", "viewer"));
    await viewer.sees("replica in sync");
    expect(await viewer.page.locator("main button:enabled").count()).toBe(0);
    const tab = await openAt(narrow, "/members/n1");
    const adminOf = async () => (await cli("worker status n1 --consistent")).admin;
    await tab.press("Drain n1…");
    await submit(tab, "Drain");
    await tab.sees(/drain/, ".lead");
    expect(await adminOf()).not.toBe("active");
    await tab.press("Undrain n1");
    await eventually(async () => (await adminOf()) === "active", patienceMs, "n1 takes VMs again");
  });

  step("a page that loads shows that", async () => {
    const tab = await openAt(wide, "/vms");
    await tab.sees("db");
    await tab.page.route("**/live?*", () => undefined);
    await tab.go("Cluster");
    await tab.page.locator('main[aria-busy="true"] .loading').waitFor({ state: "visible" });
    await tab.page.goto("about:blank");
  });

  step("a user of projects sees nothing of other teams", async () => {
    for (const path of ["/storage", "/storage/default", "/members", "/members/n3"]) {
      const tab = await openAt(wide, path, anna);
      await tab.sees("you are a user of projects", "h1");
      await tab.page.goto("about:blank");
    }
    const { nodeId: node } = await cli("worker status n3");
    const calls = { "Pool.Rows": {}, "Pool.Get": { name: "default" }, "Pool.Snapshots": { name: "default" } };
    for (const [call, fields] of Object.entries({ ...calls, "Member.Details": { node } }))
      expect(await site.call(call, fields, anna), call).toMatchObject({ error: { code: "FORBIDDEN" } });
    const tab = await openAt(wide, "/vms", anna);
    await tab.sees(/replica in sync.*backup \d+ min old/, listRow("db"));
    expect(await tab.page.locator("body").innerText()).not.toMatch(/ledger|Storage/);
    await tab.press("Create VM");
    const pool = tab.page.getByRole("combobox", { name: "Pool" });
    await pool.waitFor();
    expect(await pool.locator("option").allInnerTexts()).toEqual(["default", "fast"]);
  });

  step("nothing of a dead machine is shown as well", async () => {
    await site.cluster.node("n3").kill9();
    await eachLook("/members", async (tab) => {
      await tab.sees(/silent/, `${rowOf("Members", "n3")} .state.bad`);
      await shoot(tab, "dead-members");
      await tab.press("n3", "link");
      await tab.sees("unknown", fact("Clock"));
      await tab.sees(/unknown.*unknown/, rowOf("Pools", "default"));
      await tab.sees("It is off…");
      expect(await tab.page.locator("main .state.good").allInnerTexts()).toEqual([]);
      await shoot(tab, "dead-member");
      await tab.press("default", "link");
      await tab.sees("out of reach", rowOf("Disks", "ledger"));
      await tab.sees("worker n3 does not answer");
      await shoot(tab, "dead-pool");
    });
  });
});
