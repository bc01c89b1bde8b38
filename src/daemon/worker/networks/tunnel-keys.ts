/**
 * The keys between this machine and the other workers of its encrypted networks. The receiver of packets makes the key,
 * and tells it once, to the sender. Only the two kernels keep it.
 *
 *     sender                                     receiver
 *     "I send with key 7" ─────────────────────► deletes all its keys for this sender but 7
 *                                                if it lacks 7, or a new key is wanted: installs key 8
 *     installs 8, deletes 7 ◄─────────────────── key 8
 *
 * Each sender asks again and again. So the receiver accepts the old key until the next question, and a lost answer or
 * a reboot needs no other step.
 */

import { UserError } from "../../../base/errors.ts";
import { parseIp } from "../../../base/ip-address.ts";
import { SerialQueue } from "../../../base/serial-queue.ts";
import type { NetworkPlan } from "../../../core/state-machine/model/networks/network-plan.ts";
import type { NodeId } from "../../../core/state-machine/model/records.ts";
import type { Clock } from "../../../core/loops/ports.ts";
import type { TunnelKeyRequest, TunnelKeyResponse } from "../../../transport/messages.generated.ts";
import type { Association, Esp, EspKey } from "../../../drivers/network/esp.ts";
import type { Log } from "../../host/log.ts";

export interface TunnelKeysOptions {
  readonly esp: Pick<Esp, "demand" | "associations" | "add" | "delete">;
  readonly newKey: () => EspKey;
  /** Calls `answer` of another worker. Must throw unless the connection is encrypted. */
  readonly ask: (node: NodeId, request: TunnelKeyRequest) => Promise<TunnelKeyResponse>;
  readonly clock: Clock;
  readonly log: Pick<Log, "warn">;
}

interface Peer {
  readonly node: NodeId;
  readonly out: Way;
  readonly in: Way;
  askAtMs: number;
  /** A key that an earlier daemon has installed counts as old. */
  renewAtMs: number;
  isAsked: boolean;
  /** Why the last question has failed, or empty. */
  problem: string;
}

type Way = Omit<Association, "spi">;

export const keyLifeMs = 8 * 3_600_000;
export const askEveryMs = 30_000;
const retryMs = 1_000;

export class TunnelKeys {
  readonly #options: TunnelKeysOptions;
  #peers: ReadonlyMap<NodeId, Peer> = new Map();
  /** Serializes the changes to the kernel. No queued task waits for another worker. */
  readonly #queue = new SerialQueue();
  #isStopped = false;

  constructor(options: TunnelKeysOptions) {
    this.#options = options;
  }

  /** Must be awaited before tunnels are made, and called again from time to time. It does not wait for keys. */
  async follow(plans: readonly NetworkPlan[]): Promise<void> {
    const encrypted = plans.filter(({ isEncrypted }) => isEncrypted);
    const peers = encrypted.flatMap(({ self, peers }) => peers.map((one) => this.#peer(one.node, self.host, one.host)));
    if (peers.length === 0 && this.#peers.size === 0) return;
    this.#peers = new Map(peers.map((peer) => [peer.node, peer]));
    const { esp } = this.#options;
    await this.#withLock(async () => {
      await esp.demand();
      const present = await esp.associations();
      const needed = new Set<Association>();
      for (const peer of this.#peers.values()) {
        const ways = [along(peer.in, present), along(peer.out, present)];
        for (const association of ways.flat()) needed.add(association);
        if (ways.some((found) => found.length === 0)) peer.askAtMs = 0;
      }
      await esp.delete(present.filter((association) => !needed.has(association)));
    }).catch((error: unknown) => this.#options.log.warn("packets cannot be encrypted", { error: String(error) }));
    void this.maintain();
  }

  /** Must be called periodically. Resolves when the questions that it has asked are answered. */
  async maintain(): Promise<void> {
    const nowMs = this.#options.clock();
    const due = [...this.#peers.values()].filter(({ isAsked, askAtMs }) => !isAsked && askAtMs <= nowMs);
    await Promise.all(due.map((peer) => this.#ask(peer)));
  }

  /** Answers the question of a sender. The caller must have proved that it is `node`. */
  async answer(node: NodeId, { spi, renew, lacksKey }: TunnelKeyRequest): Promise<TunnelKeyResponse> {
    const { esp, newKey } = this.#options;
    const peer = this.#peers.get(node);
    if (peer === undefined) throw new UserError("WRONG_STATE", "the other worker has not joined the network yet");
    if (lacksKey) peer.askAtMs = 0;
    return this.#withLock(async () => {
      const present = along(peer.in, await esp.associations());
      await esp.delete(present.filter((association) => association.spi !== spi));
      if (!renew && present.some((association) => association.spi === spi)) return { spi: 0, key: "" };
      const key = newKey();
      await esp.add(peer.in, key);
      return key;
    });
  }

  /** Returns the workers from which this one cannot get a key, and why. */
  problems(): readonly { readonly node: NodeId; readonly problem: string }[] {
    return [...this.#peers.values()].filter(({ problem }) => problem !== "");
  }

  /** Resolves when nothing is being changed any more. The keys continue to work. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#peers = new Map();
    await this.#queue.settled();
  }

  #peer(node: NodeId, own: string, other: string): Peer {
    const known = this.#peers.get(node);
    if (known?.out.from === own && known.out.to === other) return known;
    const ways = { out: { from: own, to: other }, in: { from: other, to: own } };
    return { node, ...ways, askAtMs: 0, renewAtMs: 0, isAsked: false, problem: "" };
  }

  async #ask(peer: Peer): Promise<void> {
    const { clock, log } = this.#options;
    peer.isAsked = true;
    peer.askAtMs = clock() + askEveryMs;
    try {
      await this.#fetch(peer);
      peer.problem = "";
    } catch (error) {
      const problem = error instanceof Error ? error.message : String(error);
      // Do not log `WRONG_STATE`: the first request often arrives before the other worker has applied the entry.
      if (problem !== peer.problem && !(error instanceof UserError && error.code === "WRONG_STATE"))
        log.warn("there is no new key for packets to another worker", { peer: peer.node, error: problem });
      peer.problem = problem;
      peer.askAtMs = Math.min(peer.askAtMs, clock() + retryMs);
    }
    peer.isAsked = false;
  }

  async #fetch(peer: Peer): Promise<void> {
    const { esp, ask, clock } = this.#options;
    const present = await this.#withLock(() => esp.associations());
    const former = along(peer.out, present);
    const renew = clock() >= peer.renewAtMs || former.length > 1;
    const lacksKey = along(peer.in, present).length === 0;
    const key = await ask(peer.node, { spi: former[0]?.spi ?? 0, renew, lacksKey });
    if (key.key === "") return;
    await this.#withLock(async () => {
      if (this.#peers.get(peer.node) !== peer) return;
      await esp.add(peer.out, key);
      await esp.delete(former);
      peer.renewAtMs = clock() + keyLifeMs;
    });
  }

  #withLock<T>(work: () => Promise<T>): Promise<T> {
    if (this.#isStopped) return Promise.reject(new UserError("WRONG_STATE", "the daemon stops"));
    return this.#queue.run(work);
  }
}

/** The kernel may spell an IPv6 address differently. */
function along(way: Way, associations: readonly Association[]): readonly Association[] {
  const isSame = (one: string, other: string): boolean =>
    one === other || parseIp(one)?.value === parseIp(other)?.value;
  return associations.filter(({ from, to }) => isSame(from, way.from) && isSame(to, way.to));
}
