/**
 * One round with a random operator on a new cluster. Commands, faults and changes of the members run at the same time.
 * Then the cluster is left alone: it must settle, stop writing, and leave traces that the specification accepts.
 */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { findCommand } from "../../src/cli/program/program.ts";
import { Chance } from "../../src/sim/world/chance.ts";
import type { GroupStatus } from "../../src/transport/messages.generated.ts";
import { bootDisk } from "../system/support/boot-disk.ts";
import { Cluster } from "../system/support/cluster.ts";
import { localOutcome } from "../system/support/command-here.ts";
import { type Outcome, succeeded } from "../system/support/program.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { pass } from "./chaos-node.ts";
import { codeOf, commandProblem, digestProblem, loggedErrors, vmProblem } from "./operator-checks.ts";
import { type Scene, drawCommand } from "./operator-commands.ts";
import { OperatorFleet, workerSizes } from "./operator-fleet.ts";
import { runningGuests } from "./running-guests.ts";

export interface RoundOptions extends Pick<Scene, "hasQemu" | "hasNetworks"> {
  readonly seed: number;
  readonly commands: number;
  readonly directory: string;
  readonly log: (line: string) => void;
}

export interface RoundReport {
  readonly seed: number;
  /** How often each command has succeeded, and how often it was given. */
  readonly commands: Readonly<Record<string, { readonly done: number; readonly given: number }>>;
  readonly faults: number;
  readonly traces: string;
  readonly problems: readonly string[];
}

const commandEveryMs = 1_500;
const commandsAtOnce = 4;
export const failoverMs = 14_000;
/** Slow heartbeats save processor time. The leases are short enough for failovers, and hold on a busy machine. */
export const daemonFlags = [
  "--heartbeat",
  "400ms",
  "--election-timeout",
  "2s",
  "--worker-lease",
  "10s",
  "--kill-budget",
  "3s",
  "--failover-after",
  `${failoverMs}ms`,
];
const settleWithinMs = 150_000;
/** A duty with growing pauses is soon silent for this long. */
const quietMs = 8_000;

export class OperatorRound {
  readonly #options: RoundOptions;
  readonly #cluster: Cluster;
  readonly #files: string;
  readonly #problems: string[] = [];
  readonly #commands: Record<string, { done: number; given: number }> = {};
  readonly #done: (readonly string[])[] = [];
  #vms: Scene["vms"] = [];
  #faults = 0;
  #traces = "not checked";
  readonly #commandsEnded = new AbortController();

  constructor(options: RoundOptions) {
    this.#options = options;
    this.#cluster = new Cluster(options.directory);
    this.#files = join(options.directory, "files");
  }

  async run(): Promise<RoundReport> {
    await this.#reporting(this.#play());
    const { seed } = this.#options;
    return { seed, commands: this.#commands, faults: this.#faults, traces: this.#traces, problems: this.#problems };
  }

  async #play(): Promise<void> {
    const { seed, directory, log } = this.#options;
    await this.#form();
    const fleet: OperatorFleet = new OperatorFleet(this.#cluster, directory, failoverMs, {
      log,
      report: (problem) => this.#report(problem),
      give: (words, through) => this.#give(words, through),
    });
    const chance = new Chance(seed);
    await Promise.all([
      this.#reporting(this.#giveCommands(fleet, chance)).finally(() => this.#commandsEnded.abort()),
      this.#repeat(chance.stream("faults"), 15_000, async (stream) => {
        await fleet.causeFault(stream);
        this.#faults += 1;
      }),
      this.#repeat(chance.stream("members"), 45_000, (stream) => fleet.changeMembers(stream)),
    ]);
    log("the cluster is left alone");
    await this.#reporting(this.#settle(fleet));
    fleet.release();
    await this.#reporting(this.#verify());
    for (const { name } of this.#cluster.nodes)
      for (const line of loggedErrors(readFileSync(join(directory, `${name}.log`), "utf8")).slice(0, 3))
        this.#report(`${name} has logged ${line.slice(0, 1_500)}`);
  }

  async #form(): Promise<void> {
    for (const folder of ["manual", "scheduled"]) mkdirSync(join(this.#files, folder), { recursive: true });
    // The guest is a boot sector, which takes almost no processor time.
    const image = join(this.#files, "tiny.raw");
    writeFileSync(image, bootDisk("\r\nlogin: "));
    // Linux shares the processor between sessions. In a single one, the daemons would starve on a busy machine.
    await this.#cluster.form(3, { flags: daemonFlags, under: ["setsid"] });
    await this.#cluster.work(...workerSizes);
    // Without these, many commands would not find their subject.
    for (const words of [
      ["image", "import", image, "--name", "tiny", "--memory", "64"],
      ["project", "create", "shop"],
      ["network", "create", "lan"],
      ["vm", "create", "db", "--driver", "process", "--disk", "2", "--no-start"],
      ["vm", "backup", "db", join(this.#files, "one.vmbackup")],
      ["vm", "export", "db", join(this.#files, "one.vm")],
      [
        "backup",
        "schedule",
        "nightly",
        "--vms",
        "all",
        "--at",
        "02:00",
        "--to",
        join(this.#files, "scheduled"),
        "--local",
      ],
    ])
      succeeded(await this.#cluster.any.cli(words));
  }

  #report(problem: string): void {
    this.#problems.push(problem);
    this.#options.log(`PROBLEM: ${problem}`);
  }

  #reporting(work: Promise<unknown>): Promise<unknown> {
    return work.catch((error: unknown) => this.#report(error instanceof Error ? error.message : String(error)));
  }

  /** Repeats `act` with random pauses of this mean, as long as commands are given. */
  async #repeat(chance: Chance, meanMs: number, act: (chance: Chance) => Promise<void>): Promise<void> {
    const { signal } = this.#commandsEnded;
    for (let count = 0; ; count += 1) {
      await delay(chance.between(0.3, 1.7) * meanMs, null, { signal }).catch(() => null);
      if (signal.aborted) return;
      await this.#reporting(act(chance.stream(`number ${count}`)));
    }
  }

  async #giveCommands(fleet: OperatorFleet, seeded: Chance): Promise<void> {
    const underWay = new Set<Promise<unknown>>();
    for (let count = 0; count < this.#options.commands; count += 1) {
      const chance = seeded.stream(`command ${count}`);
      // Every fifth command or so comes right after the one before it.
      await pass(chance.happens(0.2) ? 0 : commandEveryMs);
      while (underWay.size >= commandsAtOnce) await Promise.race(underWay);
      for (let waitedMs = 0; fleet.reachable.length === 0; waitedMs += commandEveryMs) {
        if (waitedMs > settleWithinMs) throw new Error("no daemon runs");
        await pass(commandEveryMs);
      }
      const given = this.#reporting(this.#giveRandom(fleet, chance)).finally(() => underWay.delete(given));
      underWay.add(given);
    }
    await Promise.all(underWay);
  }

  async #giveRandom(fleet: OperatorFleet, chance: Chance): Promise<void> {
    const through = chance.pick(fleet.reachable);
    const format = chance.happens(0.5) ? ["--json"] : [];
    const wasAvailable = fleet.observe(through);
    await fleet.refresh();
    const listed = await through.ask((client) => client.vm.list({})).catch(() => null);
    this.#vms = listed?.vms ?? this.#vms;
    const members = fleet.members.map(({ name }) => name);
    const scene = { ...this.#options, vms: this.#vms, members, done: this.#done, files: this.#files };
    const { words, isRead, file } = drawCommand(chance, scene);
    if (file !== undefined) {
      writeFileSync(file.path, file.text);
      this.#options.log(`${file.path}: ${file.text.trim().replaceAll("\n", " ")}`);
    }
    await this.#give(withFlags(words, format), through, () => isRead && wasAvailable());
  }

  async #give(words: readonly string[], through: TestNode, mustSucceed = (): boolean => false): Promise<Outcome> {
    const outcome = await through.cli(withFlags(words, ["--timeout", "30s"]));
    const { status, stderr, stdout, tookMs } = outcome;
    const counts = (this.#commands[findCommand(words).id ?? ""] ??= { done: 0, given: 0 });
    counts.given += 1;
    if (status === 0) {
      counts.done += 1;
      this.#done.push(words);
    }
    const line = `${through.name}$ blixard ${words.join(" ")}`;
    const error = `${codeOf(outcome) ?? status} ${/^error: (.*)/m.exec(stderr)?.[1] ?? ""}`;
    this.#options.log(`${line}  [${Math.round(tookMs)} ms] ${status === 0 ? "ok" : error}`);
    const problem = commandProblem(words, outcome, mustSucceed());
    if (problem !== null) this.#report(`${line} ${problem}\n${stderr}${stdout.slice(0, 1_500)}`);
    return outcome;
  }

  /** Waits for a time in which no log grows, and at whose end the VMs and the members have nothing left to do. */
  async #settle(fleet: OperatorFleet): Promise<void> {
    const start = performance.now();
    for (;;) {
      const problems = await this.#unsettled(fleet).catch((error: unknown) => [String(error)]);
      if (problems.length === 0) return;
      if (performance.now() - start > settleWithinMs) return problems.forEach((problem) => this.#report(problem));
      await pass(commandEveryMs);
    }
  }

  async #unsettled(fleet: OperatorFleet): Promise<readonly string[]> {
    await fleet.refresh();
    const groups = async (): Promise<readonly GroupStatus[]> => {
      const answers = await Promise.all(fleet.members.map((node) => node.ask(({ cluster }) => cluster.nodeStatus({}))));
      return answers.flatMap((answer) => answer.groups);
    };
    const ends = (all: readonly GroupStatus[]): string =>
      [...new Set(all.map(({ group, lastLogIndex }) => `${group} ${lastLogIndex}`))].join(", ");
    const before = await groups();
    await pass(quietMs);
    const node = fleet.members[0] ?? this.#cluster.any;
    const { vms } = await node.ask((client) => client.vm.list({ read: { consistent: true } }));
    const problems: (string | null)[] = [];
    for (const { name, uuid } of vms)
      problems.push(vmProblem(await this.#cluster.vm(name, node), runningGuests(this.#options.directory, uuid).length));
    const after = await groups();
    if (ends(before) !== ends(after)) problems.push(`the log still grows: from ${ends(before)} to ${ends(after)}`);
    return [...problems, digestProblem(after)].filter((problem) => problem !== null);
  }

  async #verify(): Promise<void> {
    await Promise.all(this.#cluster.live.map((node) => node.stop()));
    // In this process, the code of the check is compiled once for all rounds.
    const traces = this.#cluster.nodes.map((node) => node.traces);
    const { stdout } = succeeded(await localOutcome(["verify", "--jobs", "1", ...traces]));
    this.#traces = stdout.split("\n")[0] ?? "";
  }
}

/** Adds flags before the words of a program, which follow `--`. */
function withFlags(words: readonly string[], flags: readonly string[]): readonly string[] {
  const end = words.includes("--") ? words.indexOf("--") : words.length;
  return [...words.slice(0, end), ...flags, ...words.slice(end)];
}
