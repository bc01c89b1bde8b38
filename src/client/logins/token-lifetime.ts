/** The lifetime of a token with which a user logs in. */

export const defaultTtlMs = 3_600_000;

export function ttlSecondsOf({ ttl = defaultTtlMs }: { readonly ttl?: number | undefined }): number {
  return Math.max(1, Math.round(ttl / 1000));
}
