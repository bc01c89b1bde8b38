import { encodeEnvelope } from "../../../../src/core/state-machine/envelope.ts";
import { seededRandom } from "../../../../src/core/raft/random.ts";
import { type RaftOptions, defaultRaftOptions } from "../../../../src/core/raft/state.ts";
import type { StartedWrite } from "../../../../src/core/member/pending-write.ts";
import { type Output, GroupMember } from "../../../../src/core/member/group-member.ts";
import { Disk } from "../../../../src/sim/disk/disk.ts";
import { MemoryTrace } from "../../../../src/sim/node/memory-trace.ts";
import { group, member } from "../raft/member.ts";

/** A single node with a disk that writes at once. */
export class OneNode {
  readonly disk = new Disk();
  readonly trace = new MemoryTrace({ node: "a", name: "a", cluster: "c" });
  nowMs = 1_000;
  incarnation = 0;
  groupMember: GroupMember;
  outputs: Output[] = [];
  flushTrace = (): void => {};
  readonly #options: Partial<RaftOptions>;

  constructor(options: Partial<RaftOptions> = {}) {
    this.#options = options;
    this.groupMember = this.restart();
  }

  restart(): GroupMember {
    this.incarnation += 1;
    const trace = this.trace.open(this.incarnation, 0, (event) => event);
    this.flushTrace = () => trace.flush();
    const rows = { maxRows: 100, maxDelayMs: 50 };
    const stored = this.disk.load();
    this.groupMember = new GroupMember({
      group,
      self: "a",
      raft: { ...defaultRaftOptions, ...this.#options },
      rows,
      random: seededRandom(1),
      trace,
      stored,
      nowMs: this.nowMs,
    });
    return this.groupMember;
  }

  handle(event: Parameters<GroupMember["handle"]>[0]): void {
    this.outputs.push(...this.groupMember.handle(event, this.nowMs));
    this.write();
  }

  write(): void {
    for (let taken = this.startNext(); taken !== undefined; taken = this.startNext()) {
      this.disk.commit(taken.write);
      this.outputs.push(...this.groupMember.written(taken, this.nowMs));
    }
  }

  startNext(): StartedWrite | undefined {
    return this.groupMember.startWrite(this.nowMs) ?? this.groupMember.startRows(this.nowMs);
  }

  becomeLeader(): void {
    this.handle({ kind: "bootstrap", member: member("a"), timeMs: 1 });
    for (let times = 0; times < 3; times += 1) this.wait(700);
  }

  wait(ms: number): void {
    this.nowMs += ms;
    this.handle({ kind: "tick" });
  }

  propose(id: number, command: object, kind: "command" | "vm" = "command"): void {
    const payload = encodeEnvelope({ client: "t", sequence: id, acknowledged: 1, command } as never);
    this.handle({ kind: "propose", proposals: [{ id, kind, payload }], timeMs: 5 });
  }
}
