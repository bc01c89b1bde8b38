/**
 * A simulated Ceph, with the invariants of `spec/SharedVolumes.tla`. It has no lock, because a lock is no fence: only
 * the blocklist stops a write. The content of an image is a text that names its last write.
 * `test/system/drivers/ceph-contract.test.ts` compares it with a real Ceph.
 */

import type { Blocklist } from "../../core/loops/ceph/ceph-port.ts";
import type { Chance } from "./chance.ts";
import type { Scheduler } from "./scheduler.ts";

/** The content of an image while a replacement is half done. */
export const mixture = "a mixture";

/** An OSD learns of an entry of the blocklist within this time, or from a client that has a newer map. */
const mapLagMs = 2_000;
const dayMs = 86_400_000;

export interface Image {
  readonly name: string;
  content: string;
  readonly snapshots: Map<string, string>;
  readonly notes: Map<string, string>;
  /** The simulator does not model the layout of disks, so the size stays 0 unless a test sets it. */
  bytes: number;
  /** The processes that have the image open. */
  readonly clients: Set<Client>;
  /** For the checks only: the last client that could begin to write, and the contents that a guest may find. */
  newest: Client | null;
  promised: Set<string>;
}

/** The connections of one process. */
export interface Client {
  readonly addresses: readonly string[];
  readonly image: Image;
  readonly host: string;
}

export class Ceph {
  readonly chance: Chance;
  readonly images = new Map<string, Image>();
  readonly poolNotes = new Set<string>();
  /** Whether the key of the pool may remove entries of the blocklist. */
  mayUnblock = false;
  /** While Ceph is down or full, requests and writes wait. */
  isDown = false;
  /** The names of the hosts that cannot reach Ceph. */
  readonly cutOff = new Set<string>();
  /**
   * The hosts that must not change the pool: those of a recovered cluster until an admin confirms the pool, and those
   * of the former cluster after that.
   */
  readonly unconfirmed = new Set<string>();
  /** The clients that an admin has blocked. */
  readonly doomed = new Set<Client>();
  readonly stats = { writes: 0, refusedWrites: 0 };
  readonly #blocklist = new Map<string, { enforcedFromMs: number; readonly untilMs: number }>();
  readonly #scheduler: Pick<Scheduler, "nowMs">;
  readonly #report: (problem: string) => void;
  #lastNonce = 0;
  #changedMs = 0;

  constructor(scheduler: Pick<Scheduler, "nowMs">, chance: Chance, report: (problem: string) => void) {
    this.#scheduler = scheduler;
    this.chance = chance;
    this.#report = report;
  }

  isReachedBy(host: string): boolean {
    return !this.isDown && !this.cutOff.has(host);
  }

  /** Must be called for each request that changes something. */
  noteChange(host: string, what: string): void {
    if (this.unconfirmed.has(host)) this.#report(`${host} ${what} in a pool that is not confirmed`);
  }

  create(name: string): void {
    const content = "zeros";
    this.images.set(name, {
      name,
      content,
      snapshots: new Map(),
      notes: new Map(),
      bytes: 0,
      clients: new Set(),
      newest: null,
      promised: new Set([content]),
    });
  }

  connect(image: Image, host: string, connections: number): Client {
    const { nowMs } = this.#scheduler;
    for (const entry of this.#blocklist.values()) entry.enforcedFromMs = Math.min(entry.enforcedFromMs, nowMs);
    const addresses = Array.from({ length: connections }, () => `${host}:0/${++this.#lastNonce}`);
    const client = { addresses, image, host };
    image.clients.add(client);
    return client;
  }

  /** Ceph drops the watch of a client that it blocks. */
  watchersOf(name: string): readonly string[] {
    const addresses = [...(this.images.get(name)?.clients ?? [])].flatMap((client) => client.addresses);
    return addresses.filter((address) => !this.#isListed(address));
  }

  /** Adds an address to the blocklist. As in Ceph, an address that is listed already keeps its expiry time. */
  block(address: string, forMs: number): void {
    const { nowMs } = this.#scheduler;
    this.#changedMs = nowMs;
    if (this.#isListed(address)) return;
    this.#blocklist.set(address, { enforcedFromMs: nowMs + this.chance.between(0, mapLagMs), untilMs: nowMs + forMs });
  }

  unblock(address: string): true {
    if (this.#blocklist.delete(address)) this.#changedMs = this.#scheduler.nowMs;
    return true;
  }

  blocklist(): Blocklist {
    const entries = [...this.#blocklist].filter(([address]) => this.#isListed(address));
    return {
      changedMs: this.#changedMs,
      untilMs: new Map(entries.map(([address, { untilMs }]) => [address, untilMs])),
    };
  }

  /** Whether an address is blocked for more than a day. A shorter entry is no fence: the process can write later. */
  #isFenced(address: string): boolean {
    const { nowMs } = this.#scheduler;
    const { enforcedFromMs = Infinity, untilMs = 0 } = this.#blocklist.get(address) ?? {};
    return enforcedFromMs <= nowMs && untilMs > nowMs + dayMs;
  }

  #isListed(address: string): boolean {
    return this.#scheduler.nowMs < (this.#blocklist.get(address)?.untilMs ?? -Infinity);
  }

  /** A process can write as long as one of its connections can. */
  isBlocked({ addresses }: Client): boolean {
    const { nowMs } = this.#scheduler;
    return addresses.every((address) => {
      const entry = this.#blocklist.get(address);
      return entry !== undefined && entry.enforcedFromMs <= nowMs && nowMs < entry.untilMs;
    });
  }

  /** Records `client` as the newest writer, unless it is fenced. From then on, no earlier client's write may arrive. */
  beginWriting(client: Client): void {
    if (!client.addresses.every((address) => this.#isFenced(address))) client.image.newest = client;
  }

  /** Called when a guest begins to read the image. Reports a problem if the content is not among those `promised`. */
  checkContent(client: Client): void {
    const { name, content, promised } = client.image;
    if (this.isBlocked(client) || promised.has(content)) return;
    const found = `the guest on ${client.host} finds ${content} in ${name}`;
    this.#report(content === mixture ? found : `${found}, and has lost ${[...promised].join(" or ")}`);
  }

  /** A write arrives. Returns false if it is refused. */
  write(client: Client, content: string): boolean {
    const { image, host } = client;
    if (this.isBlocked(client)) {
      this.stats.refusedWrites += 1;
      return false;
    }
    if (image.newest !== client) this.#report(`${image.name} has two writers, on ${host} and on ${image.newest?.host}`);
    image.content = content;
    this.stats.writes += 1;
    return true;
  }
}
