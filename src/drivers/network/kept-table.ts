/** Keeps one table of nftables as it was set. An admin may delete it, but also empty a set or switch the table off. */

import { fallBack } from "../../base/os/expected-errors.ts";
import type { Rules } from "./filter-rules.ts";
import type { runTool } from "./tools.ts";

export class KeptTable {
  readonly #name: string;
  /** The listing of the table right after this daemon installed it. */
  #listed: string | null = null;

  constructor(name: string) {
    this.#name = name;
  }

  /** `listed` is the present listing of the table; empty if there is none. */
  async keep({ script, mark }: Rules, listed: string, run: typeof runTool): Promise<void> {
    if (listed.includes(mark) && listed.trim() === this.#listed) return;
    this.#listed = null;
    await run(["nft", "-f", "-"], script);
    this.#listed = (await run(["nft", "list", "table", ...this.#name.split(" ")]).catch(fallBack(""))).trim();
  }
}
