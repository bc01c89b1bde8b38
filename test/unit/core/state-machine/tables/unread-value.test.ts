import * as fc from "fast-check";
import { expect, test } from "vitest";
import { makeEntries } from "../../../../../src/base/entry.ts";
import { apply } from "../../../../../src/core/state-machine/apply.ts";
import type { KvOperation } from "../../../../../src/core/state-machine/model/commands.ts";
import { encodeEnvelope } from "../../../../../src/core/state-machine/envelope.ts";
import { WatchCache, type WatchCacheLimits } from "../../../../../src/core/state-machine/state/watch-cache.ts";
import { kvGet } from "../../../../../src/core/state-machine/state/query.ts";
import { digest, emptyState, rowsOf } from "../../../../../src/core/state-machine/state/state.ts";

const limits: WatchCacheLimits = { entries: 20, bytes: 1_000_000 };
const key = fc.constantFrom("/a", "/b", "/c");
const value = fc.oneof(
  fc.string({ maxLength: 200 }),
  fc.string({ minLength: 60, maxLength: 200, unit: "binary" }),
  fc.constant("plain ".repeat(50)),
);
const operation: fc.Arbitrary<KvOperation> = fc.oneof(
  fc.record({ kind: fc.constant("kv-put" as const), key, value }),
  fc.record({ kind: fc.constant("kv-put-if-absent" as const), key, value }),
  fc.record({ kind: fc.constant("kv-delete" as const), key }),
);

/**
 * Returns the state and its history after these entries. With `inRuns`, the entries are in one buffer, like those of a
 * large batch.
 */
function applied(operations: readonly KvOperation[], inRuns: boolean, readAt: number) {
  const state = emptyState();
  const history = new WatchCache(limits, 0);
  const commands = [{ kind: "cluster-init", clusterId: "c" } as const, ...operations];
  const payloads = commands.map((command, at) =>
    encodeEnvelope({ client: "c", sequence: at + 1, acknowledged: 1, command }),
  );
  const filler = { kind: "command" as const, payload: new Uint8Array(8_192) };
  const entries = makeEntries(1, 1, 1_000, [
    ...payloads.map((payload) => ({ kind: "command" as const, payload })),
    filler,
  ]);
  const results = payloads.map((payload, at) => {
    const entry = inRuns ? (entries[at] as (typeof entries)[number]) : payload;
    const { reply, writes } = apply(state, { index: at + 1, term: 1, timeMs: 1_000, payload: entry });
    history.append(at + 1, writes);
    return [reply, digest(state), at === readAt ? [...rowsOf(state)] : [], history.floor, kvGet(state, "/b")?.value];
  });
  const page = history.after(history.floor, "/", 1_000, Infinity);
  return JSON.stringify([results, page, ["/a", "/b", "/c"].map((name) => kvGet(state, name)), [...rowsOf(state)]]);
}

test("a value that stays in the memory of the log gives the same replies, digest, rows, reads and watches", async () => {
  await fc.assert(
    fc.property(fc.array(operation, { maxLength: 40 }), fc.nat(40), (operations, readAt) => {
      expect(applied(operations, true, readAt)).toBe(applied(operations, false, readAt));
    }),
  );
});
