/** A simulated node founds a shard, with the same steps and rows as `node/shards/founder.ts`. */

import { parentOf } from "../../machine/model/shard-layout.ts";
import type { ShardFound, ShardRecord, ShareRecord } from "../../machine/model/shard-record.ts";
import { foundingRows, shareOfChild, shareOfRecovered } from "../../machine/shard-rows.ts";
import { getShard, hasGiven, openGroupOf, shareOf, wantedLayout } from "../../machine/state/shards.ts";
import { stateFromRows, type MachineState } from "../../machine/state/state.ts";
import type { GroupId } from "../../raft/message.ts";
import { foundGroup, recoveryGap, recoveryStateOf } from "../../replica/recovery-state.ts";
import { wait, type Task } from "../../shell/task.ts";
import { present } from "../../base/assert.ts";
import type { OwnCommands } from "./own-commands.ts";
import type { ShardNode } from "./shard-node.ts";
import { tried } from "./simulated-group.ts";

interface Origin {
  readonly machine: MachineState;
  readonly share: ShareRecord;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

export function* foundShard(node: ShardNode, commands: OwnCommands, { shard, source }: ShardRecord): Task<void> {
  const { replica } = node.meta;
  const claimed = yield* commands.submit("meta", { kind: "shard-found", shard, node: node.id });
  if (!claimed.ok) return;
  if (replica.appliedIndex < claimed.index) yield* node.meta.linearize();
  const { group } = claimed.value as ShardFound;
  const isWanted = (): boolean => getShard(replica.machine, shard)?.group === group;
  for (; isWanted(); yield* node.sleep(20)) {
    const origin = yield* source === undefined ? fromParent(node, commands, shard) : fromRemains(node, shard, source);
    if (origin !== null) return yield* write(node, group, origin, isWanted);
  }
}

function* fromParent(node: ShardNode, commands: OwnCommands, shard: number): Task<Origin | null> {
  const { machine: meta } = node.meta.replica;
  const layout = { count: shard, depth: wantedLayout(meta).depth };
  const parent = node.groups.get(openGroupOf(meta, parentOf(shard)) ?? "");
  if (parent === undefined || (shard > 1 && shareOf(parent.replica.machine) === undefined)) return null;
  yield* tried(commands.submit(parent.id, { kind: "shard-part", ...layout }));
  const { machine } = parent.replica;
  if (!hasGiven(machine, shard)) return null;
  const { index: lastIndex, term: lastTerm } = parent.replica.appliedState();
  return { machine, share: shareOfChild(machine, layout), lastIndex, lastTerm };
}

function* fromRemains(node: ShardNode, shard: number, source: GroupId): Task<Origin | null> {
  if (node.groups.has(source)) return null;
  yield* wait(node.disks.write([]));
  const { machine: meta } = node.meta.replica;
  if (source === "") {
    const lastIndex = (getShard(meta, shard)?.indexes?.opened ?? 0) + recoveryGap;
    return { machine: meta, share: shareOfRecovered(meta, shard, null), lastIndex, lastTerm: 1 };
  }
  const stored = present(node.disks.of(source).load(), "the survivor has files");
  const { machine, lastIndex, lastTerm } = recoveryStateOf(stored);
  return { machine, share: shareOfRecovered(meta, shard, machine), lastIndex: lastIndex + recoveryGap, lastTerm };
}

function* write(node: ShardNode, group: GroupId, origin: Origin, isWanted: () => boolean): Task<void> {
  const portions = foundingRows(origin.machine, origin.share);
  // The source goes on while its keys are copied.
  yield* node.sleep(node.chance.exponential(40));
  const rows = [...portions].flat().flatMap(({ table, key, value }) => (value === null ? [] : [{ table, key, value }]));
  if (!isWanted()) return;
  const machine = stateFromRows(rows);
  const { event, hardState, applied } = foundGroup({ ...origin, machine, currentTerm: 0 }, node.member, 1);
  node.trace.append(group, event);
  node.trace.flush();
  node.disks.of(group).stage(group, rows);
  yield* wait(node.disks.write([{ group, replace: true, stagedSnapshot: group, hardState, applied }]));
  node.open(group).replica.raft.electionDeadlineMs = 0;
  node.loop.handle(group, { kind: "tick" });
}
