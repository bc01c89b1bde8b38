/** Founding, moving and recovering shards, as `meta` and the parents decide it (row G4). */

import { expect, test } from "vitest";
import type { Command, Envelope } from "../../../../../../src/core/state-machine/model/commands.ts";
import type { ShardFound } from "../../../../../../src/core/state-machine/model/kv/shard-record.ts";
import { shareOfRecovered } from "../../../../../../src/core/state-machine/shard-rows.ts";
import { applyMembers } from "../../../../../../src/core/state-machine/state/group-events.ts";
import {
  getShard,
  layoutOf,
  openGroupOf,
  shareOf,
  wantedLayout,
} from "../../../../../../src/core/state-machine/state/shards.ts";
import { digest } from "../../../../../../src/core/state-machine/state/state.ts";
import { StateLog } from "../../state-log.ts";
import { keyIn, put, ShardedLogs } from "../../sharded-logs.ts";

const request = (command: Command, sequence = 1): Envelope => ({ client: "c", sequence, acknowledged: 1, command });

test("shards need level 5, are never merged, and keep their depth once there are two", () => {
  expect(StateLog.started(4).refuse({ kind: "shards-set", count: 1 })).toContain("unknown kind");
  const log = StateLog.started(5);
  expect(log.refuse({ kind: "shards-set", count: 17 })).toContain("from 1 to 16");
  log.accept({ kind: "shards-set", count: 1, voters: 3 });
  log.accept({ kind: "shards-set", count: 2, depth: 2 });
  log.accept({ kind: "shards-set", count: 2 });
  expect(wantedLayout(log.state)).toMatchObject({ count: 2, depth: 2, voters: 3 });
  expect(log.refuse({ kind: "shards-set", count: 1 })).toContain("never merged");
  expect(log.refuse({ kind: "shards-set", count: 3, depth: 1 })).toContain("depth 2");
});

test("a shard has the keys, versions and answers of its parent, which refuses the keys without remembering it", () => {
  const all = new ShardedLogs();
  const { reply } = all.meta.send(request(put("/a")));
  const open = all.found();
  const [meta, shard] = all.logs as [StateLog, StateLog];
  const before = digest(meta.state);
  expect(meta.send(request(put("/a", "2"), 2)).reply).toMatchObject({ code: "CHANGE_PENDING" });
  expect(meta.send(request({ kind: "kv-batch", operations: [put("/b")] }, 3)).reply.ok).toBe(false);
  expect([digest(meta.state), layoutOf(meta.state).count]).toEqual([before, 0]);
  meta.accept(open);
  meta.accept(open);
  expect(layoutOf(meta.state).count).toBe(1);
  expect(shard.state.kv.get("/a")).toEqual(meta.state.kv.get("/a"));
  expect(shard.send(request(put("/a"))).reply).toEqual(reply);
  expect(shard.send(request(put("/a", "2"), 2)).reply).toMatchObject({ value: { version: 2 } });
  expect(shard.refuse({ kind: "shards-set", count: 2 })).toContain("not meant for this group");
  expect(digest(StateLog.restarted(shard).state)).toBe(digest(shard.state));
});

test("only the latest founding of the latest plan opens", () => {
  const all = new ShardedLogs();
  const { meta } = all;
  expect(meta.refuse(all.plan(1))).toContain("CONFLICT");
  expect(meta.refuse({ kind: "shard-found", shard: 1, node: "n1" })).toContain("NOT_FOUND");
  const first = all.found();
  const outdated = all.plan(1);
  meta.accept(all.plan(1, "n3"));
  expect(getShard(meta.state, 1)).toMatchObject({ group: null, leaving: ["n3"] });
  for (const command of [first, outdated, { kind: "shard-found", shard: 1, node: "n1" } as const])
    expect(meta.refuse(command)).toContain("has changed");
  const groups = [1, 2].map(() => meta.accept<ShardFound>({ kind: "shard-found", shard: 1, node: "n3" }).group);
  meta.refuse({ ...first, group: groups[0] } as Command);
  meta.accept({ ...first, group: groups[1] } as Command);
  expect(openGroupOf(meta.state, 1)).toBe(groups[1]);
  meta.refuse(all.plan(1));
});

test("a parent deletes only the keys of open shards, in portions, and watchers see nothing of it", () => {
  const all = new ShardedLogs().split();
  const parent = all.logs[1]!;
  const stays = keyIn(1, 1, 1);
  const second = keyIn(1, 2);
  const third = keyIn(1, 1, 3);
  for (const key of [stays, second, third])
    parent.accept({ kind: "kv-batch", operations: Array.from({ length: 900 }, (_, at) => put(`${key}${at}`)) });
  expect(parent.refuse({ kind: "shard-drop", count: 2 })).toContain("INVALID_ARGUMENT");
  all.split().found();
  expect(parent.accept({ kind: "shard-part", count: 2, depth: 1 })).toEqual({
    parted: shareOf(all.logs[2]!.state)!.parted,
  });
  expect(parent.refuse({ kind: "shard-part", count: 4, depth: 1 })).toContain("INVALID_ARGUMENT");
  const dropped = [1, 2, 3].map((sequence) => {
    expect(parent.send(request({ kind: "shard-drop", count: 2 }, sequence)).writes).toEqual([]);
    return shareOf(parent.state)!.dropped;
  });
  expect(dropped).toEqual([1, 2, 2]);
  expect([stays, second, third].map((key) => parent.state.kv.has(`${key}0`))).toEqual([true, false, true]);
  expect(all.logs.map(({ state }) => state.kv.size)).toEqual([0, 1_800, 900, 900]);
});

test("meta deletes its keys when the first shard is open", () => {
  const all = new ShardedLogs();
  all.meta.accept(put("/a"));
  all.split().meta.accept({ kind: "shard-drop", count: 1 });
  expect(all.logs.map(({ state }) => state.kv.size)).toEqual([0, 1]);
});

test("former members run the group until its leader says that they have left, for the latest wish", () => {
  const { meta } = new ShardedLogs().split();
  const shard = () => getShard(meta.state, 1)!;
  const move = (voters: string[], since = shard().changedIndex): Command => {
    return { kind: "shard-move", shard: 1, since, voters, learners: [], preferred: null };
  };
  meta.accept(move(["n1", "n3"]));
  const { changedIndex: since } = shard();
  meta.accept(move(["n4"]));
  expect(shard().leaving).toEqual(["n1", "n3", "n2"]);
  for (const late of [move(["n5"], since), move([]), { kind: "shard-settle", shard: 1, since } as const])
    meta.refuse(late);
  meta.accept({ kind: "shard-settle", shard: 1, since: shard().changedIndex });
  expect(shard().leaving).toEqual([]);
  expect(meta.refuse({ kind: "shard-prefer", shard: 1, node: "n1" })).toContain("does not vote");
  meta.accept({ kind: "shard-prefer", shard: 1, node: "n4" });
  expect(shard()).toMatchObject({ preferred: "n4", isPinned: true });
  for (const isRetiring of [true, true, false]) {
    meta.accept({ kind: "shard-retire", node: "n4", isRetiring });
    expect(wantedLayout(meta.state).retiring).toEqual(isRetiring ? ["n4"] : []);
  }
});

test("a node that leaves a shard is no former member there", () => {
  const members = ["n1", "n2"].map((id) => ({ id, name: id, address: `${id}:1`, role: "voter" as const }));
  const formers = new ShardedLogs().split().logs.map(({ state, index }) => {
    applyMembers(state, { index: index + 1, timeMs: 0 }, members, members.slice(1));
    return state.former.size;
  });
  expect(formers).toEqual([1, 0]);
});

test("a recovery gives up a split that is not open, and the remains take its keys back", () => {
  const all = new ShardedLogs().split(2);
  const { meta } = all;
  const open = all.found();
  const recover = { kind: "shard-recover", shard: 1, group: all.group(1), founder: "n2", isEmpty: false } as const;
  expect(meta.refuse({ ...recover, shard: 3 })).toContain("is being founded");
  meta.refuse({ ...recover, group: "shard-1-1" });
  meta.accept(recover);
  meta.accept(recover);
  expect([layoutOf(meta.state).count, openGroupOf(meta.state, 1)]).toEqual([2, null]);
  meta.refuse(open);
  expect(shareOfRecovered(meta.state, 1, all.logs[1]!.state)).toMatchObject({ count: 2, gave: [{ shard: 2 }] });
  meta.refuse({ kind: "shard-found", shard: 1, node: "n2" });
  meta.refuse(all.plan(1, "n1"));
  meta.accept(all.plan(1, "n2"));
  const { group } = meta.accept<ShardFound>({ kind: "shard-found", shard: 1, node: "n2" });
  const { parted } = getShard(meta.state, 1)!.indexes!;
  meta.accept({ kind: "shard-open", shard: 1, group, parted: 0, opened: 999_999 });
  expect(getShard(meta.state, 1)!.indexes).toEqual({ parted, quiet: 999_999, opened: 999_999 });
});
