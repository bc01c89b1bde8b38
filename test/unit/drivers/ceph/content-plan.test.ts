import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { VmSpec } from "../../../../src/core/state-machine/model/records.ts";
import { lackingDisks } from "../../../../src/core/state-machine/model/disks/snapshot-layout.ts";
import { disksOf, rangesOf, withNvramBehind } from "../../../../src/core/state-machine/model/disks/volume-layout.ts";
import { Chance } from "../../../../src/sim/world/chance.ts";
import { segmentsOf } from "../../../../src/drivers/ceph/content-plan.ts";
import type { VolumeStore } from "../../../../src/drivers/disks/volumes/volume-store.ts";
import { newFileVolume } from "../../../conformance/vm/volume-contract.ts";
import * as steps from "../../../conformance/vm/volume-steps.ts";

function changed(chance: Chance, spec: VmSpec, names: string[]): VmSpec {
  const { name, port, diskMib } = chance.pick(disksOf(spec));
  const choice = chance.below(7);
  if (choice < 2) return steps.withDisk(spec, names.pop()!, 1);
  if (choice === 2 && port > 0) return steps.withoutDisk(spec, name);
  if (choice === 3 && spec.nvram === undefined) return withNvramBehind(spec);
  return steps.withLarger(spec, name, diskMib + 1);
}

/** Marks the first and the last MiB of each range. */
async function use(store: VolumeStore, spec: VmSpec, text: string): Promise<void> {
  await store.fit(spec);
  for (const { offsetMib, diskMib } of rangesOf(spec))
    for (const chunkIndex of new Set([offsetMib, offsetMib + diskMib - 1]))
      await store.write(chunkIndex * steps.mebibyte, Buffer.from(`${text}${chunkIndex}\0`));
}

test.for([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
  "a rollback in place has the result of one of a file (seed %d)",
  async (seed) => {
    const scratch = mkdtempSync(join(tmpdir(), "blixard-plan-"));
    onTestFinished(() => rmSync(scratch, { recursive: true }));
    const chance = new Chance(seed);
    const names = [..."abcdefgh"];
    const change = (spec: VmSpec): VmSpec => changed(chance, spec, names);
    const store = await newFileVolume(scratch);
    const first = change(change(steps.withDisk(steps.sized(1), "data", 1)));
    await use(store, first, "old");
    // The snapshot may be of a volume that still waits for this change.
    const saved = change(first);
    if (chance.happens(0.5)) await store.fit(saved);
    await steps.takeSnapshot(store, "early", saved);
    const later = change(change(change(saved)));
    const present = lackingDisks(later, saved).reduce<VmSpec>(
      (spec, disk) => steps.withDisk(spec, disk.name, disk.diskMib),
      later,
    );
    await use(store, present, "new");

    const [{ bytes } = { bytes: 0 }] = await store.listSnapshots();
    const snapshot = await steps.markersIn(store.openSnapshotView("early"));
    const planned: Record<number, string | undefined> = { ...(await steps.markersOf(store)) };
    for (const { offsetMib, diskMib, fromMib } of segmentsOf(present, saved, bytes / steps.mebibyte))
      for (let mib = 0; mib < diskMib; mib += 1)
        planned[offsetMib + mib] = fromMib === null ? undefined : snapshot[fromMib + mib];

    await store.rollBack(steps.rollbackTo("early", present, { saved }));
    await store.fit(present);
    expect(planned).toEqual(await steps.markersOf(store));
  },
);
