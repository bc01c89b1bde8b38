/** Batches over several shards, entry by entry (row G3). */

import { expect, test } from "vitest";
import { apply } from "../../../../../../src/core/state-machine/apply.ts";
import {
  batchesBefore,
  finishOf,
  getBatch,
  missedFinishes,
  replyOfOutcome,
} from "../../../../../../src/core/state-machine/batch-steps.ts";
import type { BatchBegun } from "../../../../../../src/core/state-machine/model/kv/batch-record.ts";
import { encodeEnvelope } from "../../../../../../src/core/state-machine/envelope.ts";
import type {
  BatchVote,
  Command,
  KvOperation,
  Reply,
} from "../../../../../../src/core/state-machine/model/commands.ts";
import { shareOfRecovered } from "../../../../../../src/core/state-machine/shard-rows.ts";
import { partsOf, shareOf } from "../../../../../../src/core/state-machine/state/shards.ts";
import { rowsOf, stateFromRows } from "../../../../../../src/core/state-machine/state/state.ts";
import { foundedFrom, keyIn, put, ShardedLogs } from "../../sharded-logs.ts";

const a = keyIn(1, 1, 1);
const b = keyIn(1, 2);
const c = keyIn(1, 1, 3);

function begin(all: ShardedLogs, operations: readonly KvOperation[], client = `c${all.meta.index}`) {
  const { meta, logs } = all;
  const asked = { client, sequence: 1 };
  const { id } = meta.accept<BatchBegun>({ kind: "batch-begin", asked, operations });
  const parts = () => partsOf(meta.state, operations);
  const part = (shard: number) => parts().find((one) => one.shard === shard)!;
  const row = () => getBatch(meta.state, id)!;
  const lockOf = (shard: number): Command => ({ kind: "batch-lock", id, asked, operations: part(shard).operations });
  const lock = (shard: number): BatchVote => {
    return { ...logs[shard]!.accept<object>(lockOf(shard)), group: all.group(shard), index: logs[shard]!.index };
  };
  const decision = (votes: readonly BatchVote[], isLate = false): Command => ({
    kind: "batch-decide",
    id,
    votes,
    isLate,
  });
  const decide = (): void => void meta.accept(decision(parts().map(({ shard }) => lock(shard))));
  const finish = (shard: number): void => void logs[shard]!.accept(finishOf(meta.state, row(), part(shard)));
  const endOf = (): Command => ({ kind: "batch-end", id, groups: parts().map(({ group }) => group!) });
  const complete = (): void => {
    for (const { shard } of parts()) finish(shard);
    meta.accept(endOf());
  };
  const reply = () => replyOfOutcome(meta.state, row().outcome as never);
  return { id, row, lockOf, lock, decision, decide, finish, endOf, complete, reply };
}

test("a batch locks its keys, and writes them when it is finished, once", () => {
  const all = new ShardedLogs().split(2);
  const batch = begin(all, [put(a), put(b), put(a, "2"), { kind: "kv-delete", key: b }]);
  const [, first] = all.logs;
  expect(batch.lock(1).items).toEqual(batch.lock(1).items);
  expect(first!.refuse(put(a))).toMatch(/^CHANGE_PENDING .* locked by batch/);
  first!.accept(put(`${a}2`));
  all.meta.refuse(batch.decision([batch.lock(1)]));
  all.meta.refuse(batch.endOf());
  batch.decide();
  all.meta.refuse(batch.decision([], true));
  expect(first!.state.kv.has(a)).toBe(false);
  batch.finish(1);
  batch.complete();
  expect(first!.state.kv.get(a)).toMatchObject({ value: "2", version: 2 });
  const items = [1, 1, 2].map((version) => ({ outcome: "written", version }));
  expect(batch.reply()).toMatchObject({ value: { items: [...items, { outcome: "deleted", version: 1 }] } });
  expect(all.logs.map(({ state }) => state.locks.size + state.batches.size)).toEqual([0, 0, 0]);
  expect(first!.refuse({ kind: "batch-end", id: 1, groups: ["g"] })).toContain("not meant for this group");
});

test("a condition that fails, or a full shard, refuses all as one group would", () => {
  const all = new ShardedLogs().split(2);
  const refused = begin(all, [put(a), { kind: "kv-cas", key: b, value: "", ifVersion: 3 }]);
  refused.decide();
  refused.complete();
  expect(refused.reply()).toMatchObject({ code: "CONFLICT", items: [{ outcome: "withheld" }, { outcome: "refused" }] });
  all.logs[2]!.accept({ kind: "tree-limit", limitMib: 1 });
  const full = begin(all, [put(a), ...[1, 2, 3].map((at) => put(`${b}${at}`, "x".repeat(400_000)))]);
  full.decide();
  full.complete();
  expect(full.reply()).toMatchObject({ code: "NO_CAPACITY" });
  expect(all.logs.map(({ state }) => state.locks.size + state.kv.size)).toEqual([0, 0, 0]);
});

test("a silent shard aborts the batch, and its late lock is refused, also after later batches", () => {
  const all = new ShardedLogs().split(2);
  const [late, waiting, other] = [a, `${a}2`, `${a}3`].map((key, at) => begin(all, [put(key), put(`${b}${at}`)]));
  all.meta.accept(late!.decision([late!.lock(1)], true));
  expect(late!.reply()).toMatchObject({ code: "NO_QUORUM", message: expect.stringContaining("shard-2") });
  late!.complete();
  other!.decide();
  other!.complete();
  expect(shareOf(all.logs[2]!.state)!.pending).toEqual([waiting!.id]);
  all.logs[2]!.refuse(late!.lockOf(2));
  waiting!.decide();
  waiting!.complete();
  expect(shareOf(all.logs[2]!.state)!.pending).toEqual([]);
});

test("a batch waits for earlier undecided ones with one of its keys", () => {
  const all = new ShardedLogs().split(2);
  const [first, , third] = [
    [a, b],
    [`${a}2`, `${b}2`],
    [a, `${b}3`],
  ].map((keys) =>
    begin(
      all,
      keys.map((key) => put(key)),
    ),
  );
  expect(batchesBefore(all.meta.state, third!.row())).toEqual([first!.id]);
  first!.decide();
  expect(batchesBefore(all.meta.state, third!.row())).toEqual([]);
  expect(all.logs[1]!.refuse(third!.lockOf(1))).toContain("locked");
});

test("a request that one group has answered before a split is not applied again", () => {
  const all = new ShardedLogs().split();
  const operations = [put(a), put(b)];
  all.logs[1]!.send({ client: "early", sequence: 1, acknowledged: 1, command: { kind: "kv-batch", operations } });
  const batch = begin(all.split(), operations, "early");
  batch.decide();
  batch.complete();
  expect([batch.row().outcome?.is, all.logs[2]!.state.kv.get(b)?.version]).toEqual(["answered", 1]);
});

test("locked keys do not leave, new batches wait for a split, and the new shard must be told", () => {
  const all = new ShardedLogs().split(2);
  const locked = begin(all, [put(b), put(c)]);
  const aborted = begin(all, [put(`${b}2`), put(`${c}2`)]);
  locked.decide();
  expect(all.logs[1]!.refuse({ kind: "shard-part", count: 3, depth: 1 })).toContain("locked");
  locked.complete();
  const open = all.found();
  const asked = { client: "c", sequence: 1 };
  expect(all.meta.refuse({ kind: "batch-begin", asked, operations: [put(b), put(c)] })).toContain("is moving");
  expect(all.logs[1]!.refuse(aborted.lockOf(1))).toContain("is moving");
  all.meta.accept(aborted.decision([], true));
  const outdated = aborted.endOf();
  all.meta.accept(open);
  all.meta.refuse(outdated);
  aborted.complete();
});

test("a recovered shard gets the batches that it has lost, and the vote of the lost group does not count", () => {
  const all = new ShardedLogs().split(2);
  const first = begin(all, [put(a, "1"), put(b, "1")]);
  first.decide();
  const remains = foundedFrom(all.logs[1]!, shareOfRecovered(all.meta.state, 1, all.logs[1]!.state));
  first.complete();
  const second = begin(all, [put(a, "2"), put(b, "2")]);
  second.decide();
  second.complete();
  const third = begin(all, [put(a, "3"), put(b, "3")]);
  const votes = [third.lock(1), third.lock(2)];
  all.meta.accept({ kind: "shard-recover", shard: 1, group: all.group(1), founder: "n2", isEmpty: false });
  all.meta.refuse(third.decision(votes));
  for (const finish of missedFinishes(all.meta.state, remains.state)) remains.accept(finish);
  expect(remains.state.kv.get(a)).toMatchObject({ value: "2", version: 2 });
  expect([remains.state.locks.size, missedFinishes(all.meta.state, remains.state)]).toEqual([0, []]);
});

test("batches that wait for one shard leave room for others, and meta keeps a bounded number", () => {
  const all = new ShardedLogs().split(3);
  const asked = { client: "c", sequence: 1 };
  for (let at = 0; at < 64; at++) begin(all, [put(`${a}${at}`), put(`${b}${at}`)]);
  expect(all.meta.refuse({ kind: "batch-begin", asked, operations: [put(a), put(b)] })).toContain("too many");
  const large = [1, 2, 3, 4].map((at) => put(`${at % 2 === 0 ? a : c}${at}`, "x".repeat(520_000)));
  expect(all.meta.refuse({ kind: "batch-begin", asked, operations: large })).toContain("MESSAGE_TOO_LARGE");
  const ids = Array.from({ length: 1_030 }, () => {
    const batch = begin(all, [put(a), put(c)]);
    batch.decide();
    batch.complete();
    return batch.id;
  });
  expect(all.meta.state.outcomes.keys().map(Number)).toEqual(ids.slice(-1_024));
});

/** Begins a batch as a daemon does: with the request id of the client. */
function beginAs(all: ShardedLogs, operations: readonly KvOperation[]) {
  const asked = { client: "program", sequence: 1 };
  const send = (command: Command): Reply => {
    const payload = encodeEnvelope({ ...asked, acknowledged: 1, command });
    return apply(all.meta.state, { index: ++all.meta.index, term: 1, timeMs: 0, payload }).reply;
  };
  return { asked, send, id: send({ kind: "batch-begin", asked, operations }).index };
}

test("a daemon that knows no shards yet does not take the begin of a batch for its reply", () => {
  const operations = [put(a), put(b)];
  const { send } = beginAs(new ShardedLogs().split(2), operations);
  expect(send({ kind: "kv-batch", operations })).toMatchObject({ ok: false, code: "CHANGE_PENDING" });
});

test("a shard that is recovered without keys does not take the begin of a batch for its reply", () => {
  const all = new ShardedLogs().split(2);
  const { asked, id } = beginAs(all, [put(a), put(b)]);
  const empty = foundedFrom(all.meta, shareOfRecovered(all.meta.state, 1, null));
  expect(empty.accept({ kind: "batch-lock", id, asked, operations: [put(a)] })).toHaveProperty("items");
});

test("a node whose copy of meta is behind does not release the lock of a later batch", () => {
  const all = new ShardedLogs().split(2);
  const behind = stateFromRows([...rowsOf(all.meta.state)]);
  begin(all, [put(a), put(b)]).lock(1);
  expect(missedFinishes(behind, all.logs[1]!.state)).toEqual([]);
});
