/**
 * The soak searches for failures in spare time. No release waits for it.
 *
 * `test/soak.json` has its runs by name, each with a `command` for Bash and a `cost` in the unit of `parts.js`. A
 * command finds its seed in `$BLIXARD_SEED`, as the tests do (`test/seeds.ts`). The soak goes through the runs in
 * rounds, each in a new random order and with new seeds. It never interrupts a run, which would leave daemons and
 * mounts behind. Instead it starts only runs whose cost fits into the time that is left.
 */

import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { costOfMinute } from "./parts.js";

export const soakPath = "test/soak.json";

export function readSoak(path = soakPath) {
  return Object.entries(JSON.parse(readFileSync(path, "utf8"))).map(([name, run]) => ({ name, ...run }));
}

export const minutesOf = ({ cost }) => cost / costOfMinute;

/** Some runs count upwards from their seed, and must stay below 2^31. */
export const newSeed = () => randomInt(1e9);

/**
 * Calls `play` for one run after the other, until none fits into `minutesLeft()`. `play` returns whether the run has
 * passed. One that has failed does not return: it could fail at once, and again for hours.
 */
export async function playRounds(runs, minutesLeft, play) {
  const fits = (run) => minutesOf(run) <= minutesLeft();
  const candidates = new Set(runs);
  while ([...candidates].some(fits)) {
    const round = [...candidates];
    while (round.length > 0) {
      const [run] = round.splice(randomInt(round.length), 1);
      if (fits(run) && !(await play(run))) candidates.delete(run);
    }
  }
}
