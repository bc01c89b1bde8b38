/** The rows "went back in time" and "is another one" of the table of damage, each followed by every operation. */

import type { Damage } from "../../../src/core/state-machine/model/disks/damage-record.ts";
import { copyInSync, isAlive } from "../../../src/core/state-machine/state/query.ts";
import { run } from "../../../src/core/loops/task.ts";
import type { GuestVolume } from "../../../src/sim/node/guest-volumes.ts";
import type { SimulatedNode } from "../../../src/sim/node/node.ts";
import { simulate, type SimulationParts } from "../../../src/sim/simulate.ts";
import { awayMs, type Steps } from "./pinned-vms.ts";
import { makeLeader, mustRetire, rejoinWithPool, saveDataDirectory, switchOff } from "./data-directories.ts";
import { CopyOperator, type Mistake, name, uuid } from "./replicas.ts";

/** What a host has of the VM at one moment, and the data directories of all hosts. */
function imageOf({ host: { volumes }, world }: SimulatedNode) {
  const { note, facts } = volumes.stamped(uuid, false)!;
  const directories = new Map([...world.nodes.values()].map((node) => [node, saveDataDirectory(node)]));
  return { note: note!, facts, records: volumes.fileOf(uuid)!.records, directories };
}

type Image = ReturnType<typeof imageOf>;
type Change = (node: SimulatedNode, earlier: Image, flushed: number) => void;

/** The mark of equality lies in the data directory, so it stays. */
function put(node: SimulatedNode, file: Pick<GuestVolume, "records" | "origin" | "modifiedMs">, inode?: string): void {
  const { volumes } = node.host;
  const { equalSince } = volumes.fileOf(uuid)!;
  volumes.swap(uuid, { ...file, durable: file.records, sinceMs: null, equalSince }, inode);
}

const freshRecords = 3;
const fresh = ({ world }: SimulatedNode) => ({
  records: freshRecords,
  origin: "other",
  modifiedMs: world.scheduler.nowMs + 5,
});
const hourMs = 3_600_000;

export const changes = {
  "file went back in time": (node, { records, facts }) =>
    put(node, { records, origin: "earlier", modifiedMs: facts.modifiedMs - hourMs }),
  "file is another one, written in its place": (node) => put(node, fresh(node), imageOf(node).facts.inode),
  "file is another one, renamed to its place": (node) => put(node, fresh(node)),
  "pool went back in time"(node, { records, facts, note }) {
    put(node, { records, origin: "earlier", modifiedMs: facts.modifiedMs }, facts.inode);
    node.host.volumes.notes.set(uuid, note);
  },
  "pool is another one, without stamps"(node) {
    put(node, fresh(node));
    node.host.volumes.notes.delete(uuid);
  },
  "pool is another one, of another VM"(node, { note }) {
    put(node, fresh(node));
    node.host.volumes.notes.set(uuid, { ...note, uuid: "uuid-of-web", stamp: { run: 1_000, tick: 0 } });
  },
  "data directory of a follower went back in time": (node, { directories }) => directories.get(node)!(),
  /** The next leader does not know what this node has acknowledged. */
  "data directory of the leader went back in time": (node, { directories }) => directories.get(node)!(),
  /** So it is in a cluster with one voter: no member has the lost entries. */
  "all data directories went back in time"({ world }, { directories }, flushed) {
    for (const restore of directories.values()) restore();
    // A guest that goes on from a file which is behind writes other records than the lost ones.
    for (const file of [...world.nodes.values()].flatMap(({ host }) => host.volumes.fileOf(uuid) ?? []))
      if (file.records < flushed) file.origin = "earlier";
  },
  "data directory is another one"(node) {
    switchOff(node);
    node.disk.wipe();
    node.state = "lost";
  },
  /** As by ZFS after a power cut. */
  "file was replayed"(node) {
    node.host.volumes.replays = true;
    node.host.volumes.fileOf(uuid)!.modifiedMs = fresh(node).modifiedMs;
  },
  "file is another one, where a replay may set the time"(node) {
    node.host.volumes.replays = true;
    put(node, fresh(node), imageOf(node).facts.inode);
  },
  "file was only copied, with its time"(node) {
    const { records, modifiedMs = 0 } = node.host.volumes.fileOf(uuid)!;
    put(node, { records, modifiedMs });
  },
  "file was only copied"(node) {
    put(node, { ...fresh(node), records: imageOf(node).records, origin: undefined });
  },
} satisfies Record<string, Change>;

type Roles = Readonly<Record<"owner" | "copy" | "third", SimulatedNode>>;

function* start(ops: CopyOperator): Steps {
  ops.give({ kind: "vm-start", name });
  yield 300;
  yield* ops.untilInSync(6_000);
}

function* stop(ops: CopyOperator): Steps {
  ops.give({ kind: "vm-stop", name, force: false });
  for (let ms = 0; ms < 10_000 && ops.vm(name)?.observed !== "stopped"; ms += 20) yield 20;
}

function* move(ops: CopyOperator, { id: to }: SimulatedNode, isLive = false): Steps {
  if (isLive) yield* start(ops);
  ops.give(isLive ? { kind: "vm-carry", name, to, disk: true } : { kind: "vm-migrate", name, to });
  yield 4_000;
}

const operations = {
  start,
  "move to the copy": (ops, { copy }) => move(ops, copy),
  "move elsewhere": (ops, { third }) => move(ops, third),
  "live move to the copy": (ops, { copy }) => move(ops, copy, true),
  "live move elsewhere": (ops, { third }) => move(ops, third, true),
  *resync(ops, { owner }) {
    ops.give({ kind: "volume-exclude", name, uuid, node: owner.id, reason: "its worker was away" });
    yield 4_000;
  },
  /** Simulated backups have no content, so this is the check with which a real one begins. */
  *backup(ops) {
    const owner = ops.ownerOf(name)!;
    owner.enter(() =>
      run(
        owner.parts!.vms.stamps.own.check(uuid),
        () => {},
        (error) => {
          throw error;
        },
      ),
    );
    yield 1_000;
  },
  *failover(ops) {
    const owner = ops.ownerOf(name)!;
    switchOff(owner);
    yield awayMs;
    yield* start(ops);
    owner.start();
    yield 2_000;
  },
} satisfies Record<string, (ops: CopyOperator, roles: Roles) => Steps>;

/** In each, the change happens at the end. The earlier state is from the middle of the last run. */
const moments = ["while the VM is stopped", "in a short outage", "in a long outage"] as const;

export interface Cell {
  readonly change: keyof typeof changes;
  readonly place: "owner" | "copy";
  readonly moment:
    | (typeof moments)[number]
    | "in a short outage of both"
    /** In these two, the other machine fails, too, and returns only when the VM has gone on without it. */
    | "in an outage of both"
    | "after the other has gone on alone";
  readonly operation: keyof typeof operations;
}

export const isAboutLog = ({ change }: Cell): boolean => change.includes("data director");

export const titleOf = ({ place, change, moment, operation }: Cell): string =>
  `${place}: ${change} ${moment}; ${operation}`;

export const cells: readonly Cell[] = (Object.keys(changes) as Cell["change"][])
  .flatMap((change) => (["owner", "copy"] as const).map((place) => ({ change, place })))
  .flatMap((cell) => moments.map((moment) => ({ ...cell, moment })))
  .flatMap((cell) => (Object.keys(operations) as Cell["operation"][]).map((operation) => ({ ...cell, operation })));

export interface Outcome {
  /** A file or a snapshot has all that the guest had flushed before the change. */
  readonly hasNewest: boolean;
  /** Whether the two copies were equal whenever the VM was at rest, and the state called them in sync. */
  readonly isEqual: boolean;
  /** Whether the VM ends with two copies in sync. */
  readonly isRepaired: boolean;
  /** Whether the disk of the VM comes from the changed file. */
  readonly usesChanged: boolean;
  /** Whether a guest has written to a file that was another one. */
  readonly hasRunOnChanged: boolean;
  readonly damages: readonly Damage[];
  /** Whether the node has learned from the leader that it was rolled back. */
  readonly hasRetired: boolean;
  /** Whether the state has the worker as failed. */
  readonly hasFailed: boolean;
  readonly snapshots: number;
}

function* steps(parts: SimulationParts, ops: CopyOperator, cell: Cell): Steps<Outcome> {
  const { change, place, moment, operation } = cell;
  const { nodes, written } = ops.world;
  yield* ops.createWithCopy();
  const [owner, copy] = [ops.ownerOf(name)!, ops.keeper!];
  const roles = { owner, copy, third: [...nodes.values()].find((node) => node !== owner && node !== copy)! };
  const node = roles[place];
  const other = node === owner ? copy : owner;
  if (change.startsWith("data directory of")) makeLeader(change.includes("leader") ? node : roles.third);
  yield 1_200;
  const earlier = imageOf(node);
  // Otherwise a log that goes back may lose nothing.
  if (isAboutLog(cell)) ops.give({ kind: "kv-put", key: "/later", value: "" });
  yield 4_500;
  if (moment === "while the VM is stopped") yield* stop(ops);
  else switchOff(node);
  if (moment === "in a long outage" || moment === "after the other has gone on alone") yield awayMs;
  if (!(moments as readonly string[]).includes(moment)) switchOff(other);
  const { flushed } = written.get(uuid)!;
  changes[change](node, earlier, flushed);
  // The simulator would end the run for the loss that the change itself is.
  written.clear();
  written.set = () => written;
  // No message outlasts the restore of a data directory.
  if (isAboutLog(cell)) yield 100;
  const isOtherLate = moment === "in an outage of both" || moment === "after the other has gone on alone";
  const hasReboot = node.state !== "up";
  for (const one of nodes.values()) if (one !== other || !isOtherLate) one.start();
  const hasRetired = node.state === "up" && mustRetire(node);
  if (hasRetired || node.state === "lost") roles[place] = yield* rejoinWithPool(parts, node, !hasRetired);
  if (hasReboot) yield 4_000;
  if (isOtherLate) {
    yield 2 * awayMs;
    other.start();
    yield 4_000;
  }
  yield* operations[operation](ops, roles);
  yield* start(ops);
  yield* stop(ops);
  yield 3_000;

  const fileOn = (holder: SimulatedNode | undefined) => holder?.host.volumes.fileOf(uuid);
  const kept = [...nodes.values()].flatMap(({ host }) => host.volumes.kept);
  const versions = [...kept, ...[...nodes.values()].flatMap((one) => fileOn(one) ?? [])];
  const [own, second] = [fileOn(ops.ownerOf(name)), fileOn(ops.keeper)];
  const isRepaired = copyInSync(ops.state!, { uuid }) !== undefined;
  return {
    hasNewest: versions.some(({ records, origin }) => origin === undefined && records >= flushed),
    isEqual: !isRepaired || (own?.records === second?.records && own?.origin === second?.origin),
    isRepaired,
    usesChanged: own?.origin !== undefined,
    hasRunOnChanged: versions.some(({ origin, records }) => origin === "other" && records > freshRecords),
    damages: ops.vm(name)?.damages?.map(({ kind, detail }) => ({ kind, detail })) ?? [],
    hasRetired,
    hasFailed: !isAlive(ops.state!, node.id),
    snapshots: kept.length,
  };
}

export function playCell(cell: Cell, mistake: Mistake = {}) {
  let outcome: Outcome | undefined;
  function* whole(parts: SimulationParts, ops: CopyOperator): Steps {
    outcome = yield* steps(parts, ops, cell);
  }
  const script = (parts: SimulationParts): void => {
    const ops = new CopyOperator(parts);
    ops.run(whole(parts, ops));
  };
  const planted = { name: "stamps", caughtBy: [], ...mistake };
  const isOver = (): boolean => outcome !== undefined;
  const result = simulate({
    nodes: 3,
    clients: 0,
    leases: true,
    seed: 1,
    seconds: 90,
    faults: [],
    planted,
    script,
    isOver,
  });
  return { outcome, result };
}
