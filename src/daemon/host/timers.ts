/** The timers of Node.js, for the shells. */

import type { Timers } from "../../core/loops/ports.ts";
import { every } from "./every.ts";

export const timers: Timers = {
  after(ms, work) {
    const timer = setTimeout(work, ms);
    return () => clearTimeout(timer);
  },
  every,
  nextTurn: (work) => void setImmediate(work),
  // Messages are sent in `nextTick` callbacks, which may be nested.
  afterSending: (work) => process.nextTick(() => queueMicrotask(work)),
};
