/** Parts of `src/machine` at dafe35a that no entry of a log can reach, by reason. */

import type { UnreachedBlock } from "./block-coverage.ts";

/** `FILE`, `FILE FUNCTION`, or `FILE FUNCTION: TEXT` with the beginning of the part. */
const locations: Readonly<Record<string, readonly string[]>> = {
  "It reads the state for commands, executors and the leader. `apply` does not call it.": [
    "apply.js validateCommand",
    "carry.js arrivalsAt",
    "carry.js ranLast",
    "carry.js mustContinue",
    "envelope.js decodeEnvelope",
    "events.js eventFloor",
    "events.js eventsAfter",
    "migration.js movesOwed",
    "migration.js drainOwed",
    "names.js parseName",
    "names.js parseWorkload",
    "outbox.js outbox",
    "preemption.js victimsLeft",
    "query.js",
    "sorted-keys.js behind",
    "split-map.js has",
    "task.js tasksOwed",
    "task.js byAge",
    "unread-value.js get value",
    "unread-value.js toJSON",
    "unread-value.js valueSize",
    "waiting.js admissionsOwed",
    "waiting.js inTurn",
  ],
  "It writes the payload of an entry, which the golden log holds as bytes.": [
    "envelope.js encodeEnvelope",
    "envelope.js pack",
    "envelope.js isText",
    "envelope.js isNumber",
    "envelope.js isAbsent",
    "envelope.js bit",
    "envelope.js count",
    "packed-bytes.js putNumber",
    "packed-bytes.js <instance_members_initializer>: class PackedWriter",
  ],
  "It is about where rows lie in memory and whether they are on disk. `packed-rows.test.ts` shows that this changes no row.":
    [
      "kv-row.js hashPacked",
      "kv-row.js absorbFields",
      "kv-row.js get isGone",
      "kv-row.js isOlderThan",
      "kv-row.js get liesInLog",
      "packed-page.js",
      "packed-texts.js",
      "row-change.js",
      "session.js get isGone",
      "sorted-keys.js fillRuns",
      "sorted-keys.js fold",
      "sorted-keys.js #run",
      "state.js addPacked",
      "state.js finish: else",
      "table.js",
    ],
  "Rows that `apply` has reported can be read.": [
    "kv-row.js plainRecord",
    "state.js add: catch",
    "state.js unreadable",
    "state.js loadRow: default:",
  ],
  "All cases stand before it.": [
    "apply.js decide: default:",
    "carry.js decideCarriage: default:",
    "outbox.js dutyOf: default:",
    "strategy.js ranked: default:",
    "tree.js conditionRefused: default:",
    "vm-decision.js decideVm: default:",
    "write.js carryOut: default:",
  ],
  "The value is always there; only the type does not say so.": [
    "carry.js decideHandOver: ?? vm.placement",
    "cluster.js decideTokenCreate: ?? 0",
    "events.js imageEvents: ?? null",
    "migration.js placedBy: ?? 0",
    "preemption.js victimsOn: return null;",
    "preemption.js isLess: ?? 0",
    "schedule.js noCapacityMessage: ?? node",
    "strategy.js ranked: ?? 0",
    "strategy.js compareAble: ?? 0",
    "tree.js decideBatch: ?? 0",
    'vm.js waits: ?? "waits"',
    "worker.js held: ?? 0",
  ],
  "No decision deletes a row that is not there.": [
    "events.js vmEvents: return [];",
    "events.js workerEvents: return [];",
    "events.js imageEvents: return [];",
    "sorted-keys.js remove: return;",
    "write.js vmChange: return undefined;",
  ],
  "Where enough bytes are left for a value, none were missing before.": ["envelope.js unpack: ? undefined"],
  "A worker that has VMs, or to which one moves, cannot be removed.": [
    "carry.js decideKeep: ?? migration.to",
    "rollback.js decideRollback: ?? vm.owner",
  ],
  "V8 sorts by asking whether the later one comes first, and these are in order of names.": ["preemption.js few: ? -1"],
  "A kind that is no text has no shape, and is refused before.": ["check-health.js isKind"],
  "JSON has no fields that are undefined.": ["check-value.js shapeProblem: found += 1;"],
  "A VM without a health check is refused before.": ["health.js healthOf: return null;"],
  "The value of every accepted command is an object, and no version reaches 2^48.": ["session.js versionIn"],
};

/** Returns why no log can reach this part, or undefined. */
export function whyUnreachable({ file, functionName, text }: UnreachedBlock): string | undefined {
  const location = `${file} ${functionName}: ${text.replaceAll(/\s+/g, " ")}`;
  const isThis = (known: string): boolean =>
    known.includes(": ") ? location.startsWith(known) : [file, `${file} ${functionName}`].includes(known);
  return Object.entries(locations).find(([, known]) => known.some(isThis))?.[0];
}
