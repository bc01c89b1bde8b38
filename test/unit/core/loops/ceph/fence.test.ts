/** The fence is read back from Ceph (row D7). */

import { describe, expect, test } from "vitest";
import { noteWriters } from "../../../../../src/core/loops/ceph/claims.ts";
import { fenceWriters, releaseWriters, renewalMs } from "../../../../../src/core/loops/ceph/fence.ts";
import { atEachStep, CephBench } from "./ceph-bench.ts";

const shortMs = 600_000;
const years = (count: number): number => count * 365 * 24;

/** The guest of n1 has the image open. */
class FenceBench extends CephBench {
  readonly address = this.admit().address;
  readonly volume = this.cluster.volume;

  constructor(entryMs = 0, mayUnblock = false) {
    super();
    this.begin(this.daemon(), (site) => noteWriters(site, [this.address])).finish();
    this.ceph.mayUnblock = mayUnblock;
    if (entryMs > 0) this.ceph.block(this.address, entryMs);
  }

  get isFenced(): boolean {
    return this.hoursOf(this.address) > years(9);
  }

  fence(daemon = this.daemon("n2")) {
    return this.begin(daemon, (site) => fenceWriters(site, this.volume, [this.address]));
  }

  release() {
    return this.begin(this.daemon(), (site) => releaseWriters(site, [this.address], false));
  }
}

describe("an entry that is too short", () => {
  test("is awaited without the right to remove it, and then added again", () => {
    const bench = new FenceBench(shortMs);
    expect(() => bench.fence().finish()).toThrow(
      `${bench.address} of ${bench.image.name} stays on Ceph's blocklist for only 10 min`,
    );
    expect([...bench.ceph.poolNotes]).toEqual([]);
    bench.time.nowMs += shortMs;
    bench.fence().finish();
    expect(bench.isFenced).toBe(true);
  });

  test("is renewed with that right", () => {
    const bench = new FenceBench(shortMs, true);
    bench.fence().finish();
    expect([bench.isFenced, bench.ceph.poolNotes.size]).toEqual([true, 0]);
  });

  test("is not removed while another process has the image open", () => {
    const bench = new FenceBench(shortMs, true);
    bench.ceph.connect(bench.image, "reader", 1);
    const job = bench.fence().steps(Infinity);
    expect(job.error?.message).toContain("for only 10 min");
    expect(job.changes).not.toContain("unblocks a writer");
  });

  test("is not removed while the row has another writer, which Ceph does not list if it is frozen", () => {
    const bench = new FenceBench(0, true);
    bench.image.clients.clear();
    bench.ceph.block("old:0/9", shortMs);
    const job = bench.begin(bench.daemon(), (site) => fenceWriters(site, bench.volume, [], ["old:0/9"]));
    expect(() => job.finish()).toThrow("for only 10 min");
    expect(job.changes).not.toContain("unblocks a writer");
  });

  test("is renewed by the next daemon, wherever one was killed", () => {
    const steps = atEachStep((count) => {
      const bench = new FenceBench(shortMs, true);
      const { isOver } = bench.fence().steps(count);
      const next = bench.daemon("n2");
      const { error } = bench.fence(next).steps(Infinity);
      if (error !== undefined) expect(error.message).toContain("has not finished renewing");
      expect(bench.hoursOf(bench.address), "the entry is back at once").toBeGreaterThan(0);
      bench.time.nowMs += renewalMs;
      bench.fence(next).finish();
      expect([bench.isFenced, bench.ceph.poolNotes.size]).toEqual([true, 0]);
      return isOver;
    });
    expect(steps).toBeGreaterThan(12);
  });

  test("is never removed after a fence has counted, wherever a former owner was frozen", () => {
    atEachStep((count) => {
      const bench = new FenceBench(shortMs, true);
      const frozen = bench.fence().steps(count);
      const { isOver } = frozen;
      bench.cluster.expire("n2");
      const next = bench.daemon("n3");
      let counts = false;
      for (let attempt = 0; attempt < 3; attempt += 1, bench.time.nowMs += shortMs)
        counts ||= bench.fence(next).steps(Infinity).error === undefined;
      while (!frozen.steps(1).isOver) if (counts) expect(bench.isFenced, `after ${count} steps`).toBe(true);
      bench.fence(next).finish();
      return isOver;
    });
  });
});

test("an entry that an admin has removed is added again, and one that lasts is left alone", () => {
  const bench = new FenceBench();
  bench.fence().finish();
  const check = () => bench.begin(bench.daemon("n2"), (site) => fenceWriters(site, bench.volume, [], [bench.address]));
  expect(check().steps(Infinity).changes).toEqual(["breaks locks"]);
  bench.ceph.unblock(bench.address);
  check().finish();
  expect(bench.isFenced).toBe(true);
});

describe("a process that has ended", () => {
  test("does not delay the next owner by its entry of an hour, wherever its daemon was killed", () => {
    atEachStep((count) => {
      const bench = new FenceBench();
      const { isOver } = bench.release().steps(count);
      bench.time.nowMs += 60_000;
      bench.fence().finish();
      expect(bench.hoursOf(bench.address)).toBeGreaterThan(0.9);
      if (isOver) expect(bench.hoursOf(bench.address)).toBeLessThan(1);
      return isOver;
    });
  });

  test("needs its hour only once", () => {
    const bench = new FenceBench();
    bench.release().finish();
    bench.time.nowMs += 55 * 60_000;
    bench.release().finish();
    bench.fence().finish();
  });

  test("is not released on a shorter entry, which is never removed, because its writes may be in flight", () => {
    const bench = new FenceBench(shortMs, true);
    expect(() => bench.release().finish()).toThrow("for only 10 min");
    expect(() => bench.fence().finish()).toThrow("for only 10 min");
    bench.time.nowMs += shortMs;
    bench.release().finish();
    expect(bench.hoursOf(bench.address)).toBe(1);
  });

  test("leaves no note for ever", () => {
    const bench = new FenceBench();
    bench.release().finish();
    bench.time.nowMs += 2 * 3_600_000;
    bench.begin(bench.daemon(), (site) => releaseWriters(site, ["n1:0/77"], false)).finish();
    expect([...bench.ceph.poolNotes]).toEqual([expect.stringMatching(/n1:0\/77$/)]);
  });
});
