/** Reads and follows a round of maintenance. The cluster carries it out, so it continues without the command. */

import { UserError } from "../../base/errors.ts";
import type { CallOptions, Connection } from "../../transport/client.ts";
import type { MaintenanceStatus } from "../../transport/messages.generated.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { userErrorOf } from "../../cli/session/failure.ts";
import { notify } from "../../cli/terminal/output.ts";
import { leftDrained, progressText } from "../../cli/views/maintenance-view.ts";

/** Returns null if the daemon knows no rounds. */
export async function lastRound(asked: Connection, options: CallOptions): Promise<MaintenanceStatus | null> {
  try {
    return await asked.cluster.getMaintenance({}, options);
  } catch (error) {
    if (["NOT_IMPLEMENTED", "NOT_INITIALIZED"].includes(userErrorOf(error)?.code ?? "")) return null;
    throw error;
  }
}

const endingSignals = ["SIGTERM", "SIGHUP", "SIGINT"] as const;

export const roundGoesOn = "the round goes on; see `blixard cluster maintain --status` on any member.";

/** The round also restarts the daemon that this command asks. Errors keep their codes, which decide about a retry. */
function rethrowWithRound(thrown: unknown): never {
  const error = userErrorOf(thrown);
  if (error === null) throw thrown;
  throw new UserError(error.code, `${error.message}; the round goes on without this command`, {
    ...error.place,
    next: "See `blixard cluster maintain --status` on another member.",
  });
}

/** Resolves when all machines are done. Throws if the round ends in another way. */
export async function followRound(daemon: DaemonSession, round: number): Promise<MaintenanceStatus> {
  // A shutdown of this machine sends SIGTERM, and the end of an SSH session SIGHUP. The second signal ends the process.
  const interrupt = (signal: NodeJS.Signals): void => {
    notify(`${signal} ends this command, but ${roundGoesOn}`);
    process.kill(process.pid, signal);
  };
  for (const signal of endingSignals) process.once(signal, interrupt);
  try {
    return requireDone(await endOfRound(daemon, round), round);
  } finally {
    for (const signal of endingSignals) process.off(signal, interrupt);
  }
}

function endOfRound(daemon: DaemonSession, round: number): Promise<MaintenanceStatus> {
  return daemon.wait<MaintenanceStatus>(
    async (asked, options) => {
      const status = await asked.cluster
        .getMaintenance({ read: { consistent: true }, withWait: true }, options)
        .catch(rethrowWithRound);
      if (status.round !== round || status.state !== "running") return { done: true, value: status };
      return { done: false, state: `${progressText(status)}${status.waits === "" ? "" : `: ${status.waits}`}` };
    },
    "the round of maintenance to end",
    "The round continues; see `blixard cluster maintain --status`.",
  );
}

function requireDone(ended: MaintenanceStatus, round: number): MaintenanceStatus {
  if (ended.round !== round)
    throw new UserError("CONFLICT", "the round of maintenance has ended, and another one has begun", {
      next: "See `blixard events --kind cluster`.",
    });
  if (ended.state === "done") return ended;
  const left = ended.machines.filter(({ step }) => step !== "done").map(({ name }) => name);
  const again = `To continue, repeat the command with --only ${left.join(",")}.`;
  const next = [...leftDrained(ended).map((text) => `${text}.`), again].join(" ");
  if (ended.state === "failed")
    throw new UserError("FAILED", `the round of maintenance has failed: ${ended.reason}`, { next });
  throw new UserError("CONFLICT", `the round of maintenance was ${ended.state}`, { next });
}
