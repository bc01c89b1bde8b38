/**
 * On the leader of any group: delays a membership change until its safety check passes (`core/raft/change-guard.ts`).
 */

import { responseReserveMs } from "../../base/time-limits.ts";
import { answersSince, type HasAnswered, type SilentVoters, silentVoters } from "../raft/change-guard.ts";
import { isJoint, type ConfigurationChange } from "../raft/configuration.ts";
import type { Refusal } from "../raft/event.ts";
import { lagOf } from "../raft/learner-rotation.ts";
import { nextConfiguration } from "../raft/next-configuration.ts";
import { configurationInForce, type RaftState } from "../raft/state.ts";
import type { Attempts } from "./attempts.ts";
import type { Clock, Pending } from "./ports.ts";
import { type Task, wait } from "./task.ts";

const firstPauseMs = 1;
const longestPauseMs = 20;

export interface GuardedGroup {
  readonly raft: RaftState;
  readonly attempts: Pick<Attempts, "callRoll">;
  /** The clock of the group's loop. */
  readonly clock: Clock;
  /** Waits at most this long. */
  readonly pause: (ms: number) => Pending<unknown>;
}

/**
 * Returns null when the change may go to the core, which must happen before any other event. Returns a refusal shortly
 * before the timeout, so that the caller learns that nothing has changed.
 */
export function* awaitAnswers(
  { raft, attempts, clock, pause }: GuardedGroup,
  change: ConfigurationChange,
  timeoutMs: number,
): Task<Refusal | null> {
  const deadlineMs = clock() + timeoutMs - responseReserveMs(timeoutMs);
  const hasAnswered = answersSince(raft, clock());
  // Send heartbeats now instead of waiting for the next ones: KV writes may be waiting for a new shard's members.
  if (obstacleOf(raft, change, hasAnswered) !== null) attempts.callRoll(timeoutMs);
  for (let pauseMs = firstPauseMs; ; pauseMs = Math.min(pauseMs + 1, longestPauseMs)) {
    const silent = obstacleOf(raft, change, hasAnswered);
    if (silent === null) return null;
    if (clock() >= deadlineMs)
      return { code: "WRONG_STATE", message: `${silent.problem}. ${silent.advice}`, leader: raft.self };
    yield* wait(pause(pauseMs));
  }
}

/** Returns null for a change that the Raft core will refuse anyway, so that it fails without waiting. */
function obstacleOf(raft: RaftState, change: ConfigurationChange, hasAnswered: HasAnswered): SilentVoters | null {
  const { configuration } = configurationInForce(raft);
  if (raft.role !== "Leader" || isJoint(configuration)) return null;
  const next = nextConfiguration(configuration, change, (id) => lagOf(raft, id), raft.options.maxPromoteLag);
  return "code" in next ? null : silentVoters(configuration, next, hasAnswered);
}
