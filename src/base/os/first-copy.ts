/**
 * Fetches something of which several members have a copy, such as a trace file or a part of the event log. Tries the
 * copies in order, and returns the first result of `fetch` that is not undefined. After an error it continues with the
 * next copy, unless `onFailure` throws.
 */
export async function firstCopy<Copy, Result>(
  copies: readonly Copy[],
  fetch: (copy: Copy) => Promise<Result | undefined>,
  onFailure: (error: unknown, copy: Copy) => void,
): Promise<Result | undefined> {
  for (const copy of copies) {
    const result = await fetch(copy).catch((error: unknown) => void onFailure(error, copy));
    if (result !== undefined) return result;
  }
  return undefined;
}
