/** Measures the calls of a server. */

import { status } from "@grpc/grpc-js";

/** Called with the duration of each call of a method, and with the number of its gRPC status. */
export type ObserveCall = (ms: number, code: number) => void;
/** Called with the name of a method, such as `Kv.Put`, when it is first called. */
export type CallObserver = (method: string) => ObserveCall;

/** Converts `/blixard.v1.Kv/Put` to `Kv.Put`. */
export function methodName(path: string): string {
  return path.slice(path.lastIndexOf(".") + 1).replace("/", ".");
}

/** Returns a function that begins a call, and returns the function to call at its end. */
export function measured(
  path: string,
  observer: CallObserver,
): () => (refusal: { readonly code: status } | null) => void {
  let observe: ObserveCall | undefined;
  return () => {
    const beganMs = performance.now();
    return (refusal) =>
      (observe ??= observer(methodName(path)))(performance.now() - beganMs, refusal?.code ?? status.OK);
  };
}

/** Counts the items with equal names. */
export function countNames<Item>(items: Iterable<Item>, nameOf: (item: Item) => string): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const item of items) counts.set(nameOf(item), (counts.get(nameOf(item)) ?? 0) + 1);
  return counts;
}
