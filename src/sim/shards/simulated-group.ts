/** One group on a simulated node: its member, and the port for requests through its log. Each makes one attempt. */

import { encodeEnvelope } from "../../core/state-machine/envelope.ts";
import type { Envelope, Reply } from "../../core/state-machine/model/commands.ts";
import type { ConfigurationChange } from "../../core/raft/configuration.ts";
import type { GroupId, NodeId } from "../../core/raft/message.ts";
import type { GroupMember } from "../../core/member/group-member.ts";
import type { Attempt, Attempts } from "../../core/loops/attempts.ts";
import type { Clock, Pending } from "../../core/loops/ports.ts";
import type { Group, GroupRequests } from "../../core/loops/shards/local-groups.ts";
import { spawn, tried, wait, type Task } from "../../core/loops/task.ts";
import { pulledSnapshot } from "../node/snapshot-pull.ts";
import { pending } from "../node/virtual-timers.ts";
import { disturb } from "./late-commands.ts";
import { awaitAnswers } from "../../core/loops/guarded-change.ts";
import type { ShardNode } from "./shard-node.ts";
import { attemptMs, noAnswer } from "./shard-world.ts";

export class SimulatedGroup implements Group, GroupRequests {
  readonly id: GroupId;
  readonly groupMember: GroupMember;
  readonly attempts: Attempts;
  readonly requests: GroupRequests = this;
  readonly clock: Clock = () => this.#node.clock.localMs();
  readonly #node: ShardNode;
  readonly #waiters: (() => void)[] = [];

  constructor(node: ShardNode, groupMember: GroupMember, attempts: Attempts) {
    this.id = groupMember.raft.group;
    this.groupMember = groupMember;
    this.attempts = attempts;
    this.#node = node;
  }

  get isLeader(): boolean {
    return this.groupMember.raft.role === "Leader";
  }

  /** Call it when the leader or the applied index has changed. */
  notifyWaiters(): void {
    for (const done of this.#waiters.splice(0)) done();
  }

  nextChange(ms: number): Pending<void> {
    return pending(this.#node, (done) => {
      this.#waiters.push(done);
      this.#node.later(Math.max(1, ms), done);
    });
  }

  submit(envelope: Envelope, timeoutMs: number): Pending<Reply> {
    return this.#node.startTask(this.#disturbed(envelope, timeoutMs));
  }

  *#disturbed(envelope: Envelope, timeoutMs: number): Task<Reply> {
    if (timeoutMs <= 0) throw noAnswer;
    this.#node.world.model.observeSubmission(envelope);
    yield* disturb(this.#node, this.id, envelope);
    return yield* this.propose(envelope);
  }

  /** Makes one attempt at the leader. If the command is accepted, waits a while until this node has applied it. */
  *propose(envelope: Envelope): Task<Reply> {
    const { leader } = this.groupMember.raft;
    if (leader === null) throw noAnswer;
    const payload = encodeEnvelope(envelope);
    const attempt = yield* this.#node.call(leader, (node) =>
      node
        .group(this.id)
        .#attempt("replied", (attempts, done) => attempts.propose("command", payload, attemptMs, done)),
    );
    const { reply } = attempt;
    const deadline = this.clock() + attemptMs;
    while (reply.ok && this.groupMember.appliedIndex < reply.index && this.clock() < deadline)
      yield* wait(this.nextChange(deadline - this.clock()));
    return reply;
  }

  linearize(): Pending<void> {
    return this.#node.startTask(this.#linearize());
  }

  *#linearize(): Task<void> {
    yield* this.#attempt("readable", (attempts, done) => attempts.read(attemptMs, done));
  }

  change(change: ConfigurationChange): Pending<unknown> {
    return this.#node.startTask(this.#change(change));
  }

  *#change(change: ConfigurationChange): Task<void> {
    const pause = (ms: number): Pending<void> => this.nextChange(ms);
    const group = { raft: this.groupMember.raft, attempts: this.attempts, clock: this.clock, pause };
    if ((yield* awaitAnswers(group, change, attemptMs)) !== null) throw noAnswer;
    yield* this.#attempt("changed", (attempts, done) => attempts.change(change, attemptMs, done));
  }

  transfer(to: NodeId | null): Pending<unknown> {
    return this.#node.startTask(
      this.#attempt("transferred", (attempts, done) => attempts.transfer(to, attemptMs, done)),
    );
  }

  /** Makes one attempt at this group member. Throws `UserError` if its result is of another kind. */
  *#attempt<Kind extends Attempt["kind"]>(
    kind: Kind,
    start: (attempts: Attempts, done: (attempt: Attempt) => void) => void,
  ): Task<Extract<Attempt, { kind: Kind }>> {
    const attempt = yield* wait(pending<Attempt>(this.#node, (done) => start(this.attempts, done)));
    if (attempt.kind !== kind) throw noAnswer;
    return attempt as Extract<Attempt, { kind: Kind }>;
  }

  fetchSnapshot(from: NodeId, atLeastIndex: number): void {
    spawn(this.#fetch(from, atLeastIndex));
  }

  *#fetch(from: NodeId, atLeastIndex: number): Task<void> {
    const node = this.#node;
    const snapshot = yield* tried(node.call(from, (other) => other.group(this.id).#durableRows(atLeastIndex)));
    if (node.find(this.id) !== this) return;
    if (snapshot === undefined) return node.loop.handle(this.id, { kind: "snapshot-failed" });
    const token = node.newId();
    node.disks.of(this.id).stage(token, snapshot.rows);
    node.loop.install(this.id, pulledSnapshot(snapshot.applied, snapshot.rows, token));
  }

  *#durableRows(atLeastIndex: number) {
    const node = this.#node;
    node.loop.writeRowsNow(this.id);
    yield* node.sleep(node.chance.between(5, 20));
    const snapshot = node.disks.of(this.id).snapshot();
    if (snapshot.applied.index < atLeastIndex) throw noAnswer;
    return snapshot;
  }
}
