/** Keeps the daemon of a machine that shuts down running while guests on other workers need it (row W15). */

import type { NodeId } from "../state-machine/model/records.ts";
import type { ReplicatedState } from "../state-machine/state/state.ts";
import { MachineNeed, type MemberAnswer } from "../worker/machine-need.ts";
import type { Clock, Pending, ShellLog } from "./ports.ts";
import { type Task, wait } from "./task.ts";

export interface StayPorts {
  readonly self: NodeId;
  readonly state: () => ReplicatedState;
  readonly voters: () => readonly NodeId[];
  readonly survey: () => Pending<readonly MemberAnswer[]>;
  readonly isReachable: (node: NodeId) => boolean;
  readonly clock: Clock;
  readonly sleep: (ms: number) => Pending<unknown>;
  readonly log: Pick<ShellLog, "info" | "warn">;
}

const surveyEveryMs = 1_000;

/** Returns when no guest needs this machine, or after `withinMs`. */
export function* stayWhileNeeded(withinMs: number, ports: StayPorts): Task<void> {
  const { self, state, voters, isReachable, clock, sleep, log } = ports;
  const endMs = clock() + withinMs;
  const need = new MachineNeed(self, clock());
  let logged: string | null = null;
  for (; clock() < endMs; yield* wait(sleep(surveyEveryMs))) {
    const survey = yield* wait(ports.survey());
    const reason = need.step({ state: state(), nowMs: clock(), voters: voters(), survey, isReachable });
    if (reason === null) return;
    if (reason !== logged) log.info("the machine stays for a guest on another worker", { reason });
    logged = reason;
  }
  log.warn("the machine cannot stay longer, because systemd would cut its power", { reason: logged });
}
