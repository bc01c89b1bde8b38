/** A disk that a client sends becomes that of the VM, and is deleted only if there is no such VM (row D5). */

import { randomUUID } from "node:crypto";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { UserError } from "../../../../../src/base/errors.ts";
import type { DaemonConfig } from "../../../../../src/daemon/host/config.ts";
import type { VmRecord } from "../../../../../src/core/state-machine/model/records.ts";
import { openRunDirectories } from "../../../../../src/daemon/host/run-directories.ts";
import { PointInTimeViews } from "../../../../../src/daemon/worker/backups/point-in-time-views.ts";
import { IncomingVolumes } from "../../../../../src/daemon/worker/backups/incoming-volumes.ts";
import { startedWorker } from "../job-worker.ts";

const mebibyte = 2 ** 20;
const source = randomUUID();

/** A VM whose disk of 5 MiB is read until the test fails the read of its fourth chunk. */
const running = {
  released: 0,
  reads: 0,
  failRead: (): void => undefined,
  async openView() {
    return {
      bytes: 5 * mebibyte,
      read: (chunkIndex: number): Promise<Buffer> => {
        running.reads = chunkIndex + 1;
        if (chunkIndex < 3) return Promise.resolve(Buffer.alloc(mebibyte, chunkIndex + 1));
        return new Promise((_, reject) => (running.failRead = () => reject(new Error("EIO: i/o error, read"))));
      },
      check: () => Promise.resolve(),
      release: async () => void (running.released += 1),
    };
  },
};

async function worker() {
  const root = mkdtempSync(join(tmpdir(), "blixard-incoming-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const given = {
    self: "n1",
    runs: openRunDirectories({ dataDir: root } as DaemonConfig),
    dataNetwork: { dial: async () => null },
  };
  const { vms, options } = await startedWorker(given, { uuid: source, handle: running });
  const views = new PointInTimeViews(options, vms);
  const disks = new IncomingVolumes(options, views);
  return { held: views, disks, uuid: randomUUID(), vms: () => readdirSync(join(root, "vms")) };
}

/** Begins to receive an empty disk of 5 MiB. `vms` lists the run directories. */
async function receiving() {
  const { disks, uuid, vms } = await worker();
  const wanted = { uuid, bytes: 5 * mebibyte, dataBytes: 0, like: "", likeNodeId: "", copies: false };
  const stream = disks.receive(wanted, new AbortController().signal);
  await stream.next();
  onTestFinished(async () => void (await stream.return(undefined)));
  return { disks, uuid, stream, vms };
}

test("a disk that is larger than the specification of its VM is refused", async () => {
  const { disks, uuid, stream, vms } = await receiving();
  let created = 0;
  const create = async (): Promise<number> => ++created;
  const exists = async (): Promise<boolean> => created > 0;
  const wrong = disks.completeFor(uuid, { chunks: 0, diskMib: 4 }, create, exists);
  await expect(wrong).rejects.toThrow("the disk has 5 MiB, the specification of the VM 4 MiB");
  expect(await disks.completeFor(uuid, { chunks: 0, diskMib: 5 }, create, exists)).toBe(1);
  await stream.return(undefined);
  expect(vms()).toEqual([uuid]);
});

test("a refused request deletes the disk, but not if an earlier request has created the VM", async () => {
  const { disks, uuid, vms } = await receiving();
  const size = { chunks: 0, diskMib: 5 };
  const refuse = (): Promise<void> => Promise.reject(new UserError("ALREADY_EXISTS", "there is a VM db"));
  await expect(disks.completeFor(uuid, size, refuse, async () => true)).rejects.toThrow("there is a VM db");
  expect(vms()).toEqual([uuid]);
  await expect(disks.completeFor(uuid, size, refuse, async () => false)).rejects.toThrow("there is a VM db");
  expect(vms()).toEqual([]);
});

test("a worker reports how much of a held disk it has copied; when that fails, it leaves no file", async () => {
  const { held, disks, uuid, vms } = await worker();
  const end = new AbortController();
  const spec = { name: "db", driver: "qemu", diskMib: 5 };
  const opening = held.openView({ spec, uuid: source, disk: "made" } as unknown as VmRecord, {
    user: "",
    signal: end.signal,
  });
  const like = (await opening.next()).value?.id ?? "";
  const awaited = { uuid, bytes: 5 * mebibyte, dataBytes: 0, like, likeNodeId: "n1", copies: true };
  const copying = disks.receive(awaited, end.signal);
  await expect.poll(async () => (await copying.next()).value).toEqual({ copied: 3 * mebibyte });
  expect(vms()).toEqual([`${uuid}.incoming`]);
  // The user interrupts the command, which ends both streams. The disk is released after the last read.
  end.abort();
  const released = opening.return(undefined);
  expect(running.released).toBe(0);
  running.failRead();
  await expect(copying.next()).rejects.toMatchObject({
    message: "the disk cannot be read at 3 MiB: EIO: i/o error, read",
    place: { node: "n1", next: expect.stringContaining("It stays on its worker") },
  });
  await released;
  expect([running.released, vms()]).toEqual([1, []]);
});
