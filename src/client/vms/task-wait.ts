/** Waits until a task has ended. */

import type { VmResponse, VmView } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import type { Program, RestartPolicy } from "../../core/state-machine/model/records.ts";
import { detailsIn } from "./vm-details.ts";

/** Resolves to the final state of the task, also if it failed. */
export function awaitTask(daemon: DaemonSession, name: string): Promise<VmResponse> {
  const waitLonger = daemon.limitAdvice((limit) => `, and wait longer with ${limit}`);
  return daemon.wait(
    async (client, options) => {
      const seen = await client.task.get({ name, read: { consistent: true } }, options);
      if (seen.vm === null) return { done: false, state: `task ${name} is unknown` };
      return isEnded(seen.vm)
        ? { done: true, value: seen }
        : { done: false, state: `task ${name} is ${whereText(seen.vm)}` };
    },
    `task ${name} to end`,
    `The task continues: see \`blixard task status ${name}\`${waitLonger}.`,
  );
}

interface Details {
  readonly state: string;
  readonly run: Program;
  readonly timeoutMs: number;
  readonly restart?: RestartPolicy;
  readonly attempts?: number;
  readonly output?: string;
}

/** Final states of a task. */
const ends: readonly string[] = ["completed", "failed", "timed-out", "cancelled"];

export function isEnded(task: VmView): boolean {
  return ends.includes(detailsOf(task).state);
}

/** Returns a text such as `running on n2, attempt 1 of 3`. */
export function whereText(task: VmView): string {
  const on = task.ownerName || task.ownerId;
  const why = task.failure === "" ? "" : `, ${task.failure}`;
  return `${detailsOf(task).state}${on === "" ? "" : ` on ${on}`}, attempt ${attemptText(task)}${why}`;
}

export function allowed(restart: RestartPolicy | undefined): number {
  return restart === undefined || restart.when === "never" ? 1 : restart.limit + 1;
}

export function attemptText(task: VmView): string {
  const { restart, attempts = 0 } = detailsOf(task);
  return `${attempts + 1} of ${allowed(restart)}`;
}

export function detailsOf(task: VmView): Details {
  return { state: "unknown", run: { argv: [] }, timeoutMs: 0, ...detailsIn<Details>(task) };
}
