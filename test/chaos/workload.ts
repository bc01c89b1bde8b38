/** Clients that read and write continuously and record the results. */

import type { UserError } from "../../src/base/errors.ts";
import { Chance } from "../../src/sim/world/chance.ts";
import type { KvGetResponse, KvWriteResponse } from "../../src/transport/messages.generated.ts";
import { type Session, openSession } from "../../src/transport/session.ts";
import type {
  HistoryOperation,
  Operation,
  OperationResult,
} from "../../src/checker/verify/history/history-operation.ts";

const timeoutMs = 4_000;
/** A recovered cluster answers at once, but the machine may be busy. */
const finalMs = 30_000;
/** The clients change their keys regularly, because the check searches the complete history of each key. */
const keysAtOnce = 6;
const keysLiveMs = 4_000;
const pauseMs = 8;

/** Errors after which the operation may have been executed, or may still be. */
const unknownCodes: ReadonlySet<string> = new Set(["OUTCOME_UNKNOWN", "TIMEOUT", "SESSION_EXPIRED", "NO_QUORUM"]);
/** Errors that guarantee that the operation was not executed. */
const withoutEffect: ReadonlySet<string> = new Set(["UNREACHABLE", "OVERLOADED", "NO_LEADER", "NOT_LEADER"]);

export class Workload {
  readonly history: HistoryOperation[] = [];
  readonly keys = new Set<string>();
  acknowledged = 0;
  unknown = 0;
  /** The longest time in which no write of any client was acknowledged. */
  longestSilenceMs = 0;
  /** End of this time, in milliseconds since the start of the load. */
  silenceEndedAtMs = 0;
  readonly #addresses: readonly string[];
  #startedAt = performance.now();
  #lastWriteAt = performance.now();
  #sessions = 0;
  #stopping = false;
  #work: Promise<unknown> = Promise.resolve();

  /** The clients send their requests to `addresses` in turn. */
  constructor(addresses: readonly string[]) {
    this.#addresses = addresses;
  }

  start(clients: number, seed: number): void {
    this.#startedAt = performance.now();
    this.#lastWriteAt = this.#startedAt;
    this.#work = Promise.all(
      Array.from({ length: clients }, (_, client) => this.#client(client, new Chance(seed * 1_000 + client))),
    );
    this.#work.catch(() => undefined);
  }

  async stop(): Promise<void> {
    this.#stopping = true;
    await this.#work;
  }

  get #now(): number {
    return performance.now() - this.#startedAt;
  }

  #open(first: number, patienceMs = timeoutMs): Session {
    const at = first % this.#addresses.length;
    this.#sessions += 1;
    return openSession([...this.#addresses.slice(at), ...this.#addresses.slice(0, at)], { timeoutMs: patienceMs });
  }

  async #client(first: number, lot: Chance): Promise<void> {
    let session = this.#open(first);
    const versions = new Map<string, number>();
    for (let written = 0; !this.#stopping; written += 1) {
      const operation = this.#drawOperation(lot, `${session.name.slice(0, 8)}-${written}`, versions);
      const result = await this.#execute(session, operation);
      if (result === null) {
        // A request with an unknown outcome may still be executed, so the client continues as a new one with a new
        // session.
        session.close();
        session = this.#open(first + this.#sessions);
      } else if ("version" in result) {
        versions.set(operation.key, result.version);
      }
      await new Promise((resolve) => setTimeout(resolve, pauseMs * 2 * lot.next()));
    }
    session.close();
  }

  #drawOperation(lot: Chance, value: string, versions: ReadonlyMap<string, number>): Operation {
    const key = `/chaos/${Math.floor(this.#now / keysLiveMs)}/${Math.floor(lot.next() * keysAtOnce)}`;
    this.keys.add(key);
    const kind = lot.next();
    if (kind < 0.35) return { kind: "get", key };
    if (kind < 0.65) return { kind: "put", key, value };
    if (kind < 0.85) return { kind: "cas", key, value, ifVersion: versions.get(key) ?? 0 };
    if (kind < 0.95) return { kind: "put-if-absent", key, value };
    return { kind: "delete", key };
  }

  /** Executes an operation. Returns null if the outcome is unknown. */
  async #execute(session: Session, operation: Operation): Promise<OperationResult | null> {
    const invokedAt = this.#now;
    const record = (result: OperationResult | null): OperationResult | null => {
      const returnedAt = result === null ? null : this.#now;
      this.history.push({ client: session.name, operation, invokedAt, returnedAt, result });
      if (result === null) this.unknown += 1;
      else this.acknowledged += 1;
      if (result?.kind === "written" || result?.kind === "deleted") this.#recordWrite();
      return result;
    };
    try {
      return record(await perform(session, operation));
    } catch (error) {
      const { code } = error as UserError;
      if (code === "ALREADY_EXISTS" || code === "NOT_FOUND" || code === "CONFLICT")
        return record({ kind: "refused", code });
      if (unknownCodes.has(code)) return record(null);
      if (withoutEffect.has(code)) return null;
      throw error;
    }
  }

  #recordWrite(): void {
    const now = performance.now();
    if (now - this.#lastWriteAt > this.longestSilenceMs) {
      this.longestSilenceMs = now - this.#lastWriteAt;
      this.silenceEndedAtMs = this.#now;
    }
    this.#lastWriteAt = now;
  }

  /** Reads every key once after the recovery. No acknowledged write may be lost. */
  async readAll(): Promise<void> {
    const session = this.#open(0, finalMs);
    for (const key of this.keys) {
      const result = await this.#execute(session, { kind: "get", key });
      if (result === null) throw new Error(`${key} cannot be read from a cluster that is whole again`);
    }
    session.close();
  }
}

async function perform(session: Session, operation: Operation): Promise<OperationResult> {
  switch (operation.kind) {
    case "get":
      return readResult(await session.get(operation.key));
    case "put":
      return writeResult(await session.put(operation.key, operation.value));
    case "put-if-absent":
      return writeResult(await session.putIfAbsent(operation.key, operation.value));
    case "cas":
      return writeResult(await session.compareAndSwap(operation.key, operation.value, operation));
    case "delete": {
      const { version, index } = await session.delete(operation.key, operation.ifVersion);
      return { kind: "deleted", version, index };
    }
  }
}

function writeResult({ version, index }: KvWriteResponse): OperationResult {
  return { kind: "written", version, index };
}

function readResult({ item }: KvGetResponse): OperationResult {
  if (item === null) return { kind: "absent" };
  return { kind: "found", value: item.value, version: item.version, changedIndex: item.changedIndex };
}
