/**
 * The golden logs from level 5 on. `fifth-level.jsonl.br` has the results of the logs of level 4 at this level.
 * `fifth-level-own.jsonl.br` has logs of its own with their results; `make-level-logs.ts` writes both.
 */

import { digest } from "../../src/machine/state/state.ts";
import { GoldenPlayer, goldenLogOf, type Step } from "./golden-log.ts";
import { machine } from "./second-level.ts";
import { digits } from "./third-level.ts";

const ordinals: Readonly<Record<number, string>> = { 5: "fifth", 6: "sixth", 7: "seventh", 8: "eighth" };

export const levelLogOf = (level: number): URL => goldenLogOf(`${ordinals[level]}-level`);
export const ownLogOf = (level: number): URL => goldenLogOf(`${ordinals[level]}-level-own`);

export interface OwnLog {
  readonly steps: readonly Step[];
  /** The beginning of the digest after each step. */
  readonly digests: string;
}

export function playerAt(level: number): GoldenPlayer {
  return new GoldenPlayer({ ...machine, apply: (state, entry) => machine.apply(state, entry, level) });
}

/** Returns the digests, and the kinds of the commands that were accepted. */
export function playOwn(
  steps: readonly Step[],
  level: number,
): { readonly digests: string; readonly accepted: readonly string[] } {
  const player = playerAt(level);
  const accepted: string[] = [];
  const digests = steps.map((step) => {
    const { reply } = player.play(step) as { reply?: { ok: boolean } };
    if (reply?.ok === true && "text" in step) accepted.push(JSON.parse(step.text).command.kind);
    return digest(player.state).slice(0, digits);
  });
  return { digests: digests.join(""), accepted };
}
