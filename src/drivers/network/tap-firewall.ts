/** Keeps the firewall rules of the taps of one network namespace in the kernel (`firewall-scripts.ts`). */

import { SerialQueue } from "../../base/serial-queue.ts";
import { fullAnswers } from "../../core/state-machine/model/networks/firewall.ts";
import { type FoundFilter, readFirewall } from "./firewall-listing.ts";
import { markFilter, markFilterDeletion, sharedScript, tapDeletion, type TapRules } from "./firewall-scripts.ts";
import { strayDeletion, strayFlush, tapScript, unusedTableDeletion } from "./firewall-scripts.ts";
import { runTool, ToolError } from "./tools.ts";

/** By tap device. Null: the tap is open. */
export type WantedRules = ReadonlyMap<string, TapRules | null>;

type TapTest = (tap: string) => boolean;

/** The problem of a tap whose rules cannot be listed. */
export const unreadable = "nft or tc does not work";

export class TapFirewall {
  readonly #run: typeof runTool;
  readonly #queue = new SerialQueue();
  /** By tap: the script that this daemon has run last, and how the kernel listed the result. */
  readonly #installed = new Map<string, { readonly script: string; readonly listing: string }>();

  /** `run` runs a program in the namespace. */
  constructor(run: typeof runTool) {
    this.#run = run;
  }

  read(taps: readonly string[]): Promise<ReadonlyMap<string, FoundFilter>> {
    return this.#queue.run(async () => (await readFirewall(taps, this.#run)).filters);
  }

  /**
   * Changes what differs, and reads the result back. Returns why taps lack their rules, or `fullAnswers`. The taps
   * must exist, unless they are to be open. `wanted` is called when it is the turn of this call. The rules of another
   * tap are deleted if `isAbandoned` says so; they may be of another daemon, or have returned with a saved ruleset.
   */
  keep(wanted: () => WantedRules, isAbandoned: TapTest = () => false): Promise<ReadonlyMap<string, string>> {
    return this.#queue.run(() => this.#keep(wanted(), isAbandoned));
  }

  /**
   * A tap gets its chains before the filter that needs their mark, and loses them after it. The chains change in one
   * transaction. So there is no moment in which everything is open or closed.
   */
  async #keep(wanted: WantedRules, isAbandoned: TapTest): Promise<ReadonlyMap<string, string>> {
    const taps = [...wanted.keys()];
    const { filters, tapsInTable, hasTable, strays } = await readFirewall(taps, this.#run);
    const scripts = new Map([...wanted].flatMap(([tap, rules]) => (rules ? [[tap, tapScript(tap, rules)]] : [])));
    const open = taps.filter((tap) => !scripts.has(tap));
    const outdated = [...scripts].filter(([tap, script]) => !this.#isInstalled(tap, script, filters.get(tap)));
    const unguarded = [...scripts.keys()].filter((tap) => filters.get(tap)?.hasMarkFilter !== true);
    const opening = open.filter((tap) => filters.get(tap)?.hasAnyFilter === true);
    const leftOver = [
      ...open.filter((tap) => filters.get(tap)?.hasParts === true),
      ...tapsInTable.filter((tap) => !wanted.has(tap) && isAbandoned(tap)),
    ];
    for (const tap of [...open, ...leftOver, ...outdated.map(([name]) => name)]) this.#installed.delete(tap);
    const flushes = strayFlush(strays);
    const isUnused = hasTable && scripts.size === 0 && tapsInTable.every((tap) => leftOver.includes(tap));
    const changes = outdated.length + unguarded.length + opening.length + leftOver.length + flushes.length;
    const full = [...scripts.keys()].filter((tap) => filters.get(tap)?.isFull === true);
    if (changes === 0 && !isUnused)
      return new Map([...full.map((tap) => [tap, fullAnswers] as const), ...unreadIn(filters)]);

    const rulesError = await this.#nft([...flushes, ...outdated.map(([, script]) => script)]);
    // Also after that error: a guest without its rules is cut off, not open.
    const filterError = await this.#tc([...unguarded.map(markFilter), ...opening.map(markFilterDeletion)]);
    const deletionError = await this.#nft(leftOver.map(tapDeletion));
    const strayError = await this.#nft(strayDeletion(strays));
    // It is refused if another daemon has just added a tap.
    if (isUnused) await this.#nft([unusedTableDeletion]);

    const { filters: after, strays: left } = await readFirewall(taps, this.#run);
    const problems = unreadIn(after);
    for (const [tap, { listing, hasParts, hasMarkFilter, hasAnyFilter }] of after) {
      const script = scripts.get(tap);
      const isNew = outdated.some(([name]) => name === tap);
      if (strayFlush(left).length > 0) problems.set(tap, rulesError ?? strayError ?? interference);
      else if (script === undefined) {
        if (hasAnyFilter || hasParts) problems.set(tap, filterError ?? deletionError ?? interference);
      } else if (listing === null || (isNew && rulesError !== null)) problems.set(tap, rulesError ?? interference);
      else if (!hasMarkFilter) problems.set(tap, filterError ?? interference);
      else if (isNew) this.#installed.set(tap, { script, listing });
    }
    return problems;
  }

  #isInstalled(tap: string, script: string, found: FoundFilter | undefined): boolean {
    const installed = this.#installed.get(tap);
    return installed?.script === script && installed.listing === found?.listing;
  }

  #nft(scripts: readonly string[]): Promise<string | null> {
    return this.#attempt(["nft", "-f", "-"], scripts.length === 0 ? "" : sharedScript + scripts.join(""));
  }

  #tc(batches: readonly string[]): Promise<string | null> {
    return this.#attempt(["tc", "-force", "-batch", "-"], batches.join(""));
  }

  /** Returns the complaint of the program, or null. */
  async #attempt(command: readonly string[], input: string): Promise<string | null> {
    try {
      if (input !== "") await this.#run(command, input);
      return null;
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      return `${command[0]}: ${error.message}`;
    }
  }
}

const interference = "another program changes the rules of the tap device";

/** A tap that is to be open may still be closed if its rules cannot be listed. */
function unreadIn(filters: ReadonlyMap<string, FoundFilter>): Map<string, string> {
  return new Map([...filters].flatMap(([tap, { isKnown }]) => (isKnown ? [] : [[tap, unreadable]])));
}

/** For the taps on the bridges of this machine. */
export const machineFirewall = new TapFirewall(runTool);
