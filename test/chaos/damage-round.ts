/**
 * Plays the plan of one seed, and checks the law (`data-ledger.ts`) after each step.
 *
 * Data also counts as lost if a guest boots without it although its own file had it, and nobody has asked for an older
 * state: the VM then continues with a disk that is not its own, whatever is kept beside it.
 */

import { existsSync, readFileSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { vmJson } from "../../src/cli/views/vms/vm-view.ts";
import { eventually, within } from "../system/support/eventually.ts";
import { writeAt } from "../system/support/marked-disk.ts";
import type { Json } from "../system/support/program.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { pass } from "./chaos-node.ts";
import { AdminFiles, type Target } from "./damage-actions.ts";
import { commands, type Desk, takeBackups } from "./damage-commands.ts";
import { excuses, type Incident } from "./damage-excuses.ts";
import { type DamagePlan, type Outage, type Role, type Step, stepText } from "./damage-plan.ts";
import { type DamageSite, diskFile, imageName, poolName } from "./damage-site.ts";
import { DataLedger, type MarkedFile } from "./data-ledger.ts";
import type { Mark } from "./marking-guest.ts";

export interface Verdict {
  /** The number of steps that were played. */
  readonly steps: number;
  readonly boots: number;
  readonly loss: string | null;
  /** The case of damage.md that excuses the loss. */
  readonly excuse: string | null;
}

const pollMs = 250;
/** On an idle machine, a VM whose status has not changed for this time waits for the operator. */
const quietMs = 2_000;
const longestStepMs = 60_000;
/** No admin changes a file sooner after a command, or after a crash from a rescue system. */
const typingMs = 300;
const rescueMs = 8_000;
/** Between the areas of the guest. */
const strangerAt = 2 ** 20;
const strangerText = "a part of another disk";
/** The exit codes of commands that have certainly changed nothing (docs/reference/errors.md). */
const refusals = [2, 3, 4, 6, 7];

export class DamageRound implements Desk {
  readonly site: DamageSite;
  readonly log: (text: string) => void;
  vm: Json = null;
  lastError = "";
  readonly #plan: DamagePlan;
  readonly #ledger = new DataLedger();
  #admin!: AdminFiles;
  #loss: string | null = null;
  /** The excuses that apply, each with the number of boots whose data it can cost. */
  readonly #excuses: { readonly listed: string; readonly boots: readonly string[] }[] = [];
  #excuse: string | null = null;
  /** The excluded replica that the admin has overwritten in this step. */
  #stranger: string | null = null;
  /** Set if the files were saved while a guest ran. */
  #savedRun: { readonly boots: number; readonly atMs: number } | null = null;
  /** The worker of the VM in the saved logs. */
  #savedOwner: TestNode | null = null;
  #lastWriteMs = 0;
  /** Whether a command has asked for an older state since the last boot. */
  #isNewestGivenUp = false;
  /** Whether the admin has left the VM with a file that lacks data of its last boot. */
  #isOwnFileOlder = false;

  constructor(site: DamageSite, plan: DamagePlan, log: (text: string) => void) {
    this.site = site;
    this.#plan = plan;
    this.log = log;
  }

  async run(): Promise<Verdict> {
    await this.#createVm();
    let steps = 0;
    for (const step of this.#plan.steps) {
      steps += 1;
      this.log(`step ${steps}: ${stepText(step)}`);
      await this.#play(step);
      await this.revive();
      await this.settle();
      await this.#check();
      this.#checkStranger();
      if (this.#loss !== null) break;
    }
    return { steps, boots: this.#ledger.boots, loss: this.#loss, excuse: this.#excuse };
  }

  /** Deletes all VMs. Returns whether the site is as good as new. */
  async tidyUp(): Promise<boolean> {
    if (!this.site.isReusable) return false;
    const { vms } = await (await this.leader()).json(["vm", "list"]);
    for (const { name } of vms) await this.give(`vm delete ${name} --yes --wait`);
    rmSync(this.site.adminPath(), { recursive: true });
    return this.#soon(() => this.site.markedFiles().length === 0, this.site.pace * quietMs);
  }

  async #createVm(): Promise<void> {
    const { workers, replicas, isInPool, hasDataDisk, isPinned, isOnFirst } = this.#plan.setup;
    const line = [
      `vm create db --image ${imageName} --memory 16 --disk 2 --offline --stop-timeout 10s --boot-deadline 3m`,
      `--node n${isOnFirst === true ? 1 : Math.min(2, workers)} --replicas ${replicas} --wait --timeout 3m`,
      ...(isPinned === true ? ["--failover never"] : []),
      ...(isInPool ? [`--storage ${poolName}`] : []),
      ...(hasDataDisk ? ["--volume data=2"] : []),
    ].join(" ");
    this.vm = (await (await this.leader()).json(line.split(" "))).vm;
    this.#admin = new AdminFiles(this.site, this.vm.uuid);
    const hasWrittenAll = (): boolean => {
      const marks = this.#observe().flatMap((file) => file.marks);
      return marks.some(({ disk, area, round }) => disk > 0 === hasDataDisk && area === 1 && round > 1);
    };
    await eventually(hasWrittenAll, longestStepMs, "the guest writes all its disks");
    await this.settle();
  }

  async #play(step: Step): Promise<void> {
    switch (step.kind) {
      case "save":
        return this.#save();
      case "put back":
        return this.#putBack();
      case "damage":
        return this.#damage(step);
      case "command":
        return this.#command(step);
    }
  }

  async #save(): Promise<void> {
    await takeBackups(this);
    this.site.whileFrozen(() => {
      this.#observe();
      this.#admin.save();
    });
    this.#savedOwner = this.worker("owner");
    if (this.site.hasGuest) this.#savedRun = { boots: this.#ledger.boots, atMs: performance.now() };
  }

  /** The manual says to stop the VM for this. */
  async #putBack(): Promise<void> {
    if (await this.give("vm stop db")) await this.settle();
    this.#changeFiles([this.worker("owner")], () => this.log(`put back into ${this.#admin.putBack() ?? "nothing"}`));
  }

  async #damage({ harm, role, choice, outage }: Step & { kind: "damage" }): Promise<void> {
    const target = this.#target(role, choice);
    const machines = this.#admin.machinesFor(harm, target);
    const isOwn = target.node === this.worker("owner");
    const hasReplicaInSync = this.vm.secondCopy?.state === "in-sync";
    if (outage !== undefined) await this.#beginOutage(outage, target, isOwn);
    await Promise.all(machines.map((node) => this.site.turnOff(node)));
    const disk = join(target.directory, diskFile);
    const isOpen = this.site.isOpen(disk);
    const isExcluded = !isOwn && !isOpen && outage !== undefined && this.vm.secondCopy?.state === "behind";
    const formerOwner = harm.includes("data director") ? (this.#savedOwner ?? []) : [];
    const isDone = this.#changeFiles([this.worker("owner"), formerOwner].flat(), () => {
      if (!this.#admin.damage(harm, target)) return false;
      if (harm === "copy over" && isExcluded) this.#plantStranger(disk);
      return true;
    });
    this.log(isDone ? `done on ${target.node.name}, whose disk is in ${target.directory}` : "there is no such file");
    if (!isDone) return;
    const saved = this.#savedRun;
    this.#noteExcuses({
      harm,
      role: isOwn ? "owner" : "replica",
      isOpen,
      hasReplicaInSync,
      lostOfRunMs: saved?.boots === this.#ledger.boots ? this.#lastWriteMs - saved.atMs : null,
    });
  }

  async #beginOutage(outage: Outage, { node, choice }: Target, isOwn: boolean): Promise<void> {
    const { site } = this;
    if (outage === "with its daemon stopped") await site.killDaemon(node, "SIGTERM");
    else if (outage === "after end-vms") this.log(await site.endVms(node, choice % 3 === 0));
    else if (outage !== "after a power cut of all machines") await site.turnOff(node);
    else await Promise.all(site.nodes.map((one) => site.turnOff(one)));
    if (!isOwn) await this.awaitExclusion(node);
    if (/reboot|power cut/.test(outage)) await site.boot(node);
    // A guest with a lease ends without its daemon.
    if (isOwn && outage === "with its daemon stopped") await this.#soon(() => !site.hasGuest, site.leases.failoverMs);
    await pass(outage === "while its machine is off" ? rescueMs : typingMs);
  }

  /** No mark shows that a resync has left a part of another disk, because the guest rewrites all their blocks. */
  #plantStranger(disk: string): void {
    writeAt(disk, strangerAt, strangerText);
    this.#stranger = disk;
  }

  #checkStranger(): void {
    const disk = this.#stranger;
    this.#stranger = null;
    if (disk === null || this.vm.secondCopy?.state !== "in-sync" || !existsSync(disk)) return;
    const own = join(this.#target("owner", 0).directory, diskFile);
    const hasIt = (path: string): boolean => existsSync(path) && readFileSync(path).includes(strangerText);
    const isReplica = disk === join(this.#target("replica", 0).directory, diskFile);
    if (!isReplica || !hasIt(disk) || hasIt(own) || this.#loss !== null) return;
    this.#loss = "a replica counts as in sync, although a part of it is from another disk";
    this.log(this.#loss);
  }

  /**
   * No daemon runs meanwhile, so that nothing that a daemon destroys is taken for the work of the admin. `owners` are
   * the workers whose file can be the VM's own afterwards.
   */
  #changeFiles<T>(owners: readonly TestNode[], change: () => T): T {
    return this.site.whileFrozen(() => {
      this.#judge(this.#observe());
      const result = change();
      const files = this.site.markedFiles();
      const disks = files.filter((file) => file.kind === "disk" && this.#isOfVm(file));
      const lacksData = ({ name }: TestNode): boolean =>
        this.#ledger.newestMissingIn(disks.filter(({ worker }) => worker === name)).length > 0;
      this.#isOwnFileOlder ||= owners.some(lacksData);
      this.#ledger.acceptDamage(files);
      return result;
    });
  }

  #target(role: Role, choice: number): Target {
    const node = this.worker(role);
    const directories = this.site.volumeDirectories(node, this.vm.uuid);
    const withDisk = directories.find((directory) => existsSync(join(directory, diskFile)));
    return { node, directory: withDisk ?? directories.find((directory) => existsSync(directory)) ?? "none", choice };
  }

  #noteExcuses(incident: Incident): void {
    const boots = this.site.markedFiles().flatMap(({ marks }) => marks.map(({ boot }) => boot));
    for (const { listed, applies } of excuses) if (applies(incident)) this.#excuses.push({ listed, boots });
  }

  async #command({ name, choice, interruption }: Step & { kind: "command" }): Promise<void> {
    const work = commands[name](this, choice);
    if (interruption !== undefined) {
      const node = this.worker(interruption.role);
      await pass(interruption.afterMs);
      await (interruption.victim === "daemon" ? this.site.killDaemon(node) : this.site.turnOff(node));
      await this.site.turnAllOn();
    }
    await work;
  }

  worker(role: Role): TestNode {
    const { nodes, cluster } = this.site;
    const owner = nodes.find(({ name }) => name === this.vm.ownerName) ?? cluster.node("n1");
    if (role === "owner") return owner;
    const others = nodes.filter((node) => node !== owner);
    const hasDisk = (node: TestNode): boolean =>
      this.site.volumeDirectories(node, this.vm.uuid).some((directory) => existsSync(join(directory, diskFile)));
    return others.find(({ name }) => name === this.vm.secondCopy?.worker) ?? others.find(hasDisk) ?? others[0] ?? owner;
  }

  snapshots(): readonly string[] {
    const files = this.site.markedFiles().filter((file) => file.kind === "snapshot" && this.#isOfVm(file));
    return [...new Set(files.map(({ path }) => basename(path, ".raw")))].sort();
  }

  #isOfVm({ path }: MarkedFile): boolean {
    return path.includes(this.vm.uuid);
  }

  async give(line: string): Promise<boolean> {
    const before = this.#observe();
    const { status, stdout, stderr } = await this.#ask(line);
    const output = `${stdout}${stderr}`.trim().replaceAll("\n", "\n           ");
    this.log(`$ blixard ${line} (exit ${status})\n           ${output}`);
    if (status !== 0) this.lastError = stderr;
    if (!refusals.includes(status)) this.#acceptDiscards(line, before);
    return status === 0;
  }

  async read(line: string): Promise<string> {
    const { stdout, stderr } = await this.#ask(line);
    return `${stdout}${stderr}`;
  }

  async #ask(line: string) {
    const limit = line.includes("--timeout") ? [] : ["--timeout", `${Math.ceil(this.site.pace * 10)}s`];
    return (await this.leader()).cli([...line.split(" "), ...limit]);
  }

  /** Applies what the help of a command says that it discards. `files` are those from before the command. */
  #acceptDiscards(line: string, files: readonly MarkedFile[]): void {
    const [topic, verb, , name = ""] = line.split(" ");
    const without = (isMeant: (file: MarkedFile) => boolean) =>
      files.filter((file) => !(this.#isOfVm(file) && isMeant(file)));
    // These keep the former content, but the VM need not continue with it.
    if (/^snapshot restore|--in-place|--accept-data-loss/.test(line)) this.#isNewestGivenUp = true;
    if (topic === "volume" && verb === "delete") this.#ledger.discard([], ({ disk }) => disk > 0);
    if (topic === "snapshot" && verb === "delete") {
      const file = `${name.split("@")[0]}.raw`;
      this.#ledger.discard(without(({ path }) => basename(path) === file));
    }
    if (topic === "volume" && verb === "forget") {
      // It promises that the disk of the VM stays. So it does not discard the data with which the VM must continue.
      const newest = this.#isNewestGivenUp ? undefined : this.#ledger.newestBoot();
      this.#ledger.discard(without(({ worker, kind }) => worker === name && kind === "snapshot"));
      this.#ledger.discard(
        without(({ worker }) => worker === name),
        ({ boot }) => boot !== newest,
      );
    }
  }

  /** Returns the leader if there is one, or else any node that runs. */
  async leader(): Promise<TestNode> {
    await eventually(() => this.site.cluster.live.length > 0, longestStepMs, "a daemon runs");
    for (const node of this.site.cluster.live) {
      const group = await node.groupStatus().catch(() => null);
      if (group?.leaderId === node.id) return node;
    }
    return this.site.cluster.live[0] ?? this.leader();
  }

  async revive(): Promise<void> {
    const down = this.site.nodes.filter(({ isUp }) => !isUp);
    if (down.length === 0) return;
    await this.site.turnAllOn();
    const areBack = async (): Promise<boolean> => {
      const { workers } = await (await this.leader()).json(["worker", "list", "--consistent", "--timeout", "2s"]);
      const isHealthy = ({ name }: TestNode) =>
        workers.some((one: Json) => one.name === name && one.health === "healthy");
      return down.every(isHealthy);
    };
    // A node may have retired.
    if (!(await this.#soon(areBack, 2 * this.site.leases.failoverMs))) this.site.isReusable = false;
  }

  async awaitExclusion(node: TestNode): Promise<boolean> {
    if (this.#isOnlyVoter(node) || !this.site.hasGuest || this.vm.secondCopy?.worker !== node.name) return false;
    const disk = join(this.#target("replica", 0).directory, diskFile);
    const isExcluded = async (): Promise<boolean> =>
      (await this.#readStatus()) && this.vm.secondCopy?.state !== "in-sync" && !this.site.isOpen(disk);
    return this.#soon(isExcluded, 4 * this.site.leases.failoverMs);
  }

  #isOnlyVoter(node: TestNode): boolean {
    return node.name === "n1" && this.site.nodes.length < 3;
  }

  awaitFailure(node: TestNode): Promise<boolean> {
    const hasFailed = async (): Promise<boolean> =>
      (await (await this.leader()).json(["worker", "status", node.name])).health === "failed";
    return this.#isOnlyVoter(node) ? Promise.resolve(false) : this.#soon(hasFailed, 4 * this.site.leases.failoverMs);
  }

  #soon(condition: () => boolean | Promise<boolean>, limitMs: number): Promise<boolean> {
    return eventually(condition, limitMs, "a step ends").catch(() => false);
  }

  async settle(): Promise<void> {
    const startMs = performance.now();
    const patienceMs = this.site.pace * quietMs;
    this.#observe();
    const writes = this.#ledger.writes;
    let last = { status: "", sinceMs: startMs };
    while (performance.now() - startMs < longestStepMs) {
      await pass(pollMs);
      const isKnown = await this.#readStatus();
      this.#observe();
      if (isKnown && this.#isAtRest(this.#ledger.writes > writes)) return;
      if (this.vm.desired === "running" && this.site.hasGuestWithoutDisk) return this.#checkEmptyBoot();
      const status = JSON.stringify(this.vm);
      if (status !== last.status) last = { status, sinceMs: performance.now() };
      const isBusy = this.vm.jobs.length > 0 || ["starting", "stopping"].includes(this.vm.observed);
      if (performance.now() - last.sinceMs > (isBusy ? 2 * this.site.leases.failoverMs : patienceMs)) break;
    }
    const { observed, desired, doing, waiting, failure, secondCopy } = this.vm;
    this.log(`the VM stays so: ${JSON.stringify({ observed, desired, doing, waiting, failure, secondCopy })}`);
  }

  async #readStatus(): Promise<boolean> {
    const request = (await this.leader()).ask((client) => client.vm.get({ name: "db", read: { consistent: true } }));
    const answer = await within(request, this.site.pace * quietMs, "the status").catch(() => null);
    if (answer === null || answer.vm === null) return false;
    this.vm = { ...vmJson(answer.vm), jobs: answer.vm.jobs };
    return true;
  }

  #isAtRest(hasWritten: boolean): boolean {
    const { desired, observed, move, jobs, secondCopy, storedIn } = this.vm;
    const awaitsCopy = this.site.cluster.live.some(({ name }) => name === secondCopy?.worker);
    if (move !== undefined || jobs.length > 0 || (awaitsCopy && secondCopy.state !== "in-sync")) return false;
    if (desired === "running") return observed === "running" && hasWritten;
    return storedIn === undefined && ["stopped", "pending", "failed"].includes(observed);
  }

  /** Reads the files, and records what guests have written. */
  #observe(): readonly MarkedFile[] {
    const files = this.site.markedFiles();
    const writes = this.#ledger.writes;
    for (const boot of this.#ledger.record(files)) this.#checkBoot(boot);
    if (this.#ledger.writes > writes) this.#lastWriteMs = performance.now();
    return files;
  }

  get #mayGoBack(): boolean {
    return this.#isNewestGivenUp || this.#isOwnFileOlder;
  }

  #checkEmptyBoot(): void {
    const missed = this.#mayGoBack ? [] : this.#ledger.newestMissingIn([]);
    if (missed.length > 0) this.#report("a guest was started on a disk without its boot sector", missed);
    else this.log("the guest has found no boot sector");
  }

  #checkBoot(boot: string): void {
    const mayGoBack = this.#mayGoBack;
    this.#isNewestGivenUp = false;
    this.#isOwnFileOlder = false;
    if (mayGoBack) return;
    const files = this.site.markedFiles();
    const booted = files.filter(({ marks }) => marks.some((mark) => mark.boot === boot));
    const missed = booted.length === 0 ? [] : this.#ledger.missedBy(boot, files);
    if (missed.length > 0) this.#report(`a guest has booted without ${this.#ledger.describe(missed, booted)}`, missed);
  }

  /** A file that is renamed can escape one search, so a loss is confirmed while nothing runs. */
  async #check(): Promise<void> {
    if (this.#ledger.missingIn(this.#observe()).length === 0) return;
    this.#judge(this.site.whileFrozen(() => this.site.markedFiles()));
  }

  #judge(files: readonly MarkedFile[]): void {
    const missing = this.#ledger.missingIn(files);
    if (missing.length > 0) this.#report(`the workers have lost ${this.#ledger.describe(missing, files)}`, missing);
  }

  #report(loss: string, missing: readonly Mark[]): void {
    if (this.#loss !== null) return;
    this.#loss = loss;
    this.#excuse = this.#excuses.find(({ boots }) => missing.every(({ boot }) => boots.includes(boot)))?.listed ?? null;
    this.log(this.#excuse === null ? loss : `${loss}\n           not noticed: ${this.#excuse}`);
  }
}
