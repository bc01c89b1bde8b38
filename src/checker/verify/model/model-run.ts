import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { UserError } from "../../../base/errors.ts";
import { type Checks, checksOf } from "../../tla/search/checks.ts";
import { showViolation, type ShownViolation } from "../../tla/search/counterexample.ts";
import { checkModel, failedPostcondition, type ModelOptions, type ModelResult } from "../../tla/search/model.ts";
import { TlaError } from "../../tla/specification.ts";
import { readsOwnTrace } from "../foreign/own-trace.ts";
import { checkTlcTrace } from "../foreign/tlc-trace-check.ts";
import type { Finding } from "../verdict.ts";
import {
  mistakeText,
  openModel,
  readModel,
  saidWhere,
  unusedValueWarnings,
  type ModelSource,
  type OpenModel,
} from "../model-source.ts";
import { exploreInThreads } from "./model-threads.ts";
import type { ModelProgress } from "../../tla/search/search.ts";
export type { ModelProgress } from "../../tla/search/search.ts";

export interface ModelRunOptions {
  /** The `.tla` file. */
  readonly file: string;
  readonly configurationFile?: string;
  /** Number of threads. Default: the number of processors. */
  readonly workers?: number;
  readonly maxStates?: number;
  /** Whether to ignore the liveness parts of properties. */
  readonly safetyOnly?: boolean;
  /** Called when the files have been read. */
  readonly onBegin?: (begun: ModelBegun) => void;
  readonly onProgress?: (progress: ModelProgress, seconds: number) => void;
  /** Receives the output of the specification. */
  readonly print?: (text: string) => void;
}

/** The module, and what is checked in its states. */
export interface ModelBegun {
  readonly module: string;
  readonly invariants: readonly string[];
  readonly properties: readonly string[];
  /** Reasons to doubt the result, and reasons for which TLC would refuse the specification. */
  readonly warnings: readonly string[];
}

export interface ModelReport extends ModelBegun, ModelProgress {
  readonly violation: ShownViolation | undefined;
  readonly complete: boolean;
  /** Whether the specification ended the search with `TLCSet("exit", TRUE)`, which is no error. */
  readonly ended: boolean;
  /** Fairness assumptions and liveness properties, if they were not checked. */
  readonly unchecked: readonly string[];
  /** The properties that have such a part. */
  readonly partlyChecked: readonly string[];
  readonly threads: number;
  readonly seconds: number;
  /** For a trace specification that has failed: the first line that no behaviour explains. */
  readonly unexplained?: Pick<Finding, "file" | "line" | "differences"> & { readonly text: string };
}

/** A single thread explores this many states before other threads could start. */
const fewStates = 5_000;

/**
 * Operators that need a single thread. Otherwise each thread would have its own registers and random constants, and
 * would write the first CSV lines again.
 */
const forOneThread = /\b(TLCSet|RandomElement|RandomSubset|RandomSetOfSubsets|CSVWrite|CSVWriteRecord)\b/;

/** Number of states between two progress reports. */
const statesBetweenReports = 100;

/**
 * Explores all states of a specification. Throws `UserError`: `INVALID_ARGUMENT` if a file does not exist, or
 * `SPEC_INVALID` with module and line if the specification cannot be read or uses an unsupported feature.
 */
export async function runModel(options: ModelRunOptions): Promise<ModelReport> {
  const source = readModel(options.file, options.configurationFile);
  const report = await exploreModel(source, options);
  return { ...report, ...(await unexplainedLine(source, report)) };
}

/** Repeats the search of a trace specification, to find the line at which it ends. */
async function unexplainedLine(source: ModelSource, report: ModelReport): Promise<Pick<ModelReport, "unexplained">> {
  const { violation, waiting, distinct } = report;
  // An error without a trace may be an `Assert` in the postcondition.
  const isAtEnd = violation !== undefined && violation.trace.length === 0 && waiting === 0 && distinct > 0;
  const mayBeStuck = isAtEnd || violation?.kind === "deadlock" || violation?.kind === "liveness";
  if (!mayBeStuck || !(await readsOwnTrace(source))) return {};
  try {
    const verdict = await checkTlcTrace(source, { isRepetition: true });
    if (verdict.kind !== "rejected" || verdict.code !== "TRACE_REFUSED" || verdict.excerpt === undefined) return {};
    const { file, line, differences, excerpt } = verdict;
    return { unexplained: { file, line, text: excerpt.at(-1)?.text ?? "", differences } };
  } catch (error) {
    // The report has the errors of the specification already.
    if (error instanceof UserError) return {};
    throw error;
  }
}

async function exploreModel(source: ModelSource, options: ModelRunOptions): Promise<ModelReport> {
  const { workers = availableParallelism(), maxStates = Number.POSITIVE_INFINITY } = options;
  const startMs = performance.now();
  const seconds = (): number => (performance.now() - startMs) / 1000;
  const onProgress = (progress: ModelProgress): void => options.onProgress?.(progress, seconds());
  const model = await openModel(source, options.print);
  const checks = saidWhere(source, () => modelChecksOf(model));
  const liveness = options.safetyOnly !== true && checks.temporal.length > 0;
  if (liveness) refuseUncheckableLiveness(source, model, checks);
  const needsGraph = liveness || checks.temporal.some(({ isLiveness }) => !isLiveness);
  const { invariants, properties } = model.configuration;
  const clashes = model.specification.warnings.map((warning) => mistakeText(warning, source.directory));
  const warnings = [
    ...clashes,
    ...unusedValueWarnings(model),
    ...javaWarnings(source),
    ...(needsGraph ? livenessWarnings(model) : []),
  ];
  const begun: ModelBegun = { module: source.root, invariants, properties, warnings };
  options.onBegin?.(begun);
  // The checks of temporal properties and of possibilities need all states in one thread.
  const alone =
    workers === 1 ||
    needsGraph ||
    model.configuration.possibilities.length > 0 ||
    [...source.modules.values()].some((text) => forOneThread.test(text));
  const limit = alone ? maxStates : Math.min(maxStates, fewStates);
  const result = await explore(source, model, { maxStates: limit, liveness }, onProgress);
  const report = { ...begun, threads: 1 };
  if (
    alone ||
    result.complete ||
    result.violation !== undefined ||
    limit === maxStates ||
    model.specification.session.exit
  ) {
    const violation = result.violation && showViolation(model.specification, model.configuration, result.violation);
    return { ...report, ...result, violation, seconds: seconds() };
  }
  const threaded = await exploreInThreads(source, { threads: workers, maxStates, onProgress });
  const { progress, complete } = threaded;
  const violation = threaded.violation ?? (complete ? postcondition(model, progress) : undefined);
  return {
    ...report,
    ...progress,
    violation,
    complete: complete && violation === undefined,
    ended: false,
    unchecked: result.unchecked,
    partlyChecked: result.partlyChecked,
    threads: workers,
    seconds: seconds(),
  };
}

async function explore(
  source: ModelSource,
  model: OpenModel,
  options: ModelOptions,
  onProgress: (progress: ModelProgress) => void,
): Promise<ModelResult> {
  const search = saidWhere(source, () =>
    checkModel(model.specification, model.configuration, { ...options, batch: statesBetweenReports }),
  );
  for (;;) {
    const step = saidWhere(source, () => search.next());
    if (step.done) return step.value;
    onProgress(step.value);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

function postcondition(
  { specification, configuration }: OpenModel,
  { generated, distinct, waiting, depth }: ModelProgress,
): ShownViolation | undefined {
  specification.session.statistics = () => ({ generated, distinct, queue: waiting, diameter: depth });
  const failed = failedPostcondition(specification, configuration);
  return failed && showViolation(specification, configuration, failed);
}

function modelChecksOf({ specification, configuration }: OpenModel): Checks {
  const checks = checksOf(specification, configuration);
  if (checks.init !== undefined && checks.next === undefined)
    throw new TlaError("the configuration names no next-state action", undefined);
  return checks;
}

/** Throws before the search for all states begins. */
function refuseUncheckableLiveness(source: ModelSource, { specification }: OpenModel, checks: Checks): void {
  try {
    for (const { name } of [...checks.assumed, ...checks.temporal]) specification.temporal(name);
  } catch (error) {
    if (!(error instanceof TlaError)) throw error;
    throw new UserError("SPEC_INVALID", mistakeText(error, source.directory), {
      next: "Leave the property out of the configuration, or check what it says about safety with --safety-only.",
    });
  }
}

/** TLC takes the methods of `M.class` in place of the definitions of the module M. */
function javaWarnings({ directory, modules }: ModelSource): readonly string[] {
  return [...modules.keys()]
    .filter((name) => existsSync(join(directory, `${name}.class`)))
    .map((name) => `${name}.class is not loaded; unlike TLC, this check uses only the definitions in ${name}.tla`);
}

/** Warns that states which count as one may differ in what a liveness property or a fairness condition says. */
function livenessWarnings({ configuration: { symmetry, view } }: OpenModel): readonly string[] {
  const statements = [...(symmetry.length > 0 ? ["SYMMETRY"] : []), ...(view === undefined ? [] : ["VIEW"])];
  return statements.map(
    (statement) =>
      `with ${statement}, a check of liveness may miss a violation or report a false one; confirm the result without ${statement}`,
  );
}
