import { expect, test } from "vitest";
import {
  type PauseReason,
  PauseReasons,
  type PauseStep,
} from "../../../../../../src/core/state-machine/model/vms/pause-reasons.ts";

/** What each step ends. No step ends the final reasons. */
const ends: Record<PauseStep, readonly PauseReason[]> = {
  resume: ["user", "leaving", "disk-error"],
  "cancel-move": ["leaving"],
  swap: ["copy-failed"],
  "abort-move": ["copy-failed"],
  arrive: ["arriving"],
  link: ["awaits-link"],
  unlink: ["arriving", "awaits-link", "copy-failed"],
  "finish-link-work": ["link-work", "disk-error"],
  retry: ["disk-error"],
  admit: ["awaits-admission"],
  renewal: ["lease-end"],
};
const reasons = [...new Set(Object.values(ends).flat()), "lost-writes", "fenced"] as const;

test.for(Object.keys(ends) as PauseStep[])("after %s, a guest resumes only if that has ended every reason", (step) => {
  for (let subset = 0; subset < 2 ** reasons.length; subset++) {
    const present = reasons.filter((_, bit) => (subset >> bit) & 1);
    const pause = new PauseReasons();
    for (const reason of present) pause.add(reason);
    pause.end(step);
    const left = present.filter((reason) => !ends[step].includes(reason));
    expect([reasons.filter((reason) => pause.has(reason)), pause.mayResume]).toEqual([left, left.length === 0]);
  }
});
