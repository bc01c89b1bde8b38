/**
 * Mistakes in the rules of reads, planted in the specification. With each of them, a read can miss a committed write.
 */

import { expect, test } from "vitest";
import { exploreReads, type Planted } from "./seeded-raft.ts";

interface Mistake extends Pick<Planted, "from" | "to"> {
  readonly what: string;
  readonly seed: string;
}

const mistakes: readonly Mistake[] = [
  {
    what: "a leader answers without a quorum",
    from: "/\\ IsQuorum(Acknowledged(i, number), i)",
    to: "",
    seed: "Overtaken",
  },
  {
    what: "acknowledgements of an older round count",
    from: " /\\ readAcks[i][j].number >= number",
    to: "",
    seed: "AfterAnOlderRead",
  },
  {
    what: "a follower acknowledges a round of a former leader",
    from: "/\\ term = currentTerm[j]",
    to: "",
    seed: "Overtaken",
  },
  {
    what: "a leader answers before it has committed an entry of its term",
    from: "/\\ HasOwnCommitted(i)",
    to: "",
    seed: "JustElected",
  },
  {
    what: "a follower uses the index of an earlier read",
    from: "/\\ IsLater(grant, readAsked[i].round)",
    to: "",
    seed: "AfterItsOwnOlderRead",
  },
  {
    what: "a follower answers before it has applied the index",
    from: "/\\ IsLater(grant, readAsked[i].round)\n        /\\ applied >= index",
    to: "/\\ IsLater(grant, readAsked[i].round)",
    seed: "Overtaken",
  },
];

test.each(mistakes)(
  "$what",
  ({ seed, from, to }) => {
    const { violation } = exploreReads(seed, { file: "Reads", from, to });
    expect(violation).toMatchObject({ kind: "invariant", name: "ReadsAreFresh" });
  },
  60_000,
);

test.each(["Overtaken", "JustElected", "AfterAnOlderRead", "AfterItsOwnOlderRead"])(
  "without a mistake: %s",
  (seed) => {
    const { violation } = exploreReads(seed, undefined, 4_000);
    expect(violation).toBeUndefined();
  },
  60_000,
);

test("two voters with one round in each term satisfy every invariant of reads", () => {
  const { violation, complete, distinct } = exploreReads("MCReadsInit", undefined, 200_000, "{a, b}");
  expect(violation).toBeUndefined();
  expect(complete).toBe(true);
  expect(distinct).toBeGreaterThan(1_000);
});
