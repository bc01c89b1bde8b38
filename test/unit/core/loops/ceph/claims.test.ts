/** Two clusters know one image. The one that has confirmed the pool last uses it (row D7). */

import { describe, expect, test } from "vitest";
import type { ImageSite } from "../../../../../src/core/loops/ceph/ceph-port.ts";
import { claimPool, noteCopy, noteWriters } from "../../../../../src/core/loops/ceph/claims.ts";
import { fenceWriters, releaseWriters } from "../../../../../src/core/loops/ceph/fence.ts";
import { keepLayout } from "../../../../../src/core/loops/ceph/image-layout.ts";
import {
  claimIn,
  layoutIn,
  nextCopyNumber,
  openReplacement,
  writersIn,
} from "../../../../../src/core/loops/ceph/image-notes.ts";
import { surveyImage } from "../../../../../src/core/loops/ceph/image-survey.ts";
import { parsePoolNotes } from "../../../../../src/core/loops/ceph/pool-notes.ts";
import type { Task } from "../../../../../src/core/loops/task.ts";
import { Chance } from "../../../../../src/sim/world/chance.ts";
import { CephCluster } from "../../state-machine/decisions/ceph-cluster.ts";
import { atEachStep, CephBench, type Daemon } from "./ceph-bench.ts";

const displaced = /another cluster.* has confirmed pool big last/;

class TwoClusters extends CephBench {
  readonly former = this.daemon();
  readonly restored = this.daemon("n1", 2, CephCluster.withStoppedVm());

  confirm(daemon: Daemon, wallMs = this.time.nowMs): void {
    this.begin(daemon, ({ ceph, epoch }) => claimPool(ceph.pool, epoch, wallMs)).finish();
  }

  /** Takes the steps of a start, and returns the address of the guest. */
  start({ cluster }: Daemon, site: ImageSite): Task<string> {
    const { image, admit } = { image: this.image, admit: () => this.admit(cluster).address };
    return (function* () {
      const { strangers = [], claimNote } = yield* surveyImage(site);
      const addresses = cluster.volume.writers.map(({ address }) => address);
      if (addresses.length + strangers.length > 0) yield* fenceWriters(site, cluster.volume, addresses, strangers);
      cluster.fence("n1", addresses);
      if (claimNote !== undefined) image.notes.set(claimNote.key, claimNote.value);
      const address = admit();
      yield* noteWriters(site, [address]);
      return address;
    })();
  }

  starting(daemon: Daemon) {
    return this.begin(daemon, (site) => this.start(daemon, site));
  }
}

test("a former machine changes nothing, even before the restored cluster has used the image", () => {
  const bench = new TwoClusters();
  const old = bench.starting(bench.former).finish();
  bench.confirm(bench.restored);
  const { volume, vm } = bench.cluster;
  for (const task of [
    surveyImage,
    (site: ImageSite) => fenceWriters(site, volume, [old]),
    (site: ImageSite) => releaseWriters(site, [old], false),
    (site: ImageSite) => keepLayout(site, vm.spec),
  ]) {
    const job = bench.begin<unknown>(bench.former, task).steps(Infinity);
    expect([job.error?.message, job.changes]).toEqual([expect.stringMatching(displaced), []]);
  }
});

test("if both start at once, the last to confirm writes, and the other is fenced or refused", () => {
  atEachStep((early) => {
    let wasOver = false;
    atEachStep((late) => {
      const bench = new TwoClusters();
      const loser = bench.starting(bench.former).steps(early);
      wasOver = loser.isOver;
      bench.confirm(bench.restored);
      const winner = bench.starting(bench.restored).steps(late);
      const { isOver } = winner;
      const { value: old } = loser.steps(Infinity);
      expect(bench.hoursOf(winner.finish())).toBe(0);
      if (old !== undefined) expect(bench.hoursOf(old)).toBeGreaterThan(1);
      return isOver;
    });
    return wasOver;
  });
});

test("`pool confirm` always takes over, also with a clock that is behind", () => {
  const bench = new TwoClusters();
  let last = bench.starting(bench.former).finish();
  for (const [winner, loser] of [
    [bench.restored, bench.former],
    [bench.former, bench.restored],
    [bench.restored, bench.former],
  ] as const) {
    bench.confirm(winner, (bench.time.nowMs -= 1_000));
    const address = bench.starting(winner).finish();
    expect(() => bench.starting(loser).finish()).toThrow(displaced);
    expect([bench.hoursOf(last) > 1, bench.hoursOf(address)]).toEqual([true, 0]);
    last = address;
  }
});

test("a process from before the turn of the other cluster is refused, although its own has the pool again", () => {
  const bench = new TwoClusters();
  const { address } = bench.admit();
  bench.confirm(bench.restored);
  bench.starting(bench.restored).finish();
  bench.confirm(bench.former);
  expect(() => bench.begin(bench.former, (site) => noteWriters(site, [address])).finish()).toThrow(
    "has used the image",
  );
  expect(bench.begin(bench.former, surveyImage).finish().isRowOutdated).toBe(true);
});

test("the image decides if the notes of the pool are lost", () => {
  const bench = new TwoClusters();
  bench.confirm(bench.restored);
  bench.starting(bench.restored).finish();
  bench.ceph.poolNotes.clear();
  expect(() => bench.starting(bench.former).finish()).toThrow(displaced);
  bench.confirm(bench.former, bench.time.nowMs + 1);
  bench.starting(bench.former).finish();
});

describe("without a claim, as after `pool confirm` of 0.4.0", () => {
  test("a start waits for a writer that it does not know, until the pool is confirmed", () => {
    const bench = new TwoClusters();
    bench.image.notes.set("writer.r1:0/7", "yes");
    const job = bench.starting(bench.former).steps(Infinity);
    expect([job.error?.message, job.changes]).toEqual([expect.stringContaining("names the writer r1:0/7"), []]);
    bench.confirm(bench.former);
    bench.starting(bench.former).finish();
    expect(bench.hoursOf("r1:0/7")).toBeGreaterThan(1);
  });

  test("two starts at once never both write", () => {
    atEachStep((count) => {
      const bench = new TwoClusters();
      const first = bench.starting(bench.former).steps(count);
      const { isOver } = first;
      const writers = [bench.starting(bench.restored), first].map((job) => job.steps(Infinity).value);
      expect(writers).toContain(undefined);
      return isOver;
    });
  });

  test("a fenced writer, and a late note of the own cluster, hold up no start", () => {
    const bench = new TwoClusters();
    bench.image.notes.set("writer.n2:0/7", "yes").set("writer.n2:0/8", "1");
    bench.ceph.block("n2:0/7", 10 * 365 * 86_400_000);
    const address = bench.starting(bench.former).finish();
    expect(writersIn(bench.image.notes)).toEqual([address]);
  });
});

describe("a copier that was frozen leaves no replacement open that nobody closes", () => {
  function copying() {
    const bench = new TwoClusters();
    const { cluster } = bench;
    const fencingEpoch = cluster.fence("n1");
    cluster.log.accept(cluster.admission("n1", "n1:0/99", fencingEpoch, false));
    cluster.log.accept({
      kind: "shared-replace",
      image: cluster.volume.image,
      node: "n1",
      turn: fencingEpoch,
      snapshot: "before-1",
    });
    return { bench, copier: bench.begin(bench.former, (site) => noteCopy(site, "before-1")) };
  }

  test("after another worker has undone it", () => {
    atEachStep((count) => {
      const { bench, copier } = copying();
      const { isOver } = copier.steps(count);
      const { cluster, image } = bench;
      const fencingEpoch = cluster.fence("n1", ["n1:0/99"]);
      const number = nextCopyNumber(image.notes);
      image.notes.set(`copy.${number}`, "before-1").set(`done.${number}`, "yes");
      cluster.log.accept({ kind: "shared-replaced", image: image.name, node: "n1", turn: fencingEpoch });
      copier.steps(Infinity);
      expect(openReplacement(image.notes)).toBeUndefined();
      return isOver;
    });
  });

  test("after another cluster has started the VM", () => {
    atEachStep((count) => {
      const { bench, copier } = copying();
      if (openReplacement((copier.steps(count), bench.image.notes)) !== undefined) return true;
      bench.confirm(bench.restored);
      bench.starting(bench.restored).finish();
      expect(() => copier.finish()).toThrow(displaced);
      expect(openReplacement(bench.image.notes)).toBeUndefined();
      return false;
    });
  });
});

test.each([1, 2, 3])("no text in the notes makes their parsers fail or name a whole machine (seed %i)", (seed) => {
  const chance = new Chance(seed);
  const kinds = ["claim", "writer", "copy", "done", "layout", "ended", "renewal"];
  const parts = [
    "",
    "0",
    "7",
    "1e9",
    "-1",
    "9".repeat(30),
    "a:0/0",
    "a:0/5",
    "a",
    "null",
    '{"diskMib":0}',
    '{"diskMib":4,"disks":[{}]}',
  ];
  const text = (glue: string) =>
    [chance.pick(kinds), ...Array.from({ length: chance.below(4) }, () => chance.pick(parts))].join(glue);
  for (let round = 0; round < 300; round += 1) {
    const notes = new Map(Array.from({ length: 8 }, () => [text("."), chance.pick(parts)]));
    const claims = [claimIn(notes), parsePoolNotes(Array.from({ length: 8 }, () => text(" "))).claim];
    expect([nextCopyNumber(notes), ...claims.map((one) => one?.number ?? 0)].every(Number.isSafeInteger)).toBe(true);
    expect(writersIn(notes).filter((address) => !/\/[1-9]\d*$/.test(address))).toEqual([]);
    expect(layoutIn(notes)).toBeNull();
  }
});
