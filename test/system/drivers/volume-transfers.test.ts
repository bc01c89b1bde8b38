/**
 * A disk on its way between two workers, whose target is full or gets damaged data (row D3). In the end the VM has all
 * its data, or the reason says where its disk is and what to do. The workers, the files and the log are the real code;
 * only the network between the workers is replaced.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { pendingMigrations } from "../../../src/core/state-machine/decisions/migrations/migration.ts";
import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import { volumeLevel } from "../../../src/core/state-machine/model/level.ts";
import type { VmRecord } from "../../../src/core/state-machine/model/records.ts";
import { getVm } from "../../../src/core/state-machine/state/query.ts";
import { textOf } from "../../../src/core/state-machine/texts/wording.ts";
import type { DaemonConfig } from "../../../src/daemon/host/config.ts";
import type { DataRoutes, DialNode } from "../../../src/daemon/host/connections.ts";
import { makeLog } from "../../../src/daemon/host/log.ts";
import { openRunDirectories, type RunDirectories } from "../../../src/daemon/host/run-directories.ts";
import { VolumeTransfers } from "../../../src/daemon/worker/transfers/volume-transfers.ts";
import { volumePath } from "../../../src/drivers/run-directory.ts";
import { jobWorker } from "../../unit/daemon/worker/job-worker.ts";
import type { VmDiskPiece, VmDiskRequest } from "../../../src/transport/messages.generated.ts";
import type { Init } from "../../../src/transport/wire.ts";
import { create, name } from "../../unit/core/state-machine/state-log.ts";
import { Scenario } from "../../unit/core/worker/vms/scenario.ts";
import { allWithRecords } from "../../conformance/vm/disk-records.ts";

const mib = 1024 * 1024;
const db = name("db");
const uuid = randomUUID();

let root: string;
let run: Scenario;
/** Changes a piece of the disk on its way. */
let change: (piece: Init<VmDiskPiece>) => Init<VmDiskPiece>;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "blixard-disk-moves-"));
  change = (piece) => piece;
  run = new Scenario("n2", volumeLevel);
  run.deferred.add("copy-volume");
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const runsOf = (node: string): RunDirectories =>
  allWithRecords(openRunDirectories({ dataDir: join(root, node) } as DaemonConfig));
const diskOn = (node: string): string => volumePath(runsOf(node).of(uuid));
const vm = (): VmRecord => getVm(run.log.state, db)!;
const vmReport = (observed: "running" | "stopped"): Command => ({
  kind: "vm-report",
  name: db,
  uuid,
  node: "n1",
  generation: vm().generation,
  observed,
  failure: null,
  exit: observed === "stopped" ? { how: "host-stop", code: 0, signal: null } : null,
});

function transfersOf(self: string, dialNode: DialNode): VolumeTransfers {
  const log = makeLog(self, "error", () => undefined);
  const dataNetwork = { dial: async (node, timeoutMs) => dialNode(node, timeoutMs) } as DataRoutes;
  const options = { self, runs: runsOf(self), state: () => run.log.state, dataNetwork, log };
  const { vms, executor } = jobWorker(options);
  executor.start([]);
  return new VolumeTransfers(options, vms);
}

/** Worker n2, whose connection to n1 changes what it carries. */
function target(): VolumeTransfers {
  const source = transfersOf("n1", () => null);
  async function* readDisk(request: VmDiskRequest): AsyncGenerator<Init<VmDiskPiece>> {
    for await (const piece of source.serve(request)) yield change(piece);
  }
  return transfersOf("n2", () => ({ vm: { readDisk }, close: () => undefined }) as never);
}

/** The VM ran on n1 with this disk, and has ended for its move to n2. */
function beginMove(disk: Buffer): void {
  mkdirSync(dirname(diskOn("n1")), { recursive: true });
  writeFileSync(diskOn("n1"), disk);
  run.log.accept(create("db", { node: "n1", diskMib: disk.length / mib, uuid }));
  run.log.accept({ kind: "volume-made", name: db, uuid, node: "n1", made: true });
  run.log.accept(vmReport("running"));
  run.ask({ kind: "vm-migrate", name: db, to: "n2" });
  expect(run.ask(vmReport("stopped"))).toEqual(["copy-volume"]);
}

/** Copies the disk until the target reports a result. `onFailure` is called after each attempt that was interrupted. */
async function finishMove(onFailure = (): void => undefined): Promise<void> {
  const disks = target();
  const { sinceIndex: move } = vm().migration!;
  const request = { kind: "copy-volume", isInSync: false, from: "n1", name: db, uuid, move } as const;
  for (let attempt = 0; vm().migration?.disk?.state === "copying"; attempt += 1) {
    expect(attempt).toBeLessThan(5);
    const received = await disks.fetch(request, new AbortController().signal);
    run.succeed("copy-volume", received);
    if (received.kind === "interrupted") onFailure();
    run.pass(31_000);
  }
  for (const command of pendingMigrations(run.log.state)) run.log.accept(command);
}

test("a chunk that is damaged in transit is sent again, and the VM runs at the target with all its data", async () => {
  const disk = randomBytes(3 * mib);
  beginMove(disk);
  change = (piece) => (piece.place === 1 ? { ...piece, data: Buffer.alloc(mib) } : piece);
  await finishMove(() => (change = (piece) => piece));
  expect(vm()).toMatchObject({ owner: "n2", desired: "running", disk: "made" });
  expect(readFileSync(diskOn("n2")).equals(disk)).toBe(true);
});

test("if every attempt damages the disk, the VM starts on its former worker, and the reason says what to check", async () => {
  const disk = randomBytes(3 * mib);
  beginMove(disk);
  change = (piece) => (piece.place === 1 ? { ...piece, data: Buffer.alloc(mib) } : piece);
  await finishMove();
  expect(vm()).toMatchObject({ owner: "n1", desired: "running", disk: "made" });
  expect(textOf(vm().failure ?? "", volumeLevel)).toBe(
    "it was to move to worker n2 and stays where its disk is: the disk arrived damaged at 1 MiB. " +
      "The disk itself is unchanged. Check the memory, the disk and the network of both workers.",
  );
  expect(readFileSync(diskOn("n1")).equals(disk)).toBe(true);
  expect(existsSync(diskOn("n2"))).toBe(false);
});

/** Mounts a file system of `size` as the data directory of n2. */
function mountSmall(size: string): boolean {
  mkdirSync(join(root, "n2"));
  return spawnSync("mount", ["-t", "tmpfs", "-o", `size=${size}`, "tmpfs", join(root, "n2")]).status === 0;
}

describe("a target without room", () => {
  afterEach(() => void spawnSync("umount", ["-l", join(root, "n2")]));

  // At first there is room for the log, so that the copy begins and the file system gets full.
  test.for(["32m", "70m"])("%s: it keeps no data, and the VM starts on its former worker", async (size, { skip }) => {
    skip(!mountSmall(size), "only root may mount a tmpfs");
    const disk = randomBytes(80 * mib);
    beginMove(disk);
    await finishMove();
    expect(vm()).toMatchObject({ owner: "n1", desired: "running", disk: "made" });
    expect(textOf(vm().failure ?? "", volumeLevel)).toBe(
      `it was to move to worker n2 and stays where its disk is: its disk does not fit into ${join(root, "n2", "vms")}. ` +
        "Free up space there, or move the VM to another worker.",
    );
    expect(readFileSync(diskOn("n1")).equals(disk)).toBe(true);
    expect(execFileSync("find", [join(root, "n2"), "-type", "f"]).toString()).toBe("");
  });
});
