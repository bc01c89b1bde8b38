/** Waits until a worker is drained, and prints each VM that leaves it (`worker drain --monitor`). */

import { hostname } from "node:os";
import { UserError } from "../../base/errors.ts";
import type { WorkerResponse } from "../../transport/messages.generated.ts";
import { userName } from "../../system/user-account.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { confirmByTyping, type ConfirmFlags, inCluster } from "../../cli/terminal/confirm.ts";
import { listWorkloads } from "../vms/workload-list.ts";
import { drainWaitMs, killWarnings } from "../vms/stop-time.ts";

/** Time for a plan, for which the daemon asks workers about their guests. */
export const planMs = 60_000;

const assertionLimit = 160;
/** A question or a note names so many bound VMs, and counts the others. */
const mostNamed = 20;

/** Parses the operator's statement that a machine is off. Throws `UserError INVALID_ARGUMENT`. */
export function parseAssertion(text: string): string {
  const said = text.trim();
  if (said !== "" && said.length <= assertionLimit && !/\p{Cc}/u.test(said)) return said;
  throw new UserError("INVALID_ARGUMENT", `an assertion must be a line of 1 to ${assertionLimit} characters`, {
    next: 'Say how you know that the machine is off, for example --assert "powered off, checked by hand".',
  });
}

/** Returns the statement with the name of its user. */
export function assertedBy(said: string): string {
  return `${userName()}@${hostname()}: ${said}`.slice(0, 256);
}

/**
 * Asks for the name of the worker, unless a flag stands for it. Only the name releases bound VMs: no lease ends them,
 * so a script that always says yes must not.
 */
export async function confirmOff(
  daemon: DaemonSession,
  node: string,
  flags: ConfirmFlags & { readonly confirm: string | undefined },
): Promise<{ readonly releasesBound?: true; readonly notes: readonly string[] }> {
  if (flags.confirm !== undefined && flags.confirm !== node)
    throw new UserError("INVALID_ARGUMENT", `--confirm names ${flags.confirm}, not ${node}`, {
      next: "Nothing was changed. Give the same name twice.",
    });
  // Without a terminal the question is refused, and no daemon needs to be asked.
  const bound = flags.yes || flags.confirm !== undefined || process.stdin.isTTY ? await boundVms(daemon, node) : "";
  if (flags.confirm === undefined && flags.yes) {
    const stay = `these VMs are bound to ${node} and stay: ${bound}. To let them leave, add --confirm ${node}`;
    return { notes: bound === "" ? [] : [stay] };
  }
  const leave = bound === "" ? "" : ` These VMs are bound to it, and no lease ends them: ${bound}.`;
  if (flags.confirm === undefined) await confirmByTyping(node, inCluster(flags, `${offMeaning(node)}${leave}`));
  const released = `no longer held back by their bond: ${bound}. One with a disk waits for \`blixard vm start NAME --accept-data-loss\``;
  return { releasesBound: true, notes: bound === "" ? [] : [released] };
}

/** Returns the bound VMs of the worker as text, each with its state. */
async function boundVms(daemon: DaemonSession, node: string): Promise<string> {
  const { vms } = await listWorkloads(daemon, "vm", true);
  const bound = vms
    .filter(({ ownerId, ownerName }) => ownerId === node || ownerName === node)
    .filter(({ details }) => (JSON.parse(details || "{}") as { failover?: string }).failover === "never")
    .map(({ name, desired }) => `${name} (wanted ${desired})`);
  const more = bound.length - mostNamed;
  return `${bound.slice(0, mostNamed).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}

/** Explains the consequences of the statement that a machine is off. */
function offMeaning(node: string): string {
  return `The VMs of ${node} that have no disk are started elsewhere at once. If the machine still runs them, they run twice and can damage data that they share. Only your statement prevents this.`;
}

/** Waits for the drain that `begun` has answered. Resolves to the worker, and to warnings about killed guests. */
export async function monitorDrain(daemon: DaemonSession, node: string, begun: WorkerResponse) {
  const list = async () => (await listWorkloads(daemon, "vm", false)).vms;
  const leaving = (await list()).filter(({ ownerId }) => ownerId === begun.worker?.nodeId);
  const seen = await awaitDrained(daemon, node, drainWaitMs(leaving));
  const left = (await list()).filter(({ uuid }) => leaving.some((vm) => vm.uuid === uuid));
  return { seen, warnings: killWarnings(left, begun.index) };
}

/** Resolves to the last state of the worker. `extraMs` is the time that its guests have to shut down. */
function awaitDrained(daemon: DaemonSession, node: string, extraMs: number): Promise<WorkerResponse> {
  return daemon.wait(
    async (asked, options) => {
      const { workers } = await asked.worker.list({ read: { consistent: true } }, options);
      const worker = workers.find((one) => one.nodeId === node || one.name === node);
      if (worker === undefined) return { done: false, state: `worker ${node} is unknown` };
      if (worker.admin === "drained") return { done: true, value: { index: 0, worker, withoutKvm: null } };
      if (worker.admin === "active") return { done: false, state: `worker ${worker.name} was made active again` };
      const reasons = worker.staying.map(({ reason }) => `; ${reason}`).join("");
      return {
        done: false,
        extraMs,
        state: `worker ${worker.name} is draining: ${worker.vms} of its VMs, services and tasks ${worker.vms === 1 ? "is" : "are"} left${reasons}`,
      };
    },
    `worker ${node} to be drained`,
    `The cluster continues to try; \`blixard worker status ${node}\` shows what stays, and \`blixard worker undrain ${node}\` ends the drain.`,
  );
}

/** Returns the note for a cluster that has begun a drain with restarts, although a live one was asked for. */
export function restartNotes({ worker }: WorkerResponse): readonly string[] {
  const restarts = worker?.admin === "draining" && worker.vms > 0 && worker.drain === null;
  return restarts ? ["running VMs restart, because drains move them live only from level 6 on"] : [];
}

/** Resolves to the state of the worker when each of its VMs has returned, or cannot. */
export function awaitReturned(daemon: DaemonSession, node: string): Promise<WorkerResponse> {
  return daemon.wait(
    async (asked, options) => {
      const { workers } = await asked.worker.list({ read: { consistent: true } }, options);
      const worker = workers.find((one) => one.nodeId === node || one.name === node);
      if (worker === undefined) return { done: false, state: `worker ${node} is unknown` };
      const left = worker.drain?.returning ?? 0;
      if (left === 0) return { done: true, value: { index: 0, worker, withoutKvm: null } };
      return { done: false, state: `worker ${worker.name} waits for ${left} of its VMs and services` };
    },
    `the VMs of worker ${node} to return`,
    `The cluster continues to try; \`blixard worker status ${node}\` shows how far it is.`,
  );
}
