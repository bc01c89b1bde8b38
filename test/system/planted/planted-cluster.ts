/** A cluster in which some daemons have a planted bug. */

import { Cluster } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { guestsIn } from "../support/evidence.ts";
import type { OwnProcess } from "../support/own-processes.ts";
import { type Json, blixard, succeeded } from "../support/program.ts";
import type { LaunchOptions, TestNode } from "../support/test-node.ts";

/** The deadline of a wait. It is for a very busy machine. */
export const waitMs = 90_000;

/** The node starts no election and does not step down while a test runs, however busy the machine is. */
export const noElections = ["--heartbeat", "200ms", "--election-timeout", "60s", "--disk-stall-bound", "60s"];

/** The node campaigns soon after its start. */
export const earlyElections = ["--heartbeat", "100ms", "--election-timeout", "500ms", "--disk-stall-bound", "60s"];

/** The lease outlasts the test. */
export const longLease = ["--worker-lease", "10m", "--failover-after", "12m"];

export interface NodePlan {
  readonly hasBug?: true;
  readonly isLearner?: true;
  /** Default: `noElections`. */
  readonly elections?: readonly string[];
  /** Default: `longLease`. */
  readonly lease?: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

export class PlantedCluster {
  /** Contains the data directories. */
  readonly directory: string;
  readonly #cluster: Cluster;
  readonly #program: string;

  /** `program` is the directory of the program with the bug. */
  constructor(directory: string, program: string) {
    this.directory = directory;
    this.#cluster = new Cluster(directory);
    this.#program = program;
  }

  /** Starts a node n1, n2 … for each plan, and forms a cluster that n1 leads. */
  async form<const Plans extends readonly NodePlan[]>(...plans: Plans): Promise<{ [At in keyof Plans]: TestNode }> {
    const cluster = this.#cluster;
    for (const [at, plan] of plans.entries()) (await cluster.make(`n${at + 1}`)).launchOptions = this.#options(plan);
    await Promise.all(cluster.nodes.map((node) => node.start()));
    const seed = cluster.node("n1");
    await seed.json(["cluster", "init"]);
    for (const [at, node] of cluster.nodes.entries()) {
      if (node === seed) continue;
      const { token } = await seed.json(["cluster", "token", node.name]);
      const role = plans[at]?.isLearner ? ["--learner"] : [];
      await node.json(["cluster", "join", seed.address, "--token", token, ...role, "--timeout", `${waitMs}ms`]);
    }
    const voters = plans.filter(({ isLearner }) => !isLearner).length;
    const isFormed = async (): Promise<boolean> => {
      const groups = await Promise.all(cluster.nodes.map((node) => node.groupStatus()));
      return groups.every(
        ({ members, configurationIndex, appliedIndex }) =>
          members.length === plans.length &&
          members.filter(({ role }) => role === "voter").length === voters &&
          appliedIndex >= configurationIndex,
      );
    };
    await eventually(isFormed, waitMs, "all nodes know all members");
    return cluster.nodes as { [At in keyof Plans]: TestNode };
  }

  /** Starts a node again that has ended, with another plan. */
  async start(node: TestNode, plan: NodePlan): Promise<void> {
    node.launchOptions = this.#options(plan);
    await node.start();
  }

  #options({ hasBug, elections = noElections, lease = longLease, environment = {} }: NodePlan): LaunchOptions {
    return { flags: [...elections, ...lease], environment, ...(hasBug && { program: this.#program }) };
  }

  /** Runs a command of the program with the bug, which must succeed, and returns its JSON. */
  async commandWithBug(args: readonly string[]): Promise<Json> {
    return succeeded(await blixard([...args, "--json"], { program: this.#program, directory: this.directory })).json;
  }

  /** Returns the processes of the VM on this machine, whatever any daemon says. */
  guests(uuid: string): readonly OwnProcess[] {
    return guestsIn(this.directory, uuid);
  }

  /** Waits until each of these nodes has a process of the VM, at the same time. */
  async runsOn(uuid: string, ...nodes: readonly TestNode[]): Promise<void> {
    const runsOnAll = (): boolean => {
      const guests = this.guests(uuid);
      return nodes.every(({ dataDir }) => guests.some(({ directory }) => directory.startsWith(`${dataDir}/`)));
    };
    await eventually(runsOnAll, waitMs, `the VM has a process on ${nodes.map(({ name }) => name).join(" and ")}`);
  }

  /** Ends all daemons, and returns the directories of their traces. */
  async end(): Promise<readonly string[]> {
    for (const node of this.#cluster.live) node.resume();
    const leaders: TestNode[] = [];
    for (const node of this.#cluster.live) {
      if ((await node.groupStatus()).role === "leader") leaders.push(node);
      else await node.stop();
    }
    // A leader that is asked to stop would wait two election timeouts for a successor.
    for (const leader of leaders) await leader.kill9();
    return this.#cluster.nodes.map(({ traces }) => traces);
  }
}
