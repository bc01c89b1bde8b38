/** Recovery of one shard that has lost its quorum for good, while the cluster goes on (row O7). */

import { UserError } from "../../../base/errors.ts";
import { flag, sentences, withFlags } from "../../../base/flagged-text.ts";
import type { NodeId } from "../../state-machine/model/records.ts";
import { shardName } from "../../state-machine/model/kv/shard-layout.ts";
import type { ShardCommand, ShardRecord } from "../../state-machine/model/kv/shard-record.ts";
import { shareOf } from "../../state-machine/state/shards.ts";
import { hasQuorum, type Configuration, type Member } from "../../raft/configuration.ts";
import type { GroupId } from "../../raft/message.ts";
import { configurationInForce } from "../../raft/state.ts";
import type { StoredGroup } from "../../../log-store/storage.ts";
import type { Pending } from "../ports.ts";
import { all, wait, type Task } from "../task.ts";
import type { Groups } from "./local-groups.ts";

/** What one node has of a group. */
export interface Remains {
  readonly lastTerm: number;
  readonly lastIndex: number;
  /** Absent if the group does not run there: the node has left it, or a recovery has begun. */
  readonly configuration?: Configuration;
}

export type Survivor = Remains & { readonly node: NodeId; readonly name: string };

/** Reads the log of a group from the disk, without its rows. */
export type ReadLog = (id: GroupId) => Pending<StoredGroup | undefined>;

/** Returns null if this node has no keys of the group. */
export function* remainsOf(groups: Groups, readLog: ReadLog, id: GroupId): Task<Remains | null> {
  const groupMember = groups.get(id)?.groupMember;
  if (groupMember !== undefined) {
    const { lastTerm, lastIndex } = groupMember.raft.log;
    const { configuration } = configurationInForce(groupMember.raft);
    return shareOf(groupMember.state) === undefined ? null : { lastTerm, lastIndex, configuration };
  }
  const stored = yield* wait(readLog(id));
  if (stored === undefined || stored.applied.index === 0) return null;
  const { term: lastTerm, index: lastIndex } = stored.entries.at(-1) ?? stored.applied;
  return { lastTerm, lastIndex };
}

/** Asks all members. Returns those that have something of the shard, the one with the latest log first. */
export function* survivorsOf(
  { group, source }: ShardRecord,
  members: readonly Member[],
  ask: (member: NodeId, group: GroupId) => Task<Remains | null>,
): Task<readonly Survivor[]> {
  const id = source || group;
  if (id === null) return [];
  const answers = members.map(function* ({ id: node, name }): Task<readonly Survivor[]> {
    try {
      const remains = yield* ask(node, id);
      return remains === null ? [] : [{ ...remains, node, name }];
    } catch {
      // A member that does not answer is no survivor.
      return [];
    }
  });
  const survivors = (yield* all(answers)).flat();
  return survivors.sort((one, other) => other.lastTerm - one.lastTerm || other.lastIndex - one.lastIndex);
}

/** Returns the command that recovers the shard. Throws if that is not needed, or would lose more than it must. */
export function recoveryOf(
  record: ShardRecord,
  survivors: readonly Survivor[],
  self: NodeId,
  isEmpty: boolean,
): Extract<ShardCommand, { kind: "shard-recover" }> {
  const { shard } = record;
  const group = shardName(shard);
  const [best] = survivors;
  const runs = (id: NodeId): boolean => survivors.some(({ node, configuration }) => node === id && configuration);
  if (record.founder === null && best?.configuration !== undefined && hasQuorum(best.configuration, runs)) {
    throw new UserError("WRONG_STATE", `a majority of the voters of ${group} answers, so it needs no recovery`, {
      group,
      next: "See `blixard cluster health`.",
    });
  }
  if (best === undefined && !isEmpty) {
    throw new UserError("NOT_FOUND", `no member that answers has keys of ${group}`, {
      group,
      next: sentences(
        "Start one of its nodes, or restore a backup.",
        withFlags`With ${flag("empty")}, the shard begins again without its keys.`,
      ),
    });
  }
  if (best !== undefined && isEmpty) {
    throw new UserError("CONFLICT", `${best.name} has keys of ${group}, so it need not begin empty`, {
      group,
      next: withFlags`Leave out ${flag("empty")}.`,
    });
  }
  const lost = record.source || (record.group ?? group);
  return { kind: "shard-recover", shard, group: lost, founder: best?.node ?? self, isEmpty };
}
