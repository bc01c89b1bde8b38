/** Checks one run of another system: in the order of its lines, or by a search for an order. */

import { TraceFault } from "../../../trace/fault.ts";
import type { State } from "../../tla/specification.ts";
import { Ring } from "../explanations/examination.ts";
import type { Examined, Verdict } from "../verdict.ts";
import { emptyTrace, faultOf, type Judgement, noState, nowhere } from "./foreign-finding.ts";
import type { ForeignSpecification } from "./foreign-specification.ts";
import { MergedLines, UnknownOrder } from "./json-lines.ts";
import { passesInOtherOrder } from "./near-lines.ts";
import { OrderCheck } from "./order-check.ts";
import type { ForeignRun } from "./run-files.ts";
import { type CheckControl, type ForeignCheckOptions, RunSteps, type TakenLine } from "./run-steps.ts";

const linesBetweenReports = 256;

const otherOrderAdvice =
  "Another order of the lines near it would pass. If the steps are concurrent, the field may not have their order: give --skew, --interval or --vector-clock.";

/** Throws `INVALID_ARGUMENT` for a line with a name that the specification does not have. */
export function checkForeignRun(
  specification: ForeignSpecification,
  run: ForeignRun,
  options: ForeignCheckOptions,
  control: CheckControl,
): Verdict {
  const { evidence } = options;
  using check =
    evidence === undefined
      ? new SequenceCheck(specification, run, options, control)
      : new OrderCheck(specification, run, { ...options, evidence }, control);
  try {
    return check.verdict() ?? faultOf(noLines(run, check.examined()), check.examined());
  } catch (error) {
    if (error instanceof TraceFault) return faultOf(error, check.examined());
    if (!(error instanceof UnknownOrder)) throw error;
    const { at, message: what, next } = error;
    return { kind: "undecided", ...check.examined(), ...nowhere, ...noState, file: at.file, line: at.line, what, next };
  }
}

function noLines({ root }: ForeignRun, { foreign }: Examined): TraceFault {
  const { file, skipped } = foreign?.mapping ?? {};
  if (skipped === undefined || skipped.json + skipped.text === 0) return emptyTrace(root);
  const what = `no line matches a rule of ${file}, so nothing was checked`;
  return new TraceFault("TRACE_EMPTY", root, 0, what, "Compare `when` in its rules with the lines.");
}

class SequenceCheck implements Disposable {
  readonly #startedMs = performance.now();
  readonly #options: ForeignCheckOptions;
  readonly #control: CheckControl;
  readonly #lines: MergedLines;
  readonly #steps: RunSteps;
  readonly #recent: Ring<TakenLine>;

  constructor(
    specification: ForeignSpecification,
    run: ForeignRun,
    options: ForeignCheckOptions,
    control: CheckControl,
  ) {
    this.#options = options;
    this.#control = control;
    this.#steps = new RunSteps(specification, options);
    this.#recent = new Ring(this.#steps.shownLines);
    this.#lines = new MergedLines(run, options);
  }

  /** Returns undefined if there is no line. */
  verdict(): Verdict | undefined {
    const lines = this.#lines;
    const steps = this.#steps;
    let states: readonly State[] | undefined;
    for (let isFollowed = this.#options.follow === true; ; lines.refresh()) {
      for (let line = lines.next(); line !== undefined; line = lines.next()) {
        const claim = steps.specification.claimOf(line);
        const before = states ?? steps.begin({ line, claim });
        const taken = { line, claim, before: "kind" in before ? [] : before };
        this.#recent.add(taken);
        if ("kind" in before) return this.#finding(taken, before);
        const after = steps.take(before, taken);
        if ("kind" in after) return this.#finding(taken, steps.judge(after, claim));
        states = after;
        if (steps.steps % linesBetweenReports === 0) this.#control.progress(steps.steps);
      }
      if (!isFollowed) break;
      isFollowed = this.#control.wait(steps.steps, lines.waitingFor);
      if (!isFollowed) lines.stopFollowing();
    }
    lines.checkEnds();
    return states && steps.acceptance(states, this.examined());
  }

  examined(): Examined {
    return this.#steps.examined(this.#lines, this.#startedMs);
  }

  [Symbol.dispose](): void {
    this.#lines.close();
  }

  #finding({ line }: TakenLine, judgement: Judgement): Verdict {
    const recent = this.#recent.items();
    const examined = this.#steps.examined(this.#lines, this.#startedMs, { law: judgement.law, line });
    const next = judgement.kind === "rejected" ? this.#adviceOnOrder(recent, judgement) : undefined;
    return this.#steps.finding(recent, next === undefined ? judgement : { ...judgement, next }, examined);
  }

  /** Throws `UnknownOrder` if a later line belongs before the rejected one. */
  #adviceOnOrder(recent: readonly TakenLine[], { code }: Judgement & { kind: "rejected" }): string | undefined {
    const { mergeBy } = this.#options;
    const { tie } = this.#lines;
    const ahead = this.#lines.checkRest();
    if (mergeBy === undefined) return undefined;
    const ofTie = `A line of ${tie} has the same ${mergeBy}. If their order matters, merge by a logical clock.`;
    const advice = [
      ...(tie !== undefined && code === "TRACE_REFUSED" ? [ofTie] : []),
      ...(passesInOtherOrder(this.#steps, recent, ahead, this.#options) ? [otherOrderAdvice] : []),
    ];
    return advice.length === 0 ? undefined : advice.join(" ");
  }
}
