/** The graphs of a real guest and of its workers, through a move, a rename, a restart and a failover (row O4). */

import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, expect } from "vitest";
import { exitStatus } from "../../../src/base/errors.ts";
import { TimeSeries } from "../../../src/monitoring/usage/time-series.ts";
import { launchBrowser, patienceMs, startWebCommand, Tab } from "../support/browser.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { ConsoleSite } from "../support/console-cluster.ts";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { killIfThere } from "../support/own-processes.ts";
import { expectRefusal, type Json, succeeded } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { story } from "../support/story.ts";
import type { TestNode } from "../support/test-node.ts";
import { createVm, hasBrowser, hasQemu, narrow, wide } from "../support/web-cluster.ts";

const run = useRun();
const mib = 2 ** 20;
const hourMs = 3_600_000;
const patience = ["--wait", "--timeout", `${patienceMs}ms`];
let cluster: Cluster;
let [n1, n2, n3] = [] as unknown as [TestNode, TestNode, TestNode];
let published: string;
let browser: Browser | undefined;

beforeAll(async () => {
  if (!hasQemu) return;
  // A worker can be declared dead after a quarter of its lease.
  const leases = ["--worker-lease", "60s", "--failover-after", "10m"];
  cluster = await run.cluster(3, { flags: [...(steadyLeader.flags ?? []), ...leases, "--isolate-guests"] });
  n1 = cluster.node("n1");
  n2 = cluster.node("n2");
  n3 = cluster.node("n3");
  n1.launchOptions = { flags: [...(n1.launchOptions.flags ?? []), "--usage-metrics"] };
  await n1.restart();
  await cluster.work("--cpus", "8", "--memory", "16GiB");
  published = await freeAddress();
  await Promise.all([
    createVm("web", n1, "--disk", "16", "--publish", `${published}:80`),
    createVm("mail", n1, "--driver", "process"),
  ]);
});
afterAll(() => browser?.close());

/** n3 has no VM, so it must ask another worker. */
const top = (name: string, range = "hour"): Promise<Json> => n3.json(["vm", "top", name, "--range", range]);
const topWith = (name: string, what: string, is: (usage: Json) => boolean): Promise<Json> =>
  eventually(() => top(name).then((usage) => is(usage) && usage), patienceMs, what);
const fileOf = (node: TestNode, uuid: string): string => join(node.dataDir, "samples", uuid);
/** The last step still gets samples. */
const finished = ({ points }: Json): readonly Json[] => points.slice(0, -1);
const peak = ({ points }: Json, name: string): number => Math.max(0, ...points.map((point: Json) => point[name]));

async function metricsOf(node: TestNode): Promise<ReadonlyMap<string, number>> {
  const lines = (await (await fetch(`http://${node.address}/metrics`)).text()).matchAll(/^(\w\S*) (\S+)$/gm);
  return new Map([...lines].map(([, series = "", value]) => [series, Number(value)]));
}

const step = story("a VM is measured", { skip: !hasQemu });

step("the disk and network traffic of a guest is counted, each in its direction", async () => {
  await topWith("web", "the guest reports", ({ latest }) => latest?.sent != null && latest.diskRead !== null);
  const script = `dd if=/dev/zero of=/dev/vda bs=1M count=12 conv=fsync; mkdir -p /tmp/www
    dd if=/dev/vda of=/tmp/www/file bs=1M count=4 iflag=direct; httpd -p 80 -h /tmp/www`;
  succeeded(await n1.cli(["vm", "exec", "web", "--timeout", `${patienceMs}ms`, "--", "sh", "-ec", script]));
  const download = async () => (await (await fetch(`http://${published}/file`)).arrayBuffer()).byteLength;
  expect(await eventually(download, patienceMs, "the guest serves its file")).toBe(4 * mib);
  const mebibytes = async (): Promise<readonly number[]> => {
    await top("web");
    const metrics = await metricsOf(n1);
    const counted = (device: string, direction: string): number =>
      Math.floor(metrics.get(`blixard_vm_${device}_bytes_total{vm="web",direction="${direction}"}`)! / mib);
    return [
      counted("disk", "written"),
      counted("disk", "read"),
      counted("network", "sent"),
      counted("network", "received"),
    ];
  };
  await expect.poll(mebibytes, { timeout: patienceMs, interval: 300 }).toEqual([12, 4, 4, 0]);
  const usage = await top("web");
  expect(usage).toMatchObject({ name: "web", worker: "n1", cpus: 1, memoryBytes: 128 * mib, missing: [] });
  expect(peak(usage, "diskWritten")).toBeGreaterThan((5 * mib) / 30);
  expect(peak(usage, "sent")).toBeGreaterThan(peak(usage, "received"));
  expect(peak(usage, "cpuPercent")).toBeGreaterThan(0);
  expect(peak(usage, "memoryBytes")).toBeGreaterThan(32 * mib);
  expect(succeeded(await n3.cli(["vm", "top", "web"])).stdout).toMatch(/^disk written .* [KM]iB\/s +[▁-█]+$/m);
});

step("workers take samples without being asked, and only the one with the setting has them as metrics", async () => {
  // Nobody has asked for those of `mail` or of a worker.
  const names = ['blixard_vm_memory_used_bytes{vm="mail"}', "blixard_machine_cpu_seconds_total"];
  const hasAll = (metrics: ReadonlyMap<string, number>) => names.every((name) => metrics.get(name)! > 0);
  await eventually(() => metricsOf(n1).then(hasAll), patienceMs, "n1 has sampled");
  const usage = await n3.json(["worker", "top", "n2"]);
  expect(usage.latest.memoryBytes).toBeGreaterThan(0);
  expect(usage.latest.memoryBytes).toBeLessThan(usage.memoryBytes);
  expect([...(await metricsOf(n2)).keys()].filter((name) => /_machine_|vm="/.test(name))).toEqual([]);
});

step("the curve follows the VM through a move, a rename and a restart of the daemon", async () => {
  const before = await topWith("web", "a step has ended", ({ points }) => points.length > 1);
  const { uuid } = await cluster.vm("web");
  await n3.json(["vm", "migrate", "web", "--to", "n2", ...patience]);
  const moved = await topWith("web", "n2 has all", (usage) => usage.marks.length > 0 && usage.missing.length === 0);
  expect(moved).toMatchObject({ worker: "n2", marks: [{ kind: "move", from: "n1", to: "n2" }] });
  expect(moved.points).toEqual(expect.arrayContaining([...finished(before)]));
  await eventually(() => !existsSync(fileOf(n1, uuid)), patienceMs, "n1 has deleted its samples");
  await n3.json(["vm", "stop", "web", "--force", ...patience]);
  await n3.json(["vm", "rename", "web", "shop"]);
  const stopped = await top("shop");
  await n2.restart();
  await cluster.leader();
  const after = await topWith("shop", "n2 answers", ({ missing }) => missing.length === 0);
  expect(after).toMatchObject({ latest: null, points: stopped.points, marks: moved.marks });
  expect(after.points).toEqual(expect.arrayContaining([...finished(before)]));
  await n3.json(["vm", "start", "shop"]);
});

step("a failover is marked, and the failed worker fills the gap when it returns", async () => {
  const before = await topWith("mail", "a step has ended", ({ points }) => points.length > 1);
  const { pid } = await cluster.vmWithPid("mail");
  await n1.stop();
  killIfThere(pid, "SIGKILL");
  expect(await top("mail")).toMatchObject({ points: [], missing: ["n1 has the samples and does not answer"] });
  await cluster.leader();
  const declare = () => n3.json(["worker", "drain", "n1", "--dead", "--yes", "--assert", "the test has ended it"]);
  await eventually(declare, patienceMs, "n1 is declared dead");
  const failed = await topWith("mail", "the failover is marked", ({ marks }) => marks.length > 0);
  expect(failed).toMatchObject({
    marks: [{ kind: "failover", from: "n1" }],
    missing: ["earlier samples are still on n1, which sends them when it can"],
  });
  expect(failed.points).not.toContainEqual(before.points[0]);
  await n1.start();
  const filled = await topWith("mail", "n1 has sent its samples", ({ missing }) => missing.length === 0);
  expect(filled.points).toEqual(expect.arrayContaining([...finished(before)]));
  const annotationsOfWorker = async () =>
    (await n3.json(["worker", "top", "n1"])).marks.map(({ kind, vm }: Json) => `${kind} ${vm}`);
  await expect.poll(annotationsOfWorker, { timeout: patienceMs }).toEqual(["move web", "failover mail"]);
});

/** Six days that a worker could have recorded: busy by day, and with a backup each night. */
function pastDays(untilMs: number): TimeSeries {
  const timeSeries = new TimeSeries();
  for (let fromMs = untilMs - 6 * 24 * hourMs; fromMs < untilMs; fromMs += 30_000) {
    const hour = (fromMs / hourMs) % 24;
    const load = 0.4 - 0.25 * Math.cos((hour * Math.PI) / 12) + 0.08 * Math.sin(fromMs / 1e5) * Math.sin(fromMs / 1e6);
    const disk = { diskRead: hour < 1 ? 30 * mib : load * mib, diskWritten: load * 2 * mib };
    const values = { cpuPercent: 100 * load, memoryBytes: (80 + 30 * load) * mib, ...disk };
    timeSeries.add({
      fromMs,
      untilMs: fromMs + 30_000,
      values: { ...values, received: load * mib, sent: 3 * load * mib },
    });
  }
  const annotation = {
    index: 1,
    timeMs: untilMs - hourMs / 2,
    kind: "failover",
    vm: "shop",
    isComplete: true,
  } as const;
  timeSeries.addAnnotation({ ...annotation, from: "<img src=x onerror=alert(1)>", to: "n1" });
  return timeSeries;
}

step("the samples of past days on another worker become a part of the day and the week", async () => {
  const { uuid } = await cluster.vm("shop");
  mkdirSync(join(n3.dataDir, "samples"), { recursive: true });
  writeFileSync(fileOf(n3, uuid), pastDays((await top("shop")).points[0].timeMs).encode());
  await topWith("shop", "n3 has sent the past days", ({ points }) => points.length > 100);
  expect((await top("shop", "day")).points).toHaveLength(288);
  expect((await top("shop", "week")).points.length).toBeGreaterThan(6 * 48);
});

step.skipIf(!hasBrowser)(
  "`blixard web` and, for a viewer, the console draw an hour, a day and a week, and only then load uPlot",
  async () => {
    const site = new ConsoleSite(cluster);
    const [web] = await Promise.all([
      startWebCommand(run.directory, ["--addr", n3.address]),
      site.web("--on", "--port", "0"),
    ]);
    browser = await launchBrowser();
    await seeGraphs(await Tab.open(browser, web.url, wide));
    await web.stop();

    const storageState = site.browserState(await site.addUser("vera", "viewer"));
    await seeGraphs(await Tab.open(browser, site.urlOf(n3), narrow, { ignoreHTTPSErrors: true, storageState }));
  },
);

/** Returns for each graph which share of its columns of pixels has the colour of a curve. */
const drawnShares = `[...document.querySelectorAll(".plot canvas")].map((canvas) => {
  const colourOf = (key) => getComputedStyle(document.querySelector(key), "::before").borderTopColor.match(/\\d+/g);
  const colours = [".series-0", ".series-1"].map(colourOf), columns = new Set();
  const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  for (let at = 0; at < data.length; at += 4)
    if (data[at + 3] > 100 && colours.some((rgb) => rgb.every((part, of) => Math.abs(data[at + of] - part) < 20)))
      columns.add((at / 4) % canvas.width);
  return columns.size / canvas.width;
})`;

async function seeGraphs(tab: Tab): Promise<void> {
  const { page } = tab;
  await tab.sees("shop");
  expect(await page.evaluate("performance.getEntries().filter(({ name }) => /charts/.test(name)).length")).toBe(0);
  await page.goto(new URL("/vms/shop", page.url()).href);
  await tab.sees("Move from n1 to n2", ".moves .move");
  await tab.sees("Failover from <img src=x onerror=alert(1)> to n1", ".moves .failover");
  for (const [range, disk] of [
    ["Week", "30 MiB"],
    ["Day", "30 MiB"],
    ["Hour", ""],
  ] as const) {
    await tab.press(range);
    await page.getByRole("img", { name: `Disk in the last ${range.toLowerCase()}: read at most ${disk}` }).waitFor();
    const areDrawn = async () => (await page.evaluate<number[]>(drawnShares)).map((share) => share > 0.4);
    await expect.poll(areDrawn, { timeout: patienceMs }).toEqual([true, true, true, true]);
  }
  await page.getByRole("img", { name: "Processor" }).hover();
  await tab.sees(/\d %.*\d\d:\d\d$/, "figcaption");
  expect(await tab.overflow()).toBe(0);
  await tab.page.goto(new URL("/workers", page.url()).href);
  await page.getByLabel("Worker in the graphs").selectOption("n2");
  await tab.sees("Move of web from n1 to n2", ".moves");
  await page.getByRole("img", { name: /^Memory in the last hour: at most \d/ }).waitFor();
  expect([tab.errors, await tab.overflow()]).toEqual([[], 0]);
  await page.context().close();
}

step("a live migration leaves no step empty, and the guest reports to its new worker", async () => {
  await createVm("cache", n2);
  await topWith("cache", "the guest reports", ({ latest }) => latest?.sent != null);
  await n3.json(["vm", "migrate", "cache", "--to", "n3", "--live", ...patience]);
  const isWhole = ({ worker, marks, missing, latest }: Json): boolean =>
    worker === "n3" && marks.length === 1 && missing.length === 0 && latest?.sent != null;
  const { points, marks, stepMs } = await topWith("cache", "n3 measures the guest", isWhole);
  expect(points[0].timeMs).toBeLessThan(marks[0].timeMs);
  expect(points.at(-1).timeMs - points[0].timeMs).toBe((points.length - 1) * stepMs);
  expect(await n3.cli(["vm", "exec", "cache", "--", "hostname"])).toMatchObject({ status: 0, stdout: "cache\n" });
});

step("the samples go with the VM, and a new VM of its name begins without them", async () => {
  const { uuid } = await cluster.vm("shop");
  expect(existsSync(fileOf(n2, uuid))).toBe(true);
  await n3.json(["vm", "delete", "shop", "--yes", ...patience]);
  expectRefusal(await n3.cli(["vm", "top", "shop", "--json"]), exitStatus.notFound, "NOT_FOUND");
  await createVm("shop", n2, "--driver", "process");
  expect((await top("shop", "week")).marks).toEqual([]);
  await eventually(() => !existsSync(fileOf(n2, uuid)), patienceMs, "n2 has deleted the samples");
  const wrong = n3.ask((client) => client.vm.usage({ name: "shop", range: "year" }));
  await expect(wrong).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
});
