/**
 * One cell of the table of bad days (`test/proofs/simulation/bad-days`) with real daemons, a real guest and a second
 * copy. The guest keeps a journal on its disk, so the files show whether a write is lost.
 */

import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { findCommand } from "../../src/cli/program/program.ts";
import { Chance } from "../../src/sim/world/chance.ts";
import { recover, tryOr } from "../../src/base/os/expected-errors.ts";
import { type Cell, cells, titleOf } from "../proofs/simulation/bad-days/bad-cell.ts";
import { type Row, rows } from "../proofs/simulation/bad-days/bad-commands.ts";
import { type Part, parts, type Role, roles } from "../proofs/simulation/bad-days/bad-day.ts";
import { continues, type Journal, journalDisk, journalOn } from "../system/support/boot-disk.ts";
import { Cluster } from "../system/support/cluster.ts";
import { localOutcome } from "../system/support/command-here.ts";
import { eventually } from "../system/support/eventually.ts";
import { freeAddress } from "../system/support/free-port.ts";
import { killIfThere, processesIn } from "../system/support/own-processes.ts";
import { type Json, type Outcome, succeeded } from "../system/support/program.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { pass } from "./chaos-node.ts";
import { canCutLinks, cutLinks, repairLinks, withOwnGroup } from "./loopback-cuts.ts";
import { commandProblem } from "./operator-checks.ts";
import { workerSizes } from "./operator-fleet.ts";
import { daemonFlags, failoverMs, type RoundOptions, type RoundReport } from "./operator-round.ts";

const settleWithinMs = 150_000;

const cut = "is cut off from the leader";

/** A resync of this much data takes long enough to be interrupted. */
const resyncBytes = 32 << 20;

export class BadDayRound {
  readonly #options: RoundOptions;
  readonly #cell: Cell;
  readonly #role: Role;
  readonly #cluster: Cluster;
  readonly #problems: string[] = [];
  readonly #commands: Record<string, { done: number; given: number }> = {};
  readonly #purposes = new Set<Row["purpose"]>();
  /** Nodes that are away, or whose removal was not refused. */
  readonly #absent = new Set<TestNode>();
  #uuid = "";
  /** For `cluster readdress`. */
  #newAddress = "";
  #traces = "not checked";

  constructor(options: RoundOptions) {
    this.#options = options;
    const hasCuts = options.hasNetworks && canCutLinks();
    this.#cell = new Chance(options.seed).pick(cells.filter(({ fault }) => hasCuts || fault !== cut));
    this.#role = roles[this.#cell.role];
    this.#cluster = new Cluster(options.directory);
  }

  async run(): Promise<RoundReport> {
    await this.#play().catch((error: unknown) => this.#report(error instanceof Error ? error.message : String(error)));
    if (this.#cell.fault === cut) repairLinks();
    const { seed } = this.#options;
    return { seed, commands: this.#commands, faults: 1, traces: this.#traces, problems: this.#problems };
  }

  async #play(): Promise<void> {
    const { command, aim, returns } = this.#cell;
    this.#options.log(`BAD DAY: ${titleOf(this.#cell)}`);
    await this.#form();
    await this.#prepare();
    const victim = this.#node(this.#role.victim);
    await this.#strike(victim);
    const newest = await this.#newestJournal();
    const couldFailOver = await this.#hasCopyInSync();
    this.#options.log(`the newest journal that can be reached: ${JSON.stringify(newest)}`);
    const line = command.replace("NODE", this.#node(aim).name);
    const asked = rows[command]!.isAskedAtAim ? this.#node(aim) : undefined;
    let outcome = await this.#give(line, asked);
    await pass(1.3 * failoverMs);
    if (returns) await this.#bringBack(victim);
    else if (outcome !== null && outcome.status !== 0) {
      await this.#follow(outcome.stderr);
      outcome = await this.#give(line, asked);
    }
    if (outcome?.status === 0) await this.#expect("exit status 0 means what it says", () => this.#isDone(line));
    if (!returns) await this.#follow((await this.#vm())?.advice ?? "");
    await this.#check(newest, couldFailOver && victim !== this.#node("owner"));
    await this.#verify();
  }

  /** The learner is the last node. */
  #node(part: Part): TestNode {
    const learner = this.#role.learner ?? "spare";
    return this.#cluster.nodes[[...parts.filter((one) => one !== learner), learner].indexOf(part)]!;
  }

  get #living(): readonly TestNode[] {
    return this.#cluster.live.filter((node) => !this.#absent.has(node));
  }

  async #start(name: string, dataDir?: string, address?: string): Promise<TestNode> {
    const node = await this.#cluster.make(name, dataDir, address);
    node.launchOptions = {
      flags: [...daemonFlags, "--maintenance-run"],
      under: ["setsid", ...(this.#cell.fault === cut ? withOwnGroup(node) : [])],
    };
    return node.start();
  }

  /** Three voters and a learner. */
  async #form(): Promise<void> {
    const first = await this.#start("n1");
    await first.json(["cluster", "init"]);
    for (const name of ["n2", "n3"]) await this.#cluster.join(await this.#start(name));
    await first.json(["cluster", "wait", "--formed", "3", "--leader"]);
    await first.json(["cluster", "voters", "3", "--timeout", "2m"]);
    await this.#cluster.join(await this.#start("n4"));
  }

  async #prepare(): Promise<void> {
    const must = (line: string): Promise<Json> => this.#cluster.any.json([...line.split(" "), "--timeout", "2m"]);
    const [leader, owner, holder, spare] = parts.map((part) => this.#node(part)) as [
      TestNode,
      TestNode,
      TestNode,
      TestNode,
    ];
    for (const node of [owner, spare]) await node.json(["worker", "register", ...workerSizes]);
    const image = join(this.#options.directory, "counting.raw");
    const padding = randomBytes(this.#role.copy === "being filled" ? resyncBytes : 0);
    writeFileSync(image, Buffer.concat([journalDisk(), padding]));
    await must(`image import ${image} --name counting --memory 64`);
    const disk = 2 + (padding.length >> 20);
    // The guest ignores the power button, and its default time to stop is longer than `settleWithinMs`.
    const settings = `--disk ${disk} --failover lease --offline --stop-timeout 5s`;
    await must(`vm create db --image counting ${settings} --node ${spare.name} --wait`);
    await must(`vm migrate db --to ${owner.name} --wait`);
    await must(`worker drain ${spare.name} --monitor`);
    await holder.json(["worker", "register", ...workerSizes]);
    await must("vm set db --replicas 2");
    await must(`worker undrain ${spare.name}`);
    await leader.json(["worker", "register", ...workerSizes]);
    await must(`cluster transfer ${leader.name}`);
    await eventually(() => this.#hasCopyInSync(), settleWithinMs, "the copy is in sync");
    if (this.#role.isStopped) await must("vm kill db --wait");
    this.#uuid = (await this.#vm()).uuid;
    this.#newAddress = await freeAddress();
  }

  async #strike(victim: TestNode): Promise<void> {
    const { fault } = this.#cell;
    const holder = this.#node("holder");
    if (this.#role.copy !== undefined) {
      this.#signal(holder, "SIGSTOP");
      await eventually(async () => !(await this.#hasCopyInSync()), settleWithinMs, "the copy is behind");
    }
    if (this.#role.copy === "being filled") await this.#beginResync(holder);
    this.#options.log(`FAULT: ${victim.name} ${fault}`);
    this.#absent.add(victim);
    if (fault === cut) this.#cutOff(victim);
    else this.#signal(victim, fault === "is frozen" ? "SIGSTOP" : "SIGKILL");
    if (holder !== victim || fault === cut) this.#signal(holder, "SIGCONT");
    if (fault !== "is long dead") return;
    const hasFailed = async (): Promise<boolean> =>
      (await this.#living[0]!.json(["worker", "status", victim.name])).health === "failed";
    await eventually(hasFailed, settleWithinMs, `${victim.name} has failed`);
  }

  /** Lets the resync begin, and holds it by stopping the holder again. */
  async #beginResync(holder: TestNode): Promise<void> {
    const fills = (): number => holder.log.split("a replica is being filled").length;
    const before = fills();
    const endMs = performance.now() + settleWithinMs;
    this.#signal(holder, "SIGCONT");
    for (; fills() === before; await pass(5)) if (performance.now() > endMs) throw new Error("no resync begins");
    this.#signal(holder, "SIGSTOP");
    if (await this.#hasCopyInSync()) throw new Error("the resync has ended before the fault");
  }

  /** The leader itself is cut off from the nodes that can follow it. */
  #cutOff(victim: TestNode): void {
    const others: readonly Part[] = victim === this.#node("leader") ? ["owner", "holder"] : ["leader"];
    cutLinks(
      victim,
      others.map((part) => this.#node(part)),
    );
  }

  /** The watchdog and the guests of a frozen daemon go on, so that its lease ends them. */
  #signal(node: TestNode, signal: NodeJS.Signals): void {
    const programOf = (pid: number): string =>
      tryOr(() => readFileSync(`/proc/${pid}/comm`, "utf8"), recover("", "process-ended"));
    const isMeant = (pid: number): boolean => signal === "SIGKILL" || programOf(pid).includes("nbd");
    const others = processesIn(node.dataDir).filter(({ pid }) => isMeant(pid));
    for (const { pid } of [node, ...others]) killIfThere(pid, signal);
  }

  async #bringBack(victim: TestNode): Promise<void> {
    const { members } = await this.#living[0]!.groupStatus();
    if (this.#cell.fault === cut) repairLinks();
    if (victim.isUp) this.#signal(victim, "SIGCONT");
    const member = members.find(({ id }) => id === victim.id);
    if (member === undefined) return;
    if (member.address !== victim.address) {
      if (victim.isUp) await victim.stop();
      await this.#start(victim.name, victim.dataDir, member.address);
      return;
    }
    if (!victim.isUp) await victim.start();
    this.#absent.delete(victim);
  }

  async #check(newest: Journal, mustFailOver: boolean): Promise<void> {
    const write = async (): Promise<boolean> => (await this.#living[0]!.cli(["kv", "put", "/after", "1"])).status === 0;
    await this.#expect("the cluster accepts a write", write);
    if (this.#purposes.has("all data")) return;
    if (mustFailOver && !this.#purposes.has("failover"))
      await this.#expect("a failover is possible", () => this.#hasCopyInSync());
    const journals = await this.#journals();
    if (newest.length > 0 && !journals.some((journal) => continues(journal, newest)))
      this.#report(`the newest data that could be reached is gone: ${JSON.stringify({ newest, journals })}`);
  }

  async #isDone(line: string): Promise<boolean> {
    const name = /\bn\d\b/.exec(line)?.[0] ?? this.#node(this.#cell.aim).name;
    const { members } = await this.#living[0]!.groupStatus();
    const { workers } = await this.#living[0]!.json(["worker", "list", "--consistent"]);
    const member = members.find((one) => one.name === name);
    const worker = workers.find((one: Json) => one.name === name);
    const vm = await this.#vm();
    if (/^cluster (remove|leave|replace)/.test(line)) return member === undefined;
    if (line === "cluster join") return members.some((one) => one.name === "n5");
    if (line.startsWith("cluster readdress")) return member?.address === this.#newAddress;
    if (line.startsWith("cluster promote")) return member?.role === "voter";
    if (line.startsWith("cluster maintain"))
      return /"state": ?"(done|failed)"/.test(
        (await this.#living[0]!.cli(["cluster", "maintain", "--status", "--json"])).stdout,
      );
    if (line.startsWith("worker remove")) return worker === undefined;
    if (line.startsWith("worker drain"))
      return worker.admin === "drained" ? worker.vms === 0 : worker.staying.length > 0;
    if (line.startsWith("vm delete")) return vm === null;
    if (line.includes("--accept-data-loss")) return vm.observed === "running";
    return vm.move === undefined || vm.advice !== "";
  }

  async #expect(what: string, condition: () => Promise<boolean>): Promise<void> {
    await eventually(condition, settleWithinMs, what).catch((error: Error) => this.#report(error.message));
  }

  #vm(): Promise<Json> {
    const status = this.#cluster.vm("db", this.#living[0]!);
    return status.catch((error: Error) => (/there is no VM/.test(error.message) ? null : Promise.reject(error)));
  }

  /** The disk and its copies on living workers, as the cluster knows them. */
  async #volumes(): Promise<readonly { readonly node: TestNode; readonly state: string }[]> {
    const { volumes } = await this.#living[0]!.ask((client) => client.vm.listVolumes({ read: { consistent: true } }));
    return volumes.flatMap(({ nodeId, state }) =>
      this.#living.filter(({ id }) => id === nodeId).map((node) => ({ node, state })),
    );
  }

  async #hasCopyInSync(): Promise<boolean> {
    return (await this.#volumes()).some(({ state }) => state === "in-sync");
  }

  #diskOn({ dataDir }: TestNode): string {
    return join(dataDir, "vms", this.#uuid, "disk.raw");
  }

  async #newestJournal(): Promise<Journal> {
    return (await this.#journals()).reduce((newest, journal) => (continues(newest, journal) ? newest : journal), []);
  }

  async #journals(): Promise<readonly Journal[]> {
    const volumes = await eventually(() => this.#volumes(), settleWithinMs, "the cluster lists the disks");
    const files = volumes
      .filter(({ state }) => !["deleting", "empty"].includes(state))
      .map(({ node }) => this.#diskOn(node));
    return files.flatMap((file) => tryOr(() => [journalOn(readFileSync(file))], recover([], "absent")));
  }

  /** Gives the commands that a text quotes, as far as the table has them. */
  async #follow(text: string): Promise<void> {
    const [, listed = ""] = /there are copies on .*?(n\d)/.exec(text) ?? [];
    for (const [, quoted = ""] of text.replace("--from WORKER", `--from ${listed}`).matchAll(/`blixard ([^`]+)`/g)) {
      const line = quoted.replace(/ --wait| --assert ".*"/g, "");
      if (rowOf(line) !== undefined && (await this.#give(line))?.status === 0) await pass(5_000);
    }
  }

  /** Returns null if nobody can give the command. */
  async #give(line: string, asked?: TestNode): Promise<Outcome | null> {
    const aim = asked ?? this.#cluster.nodes.find(({ name }) => line.split(" ").includes(name));
    const through = asked ?? this.#living.find((node) => node !== aim)!;
    const answers = !this.#absent.has(through) || (this.#cell.fault === cut && through.isUp);
    // Operators assert only what is true.
    if (!answers || (line.includes("--dead") && aim?.isUp === true)) return null;
    const completed = line
      .replace("--dead", "--dead --assert off --yes")
      .replace(/^cluster replace \S+/, "$& --with n4")
      .replace(/^cluster readdress \S+/, `$&=${this.#newAddress}`)
      // The daemons share this machine.
      .replace("--reboot", "--run true --if-not-live restart --step-timeout 30s --detach --yes")
      .replace("worker register", "worker register --node");
    const words = [...completed.split(" "), "--timeout", "20s"];
    const outcome = line === "cluster join" ? await this.#join(through) : await through.cli(words);
    const counts = (this.#commands[findCommand(words).id ?? ""] ??= { done: 0, given: 0 });
    counts.given += 1;
    counts.done += Number(outcome.status === 0);
    this.#options.log(
      `${through.name}$ blixard ${completed}  [${outcome.status}] ${outcome.stderr.replace(/\s+/g, " ")}`,
    );
    const problem = commandProblem(words, outcome, false);
    if (problem !== null) this.#report(`${completed} ${problem}\n${outcome.stderr}`);
    if (![0, 5].includes(outcome.status)) return outcome;
    this.#purposes.add(rowOf(line)?.purpose);
    if (aim !== undefined && /^cluster (remove|leave|replace)/.test(line)) this.#absent.add(aim);
    return outcome;
  }

  async #join(seed: TestNode): Promise<Outcome> {
    const joiner = this.#cluster.nodes.find(({ name }) => name === "n5") ?? (await this.#start("n5"));
    const invited = await seed.cli(["cluster", "token", "n5", "--json", "--timeout", "20s"]);
    if (invited.status !== 0) return invited;
    return joiner.cli(["cluster", "join", seed.address, "--token", invited.json.token, "--timeout", "20s"]);
  }

  async #verify(): Promise<void> {
    for (const node of this.#cluster.live) if (this.#absent.has(node)) await node.kill9();
    await Promise.all(this.#cluster.live.map((node) => node.stop()));
    const traces = new Set(this.#cluster.nodes.map((node) => node.traces));
    const { stdout } = succeeded(await localOutcome(["verify", "--jobs", "1", "--allow-torn", ...traces]));
    this.#traces = stdout.split("\n")[0] ?? "";
  }

  #report(problem: string): void {
    this.#problems.push(`${titleOf(this.#cell)}: ${problem}`);
    this.#options.log(`PROBLEM: ${problem}`);
  }
}

const rowOf = (line: string): Row | undefined => rows[line.replace(/\bn\d\b/, "NODE")];
