/**
 * Three members of one group that exchange encoded messages in one thread, on a simulated clock. They show the cost of
 * a write without disk and network. Trace lines are written to a file, as by a daemon.
 */

import { join } from "node:path";
import { encodeEnvelope } from "../src/core/state-machine/envelope.ts";
import type { Reply } from "../src/core/state-machine/model/commands.ts";
import { newestLevel } from "../src/core/state-machine/model/level.ts";
import { ProposalCount } from "../src/daemon/metrics/proposal-count.ts";
import type { RaftEvent } from "../src/core/raft/event.ts";
import { seededRandom } from "../src/core/raft/random.ts";
import { defaultRaftOptions } from "../src/core/raft/state.ts";
import { GroupMember, type Output } from "../src/core/member/group-member.ts";
import { openTraceWriter } from "../src/trace/writing/writer.ts";
import type { TraceWriter } from "../src/trace/writing/writer-contract.ts";
import { EntryPacker, fromFrame, toFrame } from "../src/transport/peers/codec.ts";
import { readRaftFrame, writeRaftFrame } from "../src/transport/messages.generated.ts";
import { decode, encode } from "../src/transport/wire.ts";

const group = "meta";
const members = [1, 2, 3].map((number) => ({
  id: `node-${number}`,
  name: `n${number}`,
  address: `127.0.0.1:${number}`,
}));
const client = "d5a4bd8e-8f3b-4b6f-9d2c-4a8f5f0b7c11";
const value = "v".repeat(256);
const keys = 10_000;
const settled = { term: 1, configuration: { voters: members, learners: [] } };
/** The initial state has a committed configuration, so the cluster need not be formed first. */
const stored = {
  group,
  hardState: { currentTerm: 1, votedFor: null },
  applied: { ...settled, index: 1, configurationIndex: 1 },
  logStart: { index: 1, term: 1 },
  entries: [],
  rows: [],
};

interface CoreNode {
  readonly groupMember: GroupMember;
  readonly trace: TraceWriter;
  readonly packer: EntryPacker;
  messages: Extract<Output, { kind: "send" }>[];
}

/** The three members. The first one leads from the beginning, and every write to storage is durable at once. */
export class CoreNodes {
  readonly #nodes: ReadonlyMap<string, CoreNode>;
  readonly #leader: CoreNode;
  readonly #random = seededRandom(1);
  #nowMs = 1_000;
  #sequence = 0;
  #answered = 0;
  readonly #count = new ProposalCount(group);

  constructor(directory: string) {
    this.#nodes = new Map(members.map(({ id }, at) => [id, openNode(join(directory, id), at, this.#nowMs)]));
    this.#leader = this.#nodes.get("node-1") as CoreNode;
    this.#nowMs += 2 * defaultRaftOptions.electionTimeoutMs;
    while (this.#leader.groupMember.raft.role !== "Leader") this.#step(this.#leader, { kind: "tick" });
    this.#propose([
      encodeEnvelope({
        client,
        sequence: ++this.#sequence,
        acknowledged: 1,
        command: { kind: "cluster-init", clusterId: client, level: newestLevel },
      }),
    ]);
  }

  /** Writes `count` random keys in one batch. Returns when all nodes have applied them. */
  write(count: number): void {
    const acknowledged = this.#sequence + 1;
    const payloads: Uint8Array[] = [];
    for (let at = 0; at < count; at++) {
      const key = `/bench/${String(Math.floor(this.#random.next() * keys)).padStart(8, "0")}`;
      payloads.push(
        encodeEnvelope({ client, sequence: ++this.#sequence, acknowledged, command: { kind: "kv-put", key, value } }),
      );
    }
    this.#propose(payloads);
  }

  close(): void {
    for (const { trace } of this.#nodes.values()) trace.close();
  }

  #propose(payloads: readonly Uint8Array[]): void {
    const proposals = payloads.map((payload, id) => ({ id, kind: "command" as const, payload }));
    this.#answered = 0;
    // About the time that a daemon's disk needs for such a batch, so that rows are written as often as in a daemon.
    this.#nowMs += 2 + payloads.length / 32;
    this.#step(this.#leader, { kind: "propose", proposals, timeMs: this.#nowMs });
    for (const node of this.#nodes.values()) this.#step(node, { kind: "tick" });
    if (this.#answered !== payloads.length)
      throw new Error(`${this.#answered} of ${payloads.length} writes were answered`);
  }

  /** Handles an event and all messages that follow from it, in turns like those of the daemon's event loop. */
  #step(node: CoreNode, event: RaftEvent): void {
    this.#handleOutputs(node, node.groupMember.handle(event, this.#nowMs));
    for (let busy = true; busy;) {
      busy = false;
      for (const each of this.#nodes.values()) busy = this.#runTurn(each) || busy;
    }
  }

  #runTurn(node: CoreNode): boolean {
    const { groupMember, trace, packer, messages } = node;
    trace.flush();
    node.messages = [];
    for (const { message, clock } of messages) {
      const frame = decode(readRaftFrame, encode(writeRaftFrame, toFrame(message, clock, packer)));
      const receiver = this.#nodes.get(message.to) as CoreNode;
      receiver.trace.observe(frame.clock);
      this.#handleOutputs(
        receiver,
        receiver.groupMember.handle({ kind: "receive", message: fromFrame(frame) }, this.#nowMs),
      );
    }
    const taken = groupMember.startWrite(this.#nowMs);
    if (taken !== undefined) this.#handleOutputs(node, groupMember.written(taken, this.#nowMs));
    return messages.length > 0 || taken !== undefined;
  }

  #handleOutputs(node: CoreNode, outputs: readonly Output[]): void {
    for (const output of outputs) {
      if (output.kind === "send") node.messages.push(output);
      else if (output.kind === "replied") this.#answer(output.reply);
    }
  }

  #answer(reply: Reply): void {
    if (!reply.ok) throw new Error(`a write was refused: ${reply.message}`);
    this.#answered += 1;
    // As the daemon does for each answer.
    this.#count.add("replied", this.#nowMs % 7);
  }
}

function openNode(directory: string, at: number, nowMs: number): CoreNode {
  const { id: self, name } = members[at] as (typeof members)[number];
  const trace = openTraceWriter({
    directory,
    node: self,
    name,
    cluster: "",
    incarnation: 1,
    version: "bench",
    rotateBytes: 2 ** 26,
    timeMs: 0,
  });
  const rows = { maxRows: 65_536, maxDelayMs: 500 };
  const groupMember = new GroupMember({
    group,
    self,
    raft: defaultRaftOptions,
    rows,
    random: seededRandom(at + 1),
    trace,
    stored,
    nowMs,
  });
  return { groupMember, trace, packer: new EntryPacker(), messages: [] };
}
