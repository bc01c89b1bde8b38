/** Says why the search of a specification that reads its own trace is no acceptance, and at which line. */

import { counted } from "../../../base/counted.ts";
import type { Failure } from "../../tla/compile/watch.ts";
import type { Checks } from "../../tla/search/checks.ts";
import type { ModelResult } from "../../tla/search/model.ts";
import type { Violation } from "../../tla/search/search.ts";
import { type State, TlaError } from "../../tla/specification.ts";
import { stateText } from "../explanations/finding.ts";
import { mistakeText, type ModelSource, type OpenModel } from "../model-source.ts";
import type { WrittenLine } from "../verdict.ts";
import { attempt } from "./attempt.ts";
import { type Judgement, unevaluated } from "./foreign-finding.ts";
import { refusal, violation } from "./foreign-finding.ts";
import { falseConditions } from "./foreign-specification.ts";
import { PropertyMonitor } from "./property-monitor.ts";
import type { ExpandedState, Stuck, TraceWalk } from "./trace-walk.ts";

export interface FinishedSearch {
  readonly source: ModelSource;
  readonly model: OpenModel;
  readonly checks: Checks & { readonly next: string };
  readonly result: ModelResult;
  readonly walk: TraceWalk;
  /** The state that was expanded last. */
  readonly deepest: ExpandedState | undefined;
}

interface Found {
  readonly judgement: Judgement;
  readonly line?: WrittenLine | undefined;
}

/** The number of steps that a constraint excludes, among which a rejection searches for the closest one. */
const mostExcluded = 64;
/** Each selection has the whole trace among its values. */
const longestValue = 400;

/** Returns undefined if the trace is accepted. */
export function judgeSearch(search: FinishedSearch): Found | undefined {
  const { source, result, walk, deepest } = search;
  const failure = result.violation;
  const stuck = walk.stuck();
  if (failure === undefined) {
    if (stuck === undefined) return walk.isKnown || testsItsEnd(search) ? undefined : unknownEnd(source);
    if (stuck.isDoubtful === true && testsItsEnd(search)) return undefined;
    if (result.waiting === 0) return refused(search, stuck);
    // Specifications end their search by `l = Len(Log) => TLCSet("exit", TRUE)`. A warning counts that line.
    return stuck.isLastAndUntried === true ? undefined : endedEarly(source, stuck);
  }
  const last = failure.trace.at(-1);
  switch (failure.kind) {
    case "invariant":
    case "property":
      return broken(search, failure.name, failure.trace);
    case "deadlock":
      return deadlocked(search, stuck);
    case "liveness":
      return brokenInTime(search, failure, result.waiting === 0 ? stuck : undefined);
    case "postcondition":
      return stuck === undefined ? ended(search, `${failure.name} is false`) : refused(search, stuck);
    case "impossible":
      return stuck === undefined ? ended(search, `${failure.name} was never true`) : refused(search, stuck);
    case "error":
      if (last !== undefined) {
        const judgement = unevaluated(mistakeText(failure.error, source.directory), last);
        return { judgement, line: deepest && walk.itemAt(deepest.state)?.line };
      }
      // A postcondition may fail by `Assert`.
      if (stuck === undefined || deepest === undefined) throw failure.error;
      return refused(search, stuck);
    default:
      return failure satisfies never;
  }
}

/** Whether the postcondition or a property compares the progress of the search with the length of the trace. */
function testsItsEnd({ model: { specification, configuration }, checks }: FinishedSearch): boolean {
  const tests = [configuration.postcondition ?? [], checks.temporal.map(({ name }) => name)].flat();
  return specification.dataUse(tests).measures;
}

function unknownEnd({ root }: ModelSource): Found {
  const next = "Add a POSTCONDITION that compares the progress of the search with the length of the trace.";
  return { judgement: undecided(`nothing shows that ${root} has reached the end of its trace`, next) };
}

function endedEarly({ root }: ModelSource, { index, line }: Stuck): Found {
  const what = `${root} has ended its search before a step for item ${index} of its trace`;
  return { judgement: undecided(what, 'Let it call TLCSet("exit", TRUE) only at the end of the trace.'), line };
}

function undecided(what: string, next: string): Judgement {
  return { kind: "undecided", what, next, differences: [], stateBefore: [], stateAfter: [] };
}

function refused(search: FinishedSearch, { index, line, states }: Stuck): Found {
  const step = line === undefined ? `item ${index} of its trace` : "this line";
  const levels = new Map(states.map(({ state, level }) => [state, level]));
  const explain = (state: State) => whyStuck(search, state, levels.get(state) ?? 0);
  const reason = refusal(search.source.root, step, [...levels.keys()], explain);
  const differences = reason.differences.map((one) => ({
    ...one,
    values: one.values.filter(({ value }) => value.length <= longestValue),
  }));
  return { judgement: { kind: "rejected", code: "TRACE_REFUSED", ...reason, differences }, line };
}

/** Returns the false conditions of the constraints that exclude the steps of a state, or else those of the action. */
function whyStuck({ model, checks }: FinishedSearch, state: State, level: number): readonly Failure[] {
  const { specification, configuration } = model;
  const { constraints, actionConstraints } = configuration;
  const at = <T>(depth: number, evaluate: () => T): T => {
    specification.session.level = depth;
    return evaluate();
  };
  const isFalse = (evaluate: () => boolean): boolean => attempt(evaluate) === false;
  const excluding = (after: State): readonly Failure[] => [
    ...at(level, () =>
      actionConstraints
        .filter((name) => isFalse(() => specification.holdsAction(name, state, after)))
        .flatMap((name) => named(name, falseConditions(specification, state, name, [], { values: after.values }))),
    ),
    ...at(level + 1, () =>
      constraints
        .filter((name) => isFalse(() => specification.holds(name, after)))
        .flatMap((name) => named(name, falseConditions(specification, after, name))),
    ),
  ];
  const hasConstraints = constraints.length + actionConstraints.length > 0;
  const steps = hasConstraints
    ? at(level, () => attempt(() => specification.successors(state, checks.next, [], mostExcluded)))
    : [];
  const [closest = []] = (steps instanceof TlaError ? [] : steps)
    .map(excluding)
    .sort((one, other) => (other[0]?.progress ?? -1) - (one[0]?.progress ?? -1));
  return closest.length > 0 ? closest : at(level, () => falseConditions(specification, state, checks.next));
}

function named(constraint: string, failures: readonly Failure[]): readonly Failure[] {
  return failures.map((failure) => ({ ...failure, path: [constraint, ...failure.path] }));
}

/** The search ends at the first deadlock, also if other behaviours would go on. */
function deadlocked(search: FinishedSearch, stuck: Stuck | undefined): Found {
  const { deepest, walk } = search;
  const item = deepest && (walk.itemAt(deepest.state) ?? stuck);
  if (deepest !== undefined && item !== undefined) return refused(search, { ...item, states: [deepest] });
  const next = "If the trace ends there, let the specification stutter at its end, or set CHECK_DEADLOCK FALSE.";
  const { judgement } = ended(search, "there is a deadlock");
  return { judgement: { ...judgement, next } };
}

/** A failure that no line has caused, as far as is known. */
function ended(search: FinishedSearch, cause: string): Found {
  const { deepest, walk } = search;
  const states = deepest === undefined || walk.isKnown ? [] : [deepest];
  const { judgement } = refused(search, { index: 0, line: undefined, states });
  const what = `${cause}, and the search ends after ${counted((deepest?.level ?? 1) - 1, "step")}`;
  return { judgement: { ...judgement, what, stateBefore: stateText(deepest?.state) } };
}

function broken(search: FinishedSearch, law: string, trace: readonly State[], monitor?: PropertyMonitor): Found {
  const { model, checks, walk } = search;
  const before = trace.at(-2);
  const after = trace.at(-1);
  if (after === undefined) return ended(search, `${law} is false`);
  const formulas = { invariants: checks.invariants, properties: checks.steps };
  const objection = { kind: "broken", law, before, after } as const;
  const reason = violation(objection, model.specification, formulas, monitor?.differences(after));
  return {
    judgement: { kind: "rejected", code: "INVARIANT_VIOLATED", ...reason },
    line: before && walk.itemAt(before)?.line,
  };
}

/** Follows the counterexample of a temporal property up to the step that breaks it, if a finite part of it does. */
function brokenInTime(
  search: FinishedSearch,
  { name, trace }: Extract<Violation, { kind: "liveness" }>,
  stuck: Stuck | undefined,
): Found {
  const { specification } = search.model;
  const monitor = new PropertyMonitor(specification, specification, search.checks);
  const followed: State[] = [];
  // The counters of the search are gone, and a property that uses them is usually the test of the end.
  for (const state of specification.uses(name, "TLCGet") ? [] : trace) {
    specification.session.level = followed.length + 1;
    const next = monitor.follow(followed.at(-1), state);
    followed.push(next);
    if (monitor.breach(next)?.law === name) return broken(search, name, followed, monitor);
  }
  if (stuck !== undefined) return refused(search, stuck);
  const { judgement } = ended(search, `${name} is false`);
  const isEndTest = !search.walk.isKnown && testsItsEnd(search);
  return {
    judgement: isEndTest ? judgement : { ...judgement, kind: "rejected", code: "INVARIANT_VIOLATED", law: name },
  };
}
