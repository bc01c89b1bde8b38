/** Decisions of `meta` about its shards: how many there are, who founds them, and who their members are (row G4). */

import { accept, refuse, type Decision, type Refused, type Write } from "../../model/decision.ts";
import type { NodeId } from "../../model/records.ts";
import { groupIdOf, shardName } from "../../model/kv/shard-layout.ts";
import { layoutKey, type ShardCommand, type ShardFound, type ShardRecord } from "../../model/kv/shard-record.ts";
import { recordEvent } from "../../state/events.ts";
import { getShard, holdersOf, layoutOf, listShards, shareOf, wantedLayout } from "../../state/shards.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { decideDrop, decidePart } from "./share.ts";

type Command<K extends ShardCommand["kind"]> = Extract<ShardCommand, { kind: K }>;

export function decideShard(state: ReplicatedState, command: ShardCommand, index: number): Decision {
  if (command.kind === "shard-part") return decidePart(state, command, index);
  if (command.kind === "shard-drop") return decideDrop(state, command);
  if ((shareOf(state)?.shard ?? 0) > 0) return refuse("INVALID_ARGUMENT", "shard-wrong-group", command.kind);
  if (command.kind === "shards-set") return decideLayout(state, command);
  if (command.kind === "shard-retire") return decideRetire(state, command);
  if (command.kind === "shard-plan") return decidePlan(state, command, index);
  const now = getShard(state, command.shard);
  if (now === undefined) return refuse("NOT_FOUND", "shard-missing", shardName(command.shard));
  switch (command.kind) {
    case "shard-found":
      return decideFound(now, command, index);
    case "shard-open":
      return decideOpen(now, command);
    case "shard-move":
      return decideMove(now, command, index);
    case "shard-settle":
      return now.founder === null && now.changedIndex === command.since ? write({ ...now, leaving: [] }) : changed(now);
    case "shard-prefer":
      return decidePrefer(now, command, index);
    case "shard-recover":
      return decideRecover(state, now, command, index);
  }
}

const changed = ({ shard }: { readonly shard: number }): Refused =>
  refuse("CONFLICT", "shard-changed", shardName(shard));

const rowOf = (record: ShardRecord): Write => ({ table: "shard", key: shardName(record.shard), record });

const eventOf = ({ shard }: ShardRecord, what: string, node: NodeId | null = null): Write =>
  recordEvent({ kind: "cluster", what, subject: shardName(shard), node, text: "" });

const write = (record: ShardRecord, ...more: readonly Write[]): Decision => accept({}, rowOf(record), ...more);

function decideLayout(state: ReplicatedState, command: Command<"shards-set">): Decision {
  const now = wantedLayout(state);
  const { count, depth = now.depth, voters = now.voters } = command;
  if (count < now.count) return refuse("CONFLICT", "shards-never-merge", now.count);
  if (depth !== now.depth && now.count > 1) return refuse("CONFLICT", "shard-depth-fixed", now.depth);
  if (count === now.count && depth === now.depth && voters === now.voters) return accept({});
  const subject = count === 1 ? "1 shard" : `${count} shards`;
  return accept(
    {},
    { table: "layout", key: layoutKey, record: { ...now, count, depth, voters } },
    recordEvent({ kind: "cluster", what: "wanted", subject, node: null, text: "" }),
  );
}

function decideRetire(state: ReplicatedState, { node, isRetiring }: Command<"shard-retire">): Decision {
  const now = wantedLayout(state);
  if (now.count === 0 || now.retiring.includes(node) === isRetiring) return accept({});
  const retiring = isRetiring ? [...now.retiring, node] : now.retiring.filter((other) => other !== node);
  return accept({}, { table: "layout", key: layoutKey, record: { ...now, retiring } });
}

/** Plans the next shard, or plans a founding again. The group of an earlier plan is never opened. */
function decidePlan(state: ReplicatedState, command: Command<"shard-plan">, index: number): Decision {
  const { shard, since, founder, voters, learners, preferred } = command;
  const now = getShard(state, shard);
  const isNext = shard === layoutOf(state).count + 1 && shard <= wantedLayout(state).count;
  const isPossible = now === undefined ? isNext : now.founder !== null;
  // Only the founder of a recovery has the keys.
  const hasKeys = now?.source === undefined || now.source === "" || now.founder === founder;
  if (!isPossible || !hasKeys || since !== (now?.changedIndex ?? 0) || voters.length === 0) return changed(command);
  const leaving = [...voters, ...learners].includes(founder) ? [] : [founder];
  const members = { voters, learners, preferred, leaving, isPinned: false };
  const record: ShardRecord = { ...now, shard, group: null, founder, ...members, changedIndex: index };
  return write(record, eventOf(record, "planned", founder));
}

function decideFound(now: ShardRecord, { node }: Command<"shard-found">, index: number): Decision {
  if (now.founder !== node || now.voters.length === 0) return changed(now);
  const group = groupIdOf(now.shard, index);
  return accept({ group } satisfies ShardFound, rowOf({ ...now, group }));
}

function decideOpen(now: ShardRecord, { group, parted, opened }: Command<"shard-open">): Decision {
  if (now.group !== group) return changed(now);
  if (now.founder === null) return accept({});
  const { source: _, indexes: before, ...rest } = now;
  const indexes = before === undefined ? { parted, quiet: parted, opened } : { ...before, quiet: opened, opened };
  return write({ ...rest, founder: null, indexes }, eventOf(now, "opened"));
}

function decideMove(now: ShardRecord, command: Command<"shard-move">, index: number): Decision {
  const { since, voters, learners, preferred } = command;
  if (now.founder !== null || now.changedIndex !== since || voters.length === 0) return changed(now);
  const leaving = holdersOf(now).filter((node) => !voters.includes(node) && !learners.includes(node));
  const isPinned = now.isPinned && preferred === now.preferred;
  return write({ ...now, voters, learners, preferred, leaving, isPinned, changedIndex: index });
}

function decidePrefer(now: ShardRecord, { node }: Command<"shard-prefer">, index: number): Decision {
  const name = shardName(now.shard);
  if (now.founder !== null) return refuse("WRONG_STATE", "shard-not-open", name);
  if (node !== null && !now.voters.includes(node)) return refuse("WRONG_STATE", "shard-no-voter", node, name);
  return write({ ...now, preferred: node, isPinned: node !== null, changedIndex: index });
}

/** The leader of `meta` plans the voters afterwards. `group` is the present group, or the source of a recovery. */
function decideRecover(
  state: ReplicatedState,
  now: ShardRecord,
  { group, founder, isEmpty }: Command<"shard-recover">,
  index: number,
): Decision {
  if (now.indexes === undefined) return refuse("WRONG_STATE", "shard-not-open", shardName(now.shard));
  if (group !== (now.source || now.group) && now.source !== "") return changed(now);
  const members = { voters: [], learners: [], preferred: null, leaving: [founder], isPinned: false };
  const record = { ...now, ...members, group: null, founder, source: isEmpty ? "" : group, changedIndex: index };
  // A shard that has never been open may have been founded from entries that are lost now.
  const unopened = listShards(state).filter(({ indexes }) => indexes === undefined);
  const cancelled = unopened.map(({ shard }): Write => ({ table: "shard", key: shardName(shard), record: null }));
  return write(record, ...cancelled, eventOf(now, "recovered", founder));
}
