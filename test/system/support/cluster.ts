/** A cluster of real daemons on loopback. The command line forms it. */

import { strict as assert } from "node:assert";
import { existsSync, mkdirSync, readdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { vmJson } from "../../../src/cli/views/vms/vm-view.ts";
import type { GroupStatus } from "../../../src/transport/messages.generated.ts";
import { assertEqualDigests } from "./equal-digests.ts";
import { atThisPace, eventually } from "./eventually.ts";
import { freeAddress } from "./free-port.ts";
import { type Json, type Outcome, blixard, succeeded } from "./program.ts";
import { type LaunchOptions, TestNode } from "./test-node.ts";

/**
 * Flags for clusters whose tests are not about elections. With fewer heartbeats, an idle daemon takes half of the
 * processor time, and a busy machine does not cause elections.
 */
export const steadyLeader: LaunchOptions = { flags: ["--heartbeat", "200ms", "--election-timeout", "1200ms"] };

/**
 * Flags for daemons whose VMs must continue to run until the daemons are restarted, which may take minutes on a slow
 * machine. By default, the watchdog ends a VM after at most 20 s.
 */
export const patientLeases: LaunchOptions = { flags: ["--worker-lease", "10m", "--failover-after", "12m"] };

/** Both of these, for tests of VMs. */
export const steadyVms: LaunchOptions = {
  flags: [...(steadyLeader.flags ?? []), ...(patientLeases.flags ?? [])],
};

/**
 * Returns flags for leases so short that a failover takes seconds. A busy machine does not renew them in time, so they
 * are longer on a slow one.
 */
export function shortLeases(): {
  readonly flags: readonly string[];
  readonly leaseMs: number;
  readonly failoverMs: number;
} {
  const pace = Math.min(6, atThisPace(1));
  const [leaseMs = 0, budgetMs = 0, failoverMs = 0] = [3_000, 1_500, 5_000].map((ms) => Math.ceil(ms * pace));
  const flags = [
    ...(steadyLeader.flags ?? []),
    "--worker-lease",
    `${leaseMs}ms`,
    "--kill-budget",
    `${budgetMs}ms`,
    "--failover-after",
    `${failoverMs}ms`,
  ];
  return { flags, leaseMs, failoverMs };
}

export class Cluster {
  readonly #directory: string;
  readonly #all: TestNode[] = [];

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** All nodes that were ever made, in this order. */
  get nodes(): readonly TestNode[] {
    return this.#all;
  }

  get live(): readonly TestNode[] {
    return this.#all.filter(({ isUp }) => isUp);
  }

  /** The first running node. */
  get any(): TestNode {
    const [node] = this.live;
    if (node === undefined) throw new Error("no node runs");
    return node;
  }

  node(nameOrId: string): TestNode {
    const found = this.#all.find(({ name, id }) => name === nameOrId || id === nameOrId);
    if (found === undefined) throw new Error(`there is no node ${nameOrId}`);
    return found;
  }

  /** Makes a node without starting it. */
  async make(name: string, dataDir?: string, address?: string): Promise<TestNode> {
    const node = new TestNode(name, address ?? (await freeAddress()), this.#directory, dataDir);
    this.#all.push(node);
    return node;
  }

  /** Starts `size` daemons n1, n2 … and forms a cluster. */
  async form(size: number, launchOptions: LaunchOptions = {}): Promise<this> {
    const made = await Promise.all(Array.from({ length: size }, (_, at) => this.make(`n${at + 1}`)));
    for (const node of made) node.launchOptions = launchOptions;
    await Promise.all(made.map((node) => node.start()));
    const [first, ...others] = made;
    if (first === undefined) throw new Error("a cluster has at least one node");
    await first.json(["cluster", "init"]);
    for (const node of others) await this.join(node, first);
    await first.json(["cluster", "wait", "--formed", String(size), "--leader"]);
    return this;
  }

  /** Makes a started node join through `seed`. */
  async join(node: TestNode, seed = this.any): Promise<void> {
    const { token } = await seed.json(["cluster", "token", node.name]);
    await node.json(["cluster", "join", seed.address, "--token", token]);
  }

  /** Starts the nodes that a test has killed, resumes those that it has paused, and waits for a leader. */
  async revive(): Promise<void> {
    for (const node of this.live) node.resume();
    await Promise.all(this.#all.filter(({ isUp }) => !isUp).map((node) => node.start()));
    await this.leader();
  }

  /** Undoes what a test may have left: afterwards all nodes run, all workers are healthy, and there is no VM. */
  async reset(): Promise<void> {
    await this.revive();
    const { vms } = await this.any.json(["vm", "list", "--consistent"]);
    await Promise.all(vms.map(({ name }: Json) => this.any.json(["vm", "delete", name, "--wait"])));
    await this.workersAreHealthy();
  }

  /** Waits until every worker has a lease, and every node knows that. */
  async workersAreHealthy(): Promise<void> {
    const areHealthy = async (): Promise<boolean> => {
      const { workers } = await this.any.json(["worker", "list", "--consistent"]);
      return workers.every(({ health }: Json) => health === "healthy");
    };
    await eventually(areHealthy, 90_000, "all workers are healthy");
    await this.converged();
  }

  /** Registers every running node as a worker. */
  async work(...sizes: readonly string[]): Promise<void> {
    await Promise.all(this.live.map((node) => node.json(["worker", "register", ...sizes])));
  }

  /** For tests of guests that are killed at the end of their lease. A new cluster freezes them. */
  async killOnLeaseLoss(): Promise<void> {
    await this.any.json(["cluster", "failover", "--on-lease-loss", "kill"]);
  }

  /** Returns the leader when all nodes of `among` agree on it. */
  leader(deadlineMs = 90_000, among = this.live): Promise<TestNode> {
    return eventually(
      async () => {
        const groups = await Promise.all(among.map((node) => node.groupStatus()));
        const [{ leaderId, term } = { leaderId: "", term: 0 }] = groups;
        const agreed = leaderId !== "" && groups.every((group) => group.leaderId === leaderId && group.term === term);
        return agreed && among.find(({ id }) => id === leaderId);
      },
      deadlineMs,
      `${among.map(({ name }) => name).join(", ")} agree on a leader`,
    );
  }

  async followers(): Promise<readonly TestNode[]> {
    const leader = await this.leader();
    return this.live.filter((node) => node !== leader);
  }

  /**
   * Waits until all running nodes have the same digest, configuration and commit index at the same applied index (row
   * P1). Fails at once if two of them have different digests at the same applied index.
   */
  converged(deadlineMs = 90_000, among = this.live): Promise<GroupStatus> {
    return eventually(
      async () => {
        const groups = await Promise.all(among.map((node) => node.groupStatus()));
        assertEqualDigests(groups);
        const seen = groups.map(comparableText);
        const [one] = seen;
        if (seen.some((other) => other !== one)) throw new Error(seen.join("\n"));
        return groups[0];
      },
      deadlineMs,
      "all nodes have applied the same",
    );
  }

  /**
   * Returns the output of `vm status --consistent --json`. It makes a direct request instead of starting a process,
   * because tests call it repeatedly.
   */
  async vm(name: string, node = this.any): Promise<Json> {
    if (node.launchOptions.isolated === true) return node.json(["vm", "status", name, "--consistent"]);
    const { vm } = await node.ask((client) => client.vm.get({ name, read: { consistent: true } }));
    return vm === null ? null : vmJson(vm);
  }

  /**
   * Like `vm`, but waits until the status has a process id. That of a running VM has none until a restarted daemon has
   * adopted the VM, and whenever its worker does not answer `node` within 3 s.
   */
  vmWithPid(name: string, node = this.any): Promise<Json> {
    const status = async (): Promise<Json> => {
      const vm = await this.vm(name, node);
      return vm.pid !== null && vm;
    };
    return eventually(status, 90_000, `the status of ${name} has a process id`);
  }

  /** Stops the running nodes and verifies the traces of all nodes against the specification (row T4). */
  async verifyTraces(expected: "confirmed" | "unconfirmed" = "confirmed"): Promise<Outcome> {
    await Promise.all(this.live.map((node) => node.stop()));
    const outcome = await blixard(["verify", ...this.#all.map(({ traces }) => traces)], {
      directory: this.#directory,
      deadlineMs: 400_000,
    });
    if (expected === "confirmed") succeeded(outcome);
    else assert.equal(outcome.status, 8, outcome.stdout);
    assert.match(outcome.stdout, /^Accepted: /);
    return outcome;
  }

  /** Stops the running nodes and moves their traces to `directory`. */
  async leaveTraces(directory: string): Promise<void> {
    await Promise.all(this.live.map((node) => node.stop()));
    const run = join(directory, this.#directory.replaceAll("/", "_"));
    mkdirSync(run, { recursive: true });
    for (const [at, { name, traces, dataDir }] of this.#all.entries()) {
      if (existsSync(traces)) renameSync(traces, join(run, `${at}-${name}`));
      // `join --keep-disks` has moved the traces of the former member aside.
      const former = join(dataDir, "former");
      for (const id of existsSync(former) ? readdirSync(former) : [])
        if (existsSync(join(former, id, "traces")))
          renameSync(join(former, id, "traces"), join(run, `${at}-${name}-${id}`));
    }
    writeFileSync(join(run, "verdict.json"), '{ "verdict": "accepted", "about": "a run of the end-to-end tests" }\n');
  }
}

function comparableText({ appliedIndex, commitIndex, digest, configurationIndex, members }: GroupStatus): string {
  const roles = members.map(({ id, name, address, role }) => `${id} ${name} ${address} ${role}`).sort();
  return JSON.stringify({ appliedIndex, commitIndex, digest, configurationIndex, roles });
}
