/** Gives the traces of a simulated cluster to the check in rounds, as the members of a running cluster do. */

import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { eachPause } from "../../../src/sim/simulate.ts";
import type { TraceLine } from "../../../src/trace/event.ts";
import { recordRemoval } from "../../../src/trace/writing/removed-files.ts";
import { traceFileName } from "../../../src/trace/trace-file-name.ts";
import type { Checkpoint } from "../../../src/checker/verify/checkpoints/checkpoint.ts";
import { Continuation } from "../../../src/checker/verify/checkpoints/continuation.ts";
import {
  type Followed,
  type FollowOptions,
  type FollowState,
  followTraces,
} from "../../../src/checker/verify/follow/follow.ts";
import type { SkippingCheckpoint } from "../../../src/checker/verify/follow/skipped-lines.ts";
import type { MemberCopy } from "../../../src/checker/verify/follow/trace-source.ts";
import { specDirectory } from "../simulation/specification.ts";

/** The lines of a node, each with the round before which it was written. */
type Timed = readonly { readonly round: number; readonly line: TraceLine }[];
export type Run = ReadonlyMap<string, Timed>;

export function simulated(seed: number, faults: "swarm" | readonly ["crash"], seconds = 20): Run {
  const run = new Map<string, Timed>();
  let round = 0;
  for (const pause of eachPause({ seed, nodes: 3, seconds, faults, windowMs: 250 })) {
    if (!("world" in pause)) continue;
    round++;
    for (const [node, { trace }] of pause.world.nodes)
      run.set(node, [...(run.get(node) ?? []), ...trace.drain().map((line) => ({ round, line }))]);
  }
  // A spare node that was never started is no member.
  return new Map([...run].filter(([, lines]) => lines.length > 0));
}

type Presence = (node: string, round: number) => "answers" | "silent" | "failed" | "removed";

/** Follows a run until a verdict, or until nothing changes after its last round. */
export async function follow(
  run: Run,
  presence: Presence,
  more: Partial<FollowOptions> = {},
): Promise<Followed & { readonly states: readonly FollowState[] }> {
  const directory = mkdtempSync(join(tmpdir(), "blixard-silent-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const lastRound = Math.max(...[...run.values()].map((lines) => lines.at(-1)?.round ?? 0));
  const copied = new Map([...run.keys()].map((node) => [node, { lines: 0, file: "" }]));
  const stop = new AbortController();
  const states = [] as FollowState[];
  let round = 0;
  const copy = (node: string): MemberCopy["state"] => {
    if (presence(node, round) !== "answers") return "silent";
    const position = copied.get(node)!;
    const lines = run.get(node)!;
    for (; (lines[position.lines]?.round ?? Infinity) <= round; position.lines++) {
      const { line } = lines[position.lines]!;
      if (line.event === "Header") {
        mkdirSync(join(directory, node), { recursive: true });
        position.file = join(
          directory,
          node,
          traceFileName({ incarnation: line.incarnation, part: position.lines + 1 }),
        );
        const removal = { file: "", node, lastSeq: line.seq - 1, sha256: "", removedAt: "" };
        if (line.seq > (lines[position.lines - 1]?.line.seq ?? 0) + 1) recordRemoval(join(directory, node), removal);
      }
      appendFileSync(position.file, `${JSON.stringify(line)}\n`);
    }
    return "complete";
  };
  const fetch = async (): Promise<readonly MemberCopy[]> => {
    round++;
    const members = [...run.keys()].filter((node) => presence(node, round) !== "removed");
    return members.map((node) => ({
      node,
      name: node,
      state: copy(node),
      hasFailed: presence(node, round) === "failed",
    }));
  };
  const followed = await followTraces({
    paths: [directory],
    source: { roundMs: 0, fetch },
    specDirectory,
    signal: stop.signal,
    silenceTimeoutMs: 0,
    ...more,
    onState: (state) => {
      states.push(state);
      if (round > lastRound + 50 && state.lines === states.at(-10)?.lines) stop.abort();
    },
  });
  return { ...followed, states };
}

/** Returns options with which a check makes checkpoints as often as it can, and begins again at the last one. */
export function withCheckpoints(from?: Checkpoint) {
  const written: (Checkpoint & SkippingCheckpoint)[] = [];
  let continuation = new Continuation(from);
  const options: Partial<FollowOptions> = {
    continuation,
    checkpointEveryMs: 0,
    onCheckpoint: (skipped) => {
      written.push({ ...continuation.next!, skipped, number: written.length + 1, hash: String(written.length) });
      continuation.wrote(written.at(-1)!);
    },
    beginAgain: () => (continuation = new Continuation(written.at(-1) ?? from)),
  };
  return { written, options };
}

export const linesOf = (run: Run): number => [...run.values()].reduce((sum, { length }) => sum + length, 0);
/** `BLIXARD_SEEDS=100` runs more of them. */
export const seeds = (usual: number): readonly number[] =>
  Array.from({ length: Number(process.env["BLIXARD_SEEDS"] ?? usual) }, (_, at) => at + 1);
export const reasonOf = ({ verdict }: Followed): string =>
  verdict.kind === "accepted" ? "" : `${verdict.what} ${JSON.stringify(verdict.event)}`;
