/**
 * The address of the HTTP request that the running code serves. All requests of a login share one connection to the
 * daemon, but may come from different addresses. A job keeps the address of the request that started it.
 */

import { AsyncLocalStorage } from "node:async_hooks";

const sources = new AsyncLocalStorage<string>();

export function withRequestSource(source: string, serve: () => void): void {
  sources.run(source, serve);
}

export function requestSource(): string | undefined {
  return sources.getStore();
}
