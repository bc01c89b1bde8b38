/**
 * A simulated operator. It forms the cluster and changes its members, one task after the other, and repeats each until
 * it is complete.
 */

import type { Command } from "../../core/state-machine/model/commands.ts";
import type { Name, WorkerRecord } from "../../core/state-machine/model/records.ts";
import { isMember, isVoter, type ConfigurationChange } from "../../core/raft/configuration.ts";
import type { NodeId } from "../../core/raft/message.ts";
import { committedConfiguration, configurationInForce } from "../../core/raft/state.ts";
import { clusterId, type World } from "./world.ts";
import type { SimulatedNode } from "../node/node.ts";
import { workingLevel } from "../../core/state-machine/model/level.ts";

export type OperatorTask =
  | { readonly kind: "bootstrap"; readonly node: NodeId }
  | { readonly kind: "join"; readonly node: NodeId; readonly asLearner: boolean }
  | { readonly kind: "remove"; readonly node: NodeId }
  /** Replaces several members at once by a joint configuration. */
  | { readonly kind: "replace"; readonly leaving: readonly NodeId[]; readonly entering: readonly NodeId[] }
  | { readonly kind: "command"; readonly command: Command; sequence: number }
  | { readonly kind: "then"; readonly run: () => void };

type MembershipTask = Extract<OperatorTask, { kind: "join" | "remove" | "replace" }>;

const checkIntervalMs = 100;

/** Returns the actual leader: the node in the role of leader with the highest epoch and term. */
export function leaderOf(world: World): SimulatedNode | undefined {
  let leader: SimulatedNode | undefined;
  for (const node of world.nodes.values()) {
    if (node.state !== "up" || node.groupMember?.raft.role !== "Leader") continue;
    // A restored cluster may have a lower term than the one beside which it runs.
    const epochs = node.trace.epoch - (leader?.trace.epoch ?? 1);
    if ((epochs || node.groupMember.raft.currentTerm - (leader?.groupMember?.raft.currentTerm ?? 0)) > 0) leader = node;
  }
  return leader;
}

export class Operator {
  readonly #world: World;
  #tasks: OperatorTask[] = [];
  #sequence = 0;
  /** Nodes that must not be members any more. */
  readonly removed = new Set<NodeId>();

  constructor(world: World) {
    this.#world = world;
  }

  start(): void {
    this.#world.scheduler.after(checkIntervalMs, () => {
      this.#check();
      this.start();
    });
  }

  get idle(): boolean {
    return this.#tasks.length === 0;
  }

  enqueue(...tasks: readonly OperatorTask[]): void {
    this.#tasks.push(...tasks);
  }

  /** Submits a command to the log in the operator's session. */
  enqueueCommand(command: Command): void {
    this.enqueue({ kind: "command", command, sequence: ++this.#sequence });
  }

  /** Starts a node with an empty disk, adds it to the cluster, and registers it as a worker. */
  enqueueJoin(node: SimulatedNode, asLearner = false): void {
    this.enqueue({ kind: "then", run: () => node.start() }, { kind: "join", node: node.id, asLearner });
    this.enqueueCommand({
      kind: "worker-register",
      node: node.id,
      name: node.member.name as Name,
      ...capacityOf(this.#world),
      ...overlayOf(node),
      drivers: ["process", "qemu"],
    });
  }

  enqueueRemoval(node: NodeId): void {
    this.removed.add(node);
    this.enqueue({ kind: "remove", node });
  }

  /** Adds new nodes as learners, then lets them replace `leaving` in one step. */
  enqueueReplacement(leaving: readonly NodeId[], newcomers: readonly SimulatedNode[]): void {
    for (const node of newcomers) this.enqueueJoin(node, true);
    this.enqueue(
      { kind: "then", run: () => leaving.forEach((id) => this.removed.add(id)) },
      { kind: "replace", leaving, entering: newcomers.map(({ id }) => id) },
    );
  }

  /** Works on the first task. */
  #check(): void {
    const task = this.#tasks[0];
    if (task === undefined) return;
    if (this.#tryTask(task)) this.#tasks.shift();
  }

  /** Returns true when the task is complete. */
  #tryTask(task: OperatorTask): boolean {
    switch (task.kind) {
      case "then":
        task.run();
        return true;
      case "bootstrap":
        return this.#bootstrap(task.node);
      case "command":
        return this.#submit(task);
      case "join":
      case "remove":
      case "replace":
        return this.#change(task);
    }
  }

  #bootstrap(id: NodeId): boolean {
    const node = this.#world.nodes.get(id);
    if (node?.state !== "up") return false;
    if ((node.groupMember?.raft.log.lastIndex ?? 0) > 0) return true;
    node.enter(() => node.handle({ kind: "bootstrap", member: node.member, timeMs: node.clock.wallMs() }));
    return false;
  }

  #submit(task: Extract<OperatorTask, { kind: "command" }>): boolean {
    const leader = leaderOf(this.#world);
    const { command, sequence } = task;
    const envelope = { client: "operator", sequence, acknowledged: sequence, command };
    leader?.enter(() =>
      leader.ask({ kind: "submit", envelope }, (attempt) => {
        if (attempt.kind === "replied" && this.#tasks[0] === task) this.#tasks.shift();
      }),
    );
    return false;
  }

  #change(task: MembershipTask): boolean {
    const leader = leaderOf(this.#world);
    const raft = leader?.groupMember?.raft;
    if (leader === undefined || raft === undefined) return false;
    const { configuration, index } = configurationInForce(raft);
    const change = nextChange(this.#world, task, configuration);
    if (change === null) return committedConfiguration(raft).index === index;
    leader.enter(() => leader.ask({ kind: "change", change }, () => {}));
    return false;
  }
}

/** Returns the next configuration change for the task, or null if it is complete. */
function nextChange(
  world: World,
  task: MembershipTask,
  configuration: ReturnType<typeof configurationInForce>["configuration"],
): ConfigurationChange | null {
  if (task.kind === "replace") {
    const leaving = task.leaving.filter((id) => isMember(configuration, id));
    const entering = task.entering.filter((id) => !isVoter(configuration, id));
    // The leader refuses this change while it is in progress, and completes it by itself.
    return leaving.length + entering.length === 0 ? null : { kind: "replace", leaving, entering };
  }
  const { node: id } = task;
  if (task.kind === "remove") return isMember(configuration, id) ? { kind: "remove", id } : null;
  if (isVoter(configuration, id)) return null;
  if (isMember(configuration, id)) return task.asLearner ? null : { kind: "promote", id };
  const member = world.nodes.get(id)?.member;
  return member === undefined ? null : { kind: "add-learner", member };
}

function capacityOf({ workerCpus }: World): { cpus: number; memoryMib: number; diskMib: number } {
  return { cpus: workerCpus, memoryMib: 4_096, diskMib: 4_096 };
}

function overlayOf({ world, member }: SimulatedNode): Pick<WorkerRecord, "overlay"> {
  return world.networkShare === 0 ? {} : { overlay: { address: member.address.replace(/:\d+$/, "") } };
}

/** Forms a cluster: the first node bootstraps it, then the others join one by one. */
export function formCluster(operator: Operator, nodes: readonly SimulatedNode[]): void {
  const [first, ...others] = nodes;
  if (first === undefined) return;
  operator.enqueue({ kind: "then", run: () => first.start() }, { kind: "bootstrap", node: first.id });
  const level = first.world.upgrade === null ? first.world.level : workingLevel;
  const setting = first.world.freezes ? ({ onLeaseLoss: "freeze" } as const) : {};
  operator.enqueueCommand({ kind: "cluster-init", clusterId, level, ...setting });
  operator.enqueueCommand({
    kind: "worker-register",
    node: first.id,
    name: first.member.name as Name,
    ...capacityOf(first.world),
    ...overlayOf(first),
    drivers: ["process", "qemu"],
  });
  for (const node of others) operator.enqueueJoin(node);
}
