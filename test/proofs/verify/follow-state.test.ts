/** What the check of a running cluster says about itself. The traces of a simulated cluster reach it in rounds. */

import { expect, onTestFinished, test, vi } from "vitest";
import { follow, linesOf, reasonOf, type Run, simulated, withCheckpoints } from "./simulated-source.ts";

const run = simulated(1, ["crash"], 10);
const [first = "", second = ""] = run.keys();

/** All lines were written before the check begins. */
const written: Run = new Map([...run].map(([node, lines]) => [node, lines.map(({ line }) => ({ line, round: 0 }))]));

test("it says that it catches up until it has checked the lines from before its start", async () => {
  const { states } = await follow(written, () => "answers");
  expect(states[0]).toMatchObject({ steps: 0, isCatchingUp: true });
  expect(states.map(({ isCatchingUp }) => isCatchingUp)).toEqual(states.map(({ lines }) => lines < linesOf(run)));
});

test("lost lines of a removed member are those of a former one, also after a checkpoint", async () => {
  const presence = (node: string, round: number) => (node !== first || round < 15 ? "answers" : "removed");
  const { options, written: checkpoints } = withCheckpoints();
  const { state } = await follow(run, presence, options);
  const formerGaps = [{ node: first, text: expect.stringContaining("is lost") }];
  expect(state).toMatchObject({ gaps: [formerGaps[0]!.text], formerGaps });
  const later = await follow(run, (node) => presence(node, Infinity), withCheckpoints(checkpoints.at(-1)).options);
  expect(later.state).toMatchObject({ formerGaps });
});

test("a new member whose trace comes later than the lines about it is not lost for good", async () => {
  const { options } = withCheckpoints();
  const late = (node: string, round: number) => (node === second && round < 15 ? "removed" : "answers");
  const followed = await follow(run, late, { ...options, checkpointEveryMs: Infinity });
  expect(followed.states.some(({ gaps }) => gaps.length > 0)).toBe(true);
  expect(reasonOf(followed)).toBe("");
  expect(followed.state).toMatchObject({ gaps: [], lines: linesOf(run) });
});

test("the share of a processor is asked for anew while lines are checked", async () => {
  let nowMs = performance.now();
  const clock = vi.spyOn(performance, "now").mockImplementation(() => (nowMs += 100));
  onTestFinished(() => clock.mockRestore());
  const workShare = vi.fn<() => number>(() => 1);
  await follow(written, () => "answers", { workShare });
  expect(workShare.mock.calls.length).toBeGreaterThan(5);
});
