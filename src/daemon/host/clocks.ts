/** The clocks of the daemon. */

import { performance } from "node:perf_hooks";
import type { Clock } from "../../core/loops/ports.ts";
import { sinceBootMs } from "../../drivers/boot-clock.ts";

/** Monotonic clock, in milliseconds. */
export const monotonicClock: Clock = () => performance.now();

export const wallClock: Clock = () => Date.now();

/** Clock for leases. All processes of the machine read the same time. */
export const leaseClock: Clock = sinceBootMs;
