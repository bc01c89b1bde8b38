/**
 * Finds out which members answer the leader from now on. Commands run their safety checks on the result before their
 * first step, because a machine that has just died still has its lease and its vote.
 */

import { nextBackoffMs } from "../../base/backoff.ts";
import { UserError } from "../../base/errors.ts";
import { answersSince, type HasAnswered, isAnswerSince } from "../../core/raft/change-guard.ts";
import type { NodeId } from "../../core/raft/message.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { DialNode } from "../host/connections.ts";
import type { Requests } from "../requests/requests.ts";

export interface RollCallParts {
  readonly groupMember: Pick<GroupMember, "raft">;
  readonly requests: Pick<Requests, "clock" | "nextChange">;
  readonly dialNode: DialNode;
}

const retryPause = { firstMs: 20, lastMs: 250 };

/**
 * Polls until `objection` returns null for the members that have answered. After `timeoutMs`, returns its last result.
 * Sends no request if `objection` returns null even without any answers.
 */
export async function callRoll<Objection>(
  parts: RollCallParts,
  timeoutMs: number,
  objection: (hasAnswered: HasAnswered) => Objection | null,
): Promise<Objection | null> {
  const { requests } = parts;
  const sinceMs = requests.clock();
  const answered = new Set<NodeId>();
  const leftMs = (): number => sinceMs + timeoutMs - requests.clock();
  for (let pauseMs = retryPause.firstMs; ; pauseMs = nextBackoffMs(retryPause, pauseMs)) {
    if (objection((id) => answered.has(id)) === null) return null;
    for (const id of await answersAtLeader(parts, sinceMs, Math.max(1, leftMs()))) answered.add(id);
    const found = objection((id) => answered.has(id));
    if (found === null || leftMs() <= 0) return found;
    // The pause also ends when an entry is applied.
    const untilMs = requests.clock() + Math.min(pauseMs, leftMs());
    while (requests.clock() < untilMs) await requests.nextChange(untilMs - requests.clock());
  }
}

/** Uses the last-heard times in the leader's status, which every release reports, so an older leader works too. */
async function answersAtLeader(
  { groupMember: { raft }, requests, dialNode }: RollCallParts,
  sinceMs: number,
  timeoutMs: number,
): Promise<readonly NodeId[]> {
  if (raft.role === "Leader") return [raft.self, ...raft.progress.keys()].filter(answersSince(raft, sinceMs));
  const leader = raft.leader === null ? null : dialNode(raft.leader, Math.ceil(timeoutMs));
  if (leader === null) return [];
  // The leader counts from its last event, which may be a heartbeat ago.
  const askedMs = requests.clock() - raft.options.heartbeatMs;
  try {
    const { nodeId, groups } = await leader.cluster.nodeStatus({});
    const heard = groups[0]?.members.filter(({ matchIndex, heardMs, roundTripMs: delayMs }) =>
      isAnswerSince({ matchIndex: matchIndex ?? 0, heardMs: askedMs - (heardMs ?? Infinity), delayMs }, sinceMs),
    );
    return [nodeId, ...(heard ?? []).map(({ id }) => id)];
  } catch (error) {
    if (error instanceof UserError) return [];
    throw error;
  } finally {
    leader.close();
  }
}
