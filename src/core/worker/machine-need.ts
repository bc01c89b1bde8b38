/**
 * Decides whether guests on other workers need a machine that shuts down (row W15). When a UPS powers all machines off,
 * those without VMs would otherwise leave first, and take the quorum and the replicas with them.
 *
 * Two machines never wait for each other: only guests keep a machine, and each guest ends within its stop timeout.
 */

import { titleOf } from "../../base/workload-name.ts";
import { isUp } from "../state-machine/decisions/migrations/planned-move.ts";
import { hasNoProcess } from "../state-machine/decisions/vms/vm-patch.ts";
import { isPinned } from "../state-machine/model/vms/pinning.ts";
import type { NodeId, VmRecord } from "../state-machine/model/records.ts";
import { copyInSync, getVmByUuid, workerName } from "../state-machine/state/query.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import { isTask } from "../state-machine/model/vms/task-state.ts";
import { isShutDown } from "../state-machine/state/shutdown.ts";

export interface MemberAnswer {
  readonly id: NodeId;
  /** Null: the member has not answered. `endingGuests` are the uuids of the guests that its machine still ends. */
  readonly status: { readonly stopping: boolean; readonly endingGuests: readonly string[] } | null;
}

export interface NeedView {
  readonly state: ReplicatedState;
  readonly nowMs: number;
  readonly voters: readonly NodeId[];
  readonly survey: readonly MemberAnswer[];
  /** Whether this daemon has a connection to that one. */
  readonly isReachable: (node: NodeId) => boolean;
}

/** The signal of a UPS reaches the machines some seconds apart, and each stops other services before the daemon. */
const signalSpreadMs = 30_000;
/** A machine counts as off after this silence. If that is wrong, the shutdown of its guests is cut short. */
const silenceMs = 10_000;

export class MachineNeed {
  readonly #self: NodeId;
  readonly #sinceMs: number;
  /** The last answer of each member. */
  readonly #answers = new Map<NodeId, { readonly endingGuests: readonly string[]; readonly atMs: number }>();

  constructor(self: NodeId, nowMs: number) {
    this.#self = self;
    this.#sinceMs = nowMs;
  }

  /** Returns why the machine must stay, or null. */
  step(view: NeedView): string | null {
    const { state, nowMs, survey } = view;
    const others = survey.filter(({ id }) => id !== this.#self);
    for (const { id, status } of others)
      if (status !== null) this.#answers.set(id, { endingGuests: status.endingGuests, atMs: nowMs });
    const describe = (vm: VmRecord): string => `${titleOf(vm.spec.name)} on ${workerName(state, vm.owner)}`;
    const ending = others.flatMap((member) => this.#endingOn(member, view));
    const copied = ending.find((vm) => copyInSync(state, vm)?.node === this.#self);
    if (copied !== undefined) return `${describe(copied)} is shutting down, and writes its replica here`;
    if (!this.#takesQuorum(view)) return null;
    if (ending[0] !== undefined) return `${describe(ending[0])} is shutting down, and needs the quorum`;
    if (nowMs - this.#sinceMs >= signalSpreadMs) return null;
    const running = others.filter(({ status }) => status?.stopping === false).flatMap(({ id }) => guestsOn(state, id));
    const exposed = running.find((vm) => !isPinned(vm) || copyInSync(state, vm) !== undefined);
    return exposed === undefined ? null : `${describe(exposed)} needs the quorum, and its machine may shut down soon`;
  }

  #endingOn({ id, status }: MemberAnswer, { state, nowMs, isReachable }: NeedView): readonly VmRecord[] {
    // The member is slow, so any of its guests may be shutting down.
    if (status === null && isReachable(id)) return guestsOn(state, id);
    const answer = this.#answers.get(id);
    if (answer === undefined || nowMs - answer.atMs >= silenceMs) return [];
    const withMachine = answer.endingGuests.flatMap((uuid) => getVmByUuid(state, uuid) ?? []);
    // A machine that shuts down reports no end of a guest to the log, so only its answer counts.
    if (status?.stopping === true) return withMachine;
    return [...withMachine, ...guestsOn(state, id).filter((vm) => !isUp(vm) || (isShutDown(state) && !isTask(vm)))];
  }

  /** Returns whether a quorum exists now, but would not without the voters that are shutting down. */
  #takesQuorum({ voters, survey, isReachable }: NeedView): boolean {
    if (!voters.includes(this.#self)) return false;
    const others = survey.filter(({ id }) => id !== this.#self && voters.includes(id));
    const present = others.filter(({ id, status }) => status !== null || isReachable(id) || this.#answers.has(id));
    const staying = others.filter(({ status }) => status?.stopping === false);
    const majority = Math.floor(voters.length / 2) + 1;
    return present.length + 1 >= majority && staying.length < majority;
  }
}

/** Returns the workloads of a worker that may have a process. */
function guestsOn(state: ReplicatedState, node: NodeId): readonly VmRecord[] {
  const vms = [...(state.active.get(node) ?? [])].sort().flatMap((name) => state.vms.get(name) ?? []);
  return vms.filter((vm) => !hasNoProcess(vm));
}
