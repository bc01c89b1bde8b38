/** Refuses requests that would separate a VM from its volume, delete its last copy, or cancel its failover. */

import { UserError } from "../../../base/errors.ts";
import { mayHaveData } from "../../../core/state-machine/decisions/disks/local-volume.ts";
import { copyObjection } from "../../../core/state-machine/decisions/disks/copy-guard.ts";
import { failoverObjection } from "../../../core/state-machine/decisions/failover/failover-guard.ts";
import { decideSet } from "../../../core/state-machine/decisions/vms/vm-change.ts";
import { commandProblem } from "../../../core/state-machine/check-command.ts";
import type { VmCommand } from "../../../core/state-machine/model/commands.ts";
import {
  getVm,
  getVmByUuid,
  isAlive,
  listCopies,
  listVms,
  replicaOf,
  workerName,
} from "../../../core/state-machine/state/query.ts";
import type { NodeId, VmRecord } from "../../../core/state-machine/model/records.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import { levelOf } from "../../../core/state-machine/model/level.ts";
import {
  hasVolume,
  type CopyRecord,
  containsData,
  wantsReplica,
} from "../../../core/state-machine/model/disks/volume-record.ts";
import { kindOf } from "../../../base/workload-name.ts";
import { errorOf } from "../../membership/guarded-copies.ts";
import { callRoll, type RollCallParts } from "../../membership/roll-call.ts";
import type { VmHere } from "../../peers.ts";
import { slicesOf } from "../slices.ts";

export interface RefusalParts {
  readonly groupMember: { readonly state: ReplicatedState };
  readonly askOwner: (vm: VmRecord, mostMs?: number) => Promise<VmHere>;
}

export type ConfirmationParts = RefusalParts & RollCallParts;

/** Throws if VM `name` has a volume on its worker. A move to the same worker is allowed, since it changes nothing. */
export async function refuseMigrationFromVolume(parts: RefusalParts, name: string, to?: NodeId): Promise<void> {
  const { state } = parts.groupMember;
  const vm = getVm(state, name);
  if (vm === undefined || to === vm.owner || !(await hasDataAtOwner(parts, vm))) return;
  const worker = state.workers.get(vm.owner)?.name ?? vm.owner;
  throw new UserError(
    "WRONG_STATE",
    `VM ${name} has a disk on worker ${worker}, and a disk cannot be moved to another worker yet`,
    {
      node: vm.owner,
      next: `Leave it on ${worker}: when that machine is restarted, the VM starts there again with its disk.`,
    },
  );
}

/** Throws if a worker has a file of another VM in the place of this one. The gate stops one that is silent now. */
export async function refuseForeignFile(parts: RefusalParts, name: string, mostMs: number): Promise<void> {
  const { state } = parts.groupMember;
  const vm = getVm(state, name);
  if (vm?.stamps === undefined) return;
  const nodes = [vm.owner, ...listCopies(state, vm.uuid).map(({ node }) => node)];
  const asked = [...new Set(nodes)].filter((node) => isAlive(state, node));
  const answers = await Promise.all(asked.map((owner) => parts.askOwner({ ...vm, owner }, mostMs)));
  for (const [index, node] of asked.entries()) {
    const uuid = answers[index]?.stampedFor;
    if (uuid === undefined) continue;
    const otherName = getVmByUuid(state, uuid)?.spec.name;
    const other = otherName === undefined ? `the unknown VM ${uuid}` : `VM ${otherName}`;
    const worker = workerName(state, node);
    throw new UserError("CONFLICT", `VM ${name} is not deleted: its disk on ${worker} has the stamp of ${other}`, {
      node,
      next: `On ${worker}, move disk.raw and disk.raw.stamp.json out of the directory ${vm.uuid}. Then run the command again.`,
    });
  }
}

/** Throws if worker `node` has VMs with volumes, because they could not leave it. */
export async function refuseDrainFromVolumes(parts: RefusalParts, node: NodeId): Promise<void> {
  const { state } = parts.groupMember;
  const worker = state.workers.get(node);
  if (worker?.admin !== "active") return;
  const names: string[] = [];
  for await (const vms of slicesOf(listVms(state, node))) {
    const haveData = await Promise.all(vms.map((vm) => hasDataAtOwner(parts, vm)));
    names.push(...vms.filter((_, index) => haveData[index]).map(({ spec }) => spec.name));
  }
  if (names.length === 0) return;
  const have = names.length === 1 ? `VM ${names[0]} has its disk` : `VMs ${names.join(", ")} have their disks`;
  throw new UserError(
    "WRONG_STATE",
    `worker ${worker.name} cannot be drained: ${have} there, and a disk cannot be moved to another worker yet`,
    {
      node,
      next: "Move the other VMs with `blixard vm migrate`. When the machine is restarted, VMs with disks start there again.",
    },
  );
}

/**
 * Throws if the worker of the VM does not confirm that it has the volume. This copy may then be the best one that is
 * left.
 */
export async function refuseLastCopy(parts: ConfirmationParts, copy: CopyRecord, mostMs: number): Promise<void> {
  const { state } = parts.groupMember;
  const vm = getVmByUuid(state, copy.uuid);
  const answer = vm?.disk === "made" ? await confirmedAnswer(parts, vm, mostMs) : undefined;
  if (vm !== undefined) refuseUnsoundFile(state, vm, copy, answer);
  const isConfirmed = answer?.hasData === true;
  const sacrifice = { kind: "forget", node: copy.node, uuid: copy.uuid } as const;
  const objection = copyObjection(state, sacrifice, () => isConfirmed);
  if (objection !== null) throw errorOf(state, sacrifice, objection);
}

/** Throws if the settings give up the replica or the failover, and the owner gives no answer within `mostMs`. */
export async function refuseLostFailover(
  parts: ConfirmationParts,
  command: Extract<VmCommand, { kind: "vm-set" }>,
  mostMs: number,
): Promise<void> {
  const { state } = parts.groupMember;
  const vm = getVm(state, command.name);
  // Leave an unknown VM or an invalid command for the state machine to refuse.
  if (vm === undefined || commandProblem(command, levelOf(state)) !== null) return;
  const decision = decideSet(state, command, 0);
  const changed = decision.accepted ? decision.writes.find((write) => write.table === "vm")?.record : undefined;
  const objection = changed == null ? null : failoverObjection(state, vm, changed);
  if (objection === null) return;
  const answer = await confirmedAnswer(parts, vm, mostMs);
  const replica = changed != null && !wantsReplica(changed.spec) ? replicaOf(state, vm.uuid) : undefined;
  if (replica !== undefined && containsData(replica)) refuseUnsoundFile(state, vm, replica, answer);
  const isConfirmed = vm.disk === "made" ? answer?.hasData === true : answer !== undefined;
  if (!isConfirmed) throw errorOf(state, { node: vm.owner }, objection);
}

/** Throws if the owner has a file, but cannot vouch for it. */
function refuseUnsoundFile(
  replicated: ReplicatedState,
  vm: VmRecord,
  copy: CopyRecord,
  answer: VmHere | undefined,
): void {
  const state = answer?.isChecking === true ? "busy" : (answer?.ownFile ?? "sound");
  if (answer?.hasData !== true || state === "sound") return;
  const { name } = vm.spec;
  const [owner, holder] = [vm.owner, copy.node].map((node) => workerName(replicated, node));
  const [finding, next] = {
    busy: ["cannot be checked at the moment", "Run the command again."],
    doubtful: [
      "may have been changed by another program",
      `If it is the right disk, \`blixard vm start ${name}\` accepts it. Then run the command again.`,
    ],
    damaged: [
      "is damaged, or went back in time",
      `\`blixard vm start ${name} --wait\` starts the VM from its replica, or says what is left.`,
    ],
  }[state] as [string, string];
  const message = `the disk of VM ${name} on ${owner} ${finding}, so the copy on ${holder} may be the only good one`;
  throw new UserError("WRONG_STATE", message, { node: vm.owner, next });
}

/**
 * Returns what the worker of the VM knows about it, or undefined if that worker is silent. It must also answer the
 * leader: one that reaches only this node is about to lose its lease.
 */
async function confirmedAnswer(parts: ConfirmationParts, vm: VmRecord, mostMs: number): Promise<VmHere | undefined> {
  const { groupMember, requests } = parts;
  if (!isAlive(groupMember.state, vm.owner)) return undefined;
  const deadlineMs = requests.clock() + mostMs;
  const answer = await parts.askOwner(vm, mostMs);
  if (answer.hasData === undefined) return undefined;
  const silent = await callRoll(parts, Math.max(1, deadlineMs - requests.clock()), (hasAnswered) =>
    hasAnswered(vm.owner) ? null : vm.owner,
  );
  return silent === null ? answer : undefined;
}

/**
 * Asks the worker whether the VM has data, since the volume may be lost. If the worker does not answer, a VM that has
 * ever been started counts as one with data.
 */
async function hasDataAtOwner(parts: RefusalParts, vm: VmRecord): Promise<boolean> {
  const { name, driver, diskMib } = vm.spec;
  if (kindOf(name) !== "vm" || (diskMib === 0 && driver !== "runner")) return false;
  // The volume moves with its VM.
  if (hasVolume(vm.spec)) return false;
  return (await parts.askOwner(vm)).hasData ?? mayHaveData(vm);
}
