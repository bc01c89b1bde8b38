/** Counts the calls of each method by their result, and measures how long they take. */

import type { Registry } from "../../monitoring/metrics/registry.ts";
import type { CallObserver } from "../../transport/serving/call-observer.ts";
import { methodLabel } from "./method-label.ts";

type Result = "ok" | "refused" | "unavailable" | "failed";

/** By the number of the gRPC status. All others are errors of the daemon. */
const results: Readonly<Record<number, Result>> = {
  0: "ok",
  // CANCELLED, DEADLINE_EXCEEDED, UNAVAILABLE
  1: "unavailable",
  4: "unavailable",
  14: "unavailable",
  // INVALID_ARGUMENT, NOT_FOUND, ALREADY_EXISTS, PERMISSION_DENIED, RESOURCE_EXHAUSTED
  3: "refused",
  5: "refused",
  6: "refused",
  7: "refused",
  8: "refused",
  // FAILED_PRECONDITION, ABORTED, OUT_OF_RANGE, UNAUTHENTICATED
  9: "refused",
  10: "refused",
  11: "refused",
  16: "refused",
};

/** Returns the function that the server calls for each method, when it is first called. */
export function observeCalls(registry: Registry): CallObserver {
  return (name) => {
    const method = methodLabel(name);
    const duration = registry.histogram("blixard_rpc_duration_seconds", { method });
    const ok = registry.counter("blixard_rpc_total", { method, result: "ok" });
    return (ms, code) => {
      duration.observe(ms / 1000);
      if (code === 0) ok.add();
      else registry.counter("blixard_rpc_total", { method, result: results[code] ?? "failed" }).add();
    };
  };
}
