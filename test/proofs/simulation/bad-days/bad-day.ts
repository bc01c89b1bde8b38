/** A cluster with one VM on a bad day: one node has failed. The columns of the table. */

import { isExpired } from "../../../../src/core/state-machine/decisions/failover/lease.ts";
import type { Command } from "../../../../src/core/state-machine/model/commands.ts";
import type { Name, VmRecord } from "../../../../src/core/state-machine/model/records.ts";
import { replicaOf } from "../../../../src/core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../../src/core/state-machine/state/state.ts";
import { oneTimeEnvelope } from "../../../../src/daemon/requests/one-time-envelope.ts";
import { type Configuration, isMember } from "../../../../src/core/raft/configuration.ts";
import { configurationInForce } from "../../../../src/core/raft/state.ts";
import type { SimulatedNode } from "../../../../src/sim/node/node.ts";
import type { SimulationParts } from "../../../../src/sim/simulate.ts";
import { leaderOf } from "../../../../src/sim/world/operator.ts";
import type { World } from "../../../../src/sim/world/world.ts";
import { daemonOf, pass } from "./virtual-daemon.ts";

export const name = "db" as Name;
export const uuid = "uuid-of-db";

export const faults = ["has just died", "is long dead", "is frozen", "is cut off from the leader"] as const;
export type Fault = (typeof faults)[number];

/** `spare` has no replica, but an old file of the VM. One of the four is a learner. */
export const parts = ["leader", "owner", "holder", "spare"] as const;
export type Part = (typeof parts)[number];

export interface Role {
  readonly victim: Part;
  readonly copy?: "behind" | "being filled";
  readonly isStopped?: true;
  /** By default the spare. */
  readonly learner?: Part;
}

export const roles = {
  "the leader": { victim: "leader" },
  "a voter": { victim: "spare", learner: "holder" },
  "a learner": { victim: "spare" },
  "the owner": { victim: "owner" },
  "the owner of a stopped VM": { victim: "owner", isStopped: true },
  "the owner, whose copy is behind": { victim: "owner", copy: "behind" },
  "the owner, whose copy is being filled": { victim: "owner", copy: "being filled" },
  "the holder of a copy in sync": { victim: "holder" },
  "the holder of a copy that is behind": { victim: "holder", copy: "behind" },
  "the holder of a copy that is being filled": { victim: "holder", copy: "being filled" },
} as const satisfies Record<string, Role>;

export class BadDay {
  readonly world: World;
  readonly nodes: Readonly<Record<Part, SimulatedNode>>;
  readonly victim: SimulatedNode;
  readonly learner: SimulatedNode;
  readonly newNode: () => SimulatedNode;
  /** Whether the victim is out of reach. */
  isAway = false;
  readonly #role: Role;

  /** The cluster has three voters and one learner, which is the last node. */
  constructor({ world, newNode }: SimulationParts, role: Role) {
    const all = [...world.nodes.values()];
    const leader = leaderOf(world)!;
    const learner = all.at(-1)!;
    const voters = all.filter((node) => node !== leader && node !== learner);
    const nodeFor = (part: Part) =>
      part === "leader" ? leader : part === (role.learner ?? "spare") ? learner : voters.pop()!;
    this.nodes = Object.fromEntries(parts.map((part) => [part, nodeFor(part)])) as Record<Part, SimulatedNode>;
    this.world = world;
    this.victim = this.nodes[role.victim];
    this.learner = learner;
    this.newNode = newNode;
    this.#role = role;
  }

  /** The members that run and are in contact. */
  get living(): readonly SimulatedNode[] {
    const running = [...this.world.nodes.values()].filter((node) => node.state === "up" && !this.isLost(node));
    const [latest] = running.toSorted((one, other) => other.groupMember!.appliedIndex - one.groupMember!.appliedIndex);
    const { configuration } = configurationInForce(latest!.groupMember!.raft);
    return running.filter(({ id }) => isMember(configuration, id));
  }

  get #bestInformed(): SimulatedNode {
    return this.living.toSorted((one, other) => other.groupMember!.appliedIndex - one.groupMember!.appliedIndex)[0]!;
  }

  get state(): ReplicatedState {
    return this.#bestInformed.groupMember!.state;
  }

  get configuration(): Configuration {
    return configurationInForce(this.#bestInformed.groupMember!.raft).configuration;
  }

  get vm(): VmRecord | undefined {
    return this.state.vms.get(name);
  }

  isLost(node: SimulatedNode): boolean {
    return this.isAway && node === this.victim;
  }

  /** Returns whether the condition came to hold. */
  async reaches(condition: () => boolean, withinMs: number, stepMs = 50): Promise<boolean> {
    for (const endMs = this.world.scheduler.nowMs + withinMs; !condition(); await pass(this.world, stepMs)) {
      if (this.world.scheduler.nowMs >= endMs) return false;
      for (const node of this.living) daemonOf(node);
    }
    return true;
  }

  async #until(condition: () => boolean, stepMs?: number): Promise<void> {
    if (!(await this.reaches(condition, 20_000, stepMs))) throw new Error(`the day does not come to: ${condition}`);
  }

  #give(command: Command): Promise<unknown> {
    return daemonOf(this.nodes.leader).requests.execute(oneTimeEnvelope(command), 5_000);
  }

  /** The VM has moved from the spare to its owner, and has got its replica there. */
  async prepare(): Promise<void> {
    const { leader, owner, holder, spare } = this.nodes;
    const runsOn =
      ({ id }: SimulatedNode) =>
      () =>
        this.vm?.owner === id && this.vm.observed === "running";
    await this.#give({ kind: "voters-set", count: 3, isHeld: false });
    await this.#until(() => this.state.leases.size === parts.length);
    const spec = { name, driver: "qemu", cpus: 2, memoryMib: 256, diskMib: 64, image: "default" as Name } as const;
    await this.#give({ kind: "vm-create", spec, uuid, start: true, node: spare.id });
    await this.#until(runsOn(spare));
    // The simulator lets a few copies fail with a full disk, and the VM then continues on the spare.
    for (let attempt = 1; attempt <= 5 && !runsOn(owner)(); attempt++) {
      const { generation } = this.vm!;
      await this.#give({ kind: "vm-migrate", name, to: owner.id });
      await this.#until(() => this.vm!.generation > generation + 1 && (runsOn(owner)() || runsOn(spare)()));
    }
    await this.#until(runsOn(owner));
    for (const { id: node } of [leader, spare]) await this.#give({ kind: "worker-admin", node, admin: "draining" });
    await this.#give({ kind: "vm-set", name, settings: { replicas: 2 } });
    for (const { id: node } of [leader, spare]) await this.#give({ kind: "worker-admin", node, admin: "active" });
    await this.#until(() => this.#copyState === "in-sync");
    await pass(this.world, 300);
    if (this.#role.isStopped) await this.#give({ kind: "vm-stop", name, force: false });
    await this.#until(() => this.vm!.observedGeneration === this.vm!.generation);
    if (this.#role.copy === undefined) return;
    const links = this.world.network.separate([owner.id], [holder.id]);
    await this.#until(() => this.#copyState === "behind");
    await pass(this.world, 200);
    // The link returns with the fault, so that the copy stays behind only if one of its two ends is away.
    this.world.network.repair(links);
    if (this.#role.copy === "being filled") await this.#until(() => owner.host.links.hasLink(uuid), 5);
  }

  get #copyState(): string | undefined {
    return replicaOf(this.state, uuid)?.state;
  }

  async strike(fault: Fault): Promise<void> {
    const { victim, nodes } = this;
    this.isAway = true;
    if (fault === "is frozen") victim.pause();
    else if (fault !== "is cut off from the leader") victim.crash("torn");
    // The leader itself is cut off from the nodes that can follow it.
    else
      this.world.network.separate(
        [victim.id],
        victim === nodes.leader ? [nodes.owner.id, nodes.holder.id] : [nodes.leader.id],
      );
    if (fault !== "is long dead") return;
    await this.#until(() => isExpired(this.state, victim.id));
    await pass(this.world, 1_500);
  }

  bringBack(): void {
    this.isAway = false;
    this.world.network.heal();
    this.victim.resume();
    this.victim.start();
  }
}
