/** Planted bugs of late snapshots, of orders that a restart changes, and of incomplete writes. */

import { decodeEnvelope, encodeEnvelope } from "../../core/state-machine/envelope.ts";
import { apply } from "../../core/state-machine/apply.ts";
import type { ReplicatedState } from "../../core/state-machine/state/state.ts";
import type { SimulatedNode } from "../node/node.ts";
import { leaderOf } from "../world/operator.ts";
import { afterStart, type PlantedBug } from "./planted-bug.ts";
import { pulledSnapshot, type PulledSnapshot } from "../node/snapshot-pull.ts";

/** Runs `then` periodically in a started node. */
function periodically(everyMs: number, then: (node: SimulatedNode) => void): Required<Pick<PlantedBug, "changeNode">> {
  const repeat = (node: SimulatedNode): void => {
    then(node);
    node.later(everyMs, () => repeat(node));
  };
  return afterStart(repeat);
}

/** Passes the durable rows of the leader to `onSnapshot`, whether the node has asked for them or not. */
function fromLeader(
  node: SimulatedNode,
  isUsable: (index: number) => boolean,
  onSnapshot: (fetched: PulledSnapshot) => void,
): void {
  const leader = leaderOf(node.world);
  if (leader === undefined || leader === node || node.groupMember?.raft.role !== "Follower") return;
  leader.serveSnapshot(0, node.traceClock, ({ applied, rows }, servedAt) => {
    if (!isUsable(applied.index) || node.groupMember?.raft.leader == null) return;
    node.observe(servedAt);
    onSnapshot(pulledSnapshot(applied, rows, `late ${applied.index}`));
  });
}

/** While the core handles the next snapshot, the log returns a wrong term for its index. */
function returnWrongTerm(node: SimulatedNode, index: number): void {
  const { groupMember } = node;
  if (groupMember === null) return;
  const { log } = groupMember.raft;
  const termAt = log.termAt.bind(log);
  log.termAt = (asked) => {
    if (asked !== index) return termAt(asked);
    log.termAt = termAt;
    return 0;
  };
}

const plantedLateSnapshots: readonly (() => PlantedBug)[] = [
  () => ({
    name: "snapshot-over-newer-state",
    caughtBy: ["InstallSnapshot"],
    changeNode(node) {
      const install = node.install.bind(node);
      node.install = (fetched) => {
        install(fetched);
        node.later(400, () => {
          const raft = node.groupMember?.raft;
          const { index } = fetched.snapshot;
          if (raft?.role !== "Follower" || raft.leader === null || raft.commitIndex <= index) return;
          raft.commitIndex = index - 1;
          install({ ...fetched, token: `again ${index}` });
        });
      };
    },
  }),
  () => ({
    name: "log-lost-behind-a-snapshot",
    caughtBy: ["InstallSnapshot"],
    ...periodically(20, (node) => {
      const { raft } = node.groupMember ?? {};
      if (raft === undefined || raft.commitIndex >= raft.log.lastIndex) return;
      const isInside = (index: number): boolean => index > raft.commitIndex && index < raft.log.lastIndex;
      fromLeader(node, isInside, (fetched) => {
        if (raft.log.termAt(fetched.snapshot.index) !== fetched.snapshot.term) return;
        returnWrongTerm(node, fetched.snapshot.index);
        node.install(fetched);
      });
    }),
  }),
];

/**
 * Returns the keys in the order of their Map: the order of insertion, and after a restart the order of names, in which
 * the disk returns them.
 */
function keysAsTheyCome(state: ReplicatedState): readonly string[] {
  return [...(state.kv as unknown as { rows: Map<string, unknown> }).rows.keys()];
}

const plantedParts: readonly (() => PlantedBug)[] = [
  () => ({
    name: "map-order-used",
    caughtBy: ["Apply"],
    restore: (stored) => ({
      ...stored,
      rows: [...stored.rows].sort((a, b) => (`${a.table}\0${a.key}` < `${b.table}\0${b.key}` ? -1 : 1)),
    }),
    apply: () => (state, entry) => {
      const envelope = decodeEnvelope(entry.payload);
      if ("refused" in envelope || envelope.command.kind !== "kv-put") return apply(state, entry);
      const command = {
        ...envelope.command,
        value: `${envelope.command.value} after ${keysAsTheyCome(state).at(-1) ?? ""}`,
      };
      return apply(state, { ...entry, payload: encodeEnvelope({ ...envelope, command }) });
    },
  }),
  () => ({
    name: "batch-half-applied",
    caughtBy: ["Apply"],
    apply: (node) => (state, entry) => {
      const envelope = decodeEnvelope(entry.payload);
      if ("refused" in envelope || envelope.command.kind !== "kv-batch" || !node.chance.happens(0.1))
        return apply(state, entry);
      const { operations, ...rest } = envelope.command;
      const command = { ...rest, operations: operations.slice(0, 1) };
      return apply(state, { ...entry, payload: encodeEnvelope({ ...envelope, command }) });
    },
  }),
  () => ({
    name: "change-not-reported-to-watchers",
    caughtBy: ["watchers"],
    ...afterStart((node) => {
      if (node.groupMember === null) return;
      const { watchCache } = node.groupMember;
      const append = watchCache.append.bind(watchCache);
      watchCache.append = (index, writes) => append(index, node.chance.happens(0.02) ? [] : writes);
    }),
  }),
  () => ({
    name: "change-reported-to-watchers-at-another-index",
    caughtBy: ["watchers"],
    ...afterStart((node) => {
      if (node.groupMember === null) return;
      const { watchCache } = node.groupMember;
      const append = watchCache.append.bind(watchCache);
      let late: Parameters<typeof append>[1] = [];
      watchCache.append = (index, writes) => {
        const all = [...late, ...writes];
        late = node.chance.happens(0.02) ? all : [];
        append(index, late.length > 0 ? [] : all);
      };
    }),
  }),
];

export const plantedLate = { snapshots: plantedLateSnapshots, parts: plantedParts } as const;
