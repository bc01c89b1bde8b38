/** The cluster of a demo: three daemons, each in its own process. */

import { renameSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { UserError } from "../../base/errors.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { type DemoProcesses, isAlive, kill, killAllIn } from "./processes.ts";
import { userErrorOf } from "../../client/session/user-error.ts";

/** A restarted daemon needs the same port again, so the ports are below the range from which Linux assigns ports. */
const firstPort = 20_000;
const portCount = 12_000;
const startAttempts = 5;
const lookPauseMs = 25;
/** Long enough for a machine that is busy with other work. */
const waitMs = 120_000;
/** Shorter than the defaults, so that a failover takes 11 s instead of 30. */
const shortLeases = ["--worker-lease", "9s", "--kill-budget", "1s", "--failover-after", "11s"];

export interface DemoNode {
  readonly name: string;
  readonly dataDir: string;
  address: string;
  pid: number;
  traces: string;
}

interface GroupStatus {
  readonly group: { readonly leaderAddress?: string; readonly appliedIndex: number; readonly digest: string } | null;
}

export class DemoCluster {
  readonly nodes: readonly DemoNode[];
  readonly #processes: DemoProcesses;
  readonly #isChecked: boolean;

  /** `isChecked`: the last node checks the traces from its start on. */
  constructor(processes: DemoProcesses, isChecked: boolean) {
    this.#isChecked = isChecked;
    this.#processes = processes;
    this.nodes = ["n1", "n2", "n3"].map((name) => ({
      name,
      dataDir: join(processes.directory, name),
      address: "",
      pid: 0,
      traces: join(processes.directory, name, "traces"),
    }));
  }

  /** Runs a command against the daemon of `node`. */
  ask<Result>(node: DemoNode, ...args: readonly string[]): Promise<Result> {
    return this.#processes.run<Result>(args, ["--addr", node.address]);
  }

  /**
   * Starts a daemon for the first time. If another program takes the port before the daemon does, another port is
   * tried.
   */
  async startNew(node: DemoNode): Promise<void> {
    for (let attempt = 1; ; attempt += 1) {
      node.address = `127.0.0.1:${await freePort()}`;
      try {
        return await this.start(node);
      } catch (error) {
        if (userErrorOf(error)?.code !== "PORT_IN_USE" || attempt === startAttempts) throw error;
      }
    }
  }

  async start(node: DemoNode): Promise<void> {
    const args = ["node", "start", "--id", node.name, "--listen", node.address, "--data-dir", node.dataDir, "--daemon"];
    const check = this.#isChecked && node === this.nodes.at(-1) ? ["--verify"] : [];
    const { pid } = await this.#processes.run<{ pid: number }>([...args, ...shortLeases, ...check]);
    node.pid = pid;
  }

  async kill({ name, pid }: DemoNode): Promise<void> {
    kill(pid);
    await eventually(`${name} to end`, async () => !isAlive(pid) || null);
  }

  /** Ends the daemon, its VMs and their watchdogs. */
  async powerOff(node: DemoNode): Promise<void> {
    await this.kill(node);
    killAllIn(node.dataDir);
  }

  /** Also deletes its data. Only its traces are saved, for the check. */
  async loseMachine(node: DemoNode): Promise<void> {
    await this.powerOff(node);
    const saved = `${node.dataDir}-traces`;
    renameSync(node.traces, saved);
    node.traces = saved;
    rmSync(node.dataDir, { recursive: true });
  }

  /** Returns the leader that one of `among` knows and that a majority follows. */
  leader(among: readonly DemoNode[]): Promise<DemoNode> {
    return eventually("a leader that a majority follows", async () => {
      for (const node of among) {
        const status = await this.ask<GroupStatus>(node, "cluster", "status", "--consistent", "--timeout", "2s").catch(
          fallBack(null, "UserError"),
        );
        const leader = among.find(({ address }) => address === status?.group?.leaderAddress);
        if (leader !== undefined) return leader;
      }
      return null;
    });
  }

  /** Waits until two nodes have applied the same entries. Their states must then be equal. */
  equalState(one: DemoNode, other: DemoNode): Promise<string> {
    return eventually(`${one.name} to apply what ${other.name} has applied`, async () => {
      const { group: first } = await this.ask<GroupStatus>(one, "cluster", "status");
      const { group: second } = await this.ask<GroupStatus>(other, "cluster", "status");
      if (first === null || second === null || first.appliedIndex === 0 || first.appliedIndex !== second.appliedIndex)
        return null;
      assertResult(
        first.digest === second.digest,
        `the states of ${one.name} and ${other.name} differ at index ${first.appliedIndex}`,
      );
      return `index ${first.appliedIndex} applied, digest ${first.digest} as on ${other.name}`;
    });
  }
}

/** Throws if a result of the demo is not the expected one. */
export function assertResult(holds: boolean, otherwise: string): asserts holds {
  if (!holds) throw new UserError("FAILED", otherwise);
}

/** Calls `check` until it returns a result. */
export async function eventually<T>(goal: string, check: () => Promise<T | null>): Promise<T> {
  const endMs = performance.now() + waitMs;
  for (;;) {
    const found = await check();
    if (found !== null) return found;
    if (performance.now() > endMs) throw new UserError("TIMEOUT", `waited ${waitMs} ms for ${goal}`);
    await new Promise((resolve) => setTimeout(resolve, lookPauseMs));
  }
}

async function freePort(): Promise<number> {
  for (;;) {
    const port = firstPort + Math.floor(Math.random() * portCount);
    if (await isFree(port)) return port;
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
