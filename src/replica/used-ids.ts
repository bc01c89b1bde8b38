/**
 * Check that node ids are never used again (row M7). A node that was removed can return only with a new id and an empty
 * data directory.
 */

import type { MachineState } from "../machine/state/state.ts";
import type { RaftEvent, Refusal } from "../raft/event.ts";
import type { RaftState } from "../raft/state.ts";

/**
 * Returns the reason why a leader must refuse a configuration change, or null. The replicated state contains all former
 * members. It is complete, because a change can begin only when the previous one is committed, and committed entries
 * have been applied.
 */
export function refusedId(raft: RaftState, machine: MachineState, event: RaftEvent): Refusal | null {
  if (event.kind !== "change" || event.change.kind !== "add-learner" || raft.role !== "Leader") return null;
  const { id, name } = event.change.member;
  const former = machine.former.get(id);
  if (former === undefined) return null;
  const message = `the node id ${id} (${name}) was removed by entry ${former.removedIndex}, and is never used again: let its machine join as a new node, with --keep-disks`;
  return { code: "REMOVED", message, leader: raft.self };
}
