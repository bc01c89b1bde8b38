/**
 * One run with disks that move: VMs write, flush and move all the time, while daemons and guests die by a plan. No
 * flushed block may be missing, neither in the guests nor on all hosts together.
 */

import { createHash } from "node:crypto";
import { closeSync, openSync, readFileSync, readSync } from "node:fs";
import { join } from "node:path";

import { Chance } from "../../src/sim/world/chance.ts";
import { recover, tryOr } from "../../src/base/os/expected-errors.ts";
import type { Cluster } from "../system/support/cluster.ts";
import { eventually } from "../system/support/eventually.ts";
import { guestsIn } from "../system/support/evidence.ts";
import { killIfThere, processesIn } from "../system/support/own-processes.ts";
import type { TestNode } from "../system/support/test-node.ts";
import { pass } from "./chaos-node.ts";
import type { DeathKind, PlannedDeath } from "./death-plan.ts";
import { areasMib, bytesBefore } from "./flushed-blocks.ts";
import { runningGuests } from "./running-guests.ts";
import { WritingVm, type WritingDriver } from "./writing-vm.ts";

export interface VolumeOptions {
  readonly cluster: Cluster;
  readonly directory: string;
  readonly seed: number;
  readonly driver: WritingDriver;
  readonly vms: number;
  readonly deaths: readonly PlannedDeath[];
  readonly log: (line: string) => void;
}

export interface VolumeReport {
  readonly seed: number;
  readonly driver: WritingDriver;
  readonly seconds: number;
  readonly deaths: Readonly<Partial<Record<DeathKind, number>>>;
  readonly moves: number;
  /** Moves of running VMs. They are part of `moves`. */
  readonly liveMigrations: number;
  readonly forgotten: number;
  readonly flushed: number;
  readonly checks: number;
  readonly traces: string;
  readonly problems: readonly string[];
}

const diskMib = 16;
/** A live migration needs no boot, so the guest writes more of the time. */
const liveShare = 0.7;
/** After this number of deaths, a move may come to its end. */
const undisturbedEvery = 10;
/** Time limit for this move. Others may come before it. */
const undisturbedMs = 90_000;
const checkIntervalMs = 250;
const moveWithinMs = 60_000;
const writeWithinMs = 20_000;
/** Time limit for the recovery, in which all VMs must run again. */
const recoverWithinMs = 180_000;
const mib = 1024 * 1024;

export class VolumeRun {
  readonly #options: VolumeOptions;
  readonly #vms: WritingVm[] = [];
  readonly #problems: string[] = [];
  readonly #deaths: Partial<Record<DeathKind, number>> = {};
  /** The workers between which each VM moves. */
  readonly #moving = new Map<WritingVm, { readonly from: TestNode; readonly to: TestNode }>();
  /** Daemons that are dead or start again. */
  readonly #restarts = new Map<TestNode, Promise<unknown>>();
  #moves = 0;
  #liveMigrations = 0;
  #forgotten = 0;
  #isOver = false;

  constructor(options: VolumeOptions) {
    this.#options = options;
  }

  async run(): Promise<VolumeReport> {
    const { seed, driver, vms, deaths, log } = this.#options;
    const start = performance.now();
    for (let at = 0; at < vms; at += 1) this.#vms.push(await this.#create(`writer-${at}`));
    const contents = await Promise.all(this.#vms.map((vm) => this.#fill(vm)));
    log(`${vms} VMs write, driver ${driver}; ${deaths.length} deaths with seed ${seed}`);
    for (const vm of this.#vms) vm.start();
    const moves = this.#vms.map((vm, at) => this.#moveRepeatedly(vm, new Chance(seed).stream(`moves ${at}`)));
    const looks = this.#checkRepeatedly();
    for (const death of deaths) await this.#causeDeath(death);
    await Promise.all(this.#restarts.values());
    await eventually(() => this.#moves > 0, recoverWithinMs, "a VM moves");
    this.#isOver = true;
    await Promise.all(moves);
    log("all daemons run again; the VMs must, too");
    await this.#recover();
    await looks;
    await Promise.all(this.#vms.map((vm, at) => this.#compare(vm, contents[at])));
    const { stdout } = await this.#options.cluster.verifyTraces();
    return {
      seed,
      driver,
      seconds: Math.round((performance.now() - start) / 1_000),
      deaths: this.#deaths,
      moves: this.#moves,
      liveMigrations: this.#liveMigrations,
      forgotten: this.#forgotten,
      flushed: this.#flushed,
      checks: this.#vms.reduce((sum, { checks }) => sum + checks, 0),
      traces: stdout.split("\n")[0] ?? "",
      problems: this.#problems,
    };
  }

  get #flushed(): number {
    return this.#vms.reduce((sum, { blocks }) => sum + blocks.total, 0);
  }

  #report(problem: string): void {
    if (this.#problems.includes(problem)) return;
    this.#problems.push(problem);
    this.#options.log(`PROBLEM: ${problem}`);
  }

  async #create(name: string): Promise<WritingVm> {
    const { driver } = this.#options;
    const size = ["--disk", `${diskMib}`, "--memory", "96", "--restart", "always"];
    const { vm } = await this.#any.json(["vm", "create", name, "--driver", driver, ...size, "--wait"]);
    return new WritingVm(name, vm.uuid, driver, {
      address: () => this.#up[0]?.address,
      report: (problem) => this.#report(problem),
    });
  }

  /** Fills the rest of the disk, so that copies take some time. Returns the hash of this content. */
  async #fill(vm: WritingVm): Promise<string> {
    const count = diskMib - areasMib;
    const fill = `dd if=/dev/urandom of=${vm.disk} bs=1M seek=${areasMib} count=${count} conv=notrunc,fsync 2>/dev/null`;
    const outcome = await this.#any.cli(["vm", "exec", vm.name, "--", "sh", "-c", fill]);
    if (outcome.status !== 0) throw new Error(`the disk of ${vm.name} cannot be filled: ${outcome.stderr}`);
    return contentOf(await this.#waitForOwner(vm), vm);
  }

  async #owner(vm: WritingVm): Promise<TestNode> {
    const { cluster } = this.#options;
    return cluster.node((await cluster.vm(vm.name, this.#any)).ownerId);
  }

  /** On a busy machine, a daemon may not answer in time. */
  #waitForOwner(vm: WritingVm): Promise<TestNode> {
    return eventually(() => this.#owner(vm), recoverWithinMs, `the worker of ${vm.name} is known`);
  }

  /** Moves a VM between the workers, and sometimes forgets a copy. */
  async #moveRepeatedly(vm: WritingVm, chance: Chance): Promise<void> {
    const { cluster } = this.#options;
    while (!this.#isOver) {
      const place = chance.next();
      const pauseMs = chance.between(0, 2_000);
      const forgets = chance.next();
      const isLive = this.#options.driver === "qemu" && chance.happens(liveShare);
      try {
        const from = await this.#owner(vm);
        const others = cluster.nodes.filter((node) => node !== from);
        const to = others[Math.floor(place * others.length)] as TestNode;
        this.#moving.set(vm, { from, to });
        const how = isLive ? ["--live"] : [];
        const request = this.#any.json(["vm", "migrate", vm.name, "--to", to.name, ...how, "--timeout", "5s"]);
        // If the request fails, its outcome is not always known, and the VM may move.
        await (isLive ? request.catch(() => null) : request);
        const end = await eventually(() => this.#moveResult(vm, to, isLive), moveWithinMs, `${vm.name} moves`);
        if (end === "stays") {
          const { failure } = await cluster.vm(vm.name, this.#any);
          if (failure !== null) this.#options.log(`${vm.name}: ${failure}`);
          continue;
        }
        this.#moves += 1;
        if (isLive) this.#liveMigrations += 1;
        if (forgets < 0.4) await this.#forget(vm, forgets < 0.2 ? from : to);
        await this.#progress([vm]);
      } catch {
        // A daemon that dies fails its requests. A VM that cannot move stays, or waits for its worker.
      }
      await pass(pauseMs);
    }
  }

  /** Returns null while the VM moves. A live migration that fails leaves the VM where it is. */
  async #moveResult(vm: WritingVm, to: TestNode, isLive: boolean): Promise<"moved" | "stays" | null> {
    const { ownerId, movingTo } = await this.#options.cluster.vm(vm.name, this.#any);
    if (ownerId === to.id) return "moved";
    return isLive && movingTo === "" ? "stays" : null;
  }

  /** Waits until one of these VMs has flushed a block, because a guest that never writes tests nothing. */
  async #progress(vms: readonly WritingVm[]): Promise<void> {
    const total = (): number => vms.reduce((sum, { blocks }) => sum + blocks.total, 0);
    const before = total();
    await eventually(() => this.#isOver || total() > before, writeWithinMs, "a guest writes").catch(() => undefined);
  }

  /** If `node` has the disk itself, the cluster must refuse. */
  async #forget(vm: WritingVm, node: TestNode): Promise<void> {
    await this.#any.json(["volume", "forget", vm.name, node.name, "--timeout", "5s"]);
    this.#forgotten += 1;
  }

  async #causeDeath(death: PlannedDeath): Promise<void> {
    await this.#progress(this.#vms);
    await pass(death.afterMs);
    const vm = this.#vms[Math.floor(death.lot * this.#vms.length)] as WritingVm;
    if (death.kind === "guest") await this.#killGuest(vm);
    else {
      const victim = await eventually(() => this.#victim(death.kind, vm), recoverWithinMs, "a daemon runs");
      this.#options.log(`${death.kind} ${victim.name} dies for ${Math.round(death.downMs)} ms`);
      await victim.kill9();
      if (death.kind === "machine") for (const { pid } of processesIn(victim.dataDir)) killIfThere(pid, "SIGKILL");
      const restart = pass(death.downMs).then(() => victim.start());
      this.#restarts.set(
        victim,
        restart.finally(() => this.#restarts.delete(victim)),
      );
    }
    this.#deaths[death.kind] = (this.#deaths[death.kind] ?? 0) + 1;
    const count = Object.values(this.#deaths).reduce((sum, some) => sum + some, 0);
    if (count % undisturbedEvery === 0) await this.#letMove(count);
  }

  /**
   * Lets a move come to its end, because most moves are hit by a death: first a live one, which takes longest, the next
   * time a cold one.
   */
  async #letMove(deaths: number): Promise<void> {
    const isLive = this.#options.driver === "qemu" && (deaths / undisturbedEvery) % 2 === 1;
    const count = (): number => (isLive ? this.#liveMigrations : this.#moves - this.#liveMigrations);
    const before = count();
    await eventually(() => count() > before, undisturbedMs, "a VM moves").catch(() => undefined);
    const moves = `${this.#moves} moves, ${this.#liveMigrations} of them live`;
    this.#options.log(`${deaths} deaths, ${moves}, ${this.#flushed} blocks`);
  }

  async #killGuest(vm: WritingVm): Promise<void> {
    const { directory, log } = this.#options;
    const running = await eventually(() => guestsIn(directory, vm.uuid)[0], recoverWithinMs, `${vm.name} runs`);
    log(`the guest of ${vm.name} dies`);
    killIfThere(running.pid, "SIGKILL");
  }

  /** Returns the daemon that must die, or another one if that does not run. */
  async #victim(kind: DeathKind, vm: WritingVm): Promise<TestNode | undefined> {
    const moving = this.#moving.get(vm);
    const wanted =
      kind === "leader" ? await this.#leader() : kind === "target" ? moving?.to : (moving?.from ?? moving?.to);
    return wanted !== undefined && this.#up.includes(wanted) ? wanted : this.#up[0];
  }

  get #any(): TestNode {
    return this.#up[0] ?? this.#options.cluster.any;
  }

  get #up(): readonly TestNode[] {
    return this.#options.cluster.live.filter((node) => !this.#restarts.has(node));
  }

  async #leader(): Promise<TestNode | undefined> {
    const group = await this.#up[0]?.groupStatus().catch(() => undefined);
    return this.#up.find(({ id }) => id === group?.leaderId);
  }

  async #checkRepeatedly(): Promise<void> {
    while (!this.#isOver) {
      for (const vm of this.#vms) this.#checkVm(vm);
      await pass(checkIntervalMs);
    }
  }

  /** Checks from outside that a disk has all flushed blocks on at least one host, and that no VM runs twice. */
  #checkVm({ name, uuid, blocks }: WritingVm): void {
    const expected = blocks.copy();
    const missingBlocks = (): (string | null)[] =>
      this.#options.cluster.nodes
        .flatMap((node) =>
          tryOr(() => [headOf(diskOf(node, uuid), bytesBefore(expected.areas))], recover([], "absent")),
        )
        .map((head) => expected.missingIn(head));
    // A disk may be renamed while the hosts are checked one after another, so a second look may be needed.
    const isWhole = [missingBlocks, missingBlocks].some((again) => again().includes(null));
    if (!isWhole) this.#report(`no host has all of the disk of VM ${name}: ${missingBlocks().join("; ")}`);
    const pids = runningGuests(this.#options.directory, uuid).map(({ pid }) => pid);
    if (pids.length > 1) this.#report(`VM ${name} runs ${pids.length} times: pids ${pids.join(", ")}`);
  }

  /** Every VM must run again, and write. */
  async #recover(): Promise<void> {
    const { cluster } = this.#options;
    for (const vm of this.#vms) {
      const before = vm.blocks.total;
      const writes = async (): Promise<boolean> => {
        const { observed, desired } = await cluster.vm(vm.name, this.#any);
        if (desired !== "running" || observed === "failed") await this.#any.json(["vm", "start", vm.name]);
        return vm.blocks.total > before;
      };
      await eventually(writes, recoverWithinMs, `${vm.name} writes again`);
    }
    await Promise.all(this.#vms.map((vm) => vm.stop()));
    await cluster.converged();
  }

  /** Checks the part of the disk that is written only once. */
  async #compare(vm: WritingVm, content: string | undefined): Promise<void> {
    await this.#any.json(["vm", "stop", vm.name, "--wait"]);
    const owner = await this.#waitForOwner(vm);
    if (contentOf(owner, vm) !== content) this.#report(`the disk of VM ${vm.name} on ${owner.name} has changed`);
    const missing = vm.blocks.missingIn(headOf(diskOf(owner, vm.uuid), bytesBefore(vm.blocks.areas)));
    if (missing !== null) this.#report(`the disk of VM ${vm.name} on ${owner.name} lacks data: ${missing}`);
  }
}

const diskOf = ({ dataDir }: TestNode, uuid: string): string => join(dataDir, "vms", uuid, "disk.raw");

function headOf(path: string, bytes: number): string {
  const file = openSync(path, "r");
  try {
    const head = Buffer.alloc(bytes);
    readSync(file, head, 0, bytes, 0);
    return head.toString("latin1");
  } finally {
    closeSync(file);
  }
}

function contentOf(node: TestNode, { uuid }: WritingVm): string {
  const content = readFileSync(diskOf(node, uuid)).subarray(areasMib * mib);
  return createHash("sha256").update(content).digest("hex");
}
