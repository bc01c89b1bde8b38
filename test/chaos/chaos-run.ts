/** One run: a cluster under faults and load, then a phase without faults in which it must recover, then the checks. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { checkLinearizability } from "../../src/checker/verify/history/linearizability.ts";
import { linearizabilityText } from "../../src/checker/verify/history/linear-report.ts";
import { writeHistory } from "../histories/history-lines.ts";
import { eventually } from "../system/support/eventually.ts";
import { guestsIn } from "../system/support/evidence.ts";
import { blixard } from "../system/support/program.ts";
import { type ChaosNode, pass } from "./chaos-node.ts";
import { Fleet, reasonOf } from "./fleet.ts";
import type { Hosts } from "./hosts.ts";
import { Links } from "./links.ts";
import { LiveCheck } from "./live-check.ts";
import {
  type FaultKind,
  type NetworkFaultKind,
  type NodeFaultKind,
  type PlannedFault,
  drawFaults,
  networkFaults,
  nodeFaults,
} from "./schedule.ts";
import { Workload } from "./workload.ts";
import { isFrozen } from "../system/support/freezer-here.ts";

export interface ChaosOptions {
  readonly directory: string;
  readonly seed: number;
  readonly nodes: number;
  readonly durationMs: number;
  readonly everyMs: number;
  readonly kinds: readonly FaultKind[];
  readonly log: (line: string) => void;
}

export interface ChaosReport {
  readonly seed: number;
  readonly seconds: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly totalFaults: number;
  readonly acknowledged: number;
  readonly unknown: number;
  readonly longestSilenceMs: number;
  readonly silenceEndedAtMs: number;
  readonly wholeAfterMs: number;
  readonly linearizability: string;
  readonly traces: string;
  readonly problems: readonly string[];
}

const clients = 6;
/** So few answers prove little. On a busy machine, further rounds of faults follow until there are more. */
const tooFewAnswers = 500;
const mostRounds = 6;
const vms = ["chaos-a", "chaos-b", "chaos-c"];

export class ChaosRun {
  readonly #options: ChaosOptions;
  readonly #links: Links;
  readonly #fleet: Fleet;
  readonly #workload: Workload;
  readonly #liveCheck: LiveCheck;
  readonly #problems: string[] = [];
  readonly #counts = new Map<string, number>();
  readonly #running = new Set<Promise<void>>();
  #rounds = 0;
  #closing = false;

  constructor(options: ChaosOptions, hosts: Hosts, members: readonly ChaosNode[], spare: readonly ChaosNode[]) {
    this.#options = options;
    this.#links = new Links(hosts);
    this.#fleet = new Fleet(members, spare, options.directory);
    const all = [...members, ...spare];
    this.#workload = new Workload(all.map(({ address }) => address));
    this.#liveCheck = new LiveCheck(
      all.map(({ traces }) => traces),
      options.directory,
    );
  }

  async run(): Promise<ChaosReport> {
    const { seed, durationMs, everyMs, kinds, log, nodes } = this.#options;
    await this.#fleet.form();
    for (const name of vms)
      await this.#fleet.json(["vm", "create", name, "--driver", "process", "--memory", "16", "--wait"]);
    log(
      `${nodes} nodes formed, ${vms.length} VMs run; faults for ${Math.round(durationMs / 1_000)} s with seed ${seed}`,
    );
    this.#workload.start(clients, seed);
    const watch = setInterval(
      () => void this.#checkNodes().catch((error: unknown) => this.#addProblem(String(error))),
      200,
    );
    do await this.#injectFaults(drawFaults(seed + this.#rounds++, durationMs, everyMs, kinds));
    while (this.#workload.acknowledged <= tooFewAnswers && this.#rounds < mostRounds);
    this.#links.repairAll();
    for (const node of this.#fleet.members) await node.recover();
    log("every fault is over; the cluster becomes whole");
    const wholeAfterMs = await this.#fleet.waitUntilConverged();
    await this.#workload.stop();
    await this.#workload.readAll();
    await this.#fleet.waitUntilConverged();
    await this.#checkVmsRecovered();
    clearInterval(watch);
    this.#closing = true;
    await this.#fleet.stop();
    this.#problems.push(...(await this.#liveCheck.end()));
    return this.#report(wholeAfterMs);
  }

  async #injectFaults(faults: readonly PlannedFault[]): Promise<void> {
    const start = performance.now();
    for (const fault of faults) {
      await pass(Math.max(0, fault.atMs - (performance.now() - start)));
      const work = this.#injectFault(fault).catch(
        (error: unknown) => void this.#problems.push(`${fault.kind}: ${String(error)}`),
      );
      this.#running.add(work);
      void work.finally(() => this.#running.delete(work));
    }
    await Promise.all(this.#running);
  }

  async #injectFault(fault: PlannedFault): Promise<void> {
    const running = this.#fleet.running;
    const leader = fault.victim === "leader" ? await this.#fleet.leader() : undefined;
    const able =
      fault.kind === "replace-member" ? running.filter((node) => !this.#fleet.workers.includes(node)) : running;
    const victim = leader !== undefined && able.includes(leader) ? leader : able[Math.floor(fault.lot * able.length)];
    if (victim === undefined || victim.hasFault) return;
    const { kind, forMs } = fault;
    const { log } = this.#options;
    log(`${kind} ${victim.name}${victim === leader ? " (leader)" : ""} for ${Math.round(forMs)} ms`);
    const why = await this.#applyFault(fault, victim);
    if (why === null) this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
    else log(`  ${kind} ${victim.name} was not done: ${why}`);
  }

  /** Injects a fault. Returns null, or the reason why the cluster refused the operation. */
  async #applyFault({ kind, forMs, lot }: PlannedFault, victim: ChaosNode): Promise<string | null> {
    if (isNodeFault(kind)) return victim.injectFault(kind, forMs, lot);
    if (isNetworkFault(kind)) {
      const repair = this.#links.break(
        kind,
        victim.host,
        this.#fleet.members.map(({ host }) => host),
        lot,
      );
      await pass(forMs);
      repair();
      return null;
    }
    return this.#change(kind, victim, forMs, lot);
  }

  async #change(
    kind: "transfer" | "replace-member" | "restart-vm" | "kill-all",
    victim: ChaosNode,
    forMs: number,
    lot: number,
  ): Promise<string | null> {
    switch (kind) {
      case "transfer": {
        const asked = await this.#fleet.ask(["cluster", "transfer", victim.name, "--timeout", "3s"]);
        return asked.status === 0 ? null : reasonOf(asked);
      }
      case "replace-member":
        return this.#fleet.replace(victim);
      case "restart-vm": {
        const name = vms[Math.floor(lot * vms.length)] ?? "";
        const stopped = await this.#fleet.ask(["vm", "stop", name, "--timeout", "5s"]);
        await pass(forMs);
        const started = await this.#fleet.ask(["vm", "start", name, "--timeout", "5s"]);
        const failed = [stopped, started].find(({ status }) => status !== 0);
        return failed === undefined ? null : reasonOf(failed);
      }
      case "kill-all":
        await Promise.all(this.#fleet.running.map((node) => node.injectFault("kill", forMs, lot)));
        return null;
    }
  }

  /** Checks from outside that only nodes with a fault stop, and that no VM runs twice. */
  async #checkNodes(): Promise<void> {
    this.#checkVmsRunOnce();
    for (const node of this.#fleet.members) {
      if (this.#closing || node.isUp || node.hasFault || node.removed || node.id === "") continue;
      if (node.hasEndedRemoved) node.removed = true;
      else if (!(await node.heal())) this.#addProblem(`${node.name} ended by itself:\n${node.log.slice(-600)}`);
    }
  }

  #checkVmsRunOnce(): void {
    const pids = new Map<string, number[]>();
    for (const { pid, commandLine } of guestsIn(this.#options.directory)) {
      if (isFrozen(pid)) continue;
      const uuid = commandLine[commandLine.indexOf("-uuid") + 1] ?? "";
      pids.set(uuid, [...(pids.get(uuid) ?? []), pid]);
    }
    for (const [uuid, two] of pids)
      if (two.length > 1) this.#addProblem(`VM ${uuid} runs ${two.length} times: pids ${two.join(", ")}`);
  }

  #addProblem(problem: string): void {
    if (!this.#problems.includes(problem)) this.#problems.push(problem);
  }

  /**
   * Checks that every VM that should run does so exactly once. If its worker was removed from the cluster, it must not
   * run.
   */
  async #checkVmsRecovered(): Promise<void> {
    for (const name of vms) await this.#fleet.ask(["vm", "start", name, "--timeout", "10s"]);
    const inside = new Set(this.#fleet.members.filter(({ removed }) => !removed).map(({ name }) => name));
    await eventually(
      async () => {
        for (const name of vms) {
          const vm = await this.#fleet.json(["vm", "status", name, "--consistent"]);
          if (inside.has(vm.owner) && vm.observed !== "running") throw new Error(JSON.stringify(vm));
        }
        return true;
      },
      60_000,
      "VMs run again",
    );
  }

  async #report(wholeAfterMs: number): Promise<ChaosReport> {
    const { seed, directory, durationMs } = this.#options;
    if (this.#fleet.divergence !== null) this.#problems.push(this.#fleet.divergence);
    for (const { name } of this.#fleet.members) {
      const log = readFileSync(join(directory, `${name}.log`), "utf8");
      const bug = /.*(this is a bug|Assertion|unhandled).*/i.exec(log);
      if (bug !== null) this.#problems.push(`${name}.log: ${bug[0]}`);
    }
    writeHistory(join(directory, "history.ndjson"), this.#workload.history);
    const linear = checkLinearizability(this.#workload.history);
    if (linear.kind !== "linearizable") this.#problems.push(linearizabilityText(linear));
    const verified = await blixard(["verify", ...this.#fleet.traces], { directory, deadlineMs: 500_000 });
    if (verified.status !== 0) this.#problems.push(`${verified.stdout}${verified.stderr}`);
    return {
      seed,
      seconds: Math.round((this.#rounds * durationMs) / 1_000),
      faults: Object.fromEntries([...this.#counts].sort()),
      totalFaults: [...this.#counts.values()].reduce((sum, count) => sum + count, 0),
      acknowledged: this.#workload.acknowledged,
      unknown: this.#workload.unknown,
      longestSilenceMs: Math.round(this.#workload.longestSilenceMs),
      silenceEndedAtMs: Math.round(this.#workload.silenceEndedAtMs),
      wholeAfterMs: Math.round(wholeAfterMs),
      linearizability: `${linear.kind}: ${linear.operations} operations on ${linear.keys} keys, ${linear.unknown} of unknown outcome`,
      traces: verified.stdout.split("\n")[0] ?? "",
      problems: this.#problems,
    };
  }
}

const isNodeFault = (kind: FaultKind): kind is NodeFaultKind => (nodeFaults as readonly string[]).includes(kind);
const isNetworkFault = (kind: FaultKind): kind is NetworkFaultKind =>
  (networkFaults as readonly string[]).includes(kind);
