/**
 * The check of a cluster never accuses correct nodes, whichever of them cannot be read for a time, and whichever lines
 * are lost for good. The traces of simulated clusters reach it in rounds.
 */

import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { seededRandom } from "../../../src/raft/random.ts";
import { eachPause } from "../../../src/sim/simulate.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { recordRemoval } from "../../../src/trace/removed-files.ts";
import { traceFileName } from "../../../src/trace/trace-file-name.ts";
import { type Followed, type FollowState, followTraces } from "../../../src/verify/follow/follow.ts";
import type { MemberCopy } from "../../../src/verify/follow/trace-source.ts";
import { specDirectory } from "./specification.ts";
import { Continuation } from "../../../src/verify/continuation.ts";

/** The lines of a node, each with the round before which it was written. */
type Timed = readonly { readonly round: number; readonly line: TraceLine }[];
type Run = ReadonlyMap<string, Timed>;

function simulated(seed: number, faults: "swarm" | readonly ["crash"]): Run {
  const run = new Map<string, Timed>();
  let round = 0;
  for (const pause of eachPause({ seed, nodes: 3, seconds: 20, faults, windowMs: 250 })) {
    if (!("world" in pause)) continue;
    round++;
    for (const [node, { trace }] of pause.world.nodes)
      run.set(node, [...(run.get(node) ?? []), ...trace.drain().map((line) => ({ round, line }))]);
  }
  return run;
}

type Presence = (node: string, round: number) => "answers" | "silent" | "removed";

/** Follows a run until a verdict, or until nothing changes after its last round. */
async function follow(
  run: Run,
  presence: Presence,
  more: { continuation?: Continuation } = {},
): Promise<Followed & { readonly states: readonly FollowState[] }> {
  const directory = mkdtempSync(join(tmpdir(), "blixard-silent-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const lastRound = Math.max(...[...run.values()].map((lines) => lines.at(-1)?.round ?? 0));
  const copied = new Map([...run.keys()].map((node) => [node, { lines: 0, file: "" }]));
  const [stop, states] = [new AbortController(), [] as FollowState[]];
  let round = 0;
  const copy = (node: string): MemberCopy["state"] => {
    if (presence(node, round) === "silent") return "silent";
    const place = copied.get(node)!;
    const lines = run.get(node)!;
    for (; (lines[place.lines]?.round ?? Infinity) <= round; place.lines++) {
      const { line } = lines[place.lines]!;
      if (line.event === "Header") {
        mkdirSync(join(directory, node), { recursive: true });
        place.file = join(directory, node, traceFileName({ incarnation: line.incarnation, part: place.lines + 1 }));
        const removal = { file: "", node, lastSeq: line.seq - 1, sha256: "", removedAt: "" };
        if (line.seq > (lines[place.lines - 1]?.line.seq ?? 0) + 1) recordRemoval(join(directory, node), removal);
      }
      appendFileSync(place.file, `${JSON.stringify(line)}\n`);
    }
    return "complete";
  };
  const fetch = async (): Promise<readonly MemberCopy[]> => {
    round++;
    const members = [...run.keys()].filter((node) => presence(node, round) !== "removed");
    return members.map((node) => ({ node, name: node, state: copy(node) }));
  };
  const followed = await followTraces({
    ...{ paths: [directory], source: { roundMs: 0, fetch }, specDirectory, signal: stop.signal },
    ...{ patienceMs: 0, ...more },
    onState: (state) => {
      states.push(state);
      if (round > lastRound + 50 && state.lines === states.at(-10)?.lines) stop.abort();
    },
  });
  return { ...followed, states };
}

const linesOf = (run: Run): number => [...run.values()].reduce((sum, { length }) => sum + length, 0);
/** `BLIXARD_SEEDS=100` runs more of them. */
const seeds = (usual: number): readonly number[] =>
  Array.from({ length: Number(process.env["BLIXARD_SEEDS"] ?? usual) }, (_, at) => at + 1);
const reasonOf = ({ verdict }: Followed): string =>
  verdict.kind === "accepted" ? "" : `${verdict.what} ${JSON.stringify(verdict.event)}`;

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
    const [from, to] = [lines[at - count]!.round, lines[at]!.round + 2];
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
