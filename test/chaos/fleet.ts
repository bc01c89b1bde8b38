/** The nodes of a run: the members of the cluster, and spare nodes that replace removed ones. */

import { blixard, succeeded } from "../system/support/program.ts";
import type { Json, Outcome } from "../system/support/program.ts";
import { eventually } from "../system/support/eventually.ts";
import type { GroupStatus } from "../../src/transport/messages.generated.ts";
import type { ChaosNode } from "./chaos-node.ts";

/** The exit status of a command whose outcome is unknown. */
const outcomeUnknown = 5;
/** Time limit for the recovery of the cluster. */
const wholeMs = 60_000;

export class Fleet {
  /** Members of the cluster, including nodes that are joining or leaving. */
  readonly members: ChaosNode[];
  readonly #spare: ChaosNode[];
  readonly #directory: string;
  /** The tokens of nodes whose join has failed. The cluster may have added them before its answer was lost. */
  readonly #unfinishedJoins = new Map<ChaosNode, string>();
  #replacing = false;
  /** Set if nodes have different states at the same applied index. */
  divergence: string | null = null;

  constructor(members: readonly ChaosNode[], spare: readonly ChaosNode[], directory: string) {
    this.members = [...members];
    this.#spare = [...spare];
    this.#directory = directory;
  }

  get running(): ChaosNode[] {
    return this.members.filter(({ isUp, hasFault, removed }) => isUp && !hasFault && !removed);
  }

  /** The first two members have VMs, so they stay in the cluster. */
  get workers(): ChaosNode[] {
    return this.members.slice(0, 2);
  }

  async form(): Promise<void> {
    await Promise.all(this.members.map((node) => node.start()));
    const [first, ...others] = this.members;
    if (first === undefined) throw new Error("a cluster has at least one node");
    await first.json(["cluster", "init"]);
    for (const node of others) await this.#join(node, first);
    await first.json(["cluster", "wait", "--formed", String(this.members.length), "--leader"]);
    await Promise.all(this.workers.map((node) => node.json(["worker", "register"])));
  }

  async #join(node: ChaosNode, seed: ChaosNode): Promise<void> {
    const { token } = await seed.json(["cluster", "token", node.name]);
    await node.json(["cluster", "join", seed.address, "--token", token]);
  }

  /** Returns the leader according to a running node. */
  async leader(): Promise<ChaosNode | undefined> {
    for (const node of this.running) {
      const group = await node.groupStatus().catch(() => null);
      const leader = this.members.find(({ id }) => id === group?.leaderId);
      if (leader !== undefined) return leader;
    }
    return undefined;
  }

  /** Runs a command through a running node. The caller checks the result. */
  ask(args: readonly string[], through = this.running[0] ?? this.members[0]): Promise<Outcome> {
    if (through === undefined) throw new Error("there are no nodes");
    return blixard(args, {
      directory: this.#directory,
      environment: { BLIXARD_ADDR: through.address },
      deadlineMs: 60_000,
    });
  }

  /** Replaces `old` by a spare node, one at a time. Returns null, or the reason why the cluster refused. */
  async replace(old: ChaosNode): Promise<string | null> {
    const fresh = this.#spare[0];
    const through = this.running.find((node) => node !== old);
    if (this.#replacing || fresh === undefined || through === undefined) return "nobody to do it with";
    this.#replacing = true;
    try {
      const removed = await this.ask(["cluster", "remove", old.name, "--timeout", "5s", "--json"], through);
      // With status 5, it is unknown whether the node was removed. The end of the run checks this.
      if (removed.status !== 0 && removed.status !== outcomeUnknown) return reasonOf(removed);
      old.removed = removed.status === 0;
      this.#spare.shift();
      this.members.push(fresh);
      fresh.hasFault = true;
      // True until the node has joined. The end of the run checks the configuration.
      fresh.removed = true;
      await fresh.start();
      const token = await this.ask(["cluster", "token", fresh.name, "--json"], through);
      if (token.status !== 0) return reasonOf(token);
      const refusal = await this.#tryJoin(fresh, through, (token.json as Json).token);
      fresh.removed = refusal !== null;
      return refusal;
    } finally {
      fresh.hasFault = false;
      this.#replacing = false;
    }
  }

  /** Returns null, or the reason why the join failed. */
  async #tryJoin(node: ChaosNode, seed: ChaosNode, token: string): Promise<string | null> {
    const joined = await node.cli(["cluster", "join", seed.address, "--token", token, "--timeout", "10s"]);
    if (joined.status === 0) this.#unfinishedJoins.delete(node);
    else this.#unfinishedJoins.set(node, token);
    return joined.status === 0 ? null : reasonOf(joined);
  }

  /**
   * Repeats the join of a member that has no entries yet, as docs/how-to/setup.md advises. Throws if it fails again.
   */
  async #finishJoin(node: ChaosNode, seed: ChaosNode): Promise<void> {
    const token = this.#unfinishedJoins.get(node);
    if (token === undefined || (await node.groupStatus()).appliedIndex > 0) return;
    const refusal = await this.#tryJoin(node, seed, token);
    if (refusal !== null) throw new Error(`${node.name} cannot repeat its join: ${refusal}`);
  }

  /**
   * Waits until all members run and have the same configuration and the same digest at the same applied index (row P1).
   * Returns the duration in milliseconds.
   */
  async waitUntilConverged(): Promise<number> {
    const start = performance.now();
    await eventually(
      async () => {
        const leader = await this.leader();
        if (leader === undefined) throw new Error("there is no leader");
        const { members } = await leader.groupStatus();
        const ids = new Set(members.map(({ id }) => id));
        const inside = this.members.filter(({ id }) => ids.has(id));
        for (const node of this.members) node.removed = !inside.includes(node);
        if (inside.length !== ids.size) throw new Error("a member is none of the nodes of this run");
        for (const node of inside) await node.recover();
        const down = inside.filter(({ isUp }) => !isUp);
        if (down.length > 0) throw new Error(`${down.map(({ name }) => name).join(", ")} is a member and does not run`);
        for (const node of inside) await this.#finishJoin(node, leader);
        const groups = await Promise.all(inside.map((node) => node.groupStatus()));
        if (!same(inside, groups)) return false;
        this.divergence = diverged(inside, groups);
        return true;
      },
      wholeMs,
      "the cluster is whole again",
    );
    return performance.now() - start;
  }

  /** Stops all daemons gracefully. */
  async stop(): Promise<void> {
    await Promise.all(this.members.filter(({ isUp }) => isUp).map((node) => node.stop()));
  }

  /** Trace directories of all nodes that have ever run. */
  get traces(): readonly string[] {
    return this.members.map(({ traces }) => traces);
  }

  async json(args: readonly string[]): Promise<Json> {
    return succeeded(await this.ask([...args, "--json"])).json;
  }
}

/** Returns the first line of the error message of a failed command. */
export const reasonOf = ({ stderr, status }: Outcome): string => stderr.split("\n")[0] ?? `status ${status}`;

/** Returns false while some nodes are behind. Throws an error with their states. */
function same(nodes: readonly ChaosNode[], groups: readonly GroupStatus[]): boolean {
  const [one] = groups;
  if (one === undefined) throw new Error("nobody answers");
  if (groups.some(({ appliedIndex, term }) => appliedIndex !== one.appliedIndex || term !== one.term)) {
    throw new Error(
      groups
        .map(({ appliedIndex, term }, at) => `${nodes[at]?.name} applied ${appliedIndex} in term ${term}`)
        .join(", "),
    );
  }
  return true;
}

/** Returns an error text if digests differ at the same applied index. Waiting cannot repair this. */
function diverged(nodes: readonly ChaosNode[], groups: readonly GroupStatus[]): string | null {
  if (new Set(groups.map(({ digest }) => digest)).size <= 1) return null;
  return `states differ at one applied index: ${groups.map(({ digest, appliedIndex }, at) => `${nodes[at]?.name} has ${digest} at ${appliedIndex}`).join(", ")}`;
}
