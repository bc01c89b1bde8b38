/** Reads the parts of the traces that pages show, once for all tabs, and follows them while they are visible. */

import { setTimeout as delay } from "node:timers/promises";
import { inParallel } from "../../base/serial-queue.ts";
import type { TraceLine } from "../../trace/event.ts";
import { isShard } from "../../trace/group-names.ts";
import { type Landmark, Landmarks, type Subject } from "../timeline/landmarks.ts";
import { stepId } from "../timeline/step-context.ts";
import { membersOf, votes } from "../views/cluster-state.ts";
import type { Reading } from "../views/timeline-page.ts";
import type { DaemonLink } from "./daemon-link.ts";
import { NodeLines, type TraceStart } from "./node-lines.ts";
import { reportBug } from "./repeater.ts";

const roundMs = 2_000;
const inSightMs = 5_000;
const keptReadings = 8;
const requestsAtOnce = 8;
/** A section of messages, in ticks of the logical clock around its anchor. */
const section = { before: 20, after: 60, entriesBefore: 16 };

/** Returns the shard of a line; empty for `meta`. Each shard has its own leaders, terms and indexes. */
const shardOf = (line: TraceLine): string => ("group" in line && isShard(line.group) ? line.group : "");

/** Lines of several nodes. */
interface Source<Item> {
  readonly start: TraceStart;
  readonly anchor?: string;
  /** Returns false if no later line of this node is needed. */
  readonly take: (line: TraceLine) => boolean;
  readonly items: () => readonly Item[];
}

class Follower<Item> {
  seenMs = 0;
  /** The index of the entry at which a workload's timeline begins. */
  fromIndex: number | undefined;
  /** The nodes to read besides the voters. Null: all members. */
  nodes: readonly string[] | null = null;
  /** Null until the first round is over. */
  reading: Reading<Item> | null = null;
  readonly #link: DaemonLink;
  readonly #open: (signal: AbortSignal) => Promise<Source<Item> | null>;
  readonly #lines = new Map<string, NodeLines | "complete" | { readonly damage: string }>();
  #source: Source<Item> | null = null;
  #isRunning = false;

  constructor(link: DaemonLink, open: (signal: AbortSignal) => Promise<Source<Item> | null>) {
    this.#link = link;
    this.#open = open;
  }

  async run(changed: () => void, signal: AbortSignal): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    while (!signal.aborted && Date.now() - this.seenMs < inSightMs) {
      await this.#round(signal).catch(reportBug);
      changed();
      await delay(roundMs, null, { ref: false });
    }
    this.#isRunning = false;
    // Drop the result, so that a page that is opened later does not show stale rows as complete.
    this.reading = null;
  }

  async #round(signal: AbortSignal): Promise<void> {
    const source = (this.#source ??= await this.#open(signal));
    const missing = new Map<string, string>();
    const members = membersOf({ own: this.#link.status }).filter(
      (one) => votes(one) || (this.nodes?.includes(one.id) ?? true),
    );
    if (source !== null)
      await inParallel(members, requestsAtOnce, ({ id }) =>
        this.#read(id, source, signal).catch((error: Error) => void missing.set(id, error.message)),
      );
    this.reading = { items: source?.items() ?? [], missing, anchor: source?.anchor };
  }

  async #read(node: string, { start, take }: Source<Item>, signal: AbortSignal): Promise<void> {
    const lines = this.#lines.get(node) ?? new NodeLines(this.#link, node, start);
    if (lines === "complete") return;
    if ("damage" in lines) throw new Error(lines.damage);
    this.#lines.set(node, lines);
    try {
      await lines.read((line) => take(line) || (this.#lines.set(node, "complete"), false), signal);
    } catch (error) {
      // Remember the damage and do not retry, because a retry would deliver the lines before it again.
      const { code = "", message } = error as NodeJS.ErrnoException;
      if (code === "TRACE_INVALID" || code.startsWith("Z_")) this.#lines.set(node, { damage: message });
      throw error;
    }
  }
}

export class TraceReadings {
  readonly #link: DaemonLink;
  readonly #changed: () => void;
  readonly #signal: AbortSignal;
  readonly #stories = new Map<string, Follower<Landmark>>();
  readonly #sections = new Map<string, Follower<TraceLine>>();

  constructor(link: DaemonLink, changed: () => void, signal: AbortSignal) {
    this.#link = link;
    this.#changed = changed;
    this.#signal = signal;
  }

  /** Returns the lines about a workload from `fromIndex` on; null until they are read. `nodes` have hosted it. */
  story(subject: Subject, fromIndex: number, nodes: readonly string[]): Reading<Landmark> | null {
    const open = async (): Promise<Source<Landmark>> => {
      const byNode = new Map<string, Landmarks>();
      const take = (line: TraceLine): true => {
        if (shardOf(line) !== "") return true;
        const landmarks = byNode.get(line.node) ?? new Landmarks(subject);
        byNode.set(line.node, landmarks);
        landmarks.add(line);
        return true;
      };
      return { start: { fromIndex }, take, items: () => [...byNode.values()].flatMap(({ all }) => all) };
    };
    const key = subject.uuid ?? subject.name;
    // Older events may have arrived since the reading began.
    if (fromIndex < (this.#stories.get(key)?.fromIndex ?? 0)) this.#stories.delete(key);
    const reading = this.#see(this.#stories, key, open, nodes);
    const follower = this.#stories.get(key);
    if (follower !== undefined) follower.fromIndex ??= fromIndex;
    return reading;
  }

  /** Returns the lines around `at`, which is `NODE:SEQ` or the index of an entry; null until they are read. */
  section(at: string): Reading<TraceLine> | null {
    const open = async (signal: AbortSignal): Promise<Source<TraceLine> | null> => {
      const anchor = await this.#find(at, signal);
      if (anchor === null) return null;
      const { clock } = anchor.line;
      const lines: TraceLine[] = [];
      const take = (line: TraceLine): boolean => {
        const isBeyond = line.clock > clock + section.after;
        if (!isBeyond && line.clock >= clock - section.before && shardOf(line) === shardOf(anchor.line))
          lines.push(line);
        return !isBeyond;
      };
      const start = { fromIndex: Math.max(1, anchor.index - section.entriesBefore) };
      return { start, take, items: () => lines, anchor: stepId(anchor.line) };
    };
    return this.#see(this.#sections, at, open, null);
  }

  /** Returns the line, and the commit index of its node then. For an entry, that is the line that commits it. */
  async #find(at: string, signal: AbortSignal): Promise<{ readonly line: TraceLine; readonly index: number } | null> {
    const [, node = "", number = ""] = /^(?:([\w-]+):)?(\d{1,15})$/.exec(at) ?? [];
    if (number === "") return null;
    const wanted = Number(number);
    const found: { line?: TraceLine; index: number } = { index: 0 };
    const take = (line: TraceLine): boolean => {
      if ("commitIndex" in line && shardOf(line) === "") found.index = line.commitIndex;
      if (node === "" ? found.index >= wanted : line.seq === wanted) found.line = line;
      return found.line === undefined;
    };
    const start = node === "" ? { fromIndex: wanted } : { afterSeq: Math.max(0, wanted - 1) };
    await new NodeLines(this.#link, node, start).read(take, signal).catch(reportBug);
    return found.line === undefined ? null : { line: found.line, index: found.index };
  }

  #see<Item>(
    followers: Map<string, Follower<Item>>,
    key: string,
    open: (signal: AbortSignal) => Promise<Source<Item> | null>,
    nodes: readonly string[] | null,
  ): Reading<Item> | null {
    const follower = followers.get(key) ?? new Follower(this.#link, open);
    // The map is in the order of use.
    followers.delete(key);
    followers.set(key, follower);
    for (const old of [...followers.keys()].slice(0, -keptReadings)) followers.delete(old);
    Object.assign(follower, { seenMs: Date.now(), nodes });
    void follower.run(this.#changed, this.#signal);
    return follower.reading;
  }
}
