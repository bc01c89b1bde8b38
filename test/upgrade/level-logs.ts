/**
 * The golden logs from level 5 on. `fifth-level.jsonl.br` has the results of the logs of level 4 at this level.
 * `fifth-level-own.jsonl.br` has logs of its own with their results; `make-level-logs.ts` writes both.
 */

import { levels } from "../../src/core/state-machine/model/level.ts";
import { digest } from "../../src/core/state-machine/state/state.ts";
import { GoldenPlayer, goldenLogOf, type Outcome, type Step } from "./golden-log.ts";
import { machine } from "./second-level.ts";
import { digits } from "./third-level.ts";

const ordinals: Readonly<Record<number, string>> = {
  5: "fifth",
  6: "sixth",
  7: "seventh",
  8: "eighth",
  9: "ninth",
  10: "tenth",
};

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

/** Returns the digests, and what the accepted commands have used of the kinds and fields that the level adds. */
export function playOwn(
  steps: readonly Step[],
  level: number,
): { readonly digests: string; readonly accepted: readonly string[] } {
  const player = playerAt(level);
  const accepted: string[] = [];
  const digests = steps.map((step) => {
    accepted.push(...additionsIn(step, player.play(step), level));
    return digest(player.state).slice(0, digits);
  });
  return { digests: digests.join(""), accepted };
}

/** Returns the kinds and fields of the level that a step has, as `levels` names them; none if it was refused. */
export function additionsIn(step: Step, outcome: Outcome, level: number): readonly string[] {
  if (!("text" in step) || (outcome as { reply?: { ok: boolean } }).reply?.ok !== true) return [];
  const envelope = JSON.parse(step.text);
  const roots = { envelope, [envelope.command.kind]: envelope.command };
  const { commands, fields } = levels[level]!;
  const valueAt = (path: string): unknown => path.split(".").reduce<unknown>((value, key) => Object(value)[key], roots);
  return [...commands, ...fields].filter((path) => valueAt(path) !== undefined);
}
