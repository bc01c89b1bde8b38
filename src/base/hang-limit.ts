/** Time limits for work that is slow on a busy machine. No safety rests on them. */

/** Work counts as hung after this time without progress. A living process on a busy machine needs far less. */
export const hangMs = 120_000;

/** How long to wait for an answer if the caller can go on without it, or asks again. */
export const briefMs = 5_000;

/** Returns `otherwise` if the promise does not settle within `ms`, which may be infinite. The work goes on. */
export async function within<T, U>(ms: number, promise: Promise<T>, otherwise: U): Promise<T | U> {
  if (ms === Infinity) return promise;
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<U>((resolve) => (timer = setTimeout(resolve, ms, otherwise)));
  try {
    return await Promise.race([promise, late]);
  } finally {
    clearTimeout(timer);
  }
}
