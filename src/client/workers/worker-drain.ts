/** Waits until a worker is drained, or until its VMs have returned. */

import { hostname } from "node:os";
import type { WorkerResponse } from "../../transport/messages.generated.ts";
import { userName } from "../../system/user-account.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { listWorkloads } from "../vms/workload-list.ts";
import { drainWaitMs, killWarnings } from "../vms/stop-time.ts";

/** Time for a plan, for which the daemon asks workers about their guests. */
export const planMs = 60_000;

/** Prefixes the text of a fencing confirmation with `USER@HOST`. */
export function assertedBy(said: string): string {
  return `${userName()}@${hostname()}: ${said}`.slice(0, 256);
}

/** `begun` is the response to the drain request. Resolves to the drained worker and warnings about killed guests. */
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
