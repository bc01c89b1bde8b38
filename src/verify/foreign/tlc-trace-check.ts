/**
 * Runs a trace specification that was written for TLC: it reads its trace with `ndJsonDeserialize`, and a postcondition
 * says whether the search has reached the end. The search is that of `blixard model`. This module adds the
 * line and the reason.
 */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { counted } from "../../base/counted.ts";
import { UserError } from "../../base/errors.ts";
import { sum } from "../../base/lists.ts";
import { withoutComments } from "../../tla/parse/comments.ts";
import { parseConfiguration } from "../../tla/parse/configuration.ts";
import { checksOf } from "../../tla/search/checks.ts";
import { checkModel } from "../../tla/search/model.ts";
import type { SearchObserver, Violation } from "../../tla/search/search.ts";
import { type Specification, type State, TlaError } from "../../tla/specification.ts";
import type { Host } from "../../tla/values/host.ts";
import { record } from "../../tla/values/values.ts";
import { TraceFault } from "../../trace/fault.ts";
import { compressedSuffix } from "../../trace/reading/trace-bytes.ts";
import { diskHost, readJsonLines } from "../disk-host.ts";
import { contextLines } from "../explanations/examination.ts";
import type { Formulas } from "../invariants.ts";
import { mistakeText, type ModelSource, openModel, type OpenModel, saidWhere } from "../model-source.ts";
import type { Examined, Verdict, WrittenLine } from "../verdict.ts";
import { emptyTrace, faultOf, type Judgement, nowhere, unevaluated } from "./foreign-check.ts";
import { refusal, violation } from "./foreign-finding.ts";
import { falseConditions } from "./foreign-specification.ts";
import { StepCoverage } from "./step-coverage.ts";
import { type ExpandedState, WatchedLines } from "./watched-lines.ts";

export interface TlcTraceOptions {
  /** The trace. By default, the specification finds it by itself. */
  readonly file?: string | undefined;
  /** Number of lines before the rejected one that the verdict contains. */
  readonly states?: number | undefined;
  /** Repeats a search of `blixard model` that has failed: with its integers, and without its output. */
  readonly isRepetition?: boolean;
  readonly print?: (text: string) => void;
  readonly progress?: (lines: number) => void;
}

export function isTlcTraceSpecification(source: ModelSource): boolean {
  const { postcondition } = saidWhere(source, () => parseConfiguration(source.configuration));
  return postcondition !== undefined && /\bndJsonDeserialize\b/.test(usedText(source));
}

/** Returns the text of the root module, and of the modules that it names, directly or through others. */
function usedText({ root, modules }: ModelSource): string {
  const texts = new Map([[root, withoutComments(modules.get(root) ?? "")]]);
  for (const text of texts.values())
    for (const [word] of text.matchAll(/\w+/g))
      if (modules.has(word) && !texts.has(word)) texts.set(word, withoutComments(modules.get(word) ?? ""));
  return [...texts.values()].join("\n");
}

/** Returns the variable of the environment that names the trace: the only one that is used, or that is not set. */
function traceVariable(source: ModelSource): string | undefined {
  const uses = usedText(source).matchAll(/\bIOEnv\s*(?:\.\s*(\w+)|\[\s*"(\w+)"\s*\])/g);
  const names = [...new Set([...uses].map(([, field, key = ""]) => field ?? key))];
  const open = names.length === 1 ? names : names.filter((name) => process.env[name] === undefined);
  return open.length === 1 ? open[0] : undefined;
}

/** Throws `SPEC_INVALID`, `NOT_FOUND` for a missing trace, and `INVALID_ARGUMENT` if `file` is not read. */
export async function checkTlcTrace(source: ModelSource, options: TlcTraceOptions): Promise<Verdict> {
  const check = new TlcTraceCheck(source, options);
  try {
    const hasLargeIntegers = options.isRepetition !== true;
    const model = await openModel(source, undefined, { host: check.host, hasLargeIntegers });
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
  readonly #lines = new WatchedLines();
  #coverage: StepCoverage | undefined;
  #formulas: Formulas = { invariants: [], properties: [] };
  /** The state that was expanded last. */
  #deepest: ExpandedState | undefined;
  /** True while an evaluation is repeated, so that its output is not. */
  #isSilent: boolean;

  constructor(source: ModelSource, options: TlcTraceOptions) {
    const { file, print } = options;
    const variable = file === undefined ? undefined : traceVariable(source);
    const environment = { ...process.env, ...(variable !== undefined && { [variable]: file }) };
    const host = diskHost();
    this.#source = source;
    this.#options = options;
    this.#isSilent = options.isRepetition === true;
    this.host = {
      ...host,
      environment: record(environment as Readonly<Record<string, string>>),
      ndJsonDeserialize: (path) => this.#lines.watch(path, traceLines(path)),
      print: (text) => (this.#isSilent ? undefined : print?.(text)),
      appendLine: (path, line) => (this.#isSilent ? undefined : host.appendLine?.(path, line)),
    };
  }

  run({ specification, configuration }: OpenModel): Verdict {
    const { invariants, steps: properties, next } = checksOf(specification, configuration);
    if (next === undefined) throw new TlaError("the configuration names no next-state action", undefined);
    this.#formulas = { invariants, properties };
    const coverage = (this.#coverage = new StepCoverage(
      specification,
      this.#formulas,
      specification.namedActions(next),
    ));
    let successors: State[] = [];
    let ends = (): void => {};
    const observer: SearchObserver = {
      expands: (state, level) => {
        this.#deepest = { state, level };
        successors = [];
        const finish = this.#lines.expand({ state, level });
        ends = () => {
          finish(successors);
          specification.session.level = level;
          for (const after of successors) {
            coverage.addChange(this.#lines.reached.size || level, state, after);
            this.#aside(specification, () => coverage.inferAction(state, after, []));
          }
        };
      },
      finds: (_, after) => successors.push(after),
      ends: () => ends(),
    };
    // The end of the trace and each wrong explanation are deadlocks. The postcondition decides.
    const search = checkModel(specification, { ...configuration, checkDeadlock: false }, { observer, liveness: true });
    let step = search.next();
    for (; step.done !== true; step = search.next()) this.#options.progress?.(this.#lines.reached.size);
    this.#isSilent = true;
    const { violation: failure } = step.value;
    const file = this.#traceFile(failure);
    if (failure === undefined) return { kind: "accepted", ...this.examined(), exercised: coverage.exercised };
    const { judgement, line } = this.#judge(failure, specification, next);
    const excerpt = [...this.#lines.reached];
    const end = line === undefined ? 0 : excerpt.indexOf(line) + 1;
    const shown = excerpt.slice(Math.max(0, end - 1 - Math.max(contextLines, this.#options.states ?? 0)), end);
    const place = line === undefined ? { file, line: 0 } : { file: line.file, line: line.line, excerpt: shown };
    return { ...judgement, ...this.examined(line === undefined ? undefined : end - 1), ...nowhere, ...place };
  }

  examined(steps = this.#lines.reached.size || (this.#deepest?.level ?? 1) - 1): Examined {
    const nodes = [...this.#lines.files].map(([file, lines]) => ({ node: file, name: file, lines }));
    const { root: module } = this.#source;
    const { invariants, properties } = this.#formulas;
    return {
      runs: 1,
      lines: sum(nodes.map(({ lines }) => lines)),
      steps,
      nodes,
      groups: { [module]: steps },
      events: {},
      invariants: invariants.map(({ name }) => name),
      properties: properties.map(({ name }) => name),
      evaluations: 0,
      widest: 1,
      warnings: [],
      seconds: (performance.now() - this.#startedMs) / 1000,
      foreign: { module, untaken: this.#coverage?.untaken ?? [] },
    };
  }

  /** Returns the trace that was checked. Throws if it is not the user's, or has no line. */
  #traceFile(failure: Violation | undefined): string {
    const files = [...this.#lines.files.keys()];
    if (files.length === 0 && failure?.kind === "error") throw failure.error;
    const { file = files[0] ?? this.#source.root } = this.#options;
    const found = files.find((one) => resolve(one) === resolve(file));
    if (found === undefined && files.length > 0)
      throw new UserError("INVALID_ARGUMENT", `${this.#source.root} reads ${files.join(" and ")}, and not ${file}`, {
        next: "Name the trace as you do for TLC, usually in a variable of the environment, and give no path.",
      });
    if (found === undefined || this.#lines.files.get(found) === 0) throw emptyTrace(file);
    return found;
  }

  #judge(
    failure: Violation,
    specification: Specification,
    next: string,
  ): { judgement: Judgement; line?: WrittenLine | undefined } {
    const lines = this.#lines;
    const after = failure.trace.at(-1);
    if ((failure.kind === "invariant" || failure.kind === "property") && after !== undefined) {
      const objection = { kind: "broken", law: failure.name, before: failure.trace.at(-2), after } as const;
      const reason = violation(objection, specification, this.#formulas);
      return { judgement: { kind: "rejected", code: "INVARIANT_VIOLATED", ...reason }, line: lines.current };
    }
    if (failure.kind === "error" && after !== undefined)
      return { judgement: unevaluated(mistakeText(failure.error, this.#source.directory), after), line: lines.current };
    // A postcondition may fail by `Assert`.
    if (failure.kind === "error" && !lines.isStuck) throw failure.error;
    if (this.#deepest === undefined) throw new TlaError("the specification has no initial state", undefined);
    const states = lines.isStuck ? lines.states : [this.#deepest];
    const explain = (state: State) => {
      specification.session.level = states.find((one) => one.state === state)?.level ?? 0;
      return falseConditions(specification, state, next);
    };
    const reason = refusal(
      this.#source.root,
      "this line",
      states.map(({ state }) => state),
      explain,
    );
    const judgement = { kind: "rejected", code: "TRACE_REFUSED", ...reason } as const;
    if (lines.isStuck) return { judgement, line: lines.last };
    const name = "name" in failure ? failure.name : failure.kind;
    return {
      judgement: {
        ...judgement,
        what: `${name} is false, and the search ends after ${counted(this.#deepest.level - 1, "step")}`,
      },
    };
  }

  /** Evaluates something again, without the effects that the first evaluation has had. */
  #aside({ session }: Specification, work: () => void): void {
    const wasSilent = this.#isSilent;
    this.#isSilent = true;
    session.aside(work);
    this.#isSilent = wasSilent;
  }
}

function traceLines(path: string): ReturnType<typeof readJsonLines> {
  if (!existsSync(path) && !existsSync(`${path}${compressedSuffix}`))
    throw new UserError("NOT_FOUND", `there is no trace at ${path}, which the specification reads`, {
      next: "Name the trace as you do for TLC, usually in a variable of the environment.",
    });
  return readJsonLines(path, (line, what) => new TraceFault("TRACE_INVALID", path, line, what));
}
