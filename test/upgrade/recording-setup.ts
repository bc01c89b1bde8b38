/** Defines `recordEntry` (see `recording.config.ts`) and fixes the seed of random tests. */

import { appendFileSync } from "node:fs";
import * as fc from "fast-check";
import { afterAll, expect } from "vitest";
import type { PlacedMember } from "../../src/core/state-machine/state/group-events.ts";
import type { At, Step } from "./golden-log.ts";
import { payloadOf } from "./log-writer.ts";
import { rowsOf, type ReplicatedState } from "../../src/core/state-machine/state/state.ts";

/** A line of the recording. `log` numbers the states that the tests of a file create. */
export interface RecordedStep {
  readonly file: string;
  readonly test: string;
  readonly log: number;
  readonly step: Step;
}

/** The arguments of the functions that apply entries, without the state. */
type Applied =
  | readonly ["apply", At & { readonly payload: unknown }]
  | readonly ["applyMembers", At, readonly PlacedMember[], readonly PlacedMember[]]
  | readonly ["applyLeader", At, number, string | null]
  | readonly ["applyRecovery", At, number, readonly PlacedMember[], PlacedMember];

fc.configureGlobal({ seed: 1 });

const lines: string[] = [];
const logs = new WeakMap<object, number>();
let count = 0;

function recordEntry(state: { readonly lastIndex: number }, ...applied: Applied): void {
  // 0 is a state that was loaded from rows. Its first entries were recorded for another state.
  const isShard = !logs.has(state) && "share" in state && (state as ReplicatedState).share.size > 0;
  const log = logs.get(state) ?? (state.lastIndex === 0 || isShard ? (count += 1) : 0);
  logs.set(state, log);
  const step = stepOf(applied);
  if (log === 0 || step === undefined || applied[1].index <= state.lastIndex) return;
  const { currentTestName: test = "", testPath = "" } = expect.getState();
  const location = { file: testPath.slice(testPath.lastIndexOf("/") + 1), test, log };
  const rows = isShard
    ? [...rowsOf(state as ReplicatedState)].map(({ table, key, value }) => [table, key, value] as const)
    : null;
  for (const one of rows === null ? [step] : [{ step: "rows", rows } as const, step])
    lines.push(JSON.stringify({ ...location, step: one } satisfies RecordedStep));
}

/** Returns undefined if the payload is part of a run of entries. Only tests about memory do that. */
function stepOf(applied: Applied): Step | undefined {
  const { index, timeMs } = applied[1];
  const at = { index, timeMs };
  switch (applied[0]) {
    case "apply":
      return applied[1].payload instanceof Uint8Array
        ? { step: "command", ...at, ...payloadOf(applied[1].payload) }
        : undefined;
    case "applyMembers":
      return { step: "members", ...at, before: applied[2], after: applied[3] };
    case "applyLeader":
      return { step: "leader", ...at, term: applied[2], leader: applied[3] };
    case "applyRecovery":
      return { step: "recovery", ...at, epoch: applied[2], before: applied[3], after: applied[4] };
  }
}

Object.assign(globalThis, { recordEntry });

afterAll(() => {
  appendFileSync(process.env["BLIXARD_RECORDING"] ?? "", lines.map((line) => `${line}\n`).join(""));
  lines.length = 0;
});
