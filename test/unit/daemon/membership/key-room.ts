/**
 * Nodes of one cluster whose keys are managed by the real code, with real key files. The test has their log and the
 * connections between them, and can kill a node at each of its steps.
 */

import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextImmediate, setTimeout as delay } from "node:timers/promises";
import { onTestFinished } from "vitest";
import { UserError } from "../../../../src/base/errors.ts";
import { newestLevel } from "../../../../src/core/state-machine/model/level.ts";
import type { Envelope, Reply } from "../../../../src/core/state-machine/model/commands.ts";
import { listAuthorities } from "../../../../src/core/state-machine/state/query.ts";
import {
  Certificates,
  type CertificatesOptions,
  type KeyQuestion,
} from "../../../../src/daemon/membership/certificates.ts";
import { isIssuedBy } from "../../../../src/transport/tls/certificate.ts";
import { NodeKeys } from "../../../../src/transport/tls/node-keys.ts";
import { unseal } from "../../../../src/transport/tls/sealed-key.ts";
import { StateLog } from "../../core/state-machine/state-log.ts";
import { X509Certificate } from "node:crypto";

/** A turn takes a millisecond. */
const turnMs = 200;
/** A node that starts again knows the leader for this many turns before it gets the entries that it has not applied. */
const turnsBehind = 20;
/** Number of those entries. `cluster rotate-ca` writes two. */
const entriesBehind = 2;
const never = new Promise<never>(() => {});

interface NodeOfRoom {
  readonly id: string;
  readonly directory: string;
  readonly keys: NodeKeys;
  readonly certificates: Certificates;
  /** What this node has applied. */
  readonly applied: StateLog;
  turnsBehind: number;
  isDead: boolean;
}

/** The step at which a node is killed: the number of the step among all steps of this node. */
export interface Death {
  readonly node: string;
  readonly step: number;
}

export class KeyRoom {
  readonly log = StateLog.started(newestLevel);
  readonly #entries: Envelope[] = [];
  /** Entries that got no quorum yet. Their requests have failed. */
  readonly #uncommitted: Envelope[] = [];
  /** Number of entries that still get a quorum in time. */
  entriesInTime = Infinity;
  /** What the nodes have logged as warnings. */
  readonly warnings: string[] = [];
  readonly #root = mkdtempSync(join(tmpdir(), "blixard-room-"));
  readonly #nodes = new Map<string, NodeOfRoom>();
  readonly #off = new Set<string>();
  readonly #timer: NodeJS.Timeout;
  #death: Death | null = null;
  #steps = 0;
  /** Called when the planned death has taken place. */
  #onDeath: () => void = () => {};
  #clockMs = 0;
  readonly #raft: { leader: string; readonly configurations: object; readonly commitIndex: number };

  constructor(ids: readonly string[]) {
    const voters = ids.map((id) => ({ id, name: id, address: `127.0.0.1:${7100 + ids.indexOf(id)}` }));
    this.#raft = {
      leader: ids[0]!,
      configurations: [{ index: 1, configuration: { voters, learners: [] } }],
      commitIndex: 1,
    };
    this.#timer = setInterval(() => this.#advanceClock(), 1);
    onTestFinished(() => this.close());
  }

  close(): void {
    clearInterval(this.#timer);
    for (const node of this.#nodes.values()) node.isDead = true;
    rmSync(this.#root, { recursive: true, force: true });
  }

  get ids(): readonly string[] {
    return [...this.#nodes.keys()];
  }

  /** Starts a node with the files that it has. The last entries of the log are not applied yet. */
  async start(id: string): Promise<void> {
    const directory = join(this.#root, id);
    const applied = StateLog.started(newestLevel);
    const node: NodeOfRoom = {
      id,
      directory,
      applied,
      turnsBehind,
      isDead: false,
      keys: await NodeKeys.load(id, directory),
      certificates: new Certificates(this.#optionsOf(id, applied, () => node)),
    };
    this.#applyEntries(applied, this.#entries.length - entriesBehind);
    this.#off.delete(id);
    this.#nodes.set(id, node);
  }

  stop(id: string): void {
    const node = this.#nodes.get(id)!;
    node.isDead = true;
    this.#off.add(id);
    if (this.#raft.leader === id) this.#raft.leader = this.ids.find((other) => !this.#off.has(other))!;
  }

  /**
   * Runs `command` at the node, which is killed at a step of its own or of the command. Returns whether it was killed:
   * if not, it has fewer steps.
   */
  async killDuring(death: Death, command: (certificates: Certificates) => Promise<unknown>): Promise<boolean> {
    this.#death = death;
    this.#steps = 0;
    const died = new Promise<void>((resolve) => (this.#onDeath = resolve));
    const done = this.repeat(command).then(() => this.settle(() => this.#death === null));
    await Promise.race([died, done]);
    const wasKilled = this.#death === null;
    this.#death = null;
    return wasKilled;
  }

  once(command: (certificates: Certificates) => Promise<unknown>): Promise<unknown> {
    return command(this.#nodes.get(this.#raft.leader)!.certificates);
  }

  /** Runs a command at the leader until it succeeds, as a user does. */
  async repeat(command: (certificates: Certificates) => Promise<unknown>): Promise<void> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        await this.once(command);
        return;
      } catch (error) {
        if (attempt === 50) throw error;
        await pause(2);
      }
    }
  }

  /** Waits until nothing is missing at the nodes that are on, or until `isOver`. */
  async settle(isOver = (): boolean => false): Promise<void> {
    for (let look = 1; !isOver() && this.problems().length > 0; look += 1) {
      if (look === 2_000) throw new Error(this.problems().join("; "));
      await pause(2);
    }
  }

  /** What is missing or left over, according to the files and the replicated state. */
  problems(): readonly string[] {
    const authorities = listAuthorities(this.log.state);
    const [signing] = authorities;
    if (signing === undefined) return ["there is no authority"];
    const authority = new X509Certificate(Buffer.from(signing.certificate, "base64"));
    return this.ids
      .filter((id) => !this.#off.has(id))
      .flatMap((id) => {
        const { keys } = this.#nodes.get(id)!;
        const isCertified = keys.own !== null && isIssuedBy(keys.own.certificate, authority);
        const canSign = keys.sealKey !== null && unseal(signing.sealedKey, signing.pin, keys.sealKey) !== null;
        const trusted = keys.pins.toSorted().join();
        return [
          ...(isCertified ? [] : [`${id} has no certificate`]),
          ...(canSign ? [] : [`${id} has no seal key`]),
          ...(keys.isClosed ? [] : [`${id} accepts plain connections`]),
          ...(trusted ===
          authorities
            .map(({ pin }) => pin)
            .toSorted()
            .join()
            ? []
            : [`${id} trusts ${trusted}`]),
        ];
      });
  }

  #advanceClock(): void {
    this.#clockMs += turnMs;
    for (const node of this.#nodes.values()) {
      if (node.isDead) continue;
      if (node.turnsBehind > 0) node.turnsBehind -= 1;
      else this.#applyEntries(node.applied);
      node.certificates.maintain();
    }
  }

  #commit(envelope: Envelope): Reply {
    this.entriesInTime -= 1;
    if (this.entriesInTime < 0) {
      this.#uncommitted.push(envelope);
      throw new UserError("NO_QUORUM", "no quorum in time");
    }
    for (const earlier of this.#uncommitted.splice(0)) this.#commit(earlier);
    this.#entries.push(envelope);
    return this.log.send(envelope).reply;
  }

  #applyEntries(to: StateLog, count = this.#entries.length): void {
    const first = this.log.index - this.#entries.length;
    for (const entry of this.#entries.slice(to.index - first, Math.max(0, count))) to.send(entry);
  }

  /** Each step of the node that shall die can be its last: before it takes place, or after. */
  async #step<T>(node: NodeOfRoom, work: () => Promise<T>): Promise<T> {
    if (node.isDead || this.#isEnd(node)) return never;
    const before = filesIn(node.directory);
    const result = await work();
    if (node.isDead) return never;
    const after = filesIn(node.directory);
    const changed = [...after.keys()].filter((name) => before.get(name) !== after.get(name));
    // If a step has changed several files, the node may also die when only some of them are on the disk.
    for (const name of changed.length > 1 ? changed : []) {
      if (!this.#isEnd(node)) continue;
      const former = before.get(name);
      if (former === undefined) rmSync(join(node.directory, name));
      else writeFileSync(join(node.directory, name), former);
      return never;
    }
    return this.#isEnd(node) ? never : result;
  }

  #isEnd(node: NodeOfRoom): boolean {
    if (this.#death?.node !== node.id) return false;
    this.#steps += 1;
    if (this.#steps !== this.#death.step) return false;
    this.#death = null;
    this.stop(node.id);
    this.#onDeath();
    return true;
  }

  #optionsOf(id: string, applied: StateLog, self: () => NodeOfRoom): CertificatesOptions {
    const room = this;
    const step = <T>(work: () => Promise<T>): Promise<T> => this.#step(self(), work);
    const raft = {
      configurations: this.#raft.configurations,
      commitIndex: 1,
      get leader() {
        return room.#raft.leader;
      },
      get role() {
        return room.#raft.leader === id ? "Leader" : "Follower";
      },
    };
    const requests = {
      linearize: async () => this.#applyEntries(applied),
      nextChange: () => pause(1),
      execute: (envelope: Envelope) =>
        step(async () => {
          const reply = this.#commit(envelope);
          this.#applyEntries(applied);
          if (!reply.ok) throw new UserError(reply.code, reply.message);
          return reply;
        }),
    };
    const transport = {
      connected: (other: string) => !this.#off.has(other),
      refuseAgain: () => {},
      forward: (to: string, _group: string, body: Buffer) => step(() => this.#ask(id, to, body)),
    };
    return {
      self: id,
      groupMember: { state: applied.state, raft },
      requests,
      transport: () => transport,
      get keys() {
        return withSteps(self().keys, step);
      },
      clock: () => this.#clockMs,
      log: { info: () => {}, debug: () => {}, warn: (message: string) => this.warnings.push(`${id}: ${message}`) },
      identity: { clusterId: "cluster-1" },
      trace: { clock: 0, flush: () => {}, observe: () => {} },
    } as unknown as CertificatesOptions;
  }

  async #ask(from: string, to: string, body: Buffer): Promise<Buffer> {
    const node = this.#nodes.get(to)!;
    // Nodes reconnect to one that has started again later than it does to them.
    if (node.isDead || node.turnsBehind > 0) throw new UserError("UNREACHABLE", `${to} is not connected`);
    const { keyQuestion } = JSON.parse(body.toString()) as { keyQuestion: KeyQuestion };
    const death = new Promise<never>((_, reject) => {
      const timer = setInterval(() => {
        if (!node.isDead) return;
        clearInterval(timer);
        reject(new UserError("OUTCOME_UNKNOWN", `${to} has died`));
      }, 1);
      onTestFinished(() => clearInterval(timer));
    });
    const answer = await Promise.race([node.certificates.answer(from, keyQuestion), death]);
    return Buffer.from(JSON.stringify({ clock: 0, answer }));
  }
}

/**
 * Waits, and lets Node.js handle finished reads and writes of files. It does not while timers are due again as soon as
 * they have run, as those of two loops that only wait with `delay`. Then a node would never finish writing its keys.
 */
async function pause(ms: number): Promise<void> {
  await delay(ms);
  await nextImmediate();
}

/** Returns the keys. Each call that writes files is a step. */
function withSteps(keys: NodeKeys, step: <T>(work: () => Promise<T>) => Promise<T>): NodeKeys {
  return new Proxy(keys, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === "function" ? (...given: unknown[]) => step(() => value.apply(target, given)) : value;
    },
  });
}

function filesIn(directory: string): ReadonlyMap<string, string> {
  try {
    return new Map(readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), "utf8")]));
  } catch {
    return new Map();
  }
}
