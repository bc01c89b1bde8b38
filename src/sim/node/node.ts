/** A simulated node. It runs the shells of the daemon on a virtual disk, network and clock. */

import { apply } from "../../core/state-machine/apply.ts";
import { newestLevel } from "../../core/state-machine/model/level.ts";
import type { RaftEvent } from "../../core/raft/event.ts";
import type { Member } from "../../core/raft/configuration.ts";
import type { NodeId, RaftMessage } from "../../core/raft/message.ts";
import { tracesEvidence } from "../../core/member/level-lines.ts";
import { type Output, GroupMember } from "../../core/member/group-member.ts";
import { type Attempt, Attempts } from "../../core/loops/attempts.ts";
import type { Executor } from "../../core/loops/executor.ts";
import { Loop } from "../../core/loops/loop.ts";
import type { LoadedRows } from "../../log-store/load.ts";
import type { StoredGroup } from "../../log-store/storage.ts";
import type { TraceEvent } from "../../trace/event.ts";
import type { TraceWriter } from "../../trace/writing/writer-contract.ts";
import { Forwarding } from "./forwarding.ts";
import { Died, type CrashPoint } from "./crash-point.ts";
import { disconnectPeers, isMachineReachable } from "./peer-disconnection.ts";
import { Host } from "./host.ts";
import { Leases } from "./leases.ts";
import { MemoryTrace } from "./memory-trace.ts";
import { NodeClock } from "./node-clock.ts";
import type { NodeDisk, WriteFate } from "../disk/node-disk.ts";
import { DiskError, DiskWrites, type DiskTrouble } from "./disk-writes.ts";
import { PlantedGroupMember } from "./planted-group-member.ts";
import { startBackups } from "./virtual-backups.ts";
import { VirtualVms } from "./virtual-vms.ts";
import { virtualTimers } from "./virtual-timers.ts";
import type { Question } from "../world/question.ts";
import { SimulatedProcess, restartAfterMs } from "./simulated-process.ts";
import { type PulledSnapshot, SnapshotPull } from "./snapshot-pull.ts";
import { clusterId, recordProblem, describeError, groupName, type NodeState, type World } from "../world/world.ts";

/** The parts that exist as long as the process. */
export interface NodeParts {
  readonly groupMember: GroupMember;
  readonly loop: Loop;
  readonly trace: TraceWriter;
  readonly executor: Executor;
  readonly vms: VirtualVms;
  readonly attempts: Attempts;
  readonly forwarding: Forwarding;
  readonly pull: SnapshotPull;
  /** Null if workers hold no leases in this simulation. */
  readonly leases: Leases | null;
}

/** Share of the starts after which the ticks that the loop leaves out are checked, which is slow. */
const tickCheckChance = 0.1;
/** Time in which a node that was removed sends its last messages. */
const leaveMs = 1;
const maxOpenRequests = 100_000;
const expireEveryMs = 500;

/** The daemon's default lease. The time limit for stalled writes depends on it, not on the shorter simulated lease. */
const daemonLeaseMs = 20_000;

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
  readonly #writes: DiskWrites;
  #parts: NodeParts | null = null;

  constructor(world: World, member: Member) {
    super(world, world.chance.stream(`node ${member.id}`));
    this.member = member;
    this.trace = new MemoryTrace({ node: member.id, name: member.name, cluster: clusterId }, world.linesPerFile);
    this.disk = world.openDisk(member.name);
    this.host = new Host(world, this);
    this.clock = new NodeClock(world.scheduler, this.chance.between(0, 1_000));
    this.#writes = new DiskWrites(this);
  }

  get id(): NodeId {
    return this.member.id;
  }

  /** Null while the node is down. */
  get groupMember(): GroupMember | null {
    return this.#parts?.groupMember ?? null;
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
    });
  }

  /** Checks that a tick that the loop leaves out has no effect. */
  #checkTick(groupMember: GroupMember): void {
    const nowMs = this.clock.localMs();
    const [output] = groupMember.nextTickMs <= nowMs ? [] : groupMember.handle({ kind: "tick" }, nowMs);
    if (output !== undefined)
      recordProblem(this.world, `${this.member.name}: a tick that can be left out had an effect: ${output.kind}`);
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
    const options = {
      group: groupName,
      self: this.id,
      raft: world.raft,
      rows: world.rows,
      looseRows: 0,
      random: this.chance.stream(`raft ${this.incarnation}`),
      trace,
      stored,
      nowMs: this.clock.localMs(),
      apply: appliesOf(this),
    };
    const groupMember =
      world.planted === null ? new GroupMember(options) : new PlantedGroupMember(options, this, world.planted);
    groupMember.dateOwnEntries(() => this.clock.wallMs());
    const loop = this.#newLoop(trace);
    loop.add(groupMember);
    const attempts = new Attempts({
      group: groupName,
      loop,
      bound: maxOpenRequests,
      count: { add: () => {} },
      clock: () => this.clock.localMs(),
      wallClock: () => this.clock.wallMs(),
    });
    trace.flush();
    const vms = new VirtualVms(this, groupMember);
    const parts = {
      groupMember,
      loop,
      trace,
      vms,
      executor: vms.executor,
      attempts,
      forwarding: new Forwarding(this, attempts),
      pull: new SnapshotPull(this),
    };
    this.#parts = {
      ...parts,
      leases: world.leases === null ? null : new Leases(this, groupMember, parts.executor.leased, world.leases),
    };
    this.reachPoint("restored");
    loop.start();
    this.every(expireEveryMs, expireEveryMs, () => attempts.expire());
    this.#parts.leases?.start();
    this.#parts.executor.start(this.host.directories());
    if (world.backups !== null) startBackups(this, groupMember, world.backups);
    if (world.planted === null && this.chance.happens(tickCheckChance))
      this.every(world.tickMs, world.tickMs, () => this.#checkTick(groupMember));
  }

  /** Creates the loop of the daemon. The node may crash wherever the loop acts on the world outside. */
  #newLoop(trace: TraceWriter): Loop {
    const { tickMs, diskStallMs } = this.world;
    const isAlive = (): boolean => this.#parts?.trace === trace;
    let flushedAt = trace.clock;
    const flush = (): void => {
      if (!isAlive() || flushedAt === trace.clock) return;
      flushedAt = trace.clock;
      this.reachPoint("stepped");
      trace.flush();
      this.reachPoint("flushed");
    };
    return new Loop({
      storage: this.#writes,
      trace: { flush },
      tickMs,
      diskStallMs,
      leaseMs: () => daemonLeaseMs,
      clock: () => this.clock.localMs(),
      timers: virtualTimers(this),
      send: (message, clock) => void (isAlive() && this.#send(message, clock)),
      output: (_group, output) => void (isAlive() && this.#carryOut(output)),
      gather: (busy) => this.#parts?.attempts.gather(busy),
      fatal: (error) => {
        throw error;
      },
    });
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
  #stopAfterDiskError(): void {
    this.#stop("down", "lost");
    const { least, most } = restartAfterMs;
    this.world.scheduler.after(this.chance.between(least, most), () => this.start());
  }

  #stop(state: NodeState, fate: WriteFate): void {
    this.state = state;
    this.#writes.crash(fate);
    this.#parts?.loop.stop();
    this.#parts?.trace.close();
    this.#parts?.executor.stop();
    this.#parts = null;
    this.clearInbox();
    if (isMachineReachable(this)) disconnectPeers(this, this.world.nodes.values());
  }

  protected override onError(error: unknown): void {
    if (error instanceof DiskError) return this.#stopAfterDiskError();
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
    this.enter(() => {
      this.observe(clock);
      this.handle({ kind: "receive", message });
    });
  }

  /** Passes an event to the loop. */
  handle(event: RaftEvent): void {
    this.#parts?.loop.handle(groupName, event);
  }

  #carryOut(output: Output): void {
    if (this.#parts?.attempts.settle(output) === true) return this.reachPoint("answered");
    switch (output.kind) {
      case "role":
        if (output.role === "Leader") this.world.stats.elections += 1;
        return;
      case "applied":
        this.#parts?.forwarding.applied(output.index);
        if (output.vmsChanged) this.#parts?.executor.wake();
        return;
      case "fetch-snapshot":
        return this.#parts?.pull.begin(output.from, output.atLeastIndex);
      case "removed":
        return this.later(leaveMs, () => this.#leave());
    }
  }

  #leave(): void {
    this.flush();
    this.#stop("removed", "kept");
    this.host.endFree();
  }

  #send(message: RaftMessage, clock: number): void {
    this.world.network.carry(this.id, message.to, () => this.world.nodes.get(message.to)?.receive(message, clock));
    this.reachPoint("sent");
  }

  /** Calls `run` when the state has reached `index`. */
  whenApplied(index: number, run: () => void): void {
    this.#parts?.forwarding.whenApplied(index, run);
  }

  /** Appends a trace line that must be written before the action that it reports. */
  record(event: TraceEvent): void {
    const line = event.event === "LaunchVm" && this.#lacksLeases ? { ...event, withoutLeases: true as const } : event;
    this.#parts?.trace.append(groupName, line);
    this.flush();
    // No action follows an observation, and `DestroyData` has announced that of `DestroyFile`.
    if (!event.event.startsWith("Observe") && event.event !== "DestroyFile") this.reachPoint("reported");
  }

  /** Whether the trace must say that this cluster has no leases. A daemon starts no VM without one. */
  get #lacksLeases(): boolean {
    return this.world.leases === null && this.groupMember !== null && tracesEvidence(this.groupMember.state);
  }

  flush(): void {
    this.#parts?.trace.flush();
  }

  /** Makes one attempt at `question`, here or at the leader that this node knows. */
  ask(question: Question, done: (attempt: Attempt) => void): void {
    this.#parts?.forwarding.ask(question, done);
  }

  /** Handles a request that another node has forwarded. */
  answerForwarded(question: Question, clock: number, done: (attempt: Attempt, clock: number) => void): void {
    this.enter(() => {
      this.observe(clock);
      this.#parts?.forwarding.answerForwarded(question, done);
    });
  }

  /** Handles the request of another node for the durable rows. */
  serveSnapshot(atLeastIndex: number, clock: number, done: (snapshot: LoadedRows, clock: number) => void): void {
    this.enter(() => {
      this.observe(clock);
      this.disk.readSnapshot((snapshot) => {
        if (snapshot !== undefined && snapshot.applied.index >= atLeastIndex) done(snapshot, this.traceClock);
        else this.#parts?.loop.writeRowsNow(groupName);
      });
    });
  }

  /** Installs a snapshot that was fetched. */
  install(fetched: PulledSnapshot): void {
    if (this.groupMember === null) return;
    this.disk.stage(fetched.token, fetched.rows, () => this.enter(() => this.#install(fetched)));
  }

  #install(fetched: PulledSnapshot): void {
    if (this.#parts === null) return;
    const { loop } = this.#parts;
    this.reachPoint("staged");
    loop.install(groupName, fetched);
  }
}

/** Returns the function by which a simulated node applies entries, or undefined for the normal one. */
function appliesOf(node: SimulatedNode): typeof apply | undefined {
  const { planted, upgrade, level } = node.world;
  const special = planted?.apply?.(node) ?? upgrade?.nodes.get(node.id)?.applies;
  return special ?? (level > newestLevel ? (state, entry) => apply(state, entry, level) : undefined);
}
