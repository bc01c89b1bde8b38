/** VMs with the process driver, from creation to deletion (rows P4 to P7, S5, V2, W2, W3). */

import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, rmSync, writeFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, beforeEach, expect, test } from "vitest";
import { processState } from "../../src/drivers/vm-process.ts";
import { connectClient } from "../../src/transport/client.ts";
import { type Cluster, steadyVms } from "../system/support/cluster.ts";
import { eventually, within } from "../system/support/eventually.ts";
import { isAlive, killIfThere } from "../system/support/own-processes.ts";
import { type Json, expectRefusal, programFile, succeeded } from "../system/support/program.ts";
import { useRun } from "../system/support/run.ts";
import { guestsIn, traceLines } from "../system/support/evidence.ts";
import { sampleBytes } from "../seeds.ts";

const run = useRun();
let cluster: Cluster;

beforeAll(async () => {
  cluster = await run.cluster(3, steadyVms);
  await cluster.work("--cpus", "64", "--memory", "1024", "--disk", "1024");
});

beforeEach(() => cluster.reset());

/** Returns how many trace lines with this event concern the VM. */
function done(event: string, uuid: string): number {
  return cluster.nodes
    .flatMap(({ traces }) => traceLines(traces))
    .filter((line) => line.event === event && line["uuid"] === uuid).length;
}

function create(name: string, ...more: readonly string[]): Promise<Json> {
  return cluster.any.json(["vm", "create", name, "--driver", "process", ...more]);
}

test("a VM is created, shown equally by every node, stopped, started again and deleted", async () => {
  const { vm } = await create("web", "--wait");
  expect(vm).toMatchObject({ name: "web", observed: "running", desired: "running", generation: 1, driver: "process" });
  const { pid, uuid } = await cluster.vmWithPid("web");
  expect(guestsIn(run.directory, uuid).map((guest) => guest.pid)).toEqual([pid]);
  await cluster.converged();
  for (const node of cluster.nodes) {
    const { vms } = await node.json(["vm", "list"]);
    expect(vms).toMatchObject([{ name: "web", observed: "running", ownerId: vm.ownerId, uuid }]);
    // The status lacks the process id if the worker answers late.
    await expect
      .poll(() => node.json(["vm", "status", "web"]), { timeout: 90_000 })
      .toMatchObject({ pid, uuid, placement: { node: vm.ownerId } });
    expect(succeeded(await node.cli(["vm", "logs", "web", "--tail", "5"])).stdout).toMatch(
      /blixard-guest: ready .*host=web/,
    );
  }
  await cluster.any.json(["vm", "stop", "web", "--wait"]);
  expect(isAlive(pid)).toBe(false);
  expect(await cluster.vm("web")).toMatchObject({
    observed: "stopped",
    desired: "stopped",
    pid: null,
    exit: { how: "host-stop" },
    failure: null,
  });
  await cluster.node("n3").json(["vm", "start", "web", "--wait"]);
  const again = await cluster.vmWithPid("web");
  expect(again).toMatchObject({ observed: "running", uuid, generation: 3 });
  expect(again.pid).not.toBe(pid);
  await cluster.node("n2").json(["vm", "delete", "web", "--wait"]);
  expect(isAlive(again.pid)).toBe(false);
  expectRefusal(await cluster.any.cli(["vm", "status", "web", "--consistent"]), 3, "NOT_FOUND");
});

test("the console of a VM can be followed at any node, and the stream ends when the VM is deleted", async () => {
  await create("talker", "--node", "n2", "--wait");
  const seen = new Map<string, string>();
  const follow = async (name: string): Promise<void> => {
    const client = connectClient(cluster.node(name).address, { timeoutMs: 60_000 });
    try {
      for await (const { text } of client.vm.logs({ name: "talker", follow: true }))
        seen.set(name, `${seen.get(name) ?? ""}${Buffer.from(text).toString()}`);
    } finally {
      client.close();
    }
  };
  const following = Promise.all([follow("n1"), follow("n2")]);
  const both = (word: string) => () => ["n1", "n2"].every((name) => seen.get(name)?.includes(word));
  await eventually(both("ready"), 90_000, "the console is followed");
  await cluster.any.json(["vm", "stop", "talker", "--wait"]);
  await eventually(both("shutdown"), 90_000, "later output is shown too");
  await cluster.any.json(["vm", "delete", "talker", "--wait"]);
  await within(following, 90_000, "following ends");
});

test("a repeated start, stop or delete calls the driver once and has a defined answer", async () => {
  const { vm } = await create("twice", "--no-start");
  const { uuid } = vm;
  expect(vm).toMatchObject({ desired: "stopped", observed: "pending" });
  expect(guestsIn(run.directory, uuid)).toEqual([]);
  expect((await cluster.any.json(["vm", "stop", "twice"])).vm.generation).toBe(1);
  const starts = await Promise.all(
    [1, 2, 3].map((at) => cluster.node(`n${at}`).json(["vm", "start", "twice", "--wait"])),
  );
  expect(new Set(starts.map(({ vm: { generation } }: Json) => generation))).toEqual(new Set([2]));
  const { pid } = await cluster.vmWithPid("twice");
  expect((await cluster.any.json(["vm", "start", "twice"])).vm.generation).toBe(2);
  expect(await cluster.vmWithPid("twice")).toMatchObject({ pid });
  expect(done("LaunchVm", uuid)).toBe(1);
  for (let at = 0; at < 2; at++)
    expect((await cluster.any.json(["vm", "stop", "twice", "--wait"])).vm.generation).toBe(3);
  expect(done("StopVm", uuid)).toBe(1);
  await cluster.any.json(["vm", "delete", "twice", "--wait"]);
  expectRefusal(await cluster.any.cli(["vm", "delete", "twice"]), 3, "NOT_FOUND");
  expectRefusal(await cluster.any.cli(["vm", "start", "twice"]), 3, "NOT_FOUND");
});

// While a stamp says that the worker prepares the file, no later write counts as that of another program.
test("the stamp of a disk stops excusing writes before the guest begins", async () => {
  await create("stamped", "--disk", "1", "--wait");
  const { uuid, ownerName } = await cluster.vm("stamped");
  const note = readFileSync(join(cluster.node(ownerName).dataDir, "vms", uuid, "disk.raw.stamp.json"), "utf8");
  expect(JSON.parse(note)).toMatchObject({ uuid, file: { bytes: 2 ** 20 } });
  expect(JSON.parse(note)).not.toHaveProperty("isStart");
});

test("a resumed VM keeps its process, a restarted one gets another, and any node can wait for its state", async () => {
  await create("calm", "--wait");
  const { pid, uuid } = await cluster.vmWithPid("calm");
  expect((await cluster.node("n2").json(["vm", "pause", "calm", "--wait"])).vm).toMatchObject({
    observed: "paused",
    desired: "paused",
  });
  expect(stateOf(pid)).toBe("T");
  expectRefusal(
    await cluster.any.cli(["vm", "wait", "calm", "--for", "running", "--timeout", "3s"]),
    5,
    "TIMEOUT",
    /paused/,
  );
  const waiting = cluster.node("n3").json(["vm", "wait", "calm", "--for", "running"]);
  await cluster.any.json(["vm", "resume", "calm"]);
  expect((await waiting).vm).toMatchObject({ observed: "running" });
  expect(await cluster.vmWithPid("calm")).toMatchObject({ pid });
  expect((await cluster.any.json(["vm", "restart", "calm", "--wait"])).vm).toMatchObject({ observed: "running", uuid });
  const again = await cluster.vmWithPid("calm");
  expect([isAlive(pid), again.pid === pid, done("LaunchVm", uuid), done("StopVm", uuid)]).toEqual([false, false, 2, 1]);
  const inspected = await cluster.node("n1").json(["vm", "inspect", "calm"]);
  expect(inspected).toMatchObject({
    vm: { uuid },
    record: { freshFrom: 4 },
    run: { process: { pid: again.pid, generation: 4 } },
  });
  expect(inspected.run.process.argv).toContain(uuid);
  expect(inspected.history.map(({ what }: Json) => what)).toEqual(
    expect.arrayContaining(["created", "running", "paused-asked", "paused"]),
  );
  expect(succeeded(await cluster.node("n2").cli(["vm", "inspect", "calm"])).stdout).toMatch(
    /process +\d+, state S.*console +\//s,
  );
  await cluster.any.json(["vm", "pause", "calm", "--wait"]);
  await cluster.any.json(["vm", "kill", "calm", "--wait"]);
  expect(await cluster.vm("calm")).toMatchObject({ observed: "stopped", exit: { how: "host-kill" } });
  expectRefusal(await cluster.any.cli(["vm", "pause", "calm"]), 6, "WRONG_STATE");
  await cluster.any.json(["vm", "delete", "calm", "--wait"]);
  succeeded(await cluster.any.cli(["vm", "wait", "calm", "--for", "gone"]));
});

/** Returns the state of a process. T means stopped (proc(5)). */
function stateOf(pid: number): string {
  return processState(pid)?.state ?? "gone";
}

test("`vm exec` returns stdout, stderr and the exit code at any node, and ends at its time limit", async () => {
  await create("busy", "--node", "n2", "--wait");
  for (const node of cluster.nodes) {
    const { status, stdout, stderr } = await node.cli([
      "vm",
      "exec",
      "busy",
      "--",
      "sh",
      "-c",
      "echo said; echo told >&2; exit 9",
    ]);
    expect({ status, stdout, stderr }).toEqual({ status: 9, stdout: "said\n", stderr: "told\n" });
  }
  expect(succeeded(await cluster.any.cli(["vm", "exec", "busy", "--json", "--", "echo", "--json"])).json).toEqual({
    code: 0,
    stdout: "--json\n",
    stderr: "",
  });
  expectRefusal(
    await cluster.node("n1").cli(["vm", "exec", "busy", "--timeout", "3s", "--", "sleep", "600"]),
    5,
    "TIMEOUT",
    /ended/,
  );
  expectRefusal(await cluster.any.cli(["vm", "exec", "busy"]), 2, "INVALID_ARGUMENT");
  await cluster.any.json(["vm", "stop", "busy", "--wait"]);
  expectRefusal(await cluster.any.cli(["vm", "exec", "busy", "--", "true"]), 6, "WRONG_STATE");
  await cluster.any.json(["vm", "delete", "busy", "--wait"]);
});

test("`vm exec -i` sends all of stdin to the command at any node, also if the command does not read it", async () => {
  await create("reader", "--node", "n2", "--wait");
  const bytes = sampleBytes(1_500_000);
  const sum = createHash("sha256").update(bytes).digest("hex");
  const exec = (node: string, input: Buffer, ...command: readonly string[]) =>
    spawnSync(process.execPath, [programFile, "vm", "exec", "-i", "reader", "--", ...command], {
      input,
      maxBuffer: 10_000_000,
      timeout: 120_000,
      env: { ...process.env, BLIXARD_ADDR: cluster.node(node).address },
    });
  const piped = (...flags: readonly string[]) =>
    spawnSync(
      "sh",
      ["-c", 'echo x | "$@" -- cat', "-", process.execPath, programFile, "vm", "exec", "reader", ...flags],
      {
        encoding: "utf8",
        env: { ...process.env, BLIXARD_ADDR: cluster.any.address },
      },
    );
  expect(piped()).toMatchObject({ status: 0, stdout: "", stderr: expect.stringMatching(/not passed .* add -i/) });
  expect(piped("--no-stdin")).toMatchObject({ status: 0, stdout: "", stderr: "" });
  for (const node of ["n2", "n3"]) {
    const { stdout, status } = exec(node, bytes, "sh", "-c", "sha256sum; exit 6");
    expect([stdout.toString(), status]).toEqual([`${sum}  -\n`, 6]);
  }
  expect(exec("n1", bytes, "cat").stdout.equals(bytes)).toBe(true);
  expect(exec("n1", bytes, "sh", "-c", "head -c 3 | tr -d '\\0-\\377'; exit 2").status).toBe(2);
  expect(exec("n3", Buffer.alloc(0), "wc", "-c").stdout.toString().trim()).toBe("0");
  await cluster.any.json(["vm", "delete", "reader", "--wait"]);
});

test("an unhealthy VM is reported, restarted if its policy says so, and has events", async () => {
  const file = join(run.directory, "does-its-work");
  writeFileSync(file, "");
  const check = [
    "--health",
    `exec:${JSON.stringify(["test", "-e", file])}`,
    "--health-interval",
    "100ms",
    "--health-timeout",
    "60s",
    "--health-threshold",
    "2",
  ];
  await create("watched", "--wait", "--node", "n2", ...check, "--restart", "on-failure", "--restart-backoff", "100ms");
  await create("seen", "--wait", ...check);
  const become = (name: string, health: string) =>
    eventually(async () => (await cluster.vm(name)).health === health, 90_000, `${name} becomes ${health}`);
  await become("watched", "healthy");
  const before = await cluster.vmWithPid("watched");
  expect(succeeded(await cluster.node("n1").cli(["vm", "list"])).stdout).toMatch(
    /STATE.*watched +running \(healthy\)/s,
  );
  await become("seen", "healthy");
  rmSync(file);
  await become("seen", "unhealthy");
  expect(await cluster.vm("seen")).toMatchObject({
    observed: "running",
    generation: 1,
    healthDetail: "the command ended with 1",
  });
  await eventually(
    async () => (await cluster.vm("watched")).generation > before.generation,
    90_000,
    "it is started again",
  );
  writeFileSync(file, "");
  await become("watched", "healthy");
  await become("seen", "healthy");
  expect(await cluster.vm("watched")).toMatchObject({ observed: "running", uuid: before.uuid });
  expect([isAlive(before.pid), (await cluster.vmWithPid("watched")).pid === before.pid]).toEqual([false, false]);
  const { history } = await cluster.node("n3").json(["vm", "inspect", "watched"]);
  expect(history.map(({ what }: Json) => what).slice(0, 7)).toEqual([
    "created",
    "starting",
    "running",
    "healthy",
    "unhealthy",
    "failed",
    "start-asked",
  ]);
  expect(history[5].text).toContain("it was unhealthy: the command ended with 1");
  expectRefusal(
    await cluster.any.cli(["vm", "create", "odd", "--driver", "process", "--health", "ping"]),
    2,
    "INVALID_ARGUMENT",
    /process, console/,
  );
  expectRefusal(await cluster.any.cli(["vm", "create", "odd", "--health", "tcp:80"]), 2, "INVALID_ARGUMENT", /port 80/);
  await Promise.all(["watched", "seen"].map((name) => cluster.any.json(["vm", "delete", name, "--wait"])));
});

test("a create with a used name, too many resources or an unknown worker is refused without effect", async () => {
  await create("taken", "--no-start");
  expectRefusal(await cluster.node("n2").cli(["vm", "create", "taken", "--driver", "process"]), 6, "ALREADY_EXISTS");
  expectRefusal(
    await cluster.any.cli(["vm", "create", "huge", "--driver", "process", "--memory", "2GiB"]),
    6,
    "NO_CAPACITY",
    /no worker has capacity for VM huge/,
  );
  expectRefusal(
    await cluster.any.cli(["vm", "create", "huge", "--driver", "process", "--node", "n2", "--cpus", "65"]),
    6,
    "NO_CAPACITY",
  );
  expectRefusal(await cluster.any.cli(["vm", "create", "lost", "--driver", "process", "--node", "n9"]), 3, "NOT_FOUND");
  const { vms } = await cluster.any.json(["vm", "list", "--consistent"]);
  expect(vms.map(({ name }: Json) => name)).toEqual(["taken"]);
  await cluster.any.json(["vm", "delete", "taken", "--wait"]);
  expect(await freeMemory()).toEqual([1024, 1024, 1024]);
});

async function freeMemory(): Promise<readonly number[]> {
  const { workers } = await cluster.any.json(["worker", "list", "--consistent"]);
  return workers.map(({ freeMemoryMib }: Json) => freeMemoryMib);
}

test("of 20 concurrent creates with room for 6 exactly 6 succeed, and --node selects the worker", async () => {
  // A VM that should run reserves its room at once and keeps it until it has ended.
  const clients = cluster.nodes.map(({ address }) => connectClient(address, { timeoutMs: 60_000 }));
  const asked = Array.from({ length: 20 }, (_, at) => {
    const request = { client: `crowd-${at}`, sequence: 1, acknowledged: 1 };
    return clients[at % 3]!.vm.create({ request, name: `crowd-${at}`, driver: "process", memoryMib: 512, start: true });
  });
  const results = await Promise.allSettled(asked);
  for (const client of clients) client.close();
  expect(results.filter(({ status }) => status === "fulfilled")).toHaveLength(6);
  for (const result of results)
    if (result.status === "rejected") expect(result.reason).toMatchObject({ code: "NO_CAPACITY" });
  expect(await freeMemory()).toEqual([0, 0, 0]);
  const { vms } = await cluster.any.json(["vm", "list", "--consistent"]);
  await Promise.all(vms.map(({ name }: Json) => cluster.any.json(["vm", "delete", name, "--wait"])));
  expect(await freeMemory()).toEqual([1024, 1024, 1024]);
  for (const name of ["n3", "n1"]) {
    expect((await create(`on-${name}`, "--node", name, "--no-start")).vm).toMatchObject({
      ownerName: name,
      placement: { strategy: "manual" },
    });
    await cluster.any.json(["vm", "delete", `on-${name}`, "--wait"]);
  }
});

test("VMs are placed by --spread and --apart, and `vm plan` shows the placement without a change", async () => {
  const zones = { n1: "a", n2: "a", n3: "b" } as const;
  for (const [name, zone] of Object.entries(zones)) {
    expect(
      (
        await cluster
          .node(name)
          .json(["worker", "register", "--cpus", "64", "--memory", "1024", "--disk", "1024", "--label", `zone=${zone}`])
      ).worker.labels,
    ).toEqual([`zone=${zone}`]);
  }
  const options = ["--driver", "process", "--label", "app=db", "--apart", "app=db", "--spread", "zone"];
  const chosen: string[] = [];
  for (const name of ["db1", "db2", "db3"]) {
    const plan = await cluster.any.json(["vm", "plan", name, ...options]);
    expect(plan).toMatchObject({ fits: true, strategy: "spread", refusal: null });
    const { vm } = await cluster.any.json(["vm", "create", name, ...options, "--no-start"]);
    expect(vm).toMatchObject({
      ownerId: plan.node,
      labels: ["app=db"],
      place: { strategy: "spread", label: "zone", apart: ["app=db"] },
    });
    chosen.push(vm.ownerName);
  }
  expect(chosen).toEqual(["n1", "n3", "n2"]);
  const before = (await cluster.any.json(["vm", "list", "--consistent"])).vms;
  const none = await cluster.node("n2").cli(["vm", "plan", "db4", ...options, "--json"]);
  expect(none.status).toBe(1);
  const reasons = JSON.parse(none.stdout).workers.map(({ name, verdict, reason }: Json) => [name, verdict, reason]);
  expect(reasons.sort()).toEqual(["n1", "n2", "n3"].map((name) => [name, "rejected", "holds a VM with app=db"]));
  expect(
    succeeded(await cluster.any.cli(["vm", "plan", "web", "--driver", "process", "--prefer", "zone=b"])).stdout,
  ).toMatch(/VM web would go to n3 by locality[^]*n1 +alternative/);
  expectRefusal(await cluster.any.cli(["vm", "plan", "web", "--strategy", "spread"]), 2, "INVALID_ARGUMENT");
  expectRefusal(await cluster.any.cli(["vm", "plan", "web", "--spread", "zone=b"]), 2, "INVALID_ARGUMENT");
  expect((await cluster.any.json(["vm", "list", "--consistent"])).vms).toEqual(before);
  await Promise.all(before.map(({ name }: Json) => cluster.any.json(["vm", "delete", name, "--wait"])));
});

test("a VM is removed from its worker before its record is deleted, also if the worker was down", async () => {
  const owner = (await cluster.followers())[0]!;
  await create("gone", "--node", owner.name, "--wait");
  const { pid, uuid } = await cluster.vmWithPid("gone");
  const directory = join(owner.dataDir, "vms", uuid);
  expect(existsSync(directory)).toBe(true);
  await owner.kill9();
  await cluster.any.json(["vm", "delete", "gone"]);
  expect(await cluster.vm("gone")).toMatchObject({ desired: "deleted", observed: "deleting" });
  expectRefusal(await cluster.any.cli(["vm", "create", "gone", "--driver", "process"]), 6, "ALREADY_EXISTS", /deleted/);
  expectRefusal(await cluster.any.cli(["vm", "start", "gone"]), 6, "WRONG_STATE");
  expect(isAlive(pid)).toBe(true);
  await owner.start();
  const recordIsGone = async (): Promise<boolean> =>
    (await cluster.any.cli(["vm", "status", "gone", "--consistent"])).status === 3;
  await eventually(recordIsGone, 90_000, "the record goes");
  expect(isAlive(pid)).toBe(false);
  expect(existsSync(directory)).toBe(false);
});

test("a VM that another process kills is reported with the signal, and not restarted", async () => {
  await create("victim", "--wait");
  const { pid, uuid } = await cluster.vmWithPid("victim");
  killIfThere(pid, "SIGKILL");
  const ended = async (): Promise<Json> => {
    const vm = await cluster.vm("victim");
    return vm.observed === "failed" && vm;
  };
  const vm = await eventually(ended, 90_000, "its end is reported");
  expect(vm).toMatchObject({ desired: "running", pid: null, exit: { how: "signal", signal: "SIGKILL" } });
  expect(vm.failure).toMatch(/was killed by SIGKILL/);
  expect(done("LaunchVm", uuid)).toBe(1);
  await cluster.any.json(["vm", "start", "victim", "--wait"]);
  expect(await cluster.vm("victim")).toMatchObject({ observed: "running", failure: null });
  await cluster.any.json(["vm", "delete", "victim", "--wait"]);
});

test("a VM that fails is restarted up to the limit of its policy, and its exit is reported", async () => {
  const { vm } = await create(
    "tough",
    "--restart",
    "on-failure",
    "--restart-limit",
    "1",
    "--restart-backoff",
    "50ms",
    "--wait",
  );
  const { pid } = await cluster.vmWithPid("tough");
  killIfThere(pid, "SIGKILL");
  await eventually(
    async () => (await cluster.vm("tough")).generation === 2 && (await cluster.vm("tough")).observed === "running",
    90_000,
    "it runs again",
  );
  const again = await cluster.vmWithPid("tough");
  expect(again).toMatchObject({ uuid: vm.uuid, attempts: 1, restart: { when: "on-failure", limit: 1 } });
  killIfThere(again.pid, "SIGKILL");
  await eventually(async () => (await cluster.vm("tough")).observed === "failed", 90_000, "it failed for good");
  expect(await cluster.vm("tough")).toMatchObject({
    generation: 2,
    desired: "running",
    exit: { how: "signal", signal: "SIGKILL" },
  });
  await cluster.any.json(["vm", "delete", "tough", "--wait"]);
});

test("a VM that cannot start fails with the reason", async () => {
  const outcome = await cluster.any.cli([
    "vm",
    "create",
    "odd",
    "--driver",
    "process",
    "--image",
    "no-such-image",
    "--wait",
  ]);
  expectRefusal(outcome, 1, "DRIVER_FAILED", /no image no-such-image/);
  expect(await cluster.vm("odd")).toMatchObject({ observed: "failed", desired: "running" });
  await cluster.any.json(["vm", "delete", "odd", "--wait"]);
});

test("if the daemon is killed during the start of a VM, the VM runs exactly once afterwards", async () => {
  for (const moment of ["asked", "launched", "spawned"] as const) {
    const owner = (await cluster.followers())[0]!;
    const name = `torn-${moment}`;
    const { vm } = await create(name, "--node", owner.name);
    const reached = {
      asked: () => true,
      launched: () => done("LaunchVm", vm.uuid) > 0,
      spawned: () => guestsIn(run.directory, vm.uuid).length > 0,
    };
    await eventually(reached[moment], 90_000, `the start of ${name} is ${moment}`);
    await owner.kill9();
    await owner.start();
    // If it ran before the kill, it counts as running until its owner has found it; only then its process is known.
    const running = async (): Promise<number | null> => {
      const { observed, pid } = await cluster.vm(name);
      return observed === "running" ? pid : null;
    };
    const pid = await eventually(running, 90_000, `${name} runs`);
    expect(guestsIn(run.directory, vm.uuid).map((guest) => guest.pid)).toEqual([pid]);
    await cluster.any.json(["vm", "delete", name, "--wait"]);
  }
});
