import { existsSync, readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { UserError } from "../../base/errors.ts";
import { readTextFileSync } from "../../base/os/text-file.ts";
import { type Configuration, ConfigurationError, parseConfiguration } from "../tla/parse/configuration.ts";
import {
  loadSpecification,
  type Specification,
  type State,
  type SyntaxParser,
  TlaError,
} from "../tla/specification.ts";
import { behavioursOf } from "../tla/search/checks.ts";
import { parseModules } from "../tla/parse/parse.ts";
import type { Module } from "../tla/parse/syntax.ts";
import type { Failure } from "../tla/compile/watch.ts";
import { printValue, type Value } from "../tla/values/values.ts";
import { CheckedFormulas } from "./checked-formulas.ts";
import { loadGrammar } from "./grammar.ts";
import { mistakeText } from "./model-source.ts";
import { isParsed, parsedModules } from "./parsed-modules.ts";
import type { Formula } from "./invariants.ts";
import type { TraceSpecification } from "./trace-specification.ts";
import { uncheckedEntries } from "./unchecked-entries.ts";

/** The operator that defines the allowed steps. */
const step = "Step";
/** The operator, if there is one, that removes history from a state. */
const drop = "DropHistory";

/** Returns the directory of the specification that is part of the program. */
export function ownSpecDirectory(): string {
  return fileURLToPath(new URL("../../../spec", import.meta.url));
}

/** Modules that the build has not parsed, by text. They are the same for all runs; only the constants differ. */
const parsedHere = new Map<string, readonly Module[]>();

/**
 * The specifications that were used last, by everything on which they depend, because many runs have the same nodes.
 * The latest is at the end.
 */
const recent = new Map<string, TraceSpecification>();
const mostRecent = 8;

/**
 * Loads `module` and its `.cfg` from `directory`. `constants` contains the values that come from the trace, such as the
 * set of its nodes; the `.cfg` defines the others. With `interpret`, no code is generated. Throws `SPEC_INVALID` for
 * all errors in the specification.
 */
export async function loadTraceSpecification(
  directory: string,
  module: string,
  constants: ReadonlyMap<string, Value>,
  interpret = false,
): Promise<TraceSpecification> {
  try {
    const modules = readModules(directory, module);
    const isOfProgram = [...modules.values()].every(isParsed);
    const parse = isOfProgram ? unneeded : await loadGrammar();
    const configurationText = readTextFileSync(join(directory, `${module}.cfg`));
    const key = JSON.stringify([
      module,
      interpret,
      configurationText,
      ...modules,
      ...[...constants].map(([name, value]) => [name, printValue(value)]),
    ]);
    const known = recent.get(key);
    if (known !== undefined) return remember(key, known);
    const configuration = parseConfiguration(configurationText);
    const { overrides, moduleOverrides } = configuration;
    const all = new Map([...configuration.constants, ...constants]);
    // Generated code takes nearly all steps, so the interpreter's code for them is needed only to find errors in them.
    const isTrusted = isOfProgram && overrides.size + moduleOverrides.length === 0;
    const specification = loadSpecification({
      root: module,
      modules,
      constants: all,
      overrides,
      moduleOverrides,
      parse,
      isTrusted,
      parsed: (name, text) => modulesIn(name, text, parse),
    });
    const loaded = new LoadedTraceSpecification(specification, interpret, module, configuration, isTrusted);
    loaded.check(isTrusted);
    return remember(key, loaded);
  } catch (error) {
    throw forUser(error, directory);
  }
}

/** Returns the invariants and properties that the configurations for traces in `directory` list. */
export function listedInvariants(directory: string): readonly string[] {
  const paths = ["BlixardTrace", "ShardsTrace"].map((module) => join(directory, `${module}.cfg`));
  try {
    return paths
      .filter((path) => existsSync(path))
      .map((path) => parseConfiguration(readTextFileSync(path)))
      .flatMap(({ invariants, properties }) => [...invariants, ...properties]);
  } catch (error) {
    throw forUser(error, directory);
  }
}

/** Returns `SPEC_INVALID` for an error in the specification, and any other error as it is. */
function forUser(error: unknown, directory: string): unknown {
  if (error instanceof TlaError) return invalid(directory, mistakeText(error, directory));
  if (error instanceof ConfigurationError || (error as NodeJS.ErrnoException).code === "ENOENT")
    return invalid(directory, (error as Error).message);
  return error;
}

function remember(key: string, specification: TraceSpecification): TraceSpecification {
  recent.delete(key);
  recent.set(key, specification);
  const [oldest] = recent.keys();
  if (recent.size > mostRecent && oldest !== undefined) recent.delete(oldest);
  return specification;
}

/** Returns the modules in `text`. Parses them if neither the build nor an earlier call has done so. */
function modulesIn(name: string, text: string, parse: SyntaxParser): readonly Module[] {
  const known = parsedModules(text) ?? parsedHere.get(text);
  if (known !== undefined) return known;
  const modules = parseModules(name, text, parse);
  parsedHere.set(text, modules);
  return modules;
}

function unneeded(): never {
  throw new Error("each module was read when the program was built");
}

export function readModules(directory: string, module: string): ReadonlyMap<string, string> {
  const files = readdirSync(directory).filter((name) => name.endsWith(".tla"));
  if (!files.includes(`${module}.tla`)) throw invalid(directory, `there is no ${module}.tla`);
  return new Map(files.map((name) => [basename(name, ".tla"), readTextFileSync(join(directory, name))]));
}

function invalid(directory: string, what: string): UserError {
  return new UserError("SPEC_INVALID", `the specification in ${directory} cannot be used: ${what}`, {
    next: "Name the directory of a specification of traces; without one the program's own is used.",
  });
}

class LoadedTraceSpecification extends CheckedFormulas implements TraceSpecification {
  readonly module: string;
  readonly invariants: readonly Formula[];
  readonly properties: readonly Formula[];
  readonly warnings: readonly string[];
  readonly #specification: Specification;
  readonly #init: string;
  readonly #dropsHistory: boolean;
  readonly #step: (state: State, args: readonly Value[]) => State | undefined;

  constructor(
    specification: Specification,
    interpret: boolean,
    module: string,
    configuration: Configuration,
    isTrusted: boolean,
  ) {
    super(specification, interpret);
    this.#specification = specification;
    this.#dropsHistory = specification.defines(drop);
    this.#step = this.generated.step(step, 1);
    this.module = module;
    const behaviours = behavioursOf(specification, configuration);
    this.#init = behaviours.init ?? "Init";
    const parts = configuration.properties.map((name) => ({ name, ...this.#partsOf(name) }));
    const always = parts.flatMap((part) => part.always.map((definition) => ({ name: part.name, definition })));
    this.invariants = [...configuration.invariants.map((name) => ({ name, definition: name })), ...always];
    this.properties = parts.flatMap((part) => part.steps.map((definition) => ({ name: part.name, definition })));
    const unused = behaviours.next === undefined ? [] : [`${step}(line) was checked in place of the next-state action`];
    // The search for TLCGet would delay each check with the specification of the program.
    const formulas = isTrusted ? [] : [...this.invariants, ...this.properties];
    this.warnings = [...unused, ...uncheckedEntries({ specification, configuration }, behaviours, formulas)];
  }

  get dropHistory(): ((state: State) => Iterable<State>) | undefined {
    return this.#dropsHistory ? (state) => this.#specification.successors(state, drop) : undefined;
  }

  /** Throws if a definition that will be evaluated does not exist or is not supported. */
  check(isStepTrusted: boolean): void {
    const definitions = [...this.invariants, ...this.properties].map(({ definition }) => definition);
    for (const name of [...(isStepTrusted ? [] : [step]), this.#init, ...definitions]) {
      const refusal = this.#specification.refusals(name)[0];
      if (refusal !== undefined) throw refusal;
    }
    const assumption = this.#specification.violatedAssumption();
    if (assumption !== undefined) throw assumption;
  }

  /**
   * Splits a property into invariants and predicates over steps. Throws if other parts remain, because a trace is
   * finite and cannot be checked for liveness.
   */
  #partsOf(name: string): { readonly always: readonly string[]; readonly steps: readonly string[] } {
    const { always, steps, initial, liveness, others } = this.#specification.formula(name);
    const [other] = [
      ...[...liveness, ...others].map(({ at }) => at),
      ...initial.map((part) => this.#specification.locationOf(part)),
    ];
    if (other !== undefined) {
      throw new TlaError(`the property ${name} says more than []P and [][A]_v, which is not checked of traces`, other);
    }
    return { always, steps };
  }

  initialStates(): Iterable<State> {
    return this.#specification.initialStates(this.#init);
  }

  successors(state: State, line: Value, most?: number): Iterable<State> {
    const only = this.#step(state, [line]);
    return only === undefined ? this.#specification.successors(state, step, [line], most) : [only];
  }

  explain(state: State, line: Value): readonly Failure[] {
    return this.#specification.explain(state, step, [line]).failures;
  }
}
