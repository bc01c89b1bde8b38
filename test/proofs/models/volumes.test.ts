/** Mistakes about the disk of a VM that moves. Each must violate an invariant of `spec/Volumes.tla`. */

import { expect, test } from "vitest";
import { exploreInstance, exploreVolumes, type Planted } from "./seeded-raft.ts";

const invariants = ["NoStaleStart", "InSyncMeansAll", "NeverDeleteLast"];

const mistakes: readonly (Omit<Planted, "file"> & { readonly what: string })[] = [
  {
    what: "a worker deletes its copy because the VM runs elsewhere",
    from: "n \\notin known.inSync \\cup known.kept \\cup {known.home, known.to}",
    to: "n # known.home",
  },
  {
    what: "a copy is included while a write is in flight",
    from: "/\\ view[n] = disk /\\ n \\notin runs",
    to: "/\\ view[n] = disk",
  },
  {
    what: "two copies stay in sync after the move, and the guest writes to one",
    from: "!.inSync = {disk.to},",
    to: "!.inSync = disk.inSync,",
  },
  {
    what: "the target stays in sync although the VM stays, and writes again",
    from: "!.inSync = disk.inSync \\cap {disk.home},",
    to: "!.inSync = disk.inSync,",
  },
  {
    what: "the copy of an earlier move counts as the copy of the present one",
    from: "/\\ received[n] = disk.moves",
    to: "/\\ received[n] > 0",
  },
  {
    what: "the VM starts on any worker with a copy",
    from: "n \\in leased /\\ n = view[n].home /\\",
    to: "n \\in leased /\\",
  },
  {
    what: "the VM moves before the copy is complete",
    from: "/\\ IsMoving(disk) /\\ disk.to \\in disk.inSync",
    to: "/\\ IsMoving(disk)",
  },
  {
    what: "a disk that is created after the move began stays behind",
    from: "/\\ disk.still /\\ ~disk.made",
    to: "/\\ disk.still",
  },
  {
    what: "after a live migration that seems to have failed, the guest continues without a look at the log",
    from: "suspended[n] # 0 /\\ MayStart(n) /\\ view[n].moves = suspended[n]",
    to: "suspended[n] # 0",
  },
  {
    what: "the copy of a live migration is complete before the guest is suspended",
    from: "(view[n].live /\\ suspended[from] = view[n].moves)",
    to: "view[n].live",
  },
];

test.each(mistakes)(
  "$what",
  (mistake) => {
    const { violation } = exploreVolumes({ file: "Volumes", ...mistake });
    expect(violation !== undefined && "name" in violation ? violation.name : violation?.kind).toSatisfy(
      (broken: string) => invariants.includes(broken),
    );
  },
  300_000,
);

// `test/slow/disk-conditions.test.ts` leaves out the other conditions.
test("the conditions for traces would not keep the invariants if a disk could be copied while its guest runs", () => {
  const { violation } = exploreInstance("MCDisks", { file: "Disks", from: " /\\ SourceIsStill(i, uuid)", to: "" });
  expect(violation).toMatchObject({ kind: "invariant", name: "InSyncHasFlushed" });
}, 300_000);
