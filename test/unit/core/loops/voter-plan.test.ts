/**
 * Which members vote (`src/core/loops/voter-plan.ts`). Members have names such as `a1`: the first letter is the zone.
 */

import { expect, test } from "vitest";
import {
  type VoterOptions,
  heardWithinMs,
  nextPreferred,
  nextVoterChange,
  replacedAfterMs,
} from "../../../../src/core/loops/voter-plan.ts";
import type { Configuration, Member } from "../../../../src/core/raft/configuration.ts";
import { nextConfiguration } from "../../../../src/core/raft/next-configuration.ts";
import { seededRandom } from "../../../../src/core/raft/random.ts";

const member = (id: string): Member => ({ id, name: id, address: `${id}:1` });
const listOf = (ids: string): readonly Member[] => ids.split(" ").filter(Boolean).map(member);

type More = Partial<Omit<VoterOptions, "configuration" | "silentMs">> & { readonly silent?: string };

function optionsFor(configuration: Configuration, { silent = "", ...more }: More = {}): VoterOptions {
  const silentMs = (id: string): number => (silent.split(" ").includes(id) ? replacedAfterMs : 0);
  const self = configuration.voters[0]!.id;
  const zoneOf = (id: string): string => id.charAt(0);
  return { configuration, self, count: 5, isHeld: false, silentMs, hasCaughtUp: () => true, zoneOf, ...more };
}

/** Makes all planned changes. Returns them, and the voters after them. */
function settle(options: VoterOptions): { readonly steps: readonly string[]; readonly voters: string } {
  const steps: string[] = [];
  let { configuration } = options;
  for (;;) {
    const change = nextVoterChange({ ...options, configuration });
    if (change === null) return { steps, voters: configuration.voters.map(({ id }) => id).join(" ") };
    steps.push(`${change.kind} ${change.id}`);
    expect(steps.length).toBeLessThan(50);
    const next = nextConfiguration(configuration, change, () => 0, 0);
    if ("code" in next) throw new Error(next.message);
    configuration = next;
  }
}

const plan = (voters: string, learners: string, more?: More) =>
  settle(optionsFor({ voters: listOf(voters), learners: listOf(learners) }, more));

test("members vote until there are enough", () => {
  expect(plan("a1", "a2 a3 a4 a5 a6").voters).toBe("a1 a2 a3 a4 a5");
  expect(plan("a1", "a2", { hasCaughtUp: () => false }).steps).toEqual([]);
  expect(plan("a1", "a2 a3", { silent: "a2", isHeld: true }).steps).toEqual(["promote a3"]);
});

test("learners that are standbys never vote", () => {
  const learners = [{ ...member("a2"), standby: true as const }];
  expect(settle(optionsFor({ voters: listOf("a1"), learners })).steps).toEqual([]);
});

test("a learner takes the place of a silent voter, which is never only removed", () => {
  expect(plan("a1 a2 a3 a4 a5", "a6", { silent: "a3" }).steps).toEqual(["promote a6", "demote a3"]);
  expect(plan("a1 a2 a3 a4 a5", "", { silent: "a3" }).steps).toEqual([]);
  expect(plan("a1 a2 a3 a4 a5", "a6", { silent: "a3 a6" }).steps).toEqual([]);
  expect(plan("a1 a2 a3 a4 a5", "a6", { silent: "a3", isHeld: true }).steps).toEqual([]);
});

test("voters are spread over the zones", () => {
  expect(plan("a1", "a2 a3 b1 b2 c1", { count: 3 }).voters).toBe("a1 b1 c1");
  expect(plan("a1 a2 a3", "b1 c1", { count: 3 }).steps).toEqual(["promote b1", "demote a3", "promote c1", "demote a2"]);
});

test("the number can be lowered, but the leader and the preferred leader keep their votes", () => {
  const voters = [...listOf("a1 a2"), { ...member("a3"), preferred: true as const }, ...listOf("a4 a5")];
  expect(settle(optionsFor({ voters, learners: [] }, { count: 2 })).voters).toBe("a1 a3");
});

test("changes end, and never leave fewer voters than wanted", () => {
  const random = seededRandom(20261222);
  const below = (limit: number): number => Math.floor(random.next() * limit);
  for (let run = 0; run < 500; run++) {
    const all = Array.from({ length: 2 + below(12) }, (_, at) => `${"abcd"[below(4)]}${at}`);
    const votes = 1 + below(all.length);
    const count = 1 + below(7);
    const silent = all.slice(1).filter(() => below(4) === 0);
    const before = { voters: all.slice(0, votes).map(member), learners: all.slice(votes).map(member) };
    const { voters } = settle(optionsFor(before, { count, silent: silent.join(" ") }));
    const number = voters.split(" ").length;
    expect(number).toBeGreaterThanOrEqual(Math.min(count, votes));
    expect(number).toBeLessThanOrEqual(Math.max(count, 1));
    const spares = all.filter((id) => !silent.includes(id) && !voters.split(" ").includes(id));
    if (number < count) expect(spares).toEqual([]);
    if (spares.length > 0) expect(voters.split(" ").filter((id) => silent.includes(id))).toEqual([]);
  }
});

test("a voter is replaced after five minutes of silence, by a learner that was heard within five seconds", () => {
  const options = optionsFor({ voters: listOf("a1 a2 a3"), learners: listOf("a4") }, { count: 3 });
  const change = (silence: Record<string, number>) =>
    nextVoterChange({ ...options, silentMs: (id) => silence[id] ?? 0 });
  expect(change({ a2: 300_000, a4: 4_999 })).toEqual({ kind: "promote", id: "a4" });
  expect(change({ a2: 299_999, a4: 4_999 })).toBeNull();
  expect(change({ a2: 300_000, a4: 5_000 })).toBeNull();
  expect(change({ a1: 300_000 })).toBeNull();
});

test("a voter of the region that answers is preferred, the leader first, and keeps the mark", () => {
  const next = (voters: string, more: More = {}, marked = "") => {
    const all = listOf(voters).map((one) => (one.id === marked ? { ...one, preferred: true as const } : one));
    return nextPreferred(optionsFor({ voters: all, learners: listOf("b9") }, more), (id) => id.startsWith("b"));
  };
  expect([next("a1 b1 b2"), next("a1 b1 b2", { self: "b2" }), next("a1 b1 b2", {}, "a1")]).toEqual(["b1", "b2", "b1"]);
  expect([next("a1 b1 b2", {}, "b2"), next("a1 b1 b2", { silent: "b1" }, "b1")]).toEqual([null, "b2"]);
  expect([next("a1 a2 b1", { silent: "b1" }), next("a1 b1 a2", { hasCaughtUp: () => false })]).toEqual([null, null]);
});

test("silent voters are demoted first, also the preferred leader, although they are not due to be replaced", () => {
  const voters = listOf("a1 a2 a3 a4 a5").map((one) => (one.id === "a2" ? { ...one, preferred: true as const } : one));
  const silentMs = (id: string): number => ({ a2: heardWithinMs, a3: 2 * heardWithinMs })[id] ?? 0;
  const options = { ...optionsFor({ voters, learners: [] }, { count: 3 }), silentMs };
  expect(settle(options)).toEqual({ steps: ["demote a3", "demote a2"], voters: "a1 a4 a5" });
});
