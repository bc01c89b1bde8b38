/** The daemons of a round with a random operator: they die, start again, join and leave. */

import type { Chance } from "../../src/sim/world/chance.ts";
import type { GroupStatus } from "../../src/transport/messages.generated.ts";
import type { Cluster } from "../system/support/cluster.ts";
import { guestsIn } from "../system/support/evidence.ts";
import { killIfThere, processesIn } from "../system/support/own-processes.ts";
import type { Outcome } from "../system/support/program.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { pass } from "./chaos-node.ts";

const faultKinds = ["kill", "kill", "kill-leader", "stop", "machine", "machine", "guest", "site"] as const;
export type OperatorFault = (typeof faultKinds)[number];

export const workerSizes = ["--cpus", "8", "--memory", "1024", "--disk", "128"];

export interface FleetPorts {
  readonly log: (line: string) => void;
  readonly report: (problem: string) => void;
  /** Runs and checks a command. */
  readonly give: (words: readonly string[], through: TestNode) => Promise<Outcome>;
}

export class OperatorFleet {
  readonly #cluster: Cluster;
  readonly #directory: string;
  readonly #failoverMs: number;
  readonly #ports: FleetPorts;
  /** Nodes that the fleet has ended, until they listen again. */
  readonly #down = new Set<TestNode>();
  /** Nodes that have not joined yet, or whose removal was requested. The latter may stop by themselves. */
  readonly #outside = new Set<TestNode>();
  #group: GroupStatus | null = null;
  /** Counts the times at which the cluster may have lost its quorum. */
  #outages = 0;
  readonly #ends = new Map<TestNode, number>();

  constructor(cluster: Cluster, directory: string, failoverMs: number, ports: FleetPorts) {
    this.#cluster = cluster;
    this.#directory = directory;
    this.#failoverMs = failoverMs;
    this.#ports = ports;
    for (const node of cluster.nodes) this.#watch(node);
  }

  /** The members according to the last call of `refresh`. */
  get members(): readonly TestNode[] {
    return this.#cluster.nodes.filter((node) => this.#group?.members.some(({ id }) => id === node.id) ?? true);
  }

  /** The members that can take a command. */
  get reachable(): readonly TestNode[] {
    return this.members.filter((node) => node.isUp && !this.#down.has(node) && !this.#outside.has(node));
  }

  async refresh(): Promise<void> {
    const groups = await Promise.all(this.reachable.map((node) => node.groupStatus().catch(() => null)));
    for (const group of groups)
      if (group !== null && group.configurationIndex >= (this.#group?.configurationIndex ?? 0)) this.#group = group;
    if (!this.#hasQuorum) this.#outages += 1;
  }

  /** Shards have three voters, too, unless the cluster has fewer. */
  get #hasQuorum(): boolean {
    const voters = this.#group?.members.filter(({ role }) => role === "voter").length ?? 0;
    return this.#down.size <= (voters >= 3 ? 1 : 0);
  }

  /** Returns a function that tells whether `node` was reachable, and the cluster had a quorum, from now until then. */
  observe(node: TestNode): () => boolean {
    const hadQuorum = this.#hasQuorum;
    const outages = this.#outages;
    const ends = this.#ends.get(node);
    return () =>
      hadQuorum && outages === this.#outages && ends === this.#ends.get(node) && this.reachable.includes(node);
  }

  #watch(node: TestNode): void {
    void node.ended.then(({ status, signal }) => {
      const wasRemoved = this.#outside.has(node) && /removed/i.test(node.log);
      if (!this.#down.has(node) && !wasRemoved)
        this.#ports.report(`${node.name} has ended by itself with ${status ?? signal}: ${node.log.slice(-1_500)}`);
    });
  }

  /** Causes one fault, and returns when all its daemons run again. */
  async causeFault(chance: Chance): Promise<OperatorFault> {
    const kind = chance.pick(faultKinds);
    const downMs = chance.happens(0.3) ? this.#failoverMs * 1.3 : chance.between(100, 3_000);
    const running = this.members.filter(({ isUp }) => isUp);
    const leader = running.find(({ id }) => id === this.#group?.leaderId);
    const victim = (kind === "kill-leader" ? leader : undefined) ?? chance.pick(running);
    if (kind === "guest") {
      const [guest] = chance.shuffle(guestsIn(this.#directory));
      this.#ports.log(`FAULT guest: ${guest?.directory ?? "there is none"}`);
      if (guest !== undefined) killIfThere(guest.pid, "SIGKILL");
      return kind;
    }
    const victims = kind === "site" ? running : [victim];
    this.#ports.log(`FAULT ${kind}: ${victims.map(({ name }) => name).join(", ")} for ${Math.round(downMs)} ms`);
    await Promise.all(victims.map((node) => this.#end(node, kind)));
    await pass(downMs);
    const [other] = this.reachable;
    // The assertion is true, because the machine stays off until the command has ended.
    if (kind === "machine" && other !== undefined && chance.happens(0.4))
      await this.#ports.give(["worker", "drain", victim.name, "--dead", "--assert", "killed", "--yes"], other);
    await Promise.all(victims.map((node) => this.#start(node)));
    return kind;
  }

  async #end(node: TestNode, kind: OperatorFault): Promise<void> {
    this.#down.add(node);
    this.#ends.set(node, (this.#ends.get(node) ?? 0) + 1);
    if (!this.#hasQuorum) this.#outages += 1;
    if (kind !== "stop") await node.kill9();
    else {
      const status = await node.stop();
      if (status !== 0 && !this.#outside.has(node)) this.#ports.report(`${node.name} stops with ${status}`);
    }
    if (kind === "machine") for (const { pid } of processesIn(node.dataDir)) killIfThere(pid, "SIGKILL");
  }

  async #start(node: TestNode): Promise<void> {
    try {
      await node.start();
      this.#watch(node);
      this.#ports.log(`${node.name} runs`);
    } catch (error) {
      if (!this.#outside.has(node) || !/removed/i.test(node.log)) this.#ports.report(String(error));
    } finally {
      this.#down.delete(node);
    }
  }

  /** Adds, replaces or removes a member. The cluster keeps three to five members. */
  async changeMembers(chance: Chance): Promise<void> {
    const { members, reachable } = this;
    const [through, other] = chance.shuffle(reachable);
    if (through === undefined || other === undefined) return;
    if (members.length === 3 || (members.length === 4 && chance.happens(0.15))) return this.#join(chance, through);
    const learner = this.#group?.members.find(({ role, id }) => role === "standby" && id !== other.id);
    // A worker with VMs cannot be removed.
    if (chance.happens(0.7)) await this.#ports.give(["worker", "drain", other.name, "--monitor"], through);
    this.#outside.add(other);
    const { status } = await (learner !== undefined && chance.happens(0.7)
      ? this.#ports.give(["cluster", "replace", other.name, "--with", learner.name], through)
      : chance.happens(0.3)
        ? this.#ports.give(["cluster", "leave"], other)
        : this.#ports.give(["cluster", "remove", other.name], through));
    const isRefused = [2, 3, 6].includes(status);
    if (isRefused) this.#outside.delete(other);
  }

  async #join(chance: Chance, seed: TestNode): Promise<void> {
    const name = `n${this.#cluster.nodes.length + 1}`;
    const { json } = await this.#ports.give(["cluster", "token", name, "--json"], seed);
    if (json?.token === undefined) return;
    const node = await this.#cluster.make(name);
    node.launchOptions = seed.launchOptions;
    this.#outside.add(node);
    await this.#start(node);
    const flags = ["--token", json.token, ...(chance.happens(0.5) ? ["--learner"] : [])];
    // docs/how-to/setup.md advises to repeat a join that has failed.
    for (let attempt = 0; attempt < 8 && this.#outside.has(node); attempt += 1) {
      const { address } = this.reachable[attempt % this.reachable.length] ?? seed;
      const { status } = await this.#ports.give(["cluster", "join", address, ...flags], node);
      if (status === 0) this.#outside.delete(node);
      else await pass(3_000);
    }
    await this.#ports.give(["worker", "register", ...workerSizes], node);
  }

  /** Announces that the caller stops all daemons. */
  release(): void {
    for (const node of this.#cluster.nodes) this.#down.add(node);
  }
}
