/** Many real daemons with default settings on one machine, for `fleet.test.ts` and `npm run bench -- fleet`. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import type { Cluster } from "./cluster.ts";
import { newId } from "./every-call.ts";
import { endProcessesIn } from "./own-processes.ts";
import type { Json } from "./program.ts";
import type { LaunchOptions, TestNode } from "./test-node.ts";

export const roles = ["leader", "voter", "learner"] as const;
export type Role = (typeof roles)[number];

/** One machine boots all guests, so they begin in portions. */
const bootedAtOnce = 10;
const patienceMs = 300_000;

export class Fleet {
  readonly cluster: Cluster;
  /** How long each join took. */
  readonly joinsMs: number[] = [];
  #vms = 0;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  /** Starts daemons one by one, and makes them workers with room for `vmsEach` VMs. */
  async form(daemons: number, vmsEach: number, launchOptions: LaunchOptions = {}): Promise<void> {
    const start = async (number: number): Promise<TestNode> => {
      const node = await this.cluster.make(`n${number}`);
      node.launchOptions = launchOptions;
      return node.start();
    };
    for (let number = 1; number <= daemons; number++) {
      const node = await start(number);
      const beganMs = performance.now();
      await (number === 1 ? node.json(["cluster", "init"]) : this.cluster.join(node));
      if (number > 1) this.joinsMs.push(performance.now() - beganMs);
      await node.json(["worker", "register", "--cpus", String(vmsEach), "--memory", String(64 * vmsEach)]);
    }
  }

  async byRole(): Promise<Record<Role, readonly TestNode[]>> {
    const leader = await this.cluster.leader();
    const { members } = await leader.groupStatus();
    const having = (wanted: Role): readonly TestNode[] =>
      this.cluster.live.filter(({ id }) => id !== leader.id && members.find((one) => one.id === id)?.role === wanted);
    return { leader: [leader], voter: having("voter"), learner: having("learner") };
  }

  /** Starts VMs of the process driver without disks, which any worker can take over. */
  async startVms(count: number): Promise<void> {
    while (this.#vms < count) {
      const wanted = { name: `vm-${++this.#vms}`, driver: "process", cpus: 1, memoryMib: 64, start: true };
      await this.cluster.any.ask(({ vm }) => vm.create({ ...newId(), ...wanted }));
      if (this.#vms % bootedAtOnce === 0 || this.#vms === count) await this.allRun(200);
    }
  }

  /** Kills a quarter of the daemons with their guests: the leader, and then learners. */
  async loseRack(): Promise<void> {
    const { leader, learner } = await this.byRole();
    const rack = [...leader, ...learner].slice(0, Math.floor(this.cluster.live.length / 4));
    await Promise.all(rack.map((node) => node.kill9()));
    await Promise.all(rack.map(({ dataDir }) => endProcessesIn(dataDir)));
  }

  /** Waits until every VM runs on a living worker. Each look lists all VMs, so it is not repeated at once. */
  async allRun(pauseMs = 1_000): Promise<void> {
    const endMs = performance.now() + patienceMs;
    for (let down = await this.down(); down.length > 0; down = await this.down()) {
      if (performance.now() > endMs) throw new Error(`${down.length} VMs do not run: ${down.slice(0, 10).join("; ")}`);
      await delay(pauseMs);
    }
  }

  /** Describes the VMs that do not run on a living worker. */
  async down(): Promise<readonly string[]> {
    const living = new Set(this.cluster.live.map(({ id }) => id));
    // A daemon on an overloaded machine answers late, and the run should show whether the cluster recovers.
    const { vms } = await this.cluster.any.json(["vm", "list", "--timeout", "120s"]);
    if (vms.length !== this.#vms) throw new Error(`${vms.length} of ${this.#vms} VMs are listed`);
    return vms
      .filter(({ observed, ownerId }: Json) => observed !== "running" || !living.has(ownerId))
      .map(({ name, observed, failure }: Json) => `${name} is ${observed} ${failure ?? ""}`);
  }

  /** Returns the names of the living workers that have lost a lease. */
  lostLeases(): readonly string[] {
    return this.cluster.live.filter((node) => traceOf(node).includes('"event":"LoseLease"')).map(({ name }) => name);
  }
}

/** Returns all lines of a running node. */
export function traceOf({ traces }: TestNode): string {
  const names = readdirSync(traces).flatMap((name) => /^trace-.*\.jsonl/.exec(name) ?? []);
  return [...new Set(names)]
    .sort()
    .map((name) => contentOf(join(traces, name)))
    .join("");
}

/** The daemon may compress a closed file at any moment. */
function contentOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return gunzipSync(readFileSync(`${path}.gz`)).toString();
  }
}
