/**
 * The safety check for all commands that give up a copy of a volume, or a failover. A daemon runs it before the
 * proposal, with the workers that answer at that moment. From level 7 on, the state machine runs it again, with those
 * that have a lease. `vm delete` skips it, because the loss is its purpose. `failover-guard.ts` guards the settings of
 * a VM.
 */

import { refuse, type Refused } from "../../model/decision.ts";
import { copyOrderLevel, levelOf } from "../../model/level.ts";
import type { NodeId, VmRecord } from "../../model/records.ts";
import { type CopyRecord, containsData, isAsNew } from "../../model/disks/volume-record.ts";
import { copyInSync, getVmByUuid, isAlive, listCopies, workerName } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import type { Phrase } from "../../texts/phrase.ts";
import { phrase } from "../../texts/wording.ts";
import { placeReplica } from "../placement/placement.ts";

/** An operation that gives up copies on `node`. `others` are workers removed with it. `forget` concerns one VM. */
export type Sacrifice =
  | { readonly kind: "drain"; readonly node: NodeId }
  | { readonly kind: "remove"; readonly node: NodeId; readonly others?: readonly NodeId[] }
  | { readonly kind: "forget"; readonly node: NodeId; readonly uuid: string };

export interface CopyObjection {
  readonly problem: Phrase;
  /** What the operator can do, for the first affected VM. */
  readonly advice: Phrase;
}

export interface StoredCopy {
  readonly vm: VmRecord;
  readonly copy: CopyRecord;
}

type Answers = (node: NodeId) => boolean;

/** Maximum number of VMs that an objection names. The others are only counted. */
const namedLimit = 10;

/** Returns why the command must not be given, or null. */
export function copyObjection(
  state: ReplicatedState,
  sacrifice: Sacrifice,
  hasAnswered: Answers = () => true,
): CopyObjection | null {
  const { node } = sacrifice;
  const answers: Answers = (other) => isAlive(state, other) && hasAnswered(other);
  if (sacrifice.kind === "forget") return toForgetting(state, sacrifice.uuid, node, answers);
  // The copies on a failed worker are out of reach already, and nothing else lets the cluster go on without them.
  // Those on a node that is no worker were given up when its worker was removed.
  if (!isAlive(state, node) || !state.workers.has(node)) return null;
  const others = sacrifice.kind === "remove" ? (sacrifice.others ?? []) : [];
  return (
    toLastCopies(state, node, (other) => answers(other) && !others.includes(other)) ??
    (sacrifice.kind === "remove" ? toRemoval(state, node) : null) ??
    toSilentSuccessor(state, node, answers)
  );
}

/** The safety check as the state machine runs it. */
export function copyRefusal(state: ReplicatedState, sacrifice: Sacrifice): Refused | null {
  const objection = levelOf(state) < copyOrderLevel ? null : copyObjection(state, sacrifice);
  return objection && refuse("WRONG_STATE", "problem-with-advice", objection.problem, objection.advice);
}

/** Returns the copies on `node` that may have data which no other worker that answers has. */
export function lastCopiesOn(
  state: ReplicatedState,
  node: NodeId,
  answers: Answers = (other) => isAlive(state, other),
): readonly StoredCopy[] {
  const isCovered = (copy: CopyRecord): boolean =>
    listCopies(state, copy.uuid).some((other) => other.node !== node && answers(other.node) && isAsNew(other, copy));
  return copiesOn(state, node).filter(({ vm, copy }) => vm.disk !== "shared" && !answers(vm.owner) && !isCovered(copy));
}

/** Returns the copies on `node` that have data of a VM that exists. */
export function copiesOn(state: ReplicatedState, node: NodeId): readonly StoredCopy[] {
  return listCopies(state).flatMap((copy) => {
    const vm = copy.node === node && containsData(copy) ? getVmByUuid(state, copy.uuid) : undefined;
    return vm === undefined || vm.desired === "deleted" || vm.disk === "absent" ? [] : [{ vm, copy }];
  });
}

/** Objects to forgetting a copy while the owner does not answer, because the copy may be the best one left. */
function toForgetting(state: ReplicatedState, uuid: string, node: NodeId, answers: Answers): CopyObjection | null {
  const vm = getVmByUuid(state, uuid);
  if (vm?.disk !== "made" || answers(vm.owner)) return null;
  const name = vm.spec.name;
  const owner = workerName(state, vm.owner);
  return {
    problem: phrase("disk-unconfirmed", name, owner, workerName(state, node)),
    advice: phrase("await-owner", name, owner),
  };
}

function toLastCopies(state: ReplicatedState, node: NodeId, answers: Answers): CopyObjection | null {
  const last = lastCopiesOn(state, node, answers);
  const [first] = last;
  if (first === undefined) return null;
  const name = first.vm.spec.name;
  const owner = workerName(state, first.vm.owner);
  const silent = [...new Set(last.map(({ vm }) => workerName(state, vm.owner)))].slice(0, namedLimit).join(", ");
  return {
    problem: phrase("last-copy-there", workerName(state, node), namesOf(last), silent),
    advice: phrase(first.copy.state === "in-sync" ? "start-from-copy" : "start-from-older-copy", name, owner),
  };
}

/** A drain leaves these copies where they are. A removal gives them up. */
function toRemoval(state: ReplicatedState, node: NodeId): CopyObjection | null {
  const worker = workerName(state, node);
  const stored = copiesOn(state, node);
  const only = stored.filter(({ copy }) => copy.isOnly === true);
  if (only[0] !== undefined)
    return {
      problem: phrase("only-copy-there", worker, namesOf(only)),
      advice: phrase("clone-or-forget", only[0].vm.spec.name, worker),
    };
  const bound = stored.filter(
    ({ vm, copy }) => copy.state === "in-sync" && typeof placeReplica(state, vm) !== "string",
  );
  if (bound[0] === undefined) return null;
  return {
    problem: phrase("failover-there", worker, namesOf(bound)),
    advice: phrase("add-worker-for-copy", bound[0].vm.spec.name),
  };
}

/**
 * Objects if a replica could move to a worker that does not answer. Below level 10, a replica is excluded before its
 * replacement is filled; from then on, the drain would wait for that worker. A VM that leaves a worker leaves its copy
 * there. Each placement affects the next, so any worker that accepts VMs may be chosen.
 */
function toSilentSuccessor(state: ReplicatedState, node: NodeId, answers: Answers): CopyObjection | null {
  const silent = state.workers.keys().filter((other) => {
    const { admin, drivers = [] } = state.workers.get(other) ?? {};
    return admin === "active" && drivers.includes("qemu") && isAlive(state, other) && !answers(other);
  });
  if (silent.length === 0) return null;
  const traded = [...state.replicaHolders.keys()].sort().flatMap((uuid) => {
    const vm = getVmByUuid(state, uuid);
    const copy = copyInSync(state, { uuid });
    if (vm === undefined || copy === undefined || ![vm.owner, copy.node].includes(node)) return [];
    const successor = silent.find((other) => other !== vm.owner && other !== copy.node);
    return successor === undefined ? [] : [{ vm, successor }];
  });
  if (traded[0] === undefined) return null;
  const successor = workerName(state, traded[0].successor);
  return { problem: phrase("copy-to-silent", namesOf(traded), successor), advice: phrase("await-worker", successor) };
}

function namesOf(stored: readonly Pick<StoredCopy, "vm">[]): Phrase {
  const names = stored.map(({ vm }) => vm.spec.name).sort();
  return phrase(
    "vm-names",
    names.slice(0, namedLimit).join(", "),
    names.length,
    Math.max(0, names.length - namedLimit),
  );
}
