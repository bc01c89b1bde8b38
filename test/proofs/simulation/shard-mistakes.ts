/** Mistakes in the source text of shards and batches, each with a seed in which the simulation finds it. */

import type { ShardOptions } from "../../../src/sim/simulate-shards.ts";
import type { SourceMistake } from "./planted-sources.ts";

export type ShardMistake = SourceMistake & Partial<ShardOptions>;

/** Short runs with few faults: most mistakes show at a split. */
export const mistakeRun: ShardOptions = { seed: 1, nodes: 4, seconds: 4, clients: 12, faults: [], hasTraces: false };

/** A run that makes no progress goes on for a long time, which is cheap only with few clients. */
const idle = { seconds: 2, clients: 1 };

const batch = "core/state-machine/decisions/kv/batch.ts";
const share = "core/state-machine/decisions/kv/share.ts";

export const shardMistakes: Readonly<Record<string, ShardMistake>> = {
  "sessions are not copied": {
    file: "core/state-machine/shard-rows.ts",
    right: "[...sessionRows(store)]",
    wrong: "[]",
    caughtBy: ["AppliedOnce"],
  },
  "a shard is founded before shard-part": {
    seed: 3,
    file: "core/state-machine/state/shards.ts",
    right: "shareOf(state)?.gave.some((child) => child.shard === shard) === true",
    wrong: "true",
    caughtBy: ["OneHome"],
  },
  "the parent still answers reads": {
    file: share,
    right: 'if (!ownsKey(state, key)) return refuse("CHANGE_PENDING", "key-moved", key);\n  const isLocked',
    wrong: "const isLocked",
    caughtBy: ["ReadsAreFresh", "NobodySeesHalf"],
  },
  "keys are dropped before the shard is open": {
    file: "core/loops/keeping-step.ts",
    right: "Math.min(share.count, layoutOf(meta).count)",
    wrong: "share.count",
    caughtBy: ["NothingLost"],
  },
  "a second founder is opened": {
    file: "core/state-machine/decisions/kv/shard.ts",
    right: "if (now.group !== group) return changed(now);",
    wrong: 'if (now.group !== group) now = { ...now, group, founder: "" };',
    caughtBy: ["OneHome"],
    faults: ["duplicate", "late", "lose-disk"],
    pace: 0.2,
    seconds: 12,
    clients: 1,
  },
  "a batch is decided before all have locked": {
    seed: 2,
    file: batch,
    right: "const silent = voted.find(({ vote }) => vote === undefined);",
    wrong: "const silent = undefined;",
    caughtBy: ["NobodySeesHalf"],
    faults: ["lose-disk"],
    pace: 0.2,
    seconds: 8,
    clients: 4,
  },
  "batch-finish goes only to shards that have locked": {
    file: "core/loops/batch-driver.ts",
    right: "!finished.has(partKey(part))",
    wrong:
      '!finished.has(partKey(part)) && part.indexes.every((at) => batch.outcome.items?.[at].outcome !== "refused")',
    caughtBy: ["NoLockForEver"],
  },
  "locked keys are given away": {
    seed: 3,
    file: share,
    right: "if (locked !== undefined) return",
    wrong: "if (false) return",
    caughtBy: ["NoLockForEver", "NobodySeesHalf"],
  },
  "the vote of a group that was given up counts": {
    seed: 6,
    file: batch,
    right: "group === part.group && items.length",
    wrong: "group.startsWith(`shard-${part.shard}-`) && items.length",
    caughtBy: ["NobodySeesHalf"],
    faults: ["lose-disk", "late"],
    pace: 0.1,
    seconds: 3,
    clients: 8,
    thinkMs: 5,
  },
  "batch-end ignores a new shard": {
    seed: 2,
    file: batch,
    right: "group === null || !groups.includes(group)",
    wrong: "false",
    caughtBy: ["NoLockForEver"],
    faults: ["lose-disk", "late", "duplicate"],
    pace: 0.1,
  },
  "a request that is held back is stored in the session": {
    seed: 3,
    file: "core/state-machine/apply.ts",
    right: "if (blocker !== null) return unwritten(refusalOf(blocker, index, levelOf(store)));",
    wrong: `if (blocker !== null) {
      const [refusal, rows] = [refusalOf(blocker, index, levelOf(store)), []];
      if (!mayHaveBegun) rows.push(storeReply(store, envelope, refusal, blocker, rows));
      return { ...unwritten(refusal), changes: rows };
    }`,
    caughtBy: ["Progress"],
    seconds: 1,
    clients: 4,
  },
  "batch-lock does not look into the session": {
    file: batch,
    right: "command: batch }, index) !== undefined) return accept({});",
    wrong: "command: batch }, index) === null) return accept({});",
    caughtBy: ["AppliedOnce"],
  },
  "batches with a common key are decided out of order": {
    seed: 2,
    file: "core/loops/batch-driver.ts",
    right: "before.length === 0",
    wrong: "true",
    caughtBy: ["AllOrNothing"],
  },
  "a read does not wait for a lock": {
    file: share,
    right: "holder !== undefined && state.locks.get(key) === holder",
    wrong: "false",
    caughtBy: ["NobodySeesHalf"],
  },
  "a recovered shard does not get the outcomes again": {
    file: "core/state-machine/batch-steps.ts",
    right: "...meta.outcomes.keys().map(Number), ",
    wrong: "",
    caughtBy: ["AllOrNothing"],
    faults: ["lose-disk"],
    pace: 0.2,
  },
  "the begin of a batch is taken for its reply": {
    seed: 2,
    file: "core/state-machine/apply.ts",
    right: "mayHaveBegun ? undefined : ",
    wrong: "",
    caughtBy: ["AppliedOnce"],
    // It shows only in repeated requests, and each client repeats one every few seconds.
    clients: 150,
    thinkMs: 600,
    seconds: 5,
  },
  "a shard without keys gets the sessions of meta": {
    file: "core/state-machine/shard-rows.ts",
    right: "isEmpty ? [] : ",
    wrong: "",
    caughtBy: ["AppliedOnce"],
    faults: ["lose-disk"],
    pace: 0.1,
  },
  "a founder does not wait until the parent has given the keys away": {
    file: "core/loops/shards/founder.ts",
    right: "if (!hasGiven(state, shard)) return null;",
    wrong: "",
    caughtBy: ["OneHome"],
  },
  "a founder copies no keys": {
    file: "core/loops/shards/founder.ts",
    right: "if (value !== null) page.push",
    wrong: 'if (value !== null && table !== "kv") page.push',
    caughtBy: ["NothingLost"],
  },
  "a member does not start its shard": {
    file: "core/loops/shards/local-groups.ts",
    right: "if (isFounder && loaded.stored === undefined)",
    wrong: "if (loaded.stored === undefined)",
    caughtBy: ["Progress"],
    ...idle,
  },
  "the next shard is not planned": {
    file: "core/loops/shards/shard-planning.ts",
    right: "    this.#isBusy = false;\n",
    wrong: "",
    caughtBy: ["Progress"],
    ...idle,
  },
  "nobody keeps the shards": {
    file: "core/loops/shards/shard-duties.ts",
    right: "    this.#keeping.maintain();\n",
    wrong: "",
    caughtBy: ["Progress", "Bounded"],
    ...idle,
  },
  "a recovered shard is opened without the batches that it has lost": {
    file: "core/loops/shards/shard-keeping.ts",
    right: "for (const finish of missed) yield* this.#submit(group, finish);",
    wrong: "",
    caughtBy: ["AllOrNothing"],
    faults: ["lose-disk"],
    pace: 0.2,
  },
  "a shard is recovered at a node without its files": {
    file: "core/loops/shards/shard-recovery.ts",
    right: "founder: best?.node ?? self",
    wrong: "founder: self",
    caughtBy: ["Progress"],
    faults: ["lose-disk"],
    pace: 0.1,
    ...idle,
  },
  "a batch is answered before its outcome": {
    file: "core/loops/shards/key-groups.ts",
    right: "if (id === undefined) return { reply: begun, group };",
    wrong: "return { reply: begun, group };",
    caughtBy: ["AppliedOnce"],
  },
  "a member is asked for a stale read": {
    file: "core/loops/shards/shard-calls.ts",
    right: "{ question, atLeast: known.written }",
    wrong: "{ question: { ...question, read: null }, atLeast: 0 }",
    nodes: 6,
    seed: 31,
    caughtBy: ["ReadsAreFresh", "NobodySeesHalf"],
  },
  "a listing has the keys that its shard has given away": {
    file: "core/loops/shards/tree-questions.ts",
    right: "shardOf(key, layout) === share.shard",
    wrong: "true",
    caughtBy: ["ReadsAreFresh", "NobodySeesHalf", "Pages"],
  },
  "a read is answered by a group that has given the key away": {
    file: "core/loops/shards/tree-questions.ts",
    right: "if (moved !== null) throw",
    wrong: "if (false) throw",
    caughtBy: ["ReadsAreFresh", "NobodySeesHalf"],
  },
  "a consistent read does not ask the leader": {
    file: "core/loops/freshness.ts",
    right: "read?.consistent === true || ",
    wrong: "",
    caughtBy: ["ReadsAreFresh", "NobodySeesHalf"],
  },
  "the keys of several shards are not sorted": {
    file: "core/loops/shards/merged-listing.ts",
    right: "(one.key < other.key ? -1 : 1)",
    wrong: "0",
    caughtBy: ["ReadsAreFresh", "NobodySeesHalf", "Pages"],
  },
  "a position is before its listing": {
    file: "core/loops/shards/position.ts",
    right: "${index ?? 0}",
    wrong: "0",
    caughtBy: ["Pages"],
  },
};

export const pagesAsRead: SourceMistake = {
  file: "core/loops/shards/key-groups.ts",
  right: "yield* wholePages(whole, read)",
  wrong: "yield* read",
  caughtBy: ["NobodySeesHalf"],
};

const inListing = (right: string, wrong: string, ...caughtBy: readonly string[]): SourceMistake => ({
  file: "core/loops/shards/whole-listing.ts",
  right,
  wrong,
  caughtBy,
});

/** `listing-race.ts` finds these. */
export const listingMistakes: Readonly<Record<string, SourceMistake>> = {
  "pages are merged as they were read": pagesAsRead,
  "a listing does not ask for the latest decisions": inListing(
    "!pages.every(",
    "false && !pages.every(",
    "NobodySeesHalf",
  ),
  "a listing ignores batches that began before it": inListing("[...undecided, ", "[", "NobodySeesHalf"),
  "a page gets later batches, too": inListing("index <= lastLock || ", "true || ", "NobodySeesHalf"),
  "a page lacks the writes before a lock": inListing("index <= lastLock || ", "", "NobodySeesHalf"),
  "a position passes a change that the page lacks": inListing("if (!hasGap) applied", "applied", "Pages"),
};
