/** The pages of `blixard web` with 10,000 VMs. */

import { beforeAll, expect } from "vitest";
import type { Update } from "../../src/web/page-data.ts";
import { pageWith, patienceMs, type Tab } from "../system/support/browser.ts";
import { eventually } from "../system/support/eventually.ts";
import { newId } from "../system/support/every-call.ts";
import { useRun } from "../system/support/run.ts";
import { story } from "../system/support/story.ts";
import { hasBrowser, hasQemu, useWeb, type WebCluster } from "../system/support/web-cluster.ts";
import { manageVm, seeProof, seeRoom, seeTrouble, useGuest } from "../system/support/web-tasks.ts";

const run = useRun();
// The check on n3 reads the lines while the test runs.
run.isVerified = false;
const { start, open } = useWeb(run);
let site: WebCluster;
const all: Tab[] = [];

beforeAll(async () => {
  site = await start({ check: true, guest: true });
});

const step = story("the ten tasks work with 10,000 VMs", { skip: !hasBrowser });

step("the VMs are created", async () => {
  const { n2, web } = site;
  // The server keeps 4,096 events, and a timeline begins with the oldest one about its VM. It keeps a timeline that it
  // has read, so this one begins with the creation of mail.
  const hasRows = ({ page }: Update): boolean => page.is === "timeline" && page.timeline.rows.length > 0;
  await pageWith(web.url, "/timeline?about=mail&level=decisions", hasRows);
  // The connection is made first, because 500 requests at once can keep this process busy until its time limit.
  await n2.groupStatus();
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
});

step("the browser gets 100 of them, and computes little", async () => {
  const { n2, web } = site;
  const tab = await open({ width: 1280, colorScheme: "dark" }, web.url);
  all.push(tab);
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
  await tab.go("VMs");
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
});

step("VMs are found, created, changed and moved", async () => {
  all.push(await open({ width: 390, colorScheme: "light" }, site.web.url));
  for (const [at, one] of all.entries()) {
    await one.sees(/./, "h1");
    await one.find("idle-9999");
    await seeRoom(one);
    await manageVm(site, one, `shop-large-${at}`);
    await one.go("Overview");
  }
});

step.skipIf(!hasQemu)("the console and the screen of a guest are used", async () => {
  for (const [at, one] of all.entries()) {
    await useGuest(site, one, `large${at}`);
    await one.go("Overview");
  }
});

step("a killed node appears", async () => {
  await site.n1.kill9();
  for (const one of all) await seeTrouble(one);
  await site.n1.start();
});

// With a quarter of a processor, the check needs minutes for 10,000 VMs. It must only not stand still.
step("the check catches up", async () => {
  const check = async () => (await site.n3.ask((client) => client.cluster.nodeStatus({}))).traceCheck!;
  for (let last = await check(); last.behindMs > 10_000 || last.detail !== ""; last = await check()) {
    expect(last.state).toBe("following");
    await eventually(async () => (await check()).lines > last.lines, patienceMs, "the check makes progress");
  }
});

step("the timeline proves that its VM never ran twice", async () => {
  for (const one of all) await seeProof(one, 1);
});
