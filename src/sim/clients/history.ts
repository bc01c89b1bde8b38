/**
 * The history of client requests, and a check of its consistency. The version of a key that is only written by puts
 * counts them, so it gives the order of all operations on this key. This order must agree with real time.
 */

import { groupBy } from "../../base/lists.ts";
import type { KvOperation, Reply } from "../../core/state-machine/model/commands.ts";
import type { KvRecord } from "../../core/state-machine/model/records.ts";

/** The state of a node when it answered a consistent read. */
export interface ReadAnswer {
  readonly record: KvRecord | null;
  readonly appliedIndex: number;
}

/** A request about one key, from the first attempt to the outcome, which is null until it is known. */
export interface ClientRequest {
  readonly client: string;
  readonly request: KvOperation | { readonly kind: "kv-get"; readonly key: string };
  readonly askedMs: number;
  outcome: { readonly answeredMs: number; readonly answer: Reply | ReadAnswer } | null;
}

/** An operation on a register that was answered. */
export interface Observation {
  readonly key: string;
  readonly kind: "write" | "read";
  readonly version: number;
  readonly value: string;
  readonly askedMs: number;
  readonly answeredMs: number;
  readonly client: string;
}

export class History {
  /** Acknowledged writes of all kinds. */
  acknowledged = 0;
  /** All requests about single keys, in the order in which they were sent. */
  readonly requests: ClientRequest[] = [];
  readonly #observations: Observation[] = [];
  /** Keys of which the final value and version are known; null for deleted keys. */
  readonly expected = new Map<string, { value: string; version: number } | null>();

  /** Records a request that is sent for the first time. The caller sets the outcome in the returned object. */
  asked(client: string, request: ClientRequest["request"], askedMs: number): ClientRequest {
    const noted: ClientRequest = { client, request, askedMs, outcome: null };
    this.requests.push(noted);
    return noted;
  }

  observe(observation: Observation): void {
    this.#observations.push(observation);
  }

  /** Returns all violations: registers that are not linearizable, and lost writes. */
  problems(finalVersion: (key: string) => { version: number; value: string } | undefined): string[] {
    const byKey = groupBy(this.#observations, ({ key }) => key);
    const problems: string[] = [];
    for (const [key, list] of byKey) problems.push(...registerProblems(key, list));
    for (const [key, list] of byKey) {
      const last = Math.max(...list.map((observation) => observation.version));
      const found = finalVersion(key)?.version ?? 0;
      if (found < last) problems.push(`${key} had version ${last} for a client and has version ${found} at the end`);
    }
    for (const [key, wanted] of this.expected) {
      const found = finalVersion(key);
      const same =
        wanted === null ? found === undefined : found?.version === wanted.version && found.value === wanted.value;
      if (!same)
        problems.push(`${key} should be ${JSON.stringify(wanted)} at the end and is ${JSON.stringify(found ?? null)}`);
    }
    return problems;
  }
}

/**
 * Checks one register: each version was written once, reads and writes agree on its value, and the order of versions
 * agrees with real time.
 */
function registerProblems(key: string, list: readonly Observation[]): string[] {
  const problems: string[] = [];
  const writes = new Map<number, Observation>();
  for (const observation of list) {
    if (observation.kind !== "write") continue;
    const other = writes.get(observation.version);
    if (other !== undefined)
      problems.push(`${key}: ${other.client} and ${observation.client} both wrote version ${observation.version}`);
    writes.set(observation.version, observation);
  }
  for (const { kind, version, value, client } of list) {
    const write = kind === "read" ? writes.get(version) : undefined;
    if (write !== undefined && write.value !== value) {
      problems.push(
        `${key}: ${client} read ${value} at version ${version}, where ${write.client} had written ${write.value}`,
      );
    }
  }
  const answered = [...list].sort((a, b) => a.answeredMs - b.answeredMs);
  const asked = [...list].sort((a, b) => a.askedMs - b.askedMs);
  let at = 0;
  let latest: Observation | undefined;
  for (const later of asked) {
    for (; at < answered.length && (answered[at] as Observation).answeredMs < later.askedMs; at += 1) {
      const before = answered[at] as Observation;
      if (latest === undefined || before.version > latest.version) latest = before;
    }
    if (latest === undefined || latest === later) continue;
    const goesBack = later.kind === "write" ? later.version <= latest.version : later.version < latest.version;
    if (!goesBack) continue;
    const was = `${latest.client}'s ${latest.kind} of version ${latest.version} at ${latest.answeredMs.toFixed(1)} ms`;
    problems.push(
      `${key}: ${later.client}'s ${later.kind} of version ${later.version} was asked after ${was} was answered`,
    );
  }
  return problems;
}
