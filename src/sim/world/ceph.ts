/**
 * A simulated Ceph, with the laws of `spec/SharedVolumes.tla`. It has no lock, because a lock is no fence: only the
 * blocklist stops a write. The content of an image is a text that names its last write.
 */

import type { ImageNotes } from "../../machine/model/shared-volume-record.ts";
import type { Chance } from "./chance.ts";
import type { Scheduler } from "./scheduler.ts";

/** The content of an image while a replacement is half done. */
export const mixture = "a mixture";

/** An OSD learns of an entry of the blocklist within this time, or from a client that has a newer map. */
const mapLagMs = 2_000;

export interface Image {
  readonly name: string;
  content: string;
  readonly snapshots: Map<string, string>;
  /** The metadata: the addresses of writers, and the copies of replacements by their turns. */
  readonly addresses: Set<string>;
  readonly copies: Map<number, { readonly before: string; isDone: boolean }>;
  /** Only the simulator knows these: the last client that could begin to write, and what a guest may find. */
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
  /** While it is down or full, requests and writes wait. */
  isDown = false;
  /** The names of the hosts that do not reach it. */
  readonly cutOff = new Set<string>();
  /** The hosts of a recovered cluster, until an admin confirms the pool. */
  readonly unconfirmed = new Set<string>();
  readonly stats = { writes: 0, refusedWrites: 0 };
  readonly #blocklist = new Map<string, { enforcedFromMs: number; readonly untilMs: number }>();
  readonly #scheduler: Scheduler;
  readonly #report: (problem: string) => void;
  #lastNonce = 0;

  constructor(scheduler: Scheduler, chance: Chance, report: (problem: string) => void) {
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
    const notes = { addresses: new Set<string>(), copies: new Map() };
    this.images.set(name, {
      name,
      content,
      snapshots: new Map(),
      ...notes,
      newest: null,
      promised: new Set([content]),
    });
  }

  connect(image: Image, host: string, connections: number): Client {
    const { nowMs } = this.#scheduler;
    for (const entry of this.#blocklist.values()) entry.enforcedFromMs = Math.min(entry.enforcedFromMs, nowMs);
    return { addresses: Array.from({ length: connections }, () => `${host}:0/${++this.#lastNonce}`), image, host };
  }

  /** A further entry for an address replaces the time of the former one. */
  block(address: string, forMs: number): void {
    const { nowMs } = this.#scheduler;
    const enforcedFromMs = this.#blocklist.get(address)?.enforcedFromMs ?? nowMs + this.chance.between(0, mapLagMs);
    this.#blocklist.set(address, { enforcedFromMs, untilMs: nowMs + forMs });
  }

  /** A process can write as long as one of its connections can. */
  isBlocked({ addresses }: Client): boolean {
    const { nowMs } = this.#scheduler;
    return addresses.every((address) => {
      const entry = this.#blocklist.get(address);
      return entry !== undefined && entry.enforcedFromMs <= nowMs && nowMs < entry.untilMs;
    });
  }

  /** From now on, no write of an earlier client may arrive. */
  beginWriting(client: Client): void {
    if (!this.isBlocked(client)) client.image.newest = client;
  }

  /** A guest begins to read the image. */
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

  /** Only the last copy that has begun knows what the image has. */
  notesOf(name: string): ImageNotes {
    const image = this.images.get(name);
    if (image === undefined) return { addresses: [] };
    const last = image.copies.get(Math.max(...image.copies.keys()));
    return { addresses: [...image.addresses], ...(last?.isDone === false && { replacing: last.before }) };
  }
}
