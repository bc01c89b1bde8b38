/**
 * Runs a leader of `learners.ts`: the consensus, loop, storage, trace and transport of the daemon. Its clock depends on
 * the number of writes alone, so a busy machine does not change how many heartbeats and batches there are for a write.
 */

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { makeEntry } from "../src/base/entry.ts";
import { encodeEnvelope } from "../src/core/state-machine/envelope.ts";
import { newestLevel } from "../src/core/state-machine/model/level.ts";
import { timers } from "../src/daemon/host/timers.ts";
import { Loop } from "../src/core/loops/loop.ts";
import { ProposalCount } from "../src/daemon/metrics/proposal-count.ts";
import { Attempts } from "../src/core/loops/attempts.ts";
import type { Configuration } from "../src/core/raft/configuration.ts";
import { seededRandom } from "../src/core/raft/random.ts";
import { defaultRaftOptions, type RaftState } from "../src/core/raft/state.ts";
import { GroupMember } from "../src/core/member/group-member.ts";
import { openSqliteStorage } from "../src/log-store/sqlite.ts";
import { openTraceWriter } from "../src/trace/writing/writer.ts";
import { clusterId, connectTo, endOf, type LogEnd, startTransport } from "./learner.ts";
import { median } from "./medians.ts";

export type LeaderOrder =
  | { readonly kind: "start"; readonly configuration: Configuration; readonly writesPerSecond: number }
  | { readonly kind: "write"; readonly count: number }
  /** Waits until all members have acknowledged the whole log. */
  | { readonly kind: "end" };

export interface LeaderAnswer {
  /** Processor time of one write. */
  readonly us: number;
  readonly p50Ms: number;
}

const group = "meta";
const client = "d5a4bd8e-8f3b-4b6f-9d2c-4a8f5f0b7c11";
const tickMs = 16;
const never = 1e9;
/** Ticks until every learner has had several turns. */
const lastTicks = 500;
const value = "v".repeat(256);

const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 20));

function stop(error: unknown): never {
  process.stderr.write(`${error instanceof Error ? error.stack : String(error)}\n`);
  process.exit(1);
}

class Leader {
  readonly #loop: Loop;
  readonly #attempts: Attempts;
  readonly #raft: RaftState;
  readonly #writeMs: number;
  readonly #random = seededRandom(1);
  readonly #time: { nowMs: number };
  #tickAtMs = 0;
  #sequence = 0;

  private constructor(loop: Loop, attempts: Attempts, raft: RaftState, time: { nowMs: number }, writeMs: number) {
    this.#loop = loop;
    this.#attempts = attempts;
    this.#raft = raft;
    this.#time = time;
    this.#writeMs = writeMs;
  }

  static async start(configuration: Configuration, writesPerSecond: number): Promise<Leader> {
    const [self, ...voters] = configuration.voters;
    if (self === undefined) throw new TypeError("a cluster has a voter");
    // The parent process removes its directory at the end.
    const directory = join(process.argv[2] ?? "", self.id);
    mkdirSync(directory);
    const time = { nowMs: 10_000 };
    const clock = (): number => time.nowMs;
    const storage = await openSqliteStorage({ directory: join(directory, "storage") });
    await storage.load();
    const trace = openTraceWriter({
      directory: join(directory, "traces"),
      node: self.id,
      name: self.name,
      cluster: "",
      incarnation: 1,
      version: "bench",
      rotateBytes: 64 * 1024 * 1024,
      timeMs: Date.now(),
    });
    const { transport } = await startTransport(self, directory, (message, theirs) => {
      trace.observe(theirs);
      loop.handle(group, { kind: "receive", message });
    });
    const loop: Loop = new Loop({
      storage,
      trace,
      clock,
      timers,
      tickMs: never,
      diskStallMs: never,
      send: (message, own) => transport.send(message, own),
      output: (_, output) => void attempts.settle(output),
      gather: (busy) => attempts.gather(busy),
      fatal: stop,
    });
    const attempts = new Attempts({
      group,
      loop,
      clock,
      wallClock: Date.now,
      bound: 1000,
      count: new ProposalCount(group),
    });
    const groupMember = new GroupMember({
      group,
      self: self.id,
      raft: defaultRaftOptions,
      rows: { maxRows: 65_536, maxDelayMs: 500 },
      random: seededRandom(1),
      trace,
      nowMs: 0,
      stored: undefined,
    });
    loop.add(groupMember);
    loop.start();
    // The first entry comes as if from an earlier leader.
    const payload = Buffer.from(JSON.stringify(configuration));
    const entries = [makeEntry(1, 1, 0, "configuration", payload)];
    const message = {
      kind: "AppendEntriesRequest",
      group,
      from: voters[0]?.id ?? "",
      to: self.id,
      term: 1,
      entries,
      prevLogIndex: 0,
      prevLogTerm: 0,
      leaderCommit: 1,
      round: 0,
    } as const;
    loop.handle(group, { kind: "receive", message });
    const leader: Leader = new Leader(loop, attempts, groupMember.raft, time, 1000 / writesPerSecond);
    await connectTo(transport, [...voters, ...configuration.learners]);
    for (; groupMember.raft.role !== "Leader"; await pause()) {
      time.nowMs += tickMs;
      leader.#tick();
    }
    await leader.#propose({ kind: "cluster-init", clusterId, level: newestLevel });
    return leader;
  }

  async write(count: number): Promise<LeaderAnswer> {
    const times: number[] = [];
    const before = process.cpuUsage();
    for (let at = 0; at < count; at++) {
      const key = `/bench/${String(Math.floor(this.#random.next() * 10_000)).padStart(8, "0")}`;
      const since = performance.now();
      await this.#propose({ kind: "kv-put", key, value });
      times.push(performance.now() - since);
    }
    const { user, system } = process.cpuUsage(before);
    return { us: (user + system) / count, p50Ms: median(times) };
  }

  async end(): Promise<LogEnd> {
    const { log, progress } = this.#raft;
    for (let tick = 0; tick < lastTicks; tick++) {
      if ([...progress.values()].every(({ matchIndex }) => matchIndex === log.lastIndex)) break;
      this.#time.nowMs += tickMs;
      this.#tick();
      await pause();
    }
    return endOf(log);
  }

  #tick(): void {
    this.#tickAtMs = this.#time.nowMs + tickMs;
    this.#loop.handle(group, { kind: "tick" });
    this.#loop.ask();
  }

  #propose(command: object): Promise<void> {
    const sequence = ++this.#sequence;
    const payload = encodeEnvelope({ client, sequence, acknowledged: sequence, command } as never);
    this.#time.nowMs += this.#writeMs;
    if (this.#time.nowMs >= this.#tickAtMs) this.#tick();
    return new Promise((resolve) => {
      this.#attempts.propose("command", payload, never, (attempt) => {
        if (attempt.kind === "replied" && attempt.reply.ok) resolve();
        else stop(new Error(`a write failed: ${JSON.stringify(attempt)}`));
      });
    });
  }
}

let leader: Leader | null = null;
process.on("message", (order: LeaderOrder) => {
  const carryOut = async (): Promise<LeaderAnswer | LogEnd | null> => {
    if (order.kind === "write") return (await leader?.write(order.count)) ?? null;
    if (order.kind === "end") return (await leader?.end()) ?? null;
    leader = await Leader.start(order.configuration, order.writesPerSecond);
    return null;
  };
  carryOut().then((answer) => process.send?.({ answer }), stop);
});
