/** Waits until a VM has reached the wanted state. */

import { UserError } from "../../base/errors.ts";
import type { ReplicaView } from "../../daemon/services/disks/replica-view.ts";
import type { ShownEvent } from "../../core/state-machine/state/events.ts";
import type { CallOptions, Connection } from "../../transport/client.ts";
import type { RequestId, VmResponse, VmView } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { userErrorOf } from "../session/user-error.ts";
import type { CheckResult } from "../session/poll.ts";
import { kindOf, shortName, titleOf } from "../../base/workload-name.ts";
import { detailsIn, exitText } from "./vm-details.ts";
import { waitingWords } from "./vm-words.ts";
import { stopWaitMs } from "./stop-time.ts";
import { inStandardWords, matchPhrase, received } from "../../core/state-machine/texts/phrase-match.ts";
import { notUp } from "../../core/state-machine/model/troubles/vm-troubles.ts";
import { restingState, stateText } from "../../core/state-machine/texts/state-text.ts";

export type VmGoal = "running" | "paused" | "stopped" | "gone";
export const vmGoals = ["running", "paused", "stopped", "gone"] as const satisfies readonly VmGoal[];

/**
 * Default time to wait until a VM runs: its worker fetches the image, and its guest boots. It is longer than the boot
 * deadline, so that the command reports the result of the boot.
 */
export function startWaitMs(bootDeadlineMs = 0): number {
  return Math.max(300_000, bootDeadlineMs + 60_000);
}

/**
 * Requests a change of the workload `name`, which includes its kind. With a goal, it waits until the workload has
 * reached it.
 */
export async function changeVm(
  daemon: DaemonSession,
  name: string,
  goal: VmGoal | null,
  ask: (client: Connection, request: RequestId, options: CallOptions) => Promise<VmResponse>,
  waitingDaemon = (): DaemonSession => daemon,
): Promise<VmResponse & { readonly isUnchanged: boolean }> {
  const changed = await daemon.write(ask);
  const isUnchanged = notifyIfUnchanged(daemon, name, changed);
  const seen = goal === null ? changed : await waitForVm(waitingDaemon(), name, goal, changed);
  return { ...seen, isUnchanged };
}

/** Returns whether the request with this answer has found the workload in the desired state, and tells the user. */
export function notifyIfUnchanged(daemon: DaemonSession, name: string, { vm, index }: VmResponse): boolean {
  // A later index would be that of the worker's report. A restart is `pending`.
  const isUnchanged = vm !== null && vm.changedIndex <= index && restingState(vm) === vm.desired;
  if (isUnchanged) daemon.notify(`${titleOf(name)} was ${vm.desired} already, so nothing was done`);
  return isUnchanged;
}

/** Returns whether a request for a migration has named the worker that has the workload. */
export function staysInPlace(change: VmResponse, to: string): boolean {
  const { vm, index } = change;
  return vm !== null && vm.changedIndex < index && !isMoving(change) && [vm.ownerId, vm.ownerName].includes(to);
}

/** Resolves to the last state of the VM. `change` is the answer to the request; earlier reports are ignored. */
export function waitForVm(daemon: DaemonSession, name: string, goal: VmGoal, change: VmResponse): Promise<VmResponse> {
  return watchVm(daemon, name, goal, (seen) => checkGoal(seen, goal, change, name));
}

/** Waits until a new VM runs, and the replica of its volume, if it has one, is in sync and has the image. */
export function waitForNewVm(daemon: DaemonSession, name: string, created: VmResponse): Promise<VmResponse> {
  return watchVm(daemon, name, "running", (seen) => {
    const result = checkGoal(seen, "running", created, name);
    const { secondCopy } = JSON.parse(seen.vm?.details || "{}") as { secondCopy?: ReplicaView };
    if (!result.done || secondCopy === undefined) return result;
    const { worker, state, lacks, awaitsImage = false } = secondCopy;
    if (awaitsImage) return { done: false, state: `${titleOf(name)} runs, but worker ${worker} ${lacks}` };
    if (state === "in-sync") return result;
    return {
      done: false,
      state: `${titleOf(name)} runs, but ${seen.vm?.doing || "its replica is not in sync yet"}`,
    };
  });
}

/**
 * Waits until a VM has reached the state, for which another command may still ask. Throws if the VM has ended and will
 * not start again.
 */
export function awaitVm(daemon: DaemonSession, name: string, goal: VmGoal): Promise<VmResponse> {
  return watchVm(daemon, name, goal, ({ vm, ...rest }) => {
    if (vm === null) return { done: false, state: "nothing is known of it" };
    const isOver = restingState(vm) === "stopped" || vm.observed === "failed";
    if (vm.observed === goal || (goal === "stopped" && isOver)) return { done: true, value: { vm, ...rest } };
    if (isOver && goal !== "gone" && vm.desired === goal) throw ended(vm, name);
    const isAsked = vm.desired === (goal === "gone" ? "deleted" : goal) || isMoving({ vm, ...rest });
    return {
      done: false,
      state: `${stateOf(vm, name)}${isAsked ? "" : `; no command has asked for it to be ${goal}`}`,
    };
  });
}

/** Waits for the start that ends a move. Throws if another command has cancelled that start. */
export function awaitRestarted(daemon: DaemonSession, name: string): Promise<VmResponse> {
  return watchVm(daemon, name, "running", (seen) => {
    const { vm } = seen;
    if (vm === null) return { done: false, state: "nothing is known of it" };
    if (vm.observed === "running") return { done: true, value: seen };
    if (vm.desired !== "running" && !isMoving(seen)) throw supersededError(vm, "running", name);
    if (vm.desired === "running" && (vm.observed === "stopped" || vm.observed === "failed")) throw ended(vm, name);
    return { done: false, state: stateOf(vm, name) };
  });
}

/**
 * Waits for a live migration. `change` is the response to the migration request. If the VM stays on its worker, throws
 * an error with the advice `next`.
 */
export function awaitMoved(daemon: DaemonSession, name: string, change: VmResponse, next: string): Promise<VmResponse> {
  const from = change.vm?.ownerId;
  const moves = (change.vm?.movingTo ?? "") !== "";
  return watchVm(daemon, name, "running", (seen) => {
    const { vm } = seen;
    if (vm === null) return { done: false, state: "nothing is known of it" };
    if (vm.observed === "failed" || vm.observed === "stopped") throw ended(vm, name);
    if (vm.desired !== "running" && vm.movingTo === "") throw supersededError(vm, "running", name);
    if (vm.observed === "pending" && vm.ownerId !== from && vm.doing === "") {
      const worker = vm.ownerName || vm.ownerId;
      return { done: false, state: `${titleOf(name)} has moved to ${worker}, where it does not run yet` };
    }
    if (vm.movingTo !== "" || vm.observed !== "running") return moving(vm, name);
    if (moves && vm.ownerId === from) {
      throw new UserError(
        "DRIVER_FAILED",
        `${titleOf(name)} stays on its worker: ${vm.failure || "its move was cancelled"}`,
        { node: vm.ownerId, next },
      );
    }
    return { done: true, value: seen };
  });
}

/**
 * Waits for a cold migration, and until the workload runs again if it ran before. Throws if it stays on its worker.
 * `change` is the response to the migration request.
 */
export async function awaitColdMove(daemon: DaemonSession, name: string, change: VmResponse): Promise<VmResponse> {
  // A VM that has changed its worker at once may still have to start there.
  const isUnderWay = change.vm?.desired === "running" || change.vm?.observed === "stopping";
  if (!isMoving(change) && !isUnderWay) return change;
  const moved = isMoving(change)
    ? await watchVm(daemon, name, "moved", (now) =>
        now.vm !== null && isMoving(now) ? moving(now.vm, name) : { done: true, value: now },
      )
    : null;
  const starts = moved === null || moved.vm?.desired === "running";
  const started = () => (moved === null ? awaitVm(daemon, name, "running") : awaitRestarted(daemon, name));
  const seen = starts ? await started() : moved;
  await requireMoved(daemon, name, change, seen, starts ? "still runs on" : "is still on");
  return seen;
}

/**
 * Throws if a move has failed and the VM runs on its former worker.
 * `change` is the answer to the request for the move.
 */
async function requireMoved(
  daemon: DaemonSession,
  name: string,
  change: VmResponse,
  { vm }: VmResponse,
  stays: string,
): Promise<void> {
  const { vm: before, index } = change;
  if (vm === null || vm.ownerId !== before?.ownerId || before.desired !== "stopped") return;
  const why = vm.failure || (await failureSince(daemon, name, index)) || "its move was cancelled";
  throw new UserError("DRIVER_FAILED", `${titleOf(name)} ${stays} ${vm.ownerName || vm.ownerId}: ${why}`, {
    node: vm.ownerId,
    next: "Correct the cause, then move it again.",
  });
}

/**
 * Finds why a migration after entry `since` has failed. The VM's record loses the reason at the next start, so this
 * searches the events. Their texts have the reason after the description of the guest's end.
 */
async function failureSince(daemon: DaemonSession, name: string, since: number): Promise<string> {
  if (kindOf(name) !== "vm") return "";
  const { history } = await daemon.read((client, options) => client.vm.inspect({ name }, options));
  const events = JSON.parse(history) as readonly ShownEvent[];
  const names = ["disk-not-moved", "moved-without-place", "moved-without-return"] as const;
  const failures = events
    .filter(({ index }) => index > since)
    .map(({ text, phrase }) => inStandardWords(matchPhrase(received(text, phrase), ...names)?.[0] ?? "", phrase));
  return failures.findLast((text) => text !== "") ?? "";
}

/** Most waits are over before they ask for the members, which is after about three seconds. */
const pollsForOwner = 10;

const gone: CheckResult<VmResponse> = {
  done: true,
  value: { index: 0, vm: null, freshness: null, dataNote: "", warnings: [], notes: [] },
};

export function watchVm(
  daemon: DaemonSession,
  name: string,
  goal: VmGoal | "moved",
  check: (seen: VmResponse) => CheckResult<VmResponse>,
): Promise<VmResponse> {
  let polls = 0;
  return daemon.wait(
    async (client, options) => {
      try {
        const seen = await getWorkload(client, name, options);
        const result = check(seen);
        if (!result.done && seen.vm !== null && goal === "running") refuseLateGuest(seen.vm, name);
        if (!result.done && seen.vm !== null && ++polls % pollsForOwner === 0)
          await requireOwner(client, seen.vm, name, options);
        // A restart is `pending` while its former guest shuts down.
        const mayShutDown = seen.vm?.observed === "stopping" || seen.vm?.observed === "pending";
        return result.done || seen.vm === null || !mayShutDown ? result : { ...result, extraMs: stopWaitMs(seen.vm) };
      } catch (thrown) {
        if (goal === "gone" && userErrorOf(thrown)?.code === "NOT_FOUND") return gone;
        throw thrown;
      }
    },
    `${titleOf(name)} to be ${goal}`,
    `See why with ${commandOf(name, "status")} and ${commandOf(name, "logs")}; the cluster continues to try.`,
  );
}

function refuseLateGuest({ troubles = [], ownerId, ownerName }: VmView, name: string): void {
  const late = troubles.find(({ kind }) => kind === notUp);
  if (late === undefined) return;
  throw new UserError("DRIVER_FAILED", `${titleOf(name)} has not come up on ${ownerName || ownerId}: ${late.reason}`, {
    node: ownerId,
    next: `${commandOf(name, "logs")} prints its whole console. If it works without a login prompt, install the guest agent in it.`,
  });
}

/** Throws if a VM waits for a worker that has left the cluster. One that is only silent may come back by itself. */
async function requireOwner(client: Connection, vm: VmView, name: string, options: CallOptions): Promise<void> {
  const { observed, ownerId, ownerName, diskMib, status } = vm;
  const needsOwner = diskMib > 0 && !status?.sharedPool && status?.secondCopy?.state !== "in-sync";
  if (!needsOwner || ownerId === "" || !["waiting", "stopping"].includes(observed)) return;
  // A user of projects sees no members.
  const { members = [] } = (await client.cluster.nodeStatus({}, options)).groups[0] ?? {};
  if (members.length === 0 || members.some(({ id }) => id === ownerId)) return;
  const why = `worker ${ownerName || ownerId}, which has its disk, was removed from the cluster`;
  throw new UserError("WRONG_STATE", `${titleOf(name)} stays ${observed}: ${why}`, {
    next: `The request is stored. See the ways out with ${commandOf(name, "status")}.`,
  });
}

function getWorkload(client: Connection, name: string, options: CallOptions): Promise<VmResponse> {
  const request = { name: shortName(name), read: { consistent: true } };
  return client[kindOf(name)].get(request, options);
}

/** Returns the command line that applies `verb` to the workload. */
function commandOf(name: string, verb: string): string {
  return `\`blixard ${kindOf(name)} ${verb} ${shortName(name)}\``;
}

/** Evaluates one check. Throws if the goal cannot be reached any more. */
export function checkGoal(seen: VmResponse, goal: VmGoal, change: VmResponse, name: string): CheckResult<VmResponse> {
  const { vm } = seen;
  if (vm === null) return { done: false, state: "nothing is known of it" };
  const isAnother = vm.uuid !== (change.vm?.uuid ?? vm.uuid);
  if (isAnother && goal === "gone") return gone;
  if (isAnother) throw replaced(name);
  if (restingState(vm) === goal && vm.desired === goal) return { done: true, value: seen };
  // A VM whose disk is damaged moves to its replica before it starts.
  if (goal === "running" && isMoving(seen)) return moving(vm, name);
  const reported = vm.changedIndex > (change.vm?.changedIndex ?? change.index);
  const over = vm.observed === "failed" || ((goal === "running" || goal === "paused") && vm.observed === "stopped");
  if (goal === "stopped" && vm.observed === "failed" && vm.desired === "stopped") return { done: true, value: seen };
  if ((goal === "running" || goal === "paused") && reported && over) throw ended(vm, name);
  if (goal !== "gone" && vm.desired !== goal) throw supersededError(vm, goal, name);
  return { done: false, state: stateOf(vm, name) };
}

export function isMoving({ vm }: VmResponse): boolean {
  return (JSON.parse(vm?.details || "{}") as { moving?: true }).moving === true;
}

/** Counts as progress, because large migrations take hours. The worker itself aborts a migration that stalls. */
function moving(vm: VmView, name: string): CheckResult<never> {
  return { done: false, state: stateOf(vm, name), showsProgress: vm.doing !== "" };
}

function stateOf(vm: VmView, name: string): string {
  const why = vm.doing || waitingWords(detailsIn(vm));
  const doing = why ? `: ${why}` : "";
  return `${stateText(name, vm.observed, vm.desired, vm.ownerName || vm.ownerId)}${doing}`;
}

function ended(vm: VmView, name: string): UserError {
  const why = vm.failure || exitText(vm.exit) || "no reason was reported";
  return new UserError(
    "DRIVER_FAILED",
    `${titleOf(name)} ${vm.observed === "failed" ? "failed" : "ended"} on ${vm.ownerName || vm.ownerId}: ${why}`,
    {
      node: vm.ownerId,
      next: `Correct the cause, then start it again with ${commandOf(name, "start")}. ${commandOf(name, "logs")} prints its whole console.`,
    },
  );
}

function supersededError(vm: VmView, goal: VmGoal, name: string): UserError {
  return new UserError(
    "CONFLICT",
    `another command requested ${titleOf(name)} to be ${vm.desired} while this one waited for it to be ${goal}`,
    {
      next: `See ${commandOf(name, "status")}.`,
    },
  );
}

function replaced(name: string): UserError {
  return new UserError(
    "CONFLICT",
    `${titleOf(name)} was deleted and another of that name was created while this command waited`,
  );
}
