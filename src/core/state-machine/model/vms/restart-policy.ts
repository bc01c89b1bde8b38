/** Restart policy: whether a VM that ended by itself is started again, and after what delay. */

import { backoffMs } from "../../../../base/backoff.ts";
import { kindOf } from "../../../../base/workload-name.ts";
import { runsAsDesired } from "./health.ts";
import type { VmRecord } from "../records.ts";

/** Maximum delay before a restart. */
const longestDelayMs = 300_000;

/** Minimum time after which a VM counts as recovered, whatever its backoff. */
const leastSteadyMs = 60_000;

/**
 * Returns after how many milliseconds of running the counter of restarts is reset, or null if there is nothing to
 * reset. It is twice the delay before the last restart, and at least a minute, so that the backoff of a VM that fails
 * repeatedly is never reset.
 */
export function steadyAfterMs(vm: VmRecord): number | null {
  const {
    spec: { restart },
    attempts = 0,
  } = vm;
  if (restart === undefined || attempts === 0 || !runsAsDesired(vm) || kindOf(vm.spec.name) === "task") return null;
  return Math.max(leastSteadyMs, 2 * waitMs(restart.backoffMs, attempts - 1));
}

function waitMs(firstMs: number, attempts: number): number {
  return backoffMs({ firstMs, lastMs: longestDelayMs }, attempts);
}

/** Returns whether the policy allows another start after a failure. */
export function attemptsLeft({ spec: { restart }, attempts = 0 }: Pick<VmRecord, "spec" | "attempts">): boolean {
  return restart !== undefined && restart.when !== "never" && (restart.limit === 0 || attempts < restart.limit);
}

/**
 * Returns the delay before the next start in milliseconds, which doubles each time, or null if the VM is not started
 * again.
 */
export function restartDelayMs(vm: VmRecord): number | null {
  const { spec, desired, observed, generation, observedGeneration, attempts = 0 } = vm;
  const { restart } = spec;
  if (restart === undefined || !attemptsLeft(vm)) return null;
  if (desired !== "running" || observedGeneration !== generation) return null;
  const ended = observed === "failed" || (observed === "stopped" && restart.when === "always");
  if (!ended) return null;
  return waitMs(restart.backoffMs, attempts);
}
