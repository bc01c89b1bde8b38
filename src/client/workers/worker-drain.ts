/** Waits until a worker is drained, or until its VMs have returned. */

import { hostname } from "node:os";
import { UserError } from "../../base/errors.ts";
import type { CallOptions, Connection } from "../../transport/client.ts";
import type { WorkerResponse, WorkerView } from "../../transport/messages.generated.ts";
import { userName } from "../../base/os/user-account.ts";
import { realClock } from "../session/clock.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { listWorkloads } from "../vms/workload-list.ts";
import { drainWaitMs, killWarnings } from "../vms/stop-time.ts";

/** Time for a plan, for which the daemon asks workers about their guests. */
export const planMs = 60_000;
/** Between two moves of a drain, nothing is under way for a moment. */
const stuckMs = 5_000;

/** Prefixes the text of a fencing confirmation with its author, by default the `USER@HOST` of this process. */
export function assertedBy(said: string, author = `${userName()}@${hostname()}`): string {
  return `${author}: ${said}`.slice(0, 256);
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
  let stuckSinceMs: number | undefined;
  return daemon.wait(
    async (client, options) => {
      const worker = await presentWorker(client, node, options);
      if (worker.admin === "drained") return { done: true, value: { index: 0, worker, withoutKvm: null } };
      if (worker.admin === "active") throw overruled(`ended the drain of worker ${worker.name}`);
      const reasons = worker.staying.map(({ reason }) => `; ${reason}`).join("");
      stuckSinceMs = worker.isStuck ? (stuckSinceMs ?? realClock.now()) : undefined;
      if (stuckSinceMs !== undefined && realClock.now() - stuckSinceMs >= stuckMs)
        throw new UserError("WRONG_STATE", `the drain of worker ${worker.name} cannot end by itself${reasons}`, {
          next: `It goes on when you correct that. \`blixard worker undrain ${worker.name}\` ends it.`,
        });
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

/** Resolves to the state of the worker when each of its VMs has returned, or cannot. */
export function awaitReturned(daemon: DaemonSession, node: string): Promise<WorkerResponse> {
  return daemon.wait(
    async (client, options) => {
      const worker = await presentWorker(client, node, options);
      if (worker.admin !== "active") throw overruled(`drained worker ${worker.name} again`);
      const left = worker.drain?.returning ?? 0;
      if (left === 0) return { done: true, value: { index: 0, worker, withoutKvm: null } };
      return { done: false, state: `worker ${worker.name} waits for ${left} of its VMs and services` };
    },
    `the VMs of worker ${node} to return`,
    `The cluster continues to try; \`blixard worker status ${node}\` shows how far it is.`,
  );
}

async function presentWorker(client: Connection, node: string, options: CallOptions): Promise<WorkerView> {
  const { workers } = await client.worker.list({ read: { consistent: true } }, options);
  const worker = workers.find((one) => one.nodeId === node || one.name === node);
  if (worker === undefined) throw overruled(`removed worker ${node}`);
  return worker;
}

function overruled(what: string): UserError {
  return new UserError("CONFLICT", `another command has ${what} while this one waited`, {
    next: "`blixard events --kind worker` says who gave it.",
  });
}
