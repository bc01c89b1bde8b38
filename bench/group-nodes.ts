/**
 * Three nodes with many groups in one process. They use the daemon's loops, storage, traces and group members; messages
 * are passed in memory.
 */

import { randomUUID } from "node:crypto";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { encodeEnvelope } from "../src/core/state-machine/envelope.ts";
import { type Attempt, Attempts } from "../src/core/loops/attempts.ts";
import { ProposalCount } from "../src/daemon/metrics/proposal-count.ts";
import { timers } from "../src/daemon/host/timers.ts";
import { Loop } from "../src/core/loops/loop.ts";
import type { Member, ConfigurationChange } from "../src/core/raft/configuration.ts";
import type { GroupId, RaftMessage } from "../src/core/raft/message.ts";
import { seededRandom } from "../src/core/raft/random.ts";
import { defaultRaftOptions } from "../src/core/raft/state.ts";
import { GroupMember } from "../src/core/member/group-member.ts";
import { openSqliteStorage } from "../src/log-store/sqlite.ts";
import type { Storage } from "../src/log-store/storage.ts";
import { openTraceWriter } from "../src/trace/writing/writer.ts";
import type { TraceWriter } from "../src/trace/writing/writer-contract.ts";
import type { GroupsSetting } from "./growth-axes.ts";

const nodeCount = 3;
const patienceMs = 30_000;
/**
 * The daemon's settings with a longer election timeout: three nodes in one thread may delay each other, which must not
 * cause elections.
 */
const raft = { ...defaultRaftOptions, electionTimeoutMs: 3_000 };
/** The same values as in the daemon. */
const limits = {
  tickMs: 16,
  diskStallMs: raft.electionTimeoutMs * 3,
  rows: { maxRows: 65_536, maxDelayMs: 500 },
  open: 100_000,
  rotateBytes: 64 * 1024 * 1024,
};
const clock = (): number => performance.now();
const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

function stopAll(error: unknown): never {
  process.stderr.write(`a node cannot go on: ${error instanceof Error ? error.stack : String(error)}\n`);
  process.exit(1);
}

/** The member of one group on one node. */
interface Seat {
  readonly loop: Loop;
  readonly groupMember: GroupMember;
  readonly attempts: Attempts;
}

interface GroupNode {
  readonly member: Member;
  readonly trace: TraceWriter;
  readonly storages: readonly Storage[];
  readonly loops: readonly Loop[];
  readonly seats: ReadonlyMap<GroupId, Seat>;
}

/** Nodes on which every group has a leader and three voters. The leaders are distributed over the nodes. */
export class GroupNodes {
  readonly #nodes: readonly GroupNode[];
  readonly #groups: readonly GroupId[];
  readonly #expiry: NodeJS.Timeout;

  private constructor(nodes: readonly GroupNode[], groups: readonly GroupId[]) {
    this.#nodes = nodes;
    this.#groups = groups;
    const seats = nodes.flatMap((node) => [...node.seats.values()]);
    this.#expiry = setInterval(() => seats.forEach(({ attempts }) => attempts.expire()), 100);
  }

  static async open(directory: string, { groups: count, storage }: GroupsSetting): Promise<GroupNodes> {
    const groups = Array.from({ length: count }, (_, at) => `group-${at + 1}`);
    const nodes: GroupNode[] = [];
    const send = (message: RaftMessage, time: number): void => {
      // Delivered in the next turn of the event loop, like messages from a socket.
      setImmediate(() => {
        const { trace, seats } = nodes.find(({ member }) => member.id === message.to) as GroupNode;
        trace.observe(time);
        seats.get(message.group)?.loop.handle(message.group, { kind: "receive", message });
      });
    };
    for (let at = 1; at <= nodeCount; at++)
      nodes.push(await openNode(join(directory, `n${at}`), at, groups, storage, send));
    const made = new GroupNodes(nodes, groups);
    for (const { loops } of nodes) for (const loop of loops) loop.start();
    await Promise.all(groups.map((_, at) => made.#formGroup(at)));
    return made;
  }

  /** Returns where to propose commands for group number `at`: the `Attempts` of its leader. */
  attemptsOf(at: number): Attempts {
    const group = this.#groups[at] as GroupId;
    const seat = this.#nodes
      .map(({ seats }) => seats.get(group) as Seat)
      .find(({ groupMember }) => groupMember.raft.role === "Leader");
    if (seat === undefined) throw new Error(`${group} has no leader`);
    return seat.attempts;
  }

  /** The number of database transactions of all nodes. */
  get transactions(): number {
    return this.#nodes.flatMap(({ storages }) => storages).reduce((sum, storage) => sum + storage.status().writes, 0);
  }

  async close(): Promise<void> {
    clearInterval(this.#expiry);
    for (const { loops, trace, storages } of this.#nodes) {
      for (const loop of loops) await new Promise<void>((idle) => loop.stop(idle));
      trace.close();
      for (const storage of storages) await storage.close();
    }
  }

  /** Forms a group: it starts on one node, then the other nodes join. */
  async #formGroup(at: number): Promise<void> {
    const group = this.#groups[at] as GroupId;
    const first = this.#nodes[at % nodeCount] as GroupNode;
    const { loop, groupMember, attempts } = first.seats.get(group) as Seat;
    loop.handle(group, { kind: "bootstrap", member: first.member, timeMs: Date.now() });
    const deadline = clock() + patienceMs;
    while (groupMember.raft.role !== "Leader") await waitUntil(deadline, `${group} has a leader`);
    for (const { member } of this.#nodes) {
      if (member.id === first.member.id) continue;
      await change(attempts, { kind: "add-learner", member }, deadline);
      await change(attempts, { kind: "promote", id: member.id }, deadline);
    }
    await initialise(attempts);
  }
}

/** Proposes the first command of a cluster. Without it, all other commands are refused. */
function initialise(attempts: Attempts): Promise<void> {
  const payload = encodeEnvelope({
    client: randomUUID(),
    sequence: 1,
    acknowledged: 1,
    command: { kind: "cluster-init", clusterId: randomUUID() },
  });
  return new Promise((resolve, reject) => {
    attempts.propose("command", payload, patienceMs, (attempt) => {
      if (attempt.kind === "replied" && attempt.reply.ok) resolve();
      else reject(new Error(`the cluster was not initialised: ${JSON.stringify(attempt)}`));
    });
  });
}

/**
 * Repeats a configuration change until it succeeds. It may be refused temporarily, for example while another change is
 * not yet committed or the learner has not caught up.
 */
async function change(attempts: Attempts, wanted: ConfigurationChange, deadline: number): Promise<void> {
  for (;;) {
    const attempt: Attempt = await new Promise((done) => attempts.change(wanted, patienceMs, done));
    if (attempt.kind === "changed") return;
    await waitUntil(deadline, `${JSON.stringify(wanted)} is done, it is ${JSON.stringify(attempt)}`);
  }
}

async function waitUntil(deadline: number, what: string): Promise<void> {
  if (clock() > deadline) throw new Error(`it took too long until ${what}`);
  await pause(10);
}

async function openNode(
  directory: string,
  number: number,
  groups: readonly GroupId[],
  kind: GroupsSetting["storage"],
  send: (message: RaftMessage, clock: number) => void,
): Promise<GroupNode> {
  mkdirSync(directory, { recursive: true });
  const member = { id: `node-${number}`, name: `n${number}`, address: `127.0.0.1:${number}` };
  const identity = { node: member.id, name: member.name, cluster: "", incarnation: 1, version: "bench" };
  const trace = openTraceWriter({
    directory: join(directory, "traces"),
    ...identity,
    rotateBytes: limits.rotateBytes,
    timeMs: Date.now(),
  });
  const seats = new Map<GroupId, Seat>();
  const storages: Storage[] = [];
  const loops: Loop[] = [];
  for (const [at, together] of (kind === "shared" ? [groups] : groups.map((group) => [group])).entries()) {
    const storage = await openSqliteStorage({ directory: join(directory, `storage-${at}`) });
    await storage.load();
    storages.push(storage);
    loops.push(openLoop(member, number, together, storage, trace, seats, send));
  }
  return { member, trace, storages, loops, seats };
}

function openLoop(
  member: Member,
  number: number,
  groups: readonly GroupId[],
  storage: Storage,
  trace: TraceWriter,
  seats: Map<GroupId, Seat>,
  send: (message: RaftMessage, clock: number) => void,
): Loop {
  const { tickMs, diskStallMs, rows, open } = limits;
  const here: Attempts[] = [];
  const loop = new Loop({
    storage,
    trace,
    clock,
    timers,
    tickMs,
    diskStallMs,
    send,
    output(group, output) {
      if (output.kind === "fetch-snapshot") stopAll(`${member.id} fell behind what ${output.from} keeps`);
      seats.get(group)?.attempts.settle(output);
    },
    gather: (busy) => here.forEach((attempts) => attempts.gather(busy)),
    fatal: stopAll,
  });
  for (const group of groups) {
    const random = seededRandom(number * 1_000 + seats.size + 1);
    const groupMember = new GroupMember({
      group,
      self: member.id,
      raft,
      rows,
      random,
      trace,
      stored: undefined,
      nowMs: clock(),
    });
    const attempts = new Attempts({
      group,
      loop,
      clock,
      wallClock: Date.now,
      bound: open,
      count: new ProposalCount(group),
    });
    loop.add(groupMember);
    here.push(attempts);
    seats.set(group, { loop, groupMember, attempts });
  }
  return loop;
}
