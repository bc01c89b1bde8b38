/** Waits until a task has ended. */

import type { VmResponse } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { isEnded, whereText } from "../../cli/views/task-view.ts";

/** Resolves to the final state of the task, also if it failed. */
export function awaitTask(daemon: DaemonSession, name: string): Promise<VmResponse> {
  return daemon.wait(
    async (asked, options) => {
      const seen = await asked.task.get({ name, read: { consistent: true } }, options);
      if (seen.vm === null) return { done: false, state: `task ${name} is unknown` };
      return isEnded(seen.vm)
        ? { done: true, value: seen }
        : { done: false, state: `task ${name} is ${whereText(seen.vm)}` };
    },
    `task ${name} to end`,
    `The task continues: see \`blixard task status ${name}\`, and wait longer with --timeout.`,
  );
}
