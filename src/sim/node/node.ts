/** A simulated node. It does for a replica what the daemon does, on a virtual disk, network and clock. */

import { present } from "../../assert.ts";
import type { RaftEvent } from "../../raft/event.ts";
import type { Member } from "../../raft/configuration.ts";
import type { NodeId, RaftMessage } from "../../raft/message.ts";
import { Replica } from "../../replica/replica.ts";
import type { Output } from "../../replica/replica.ts";
import type { StoredGroup } from "../../storage/storage.ts";
import type { TraceEvent } from "../../trace/event.ts";
import { appliesOf } from "./applies.ts";
import { Attempts } from "./attempts.ts";
import { Died, type CrashPoint } from "./crash-point.ts";
import { Executor } from "./executor.ts";
import { disconnectPeers, isMachineReachable } from "./peer-disconnection.ts";
import { Host } from "./host.ts";
import { isExternal, type ExternalOutput } from "./external-output.ts";
import { Leases } from "./leases.ts";
import { MemoryTrace } from "./memory-trace.ts";
import { NodeClock } from "./node-clock.ts";
import type { NodeParts } from "./node-parts.ts";
import type { NodeDisk, SnapshotOnDisk, WriteFate } from "../disk/node-disk.ts";
import { NodeWriter, type DiskTrouble } from "./node-writer.ts";
import type { Attempt, Question } from "../world/question.ts";
import { SimulatedProcess, restartAfterMs } from "./simulated-process.ts";
import { SnapshotPull, type PulledSnapshot } from "./snapshot-pull.ts";
import { clusterId, recordProblem, describeError, groupName, type NodeState, type World } from "../world/world.ts";

export class SimulatedNode extends SimulatedProcess {
  readonly member: Member;
  readonly disk: NodeDisk;
  readonly trace: MemoryTrace;
  readonly host: Host;
  readonly clock: NodeClock;
  /** Called at the start of every write. A fault may crash the node there. */
  onWrite: (() => void) | null = null;
  /**
   * Called at every crash point. If it returns a fate, the node crashes there, with this fate for the write in
   * progress.
   */
  onPoint: ((point: CrashPoint) => WriteFate | null) | null = null;
  trouble: DiskTrouble | null = null;
  /** Whether a fault has changed the disk in a way that a checksum may detect. */
  wasDamaged = false;
  readonly #writer: NodeWriter;
  #parts: NodeParts | null = null;

  constructor(world: World, member: Member) {
    super(world, world.chance.stream(`node ${member.id}`));
    this.member = member;
    this.trace = new MemoryTrace({ node: member.id, name: member.name, cluster: clusterId });
    this.disk = world.openDisk(member.name);
    this.host = new Host(world, this);
    this.clock = new NodeClock(world.scheduler, this.chance.between(0, 1_000));
    this.#writer = new NodeWriter(this);
  }

  get id(): NodeId {
    return this.member.id;
  }

  /** Null while the node is down. */
  get replica(): Replica | null {
    return this.#parts?.replica ?? null;
  }

  /** Null while the node is down. */
  get parts(): NodeParts | null {
    return this.#parts;
  }

  /** The logical clock of the last trace line. */
  get traceClock(): number {
    return this.#parts?.trace.clock ?? 0;
  }

  /** Updates the logical clock from an incoming message that was sent at `clock`. */
  observe(clock: number): void {
    this.#parts?.trace.observe(clock);
  }

  start(): void {
    if (this.state !== "down") return;
    this.state = "up";
    this.incarnation += 1;
    this.disk.load((found) => {
      if (found.kind === "damaged") return this.#stopDamaged(found.what);
      this.enter(() => this.#boot(found.stored));
      this.every(this.chance.between(0, this.world.tickMs), this.world.tickMs, () => this.#tick());
    });
  }

  /** Passes time. Checks that a tick that the daemon leaves out has no effect. */
  #tick(): void {
    const { replica } = this;
    if (replica === null) return;
    if (this.#writer.isStalled) return this.handle({ kind: "disk-stalled" });
    const isNeeded = this.world.planted !== null || replica.nextTickMs <= this.clock.localMs();
    const outputs = this.#step({ kind: "tick" });
    if (!isNeeded && outputs.length > 0)
      recordProblem(this.world, `${this.member.name}: a tick that can be left out had an effect: ${outputs[0]?.kind}`);
    this.#carryOut(outputs);
    this.#writer.pump();
  }

  /** A node must not start with a damaged disk. */
  #stopDamaged(what: string): void {
    this.incarnation -= 1;
    this.state = "damaged";
    this.world.stats.damageFound += 1;
    if (!this.wasDamaged)
      recordProblem(this.world, `${this.member.name}: its disk is damaged though nothing damaged it: ${what}`);
    this.world.onDamage(this);
  }

  #boot(found: StoredGroup | undefined): void {
    const { world } = this;
    const changeEvent = world.planted?.changeEvent ?? ((event: TraceEvent) => event);
    const trace = this.trace.open(this.incarnation, this.clock.wallMs(), changeEvent);
    const stored = found === undefined ? undefined : (world.planted?.restore?.(found) ?? found);
    const replica = new Replica({
      group: groupName,
      self: this.id,
      raft: world.raft,
      ...{ rows: world.rows, looseRows: 0 },
      random: this.chance.stream(`raft ${this.incarnation}`),
      trace,
      stored,
      nowMs: this.clock.localMs(),
      apply: appliesOf(this),
    });
    trace.flush();
    const parts = {
      replica,
      trace,
      executor: new Executor(this, replica),
      attempts: new Attempts(this),
      pull: new SnapshotPull(this),
    };
    this.#parts = { ...parts, leases: world.leases === null ? null : new Leases(this, world.leases) };
    this.reachPoint("restored");
    this.#parts.executor.start();
  }

  /**
   * Simulates `kill -9` or a power failure. `fate` decides whether all, nothing or a part of the write in progress is
   * on disk; a part remains only after a power failure.
   */
  crash(fate: WriteFate): void {
    if (this.state !== "up" && this.state !== "paused") return;
    if (fate === "torn") this.host.losePower();
    this.#stop("down", fate);
    this.world.stats.crashes += 1;
  }

  /** Handles a disk error. The storage is fail-stop, and so is the daemon. A supervisor restarts it. */
  stopAfterDiskError(): void {
    this.#stop("down", "lost");
    const { least, most } = restartAfterMs;
    this.world.scheduler.after(this.chance.between(least, most), () => this.start());
    throw new Died();
  }

  #stop(state: NodeState, fate: WriteFate): void {
    this.state = state;
    this.#writer.crash(fate);
    this.#parts?.executor.stop();
    this.#parts = null;
    this.clearInbox();
    if (isMachineReachable(this)) disconnectPeers(this, this.world.nodes.values());
  }

  protected override onError(error: unknown): void {
    recordProblem(this.world, `${this.member.name}: ${describeError(error)}`);
    this.flush();
    this.#stop("broken", "lost");
  }

  /** Marks a crash point. If the node crashes here, the function throws `Died`. */
  reachPoint(point: CrashPoint): void {
    const fate = this.onPoint?.(point) ?? null;
    if (fate === null) return;
    this.crash(fate);
    throw new Died();
  }

  /** Handles an incoming message. */
  receive(message: RaftMessage, clock: number): void {
    if (this.isFull) return;
    // This repeats `enter` without a closure, because messages are by far the most frequent events.
    if (this.state !== "up") return this.enter(() => this.#deliver(message, clock));
    try {
      this.#deliver(message, clock);
    } catch (error) {
      this.handleError(error);
    }
  }

  #deliver(message: RaftMessage, clock: number): void {
    this.observe(clock);
    this.handle({ kind: "receive", message });
  }

  /** Passes an event to the core, carries out its outputs, and starts the next writes. */
  handle(event: RaftEvent): void {
    if (this.#parts === null) return;
    this.stepOnly(event);
    this.#writer.pump();
  }

  applyCommitted(): void {
    if (this.replica !== null) this.#carryOut(this.replica.applyCommitted(this.clock.localMs()));
  }

  /** Passes an event to the core and carries out its outputs, without starting writes. */
  stepOnly(event: RaftEvent): void {
    this.#carryOut(this.#step(event));
  }

  #step(event: RaftEvent, apply?: (changed: RaftEvent) => readonly Output[]): readonly Output[] {
    const { planted, chance } = this.world;
    const replica = present(this.replica, "a node that takes a step is up");
    if (planted === null) return apply === undefined ? replica.handle(event, this.clock.localMs()) : apply(event);
    const handle = (next: RaftEvent): readonly Output[] => replica.handle(next, this.clock.localMs());
    const changed = planted.before?.(replica.raft, event, chance) ?? event;
    const outputs = (apply ?? handle)(changed);
    return planted.after?.(replica, outputs, event, { handle, clock: this.traceClock }) ?? outputs;
  }

  #carryOut(outputs: readonly Output[]): void {
    if (outputs.length === 0) return;
    let [leaving, answers, removed] = [0, 0, false];
    for (const output of outputs) {
      if (output.kind === "removed") removed = true;
      else if (output.kind === "role" && output.role === "Leader") this.world.stats.elections += 1;
      else if ("id" in output) answers += 1;
      else if (isExternal(output)) leaving += 1;
    }
    if (leaving + answers === 0 && !removed) return;
    this.reachPoint("stepped");
    for (const output of outputs) if ("id" in output) this.#parts?.attempts.settle(output.id, output);
    if (answers > 0) this.reachPoint("answered");
    this.flush();
    this.reachPoint("flushed");
    for (const output of outputs) {
      if (!isExternal(output)) continue;
      this.#carryOutExternal(output);
      if (leaving > 1) this.reachPoint("sent");
      leaving = 0;
    }
    if (!removed) return;
    this.#stop("removed", "kept");
    this.host.endFree();
  }

  #carryOutExternal(output: ExternalOutput): void {
    if (output.kind === "send") this.#send(output.message, output.clock);
    else if (output.kind === "applied") this.#applied(output.index, output.vmsChanged);
    else this.#parts?.pull.begin(output.from, output.atLeastIndex);
  }

  #send(message: RaftMessage, clock: number): void {
    this.world.network.carry(this.id, message.to, () => this.world.nodes.get(message.to)?.receive(message, clock));
  }

  #applied(index: number, vmsChanged: boolean): void {
    if (vmsChanged) this.later(0, () => this.#parts?.executor.wake());
    this.#parts?.attempts.applied(index);
  }

  /** Calls `run` when the state has reached `index`. */
  whenApplied(index: number, run: () => void): void {
    this.#parts?.attempts.whenApplied(index, run);
  }

  /** Appends a trace line that must be written before the action that it reports. */
  record(event: TraceEvent): void {
    this.#parts?.trace.append(groupName, event);
    this.flush();
    this.reachPoint("reported");
  }

  flush(): void {
    this.#parts?.trace.flush();
  }

  /** Makes one attempt at `question`, here or at the leader that this node knows. */
  ask(question: Question, done: (attempt: Attempt) => void): void {
    this.#parts?.attempts.ask(question, done);
  }

  /** Handles a request that another node has forwarded. */
  answerForwarded(question: Question, clock: number, done: (attempt: Attempt, clock: number) => void): void {
    this.enter(() => {
      this.observe(clock);
      this.#parts?.attempts.answerForwarded(question, done);
    });
  }

  /** Handles the request of another node for the durable rows. */
  serveSnapshot(atLeastIndex: number, clock: number, done: (snapshot: SnapshotOnDisk, clock: number) => void): void {
    this.enter(() => {
      this.observe(clock);
      this.disk.readSnapshot((snapshot) => {
        if (snapshot !== undefined && snapshot.applied.index >= atLeastIndex) done(snapshot, this.traceClock);
        else this.replica?.writeRowsNow();
      });
    });
  }

  /** Installs a snapshot that was fetched. */
  install(fetched: PulledSnapshot): void {
    if (this.replica === null) return;
    this.disk.stage(fetched.token, fetched.rows, () => this.enter(() => this.#install(fetched)));
  }

  #install(fetched: PulledSnapshot): void {
    const replica = present(this.replica, "a node that takes a snapshot is up");
    this.reachPoint("staged");
    const before = replica.appliedIndex;
    const { snapshot } = fetched;
    const event: RaftEvent = { kind: "snapshot-fetched", snapshot };
    const install = (changed: RaftEvent): readonly Output[] =>
      replica.install(
        changed.kind === "snapshot-fetched" ? { ...fetched, snapshot: changed.snapshot } : fetched,
        this.clock.localMs(),
      );
    this.#carryOut(this.#step(event, install));
    if (replica.appliedIndex > before) this.world.stats.snapshotsInstalled += 1;
    this.#writer.pump();
  }
}
