/** Decides when the guest is stopped for the last round of a resync, and for how long. */

const mebibyte = 2 ** 20;
/** With at most this much left, the next round is always the last. */
const smallBytes = mebibyte;
/** With at most this much left, the next round is the last if the previous one did not halve the amount. */
const steadyBytes = 16 * mebibyte;
const mostRounds = 8;
/** A slow disk takes seconds for the few syncs of a patch. */
const syncsMs = 15_000;
const slowestBytesPerMs = (5 * mebibyte) / 1_000;

/** `rounds`: the changed bytes before each earlier round. */
export function isLastRound(changedBytes: number, rounds: readonly number[]): boolean {
  if (changedBytes <= smallBytes || rounds.length >= mostRounds) return true;
  return changedBytes <= steadyBytes && changedBytes > (rounds.at(-1) ?? Infinity) / 2;
}

/** Returns how long the stopped guest waits for the copy to apply the last patch. Then it continues alone. */
export function lastPatchMs(sentBytes: number): number {
  return syncsMs + Math.ceil(sentBytes / slowestBytesPerMs);
}
