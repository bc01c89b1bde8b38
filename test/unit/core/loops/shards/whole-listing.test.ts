/** Consistent listings over two shards, with batches between the answers of the shards (row G3). */

import { expect, test } from "vitest";
import { finishOf, getBatch } from "../../../../../src/core/state-machine/batch-steps.ts";
import { mostBatches, type BatchBegun } from "../../../../../src/core/state-machine/model/kv/batch-record.ts";
import type { KvOperation } from "../../../../../src/core/state-machine/model/commands.ts";
import { defaultWatchCacheLimits, WatchCache } from "../../../../../src/core/state-machine/state/watch-cache.ts";
import { partsOf } from "../../../../../src/core/state-machine/state/shards.ts";
import { promiseOf } from "../../../../../src/daemon/host/task-promise.ts";
import { KeyGroups } from "../../../../../src/core/loops/shards/key-groups.ts";
import type { Group } from "../../../../../src/core/loops/shards/local-groups.ts";
import type { ShardCalls } from "../../../../../src/core/loops/shards/shard-calls.ts";
import { answerTree, type TreeQuestion } from "../../../../../src/core/loops/shards/tree-questions.ts";
import { wait } from "../../../../../src/core/loops/task.ts";
import type { StateLog } from "../../state-machine/state-log.ts";
import { keyIn, put, ShardedLogs } from "../../state-machine/sharded-logs.ts";

const a = keyIn(1, 1, 1);
const b = keyIn(1, 2);
const remove = (key: string): KvOperation => ({ kind: "kv-delete", key });

/** Returns a group with one member, which has applied all of this log. */
function groupOf(log: StateLog, id: string, linearized: string[]): Group {
  const watchCache = new WatchCache(defaultWatchCacheLimits, log.index);
  const append = log.append.bind(log);
  log.append = (payload) => {
    const applied = append(payload);
    watchCache.append(log.index, applied.writes);
    return applied;
  };
  const groupMember = {
    state: log.state,
    watchCache,
    raft: { self: "n1", group: id },
    get appliedIndex() {
      return log.index;
    },
  };
  const requests = { linearize: async () => void linearized.push(id), nextChange: async () => {} };
  return { id, groupMember, requests, clock: () => 0 } as unknown as Group;
}

class Scene {
  readonly all = new ShardedLogs().split(2);
  readonly linearized: string[] = [];
  readonly groups = this.all.logs.map((log, at) =>
    groupOf(log, at === 0 ? "meta" : this.all.group(at), this.linearized),
  );
  /** How often the shards were asked for their pages. */
  attempts = 0;
  isOlderVersion = false;

  batch(...operations: readonly KvOperation[]): void {
    const { meta, logs } = this.all;
    const asked = { client: `c${meta.index}`, sequence: 1 };
    const { id } = meta.accept<BatchBegun>({ kind: "batch-begin", asked, operations });
    const parts = partsOf(meta.state, operations);
    const votes = parts.map(({ shard, group, operations: own }) => ({
      ...logs[shard]!.accept<object>({ kind: "batch-lock", id, asked, operations: own }),
      group: group!,
      index: logs[shard]!.index,
    }));
    meta.accept({ kind: "batch-decide", id, votes, isLate: false });
    for (const part of parts) logs[part.shard]!.accept(finishOf(meta.state, getBatch(meta.state, id)!, part));
    meta.accept({ kind: "batch-end", id, groups: votes.map(({ group }) => group) });
  }

  /** `between` runs in each attempt, after the answer of the first shard and before that of the second. */
  async list(between: (attempt: number) => void, limit = 1_000): Promise<Record<string, string>> {
    const answer = async (shard: number, question: TreeQuestion): Promise<unknown> => {
      if (question.kind === "list" && shard === 2) {
        await new Promise((done) => setImmediate(done));
        between(++this.attempts);
      }
      this.groups[shard] ??= groupOf(this.all.logs[shard]!, this.all.group(shard), this.linearized);
      const page = await promiseOf(answerTree(this.groups[shard], question, 0, 1_000));
      return this.isOlderVersion ? { ...(page as object), finished: undefined } : page;
    };
    const calls = { local() {}, attempt: (shard: number, question: TreeQuestion) => wait(answer(shard, question)) };
    const keys = new KeyGroups(this.groups[0]!, calls as unknown as ShardCalls);
    const listing = { prefix: "/", after: "", limit, bytes: Infinity, read: { consistent: true } };
    const { records } = await promiseOf(keys.list(listing, 1_000));
    return Object.fromEntries(records.map(({ key, value }) => [key, value]));
  }
}

test.each([false, true])("a page gets the batches that a later one has; members are older: %s", async (isOlder) => {
  const scene = new Scene();
  scene.isOlderVersion = isOlder;
  scene.batch(put(a, "old"), put(`${a}2`), put(b, "old"));
  const listed = await scene.list(() => {
    scene.batch(put(a, "1"), put(b, "1"));
    scene.batch(put(a, "2"), remove(`${a}2`), put(`${a}3`, "2"), put(b, "2"));
  });
  expect([listed, scene.attempts]).toEqual([{ [a]: "2", [`${a}3`]: "2", [b]: "2" }, 1]);
  // `meta` is asked only if the answers do not show that this node knows enough.
  expect(scene.linearized.includes("meta")).toBe(isOlder);
});

test("a listing does not wait for a key that a batch both creates and deletes", async () => {
  const scene = new Scene();
  const listed = await scene.list(() => scene.batch(put(a), put(`${a}2`), remove(`${a}2`), put(b)));
  expect([listed, scene.attempts]).toEqual([{ [a]: "1", [b]: "1" }, 1]);
});

test("a listing asks for more keys if a batch has deleted all that it got", async () => {
  const scene = new Scene();
  const [early, late] = [a, b].sort() as [string, string];
  scene.batch(...[1, 2, 3, 4].flatMap((at) => [put(`${a}${at}`), put(`${b}${at}`)]));
  const listed = await scene.list(
    (attempt) => scene.batch(remove(`${early}${attempt}`), remove(`${late}${attempt}`)),
    1,
  );
  expect([listed, scene.attempts]).toEqual([{ [`${early}3`]: "1" }, 2]);
});

test.each<[string, (scene: Scene) => void]>([
  [
    "the member has dropped the changes",
    ({ groups, all }) => groups[1]!.groupMember.watchCache.restart(all.logs[1]!.index),
  ],
  ["a shard is founded", ({ all }) => void all.split()],
  [
    "meta has dropped the outcome",
    ({ all }) => {
      const operations = [put(a), put(b)];
      const groups = [all.group(1), all.group(2)];
      for (let sequence = 1; sequence <= mostBatches; sequence += 1) {
        const { id } = all.meta.accept<BatchBegun>({
          kind: "batch-begin",
          asked: { client: "c", sequence },
          operations,
        });
        all.meta.accept({ kind: "batch-decide", id, votes: [], isLate: true });
        all.meta.accept({ kind: "batch-end", id, groups });
      }
    },
  ],
])("the pages are read again if %s", async (_, happen) => {
  const scene = new Scene();
  const listed = await scene.list((attempt) => {
    if (attempt > 1) return;
    scene.batch(put(a), put(b));
    happen(scene);
  });
  expect([listed, scene.attempts]).toEqual([{ [a]: "1", [b]: "1" }, 2]);
});
