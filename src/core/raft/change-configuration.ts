/**
 * Membership changes (dissertation, chapter 4).
 *
 * Nodes learn of a change at different times, so the old and the new voters must not be able to form two disjoint
 * quorums. A change of one member ensures that by itself, and takes one entry. A change of several members takes two: a
 * joint configuration, in which both the old and the new voters must agree, and then the final configuration.
 *
 * Each entry lists all members, and takes effect when it is appended. Only one change is in progress at a time, and a
 * leader begins none before it has committed an entry of its own term.
 *
 * The log holds all progress of a change. If the leader crashes, an uncommitted configuration is either committed by
 * the next leader or truncated, which restores the former one. Any leader completes a committed joint configuration.
 */

import type { ErrorCode } from "../../base/errors.ts";
import { advanceCommitIndex } from "./commit.ts";
import { type Configuration, isJoint, type Member, type ConfigurationChange } from "./configuration.ts";
import { lagOf } from "./learner-rotation.ts";
import { nextConfiguration } from "./next-configuration.ts";
import { closed, refuse } from "./propose.ts";
import { appendAsLeader, broadcastAppend } from "./replicate.ts";
import { syncProgress } from "./role.ts";
import { configurationInForce, persist, type RaftState, trace } from "./state.ts";

/**
 * Writes the first entry of a new group: a configuration with one voter (row P2). Does nothing on a node that already
 * has a term or a log.
 */
export function bootstrap(state: RaftState, member: Member, timeMs: number): void {
  if (state.currentTerm !== 0 || state.log.lastIndex !== 0) return;
  state.currentTerm = 1;
  const configuration: Configuration = { voters: [member], learners: [] };
  appendConfiguration(state, configuration, timeMs);
  trace(state, { event: "Bootstrap", voters: configurationInForce(state).configuration.voters.map(({ id }) => id) });
  persist(state, { hardState: true, entries: state.log.slice(1, 1) });
  state.effects.push({ kind: "configuration", configuration, index: 1 });
  state.electionDeadlineMs = state.nowMs;
}

function appendConfiguration(state: RaftState, configuration: Configuration, timeMs: number) {
  const payload = new TextEncoder().encode(JSON.stringify(configuration));
  const entries = appendAsLeader(state, [{ kind: "configuration", payload }], timeMs);
  state.configurations.push({ index: state.log.lastIndex, configuration });
  return entries;
}

/**
 * Begins a membership change. Refuses it while another change is pending, or before an entry of the leader's own term
 * is committed (row M6).
 */
export function changeConfiguration(state: RaftState, id: number, change: ConfigurationChange, timeMs: number): void {
  const reason = closed(state) ?? pendingChange(state);
  if (reason !== undefined) return refuse(state, id, reason.code, reason.message);
  const { configuration } = configurationInForce(state);
  const next = nextConfiguration(
    configuration,
    change,
    (learner) => lagOf(state, learner),
    state.options.maxPromoteLag,
  );
  if ("code" in next) return refuse(state, id, next.code, next.message);
  appendAndSend(state, next, change, timeMs, () => {
    state.effects.push({ kind: "accepted", proposals: [{ id }], index: state.log.lastIndex, term: state.currentTerm });
  });
}

/**
 * Returns why no change can begin, or undefined. Only one change may be in progress, and a new leader must first commit
 * an entry of its own term (the correction of 2015 to the algorithm for single-server changes).
 */
function pendingChange(state: RaftState): { code: ErrorCode; message: string } | undefined {
  const { configuration, index } = configurationInForce(state);
  if (index > state.commitIndex)
    return { code: "CHANGE_PENDING", message: "another membership change is not committed yet" };
  if (isJoint(configuration))
    return { code: "CHANGE_PENDING", message: "a change of several members is not complete yet" };
  if (state.log.termAt(state.commitIndex) !== state.currentTerm) {
    return { code: "CHANGE_PENDING", message: "the new leader has not committed an entry of its term yet" };
  }
  return undefined;
}

/**
 * Completes a joint change as soon as its entry is committed. A new leader does this as well, when it commits the first
 * entry of its term, so a change cannot remain incomplete because a leader died (row M8). Called at the end of each
 * step, because members that leave have no progress record afterwards.
 */
export function leaveJoint(state: RaftState): void {
  if (state.role !== "Leader") return;
  const { configuration, index } = configurationInForce(state);
  if (!isJoint(configuration) || index > state.commitIndex) return;
  if (state.log.termAt(state.commitIndex) !== state.currentTerm) return;
  const { voters, learners } = configuration;
  appendAndSend(state, { voters, learners }, "leave-joint", state.ownEntryTimeMs());
}

function appendAndSend(
  state: RaftState,
  next: Configuration,
  change: ConfigurationChange | "leave-joint",
  timeMs: number,
  accept = (): void => {},
): void {
  const former = configurationInForce(state).configuration;
  const entries = appendConfiguration(state, next, timeMs);
  const members = configurationInForce(state);
  const event = isJoint(next) ? "EnterJoint" : "ChangeConfiguration";
  if (change === "leave-joint") trace(state, { event: "LeaveJoint", members });
  else trace(state, { event, configuration: members.configuration, former, change });
  persist(state, { hardState: false, entries });
  accept();
  state.effects.push({ kind: "configuration", configuration: next, index: state.log.lastIndex });
  syncProgress(state);
  broadcastAppend(state, true);
  advanceCommitIndex(state);
}
