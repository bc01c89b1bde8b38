/** One group on a simulated node: its replica, and the requests through its log. */

import { UserError } from "../../base/errors.ts";
import { encodeEnvelope } from "../../machine/envelope.ts";
import type { Envelope, Reply } from "../../machine/model/commands.ts";
import type { GroupId, NodeId } from "../../raft/message.ts";
import type { Replica } from "../../replica/replica.ts";
import type { Attempt, Attempts } from "../../shell/attempts.ts";
import type { Pending } from "../../shell/ports.ts";
import { spawn, wait, type Task } from "../../shell/task.ts";
import { pulledSnapshot } from "../node/snapshot-pull.ts";
import { pending } from "../node/virtual-timers.ts";
import type { ShardNode } from "./shard-node.ts";

/** The simulated network loses messages, so an attempt does not wait long. */
export const attemptMs = 400;

/** The reason of every failed attempt, because making an error is slow. */
export const noAnswer = new UserError("NO_QUORUM", "the group did not answer in time");

/** Returns undefined if the task fails with a `UserError`. */
export function* tried<Value>(task: Task<Value>): Task<Value | undefined> {
  try {
    return yield* task;
  } catch (error) {
    if (error instanceof UserError) return undefined;
    throw error;
  }
}

export class SimulatedGroup {
  readonly id: GroupId;
  readonly replica: Replica;
  readonly attempts: Attempts;
  readonly #node: ShardNode;
  #waiters: { isMet: () => boolean; readonly done: (isMet: boolean) => void }[] = [];

  constructor(node: ShardNode, replica: Replica, attempts: Attempts) {
    this.id = replica.raft.group;
    this.replica = replica;
    this.attempts = attempts;
    this.#node = node;
  }

  get isLeader(): boolean {
    return this.replica.raft.role === "Leader";
  }

  /** Call it when the leader or the applied index has changed. */
  notifyWaiters(): void {
    if (this.#waiters.length === 0) return;
    this.#waiters = this.#waiters.filter(({ isMet, done }) => !isMet() || void done(true));
  }

  /** Waits for a change after which the condition holds. Gives false after `ms`. */
  nextChange(ms: number, isMet = (): boolean => true): Pending<boolean> {
    return pending(this.#node, (done) => {
      const waiter = { isMet, done };
      this.#waiters.push(waiter);
      this.#node.later(ms, () => {
        waiter.isMet = () => true;
        done(false);
      });
    });
  }

  *until(isMet: () => boolean, ms = attemptMs): Task<void> {
    if (!isMet() && !(yield* wait(this.nextChange(ms, isMet)))) throw noAnswer;
  }

  /** Makes one attempt at this replica. */
  *attempt(start: (attempts: Attempts, done: (attempt: Attempt) => void) => void): Task<Attempt> {
    return yield* wait(pending<Attempt>(this.#node, (done) => start(this.attempts, done)));
  }

  /** Makes one attempt at the leader. If the command is accepted, waits a while until this node has applied it. */
  *submit(envelope: Envelope): Task<Reply> {
    const { leader } = this.replica.raft;
    if (leader === null) throw noAnswer;
    const payload = encodeEnvelope(envelope);
    const attempt = yield* this.#node.call(leader, (node) =>
      node.group(this.id).attempt((attempts, done) => attempts.propose("command", payload, attemptMs, done)),
    );
    if (attempt.kind !== "replied") throw noAnswer;
    const { reply } = attempt;
    if (reply.ok) yield* tried(this.until(() => this.replica.appliedIndex >= reply.index));
    return reply;
  }

  *linearize(): Task<void> {
    const attempt = yield* this.attempt((attempts, done) => attempts.read(attemptMs, done));
    if (attempt.kind !== "readable") throw noAnswer;
  }

  fetchSnapshot(from: NodeId, atLeastIndex: number): void {
    spawn(this.#fetch(from, atLeastIndex));
  }

  *#fetch(from: NodeId, atLeastIndex: number): Task<void> {
    const node = this.#node;
    const snapshot = yield* tried(node.call(from, (other) => other.group(this.id).#durableRows(atLeastIndex)));
    if (node.groups.get(this.id) !== this) return;
    if (snapshot === undefined) return node.loop.handle(this.id, { kind: "snapshot-failed" });
    const token = node.newId();
    node.disks.of(this.id).stage(token, snapshot.rows);
    node.loop.install(this.id, pulledSnapshot(snapshot.applied, snapshot.rows, token));
    node.world.stats.snapshotsInstalled += 1;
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
