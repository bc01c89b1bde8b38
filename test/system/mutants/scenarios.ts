/** What an operator does with one VM while a mutant is on. No step needs to kill its guest, unless it allows that. */

import { setTimeout as delay } from "node:timers/promises";
import { imageName, poolName } from "../../chaos/damage-site.ts";
import { eventually } from "../support/eventually.ts";
import type { Json } from "../support/program.ts";
import type { TestNode } from "../support/test-node.ts";
import type { GuestJudge } from "./guest-judge.ts";
import type { SealedSite } from "./sealed-site.ts";

export class Stage {
  /** The errors of commands that have failed. The scenario goes on, so that the judge sees what the guest does. */
  readonly refusals: string[] = [];
  readonly site: SealedSite;
  readonly judge: GuestJudge;
  /** The only voter. */
  readonly n1: TestNode;

  constructor(site: SealedSite, judge: GuestJudge) {
    this.site = site;
    this.judge = judge;
    this.n1 = site.cluster.node("n1");
  }

  get n2(): TestNode {
    return this.site.cluster.node("n2");
  }

  async give(line: string): Promise<void> {
    const words = [...line.split(" "), "--timeout", `${Math.ceil(this.judge.patienceMs)}ms`];
    await this.n1.json(words).catch((error: Error) => this.refusals.push(error.message));
  }

  /** Waits until the next step makes sense. This is no verdict about the guest. */
  async statusShows(what: string, holds: (vm: Json) => boolean): Promise<void> {
    const shows = async (): Promise<boolean> => holds(await this.n1.json(["vm", "status", "db", "--timeout", "5s"]));
    await eventually(shows, this.judge.patienceMs + this.site.leases.leaseMs, what);
  }

  async create(node: TestNode, ...flags: readonly string[]): Promise<void> {
    this.judge.allow("boot");
    // Without `--failover`, a VM with one disk is pinned, and has neither a deadline nor a freezer.
    const settings = `--image ${imageName} --memory 16 --disk 2 --offline --boot-deadline 3m --failover lease`;
    await this.give(["vm create db", settings, "--node", node.name, ...flags, "--wait"].join(" "));
    await this.judge.runsOn(node);
  }

  async start(node: TestNode): Promise<void> {
    this.judge.allow("boot");
    await this.give("vm start db --wait");
    await this.judge.runsOn(node);
  }

  async stop(...flags: readonly string[]): Promise<void> {
    this.judge.allow("end");
    await this.give(["vm stop db --wait", ...flags].join(" "));
    await this.judge.hasProcesses(0);
  }

  async pause(): Promise<void> {
    await this.give("vm pause db --wait");
    await this.judge.rests();
  }

  async resume(node: TestNode): Promise<void> {
    await this.judge.rests();
    this.judge.allow("resume");
    await this.give("vm resume db --wait");
    await this.judge.runsOn(node);
  }

  async migrate(to: TestNode, how: "live" | "cold"): Promise<void> {
    if (how === "cold") this.judge.allow("end", "boot");
    await this.give(`vm migrate db --to ${to.name} --wait${how === "live" ? " --live" : ""}`);
    await this.judge.runsOn(to);
    await this.judge.hasProcesses(1);
  }

  async restartDaemon(node: TestNode): Promise<void> {
    await this.site.killDaemon(node);
    await this.site.turnAllOn();
    await this.statusShows("the daemon has adopted the guest", ({ pid }) => pid !== null);
  }

  /** Stops the leader until the guest on n2 is frozen. */
  async outage(): Promise<void> {
    await this.mayBeFrozen();
    this.site.signalDaemon(this.n1, "SIGSTOP");
    await this.judge.freezes().finally(() => this.wake(this.n1));
    await this.mayBeFrozen();
  }

  wake(node: TestNode): void {
    this.site.signalDaemon(node, "SIGCONT");
    // `nsenter` has stopped itself with the daemon.
    node.resume();
  }

  mayBeFrozen(): Promise<void> {
    return this.statusShows("the guest may be frozen", ({ onLeaseLoss }) => onLeaseLoss === "freeze");
  }

  replicaIsInSync(): Promise<void> {
    return this.statusShows("the replica is in sync", ({ secondCopy }) => secondCopy?.state === "in-sync");
  }
}

export interface Scenario {
  readonly workers: 1 | 2;
  readonly leases: "short" | "long";
  /** Runs before the mutant is on. */
  readonly prepare?: (stage: Stage) => Promise<void>;
  readonly play: (stage: Stage) => Promise<void>;
}

export const scenarios: Readonly<Record<string, Scenario>> = {
  pauses: {
    workers: 1,
    leases: "long",
    async play(stage) {
      const { n1 } = stage;
      await stage.create(n1);
      await stage.pause();
      await stage.restartDaemon(n1);
      await stage.resume(n1);
      await stage.stop("--force");
      await stage.start(n1);
    },
  },
  snapshots: {
    workers: 1,
    leases: "long",
    prepare: (stage) => stage.create(stage.n1),
    async play(stage) {
      const { n1, judge } = stage;
      await stage.stop();
      await stage.give("snapshot create db first");
      const first = judge.disks();
      await stage.start(n1);
      await stage.give("snapshot create db second");
      await stage.give("snapshot delete db second --yes");
      await judge.runsOn(n1);
      await stage.stop();
      judge.goesBackTo(first);
      await stage.give("snapshot restore db first --yes");
      await stage.give("snapshot delete db first --yes");
      await stage.give(`vm set db --storage ${poolName}`);
      await stage.start(n1);
    },
  },
  migrations: {
    workers: 2,
    leases: "long",
    prepare: (stage) => stage.create(stage.n1),
    async play(stage) {
      await stage.migrate(stage.n2, "live");
      await stage.migrate(stage.n1, "cold");
    },
  },
  outages: {
    workers: 2,
    leases: "short",
    prepare: (stage) => stage.create(stage.n2),
    async play(stage) {
      const { n2, judge } = stage;
      await stage.outage();
      await judge.runsOn(n2);
      await stage.pause();
      await stage.outage();
      await stage.resume(n2);
    },
  },
  failovers: {
    workers: 2,
    leases: "short",
    async play(stage) {
      const { n1, n2, site, judge } = stage;
      await stage.create(n2, "--replicas 2");
      await stage.replicaIsInSync();
      await stage.mayBeFrozen();
      judge.allow("end", "boot");
      site.signalDaemon(n2, "SIGSTOP");
      await delay(site.leases.failoverMs);
      await judge.runsOn(n1).finally(() => stage.wake(n2));
      await judge.hasProcesses(1);
      await stage.replicaIsInSync();
      await stage.migrate(n2, "cold");
    },
  },
};
