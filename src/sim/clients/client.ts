/**
 * A simulated client. It sends one request at a time in one session, and tries any node until it gets a final answer.
 */

import { present } from "../../base/assert.ts";
import type { Command, KvWritten, Reply } from "../../core/state-machine/model/commands.ts";
import type { CopyRecord } from "../../core/state-machine/model/disks/volume-record.ts";
import { kvGet, listCopies, listVms } from "../../core/state-machine/state/query.ts";
import type { Name, VmSpec } from "../../core/state-machine/model/records.ts";
import type { Chance } from "../world/chance.ts";
import { networkCommand } from "./network-commands.ts";
import { programCommand } from "./program-commands.ts";
import type { History, ReadAnswer } from "./history.ts";
import type { SimulatedNode } from "../node/node.ts";
import type { Attempt } from "../../core/loops/attempts.ts";
import { isGone, type World } from "../world/world.ts";

const attemptTimeoutMs = 800;
const retryMs = 60;
const registers = 3;
/**
 * After this time the clients use new registers, because the check must order the requests of one key in bounded time.
 */
const registerMs = 600_000;
/** Probability that a client gives up a request after a failed attempt, if it need not know the outcome. */
const giveUpChance = 0.1;
/** Maximum number of keys that are written only once. Then the oldest is deleted. */
const onceLimit = 50;
const vmNames = 5;
/** Additional VMs if clients move VMs all the time: each can have only one move at a time. */
const moreVms = 20;

export interface ClientOptions {
  readonly name: string;
  readonly thinkMs: number;
  /** Share of requests about VMs. */
  readonly vmShare: number;
  /** Share of the requests about VMs that concern services and tasks instead. */
  readonly programShare: number;
  /** Share of the VM requests that migrate a running VM, in addition to the usual mix of requests. */
  readonly moveShare: number | undefined;
}

export class Client {
  readonly #world: World;
  readonly #chance: Chance;
  readonly #options: ClientOptions;
  readonly #history: History;
  #sequence = 0;
  #puts = 0;
  #once: string[] = [];
  #versions = new Map<string, number>();
  #stopped = false;
  /** True if no request is in progress. */
  idle = true;

  constructor(world: World, history: History, options: ClientOptions) {
    this.#world = world;
    this.#options = options;
    this.#history = history;
    this.#chance = world.chance.stream(`client ${options.name}`);
  }

  start(): void {
    this.#world.scheduler.after(this.#chance.exponential(this.#options.thinkMs), () => this.#next());
  }

  /** Finishes the current request and sends no new ones. */
  stop(): void {
    this.#stopped = true;
  }

  #next(): void {
    if (this.#stopped) return;
    this.idle = false;
    const kind = this.#chance.next();
    if (kind < this.#options.vmShare) this.#command(this.#vmCommand(), false, () => {});
    else if (kind < 0.55) this.#ownWrite();
    else if (kind < 0.7) this.#put();
    else if (kind < 0.8) this.#compareAndSwap();
    else this.#read();
  }

  #finish(): void {
    this.idle = true;
    this.start();
  }

  #register(): string {
    const period = Math.floor(this.#world.scheduler.nowMs / registerMs);
    return `/shared/${period === 0 ? "" : `${period}/`}r${this.#chance.below(registers)}`;
  }

  /** Writes to keys that only this client uses, so that it knows their exact state. */
  #ownWrite(): void {
    const { name } = this.#options;
    const { expected } = this.#history;
    const choice = this.#chance.below(3);
    const value = `${name}-${this.#sequence + 1}`;
    if (choice === 0) {
      if (this.#once.length >= onceLimit) return this.#deleteOnce();
      const key = `/own/${name}/once-${this.#sequence + 1}`;
      return this.#command({ kind: "kv-put-if-absent", key, value }, false, (reply) => {
        this.#expectSuccess(reply, `put-if-absent of the new key ${key}`);
        expected.set(key, { value, version: 1 });
        this.#once.push(key);
      });
    }
    const key = `/own/${name}/counter`;
    if (choice === 1) {
      return this.#command({ kind: "kv-put", key, value }, false, (reply) => {
        this.#puts += 1;
        const version = this.#expectSuccess(reply, `put of ${key}`);
        if (version !== this.#puts) this.#recordProblem(`put ${this.#puts} of ${key} gave version ${version}`);
        expected.set(key, { value, version: this.#puts });
      });
    }
    this.#deleteAgain(`/own/${name}/gone`, value);
  }

  #deleteOnce(): void {
    const key = present(this.#once.shift(), "the oldest key");
    this.#command({ kind: "kv-delete", key }, false, (reply) => {
      this.#expectSuccess(reply, `delete of ${key}, which is there`);
      this.#history.expected.set(key, null);
    });
  }

  #deleteAgain(key: string, value: string): void {
    const { expected } = this.#history;
    if (expected.get(key) == null) {
      return this.#command({ kind: "kv-put-if-absent", key, value }, false, (reply) => {
        this.#expectSuccess(reply, `put-if-absent of the absent key ${key}`);
        expected.set(key, { value, version: 1 });
      });
    }
    this.#command({ kind: "kv-delete", key }, false, (reply) => {
      this.#expectSuccess(reply, `delete of ${key}, which is there`);
      expected.set(key, null);
    });
  }

  #expectSuccess(reply: Reply, what: string): number {
    if (!reply.ok) this.#recordProblem(`${what} was refused: ${reply.code} ${reply.message}`);
    return reply.ok ? (reply.value as KvWritten).version : 0;
  }

  #recordProblem(what: string): void {
    this.#world.problems.push(`at ${this.#world.scheduler.nowMs.toFixed(1)} ms: client ${this.#options.name}: ${what}`);
  }

  #put(): void {
    const key = this.#register();
    const value = `${this.#options.name}-${this.#sequence + 1}`;
    this.#write({ kind: "kv-put", key, value }, key, value);
  }

  #compareAndSwap(): void {
    const key = this.#register();
    const value = `${this.#options.name}-${this.#sequence + 1}`;
    this.#write({ kind: "kv-cas", key, value, ifVersion: this.#versions.get(key) ?? 0 }, key, value);
  }

  #write(command: Command, key: string, value: string): void {
    const askedMs = this.#world.scheduler.nowMs;
    this.#command(command, true, (reply) => {
      if (!reply.ok) return;
      const { version } = reply.value as KvWritten;
      this.#versions.set(key, version);
      const answeredMs = this.#world.scheduler.nowMs;
      this.#history.observe({ key, kind: "write", version, value, askedMs, answeredMs, client: this.#options.name });
    });
  }

  /** If capacity is scarce, some VMs preempt others, and starts that hang are rolled back. */
  #scarceOptions(): Partial<VmSpec> {
    if (!this.#world.scarce) return {};
    const priority = this.#chance.below(3);
    return { cpus: this.#chance.pick([1, 3, 5]), priority, preempt: this.#chance.happens(0.5), startWithinMs: 2_000 };
  }

  #vmCommand(): Command {
    const { programShare, name: client, moveShare } = this.#options;
    if (programShare > 0 && this.#chance.happens(programShare))
      return programCommand(this.#chance, `${client}-p-${this.#sequence + 1}`, this.#world.leases !== null);
    if (moveShare !== undefined && this.#chance.happens(moveShare)) {
      const settled = this.#pickSettled();
      if (settled !== undefined && this.#chance.happens(0.1)) return this.#volumeCommand(settled);
      if (settled !== undefined) return { kind: "vm-migrate", name: settled };
    }
    const names =
      vmNames + (this.#world.scarce || this.#world.networkShare > 0 ? 3 : 0) + (moveShare === undefined ? 0 : moreVms);
    const name = `vm-${this.#chance.below(names)}` as Name;
    const { networkShare } = this.#world;
    if (networkShare > 0 && this.#chance.happens(networkShare))
      return networkCommand(this.#chance, name, `${client}-vm-${this.#sequence + 1}`);
    const copy = this.#chance.happens(0.05) ? this.#keptCopy() : undefined;
    if (copy !== undefined) return { kind: "volume-forget", uuid: copy.uuid, node: copy.node };
    if (this.#world.leases !== null && this.#chance.happens(0.3)) {
      const isLive = this.#chance.happens(0.5);
      const to = this.#chance.happens(0.4) ? { to: this.#chance.pick([...this.#world.nodes.keys()]) } : {};
      if (!isLive) return { kind: "vm-migrate", name, ...to };
      return { kind: "vm-carry", name, ...to, disk: true };
    }
    const kind = this.#chance.next();
    if (kind < 0.4) {
      const spec = {
        name,
        driver: this.#world.leases === null ? "process" : "qemu",
        cpus: 1,
        memoryMib: 64,
        diskMib: name === "vm-0" ? 0 : 64,
        image: "default" as Name,
        ...this.#scarceOptions(),
      } as const;
      return {
        kind: "vm-create",
        spec,
        uuid: `${this.#options.name}-vm-${this.#sequence + 1}`,
        start: this.#chance.happens(0.8),
      };
    }
    // Change an existing VM, to test that its reservation and its trace lines follow the change.
    if (kind < 0.5 && moveShare !== undefined) return this.#vmChange(name);
    if (kind < 0.55) return { kind: "vm-stop", name, force: this.#chance.happens(0.3) };
    if (kind < 0.6) return { kind: "vm-pause", name };
    if (kind < 0.65) return { kind: "vm-resume", name };
    if (kind < 0.7) return { kind: "vm-restart", name, force: this.#chance.happens(0.3) };
    if (kind < 0.8) return { kind: "vm-start", name };
    return { kind: "vm-delete", name };
  }

  #vmChange(name: Name): Command {
    if (this.#chance.happens(0.2))
      return { kind: "vm-rename", name, newName: `vm-${this.#chance.below(vmNames)}` as Name };
    return { kind: "vm-set", name, cpus: this.#chance.pick([1, 2]), memoryMib: this.#chance.pick([32, 64, 1_024]) };
  }

  /** Draws a command about disks, to test that guests get the disks that the state has recorded. */
  #volumeCommand(name: Name): Command {
    const disk = this.#chance.pick(["data", "logs"]);
    const kind = this.#chance.next();
    if (kind < 0.4) return { kind: "volume-add", name, disk: { name: disk, diskMib: 8 } };
    if (kind < 0.5) return { kind: "volume-grow", name, disk: "root", diskMib: 64 + this.#chance.below(64) };
    if (kind < 0.6) return { kind: "volume-delete", name, disk };
    return { kind: "volume-attach", name, disk, isAttached: kind < 0.8 };
  }

  /** Returns a VM that runs and can move at once, as far as a random node knows. */
  #pickSettled(): Name | undefined {
    const node = this.#chance.pick([...this.#world.nodes.values()]);
    if (node.groupMember === null) return undefined;
    const settled = listVms(node.groupMember.state).filter(
      (vm) => vm.observed === "running" && vm.desired === "running" && vm.observedGeneration === vm.generation,
    );
    return settled.length === 0 ? undefined : this.#chance.pick(settled).spec.name;
  }

  #keptCopy(): CopyRecord | undefined {
    const node = this.#chance.pick([...this.#world.nodes.values()]);
    return node.groupMember === null ? undefined : listCopies(node.groupMember.state)[0];
  }

  /** Submits a command to the log. All attempts have the same sequence number. */
  #command(command: Command, mayGiveUp: boolean, done: (reply: Reply) => void): void {
    const sequence = ++this.#sequence;
    const envelope = { client: `client-${this.#options.name}`, sequence, acknowledged: sequence, command };
    const noted =
      "key" in command ? this.#history.asked(this.#options.name, command, this.#world.scheduler.nowMs) : null;
    this.#askUntilAnswered(
      (node, answer) => node.ask({ kind: "submit", envelope }, answer),
      mayGiveUp,
      (attempt) => {
        if (attempt.kind !== "replied") return;
        this.#history.acknowledged += 1;
        if (noted !== null) noted.outcome = { answeredMs: this.#world.scheduler.nowMs, answer: attempt.reply };
        done(attempt.reply);
      },
    );
  }

  /**
   * Reads consistently through any node: it asks for the read index, then reads the state of that node when it has
   * applied this index.
   */
  #read(): void {
    const key = this.#register();
    const askedMs = this.#world.scheduler.nowMs;
    const noted = this.#history.asked(this.#options.name, { kind: "kv-get", key }, askedMs);
    let seen: ReadAnswer = { record: null, appliedIndex: 0 };
    const ask = (node: SimulatedNode, answer: (attempt: Attempt) => void): void => {
      node.ask({ kind: "read-index" }, (attempt) => {
        if (attempt.kind !== "readable") return answer(attempt);
        node.whenApplied(attempt.index, () => {
          if (node.groupMember !== null)
            seen = {
              record: kvGet(node.groupMember.state, key) ?? null,
              appliedIndex: node.groupMember.appliedIndex,
            };
          answer(attempt);
        });
      });
    };
    this.#askUntilAnswered(ask, true, () => {
      const { version, value } = seen.record ?? { version: 0, value: "" };
      this.#versions.set(key, version);
      const answeredMs = this.#world.scheduler.nowMs;
      noted.outcome = { answeredMs, answer: seen };
      this.#history.observe({ key, kind: "read", version, value, askedMs, answeredMs, client: this.#options.name });
    });
  }

  /**
   * Returns the nodes to try. A client may still know the address of any former node. When the cluster has been healed,
   * it uses only the remaining nodes, as if it had asked for the members: after an hour, perhaps three of forty nodes
   * are left.
   */
  #candidates(): SimulatedNode[] {
    const all = [...this.#world.nodes.values()];
    const left = this.#stopped ? all.filter((node) => !isGone(node.state)) : all;
    return left.length === 0 ? all : left;
  }

  /** Tries random nodes until an attempt is final. Late answers to earlier attempts count too. */
  #askUntilAnswered(
    ask: (node: SimulatedNode, answer: (attempt: Attempt) => void) => void,
    mayGiveUp: boolean,
    done: (attempt: Attempt) => void,
  ): void {
    const { scheduler, network } = this.#world;
    const me = `client-${this.#options.name}`;
    let finished = false;
    const attemptOnce = (): void => {
      if (finished) return;
      let over = false;
      const again = (): void => {
        if (over || finished) return;
        over = true;
        if (mayGiveUp && this.#chance.happens(giveUpChance)) {
          finished = true;
          return this.#finish();
        }
        scheduler.after(retryMs * this.#chance.between(0.5, 1.5), attemptOnce);
      };
      const node = this.#chance.pick(this.#candidates());
      const answer = (attempt: Attempt): void => {
        network.carry(node.id, me, () => {
          if (finished) return;
          if (attempt.kind === "refused" || attempt.kind === "lost" || attempt.kind === "late") return again();
          finished = true;
          done(attempt);
          this.#finish();
        });
      };
      network.carry(me, node.id, () => node.enter(() => ask(node, answer)));
      scheduler.after(attemptTimeoutMs, again);
    };
    attemptOnce();
  }
}
