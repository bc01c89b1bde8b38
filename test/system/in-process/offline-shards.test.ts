/** Recovery and restore of a cluster with shards, with real directories. */

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { requireLostQuorum } from "../../../src/cli/views/cluster/recovery-view.ts";
import type { GroupState } from "../../../src/core/state-machine/merged-shards.ts";
import { shardLevel } from "../../../src/core/state-machine/model/level.ts";
import { getShard } from "../../../src/core/state-machine/state/shards.ts";
import { rowsOf } from "../../../src/core/state-machine/state/state.ts";
import { loadGroup } from "../../../src/daemon/host/load-group.ts";
import { formatOf, openStorageIn } from "../../../src/daemon/host/node-storage.ts";
import { readEvidence, recoverIn, restoreIn, unfence } from "../../../src/daemon/host/offline.ts";
import { recoveryGap } from "../../../src/core/member/recovery-state.ts";
import type { Row, Storage } from "../../../src/log-store/storage.ts";
import { GroupLogs, keyIn, keysOf, put, snapshotOf, stepTo } from "../../unit/core/state-machine/group-logs.ts";
import { StateLog } from "../../unit/core/state-machine/state-log.ts";

const a = keyIn(1, 2);
const b = keyIn(2, 2);
const nowMs = 5_000_000;
const voters = ["n1", "n2", "n3"].map((id) => ({ id, name: id, address: "127.0.0.1:1" }));
const configuration = { voters, learners: [] };
const rowsIn = ({ state }: GroupState): Row[] => [...rowsOf(state)].map((row) => ({ ...row, value: row.value! }));

function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "blixard-offline-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return join(directory, "data");
}

async function withStorage<T>(dataDir: string, work: (storage: Storage) => Promise<T>): Promise<T> {
  const storage = await openStorageIn(dataDir);
  await storage.load(() => {});
  await storage.setFormat(formatOf(shardLevel));
  return work(storage).finally(() => storage.close());
}

type Stored = Readonly<Record<string, GroupState & { readonly term?: number }>>;

async function directoryOf(nodeId: string, groups: Stored, identity: object = {}): Promise<string> {
  const dataDir = newDirectory();
  await withStorage(dataDir, async (storage) => {
    await storage.setIdentity({ nodeId, name: nodeId, clusterId: "c", incarnation: 1, ...identity });
    for (const [group, state] of Object.entries(groups)) {
      const { lastIndex: index, term = 2 } = state;
      const applied = { index, term, configuration, configurationIndex: 1 };
      const hardState = { currentTerm: term, votedFor: null };
      await storage.write([{ group, replace: true, rows: rowsIn(state), hardState, applied }]);
    }
  });
  return dataDir;
}

/** Returns `meta` and these shards as they are now. */
const present = (groups: GroupLogs, ...shards: readonly number[]): Stored =>
  Object.fromEntries([0, ...shards].map((shard) => [groups.idOf(shard), snapshotOf(groups.logs[shard]!)]));

const keysIn = (dataDir: string) =>
  withStorage(dataDir, async (storage) => keysOf((await loadGroup(storage, "meta")).state));

/** `n1` has shard 1; `n2` and `n3` have shard 2. */
function twoShards(): GroupLogs {
  const groups = new GroupLogs();
  groups.split(["n1"]);
  groups.split(["n2", "n3"]);
  for (const key of [a, b]) groups.put(key, "1");
  return groups;
}

const both = (first: string, second: string): readonly string[] => [`${a}=${first}`, `${b}=${second}`].sort();

test("a missing shard is refused by name, and changes nothing; of its copies the latest log wins", async () => {
  const groups = twoShards();
  const own = await directoryOf("n1", present(groups, 1));
  // A deposed leader has the longer log.
  const longer = { ...snapshotOf(groups.shards[1]!), lastIndex: 500, term: 1 };
  const deposed = await directoryOf("n2", { ...present(groups), [groups.idOf(2)]: longer });
  groups.put(b, "2");
  const latest = await directoryOf("n3", present(groups, 2));
  const evidence = await readEvidence(own);
  await expect(recoverIn(own, nowMs)).rejects.toMatchObject({
    code: "NOT_FOUND",
    message: "no directory has the keys of shard-2 (members: n2, n3)",
  });
  await expect(recoverIn(own, nowMs, { without: ["shard-1"] })).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  expect(await readEvidence(own)).toEqual(evidence);

  const untouched = await readEvidence(latest);
  const { merged, index } = await recoverIn(own, nowMs, { from: [deposed, latest, own] });
  expect(merged).toMatchObject({
    shards: 2,
    keys: 2,
    sources: [{ from: { dataDir: own } }, { from: { dataDir: latest } }],
  });
  expect(index).toBeGreaterThan(Math.max(...groups.logs.map((log) => log.index)));
  expect(await keysIn(own)).toEqual(both("1@1", "2@2"));
  expect(await readEvidence(latest)).toEqual(untouched);

  // The files of the former shard stay, and no later recovery takes them.
  expect((await readEvidence(own)).groups).toMatchObject([{ group: "meta" }, { group: "shard-1", state: "given up" }]);
  expect(await recoverIn(own, nowMs)).not.toHaveProperty("merged");
  expect(await keysIn(own)).toEqual(both("1@1", "2@2"));
});

test("the keys of a missing shard are given up only by its name, and its indexes are not used again", async () => {
  const groups = twoShards();
  groups.meta.index += 500;
  const own = await directoryOf("n1", present(groups, 1));
  const { merged, index } = await recoverIn(own, nowMs, { without: ["shard-2"] });
  expect(merged?.sources).toMatchObject([{ state: "found" }, { state: "missing" }]);
  expect(index).toBeGreaterThan(recoveryGap + groups.meta.index);
  expect(await keysIn(own)).toEqual([`${a}=1@1`]);
});

test("the files of a shard that the node has left are taken only if that is accepted", async () => {
  const groups = twoShards();
  const kept = present(groups, 1, 2);
  groups.put(b, "2");
  const own = await directoryOf("n1", kept);
  expect((await readEvidence(own)).groups.map(({ state }) => state)).toEqual(["member", "member", "left"]);
  await expect(recoverIn(own, nowMs)).rejects.toMatchObject({ code: "WRONG_STATE", place: { group: "shard-2" } });
  await recoverIn(own, nowMs, { acceptsOutdated: true });
  expect(await keysIn(own)).toEqual(both("1@1", "1@1"));
  const again = await directoryOf("n1", kept);
  await recoverIn(again, nowMs, { from: [await directoryOf("n2", present(groups, 2))] });
  expect(await keysIn(again)).toEqual(both("1@1", "2@2"));
});

test("a group that was given up does not count, also if only another directory knows that", async () => {
  const groups = twoShards();
  const { meta } = groups;
  const lost = groups.idOf(2);
  const behind = present(groups, 1);
  const remains = { [lost]: { ...snapshotOf(groups.shards[1]!), term: 9 } };
  meta.accept({ kind: "shard-recover", shard: 2, group: lost, founder: "n2", isEmpty: false });

  // Until the founder has written the new group, its remains are the shard.
  const meanwhile = await directoryOf("n1", behind);
  await recoverIn(meanwhile, nowMs, { from: [await directoryOf("n2", { meta: snapshotOf(meta), ...remains })] });
  expect(await keysIn(meanwhile)).toEqual(both("1@1", "1@1"));

  const since = getShard(meta.state, 2)!.changedIndex;
  meta.accept({ kind: "shard-plan", shard: 2, since, founder: "n2", voters: ["n2"], learners: [], preferred: null });
  meta.accept({ kind: "shard-found", shard: 2, node: "n2" });
  groups.open();
  groups.put(b, "2");
  const own = await directoryOf("n1", { ...behind, ...remains });
  const informed = await directoryOf("n3", { ...present(groups), ...remains });
  await expect(recoverIn(own, nowMs, { from: [informed] })).rejects.toMatchObject({ code: "NOT_FOUND" });
  await recoverIn(own, nowMs, { from: [informed, await directoryOf("n2", present(groups, 2))] });
  expect(await keysIn(own)).toEqual(both("1@1", "2@2"));
});

test("a shard that meta does not know as open is taken if it is there, and missed if its parent has deleted the keys", async () => {
  const groups = new GroupLogs();
  groups.split(["n1"]);
  for (const key of [a, b]) groups.put(key, "1");
  groups.found(["n2"]);
  const meta = snapshotOf(groups.meta);
  const parted = await directoryOf("n1", present(groups, 1));
  await recoverIn(parted, nowMs);
  expect(await keysIn(parted)).toEqual(both("1@1", "1@1"));

  groups.open();
  groups.put(b, "2");
  groups.drop();
  const own = await directoryOf("n1", { ...present(groups, 1), meta });
  await expect(recoverIn(own, nowMs)).rejects.toMatchObject({ code: "NOT_FOUND", place: { group: "shard-2" } });
  await recoverIn(own, nowMs, { from: [await directoryOf("n2", { ...present(groups, 2), meta })] });
  expect(await keysIn(own)).toEqual(both("1@1", "2@2"));
});

test("a batch is completed by the latest meta of all directories; if none has its outcome, the result says so", async () => {
  const groups = twoShards();
  const batch = groups.batch([put(a, "2"), put(b, "2")]);
  stepTo(batch, "locked 2");
  const undecided = present(groups, 1);
  stepTo(batch, "decided");
  const decided = snapshotOf(groups.meta);
  stepTo(batch);
  const own = await directoryOf("n1", undecided);
  const whole = await recoverIn(own, nowMs, {
    from: [await directoryOf("n2", { ...present(groups, 2), meta: decided })],
  });
  expect(whole.merged?.sources).toMatchObject([{ hasLaterBatch: false }, { hasLaterBatch: false }]);
  expect(await keysIn(own)).toEqual(both("2@2", "2@2"));

  const from = [await directoryOf("n2", { ...present(groups, 2), meta: undecided["meta"]! })];
  const half = await recoverIn(await directoryOf("n1", undecided), nowMs, { from });
  expect(half.merged?.sources).toMatchObject([{ hasLaterBatch: false }, { hasLaterBatch: true }]);
});

test.each([{ clusterId: "other" }, { epoch: 7 }])("a directory with %j is refused", async (identity) => {
  const groups = twoShards();
  const from = [await directoryOf("n2", present(groups, 2), identity)];
  await expect(recoverIn(await directoryOf("n1", present(groups, 1)), nowMs, { from })).rejects.toMatchObject({
    code: "DATA_DIR_FOREIGN",
  });
});

test.each([
  ["stageSnapshot", 1],
  ["write", 1],
  ["setIdentity", 2],
] as const)("after a crash before %s number %i, the same command recovers all keys", async (method, number) => {
  const groups = twoShards();
  const own = await directoryOf("n1", present(groups, 1));
  const from = [await directoryOf("n2", { ...present(groups, 2), meta: { ...snapshotOf(groups.meta), term: 8 } })];
  const prototype = await withStorage(own, async (storage) => Object.getPrototypeOf(storage) as Storage);
  const real = prototype[method] as (...given: unknown[]) => Promise<void>;
  let calls = 0;
  const spy = vi.spyOn(prototype, method).mockImplementation(function (this: Storage, ...given: unknown[]) {
    return ++calls === number ? Promise.reject(new Error("crash")) : real.apply(this, given);
  });
  await expect(recoverIn(own, nowMs, { from })).rejects.toThrow("crash");
  spy.mockRestore();
  const evidence = await readEvidence(own);
  expect(evidence.isUnfinished).toBe(true);
  requireLostQuorum(evidence, []);
  await recoverIn(own, nowMs, { from });
  expect(await keysIn(own)).toEqual(both("1@1", "1@1"));
  expect(await readEvidence(own)).toMatchObject({ isUnfinished: false, isSharded: false });
});

test("a backup whose meta names a shard that it lacks is refused before files are created", async () => {
  const groups = twoShards();
  const dataDir = newDirectory();
  const about = { version: "1", clusterId: "c", epoch: 1, group: "meta", node: "n1", term: 2, timeMs: 0 };
  const head = { ...about, format: 2, level: shardLevel, index: groups.meta.index, configuration } as const;
  const restoring = restoreIn(
    { dataDir, name: "r1", address: "127.0.0.1:1" },
    head,
    rowsIn(snapshotOf(groups.meta)),
    1,
  );
  await expect(restoring).rejects.toMatchObject({ code: "BACKUP_DAMAGED", message: expect.stringMatching(/shard-1/) });
  expect(existsSync(dataDir)).toBe(false);
});

test("`node unfence` looks at every group", async () => {
  const groups = twoShards();
  const meta = { state: new StateLog().state, lastIndex: 1 };
  expect(await unfence(await directoryOf("n1", { ...present(groups, 1), meta }))).toMatchObject({ level: shardLevel });
});
