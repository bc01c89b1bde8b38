/** Adds to the check `clock` whether the wall clocks of the nodes agree. No lease depends on that, so it only warns. */

import { clockOffsets, clockProblem } from "../../core/state-machine/model/troubles/clock-offset.ts";
import type { CheckResult } from "./results.ts";

interface WallReading {
  /** The wall clock of the node. */
  readonly timeMs: number;
  /** By the monotonic clock of the command. */
  readonly askedMs: number;
  readonly answeredMs: number;
}

/** A slower reading could make a correct clock seem wrong. */
const roundTripMs = 5_000;
const effects = "so tokens expire early or late, and events and backups get wrong times";
const advice = "Run NTP on every machine; `timedatectl` shows whether it works.";

/** `readings` are by the name of the node. */
export function withWallClocks(
  results: readonly CheckResult[],
  readings: ReadonlyMap<string, WallReading | null>,
): readonly CheckResult[] {
  const usable = [...readings].flatMap(([node, reading]) => {
    if (reading === null || reading.answeredMs - reading.askedMs > roundTripMs) return [];
    return [[node, reading.timeMs - (reading.askedMs + reading.answeredMs) / 2] as const];
  });
  const offsets = clockOffsets(new Map(usable));
  return results.map((result) => {
    const offsetMs = offsets.get(result.nodes[0] ?? "") ?? 0;
    const problem = clockProblem(offsetMs);
    if (problem === undefined) return result;
    const figures = { ...result.figures, offsetMs };
    if (result.next === undefined)
      return { ...result, outcome: "warning", text: `${problem}, ${effects}`, next: advice, figures };
    return { ...result, text: `${result.text}; and ${problem}`, next: `${result.next} ${advice}`, figures };
  });
}
