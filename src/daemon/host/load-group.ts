/** Loads a group from disk, and creates its member on this node. */

import { randomInt } from "node:crypto";
import { apply } from "../../core/state-machine/apply.ts";
import { StateLoader } from "../../core/state-machine/state/state.ts";
import type { GroupId, NodeId } from "../../core/raft/message.ts";
import { seededRandom } from "../../core/raft/random.ts";
import { GroupMember } from "../../core/member/group-member.ts";
import type { LoadedGroup } from "../../core/loops/shards/local-groups.ts";
import type { Storage } from "../../log-store/storage.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import { monotonicClock } from "./clocks.ts";
import type { DaemonConfig } from "./config.ts";

/** Loads a group. The state is built while the rows are read. */
export async function loadGroup(storage: Storage, group: GroupId): Promise<LoadedGroup> {
  const loader = new StateLoader();
  const [stored] = await storage.load((_, rows) => loader.addPacked(rows), group);
  return { stored, state: loader.finish() };
}

/** Creates the member of a group when the node starts. The initial state is in the trace when this returns. */
export function openGroupMember(
  group: GroupId,
  loaded: LoadedGroup,
  { raft, watchCache, newestLevel }: DaemonConfig,
  self: NodeId,
  trace: TraceWriter,
): GroupMember {
  const groupMember = new GroupMember({
    group,
    self,
    raft,
    watchCache,
    trace,
    ...loaded,
    rows: { maxRows: 65_536, maxDelayMs: 500 },
    random: seededRandom(randomInt(2 ** 31)),
    nowMs: monotonicClock(),
    apply: (state, entry) => apply(state, entry, newestLevel),
  });
  trace.flush();
  return groupMember;
}
