/** The launch, the freeze and the thaw of a guest. Each mistake must let the VM run twice in `spec/Freeze.tla`. */

import { expect, test } from "vitest";
import { exploreInstance, violationOf } from "./seeded-raft.ts";

const mistakes: Record<string, readonly [from: string, to: string]> = {
  "a deadline during an unfinished thaw freezes the guest": [
    "mayFreeze /\\ mayFreeze' = FALSE",
    "mayFreeze /\\ mayFreeze' = TRUE",
  ],
  "the thaw waits for one keeper only": [
    "\\A k \\in Keepers : keepers[k].until > now",
    "\\E k \\in Keepers : keepers[k].until > now",
  ],
  "the thaw waits for no keeper": ["\\A k \\in Keepers : keepers[k].until > now", "deadline > now"],
  "an outdated renewal thaws the guest": ["keepers[k].until > now", "keepers[k].until > LeaseTime"],
  "a renewal counts from its answer": ["THEN renewal.sent + LeaseTime ELSE", "THEN now + LeaseTime ELSE"],
  "the leader renews a lease that has expired": ["THEN ~isExpired /\\ heard'", "THEN heard'"],
  "a freeze that is not confirmed leaves the guest running": ['THEN guest ELSE "ended"', "THEN guest ELSE guest"],
  "the guard launches the guest after its deadline": ['IF now < deadline THEN "runs"', 'IF TRUE THEN "runs"'],
  "the guard launches the guest without a timer": ["timer' = deadline + KillBudget", "timer' = timer"],
  "the timer expires after the kill budget": ["THEN deadline + KillBudget ELSE", "THEN deadline + KillBudget + 1 ELSE"],
  "the request for a freeze stops the timer": [
    '![k].step = "checks"]\n    /\\ UNCHANGED timer',
    '![k].step = "checks"]\n    /\\ timer\' = Stopped',
  ],
  "the guard confirms a thaw without the timer": [
    'IF k = "guard" THEN deadline',
    'IF k = "guard" /\\ timer # Stopped THEN deadline',
  ],
  "a recovery ignores the freezer": [
    '    /\\ mayFreeze\' = FALSE\n    /\\ guest\' = IF guest # "runs" \\/ deadline <= now THEN "ended" ELSE guest',
    '    /\\ UNCHANGED mayFreeze\n    /\\ guest\' = IF guest = "launching" THEN "ended" ELSE guest',
  ],
  "a recovery leaves a running guest its permission": ["    /\\ mayFreeze' = FALSE\n", "    /\\ UNCHANGED mayFreeze\n"],
};

test.each(Object.entries(mistakes))("%s", { timeout: 300_000 }, (_what, [from, to]) => {
  expect(violationOf(exploreInstance("MCFreeze", { file: "Freeze", from, to }))).toBe("NeverTwo");
});

test.each([
  ["a guest is thawed", 'guest = "frozen" /\\ thaw = "checked"'],
  ["the VM fails over while its guest is frozen", 'other /\\ guest = "frozen"'],
])("in the instance, %s", (_what, state) => {
  const planted = {
    file: "Freeze",
    from: 'NeverTwo == ~(other /\\ guest = "runs")',
    to: `NeverTwo == ~(${state})`,
  } as const;
  expect(violationOf(exploreInstance("MCFreeze", planted))).toBe("NeverTwo");
});
