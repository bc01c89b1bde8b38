/** A single node that leads its own group. It can be restarted, and recovered with another epoch. */

import { expect } from "vitest";
import { encodeEnvelope } from "../../../../src/core/state-machine/envelope.ts";
import { seededRandom } from "../../../../src/core/raft/random.ts";
import { defaultRaftOptions } from "../../../../src/core/raft/state.ts";
import { foundCluster, recoveryStateOf } from "../../../../src/core/member/recovery-state.ts";
import { GroupMember } from "../../../../src/core/member/group-member.ts";
import { Disk } from "../../../../src/sim/disk/disk.ts";
import { MemoryTrace } from "../../../../src/sim/node/memory-trace.ts";
import { EpochTrace } from "../../../../src/trace/writing/epoch-trace.ts";
import { group, member } from "../raft/member.ts";

const self = member("a");

/** Its disk and trace are in memory. Each command is durable, committed and applied at once. */
export class LoneNode {
  readonly disk = new Disk();
  readonly trace = new MemoryTrace({ node: "a", name: "a", cluster: "c" });
  nowMs = 1_000;
  incarnation = 0;
  groupMember = this.start(1);

  open(epoch: number): EpochTrace {
    this.incarnation += 1;
    return new EpochTrace(
      this.trace.open(this.incarnation, 0, (event) => event),
      epoch,
    );
  }

  start(epoch: number): GroupMember {
    const trace = this.open(epoch);
    const rows = { maxRows: 100, maxDelayMs: 50 };
    const options = {
      group,
      self: "a",
      raft: defaultRaftOptions,
      rows,
      random: seededRandom(1),
      trace,
      stored: this.disk.load(),
      nowMs: this.nowMs,
    };
    this.groupMember = new GroupMember(options);
    const flush = (): void => trace.flush();
    const handle = this.groupMember.handle.bind(this.groupMember);
    this.groupMember.handle = (event, nowMs) => {
      const outputs = handle(event, nowMs);
      flush();
      const startNext = () => this.groupMember.startWrite(nowMs) ?? this.groupMember.startRows(nowMs);
      for (let taken = startNext(); taken !== undefined; taken = startNext()) {
        this.disk.commit(taken.write);
        this.groupMember.written(taken, nowMs);
        flush();
      }
      return outputs;
    };
    flush();
    return this.groupMember;
  }

  becomeLeader(): void {
    for (let times = 0; times < 4; times += 1) this.groupMember.handle({ kind: "tick" }, (this.nowMs += 700));
    expect(this.groupMember.raft.role).toBe("Leader");
  }

  run(id: number, command: object, kind: "command" | "vm" = "command"): void {
    const payload = encodeEnvelope({ client: `t${this.incarnation}`, sequence: id, acknowledged: 1, command } as never);
    this.groupMember.handle({ kind: "propose", proposals: [{ id, kind, payload }], timeMs: 5 }, this.nowMs);
  }

  recover(epoch: number): void {
    const stored = this.disk.load();
    if (stored === undefined) throw new Error("the disk is empty");
    const { event, hardState, applied, rows } = foundCluster(recoveryStateOf(stored), self, epoch, 9_000);
    const trace = this.open(epoch);
    trace.append(group, event);
    trace.flush();
    this.disk.stage("recovery", [...rows]);
    this.disk.commit({ group, replace: true, stagedSnapshot: "recovery", hardState, applied });
  }
}
