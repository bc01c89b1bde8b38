/** Every command refuses a disk image that it gets by mistake, a device without an end, and a torn file (row O3). */

import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { bootDisk } from "../support/boot-disk.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { diskOf } from "../support/marked-disk.ts";
import { blixard, expectRefusal, type Outcome, programFile } from "../support/program.ts";
import { useRun } from "../support/run.ts";

const run = useRun();
let cluster: Cluster;
const path = (name: string): string => join(run.directory, name);

beforeAll(async () => {
  cluster = await run.cluster(1, steadyLeader);
  await cluster.work("--cpus", "2", "--memory", "512", "--disk", "512");
  writeFileSync(path("disk.raw"), bootDisk("!"));
  truncateSync(path("disk.raw"), 5 * 2 ** 30);
  writeFileSync(path("torn"), `# settings\n${"\0".repeat(4_096)}`);
  writeFileSync(path("secrets.yaml"), "vms:\n  db:\n    secrets: {user-data: file:disk.raw}\n");
});

const textReaders = [
  "apply FILE --dry-run",
  ...["ssh-key", "password-file", "user-data", "meta-data", "network-config"].map((it) => `vm create db --${it} FILE`),
  "notify add ops --mail ops@example.org --from a@example.org --smtp smtp://localhost:25 --smtp-user a --password-file FILE",
  "cluster web --oidc-issuer https://localhost --oidc-client a --oidc-role a=admin --oidc-secret-file FILE",
  "simulate --scenario FILE",
  "verify --history FILE",
];
const otherReaders = [
  "node start --config FILE --data-dir NEW",
  "kv batch FILE",
  "vm backup db NEW --key-file FILE",
  "cluster restore FILE --data-dir NEW --id n9 --address 127.0.0.1:1",
  "vm restore FILE",
  "verify FILE",
  "trace show FILE",
  "trace check-export FILE",
];

function give(line: string, file: string): Promise<Outcome> {
  const words = line.split(" ").map((word) => ({ FILE: file, NEW: path("new") })[word] ?? word);
  // Reading the whole file would exceed this limit on memory.
  const under = ["bash", "-c", 'ulimit -c 0 -d 2000000 && exec "$@"', "limited"];
  return blixard(words, { under, environment: { BLIXARD_ADDR: cluster.any.address } });
}

function expectPlainRefusal({ status, stderr, stdout }: Outcome, file: string): void {
  expect(status, stderr).toBeGreaterThan(0);
  expect(stderr + stdout).toContain(file);
  expect(stderr).not.toMatch(/bug of blixard|\n +at |heap/);
  expect(stderr.length).toBeLessThan(1_000);
}

test.for([...textReaders, ...otherReaders])("a disk image: %s", async (line) => {
  expectPlainRefusal(await give(line, path("disk.raw")), path("disk.raw"));
});

test("a recovery key of `apply` may be larger than a secret that is sent", async () => {
  writeFileSync(
    path("key.yaml"),
    "schedules:\n  nightly:\n    vms: all\n    at: 02:00\n    to: /backups\n    secrets: {recovery-key: file:disk.raw}\n",
  );
  expectRefusal(await give("apply FILE --dry-run", path("key.yaml")), 2, "INVALID_ARGUMENT", /more than 16 MiB/);
});

test("a disk image as a secret of `apply`", async () => {
  expectRefusal(await give("apply FILE --dry-run", path("secrets.yaml")), 2, "INVALID_ARGUMENT", /more than 1 MiB/);
});

test.for([
  ["apply FILE --dry-run", 16],
  ["vm create db --user-data FILE", 1],
] as const)("no end, and a torn end: %s", async ([line, mib]) => {
  expectRefusal(await give(line, "/dev/zero"), 2, "INVALID_ARGUMENT", new RegExp(`more than ${mib} MiB`));
  expectRefusal(await give(line, path("torn")), 2, "INVALID_ARGUMENT", /is not UTF-8 text: .* or damaged/);
});

test("a target that limits the size of files is named, and keeps no part of the backup", async () => {
  const { vm } = await cluster.any.json("vm create small --driver process --disk 4 --wait".split(" "));
  await cluster.any.json(["vm", "stop", "small", "--wait"]);
  writeFileSync(diskOf(cluster.any, vm.uuid), randomBytes(3 * 2 ** 20), { flag: "r+" });
  mkdirSync(path("target"));
  const under = ["bash", "-c", 'ulimit -f 1000 && exec "$@"', "limited"];
  const outcome = await blixard(["vm", "backup", "small", path("target/db"), "--addr", cluster.any.address], { under });
  expectRefusal(outcome, 1, "FAILED", /target\/db is larger than its file system/);
  expect(readdirSync(path("target"))).toEqual([]);
});

test("`backup remove` asks at a terminal before the cluster forgets a key", async () => {
  await cluster.any.json([
    "backup",
    "schedule",
    "nightly",
    "--vms",
    "all",
    "--at",
    "02:00",
    "--to",
    path("backups"),
    "--local",
    "--encrypt",
  ]);
  const command = `${process.execPath} ${programFile} backup remove nightly --addr ${cluster.any.address}; true`;
  const answer = (input: string): string =>
    execFileSync("script", ["-qec", command, "/dev/null"], { input }).toString();
  expect(answer("yes\n")).toMatch(/forgets the key .* Type nightly.*Nothing was changed/s);
  expect(answer("nightly\n")).toContain("schedule nightly removed");
});
