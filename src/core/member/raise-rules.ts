/**
 * Rules by which a leader raises the level of the cluster. Their order ensures that no program ever has an entry in its
 * log that it does not understand:
 *
 * 1. Every member has a connection to the leader and runs a program that supports the level.
 * 2. Every member durably prevents older programs from opening its data, and confirms it (the fence).
 * 3. The leader proposes the command `cluster-level`. All members are at the new level after that entry.
 *
 * If a step fails or the leader changes, the level stays as it was, and the next attempt begins with the first step.
 */

import type { ErrorCode } from "../../base/errors.ts";
import type { Command } from "../state-machine/model/commands.ts";
import { isJoint, members, type Configuration, type Member } from "../raft/configuration.ts";
import type { NodeId } from "../raft/message.ts";
import { committedConfiguration, configurationInForce, type RaftState } from "../raft/state.ts";

/** What the leader knows about the program and the connection of a member. The leader itself is included. */
export interface MemberContact {
  /**
   * `most`: the newest level that the member's program supports. Null: it runs the first release, or was never
   * connected.
   */
  readonly program: { readonly most: number } | null;
  /** Time since the connection was lost; 0 while it is up; null if there was none. */
  readonly lostMs: number | null;
}

export interface Raise {
  readonly level: number;
  /** Members that may be offline. */
  readonly without: readonly NodeId[];
  /** Term in which the leader began to raise the level. */
  readonly term: number;
}

export type RaiseStep =
  | { readonly kind: "refuse"; readonly code: ErrorCode; readonly message: string }
  /** Ask these members to confirm the fence. */
  | { readonly kind: "fence"; readonly members: readonly Member[] }
  | { readonly kind: "propose"; readonly command: Command };

/** Returns the next step of `raise`. The members in `fenced` have confirmed the fence. */
export function nextRaiseStep(
  raft: RaftState,
  raise: Raise,
  fenced: ReadonlySet<NodeId>,
  contact: (id: NodeId) => MemberContact,
): RaiseStep {
  const { level, without, term } = raise;
  if (raft.role !== "Leader" || raft.currentTerm !== term)
    return { kind: "refuse", code: "NOT_LEADER", message: "this node is not the leader any more" };
  const obstacle = obstacleNow(raft, level, without, contact);
  if (obstacle !== null) return { kind: "refuse", code: "WRONG_STATE", message: obstacle };
  const open = members(configurationInForce(raft).configuration).filter(
    ({ id }) => !fenced.has(id) && (id === raft.self || !without.includes(id)),
  );
  return open.length > 0
    ? { kind: "fence", members: open }
    : { kind: "propose", command: { kind: "cluster-level", level } };
}

/** Returns what prevents the change to `level` at present, with advice; null if nothing does. */
export function obstacleNow(
  raft: RaftState,
  level: number,
  without: readonly NodeId[],
  contact: (id: NodeId) => MemberContact,
): string | null {
  const { configuration, index } = configurationInForce(raft);
  if (isJoint(configuration) || index !== committedConfiguration(raft).index)
    return "members of the cluster are being changed; try again when that is complete";
  return obstacleTo(level, configuration, without, contact);
}

/**
 * Returns which member prevents the change to `level`, with advice; null if none does. Members in `without` may be
 * offline.
 */
export function obstacleTo(
  level: number,
  configuration: Configuration,
  without: readonly NodeId[],
  contact: (id: NodeId) => MemberContact,
): string | null {
  for (const { id, name } of members(configuration)) {
    const { program, lostMs } = contact(id);
    const most = program?.most ?? 1;
    const isLeftOut = without.includes(id);
    if (lostMs !== 0 && !isLeftOut)
      return `${name} is offline; start it, or continue without it: --finish --without ${name}`;
    if (lostMs === 0 && most < level)
      return `${name} runs a version that supports level ${most} only; ${isLeftOut ? "stop it first" : "install the new one there"}`;
  }
  return null;
}
