/** Finds out which check detects an error in a run: first the specification, then the history of the clients. */

import { historyOf } from "../../../src/cli/checks/simulated-history.ts";
import type { SimulationResult } from "../../../src/sim/simulate.ts";
import { verifyLines } from "../../../src/checker/verify/check.ts";
import { checkLinearizability } from "../../../src/checker/verify/history/linearizability.ts";
import { ownSpecDirectory } from "../../../src/checker/verify/load-specification.ts";
import type { RejectedVerdict } from "../../../src/checker/verify/verdict.ts";

export interface Detection {
  /**
   * An action or invariant of the specification, `linearizability`, or a comparison of all nodes: see
   * `comparisons`.
   */
  readonly by: string;
  /** The conjunct that was false, or the contradiction in the history. */
  readonly detail: string;
  /** If `verify` has rejected a line: its sentence for people, and the node that wrote the line. */
  readonly blame?: { readonly sentence: string; readonly node: string };
  /** Errors that only assertions of the product or the simulator detected. They do not count here. */
  readonly besides: string | null;
}

/** What the simulator compares, because it sees all machines, whatever the trace lines say. */
const comparisons: readonly (readonly [by: string, problem: RegExp])[] = [
  ["two owners", /VM \S+ (?:runs on \S+ and on|is started on \S+ while it runs on)/],
  ["lost data", / has lost data/],
  ["image", / without its image/],
  ["power failure", / after a power failure of its machine/],
  ["watchers", /tell watchers other changes/],
  ["networks", / cannot meet /],
  ["level", /the cluster was not raised to level/],
];

/** Returns null if none of these checks found an error. Errors of the checker itself are thrown. */
export async function notice(
  result: SimulationResult,
): Promise<{ readonly noticed: Detection | null; readonly besides: string | null }> {
  const besides = result.problems[0] === undefined ? null : shortened(result.problems[0]);
  const verdict = await verifyLines(
    result.lines.map(({ lines }) => lines),
    { specDirectory: ownSpecDirectory() },
  );
  if (verdict.kind === "rejected") {
    const node = result.lines.find((one) => one.node === verdict.event?.node)?.name;
    const blame =
      node === undefined ? {} : { blame: { sentence: verdict.explanation?.sentence ?? verdict.what, node } };
    return { noticed: { ...refused(verdict), ...blame, besides }, besides };
  }
  if (verdict.kind === "undecided") return { noticed: null, besides: "the verifier could not decide" };
  for (const [by, pattern] of comparisons) {
    const problem = result.problems.find((one) => pattern.test(one));
    if (problem !== undefined) return { noticed: { by, detail: shortened(problem), besides }, besides };
  }
  const history = checkLinearizability(historyOf(result.requests));
  if (history.kind !== "violated") return { noticed: null, besides };
  const { key, culprit } = history.violation;
  return {
    noticed: { by: "linearizability", detail: `${culprit.operation.kind} of ${key} by ${culprit.client}`, besides },
    besides,
  };
}

function refused(verdict: RejectedVerdict): { by: string; detail: string } {
  const by = verdict.law ?? verdict.event?.event ?? verdict.code;
  const [first] = verdict.differences;
  return { by, detail: first === undefined ? verdict.what : `${first.at} ${first.conjunct.replace(/\s+/g, " ")}` };
}

/** Removes the time and the state of all nodes. */
function shortened(problem: string): string {
  return problem.replace(/^at [\d.]+ ms: /, "").replace(/ \[.*$/s, "");
}
