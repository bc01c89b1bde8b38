/** Follows a round of maintenance. A signal ends the command, but not the round. */

import { UserError } from "../../../base/errors.ts";
import type { MaintenanceStatus } from "../../../transport/messages.generated.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";
import { notify } from "../../terminal/output.ts";
import { endOfRound, leftDrained } from "../../../client/workers/maintenance-round.ts";

const endingSignals = ["SIGTERM", "SIGHUP", "SIGINT"] as const;

export const roundGoesOn = "the round goes on; see `blixard cluster maintain --status` on any member.";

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
