/**
 * Each guard of `Volumes.tla`, `Replicas.tla` and `ReplicaSwaps.tla` that a trace can show has a run here that breaks
 * it. The verdict must name the law. The guards that no line shows are the assumptions of `MCDisks.tla`.
 */

import { expect, test } from "vitest";
import type { Name } from "../../../src/core/state-machine/model/records.ts";
import { successorOf } from "../../../src/core/state-machine/state/query.ts";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import type { TracedDiskChange } from "../../../src/trace/event.ts";
import { verifyLines } from "../../../src/checker/verify/check.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import { append, type Files, find, type Line, type NewLine, type Location } from "../../conformance/sample-files.ts";
import type { Steps } from "../simulation/pinned-vms.ts";
import { CopyOperator, name as db, uuid as dbId } from "../simulation/replicas.ts";
import { applied, filesOf, invariantBrokenBy } from "./changed-run.ts";

const web = "web" as Name;
const webId = "uuid-of-web";

/** The disk of `web` moves from n1 to n2, and live to n3. Its first copy is deleted. */
function* moves(operator: CopyOperator, { byName }: SimulationParts): Steps {
  yield* operator.create(web, 64, byName("n1"));
  operator.give({ kind: "vm-migrate", name: web, to: byName("n2").id });
  yield 2_000;
  operator.give({ kind: "vm-carry", name: web, to: byName("n3").id, disk: true });
  yield 2_000;
  operator.give({ kind: "volume-forget", uuid: webId, node: byName("n1").id });
  yield 500;
}

/** `db` is stopped in order and by force, loses its link, moves to its copy, and fails over. */
function* copies(operator: CopyOperator): Steps {
  yield* operator.createWithCopy();
  for (const force of [false, true]) {
    operator.give({ kind: "vm-stop", name: db, force });
    yield 1_000;
    operator.give({ kind: "vm-start", name: db });
    yield* operator.untilInSync();
  }
  operator.keeper!.host.links.endServer(dbId);
  yield 200;
  yield* operator.untilInSync();
  operator.give({ kind: "vm-migrate", name: db, to: operator.keeper!.id });
  yield 2_000;
  yield* operator.untilInSync();
  const lost = operator.ownerOf(db)!;
  lost.crash("lost");
  lost.host.losePower();
  while ([lost, undefined].includes(operator.ownerOf(db))) yield 50;
  lost.start();
}

/** The replica of `db` moves. The first successor is given up. */
function* swaps(operator: CopyOperator): Steps {
  yield* operator.createWithCopy();
  const { id: node } = operator.keeper!;
  operator.give({ kind: "worker-admin", node, admin: "draining" });
  while (successorOf(operator.state!, dbId) === undefined) yield 1;
  operator.give({ kind: "worker-admin", node, admin: "active" });
  yield 2_000;
  operator.give({ kind: "worker-admin", node, admin: "draining" });
  yield 6_000;
}

function played(story: (operator: CopyOperator, parts: SimulationParts) => Steps) {
  let isOver = false;
  function* whole(operator: CopyOperator, parts: SimulationParts): Steps {
    yield* story(operator, parts);
    isOver = true;
  }
  const script = (parts: SimulationParts): void => {
    const operator = new CopyOperator(parts);
    operator.run(whole(operator, parts));
  };
  return simulate({
    seed: 1,
    nodes: 3,
    seconds: 60,
    faults: [],
    clients: 0,
    leases: true,
    script,
    isOver: () => isOver,
  });
}

const runs = { Volumes: played(moves), Replicas: played(copies), ReplicaSwaps: played(swaps) };

type Mutable<T> = { -readonly [K in keyof T]: Mutable<T[K]> };
type Change = Mutable<TracedDiskChange>;
type Lie = (files: Files) => void;

const idOf = (files: Files, node: string): string => files.get(node)![0]!.node;
const changesOf = (files: Files, op: string): Change[] =>
  applied<Change>(files, "diskChanges").filter((it) => it.op === op);

/** All nodes say the same false thing about the entries of this kind. */
const entry =
  (op: string, change: (found: Change, files: Files) => unknown): Lie =>
  (files) =>
    changesOf(files, op).forEach((found) => change(found, files));

const first = (files: Files, event: string, node = ""): Location =>
  find(files, (line, path) => line.event === event && path.startsWith(node));

const without =
  (event: string, node = ""): Lie =>
  (files) => {
    const { lines, at } = first(files, event, node);
    lines.splice(at, 1);
  };

/** The node writes this line directly after it has applied the first entry of this kind. There the run ends. */
const after =
  (op: string, node: string, lie: (change: Change) => NewLine): Lie =>
  (files) => {
    const has = (line: Line) => (line["diskChanges"] as Change[] | undefined)?.find((it) => it.op === op);
    const location = find(files, (line, path) => path === node && has(line) !== undefined);
    append(files, location, [{ vm: web, uuid: webId, ...lie(has(location.line)!) }]);
  };

const copyOf = (found: Change, node: string) => found.before.copies.find((copy) => copy.node === node)!;

const volumes: Readonly<Record<string, readonly [law: string, lie: Lie]>> = {
  "Made: only the home reports the disk": [
    "InSyncMeansAll",
    entry("volume-made", (s, files) => (s.node = idOf(files, "n2"))),
  ],
  "Made: the home has the file": ["InSyncMeansAll", without("MakeDisk")],
  "Made: the report is about this file": ["InSyncMeansAll", entry("volume-made", (s) => (s.since = 0))],
  "Migrate: the target is not the home": ["NoStaleStart", entry("vm-migrate", (s) => (s.after.target = s.after.home))],
  "Migrate: the target is not in sync yet": ["NoStaleStart", entry("vm-migrate", (s) => (s.after.arrived = true))],
  "ReportEnd: no guest runs while the disk is copied": [
    "InSyncMeansAll",
    after("vm-migrate", "n2", ({ index }) => ({ event: "ReceiveDisk", since: index })),
  ],
  "Include: only the target reports": ["InSyncMeansAll", entry("volume-copied", (s) => (s.node = s.before.home))],
  "Include: the target has received the disk": ["InSyncMeansAll", without("ReceiveDisk")],
  "Include: the copy is that of this move": ["InSyncMeansAll", entry("volume-copied", (s) => (s.since = 0))],
  "Stay: the target does not stay in sync": [
    "NoStaleStart",
    entry("vm-switch", (s) => (s.after = { ...s.before, target: "" })),
  ],
  "Switch: the target is in sync": ["NoStaleStart", entry("vm-switch", (s) => (s.before.arrived = false))],
  "Switch: the former home is not in sync": [
    "NoStaleStart",
    entry("vm-switch", (s) => (s.after.copies[0]!.state = "in-sync")),
  ],
  "SwitchEarly: a disk that exists is not left behind": [
    "NoStaleStart",
    entry("vm-switch", (s) => (s.after.state = "absent")),
  ],
  "Forget: only a kept copy": ["NeverDeleteLast", entry("volume-forget", (s) => (s.node = s.before.home))],
  "Create: only the home": [
    "NoStaleStart",
    after("vm-create", "n2", ({ index }) => ({ event: "MakeDisk", since: index })),
  ],
  "Create: only once": ["NoStaleStart", after("volume-made", "n1", ({ since }) => ({ event: "MakeDisk", since }))],
  "Start: only the home": ["NoStaleStart", after("vm-switch", "n1", () => ({ event: "OpenDisk" }))],
  "Start: the disk exists": ["NoStaleStart", after("vm-create", "n1", () => ({ event: "OpenDisk" }))],
  "Start: the disk does not move": [
    "NoStaleStart",
    after("volume-copied", "n1", () => ({ event: "LaunchVm", generation: 2 })),
  ],
  "Start: the worker has a lease": ["AtMostOneOwnerRunning", without("HoldLease", "n1")],
  "Suspend: the copy of a live move is complete only after it": [
    "InSyncMeansAll",
    after("vm-carry", "n3", ({ index }) => ({ event: "ReceiveDisk", since: index })),
  ],
  "Continue: the move is over": [
    "NoStaleStart",
    (files) => {
      const location = first(files, "SuspendVm");
      append(files, location, [{ event: "ContinueVm", vm: web, uuid: webId, generation: location.line["generation"] }]);
    },
  ],
  "Receive: only the target": [
    "InSyncMeansAll",
    after("volume-copied", "n3", ({ since }) => ({ event: "ReceiveDisk", since })),
  ],
  "Delete: not the home": ["NeverDeleteLast", after("volume-made", "n1", () => ({ event: "DeleteDisk" }))],
  "Delete: not the target": ["NeverDeleteLast", after("volume-copied", "n2", () => ({ event: "DeleteDisk" }))],
  "Delete: not a kept copy": ["NeverDeleteLast", after("vm-switch", "n1", () => ({ event: "DeleteDisk" }))],
};

const linkedStart = (files: Files): Location =>
  find(files, (line) => line.event === "LaunchVm" && "linkedSince" in line);

const replicas: Readonly<Record<string, readonly [law: string, lie: Lie]>> = {
  "Exclude: only the home": ["InSyncHasFlushed", entry("volume-exclude", (s) => (s.node = s.before.copies[0]!.node))],
  "Exclude: earlier reports become void": [
    "InSyncHasFlushed",
    entry("volume-exclude", (s) => (s.after.copies[0]!.since = s.before.copies[0]!.since + 1_000)),
  ],
  "Include: the report is not from before an exclusion": [
    "InSyncHasFlushed",
    entry("volume-in-sync", (s) => (s.since -= 1)),
  ],
  "Report: the copy was filled and linked": ["InSyncHasFlushed", without("SyncCopy")],
  "Connect: the copy is that of the record": [
    "InSyncHasFlushed",
    (files) => void (first(files, "SyncCopy").line["since"] = 1),
  ],
  "TakeOver: the copy is in sync": [
    "NoStaleStart",
    entry("vm-reassign", (s) => (copyOf(s, s.after.home).state = "behind")),
  ],
  "TakeOver: the former home is excluded": [
    "NoStaleStart",
    entry("vm-reassign", (s) => (s.after.copies[0]!.state = "in-sync")),
  ],
  "TakeOver: the lease of the home is over": [
    "AtMostOneOwnerRunning",
    (files) => void (first(files, "ExpireLease").line["silentMs"] = 1),
  ],
  "MoveToCopy: the copy is in sync": [
    "NoStaleStart",
    entry("vm-switch", (s) => ([s.before.arrived, copyOf(s, s.after.home).state] = [false, "behind"])),
  ],
  "MoveToCopy: the guest has ended": [
    "InSyncMeansAll",
    (files) => {
      const [{ index, after: disk }] = changesOf(files, "vm-migrate") as [Change];
      const target = [...files.keys()].find((node) => idOf(files, node) === disk.target)!;
      after("vm-migrate", target, () => ({ event: "ReceiveDisk", since: index, vm: db, uuid: dbId }))(files);
    },
  ],
  "Start: the copy is excluded first": ["NoStaleStart", (files) => void delete linkedStart(files).line["linkedSince"]],
  "StartLinked: the copy is in sync": [
    "InSyncHasFlushed",
    (files) => void (first(files, "LaunchVm").line["linkedSince"] = 1),
  ],
  "StartLinked: the last guest has ended in order": [
    "NothingReturns",
    (files) => {
      const { lines, at } = linkedStart(files);
      lines.findLast((line, k) => k < at && line.event === "VmEnded")!["how"] = "host-kill";
    },
  ],
  "Unlink: the log has excluded the copy": [
    "InSyncHasFlushed",
    (files) => append(files, linkedStart(files), [{ event: "UnlinkCopy", vm: db, uuid: dbId }]),
  ],
  "Gate: no deletion without an entry": ["NeverDeleteLast", destroyOwnFile("delete", "discarded")],
  "Gate: no fill of the file of the VM": ["NoFillOfNewer", destroyOwnFile("fill", "superseded")],
  "Unlink: no report is under way": [
    "InSyncHasFlushed",
    (files) => append(files, first(files, "SyncCopy"), [{ event: "UnlinkCopy", vm: db, uuid: dbId }]),
  ],
};

const lastSync = (files: Files): Location => {
  const [{ since }] = changesOf(files, "volume-swap") as [Change];
  return find(files, (line) => line.event === "SyncCopy" && line["since"] === since);
};
const asks = (request: string): NewLine => ({ event: "AskDriver", vm: db, uuid: dbId, request });
const replicaIn = (disk: Change["before"]) => disk.copies.find(({ state }) => state === "in-sync")!;

const replicaSwaps: typeof volumes = {
  "PlaceNext: the replica stays in sync": [
    "InSyncHasFlushed",
    entry("volume-place", (s) => (replicaIn(s.after).state = "kept")),
  ],
  "Withdraw: only the home withdraws": [
    "InSyncHasFlushed",
    entry("volume-withdraw", (s) => (s.node = replicaIn(s.before).node)),
  ],
  "Swap: the report is about this successor": ["InSyncHasFlushed", entry("volume-swap", (s) => (s.since -= 1))],
  "Swap: the former replica is excluded": [
    "InSyncHasFlushed",
    entry("volume-swap", (s) => (s.after.copies.find(({ state }) => state === "kept")!.state = "in-sync")),
  ],
  "Complete: the successor was filled": [
    "InSyncHasFlushed",
    (files) => {
      const { lines, at } = lastSync(files);
      lines.splice(at, 1);
    },
  ],
  "Relink: the swap is applied": ["InSyncHasFlushed", (files) => append(files, lastSync(files), [asks("swap-link")])],
  "Release: no report is under way": [
    "InSyncHasFlushed",
    (files) => append(files, lastSync(files), [asks("keep-link")]),
  ],
  "Release: the swap has not happened": [
    "InSyncHasFlushed",
    (files) => void (find(files, (line) => line["request"] === "swap-link").line["request"] = "keep-link"),
  ],
};

function destroyOwnFile(step: string, ground: string) {
  return (files: Files): void =>
    append(files, first(files, "SyncCopy"), [{ event: "DestroyData", vm: db, uuid: dbId, step, ground }]);
}

test.each(Object.entries(runs))("the run for %s is accepted as it is", async (_model, run) => {
  expect(run.problems).toEqual([]);
  expect(await invariantBrokenBy(filesOf(run))).toBe("accepted");
});

test.each([
  ...Object.entries(volumes).map(([guard, sample]) => ["Volumes", guard, ...sample] as const),
  ...Object.entries(replicas).map(([guard, sample]) => ["Replicas", guard, ...sample] as const),
  ...Object.entries(replicaSwaps).map(([guard, sample]) => ["ReplicaSwaps", guard, ...sample] as const),
])("%s, %s: %s", async (model, _guard, invariant, lie) => {
  const files = filesOf(runs[model]);
  lie(files);
  expect(await invariantBrokenBy(files)).toBe(invariant);
});

test("a wrong change of a disk is explained by its command, the copy and the rule", async () => {
  const files = filesOf(runs.Replicas);
  for (const change of applied<{ op: string }>(files, "diskChanges"))
    if (change.op === "volume-in-sync") change.op = "volume-exclude";
  const verdict = await verifyLines([...files.values()] as never, { specDirectory: ownSpecDirectory() });
  expect(JSON.stringify(verdict)).toMatch(
    /is `volume-exclude` of \S+, and changes the copy on \S+ from empty since entry \d+ to in-sync since entry \d+; but only the worker/,
  );
});
