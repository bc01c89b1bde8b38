/** The cluster writes backups by a schedule, and a new cluster is restored from them (row D10). */

import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import * as fs from "node:fs";
import { basename, dirname, join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { missingShare, mountShare } from "../support/share.ts";
import { missingS3Server, s3Key, startS3Server } from "../../s3-server.ts";
import { shortLeases, steadyLeader, steadyVms } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { kernelOf } from "../support/kernel-file.ts";
import { expectRefusal, type Json, programFile, succeeded } from "../support/program.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRunWithClusterPerTest } from "../support/run.ts";
import { filesWith, secretsIn } from "../support/secrets.ts";
import type { TestNode } from "../support/test-node.ts";
import { programDirectory } from "../support/program-directory.ts";

const run = useRunWithClusterPerTest();
const waitMs = 240_000;
const fakeTime = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1";
/** A time of the day in UTC that does not come during the test. */
const farOff = ["--at", new Date(Date.now() + 12 * 3_600_000).toISOString().slice(11, 16), "--zone", "UTC"];
afterAll(() => void vi.unstubAllEnvs());

const inGuest = async (node: TestNode, vm: string, command: string): Promise<string> =>
  succeeded(await node.cli(["vm", "exec", vm, "--", "sh", "-c", command])).stdout.trim();
const backupsAt = async (node: TestNode): Promise<readonly Json[]> =>
  (await node.json(["backup", "list", "--consistent"])).backups;

/** Returns lines such as `written db n2`. */
async function eventsAt(node: TestNode, nodes: readonly TestNode[]): Promise<readonly string[]> {
  await backupsAt(node);
  const { stdout } = succeeded(await node.cli(["events", "--kind", "backup", "--json"]));
  const events = stdout
    .trim()
    .split("\n")
    .flatMap((line) => JSON.parse(line).events ?? []);
  const nameOf = (id: string): string => nodes.find((one) => one.id === id)?.name ?? "";
  return events.map(({ what, subject, nodeId }) => `${what} ${subject} ${nameOf(nodeId)}`.trim());
}

/** Stops a VM of the driver `process` with this text on its disk. */
async function stopWith(node: TestNode, vm: string, text: string): Promise<void> {
  await inGuest(node, vm, `printf ${text} | dd of=disk.raw seek=3000000 bs=1 conv=notrunc 2>/dev/null`);
  await node.json(["vm", "stop", vm, "--wait"]);
}
const textOf = (node: TestNode, vm: string): Promise<string> =>
  inGuest(node, vm, "dd if=disk.raw skip=3000000 bs=1 count=8 2>/dev/null");

test(
  "a run to S3 survives its leader, and a new cluster gets everything from the bucket",
  async ({ skip }) => {
    skip(missingS3Server() !== null, missingS3Server() ?? "");
    const server = await startS3Server(run.directory);
    const cluster = await run.cluster(3, steadyLeader);
    const { nodes } = cluster;
    await cluster.work();
    const leader = await cluster.leader();
    const [other, third] = nodes.filter((node) => node !== leader) as [TestNode, TestNode];
    const owners = { a: leader, b: leader, c: other, d: third };
    await Promise.all(
      Object.entries(owners).map(async ([vm, { name }]) => {
        await other.json(["vm", "create", vm, "--driver", "process", "--disk", "4", "--node", name, "--wait"]);
        await stopWith(other, vm, `${vm}recious`);
      }),
    );
    await other.json(["kv", "put", "/colour", "blue"]);
    vi.stubEnv("BLIXARD_S3_ACCESS_KEY", s3Key.accessKey);
    vi.stubEnv("BLIXARD_S3_SECRET_KEY", s3Key.secretKey);
    const target = "s3://backups/site";
    const endpoint = ["--endpoint", server.endpoint];
    await other.json([
      "backup",
      "schedule",
      "nightly",
      "--vms",
      "all",
      "--cluster",
      ...farOff,
      "--to",
      target,
      ...endpoint,
      "--parallel",
      "2",
    ]);
    vi.unstubAllEnvs();

    // While the server is paused, a turn cannot end.
    const running = async () => (await backupsAt(other)).filter(({ state }) => state === "running");
    server.process.kill("SIGSTOP");
    await other.json(["backup", "run", "nightly"]);
    await eventually(async () => (await running()).length === 2, waitMs, "two backups run");
    await leader.kill9();
    await cluster.leader();
    expect(
      (await backupsAt(other))
        .map(({ state }) => state)
        .sort()
        .join(" "),
    ).toMatch(/^(running ){0,2}(waiting ?){3,5}$/);
    server.process.kill("SIGCONT");
    const summary = async () =>
      (await backupsAt(other))
        .map(({ vm, state, problem }) => `${vm} ${problem ?? state}`)
        .sort()
        .join();
    const without = "a missing,b missing,c done,d done,null done";
    await eventually(async () => (await summary()) === without, waitMs, "the others have finished the run");
    expect((await other.cli(["cluster", "health", "--members"])).stderr).toContain(
      `warning: the backup of VM a by schedule nightly is missing: worker ${leader.name} has the disk and does not answer`,
    );
    expect(await (await fetch(`http://${other.address}/metrics`)).text()).toContain(
      'blixard_cluster_backups{state="missing"} 2',
    );

    await leader.start();
    await eventually(async () => (await summary()) === without.replaceAll("missing", "done"), waitMs, "all are done");
    const events = await eventsAt(other, nodes);
    expect(events).toContain(`missing a ${leader.name}`);
    expect(events.filter((line) => /^written \w/.test(line)).sort()).toEqual(
      Object.entries(owners).map(([vm, { name }]) => `written ${vm} ${name}`),
    );
    // The command gets the key from the cluster.
    const { files } = await other.json(["backup", "list", "--files"]);
    expect(files.map(({ vm }: Json) => vm)).toEqual([null, "a", "b", "c", "d"]);
    expect((await other.json(["cluster", "health", "--members"])).warnings).toEqual([]);

    const secrets = { access: Buffer.from(s3Key.accessKey), secret: Buffer.from(s3Key.secretKey) };
    const shown = await Promise.all(
      [["events"], ["export"], ["backup", "list", "--json"]].map((args) => other.cli(args)),
    );
    const texts = [...shown.map((outcome) => succeeded(outcome).stdout), ...nodes.map(({ log }) => log)];
    expect(secretsIn(Buffer.from(texts.join()), secrets)).toEqual([]);
    await Promise.all(nodes.map((node) => node.stop()));
    for (const { traces } of nodes) expect(filesWith(traces, secrets)).toEqual({});

    const environment = { BLIXARD_S3_ACCESS_KEY: s3Key.accessKey, BLIXARD_S3_SECRET_KEY: s3Key.secretKey };
    const from = ["--from", target, ...endpoint];
    const r1 = await cluster.make("r1");
    const flags = ["--data-dir", r1.dataDir, "--id", "r1", "--address", r1.address];
    succeeded(await run.cli(["cluster", "restore", ...from, ...flags], { environment }));
    r1.launchOptions = shortLeases();
    await r1.start();
    await r1.json(["cluster", "wait", "--leader"]);
    expect(await r1.json(["kv", "get", "/colour"])).toMatchObject({ value: "blue" });
    await r1.json(["worker", "register"]);
    const dead = ["worker", "drain", other.name, "--dead", "--assert", "off", "--confirm", other.name];
    await eventually(() => r1.json(dead), waitMs, "the former worker has lost its lease");
    await r1.json(["vm", "delete", "c", "--wait"]);
    // The restored state has the schedule, but a backup in clear has no S3 access key.
    expect((await r1.cli(["vm", "restore", "c", "--at", "latest"])).stderr).toContain("lacks the S3 access key");
    for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
    await r1.json(["vm", "restore", "c", "--at", "latest", "--node", "r1", "--start", "--wait"]);
    expect(await textOf(r1, "c")).toBe("crecious");
    await r1.json(["vm", "stop", "c", "--wait"]);
    // It deletes no file of the former cluster.
    await r1.json([
      "backup",
      "schedule",
      "nightly",
      "--cluster",
      ...farOff,
      "--to",
      target,
      ...endpoint,
      "--keep",
      "1",
    ]);
    await r1.json(["backup", "run", "nightly", "--wait"]);
    expect((await r1.json(["backup", "list", ...from])).files).toHaveLength(6);

    const fresh = (await run.cluster(1, steadyVms)).any;
    await fresh.json(["worker", "register"]);
    for (const vm of Object.keys(owners)) {
      await fresh.json(["vm", "restore", vm, ...from, "--start", "--wait"]);
      expect(await textOf(fresh, vm)).toBe(`${vm}recious`);
      await fresh.json(["vm", "stop", vm, "--wait"]);
    }
    await server.stop();
  },
  3 * waitMs,
);

test(
  "missed runs are made up for once, yesterday's backup is found, and a share that is gone is noticed",
  async ({ skip }) => {
    const missing = missingShare() ?? (fs.existsSync(fakeTime) ? null : "libfaketime is not installed");
    skip(missing !== null, missing ?? "");
    const share = await mountShare(run.directory);
    // The link stands for the mount point.
    const mount = join(run.directory, "mount");
    fs.symlinkSync(share.mounted, mount);
    const environment = { LD_PRELOAD: fakeTime, FAKETIME: "-3d", FAKETIME_DONT_FAKE_MONOTONIC: "1" };
    const node = (await run.cluster(1, { ...steadyVms, environment })).any;
    await node.json(["worker", "register"]);
    await node.json(["vm", "create", "db", "--driver", "process", "--disk", "4", "--wait"]);
    await stopWith(node, "db", "previous");
    await node.json(["backup", "schedule", "nightly", "--vms", "all", ...farOff, "--to", mount, "--keep", "7d,4w,12m"]);
    await node.json(["backup", "run", "nightly", "--wait"]);
    await node.json(["vm", "start", "db", "--wait"]);
    await stopWith(node, "db", "mistaken");

    node.launchOptions = steadyVms;
    await node.restart();
    const isRecent = async () => (await backupsAt(node))[0].lastGood.takenMs > Date.now() - 3_600_000;
    await eventually(isRecent, waitMs, "the run is made up for");
    await node.json(["vm", "restore", "db", "--at", "yesterday", "--name", "db-yesterday", "--start", "--wait"]);
    expect(await textOf(node, "db-yesterday")).toBe("previous");
    await node.json(["vm", "delete", "db-yesterday", "--wait"]);
    expectRefusal(
      await node.cli(["vm", "restore", "db", "--at", "2001-01-01"]),
      3,
      "NOT_FOUND",
      /no backup of VM db from/,
    );

    fs.rmSync(mount);
    share.stop();
    fs.mkdirSync(mount);
    const { status, stderr } = await node.cli(["backup", "run", "nightly", "--wait"]);
    expect([status, stderr]).toEqual([1, expect.stringContaining("its share is not mounted")]);
    expect([fs.readdirSync(mount), fs.readdirSync(join(share.served, "nightly")).length]).toEqual([[], 2]);
    expect((await node.json(["cluster", "health", "--members"])).warnings).toEqual([
      expect.stringContaining("has failed"),
    ]);
    expect(await (await fetch(`http://${node.address}/metrics`)).text()).toContain(
      'blixard_cluster_backups{state="failed"} 1',
    );
    expect(await eventsAt(node, [node])).toEqual([
      "scheduled nightly",
      "run-begun nightly",
      "written db n1",
      "missing nightly",
      "run-begun nightly",
      "written db n1",
      "run-begun nightly",
      "failed db n1",
    ]);
  },
  2 * waitMs,
);

test(
  "vanished backups open an incident, but neither a changed target nor pruning does",
  async () => {
    const node = (await run.cluster(1, steadyVms)).any;
    await node.json(["worker", "register"]);
    await node.json(["notify", "add", "chat", "--webhook", "http://127.0.0.1:1/"]);
    const schedule = (to: string) => {
      fs.mkdirSync(to);
      return node.json(["backup", "schedule", "nightly", "--cluster", ...farOff, "--to", to, "--local", "--keep", "1"]);
    };
    const night = () => node.cli(["backup", "run", "nightly", "--wait"]);
    const incidents = async (): Promise<readonly Json[]> => (await node.json(["notify", "list"])).incidents;
    const folder = join(run.directory, "second-target", "nightly");
    await schedule(join(run.directory, "first-target"));
    succeeded(await night());
    await schedule(dirname(folder));
    succeeded(await night());
    succeeded(await night());
    await node.json(["backup", "prune", "nightly", "--yes"]);
    succeeded(await night());
    expect(await incidents()).toEqual([]);

    for (const name of fs.readdirSync(folder)) fs.rmSync(join(folder, name));
    expect(await night()).toMatchObject({ status: 1, stderr: expect.stringContaining("vanished from the target") });
    expect(fs.readdirSync(folder)).toEqual([basename((await backupsAt(node))[0].lastGood.file)]);
    expect((await node.json(["cluster", "health", "--members"])).warnings).toContainEqual(
      expect.stringContaining("vanished from the target"),
    );
    const incident = await eventually(async () => (await incidents())[0], waitMs, "an incident begins");
    expect(JSON.stringify(incident)).toMatch(/backup-failed.*vanished from the target/);
    succeeded(await night());
  },
  2 * waitMs,
);

test(
  "a running guest is backed up with its image, and `backup test` boots its copy without network",
  async ({ skip }) => {
    skip(missingForQemu() !== null, missingForQemu() ?? "");
    // A script in place of QEMU records its arguments.
    const bin = programDirectory(run.directory);
    const starts = join(run.directory, "starts");
    const path = process.env["PATH"];
    fs.writeFileSync(starts, "");
    fs.chmodSync(starts, 0o666);
    const script = `#!/bin/sh\necho "$*" >>'${starts}'\nPATH='${path}' exec qemu-system-x86_64 "$@"\n`;
    fs.writeFileSync(join(bin, "qemu-system-x86_64"), script, { mode: 0o755 });
    const startsOf = (vm: string) =>
      fs
        .readFileSync(starts, "utf8")
        .split("\n")
        .filter((line) => line.includes(vm));
    const node = (await run.cluster(1, { ...steadyVms, environment: { PATH: `${bin}:${path}` } })).any;
    await node.json(["worker", "register"]);
    const target = join(run.directory, "target");
    fs.mkdirSync(target);
    const kernel = join(run.directory, "kernel");
    const initrd = join(run.directory, "initrd");
    fs.writeFileSync(initrd, "an initrd");
    fs.writeFileSync(kernel, kernelOf(randomBytes(1_500_000)));
    const { digest } = await node.json(["image", "import", kernel, initrd, "--name", "noise"]);
    await node.json(["vm", "create", "broken", "--image", "noise", "--boot-deadline", "3s", "--no-start"]);
    const { vm } = await node.json(["vm", "create", "db", "--disk", "8", "--wait"]);
    await inGuest(node, "db", "printf precious | dd of=/dev/vda conv=fsync 2>/dev/null");
    await node.json(["backup", "schedule", "nightly", "--vms", "all", ...farOff, "--to", target, "--local"]);
    await node.json(["backup", "run", "nightly", "--wait"]);
    const { backups } = await node.json(["backup", "run", "nightly", "--wait"]);
    expect(Math.max(...backups.map(({ lastGood }: Json) => lastGood.bytes))).toBeLessThan(5_000);

    const { copy } = await node.json(["backup", "test", "db"]);
    expect(startsOf(vm.uuid)).toEqual([expect.stringContaining("-netdev")]);
    expect(startsOf(copy)).toEqual([expect.not.stringMatching(/-netdev|virtio-net/)]);
    const interrupted = spawn(programFile, ["backup", "test", "db", "--addr", node.address], { stdio: "ignore" });
    const ended = once(interrupted, "exit");
    await eventually(() => startsOf("backup-test-").length === 2, waitMs, "the second copy starts");
    interrupted.kill("SIGINT");
    await ended;
    const failed = await node.cli(["backup", "test", "broken"]);
    expect([failed.status === 0, failed.stderr]).toEqual([false, expect.stringMatching(/the test of .* has failed/)]);
    expect((await node.json(["vm", "list"])).vms).toMatchObject([
      { name: "broken" },
      { name: "db", observed: "running", generation: vm.generation },
    ]);

    await node.json(["backup", "remove", "nightly"]);
    await node.json(["vm", "delete", "db", "broken", "--wait"]);
    await node.json(["image", "remove", "noise"]);
    await node.json(["vm", "restore", "broken", "--from", target]);
    expect(await node.json(["image", "inspect", "noise"])).toMatchObject({ digest });
    await node.json(["vm", "restore", "db", "--from", target]);
    await node.json(["vm", "set", "db", "--offline"]);
    await node.json(["vm", "start", "db", "--wait"]);
    expect(await inGuest(node, "db", "head -c 8 /dev/vda; echo; ls /sys/class/net")).toBe("precious\nlo");
    await node.json(["vm", "delete", "db", "--wait"]);
  },
  2 * waitMs,
);
