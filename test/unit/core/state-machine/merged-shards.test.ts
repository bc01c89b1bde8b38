/** The states of all groups become one without shards (row O7). */

import { expect, test } from "vitest";
import { treeLimitOf } from "../../../../src/core/state-machine/decisions/kv/tree-limit.ts";
import {
  beforeSnapshots,
  hasLaterBatch,
  mergedShards,
  misfitSince,
} from "../../../../src/core/state-machine/merged-shards.ts";
import type { GroupState } from "../../../../src/core/state-machine/merged-shards.ts";
import { mostBatches } from "../../../../src/core/state-machine/model/kv/batch-record.ts";
import type { Envelope } from "../../../../src/core/state-machine/model/commands.ts";
import { layoutOf, shareOf } from "../../../../src/core/state-machine/state/shards.ts";
import { digest, rowsOf, stateFromRows } from "../../../../src/core/state-machine/state/state.ts";
import { recoveryGap } from "../../../../src/core/member/recovery-state.ts";
import { GroupLogs, keyIn, keysOf, put, snapshotOf, stepTo } from "./group-logs.ts";
import { StateLog } from "./state-log.ts";

const a = keyIn(1, 2);
const b = keyIn(2, 2);

function merge(groups: GroupLogs, shards: readonly GroupState[] = groups.shards.map(snapshotOf)) {
  const meta = snapshotOf(groups.meta);
  const layout = layoutOf(meta.state);
  return mergedShards({ meta, latest: meta, layout, shards: shards.slice(0, layout.count) });
}

/** Returns the log of the restored cluster. */
function continued({ state, lastIndex }: GroupState): StateLog {
  const log = new StateLog(stateFromRows(rowsOf(state)));
  for (const row of rowsOf(state)) log.rows.set(`${row.table} ${row.key}`, row);
  expect(digest(log.state)).toBe(digest(state));
  log.index = lastIndex;
  return log;
}

test("at each step of three splits, each key is there once with its version, and nothing is left of shards", () => {
  const groups = new GroupLogs();
  const keys = Array.from({ length: 40 }, (_, at) => `/d${at}/k`).sort();
  let round = 0;
  const writeAll = (): void => (round++, keys.forEach((key) => groups.put(key, `v${round}`)));
  const check = (): void => {
    const { state, lastIndex } = merge(groups);
    expect(keysOf(state)).toEqual(keys.map((key) => `${key}=v${round}@${round}`));
    const tables = new Set([...rowsOf(state)].map(({ table }) => table));
    expect(["layout", "shard", "share", "lock", "batch", "outcome"].filter((name) => tables.has(name))).toEqual([]);
    expect(lastIndex).toBeGreaterThanOrEqual(Math.max(state.lastIndex, groups.meta.index));
  };
  writeAll();
  for (let shard = 1; shard <= 3; shard += 1) {
    groups.found();
    check();
    groups.open();
    // The parent still has the former versions.
    writeAll();
    check();
    groups.drop();
    check();
  }
});

test("wherever the snapshots of the shards lie in a batch, it is whole or absent, and a repetition is not applied", () => {
  const operations = [put(a, "new"), put(b, "new")];
  const request: Envelope = { client: "c", sequence: 1, acknowledged: 1, command: { kind: "kv-batch", operations } };
  const steps = 7;
  const seen = new Set<string>();
  for (let last = 0; last <= steps; last += 1) {
    const groups = GroupLogs.withShards(2);
    for (const key of [a, b]) groups.put(key, "old");
    const batch = groups.batch(operations, request);
    const moments = [groups.shards.map((log) => [[...rowsOf(log.state)], log.index] as const)];
    for (let step = 0; step < last; step += 1) {
      batch.next();
      moments.push(groups.shards.map((log) => [[...rowsOf(log.state)], log.index] as const));
    }
    const isDecided = last >= 4;
    for (const [first] of moments)
      for (const [, second] of moments) {
        const shards = [first!, second!].map(([rows, lastIndex]) => ({ state: stateFromRows(rows), lastIndex }));
        const log = continued(merge(groups, shards));
        expect(keysOf(log.state)).toEqual([a, b].sort().map((key) => `${key}=${isDecided ? "new@2" : "old@1"}`));
        const { reply } = log.send(request);
        seen.add(reply.ok ? "ok" : reply.code);
        if (last > 0 && !isDecided) expect(reply).toMatchObject({ code: "SESSION_EXPIRED" });
        else expect(reply).toMatchObject({ ok: true, value: { items: [{ version: 2 }, { version: 2 }] } });
        expect(log.state.kv.get(a)?.version).toBe(reply.ok ? 2 : 1);
      }
  }
  expect([...seen].sort()).toEqual(["SESSION_EXPIRED", "ok"]);
});

test("a refused batch stays refused, with its reason", () => {
  const groups = GroupLogs.withShards(2);
  groups.put(b, "there");
  const operations = [put(a, "1"), { kind: "kv-put-if-absent", key: b, value: "1" } as const];
  const request = groups.request({ kind: "kv-batch", operations });
  stepTo(groups.batch(operations, request), "decided");
  const log = continued(merge(groups));
  expect(log.send(request).reply).toMatchObject({
    code: "ALREADY_EXISTS",
    items: [{ outcome: "withheld" }, { outcome: "refused" }],
  });
  expect(keysOf(log.state)).toEqual([`${b}=there@1`]);
});

test("a session that wrote to all groups gets each reply again, and goes on", () => {
  const groups = new GroupLogs();
  const requests = Array.from({ length: 40 }, (_, at) => ({
    client: "c",
    sequence: at + 1,
    acknowledged: at < 30 ? 1 : 5,
    command: put(at % 3 === 0 ? a : b, String(at)),
  }));
  const replies = requests.map((request, at) => (at === 7 || at === 20 ? groups.split() : null, groups.send(request)));
  const log = continued(merge(groups));
  const before = keysOf(log.state);
  const again = requests.map((request) => log.send(request).reply);
  expect(again.slice(4)).toEqual(replies.slice(4));
  expect(again.slice(0, 4)).toMatchObject(Array.from({ length: 4 }, () => ({ code: "SESSION_EXPIRED" })));
  expect(keysOf(log.state)).toEqual(before);
  expect(log.send({ client: "c", sequence: 41, acknowledged: 41, command: put(a, "x") }).reply.ok).toBe(true);
  expect(digest(StateLog.restarted(log).state)).toBe(digest(log.state));
});

test("a request whose session a shard has displaced is still refused", () => {
  const groups = GroupLogs.withShards(1);
  const request = { ...groups.request(put(a, "once")), opened: groups.shards[0]!.index };
  groups.send(request);
  for (let client = 0; client < 10_100; client += 1) groups.put(b, "");
  const log = continued(merge(groups));
  expect(log.send(request).reply).toMatchObject({ code: "SESSION_EXPIRED" });
  expect(log.state.kv.get(a)?.version).toBe(1);
});

test("the index continues above that of a shard that was recovered often", () => {
  const groups = GroupLogs.withShards(2);
  groups.shards[1]!.index += 5 * recoveryGap;
  groups.put(b, "1");
  const log = continued(merge(groups));
  log.accept(put(b, "2"));
  const { createdIndex, changedIndex } = log.state.kv.get(b)!;
  expect(createdIndex).toBe(groups.shards[1]!.index);
  expect(changedIndex).toBeGreaterThan(createdIndex);
});

test("the limit of the tree stays if the keys fit, and otherwise becomes that of all shards together", () => {
  const groups = GroupLogs.withShards(2);
  for (const log of groups.logs) log.accept({ kind: "tree-limit", limitMib: 1 });
  const fill = (shard: number): void => {
    for (let at = 0; at < 14; at += 1) groups.put(keyIn(shard, 2, `k${at}`), "x".repeat(50_000));
  };
  fill(1);
  expect([merge(groups).raisedLimitMib, treeLimitOf(merge(groups).state)]).toEqual([null, 2 ** 20]);
  fill(2);
  expect(merge(groups).raisedLimitMib).toBe(2);
  continued(merge(groups)).accept(put("/more", "x"));
});

test("snapshots do not fit if a shard has opened or was given up since", () => {
  const groups = GroupLogs.withShards(1);
  const { state } = groups.meta;
  let before = beforeSnapshots(state);
  groups.found();
  expect(misfitSince(before, state)).toBeNull();
  groups.open();
  expect(misfitSince(before, state)).toMatch(/shards have changed/);
  before = beforeSnapshots(state);
  groups.meta.accept({ kind: "shard-recover", shard: 2, group: groups.idOf(2), founder: "n1", isEmpty: false });
  expect(misfitSince(before, state)).toMatch(/shards have changed/);
});

test("snapshots fit exactly as long as meta has forgotten no batch that a shard may lack", () => {
  const groups = GroupLogs.withShards(2);
  const { state } = groups.meta;
  const slow = groups.batch([put(keyIn(1, 2, "slow"), ""), put(keyIn(2, 2, "slow"), "")]);
  stepTo(slow, "decided");
  const write = (): void => stepTo(groups.batch([put(a, ""), put(b, "")]));
  write();
  const before = beforeSnapshots(state);
  const early = snapshotOf(groups.shards[0]!);
  for (let count = 1; count < mostBatches; count += 1) write();
  expect(misfitSince(before, state)).toBeNull();
  const { kv } = merge(groups, [early, snapshotOf(groups.shards[1]!)]).state;
  expect([kv.get(a)?.version, kv.get(b)?.version]).toEqual([mostBatches, mostBatches]);
  write();
  expect(misfitSince(before, state)).toMatch(/too many batches/);

  // A batch that ends late has the lowest id, so it is forgotten first.
  const later = beforeSnapshots(state);
  stepTo(slow);
  expect(misfitSince(later, state)).toBeNull();
  write();
  expect(misfitSince(later, state)).toMatch(/too many batches/);
});

test("a shard that has finished a batch is later than a meta that has not decided it", () => {
  const groups = GroupLogs.withShards(2);
  const unaware = snapshotOf(groups.meta);
  const batch = groups.batch([put(a, ""), put(b, "")]);
  stepTo(batch, "locked 2");
  const undecided = snapshotOf(groups.meta);
  stepTo(batch, "finished 1");
  const later = (shard: number): readonly boolean[] =>
    [unaware, undecided, snapshotOf(groups.meta)].map((meta) =>
      hasLaterBatch(meta, shareOf(groups.logs[shard]!.state)!),
    );
  expect([later(1), later(2)]).toEqual([
    [true, true, false],
    [false, false, false],
  ]);
});
