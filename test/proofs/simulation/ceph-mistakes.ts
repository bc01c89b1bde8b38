/** Planted mistakes in what the worker and the state machine do about Ceph. */

import type { SourceMistake } from "./planted-sources.ts";

/** `caughtBy` has laws that the trace breaks, or parts of the problem that the simulated Ceph reports. */
interface CephMistake extends SourceMistake {
  /** The first seed that shows it. */
  readonly seed: number;
  /** It shows in the runs of `ceph-short-entry.ts`, and only rarely in the random ones. */
  readonly needsShortEntry?: true;
}

const steps = "core/worker/vms/writers.ts";
const decisions = "core/state-machine/decisions/ceph/writers.ts";
const recovery = "core/state-machine/state/ceph-recovery.ts";
const isUnconfirmed = "!isConfirmed(state, volume.pool)";

export const cephMistakes: Readonly<Record<string, CephMistake>> = {
  "a new owner fences nobody": {
    file: steps,
    right: "yield* fence(worker, volume, addresses, [...fenced, ...strangers], isOver);",
    wrong: '(yield* commit(worker, { kind: "writer-fence", image, node: worker.options.self, addresses })).index;',
    caughtBy: ["OneWriter"],
    seed: 1,
  },
  "a fence is traced, but not sent to Ceph": {
    file: steps,
    right: 'yield* request(worker, { kind: "fence-writers", volume, addresses, others }, isOver);',
    wrong: ";",
    caughtBy: ["has two writers"],
    seed: 13,
  },
  "a killed process is not blocked": {
    file: steps,
    right: "killed, false, isOver",
    wrong: "killed, true, isOver",
    caughtBy: ["has two writers"],
    seed: 85,
  },
  "a guest writes without an admission": {
    file: "core/worker/vms/vm-launch.ts",
    right: "yield* admitGuest(worker, vm, running, isOver);\n  if (isOver())",
    wrong: "running.pendingAdmission = null;\n  if (isOver())",
    caughtBy: ["OneWriter"],
    seed: 1,
  },
  "the target of a live migration fences its source": {
    file: decisions,
    right: ".filter(({ node }) => node !== source)",
    wrong: "",
    caughtBy: ["OwnerIsNotFenced"],
    seed: 4,
  },
  "an entry calls all writers fenced": {
    file: decisions,
    right: "addresses.includes(one.address) ? {",
    wrong: "true ? {",
    caughtBy: ["OneWriter"],
    seed: 4,
  },
  "a command of a former turn counts": {
    file: decisions,
    right: "fencingEpoch !== volume.turn ||",
    wrong: "",
    caughtBy: ["OneWriter"],
    seed: 113,
  },
  "a fence closes an open replacement": {
    file: decisions,
    right: "{ ...volume, turn: index, writers }",
    wrong: "{ ...volume, turn: index, writers, replacing: undefined }",
    caughtBy: ["NoMixtureStarts"],
    seed: 7,
  },
  "a failover drops the image": {
    file: "core/state-machine/decisions/ceph/ceph-rules.ts",
    right: "if (after === null)",
    wrong: 'if (after === null || command.kind === "vm-reassign")',
    caughtBy: ["ImageHasEntry"],
    seed: 4,
  },
  "a worker deletes an image without an entry": {
    file: "core/worker/vms/ceph-check.ts",
    right: 'state === "dropped" ? deleteImage : resolveDoubt',
    wrong: "deleteImage",
    caughtBy: ["ImageHasEntry"],
    seed: 13,
  },
  "a recovery leaves the pool confirmed": {
    file: recovery,
    right: "{ ...pool, isUnconfirmed: true }",
    wrong: "pool",
    caughtBy: ["UnconfirmedPoolRests"],
    seed: 1,
  },
  "a VM starts in an unconfirmed pool": {
    file: decisions,
    right: isUnconfirmed,
    wrong: `${isUnconfirmed} && volume.state !== "used"`,
    caughtBy: ["UnconfirmedPoolRests"],
    seed: 1,
  },
  "a deletion begins in an unconfirmed pool": {
    file: decisions,
    right: isUnconfirmed,
    wrong: `${isUnconfirmed} && volume.state !== "dropped"`,
    caughtBy: ["UnconfirmedPoolRests"],
    seed: 1,
  },
  "a recovered row is believed": {
    file: recovery,
    right: "{ ...volume, isInDoubt: true as const }",
    wrong: "volume",
    caughtBy: ["OneWriter"],
    seed: 1,
  },
  "the writers in the metadata are not fenced": {
    file: "core/loops/ceph/image-notes.ts",
    right: 'return found.map(([, address = ""]) => address).sort();',
    wrong: "return [];",
    caughtBy: ["has two writers"],
    seed: 19,
  },
  "a former machine does not read the claim": {
    file: "core/loops/ceph/claims.ts",
    right: "if (claim !== null && claim.epoch !== site.epoch) throw displaced(site);",
    wrong: "",
    caughtBy: ["in a pool that is not confirmed"],
    seed: 1,
  },
  "an entry of the blocklist is not read back, as in 0.4.0": {
    file: "core/loops/ceph/fence.ts",
    right: "all.filter((address) => !isEnough(list, pool, notes, address))",
    wrong: "[]",
    caughtBy: ["has two writers"],
    seed: 1,
    needsShortEntry: true,
  },
};
