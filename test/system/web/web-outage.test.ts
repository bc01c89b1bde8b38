/** The pages of `blixard web` while the cluster loses one node after the other. */

import { beforeAll, expect } from "vitest";
import type { Update } from "../../../src/web/page-data.ts";
import { pageWith, patienceMs, startWebCommand, type Web } from "../support/browser.ts";
import { eventually } from "../support/eventually.ts";
import { newId } from "../support/every-call.ts";
import { killIfThere } from "../support/own-processes.ts";
import { succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { createVm, hasBrowser, markup, narrow, useWeb, type WebCluster, wide } from "../support/web-cluster.ts";

const run = useRun();
// The check on n3 reads the lines while the test runs.
run.isVerified = false;
const environment = { XDG_CONFIG_HOME: run.directory };
const { start, open } = useWeb(run);
let site: WebCluster;

beforeAll(async () => {
  site = await start({ check: true, guest: false });
});

const step = story("all nodes fail, one after the other", { skip: !hasBrowser });

step("with a context, the page outlives its daemon; the user says that it is off", async () => {
  const { cluster, n1, n2, n3 } = site;
  await createVm("pinned", n1, "--driver", "process", "--failover", "never");
  const { token } = await n2.json(["user", "add", "ben", "--role", "operator"]);
  succeeded(await run.cli(["login", n1.address, "--token", token, "--context", "ops"], { environment }));
  const isAsked = (node: TestNode, { page }: Update): boolean => page.is === "workers" && page.seed === node.address;
  // On a busy machine, the server may leave n1 at once because an answer is late. It does not return by itself.
  const startAtN1 = async (): Promise<Web | false> => {
    const web = await startWebCommand(run.directory, ["--context", "ops"], environment);
    if (isAsked(n1, await pageWith(web.url, "/workers", ({ page }) => page.is === "workers"))) return web;
    await web.stop();
    return false;
  };
  const { url, stop } = await eventually(startAtN1, patienceMs, "the server asks n1");
  const tab = await open(narrow, url.replace("/#", "/workers#"));
  await tab.sees(/^n1.*healthy/, "tr");
  const { pid } = await cluster.vmWithPid("pinned", n2);
  await n1.kill9();
  killIfThere(pid, "SIGKILL");
  await pageWith(url, "/workers", (update) => isAsked(n2, update) || isAsked(n3, update));

  // While n1 holds its lease, the cluster would refuse it. The button waits for the end.
  await tab.press("n1 is off…");
  await tab.sees("These VMs are pinned to it, and no lease ends them: pinned.", "dialog");
  await tab.fill("Type n1 to confirm this in the cluster ops", "n1");
  expect(await tab.page.getByRole("button", { name: "It is off", exact: true }).isDisabled()).toBe(true);
  await tab.fill("How do you know?", "pulled <b>the plug</b>");
  await tab.sees("worker drain n1 --dead --assert 'pulled <b>the plug</b>' --context ops", "dialog");
  await tab.press("It is off");
  await tab.closed();
  await tab.find("pinned");
  await tab.sees(/running on n[23]/, ".lead");
  await tab.press("All steps, with the verdict", "link");
  await tab.sees(/relies on an operator's fencing confirmation: .*pulled <b>the plug<\/b>/, ".lead");
  await tab.sees("An operator confirms that n1 is off", "[role=option]");
  await tab.page.close();
  await n2.json(["vm", "delete", "pinned", "--yes", "--wait"]);
  expect(await stop()).toBe(0);
});

step(
  "without a quorum, a daemon or the server, the page says so and keeps its content; a violation is red",
  async () => {
    const { n2, n3, web } = site;
    const tab = await open(wide, web.url);
    const isCreateDisabled = () => tab.page.getByRole("button", { name: "Create VM" }).isDisabled();
    await tab.press("Start without disk…");
    await tab.fill(/^Type db/, "db");
    const start = tab.page.waitForRequest("**/call/Vm.Start");
    await tab.page.keyboard.press("Enter");
    expect((await start).postDataJSON()).toMatchObject({ uuid: (await n2.json(["vm", "status", "db"])).uuid });
    await tab.sees("VM db starts with an empty disk; its disk on n1 is kept.", "dialog");
    await tab.press("Close");
    await tab.sees("All 3 VMs run", "h1");
    await n2.ask((client) =>
      client.cluster.reportViolation({ ...newId(), nodeId: n2.id, seq: 40, law: "OneLeaderPerTerm", detail: markup }),
    );
    await tab.sees(`OneLeaderPerTerm is violated at line 40 of the trace of n2: ${markup}`, ".notice.bad");
    await tab.press("Show the step", "link");
    await tab.sees("OneLeaderPerTerm is violated", "#step");
    expect(await tab.page.locator("[role=option].bad").count()).toBe(1);
    await tab.go("Overview");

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
