/** A simulated node with several groups and no VMs. It runs the loop and the shard duties of the daemon. */

import { present } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { apply } from "../../core/state-machine/apply.ts";
import type { Member } from "../../core/raft/configuration.ts";
import type { GroupId, NodeId, RaftMessage } from "../../core/raft/message.ts";
import { defaultRaftOptions, type RaftOptions } from "../../core/raft/state.ts";
import { GroupMember, type Output } from "../../core/member/group-member.ts";
import { Attempts } from "../../core/loops/attempts.ts";
import { Loop } from "../../core/loops/loop.ts";
import type { Pending } from "../../core/loops/ports.ts";
import { LocalGroups, type LoadedGroup } from "../../core/loops/shards/local-groups.ts";
import { ShardDuties } from "../../core/loops/shards/shard-duties.ts";
import { run, wait, type Task } from "../../core/loops/task.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import { MemoryTrace } from "../node/memory-trace.ts";
import { NodeClock } from "../node/node-clock.ts";
import { SimulatedProcess } from "../node/simulated-process.ts";
import { pending, virtualTimers } from "../node/virtual-timers.ts";
import { clusterId, describeError, recordProblem } from "../world/world.ts";
import { GroupDisks } from "./group-disks.ts";
import { loadedGroup, logOf, shardPorts, storedState } from "./shard-ports.ts";
import { attemptMs, noAnswer, type ShardWorld } from "./shard-world.ts";
import { SimulatedGroup } from "./simulated-group.ts";

/** A short log, so that members that were away need snapshots. */
const raft: RaftOptions = { ...defaultRaftOptions, heartbeatMs: 100, keepEntries: 200, maxPromoteLag: 64 };
const rows = { maxRows: 2_000, maxDelayMs: 300 };
const maintainEveryMs = 100;

const noTrace = (): TraceWriter => ({ clock: 0, observe() {}, append() {}, flush() {}, close() {} });

export class ShardNode extends SimulatedProcess<ShardWorld> {
  readonly member: Member;
  readonly clock: NodeClock;
  readonly disks = new GroupDisks(this);
  readonly lines: MemoryTrace;
  trace = noTrace();
  #loop: Loop | null = null;
  #groups: LocalGroups<SimulatedGroup> | null = null;
  #duties: ShardDuties | null = null;
  #ids = 0;

  constructor(world: ShardWorld, member: Member) {
    super(world, world.chance.stream(`node ${member.id}`));
    this.member = member;
    this.clock = new NodeClock(world.scheduler, this.chance.between(0, 1_000));
    this.lines = new MemoryTrace({ node: member.id, name: member.name, cluster: clusterId });
  }

  get id(): NodeId {
    return this.member.id;
  }

  get loop(): Loop {
    return present(this.#loop, "the node runs");
  }

  get duties(): ShardDuties {
    return present(this.#duties, "the node runs");
  }

  /** Returns undefined if the group does not run here. */
  find(id: GroupId): SimulatedGroup | undefined {
    return this.#groups?.get(id);
  }

  get meta(): SimulatedGroup {
    return this.group("meta");
  }

  /** Throws `UserError` if the group does not run here. */
  group(id: GroupId): SimulatedGroup {
    const group = this.find(id);
    if (group === undefined) throw noAnswer;
    return group;
  }

  newId(): string {
    return `${this.member.name}-${++this.#ids}`;
  }

  start(): void {
    if (this.state !== "down") return;
    this.state = "up";
    this.incarnation += 1;
    this.enter(() => {
      if (this.world.hasTraces) this.trace = this.lines.open(this.incarnation, this.clock.wallMs(), (event) => event);
      const loop = (this.#loop = this.#newLoop());
      const groups = (this.#groups = this.#newGroups());
      const duties = (this.#duties = new ShardDuties(shardPorts(this, groups)));
      loop.start();
      this.every(this.chance.between(0, maintainEveryMs), maintainEveryMs, () => {
        groups.expire();
        duties.maintain();
      });
    });
  }

  #newGroups(): LocalGroups<SimulatedGroup> {
    return new LocalGroups(this.#startGroup("meta", storedState(this, "meta")), {
      self: this.id,
      loop: this.loop,
      log: logOf(this),
      forget() {},
      load: (id) => this.startTask(loadedGroup(this, id)),
      start: (id, loaded) => this.#startGroup(id, loaded),
      fail: (error) => this.onError(error),
    });
  }

  #newLoop(): Loop {
    const { incarnation, trace } = this;
    const isAlive = (): boolean => this.incarnation === incarnation && this.#loop !== null;
    return new Loop({
      storage: this.disks,
      tickMs: 20,
      diskStallMs: raft.electionTimeoutMs * 3,
      trace: { flush: () => void (isAlive() && trace.flush()) },
      clock: () => this.clock.localMs(),
      timers: virtualTimers(this),
      send: (message, clock) => void (isAlive() && this.#sendMessage(message, clock)),
      output: (group, output) => void (isAlive() && this.#carryOut(group, output)),
      gather: (busy) => this.#groups?.gather(busy),
      fatal: (error) => {
        throw error;
      },
    });
  }

  #startGroup(group: GroupId, loaded: LoadedGroup): SimulatedGroup {
    const { world, loop, trace } = this;
    const clock = (): number => this.clock.localMs();
    const groupMember = new GroupMember({
      group,
      self: this.id,
      raft,
      rows,
      trace,
      ...loaded,
      nowMs: clock(),
      random: this.chance.stream(this.newId()),
      apply: (state, entry) => {
        const applied = apply(state, entry);
        world.model.observe(group, state, entry, applied);
        return applied;
      },
    });
    world.model.observeStart(group, groupMember.state, groupMember.appliedIndex);
    trace.flush();
    loop.add(groupMember);
    const wallClock = (): number => this.clock.wallMs();
    const attempts = new Attempts({ group, loop, clock, wallClock, bound: 100_000, count: { add() {} } });
    return new SimulatedGroup(this, groupMember, attempts);
  }

  close(id: GroupId): void {
    const group = this.find(id);
    if (group !== undefined) this.#groups?.close(group);
  }

  #carryOut(id: GroupId, output: Output): void {
    const group = this.find(id);
    if (group === undefined || group.attempts.settle(output)) return;
    if (output.kind === "fetch-snapshot") return group.fetchSnapshot(output.from, output.atLeastIndex);
    if (output.kind === "role" && output.role === "Leader") {
      this.world.stats.elections += 1;
      if (id === "meta") this.world.shardStats.metaLeaders += 1;
    }
    if (output.kind !== "role" && output.kind !== "applied") return;
    group.notifyWaiters();
    if (id === "meta") this.#duties?.wake();
  }

  #sendMessage(message: RaftMessage, clock: number): void {
    this.#send(message.to, clock, (node) => node.loop.handle(message.group, { kind: "receive", message }));
  }

  #send(to: NodeId, clock: number, receive: (node: ShardNode) => void): void {
    const node = present(this.world.nodes.get(to), "messages go to members");
    this.world.network.carry(this.id, to, () => {
      if (node.isFull) return;
      node.enter(() => {
        node.trace.observe(clock);
        receive(node);
      });
    });
  }

  /** Lets a node do the work, perhaps twice. Throws `UserError` if its answer does not come in time. */
  *call<Value>(to: NodeId, work: (node: ShardNode) => Task<Value>): Task<Value> {
    if (to === this.id) return yield* work(this);
    const { incarnation } = this;
    const answer = (node: ShardNode, report: () => void): void => {
      node.trace.flush();
      node.#send(this.id, node.trace.clock, () => this.runInIncarnation(incarnation, report));
    };
    this.trace.flush();
    return yield* wait(
      pending<Value>(this, (done, failed) => {
        this.later(attemptMs, () => failed(noAnswer));
        this.#send(to, this.trace.clock, (node) =>
          run(
            node.call(to, work),
            (value) => answer(node, () => done(value)),
            (error) => (error instanceof UserError ? answer(node, () => failed(error)) : node.onError(error)),
          ),
        );
      }),
    );
  }

  startTask<Value>(task: Task<Value>): Pending<Value> {
    return pending(this, (done, failed) => run(task, done, failed));
  }

  *sleep(ms: number): Task<void> {
    yield (done) => this.later(ms, () => done(undefined));
  }

  /** Ends the process. After a power cut, the machine does not refuse connections either. */
  crash(isPowerCut: boolean): void {
    if (this.state !== "up" && this.state !== "paused") return;
    const { stats, nodes } = this.world;
    this.#stop("down");
    stats.crashes += 1;
    if (isPowerCut) return void (stats.powerCuts += 1);
    for (const other of nodes.keys())
      if (other !== this.id)
        this.#send(other, 0, (node) => {
          for (const { id } of [node.meta, ...(node.#groups?.shards ?? [])])
            node.loop.handle(id, { kind: "gone", peer: this.id });
        });
  }

  #stop(state: "down" | "broken"): void {
    this.state = state;
    this.#loop?.stop();
    this.#loop = null;
    this.#groups = null;
    this.#duties = null;
    this.trace.close();
    this.trace = noTrace();
    this.disks.crash();
    this.clearInbox();
  }

  protected override onError(error: unknown): void {
    recordProblem(this.world, `${this.member.name}: ${describeError(error)}`);
    this.trace.flush();
    this.#stop("broken");
  }
}
