/** VMs and services change by `vm set` and `apply`, and keep what they have written (row V1). */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { type Cluster, patientLeases } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { freeAddress } from "../support/free-port.ts";
import { expectRefusal, type Outcome, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";
import type { TestNode } from "../support/test-node.ts";

const run = useRun();
const bootMs = 180_000;
const reason = missingForQemu();
if (reason !== null) process.stdout.write(`no microVM is changed: ${reason}\n`);
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(1, patientLeases);
  await cluster.work("--cpus", "8", "--memory", "2048", "--disk", "1024");
});

const cli = (words: string, ...more: readonly string[]) => cluster.any.cli([...words.split(" "), ...more]);
const ok = async (words: string, ...more: readonly string[]) => succeeded(await cli(words, ...more));
const wait = (words: string) => ok(`${words} --wait --timeout ${bootMs}ms`);
const asFileSays = "the cluster is as the file says\n";

function apply(text: string): Promise<Outcome> {
  writeFileSync(join(run.directory, "cluster.yaml"), text);
  return cli("apply", join(run.directory, "cluster.yaml"));
}

const becomes = (name: string, fields: object) =>
  eventually(async () => (expect(await cluster.vm(name)).toMatchObject(fields), true), bootMs, `${name} changes`);

test.skipIf(reason !== null)("a week of a microVM", { timeout: 4 * bootMs }, async () => {
  const first = await freeAddress();
  const second = await freeAddress();
  const inGuest = async (name: string, script: string) => (await ok(`vm exec ${name} -- sh -c`, script)).stdout;
  const serve = "mkdir /tmp/w; head -c 6 /dev/vda > /tmp/w/index.html; httpd -p 80 -h /tmp/w; httpd -p 81 -h /tmp/w";
  const waitsOf = ({ stderr }: Outcome) => /^at the next start of VM \w+: ([^;\n]*)/m.exec(stderr)?.[1];

  await wait(`vm create web --memory 96 --disk 8 --publish ${first}:80`);
  await inGuest("web", `printf monday | dd of=/dev/vda conv=notrunc 2>/dev/null; sync; ${serve}`);
  expect(waitsOf(await ok("vm set web --health http:80/ --health-interval 100ms --priority 5"))).toBeUndefined();
  await becomes("web", { health: "healthy", generation: 1 });
  expect(waitsOf(await ok(`vm set web --publish ${first}:80 --publish ${second}:81`))).toBeUndefined();
  expect(await (await fetch(`http://${second}/`)).text()).toBe("monday");
  expect(waitsOf(await ok("vm set web --health http:81/"))).toBeUndefined();
  const larger = await ok("vm set web --memory 160 --volume data=4");
  expect(larger.stderr).toContain("memory, disk; the disk: microVMs get and lose disks when they start");

  // The next daemon adopts the process with its old settings.
  const { pid } = await cluster.vmWithPid("web");
  await cluster.any.restart();
  await becomes("web", { pid, memoryMib: 96, health: "healthy", healthCheck: { probe: { port: 81 } } });
  await wait("vm restart web");
  const total = await inGuest("web", `printf friday > /dev/vdb; sync; ${serve}; grep MemTotal /proc/meminfo`);
  expect(Number(/\d+/.exec(total))).toBeGreaterThan(96 * 1_024);
  expect(await (await fetch(`http://${second}/`)).text()).toBe("monday");
  await becomes("web", { health: "healthy", healthCheck: { probe: { port: 81 }, intervalMs: 100 } });

  const exported = (await ok("export")).stdout;
  expect(succeeded(await apply(exported)).stdout).toBe(asFileSays);
  const mac = "52:54:00:12:34:56";
  const settings = `memory: 128, volume: [data=6, logs=2], network: ["user,mac=${mac}"], publish: ["${second}:80"]`;
  const changed = succeeded(await apply(`vms: {web: {${settings}}}`));
  expect(changed.stdout).toContain("volume data=4MiB → data=6MiB logs=2MiB");
  expect(waitsOf(changed)).toBe("memory, disk, network");
  expect(succeeded(await apply(`vms: {web: {${settings}}}`)).stdout).toContain("not all of it is in force");
  const renamed = `vms: {www: {${settings}, former-name: web, start: true}}`;
  expectRefusal(await apply(renamed), 6, "WRONG_STATE", /only a stopped VM can be renamed/);
  await wait("vm stop web");
  expect(succeeded(await apply(renamed)).stdout).toBe("~ VM www: name web → www; start\n");
  await becomes("www", { observed: "running", memoryMib: 128 });
  const facts = `${serve}; head -c 6 /dev/vdb; echo; cat /sys/block/vd?/size /sys/class/net/eth0/address`;
  expect((await inGuest("www", facts)).trim().split("\n")).toEqual(["friday", "16384", "12288", "4096", mac]);
  expect(await (await fetch(`http://${second}/`)).text()).toBe("monday");
  expect(succeeded(await apply(renamed))).toMatchObject({ stdout: asFileSays, stderr: "" });
});

test("`apply` starts and stops a VM only if the file says so, and refuses before it changes anything", async () => {
  const file = (more: string) => `vms:\n  plain: {driver: process, disk: 8${more}}\n`;
  succeeded(await apply(file(", start: false")));
  expect(succeeded(await apply(file(""))).stdout).toBe(asFileSays);
  expect(succeeded(await apply(file(", start: true"))).stdout).toBe("~ VM plain: start\n");
  await becomes("plain", { observed: "running" });
  expect(succeeded(await apply(file(", start: false"))).stdout).toBe("~ VM plain: stop\n");
  await becomes("plain", { observed: "stopped" });
  for (const [settings, exit, code] of [
    ["driver: runner", 6, "CONFLICT"],
    ["driver: process, disk: 4", 2, "INVALID_ARGUMENT"],
    ["driver: process, memory: 1TiB", 6, "NO_CAPACITY"],
  ] as const) {
    const refused = await apply(`vms:\n  added: {driver: process}\n  plain: {${settings}}\n`);
    expectRefusal(refused, exit, code, /Nothing was changed/);
    expect(refused.stderr).not.toMatch(/delete/i);
  }
  expectRefusal(await cli("vm status added"), 3, "NOT_FOUND");
});

test("`vm set` changes only the parts of a setting that it names, and the worker uses the new health check", async () => {
  await wait(
    "vm create parts --driver process --restart on-failure --restart-backoff 3s --strategy bin-pack --apart app=db",
  );
  await ok("vm set parts --restart-limit 4 --prefer zone=a --prefer-near app=web --description", "A shop");
  const { restart, place, description } = await cluster.vm("parts");
  expect({ restart, place, description }).toEqual({
    restart: { when: "on-failure", limit: 4, backoffMs: 3_000 },
    place: { strategy: "locality", label: "zone=a", apart: ["app=db"], preferNear: ["app=web"] },
    description: "A shop",
  });
  await ok("vm set parts --unset restart --unset apart --health exec:true --health-interval 100ms");
  await becomes("parts", { health: "healthy" });
  await ok("vm set parts --health exec:false");
  await becomes("parts", { health: "unhealthy", generation: 1 });
  expect((await cluster.vm("parts")).place).toEqual({ strategy: "locality", label: "zone=a", preferNear: ["app=web"] });
  expectRefusal(await cli("vm set parts --restart-limit 2"), 2, "INVALID_ARGUMENT", /has no restart policy/);
  expectRefusal(await cli("vm set parts --priority 1 --unset priority"), 2, "INVALID_ARGUMENT", /contradict/);
});

test("`apply` gives a service another program, which finds the files of the former one", async () => {
  const file = (script: string) => `services:\n  api: {command: [sh, -c, "${script}; exec sleep 600"], env: [A=b]}\n`;
  succeeded(await apply(file("echo kept > note")));
  await wait("service start api");
  const changed = succeeded(await apply(file("cat note")));
  expect(changed.stderr).toContain("at the next start of service api: program");
  expectRefusal(await apply(file("cat note").replace("A=b", "A=(hidden)")), 2, "INVALID_ARGUMENT", /place of a secret/);
  await wait("service restart api");
  expect((await ok("service logs api")).stdout).toContain("kept");
  expect(succeeded(await apply((await ok("export")).stdout)).stdout).toBe(asFileSays);
});

test.skipIf(reason !== null)(
  "what narrows the access is in force, or the command fails",
  async () => {
    const two = await run.cluster(2, patientLeases);
    const [n1, n2] = two.nodes as [TestNode, TestNode];
    await n1.json(["cluster", "voters", "1"]);
    await eventually(async () => (await n1.json(["cluster", "health"])).groups[0].voters === 1, bootMs, "one voter");
    const leader = await two.leader();
    const worker = leader === n1 ? n2 : n1;
    await worker.json(["worker", "register"]);
    const give = (words: string, ...more: readonly string[]) => leader.cli([...words.split(" "), ...more]);
    const [first, second] = [await freeAddress(), await freeAddress()];
    const answers = (address: string) =>
      fetch(`http://${address}/`, { signal: AbortSignal.timeout(5_000), headers: { connection: "close" } }).then(
        () => true,
        () => false,
      );
    const inGuest = async (script: string) => succeeded(await give("vm exec web -- sh -c", script)).stdout;
    const ports = `--publish ${first}:80 --publish ${second}:80`;
    succeeded(await give(`vm create web --memory 96 --disk 8 ${ports} --wait --timeout ${bootMs}ms`));
    await inGuest("httpd -p 80 -h /tmp");
    await eventually(() => answers(second), bootMs, "the guest answers");

    succeeded(await give(`vm set web --publish ${first}:80`));
    expect([await answers(first), await answers(second)]).toEqual([true, false]);

    await worker.stop();
    const file = join(run.directory, "offline.yaml");
    writeFileSync(file, "vms: {web: {memory: 96, disk: 8, offline: yes}}");
    for (const words of [`apply ${file}`, `apply ${file}`, "vm set web --offline"]) {
      const outcome = await give(words);
      expect([outcome.status, outcome.stdout], words).toEqual([5, expect.not.stringContaining(asFileSays)]);
      expect(outcome.stderr).toMatch(/former access may go on: publish, offline[^]*NOT_IN_FORCE/);
    }
    expect(await answers(first)).toBe(true);
    const listed = async () => (await leader.json(["vm", "list"])).vms[0];
    expect((await listed()).troubles).toContainEqual(expect.objectContaining({ kind: "not-in-force" }));

    await worker.start();
    await eventually(async () => (await give(`apply ${file}`)).status === 0, bootMs, "the worker confirms");
    expect(await answers(first)).toBe(false);
    expect(await listed()).toMatchObject({ troubles: [], notInForce: [{ setting: "offline", why: "next-start" }] });
    const hasLink = (wanted: string) =>
      eventually(async () => (await inGuest("cat /sys/class/net/eth0/carrier")).trim() === wanted, bootMs, "the link");
    await hasLink("0");
    succeeded(await give(`vm set web --unset offline --publish ${first}:80`));
    await hasLink("1");
    await eventually(() => answers(first), bootMs, "the guest answers again");
    expect((await listed()).notInForce).toEqual([]);
  },
  4 * bootMs,
);
