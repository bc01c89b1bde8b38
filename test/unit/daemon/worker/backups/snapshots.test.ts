/** Snapshots of one VM are taken one after the other (row D6). */

import { randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { VmRecord } from "../../../../../src/core/state-machine/model/records.ts";
import type { DaemonConfig } from "../../../../../src/daemon/host/config.ts";
import { openRunDirectories } from "../../../../../src/daemon/host/run-directories.ts";
import { PointInTimeViews } from "../../../../../src/daemon/worker/backups/point-in-time-views.ts";
import { Snapshots } from "../../../../../src/daemon/worker/backups/snapshots.ts";
import { startedWorker } from "../job-worker.ts";
import { sampleBytes } from "../../../../seeds.ts";

test("of two snapshots at the same time, one is refused and the other is complete", async () => {
  const root = mkdtempSync(join(tmpdir(), "blixard-snapshots-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const runs = openRunDirectories({ dataDir: root } as DaemonConfig);
  const { vms } = await startedWorker({ runs });
  const snapshots = new Snapshots({ self: "n1", runs } as never, vms, new PointInTimeViews({ self: "n1", runs }, vms));
  const vm = { uuid: randomUUID(), spec: { name: "db", driver: "qemu", diskMib: 3 } } as unknown as VmRecord;
  const { path } = runs.of(vm.uuid);
  const content = sampleBytes(3 * 1024 * 1024);
  mkdirSync(path, { recursive: true });
  writeFileSync(join(path, "disk.raw"), content);
  const create = (): Promise<unknown> => snapshots.create(vm, "one", () => undefined, { user: "alice" });
  const [first, second] = await Promise.allSettled([create(), create()]);
  expect(first.status).toBe("fulfilled");
  expect(second).toMatchObject({ reason: { code: "CONFLICT", message: expect.stringContaining("snapshot by alice") } });
  expect(readFileSync(join(path, "snapshots/one.raw")).equals(content)).toBe(true);
  await expect(create()).rejects.toThrow("there is a snapshot one already");
});

test("the snapshot of a running VM ends when its machine shuts down, and leaves no file", async () => {
  const root = mkdtempSync(join(tmpdir(), "blixard-snapshots-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const runs = openRunDirectories({ dataDir: root } as DaemonConfig);
  let opened = 0;
  const read = async (): Promise<Buffer> => (executor.handle({ kind: "leaving" }), sampleBytes(2 ** 20));
  const openView = async () => (opened++, { bytes: 3 * 2 ** 20, read, release: async () => void opened-- });
  const uuid = randomUUID();
  const { vms, executor } = await startedWorker({ runs }, { uuid, handle: { openView } });
  const views = new PointInTimeViews({ self: "n1", runs }, vms);
  const snapshots = new Snapshots({ self: "n1", runs } as never, vms, views);
  const vm = { uuid, spec: { name: "db", driver: "qemu", diskMib: 3 } } as unknown as VmRecord;
  mkdirSync(runs.of(vm.uuid).path, { recursive: true });

  for (const name of ["begun", "later"])
    await expect(snapshots.create(vm, name, () => undefined, { user: "" })).rejects.toThrow(
      /the machine of .* shuts down/,
    );
  expect([opened, await snapshots.list(vm.uuid)]).toEqual([0, []]);
});
