/**
 * Makes test/samples/accepted/second-copy and damaged versions of it. The copy of a disk fails and comes back, takes over
 * from a lost machine, and is deleted. Run it when the format of trace lines changes:
 * `npx tsx test/conformance/disk-samples.ts`. It prints all verdicts; check them before you commit.
 */

import { simulate } from "../../src/sim/simulate.ts";
import type { SimulationParts } from "../../src/sim/simulation-parts.ts";
import type { TracedDiskChange } from "../../src/trace/event.ts";
import type { Steps } from "../proofs/simulation/pinned-vms.ts";
import { CopyOperator, name, uuid } from "../proofs/simulation/replicas.ts";
import { damage, keep } from "./make-samples.ts";
import { type Files, find } from "./sample-files.ts";

let isOver = false;

function play(parts: SimulationParts): void {
  const operator = new CopyOperator(parts);
  function* steps(): Steps {
    yield* operator.createWithCopy();
    operator.keeper!.host.links.endServer(uuid);
    yield 200;
    yield* operator.untilInSync();
    const lost = operator.ownerOf(name)!;
    lost.crash("lost");
    lost.host.losePower();
    while ([lost, undefined].includes(operator.ownerOf(name))) yield 50;
    lost.start();
    yield* operator.untilInSync();
    operator.give({ kind: "vm-set", name, settings: { replicas: 1 } });
    yield 300;
    operator.give({ kind: "volume-forget", uuid, node: lost.id });
    yield 2_000;
    isOver = true;
  }
  operator.run(steps());
}

/** Changes what all nodes say about the entries of this kind, so that they agree. */
function changeAll(files: Files, op: string, change: (found: TracedDiskChange) => void): void {
  for (const line of [...files.values()].flat())
    for (const found of (line["diskChanges"] ?? []) as TracedDiskChange[]) if (found.op === op) change(found);
}

const rename = (files: Files, event: string, other: string): void =>
  void (find(files, (line) => line.event === event).line["event"] = other);

const options = { seed: 1, nodes: 3, seconds: 40, faults: [], clients: 0, leases: true } as const;
const result = simulate({ ...options, script: play, isOver: () => isOver });
await damage(keep("second-copy", result, "the copy of a disk is excluded, comes back, takes over, and is deleted"), [
  {
    name: "guest-writes-without-its-copy",
    about: "the owner lets the guest write alone while the log says that the copy is in sync",
    change: (files) => {
      const lines = [...files.values()].find((all) => all.some(({ event }) => event === "UnlinkCopy"))!;
      const unlink = lines.findIndex(({ event }) => event === "UnlinkCopy");
      const exclusion = lines.findLastIndex((line, at) => at < unlink && line["diskChanges"] !== undefined);
      const early = lines[exclusion]!;
      const late = lines[unlink]!;
      lines[exclusion] = { ...late, seq: early["seq"], clock: early["clock"] };
      lines[unlink] = { ...early, seq: late["seq"], clock: late["clock"] };
    },
  },
  {
    name: "copy-that-is-behind-takes-over",
    about: "a VM fails over to a copy that is not in sync",
    change: (files) =>
      changeAll(files, "vm-reassign", ({ before }) => Object.assign(before.copies[0]!, { state: "behind" })),
  },
  {
    name: "late-report-counts",
    about: "a copy is in sync by a report from before its exclusion",
    change: (files) => changeAll(files, "volume-in-sync", (found) => Object.assign(found, { since: found.since - 1 })),
  },
  {
    name: "disk-deleted-without-an-entry",
    about: "the owner of a VM deletes its disk",
    change: (files) => rename(files, "UnlinkCopy", "DeleteDisk"),
  },
  {
    name: "start-links-a-copy-that-is-behind",
    about: "a guest starts with a copy that was not compared, and is not in sync",
    change: (files) => void (find(files, (line) => line.event === "OpenDisk").line["linkedSince"] = 1),
  },
  {
    name: "older-copy-is-opened",
    about: "a worker opens a copy that it may only delete",
    change: (files) => rename(files, "DeleteDisk", "OpenDisk"),
  },
]);
