/**
 * The golden logs of level 5. `fifth-level.jsonl.br` has the results of the logs of level 4 at this level.
 * `fifth-level-own.jsonl.br` has logs of its own with their results; `make-fifth-level.ts` writes both.
 */

import { digest } from "../../src/machine/state/state.ts";
import { GoldenPlayer, goldenLogOf, type Step } from "./golden-log.ts";
import { machine } from "./second-level.ts";
import { digits } from "./third-level.ts";

export const fifthLevelLog = goldenLogOf("fifth-level");
export const fifthLevelOwnLog = goldenLogOf("fifth-level-own");

export interface OwnLog {
  readonly steps: readonly Step[];
  /** The beginning of the digest after each step. */
  readonly digests: string;
}

export function playerOfFifth(): GoldenPlayer {
  return new GoldenPlayer({ ...machine, apply: (state, entry) => machine.apply(state, entry, 5) });
}

/** Returns the digests, and the kinds of the commands that were accepted. */
export function playOwn(steps: readonly Step[]): { readonly digests: string; readonly accepted: readonly string[] } {
  const player = playerOfFifth();
  const accepted: string[] = [];
  const digests = steps.map((step) => {
    const { reply } = player.play(step) as { reply?: { ok: boolean } };
    if (reply?.ok === true && "text" in step) accepted.push(JSON.parse(step.text).command.kind);
    return digest(player.state).slice(0, digits);
  });
  return { digests: digests.join(""), accepted };
}
