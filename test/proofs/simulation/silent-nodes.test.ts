/**
 * The check of a cluster never accuses correct nodes, whichever of them cannot be read for a time, and whichever lines
 * are lost for good. The traces of simulated clusters reach it in rounds.
 */

import { expect, test } from "vitest";
import { seededRandom } from "../../../src/core/raft/random.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { Continuation } from "../../../src/checker/verify/checkpoints/continuation.ts";
import { follow, linesOf, reasonOf, type Run, seeds, simulated, withCheckpoints } from "../verify/simulated-source.ts";

// With seeds 17 and 33, a follower asks for a read index while it cannot be read.
test.each([...new Set([17, 33, ...seeds(1)])])(
  "nodes that are silent for a time are waited for, and all is checked (seed %i)",
  async (seed) => {
    const run = simulated(seed, "swarm");
    const random = seededRandom(seed);
    const silences = [...run.keys()].map((node) => {
      const from = 5 + random.next() * 60;
      return { node, from, to: from + random.next() * 40 };
    });
    const followed = await follow(run, (id, round) =>
      silences.some(({ node, from, to }) => node === id && round >= from && round < to) ? "silent" : "answers",
    );
    expect(reasonOf(followed)).toBe("");
    expect(followed.verdict).toMatchObject({ lines: linesOf(run), warnings: [] });
    expect(followed.states.some(({ waitingFor }) => waitingFor.length > 0)).toBe(true);
  },
);

/** Checks as far as possible without the lines of `node` from `at` on, makes a checkpoint, and then checks the rest. */
async function withCheckpointBefore(run: Run, node: string, at: number) {
  const roundOf = (id: string, place: number): number => (id === node && place >= at ? 10 : 1);
  const cut = new Map(
    [...run].map(([id, lines]) => [id, lines.map(({ line }, n) => ({ line, round: roundOf(id, n) }))]),
  );
  const { written, options } = withCheckpoints();
  const followed = await follow(
    cut,
    (id, round) => (id === node && round > 1 && round < 10 ? "silent" : "answers"),
    options,
  );
  return { followed, written };
}

// With seed 9, the node has asked twice.
test.each(
  [...new Set([9, ...seeds(1)])].flatMap((seed) =>
    ["a question for a read index", "any line"].map((what) => [what, seed] as const),
  ),
)(
  "a checkpoint is made while a node is silent from %s on, and its late lines accuse nobody (seed %i)",
  async (what, seed) => {
    const run = simulated(seed, seed % 2 === 0 ? "swarm" : ["crash"], 10);
    const random = seededRandom(seed);
    const places = [...run].flatMap(([node, lines]) =>
      lines.flatMap(({ line }, at) =>
        at > 150 && (what === "any line" || line.event === "AskReadIndex") ? { node, at } : [],
      ),
    );
    for (let count = 0; count < 8 && places.length > 0; count++) {
      const { node, at } = places.splice(Math.floor(random.next() * places.length), 1)[0]!;
      const { followed, written } = await withCheckpointBefore(run, node, at);
      expect(reasonOf(followed)).toBe("");
      expect(written.at(-1)).toMatchObject({ lines: linesOf(run), lost: [] });
    }
  },
);

test("a late answer for a round that the leader has never begun is found after a checkpoint, too", async () => {
  const run = simulated(1, ["crash"], 10);
  const isAnswer = ({ line }: { line: TraceLine }, at: number): boolean =>
    at > 150 && line.event === "ServeForwardedRead";
  const [node, lines] = [...run].find(([, lines]) => lines.some(isAnswer))!;
  const at = lines.findIndex(isAnswer);
  const lie = { ...lines[at]!.line, round: 9_999 } as TraceLine;
  const asked = lines.findLastIndex(({ line }, n) => n < at && line.event === "AskReadIndex");
  const changed = new Map(run).set(node, lines.with(at, { round: 0, line: lie }));
  const { followed, written } = await withCheckpointBefore(changed, node, asked);
  expect(written.length).toBeGreaterThan(0);
  expect(followed.verdict).toMatchObject({ kind: "rejected", event: lie });
});

test.each(seeds(1))("the last lines of a removed node are lost, and the check goes on (seed %i)", async (seed) => {
  const run = simulated(seed, ["crash"]);
  const lost = [...run.keys()][seed % 3]!;
  const from = 10 + ((seed * 7) % 40);
  const followed = await follow(run, (node, round) =>
    node !== lost || round < from ? "answers" : round < from + 20 ? "silent" : "removed",
  );
  expect(reasonOf(followed)).toBe("");
  const lines = linesOf(run) - run.get(lost)!.filter(({ round }) => round >= from).length;
  expect(followed.verdict).toMatchObject({ lines, warnings: [expect.stringContaining("is lost")] });
});

/** Returns a node that restarts, and the place of its first line after that. */
function restartIn(run: Run): { readonly node: string; readonly at: number } {
  const places = [...run].map(([node, lines]) => ({
    node,
    at: lines.findIndex(({ line }, at) => line.event === "Header" && line.incarnation > 1 && at > 100),
  }));
  return places.find(({ at }) => at > 0)!;
}

test.each(seeds(1).flatMap((seed) => ["removed", "lost", "lost by the node only"].map((how) => [how, seed] as const)))(
  "lines before a restart are %s: the gap is named, and the check goes on (seed %i)",
  async (how, seed) => {
    const run = simulated(seed, ["crash"]);
    const { node, at } = restartIn(run);
    const lines = run.get(node)!;
    const count = 60;
    const shift = how === "removed" ? 0 : count;
    const later = lines.slice(at).map(({ round, line }) => ({ round, line: { ...line, seq: line.seq - shift } }));
    const changed = new Map(run).set(node, [...lines.slice(0, at - (how.endsWith("only") ? 0 : count)), ...later]);
    const from = lines[at - count]!.round;
    const to = lines[at]!.round + 2;
    const followed = await follow(changed, (id, round) =>
      id === node && round >= from && round < to ? "silent" : "answers",
    );
    expect(reasonOf(followed)).toBe("");
    expect(followed.verdict).toMatchObject({ lines: linesOf(changed), warnings: [expect.stringContaining("gap")] });
  },
);

test("a node has lost lines that a checkpoint includes: the gap is named, and the check goes on", async () => {
  const run = simulated(1, ["crash"]);
  const { node, at } = restartIn(run);
  const lines = run.get(node)!;
  const first = new Continuation();
  const before = [...run].map(
    ([id, own]) => [id, own.filter(({ line }) => line.clock < lines[at]!.line.clock)] as const,
  );
  expect(reasonOf(await follow(new Map(before), () => "answers", { continuation: first }))).toBe("");
  const later = lines.slice(at).map(({ line }) => ({ round: 0, line: { ...line, seq: line.seq - 60 } }));
  const all = new Map(
    [...run].map(([id, own]) => [id, id === node ? later : own.map(({ line }) => ({ round: 0, line }))]),
  );
  const continuation = new Continuation({ ...first.next!, number: 1, hash: "" });
  const followed = await follow(all, () => "answers", { continuation });
  expect(reasonOf(followed)).toBe("");
  expect(followed.verdict).toMatchObject({ warnings: [expect.stringContaining("as after a power cut")] });
});

test("a wrong line is found while another node is silent", async () => {
  const run = simulated(1, ["crash"]);
  const [node = "", lines = []] = [...run].at(-1) ?? [];
  const at = lines.findLastIndex(({ line }) => line.event === "Persist");
  const { round, line } = lines[at]!;
  const [other] = run.keys();
  const changed = new Map(run).set(node, lines.with(at, { round, line: { ...line, term: 99 } as TraceLine }));
  const followed = await follow(changed, (id, now) => (id === other && now > round ? "silent" : "answers"));
  expect(followed.verdict).toMatchObject({ kind: "rejected", event: { node, seq: line.seq } });
});
