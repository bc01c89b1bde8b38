/**
 * Runs a specification that reads its own trace, as those for TLC do. The search and its verdict are those of
 * `blixard model`. This module adds the line and the reason of a rejection, and it accepts no run that has not reached
 * the end of the trace (`trace-walk.ts`), whatever the specification tests.
 */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { counted } from "../../../base/counted.ts";
import { UserError } from "../../../base/errors.ts";
import { sum } from "../../../base/lists.ts";
import { type Checks, checksOf } from "../../tla/search/checks.ts";
import { checkModel, type ModelResult } from "../../tla/search/model.ts";
import type { SearchObserver } from "../../tla/search/search.ts";
import { type Specification, type State, TlaError } from "../../tla/specification.ts";
import type { SourceLocation } from "../../tla/values/fault.ts";
import type { Host, SelectionWatch } from "../../tla/values/host.ts";
import { record, sequenceOf, type Value } from "../../tla/values/values.ts";
import { TraceFault } from "../../../trace/fault.ts";
import { compressedSuffix } from "../../../trace/reading/trace-bytes.ts";
import { diskHost, readJson, readJsonLines } from "../disk-host.ts";
import { contextLines } from "../explanations/examination.ts";
import { type ModelSource, openModel, type OpenModel, saidWhere, unusedValueWarnings } from "../model-source.ts";
import type { Examined, Verdict } from "../verdict.ts";
import { emptyTrace, faultOf, nowhere } from "./foreign-finding.ts";
import { dataUseIn, traceVariable } from "./own-trace.ts";
import { refuseUnknownNames } from "../required-invariants.ts";
import { StepCoverage } from "./step-coverage.ts";
import { judgeSearch } from "./tlc-trace-finding.ts";
import { type ExpandedState, TraceWalk } from "./trace-walk.ts";

export interface TlcTraceOptions {
  /** The trace. By default, the specification finds it by itself. */
  readonly file?: string | undefined;
  /** Number of lines before the rejected one that the verdict contains. */
  readonly states?: number | undefined;
  /** Repeats a search of `blixard model` that has failed: with its integers, and without its output. */
  readonly isRepetition?: boolean;
  /** The names of `--require`. */
  readonly required?: readonly string[] | undefined;
  readonly print?: (text: string) => void;
  readonly progress?: (lines: number) => void;
}

/** Throws `SPEC_INVALID`, `NOT_FOUND` for a missing trace, and `INVALID_ARGUMENT` if `file` is not read. */
export async function checkTlcTrace(source: ModelSource, options: TlcTraceOptions): Promise<Verdict> {
  const check = new TlcTraceCheck(source, options);
  try {
    const hasLargeIntegers = options.isRepetition !== true;
    const model = await openModel(source, undefined, { host: check.host, hasLargeIntegers, tracksBranches: true });
    return saidWhere(source, () => check.run(model));
  } catch (error) {
    if (error instanceof TraceFault) return faultOf(error, check.examined());
    throw error;
  }
}

class TlcTraceCheck {
  readonly host: Host;
  readonly #startedMs = performance.now();
  readonly #source: ModelSource;
  readonly #options: TlcTraceOptions;
  readonly #walk = new TraceWalk();
  readonly #watches = new Map<SourceLocation, SelectionWatch>();
  readonly #warnings: string[] = [];
  #coverage: StepCoverage | undefined;
  #checks: Checks | undefined;
  /** The state that was expanded last. */
  #deepest: ExpandedState | undefined;
  /** True while an evaluation is repeated, so that neither its output nor its selections count. */
  #isAside = false;

  constructor(source: ModelSource, options: TlcTraceOptions) {
    const { file, print, isRepetition = false } = options;
    const variable = file === undefined ? undefined : traceVariable(source);
    const environment = { ...process.env, ...(variable !== undefined && { [variable]: file }) };
    const host = diskHost();
    const files = new Map<string, Value>();
    const once = (read: (path: string) => Value) => (path: string) =>
      files.get(path) ?? (files.set(path, read(existing(path))).get(path) as Value);
    const fault = (path: string) => (line: number, what: string) => new TraceFault("TRACE_INVALID", path, line, what);
    this.#source = source;
    this.#options = options;
    this.host = {
      ...host,
      environment: record(environment as Readonly<Record<string, string>>),
      ndJsonDeserialize: once((path) => {
        const lines = readJsonLines(path, fault(path));
        const sequence = sequenceOf(lines.map(({ value }) => value));
        this.#walk.addFile(path, sequence, lines);
        return sequence;
      }),
      jsonDeserialize: once((path) => {
        const value = readJson(path, (what) => fault(path)(0, what));
        this.#walk.addFile(path, value);
        return value;
      }),
      watchAt: (at) => this.#watchAt(at),
      print: (text) => (isRepetition || this.#isAside ? undefined : print?.(text)),
      appendLine: (path, line) => (isRepetition || this.#isAside ? undefined : host.appendLine?.(path, line)),
    };
  }

  run(model: OpenModel): Verdict {
    const { specification, configuration } = model;
    const use = dataUseIn(model);
    for (const [at, selection] of use.selections)
      this.#watchAt(at).selects = (sequence, index) => this.#isAside || this.#walk.selects(selection, sequence, index);
    const checks = (this.#checks = checksOf(specification, configuration));
    const { next, invariants, steps } = checks;
    if (next === undefined) throw new TlaError("the configuration names no next-state action", undefined);
    const others = [
      ...checks.initials,
      ...checks.temporal.map(({ name, property }) => ({ name: property, definition: name })),
    ];
    const formulas = { invariants, properties: [...steps, ...others] };
    refuseUnknownNames(this.#options.required ?? [], configuration, specification.namedActions(next));
    const coverage = (this.#coverage = new StepCoverage(specification, formulas, next, this.#options.required));
    // The end of the trace and each wrong explanation are deadlocks. By default, a postcondition decides instead.
    const checkDeadlock =
      configuration.checkDeadlock && (configuration.hasDeadlockEntry || configuration.postcondition === undefined);
    const observer = this.#observer(specification, coverage, next);
    const search = checkModel(specification, { ...configuration, checkDeadlock }, { observer, liveness: true });
    let step = search.next();
    for (; step.done !== true; step = search.next()) this.#options.progress?.(this.#walk.passed);
    this.#isAside = true;
    const result = step.value;
    const file = this.#traceFile(result);
    this.#warnings.push(...unusedValueWarnings(model));
    const found = judgeSearch({
      source: this.#source,
      model,
      checks: { ...checks, next },
      result,
      walk: this.#walk,
      deepest: this.#deepest,
    });
    if (found === undefined) {
      this.#warnings.push(...this.#uncheckedIn(file, result));
      const exercised = Object.entries(coverage.exercised).filter(([name]) => !result.partlyChecked.includes(name));
      return { kind: "accepted", ...this.examined(), exercised: Object.fromEntries(exercised) };
    }
    const { judgement, line } = found;
    if (line === undefined) return { ...judgement, ...this.examined(), ...nowhere, file, line: 0 };
    const { reached } = this.#walk;
    const before = reached.includes(line) ? reached.slice(0, reached.indexOf(line)) : reached;
    const shown = [...before.slice(-Math.max(contextLines, this.#options.states ?? 0)), line];
    const excerpt = shown.map((one) => ({ file: one.file, line: one.line, text: one.text }));
    return { ...judgement, ...this.examined(before.length), ...nowhere, file: line.file, line: line.line, excerpt };
  }

  examined(steps = this.#walk.isKnown ? this.#walk.passed : (this.#deepest?.level ?? 1) - 1): Examined {
    const nodes = [...this.#walk.files].map(([file, lines]) => ({ node: file, name: file, lines }));
    const { root: module } = this.#source;
    const { invariants = [], initials = [], steps: ofSteps = [], temporal = [] } = this.#checks ?? {};
    const properties = [
      ...[...initials, ...ofSteps].map(({ name }) => name),
      ...temporal.map(({ property }) => property),
    ];
    return {
      runs: 1,
      lines: sum(nodes.map(({ lines }) => lines)),
      steps,
      nodes,
      groups: { [module]: steps },
      events: {},
      invariants: [...new Set(invariants.map(({ name }) => name))],
      properties: [...new Set(properties)],
      evaluations: 0,
      widest: 1,
      warnings: this.#warnings,
      seconds: (performance.now() - this.#startedMs) / 1000,
      foreign: {
        module,
        reading: "own-trace",
        taken: [],
        untaken: [],
        untakenBranches: [],
        ...this.#coverage?.actions,
      },
    };
  }

  #watchAt(at: SourceLocation): SelectionWatch {
    const watch = this.#watches.get(at) ?? {};
    this.#watches.set(at, watch);
    return watch;
  }

  #observer({ session }: Specification, coverage: StepCoverage, next: string): SearchObserver {
    let successors: State[] = [];
    return {
      expands: (state, level) => {
        successors = [];
        this.#walk.expands((this.#deepest = { state, level }));
      },
      finds: (_, after) => {
        successors.push(after);
        this.#walk.finds(after);
      },
      ends: () => {
        this.#walk.ends();
        if (this.#deepest === undefined) return;
        const { state, level } = this.#deepest;
        session.level = level;
        this.#isAside = true;
        for (const after of successors) {
          coverage.addChange(level, state, after);
          session.aside(() => coverage.addStep(state, after, { definition: next, args: [] }, []));
        }
        this.#isAside = false;
      },
    };
  }

  /** Names what an accepted run has left out. */
  #uncheckedIn(file: string, { ended, partlyChecked }: ModelResult): readonly string[] {
    const walk = this.#walk;
    const left = walk.isKnown ? (walk.files.get(file) ?? 0) - walk.passed : 0;
    const reason = ended
      ? "has ended its search before them, or skips them"
      : "skips them, or takes them beside others";
    return [
      ...(left > 0 ? [`${counted(left, "line")} of ${file} had no step: the specification ${reason}`] : []),
      ...partlyChecked.map((name) => `the liveness in ${name} was not checked: the specification has ended its search`),
    ];
  }

  /** Returns the trace that was checked. Throws if it is not the user's, or has no line. */
  #traceFile({ violation }: ModelResult): string {
    const files = [...this.#walk.files.keys()];
    if (files.length === 0 && violation?.kind === "error") throw violation.error;
    const longest = files.toSorted(
      (one, other) => (this.#walk.files.get(other) ?? 0) - (this.#walk.files.get(one) ?? 0),
    )[0];
    const walked = this.#walk.reached.map((line) => line.file);
    const { file = walked[0] ?? longest ?? this.#source.root } = this.#options;
    const candidates = walked.length === 0 ? files : files.filter((one) => walked.includes(one));
    const found = candidates.find((one) => resolve(one) === resolve(file));
    if (found === undefined && files.length > 0)
      throw new UserError(
        "INVALID_ARGUMENT",
        `${this.#source.root} reads ${candidates.join(" and ")}, and not ${file}`,
        {
          next: "Name the trace as you do for TLC, usually in a variable of the environment, and give no path.",
        },
      );
    if (found === undefined || this.#walk.files.get(found) === 0) throw emptyTrace(file);
    return found;
  }
}

function existing(path: string): string {
  if (existsSync(path) || existsSync(`${path}${compressedSuffix}`)) return path;
  throw new UserError("NOT_FOUND", `there is no trace at ${path}, which the specification reads`, {
    next: "Name the trace as you do for TLC, usually in a variable of the environment.",
  });
}
