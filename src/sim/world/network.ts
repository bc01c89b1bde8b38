/**
 * The simulated network. It can delay, lose, duplicate and reorder messages, and cut links in one direction. It never
 * corrupts them.
 */

import type { NodeId } from "../../core/raft/message.ts";
import type { Chance } from "./chance.ts";
import type { Scheduler } from "./scheduler.ts";

/** Properties of links, the same for all of them. */
export interface LinkQuality {
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  readonly dropChance: number;
  readonly duplicateChance: number;
  /** Probability that a message takes up to `lateMs` longer. */
  readonly lateChance: number;
  readonly lateMs: number;
  /** Whether messages of one link may overtake each other. */
  readonly reorder: boolean;
}

export const goodLinks: LinkQuality = {
  minDelayMs: 0.2,
  maxDelayMs: 2,
  dropChance: 0,
  duplicateChance: 0,
  lateChance: 0,
  lateMs: 0,
  reorder: false,
};

export interface NetworkStats {
  messages: number;
  dropped: number;
  duplicated: number;
  late: number;
}

/** The connection from one node or client to another, in one direction. */
export interface Link {
  readonly from: string;
  readonly to: string;
  /** The number of cuts of this link. Cuts may overlap, and each is repaired separately. */
  cuts: number;
  lastArrivalMs: number;
}

export class Network {
  readonly stats: NetworkStats = { messages: 0, dropped: 0, duplicated: 0, late: 0 };
  quality: LinkQuality = goodLinks;
  /** Returns true if the connection between two nodes is refused by one of them. */
  refuses: ((from: string, to: string) => boolean) | null = null;
  readonly #scheduler: Scheduler;
  readonly #chance: Chance;
  /** By sender, then by receiver. A joined key would cost more than all other work of this class. */
  readonly #links = new Map<string, Map<string, Link>>();

  constructor(scheduler: Scheduler, chance: Chance) {
    this.#scheduler = scheduler;
    this.#chance = chance;
  }

  /** Sends a message from `from` to `to`. `deliver` is called there zero, one or two times. */
  carry(from: string, to: string, deliver: () => void): void {
    const { quality, stats } = this;
    const link = this.#link(from, to);
    stats.messages += 1;
    if (link.cuts > 0 || this.refuses?.(from, to) === true || this.#chance.happens(quality.dropChance)) {
      stats.dropped += 1;
      return;
    }
    this.#scheduleDelivery(link, deliver);
    if (!this.#chance.happens(quality.duplicateChance)) return;
    stats.duplicated += 1;
    this.#scheduleDelivery(link, deliver);
  }

  isCut(one: string, other: string): boolean {
    return this.#link(one, other).cuts + this.#link(other, one).cuts > 0;
  }

  #link(from: string, to: string): Link {
    let links = this.#links.get(from);
    if (links === undefined) this.#links.set(from, (links = new Map()));
    let link = links.get(to);
    if (link === undefined) links.set(to, (link = { from, to, cuts: 0, lastArrivalMs: 0 }));
    return link;
  }

  #scheduleDelivery(link: Link, deliver: () => void): void {
    const { minDelayMs, maxDelayMs, lateChance, lateMs, reorder } = this.quality;
    const late = this.#chance.happens(lateChance) ? this.#chance.between(0, lateMs) : 0;
    if (late > 0) this.stats.late += 1;
    let arrival = this.#scheduler.nowMs + this.#chance.between(minDelayMs, maxDelayMs) + late;
    if (!reorder) arrival = Math.max(arrival, link.lastArrivalMs);
    link.lastArrivalMs = arrival;
    this.#scheduler.at(arrival, () => {
      if (link.cuts > 0 || this.refuses?.(link.from, link.to) === true) this.stats.dropped += 1;
      else deliver();
    });
  }

  /** Cuts the link from `from` to `to`, also for messages in transit. Returns the links to pass to `repair`. */
  cut(from: NodeId, to: NodeId): readonly Link[] {
    const link = this.#link(from, to);
    link.cuts += 1;
    return [link];
  }

  /** Cuts the links in both directions between every node of `one` and every node of `other`. */
  separate(one: readonly NodeId[], other: readonly NodeId[]): readonly Link[] {
    return one.flatMap((a) => other.flatMap((b) => [...this.cut(a, b), ...this.cut(b, a)]));
  }

  /** Removes one cut from each of these links. */
  repair(links: readonly Link[]): void {
    for (const link of links) link.cuts = Math.max(0, link.cuts - 1);
  }

  heal(): void {
    for (const links of this.#links.values()) for (const link of links.values()) link.cuts = 0;
  }
}
