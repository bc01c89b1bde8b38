/**
 * The source of chance for tests.
 *
 * A verdict must not depend on luck, so each test draws from one seed, which is the same in every run.
 * `BLIXARD_SEED=new` asks for a new seed: `vitest.config.ts` draws it once for all processes, and prints it.
 * `BLIXARD_SEED=N` repeats that run. `seed-setup.ts` gives the seed to fast-check and to `sampleBytes`.
 */

import { createCipheriv, createHash, randomInt } from "node:crypto";

const fixedSeed = 20_261_120;

/** Returns the seed that a value of `BLIXARD_SEED` stands for. */
export function chooseSeed(value: string | undefined): number {
  if (value === undefined || value === "") return fixedSeed;
  if (value === "new") return randomInt(1e9);
  if (/^\d{1,15}$/.test(value)) return Number(value);
  throw new Error(`BLIXARD_SEED is "${value}"; set it to a whole number, or to "new"`);
}

export const seed = chooseSeed(process.env["BLIXARD_SEED"]);

/** Whether a test may replace its stored samples by new ones that no seed repeats, such as keys of `ssh-keygen`. */
export const wantsNewSamples = seed !== fixedSeed;

/** For simulations that search for new failures in CI, which derives `BLIXARD_NEW_SEEDS` from the tree. */
export const searchSeed = Number(process.env["BLIXARD_NEW_SEEDS"] ?? seed);

function keyStream(label: string) {
  const key = createHash("sha256").update(`${seed} ${label}`).digest();
  return createCipheriv("aes-256-ctr", key, Buffer.alloc(16));
}

let samples = keyStream("");

/** Gives a test its own bytes, which do not depend on the tests that ran before it. */
export function restartSamples(label: string): void {
  samples = keyStream(label);
}

/** Returns bytes that look random, and differ from call to call. The seed repeats them. */
export const sampleBytes = (length: number): Buffer => samples.update(Buffer.alloc(length));
