/** The pages of `blixard web` while a node fails and returns, and the timeline of its VM afterwards. */

import { beforeAll, expect } from "vitest";
import { patienceMs } from "../support/browser.ts";
import { atThisPace, eventually } from "../support/eventually.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import { hasBrowser, narrow, useWeb, type WebCluster, wide } from "../support/web-cluster.ts";
import { seeProof, seeTrouble } from "../support/web-tasks.ts";

const run = useRun();
// The check on n3 reads the lines while the test runs.
run.isVerified = false;
const { start, open } = useWeb(run);
let site: WebCluster;

beforeAll(async () => {
  site = await start({ check: true, guest: false });
});

const step = story("a node fails twice", { skip: !hasBrowser });

step("a killed node appears on open pages, and then the timeline proves that its VM never ran twice", async () => {
  const { n1, n2, web } = site;
  const all = await Promise.all([wide, narrow].map((look) => open(look, web.url)));
  for (const tab of all) await tab.sees("All 3 VMs run", "h1");
  await all[0]!.sees("Verified", ".top");
  // It is the daemon that the server asks.
  await n1.kill9();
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
    await seeProof(tab, 1);
    await tab.go("Overview");
    await tab.sees("All 3 VMs run", "h1");
    await tab.page.close();
  }
});

step("the timeline shows a second failure beside the first one", async () => {
  const { n1, n2, web } = site;
  await n2.json(["vm", "migrate", "mail", "--to", "n1", "--wait"]);
  const tab = await open(wide, web.url);
  await tab.sees("All 3 VMs run", "h1");
  await n1.kill9();
  await seeTrouble(tab);
  await n1.start();
  await seeProof(tab, 2);
});
