/** Reads and follows the shutdown and the startup of the cluster. The leader carries them out without the command. */

import { counted } from "../../base/counted.ts";
import { UserError } from "../../base/errors.ts";
import type { CallOptions, Connection } from "../../transport/client.ts";
import type { ShutdownStatus } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { nullIfUnavailable } from "../session/user-error.ts";

/** The default timeout, excluding the time for guests to shut down. It outlasts the lease of a dead machine. */
export const shutdownWaitMs = 300_000;

/** Returns null if the daemon knows no shutdown. */
export function presentShutdown(client: Connection, options: CallOptions): Promise<ShutdownStatus | null> {
  return nullIfUnavailable(client.cluster.getShutdown({}, options));
}

export function shutdownText({ phase, waits, count }: ShutdownStatus): string {
  if (phase === "stopping") return `the cluster shuts down, and waits for ${waits}`;
  if (phase === "starting") return `the cluster starts up, and waits for ${waits}`;
  if (phase !== "stopped") return "the cluster is not shut down";
  return `the cluster is shut down, and its machines can be switched off. The startup of ${counted(count, "guest")} waits for ${waits}; \`blixard cluster startup\` begins it at once`;
}

/** Returns the lines for `cluster health`. */
export function shutdownWarnings(status: ShutdownStatus | null): readonly string[] {
  if (status === null) return [];
  return status.phase === "running" ? status.warnings : [shutdownText(status), ...status.warnings];
}

/** Resolves when the cluster has reached `goal`. Throws if another command reverses the shutdown or startup. */
export async function followShutdown(
  daemon: DaemonSession,
  begun: ShutdownStatus,
  goal: "stopped" | "running",
): Promise<ShutdownStatus> {
  const phase = goal === "stopped" ? "stopping" : "starting";
  const what = goal === "stopped" ? "shutdown" : "startup";
  const ended = await daemon.wait<ShutdownStatus>(
    async (client, options) => {
      // The read needs no quorum, because other machines may be switched off as soon as the guests have ended.
      const status = await client.cluster.getShutdown({}, options);
      // Another daemon than the one that has answered the request may lag behind.
      const isOutdated = (status.freshness?.appliedIndex ?? Infinity) < begun.sinceIndex;
      if (status.phase !== phase && !isOutdated) return { done: true, value: status };
      return { done: false, state: shutdownText(isOutdated ? begun : status), extraMs: status.waitMs };
    },
    `the ${what} of the cluster`,
    `The ${what} continues; \`blixard cluster health\` says what it waits for.`,
  );
  if (ended.phase === goal) return ended;
  throw new UserError("CONFLICT", `another command has ended the ${what}: ${shutdownText(ended)}`, {
    next: "`blixard events --kind cluster` says who gave it.",
  });
}
