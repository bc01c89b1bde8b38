/** What may happen to the directory of a VM at the same time. */

import { randomUUID } from "node:crypto";
import { expect, test } from "vitest";
import type { VmSpec } from "../../../../src/machine/model/records.ts";
import type { ExecutorOptions } from "../../../../src/node/worker/executor-options.ts";
import { LocalVms } from "../../../../src/node/worker/local-vms.ts";
import { openRunDirectories } from "../../../../src/node/host/concrete.ts";

test.each(["remove-directory", "delete-copy"] as const)("%s waits until the disk was restored", async (kind) => {
  const done: string[] = [];
  const driver = { remove: async () => void done.push("deleted") };
  const runs = openRunDirectories({ dataDir: "/nonexistent" });
  const options = { drivers: new Map([["qemu", driver]]), runs };
  const vms = new LocalVms(options as unknown as ExecutorOptions, () => undefined);
  const uuid = randomUUID();
  let finish!: () => void;
  const copied = new Promise<void>((resolve) => (finish = resolve));
  const restored = vms.whileStopped(uuid, () => copied.then(() => void done.push("restored")));
  const deleted = vms.perform({ kind, uuid, spec: { driver: "qemu" } as VmSpec });
  await new Promise(setImmediate);
  expect(done).toEqual([]);
  finish();
  await Promise.all([restored, deleted]);
  expect(done).toEqual(["restored", "deleted"]);
  expect(vms.isInUse(uuid)).toBe(false);
});
