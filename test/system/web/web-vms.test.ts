/** The life of VMs on the pages of `blixard web`, in a real browser and by keyboard only. */

import { beforeAll, expect, test } from "vitest";
import { succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import {
  createVm,
  hasBrowser,
  hasQemu,
  markup,
  narrow,
  useWeb,
  type WebCluster,
  wide,
} from "../support/web-cluster.ts";
import { manageVm, seeRoom, useGuest } from "../support/web-tasks.ts";

const run = useRun();
const { start, open } = useWeb(run);
let site: WebCluster;

beforeAll(async () => {
  site = await start({ check: true, guest: true });
  await site.n2.json(["task", "submit", "--name", "markup", "--wait", "--", "echo", markup]);
});

test.skipIf(!hasBrowser).each([wide, narrow])(
  "VMs are found, created, changed and moved at $width px, $colorScheme",
  async (look) => {
    const tab = await open(look, site.web.url);
    await tab.sees("All 3 VMs run", "h1");
    await seeRoom(tab);
    await manageVm(site, tab, `shop-${look.width}`);
    await tab.go("Tasks");
    await tab.sees(/markup\s*completed/, "tr");
    for (const key of ["j", "Enter"]) await tab.page.keyboard.press(key);
    await tab.page.frameLocator("iframe").getByText("<script>alert(1)</script>").waitFor();
    await tab.sees(`echo '${markup}'`, "dd");
  },
);

test.skipIf(!hasBrowser || !hasQemu).each([wide, narrow])(
  "the console and the screen of a guest are used at $width px, $colorScheme",
  async (look) => {
    const tab = await open(look, site.web.url);
    await tab.sees(/VMs? run/, "h1");
    await useGuest(site, tab, look.colorScheme);
  },
);

test.skipIf(!hasBrowser || !hasQemu)("a VM pauses, and moves with its memory, and has one bar", async () => {
  const { n2, n3, web } = site;
  await createVm("hopper", n3, "--memory", "64", "--image", "echo");
  const tab = await open(wide, web.url.replace("/#", "/vms/hopper#"));
  for (const [button, state] of [
    ["Pause", "paused"],
    ["Resume", "running"],
  ] as const) {
    await tab.choose("More", button);
    await tab.sees(`${state} on n3`, ".lead");
  }
  await tab.press("Move");
  await tab.sees("vm migrate hopper --to n2 --live", "dialog");
  await tab.press("Move");
  await tab.sees("running on n2", ".lead");
  await tab.press("All steps, with the verdict", "link");
  await tab.sees(/n3 has paused hopper.*to n2 by live migration.*hopper continues on n2.*is running/, ".timeline");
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
