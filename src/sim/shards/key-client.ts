/** A program that reads and writes keys at any node, and sends each request again until it has an answer. */

import { UserError } from "../../base/errors.ts";
import type { KvOperation, Reply } from "../../core/state-machine/model/commands.ts";
import { hashRequest } from "../../core/state-machine/tables/request-hash.ts";
import type { KeyEnvelope, KeyGroups } from "../../core/loops/shards/key-groups.ts";
import type { Listed } from "../../core/loops/shards/merged-listing.ts";
import { run, spawn, type Task } from "../../core/loops/task.ts";
import type { Chance } from "../world/chance.ts";
import { describeError, recordProblem } from "../world/world.ts";
import type { KeyRequest } from "./key-model.ts";
import type { KeyState } from "./key-tree.ts";
import { beginListing } from "./listing-check.ts";
import { attemptMs, type ShardWorld } from "./shard-world.ts";

export interface Workload {
  readonly keys: readonly string[];
  /** Mean pause between two requests. */
  readonly thinkMs: number;
}

const timeoutMs = 2 * attemptMs;
const read = { consistent: true };

export class KeyClient {
  readonly name: string;
  acknowledged = 0;
  isBusy = false;
  #isStopped = false;
  readonly #world: ShardWorld;
  readonly #chance: Chance;
  #sequence = 0;
  /** An answered request that will be sent again at this time, perhaps after a split. */
  #kept: { readonly request: KeyRequest; readonly atMs: number } | null = null;

  constructor(world: ShardWorld, name: string) {
    this.name = name;
    this.#world = world;
    this.#chance = world.chance.stream(`client ${name}`);
  }

  start(workload: Workload): void {
    spawn(this.#work(workload));
  }

  /** The present request is still completed. */
  stop(): void {
    this.#isStopped = true;
  }

  *#work({ keys, thinkMs }: Workload): Task<void> {
    const chance = this.#chance;
    const { scheduler, shardStats } = this.#world;
    for (this.isBusy = true; !this.#isStopped; yield* this.#sleep(chance.exponential(thinkMs))) {
      if (this.#kept !== null && this.#kept.atMs <= scheduler.nowMs) {
        yield* this.send(this.#kept.request);
        shardStats.repeats += 1;
        this.#kept = null;
      }
      const count = chance.pick([1, 2, 2, 2, 2, 3, 3, 3, 3, 4]);
      const chosen = [...new Set(Array.from({ length: count }, () => chance.pick(keys)))];
      const request = this.newRequest(chosen.map((key) => this.#operationOn(key)));
      const reply = yield* this.send(request, chance.happens(0.05) ? 1 : Infinity);
      if (reply !== null) this.#kept ??= { request, atMs: scheduler.nowMs + chance.exponential(1_500) };
      // The other shards of a batch may not know its outcome yet.
      if (chance.happens(0.15)) for (const key of chosen) yield* this.read(key);
      else if (chance.happens(0.1)) yield* this.read(chance.pick(keys));
      else if (chance.happens(0.05)) yield* this.#listSome(keys);
    }
    this.isBusy = false;
  }

  #listSome(keys: readonly string[]): Task<unknown> {
    const chance = this.#chance;
    const directory = chance.pick(keys).replace(/[^/]*$/, "");
    const after = chance.happens(0.3) ? chance.pick(keys) : "";
    return this.list(chance.pick(["/", "/", "/d1", directory]), after, chance.pick([1_000, 1_000, 40, 3]));
  }

  #operationOn(key: string): KvOperation {
    const value = `${this.name}-${this.#sequence + 1}`;
    const ifVersion = this.#world.model.tree.get(key).version;
    const lot = this.#chance.next();
    if (lot < 0.75) return { kind: "kv-put", key, value };
    if (lot < 0.92) return { kind: "kv-cas", key, value, ifVersion };
    if (lot < 0.94) return { kind: "kv-put-if-absent", key, value };
    return lot < 0.97 || ifVersion === 0 ? { kind: "kv-delete", key } : { kind: "kv-delete", key, ifVersion };
  }

  newRequest(operations: readonly KvOperation[]): KeyRequest {
    return this.#world.model.addRequest(this.name, ++this.#sequence, operations);
  }

  /** Returns null if the outcome stays unknown. */
  *send(request: KeyRequest, attempts = Infinity): Task<Reply | null> {
    const { client, sequence, operations } = request;
    const [only, second] = operations;
    const command: KeyEnvelope["command"] =
      only !== undefined && second === undefined ? only : { kind: "kv-batch", operations };
    const hash = second === undefined ? {} : { request: hashRequest(JSON.stringify(operations)) };
    const acknowledged = Math.min(sequence, this.#kept?.request.sequence ?? sequence);
    const envelope = { client, sequence, acknowledged, ...hash, command };
    const reply = (yield* this.#persist(attempts, (keys) => keys.submit(envelope, timeoutMs)))?.reply ?? null;
    if (reply !== null) this.#world.model.checkReply(request, reply);
    if (reply?.ok === true) this.acknowledged += 1;
    return reply;
  }

  *read(key: string): Task<KeyState> {
    const check = this.#world.model.beginRead(key);
    const answer = yield* this.#persist(Infinity, (keys) => keys.get({ key, read }, timeoutMs));
    const seen = { value: answer?.item?.value ?? null, version: answer?.item?.version ?? 0 };
    check(seen);
    this.#world.shardStats.reads += 1;
    return seen;
  }

  /** Reads one page. Returns null if one attempt gives none. */
  *list(prefix: string, after = "", limit = 1_000): Task<Listed | null> {
    const listing = { prefix, after, limit, bytes: Infinity, read };
    const check = beginListing(this.#world, listing);
    const page = yield* this.#persist(1, (keys) => keys.list(listing, timeoutMs));
    if (page === null) return null;
    check(page);
    this.#world.shardStats.listings += 1;
    return page;
  }

  *#persist<Value>(attempts: number, work: (keys: KeyGroups) => Task<Value>): Task<Value | null> {
    for (let count = 1; ; count += 1) {
      const answer = yield* this.#attempt(work);
      if (answer !== null) return answer.value;
      if (count >= attempts) return null;
      yield* this.#sleep(Math.min(10 * count ** 2, 600));
    }
  }

  *#attempt<Value>(work: (keys: KeyGroups) => Task<Value>): Task<{ readonly value: Value } | null> {
    const world = this.#world;
    const chance = this.#chance;
    const node = chance.pick([...world.nodes.values()]);
    if (node.state === "down") return null;
    return (yield (done) => {
      const timer = world.scheduler.after(3 * attemptMs, () => done(null));
      const answer = (result: unknown): void => {
        if (world.scheduler.nowMs >= timer.atMs) return;
        world.scheduler.cancel(timer);
        world.scheduler.after(0.2, () => done(result));
      };
      node.enter(() => {
        run(
          work(node.duties.keys),
          (value) => answer({ value }),
          (error) => (error instanceof UserError ? answer(null) : recordProblem(world, describeError(error))),
        );
      });
    }) as { readonly value: Value } | null;
  }

  *#sleep(ms: number): Task<void> {
    yield (done) => void this.#world.scheduler.after(ms, () => done(undefined));
  }
}
