/** Reads and awaits a round of maintenance. The cluster carries it out, so it continues without the command. */

import { UserError } from "../../base/errors.ts";
import type { CallOptions, Connection } from "../../transport/client.ts";
import type { MaintenanceStatus } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { nullIfUnavailable, requireUserError } from "../session/user-error.ts";

/** Returns null if the daemon knows no rounds. */
export function lastRound(client: Connection, options: CallOptions): Promise<MaintenanceStatus | null> {
  return nullIfUnavailable(client.cluster.getMaintenance({}, options));
}

/** The round also restarts the daemon that this command asks. Errors keep their codes, which decide about a retry. */
function rethrowWithRound(thrown: unknown): never {
  const error = requireUserError(thrown);
  throw new UserError(error.code, `${error.message}; the round goes on without this command`, {
    ...error.place,
    next: "See `blixard cluster maintain --status` on another member.",
  });
}

export function endOfRound(daemon: DaemonSession, round: number): Promise<MaintenanceStatus> {
  return daemon.wait<MaintenanceStatus>(
    async (client, options) => {
      const status = await client.cluster
        .getMaintenance({ read: { consistent: true }, withWait: true }, options)
        .catch(rethrowWithRound);
      if (status.round !== round || status.state !== "running") return { done: true, value: status };
      return { done: false, state: `${progressText(status)}${status.waits === "" ? "" : `: ${status.waits}`}` };
    },
    "the round of maintenance to end",
    "The round continues; see `blixard cluster maintain --status`.",
  );
}

/** Names the machines that a round has left drained, with the command to undrain each. */
export function leftDrained({ state, machines }: MaintenanceStatus): readonly string[] {
  const drained = state === "running" ? [] : machines.filter(({ isDrained }) => isDrained);
  return drained.map(
    ({ name }) => `${name} stays drained; when it is well, run \`blixard worker undrain ${name} --return\``,
  );
}

/** Returns where a running round is, such as `n2 (2 of 3), step drain`. */
export function progressText({ machines }: MaintenanceStatus): string {
  const at = machines.findIndex(({ step }) => step !== "done");
  const { name = "", step = "" } = machines[at] ?? {};
  return `${name} (${at + 1} of ${machines.length}), ${step === "pending" ? "next" : `step ${step}`}`;
}

/** Returns the warnings for `cluster health`. */
export function maintenanceWarnings(status: MaintenanceStatus | null): readonly string[] {
  if (status === null) return [];
  if (status.state === "running") return [`a round of maintenance is in progress: ${progressText(status)}`];
  const why = status.reason === "" ? "" : ` (${status.reason})`;
  return leftDrained(status).map((text) => `the last round of maintenance has ${status.state}${why}: ${text}`);
}
