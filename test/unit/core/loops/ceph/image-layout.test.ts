/** The image knows where its disks are (row D7). */

import { describe, expect, test } from "vitest";
import { diskChangeRefusal } from "../../../../../src/core/state-machine/decisions/ceph/image-disks.ts";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { continuesLayout } from "../../../../../src/core/state-machine/model/disks/layout-lineage.ts";
import type { VmSpec } from "../../../../../src/core/state-machine/model/records.ts";
import { layoutOf } from "../../../../../src/core/state-machine/model/disks/snapshot-layout.ts";
import { disksOf, withNvramBehind } from "../../../../../src/core/state-machine/model/disks/volume-layout.ts";
import { keepLayout } from "../../../../../src/core/loops/ceph/image-layout.ts";
import { layoutIn, layoutKeys } from "../../../../../src/core/loops/ceph/image-notes.ts";
import { surveyImage } from "../../../../../src/core/loops/ceph/image-survey.ts";
import { Chance } from "../../../../../src/sim/world/chance.ts";
import { mebibyte, sized, withDisk, withLarger, withoutDisk } from "../../../../conformance/vm/volume-steps.ts";
import { big, createDb, db, CephCluster } from "../../state-machine/decisions/ceph-cluster.ts";
import { StateLog } from "../../state-machine/state-log.ts";
import { atEachStep, CephBench } from "./ceph-bench.ts";

/** The log has `first`. */
const first = sized(60);
const second = withDisk(first, "data", 8);
const third = withLarger(second, "root", 64);

class LayoutBench extends CephBench {
  keep(layout: VmSpec) {
    return this.begin(this.daemon(), (site) => keepLayout(site, layout));
  }

  use(layout: VmSpec): void {
    this.keep(layout).finish();
    this.image.bytes = layout.diskMib * mebibyte;
  }

  survey() {
    return this.begin(this.daemon(), surveyImage).finish();
  }
}

test("the image has the former layout or the new one after a kill, and the new one after a late note", () => {
  atEachStep((count) => {
    const bench = new LayoutBench();
    bench.use(first);
    const stopped = bench.keep(second).steps(count);
    const { isOver } = stopped;
    expect(isOver ? [second] : [first, second]).toContainEqual(layoutIn(bench.image.notes));
    const last = withoutDisk(third, "data");
    for (const layout of [third, last]) bench.use(layout);
    expect(layoutKeys(bench.image.notes)).toHaveLength(1);
    stopped.steps(Infinity);
    expect(layoutIn(bench.image.notes)).toEqual(last);
    return isOver;
  });
});

test("an older log gets the disks of the image, which is not used with others", () => {
  const bench = new LayoutBench();
  bench.use(third);
  expect(bench.survey().disks?.layout).toEqual(third);
  for (const other of [first, second, withLarger(second, "data", 72), withLarger(second, "root", 200)]) {
    const job = bench.keep(other).steps(Infinity);
    expect([job.error?.message, job.changes]).toEqual([expect.stringContaining("has other disks"), []]);
  }
});

test("a disk that a recovered log lacks does not count as deleted", () => {
  const bench = new LayoutBench();
  const { log } = bench.cluster;
  log.accept({ kind: "volume-add", name: db, disk: { name: "other", diskMib: 8 } });
  log.accept({ kind: "volume-attach", name: db, disk: "other", isAttached: false });
  log.accept({ kind: "volume-delete", name: db, disk: "other" });
  bench.use(second);
  expect(bench.survey().disks).toBeUndefined();
  bench.cluster.recover();
  expect(bench.survey().disks?.layout).toEqual(second);
});

describe("an image of 0.4.0", () => {
  test("gets its layout if it fits the log", () => {
    const bench = new LayoutBench();
    bench.image.bytes = first.diskMib * mebibyte;
    bench.use(third);
    expect(layoutIn(bench.image.notes)).toEqual(third);
  });

  test.each([
    ["is larger", first],
    ["has data where a disk would move to", withLarger(second, "root", 200)],
  ])("is not touched if it %s", (_what, known) => {
    const bench = new LayoutBench();
    bench.image.bytes = third.diskMib * mebibyte;
    expect(() => bench.survey()).toThrow("has 132 MiB, which does not fit the layout of 60 MiB");
    const job = bench.keep(known).steps(Infinity);
    expect([job.error?.message, job.changes]).toEqual([expect.stringContaining("is left alone"), []]);
  });

  test("cannot be made to look right by a change of the disks", () => {
    const cluster = CephCluster.withStoppedVm();
    const changes: readonly Command[] = [
      { kind: "volume-grow", name: db, diskMib: 70 },
      { kind: "volume-add", name: db, disk: { name: "data", diskMib: 8 } },
      { kind: "volume-delete", name: db, disk: "data" },
      { kind: "vm-set", name: db, diskMib: 70 },
      { kind: "vm-set", name: db, volumes: [{ name: "data", diskMib: 8 }] },
      { kind: "vm-set", name: db, settings: { tpm: true } },
    ];
    const codes = () => new Set(changes.map((command) => diskChangeRefusal(cluster.log.state, command)?.code));
    cluster.recover();
    expect(codes()).toEqual(new Set(["POOL_UNAVAILABLE"]));
    cluster.log.accept({ kind: "pool-confirm", name: big });
    expect(codes()).toEqual(new Set(["WRONG_STATE"]));
    expect(diskChangeRefusal(cluster.log.state, { kind: "vm-set", name: db, cpus: 2 })).toBeNull();
    cluster.log.accept({ kind: "writer-found", image: cluster.volume.image, node: "n1", addresses: [] });
    expect(codes()).toEqual(new Set([undefined]));
  });
});

test("the log takes the disks of the image only from the owner, and only for the VM that it has compared", () => {
  const cluster = new CephCluster(StateLog.started(8));
  const { log } = cluster;
  log.accept(createDb({ start: false }));
  cluster.use(cluster.draft());
  const about = { image: cluster.volume.image, node: "n1", changedIndex: cluster.vm.changedIndex };
  const command = { kind: "shared-layout", ...about, layout: layoutOf(third) } as const;
  expect(log.refuse({ ...command, node: "n2" })).toContain("may not write");
  expect(log.refuse({ ...command, layout: { ...third, diskMib: 70 } })).toContain("behind the end");
  log.accept(command);
  expect(layoutOf(cluster.vm.spec)).toEqual(third);
  expect(log.refuse({ ...command, layout: layoutOf(second) })).toContain("has changed");
  cluster.expectSameAfterRestart();
});

test.each([1, 2, 3])("a layout continues all earlier ones, and no later one (seed %i)", (seed) => {
  const chance = new Chance(seed);
  for (let round = 0; round < 30; round += 1) {
    const history = [sized(4)];
    for (let step = 0; step < 10; step += 1) {
      const last = history.at(-1)!;
      const { name, diskMib } = chance.pick(disksOf(last));
      const changes = [withLarger(last, name, diskMib + 1 + chance.below(4)), withDisk(last, `d${step}`, 2)];
      if (name !== "root") changes.push(withoutDisk(last, name));
      if (last.nvram === undefined) changes.push(withNvramBehind(last));
      history.push(chance.pick(changes));
    }
    const found = history.map((one) => history.map((other) => continuesLayout(one, other)));
    expect(found).toEqual(history.map((_, one) => history.map((__, other) => one <= other)));
  }
});
