import { arithmeticModules } from "./builtins/arithmetic.ts";
import { csvModule } from "./builtins/csv.ts";
import { functionModules } from "./builtins/functions.ts";
import { graphModules } from "./builtins/graphs.ts";
import { numberModules } from "./builtins/numbers.ts";
import { orderModules } from "./builtins/orders.ts";
import { randomizationModule } from "./builtins/randomization.ts";
import { sequenceModules } from "./builtins/sequences.ts";
import { sequenceExtModules } from "./builtins/sequences-ext.ts";
import { setModules } from "./builtins/sets.ts";
import { tlcModules } from "./builtins/tlc.ts";
import { operatorCode } from "./compile/compile-operator.ts";
import { TlaError, type SourceLocation } from "./values/fault.ts";
import type { Host } from "./values/host.ts";
import { ModuleLoader, type BuiltinModule } from "./module-loader.ts";
import type { ModuleOverride } from "./parse/configuration.ts";
import { parseModules } from "./parse/parse.ts";
import { textOrder } from "./parse/text-order.ts";
import { useTextOrder } from "./values/equality.ts";
import { tlcInteger } from "./values/kinds.ts";
import { Registers } from "./compile/registers.ts";
import { Session } from "./session.ts";
import { Dependencies, makeOperator, type Compilation, type Operator, type Scope } from "./compile/scope.ts";
import type { Expression, Module, SyntaxParser } from "./parse/syntax.ts";
import type { Value } from "./values/value-kinds.ts";

/** The input from which a specification is loaded. */
export interface SpecificationInput {
  /** The name of the root module. */
  readonly root: string;
  /** The texts of the user's modules by name. Standard modules are built in. */
  readonly modules: ReadonlyMap<string, string>;
  /** Values of the constants of the root module. */
  readonly constants?: ReadonlyMap<string, Value>;
  /** `name <- definition` statements of the configuration. */
  readonly overrides?: ReadonlyMap<string, string>;
  /** The statements of the configuration about single modules. */
  readonly moduleOverrides?: readonly ModuleOverride[];
  readonly parse: SyntaxParser;
  /** Returns the modules of the text with this name if the caller has parsed it before. */
  readonly parsed?: (name: string, text: string) => readonly Module[] | undefined;
  /** Functions of the environment that CSV, Json, IOUtils and TLC need. */
  readonly host?: Host;
  /**
   * The model values and strings in the configuration, for a model. If given, values are compared and sorted as by TLC,
   * so that `CHOOSE` takes the same element, and integers have the same limit; see `text-order.ts` and `kinds.ts`.
   */
  readonly texts?: readonly string[] | undefined;
  /** Lets arithmetic go beyond the integers of TLC in spite of `texts`. */
  readonly hasLargeIntegers?: boolean;
  /** Lets `Specification.branchesOfStep` see the arms of `IF` and `CASE` in values, too. */
  readonly tracksBranches?: boolean;
  /** The modules are known to have no error, so a definition is compiled only when it is used. */
  readonly isTrusted?: boolean;
  /** Seed for `RandomElement` and Randomization. */
  readonly seed?: number;
}

/** A root module with all modules that it extends. All names are resolved. */
export interface Loaded {
  readonly compilation: Compilation;
  /** For `useTextOrder`. */
  readonly textOrder: ReadonlyMap<string, number> | undefined;
  readonly session: Session;
  readonly scope: Scope;
  readonly at: SourceLocation;
  readonly assumptions: readonly { readonly operator: Operator; readonly at: SourceLocation }[];
  readonly operators: ReadonlyMap<string, Operator>;
  readonly warnings: readonly TlaError[];
  /** The names to which the configuration gives a value, and that no module has. */
  readonly unusedValues: readonly string[];
  /** Returns the operator `name`, which may be `M!Op`. If `arity` is given, it must have that many parameters. */
  find(name: string, arity?: number): Operator;
  /** Registers `operator` as `name`. Returns the name. */
  register(name: string, operator: Operator): string;
  /** Returns the two-state formula of a property: `[A]_v` for `[][A]_v`. */
  step(name: string): Operator;
}

/**
 * The modules that every version of TLC has. If the user has a module of the same name, it is loaded, but built-in
 * operators replace its definitions of the same name.
 */
const standardModules = new Set(["Naturals", "Integers", "Reals", "Sequences", "FiniteSets", "Bags", "TLC"]);

function builtinModules(
  { host = {}, texts, hasLargeIntegers = false }: SpecificationInput,
  session: Session,
): ReadonlyMap<string, BuiltinModule> {
  const largest = texts === undefined || hasLargeIntegers ? Number.MAX_SAFE_INTEGER : tlcInteger;
  const all = {
    ...arithmeticModules(largest),
    ...numberModules(largest),
    ...graphModules,
    ...orderModules,
    CSV: csvModule(host, session),
    Randomization: randomizationModule((below) => session.random(below)),
    ...sequenceModules,
    ...setModules,
    ...sequenceExtModules,
    ...functionModules,
    ...tlcModules(host, session),
  };
  return new Map(Object.entries(all));
}

/** Returns a function that parses modules on demand. A text may contain several modules. */
function moduleReader(sources: SpecificationInput): (name: string) => Module | undefined {
  const parsed = new Map<string, Module>();
  return (name) => {
    const text = sources.modules.get(name);
    if (text === undefined && !parsed.has(name)) return undefined;
    if (text !== undefined && !parsed.has(name)) {
      for (const module of sources.parsed?.(name, text) ?? parseModules(name, text, sources.parse))
        parsed.set(module.name, module);
      const found = parsed.get(name);
      if (found === undefined) throw new TlaError(`the text of ${name} holds no module of that name`, undefined);
    }
    return parsed.get(name);
  };
}

/**
 * Parses the modules, checks that each constant has a value, and compiles every definition, so that unknown names are
 * found at once.
 */
export function loadModules(sources: SpecificationInput): Loaded {
  const constants = sources.constants ?? new Map<string, Value>();
  const overrides = sources.overrides ?? new Map<string, string>();
  const order = sources.texts && textOrder(sources.root, sources.modules, sources.texts);
  useTextOrder(order);
  const module = moduleReader(sources);
  const root = module(sources.root);
  if (root === undefined) throw new TlaError(`there is no module ${sources.root}`, undefined);
  const host = sources.host ?? {};
  const variables: string[] = [];
  const registers = new Registers();
  const session = new Session(registers, sources.seed ?? 1);
  const compilation: Compilation = {
    registers,
    variables,
    host,
    dependencies: new Dependencies(),
    replaced: new Map(),
    isTrusted: sources.isTrusted === true,
    tracksBranches: sources.tracksBranches === true,
    instantiate: (definition, scope, frame) => loader.instantiate(definition, scope, frame),
  };
  const loader = new ModuleLoader(
    {
      module,
      builtins: builtinModules(sources, session),
      standard: standardModules,
      constants,
      overrides,
      moduleOverrides: sources.moduleOverrides ?? [],
    },
    compilation,
  );
  const scope = loader.loadRoot(sources.root);
  variables.push(...loader.variables);
  loader.refuseMissingConstants();
  const operators = operatorsOf(scope);
  if (!compilation.isTrusted) for (const operator of operators.values()) operatorCode(operator);
  const statements = loader.statements.map(({ statement: { kind, body, at }, scope: home }) => ({
    kind,
    operator: makeOperator({ kind: "operator", name: kind, parameters: [], body, local: true, at }, home),
    at,
  }));
  for (const { operator } of statements) operatorCode(operator);
  const assumptions = statements.filter(({ kind }) => kind === "assumption");
  return new LoadedModules(compilation, order, session, scope, root.at, assumptions, operators, loader);
}

function operatorsOf(scope: Scope): Map<string, Operator> {
  const operators = new Map<string, Operator>();
  for (const [name, binding] of scope.names) if (binding.kind === "operator") operators.set(name, binding.operator);
  return operators;
}

class LoadedModules implements Loaded {
  readonly compilation: Compilation;
  readonly textOrder: Loaded["textOrder"];
  readonly session: Session;
  readonly scope: Scope;
  readonly at: SourceLocation;
  readonly assumptions: Loaded["assumptions"];
  readonly operators: Map<string, Operator>;
  readonly warnings: Loaded["warnings"];
  readonly unusedValues: Loaded["unusedValues"];
  readonly #steps = new Map<string, Operator>();

  constructor(
    compilation: Compilation,
    textOrder: Loaded["textOrder"],
    session: Session,
    scope: Scope,
    at: SourceLocation,
    assumptions: Loaded["assumptions"],
    operators: Map<string, Operator>,
    { warnings, unusedValues }: Pick<Loaded, "warnings" | "unusedValues">,
  ) {
    this.compilation = compilation;
    this.textOrder = textOrder;
    this.session = session;
    this.scope = scope;
    this.at = at;
    this.assumptions = assumptions;
    this.operators = operators;
    this.warnings = warnings;
    this.unusedValues = unusedValues;
  }

  find(name: string, arity?: number): Operator {
    let operator = this.operators.get(name);
    if (operator === undefined) {
      operator = this.#makeFor(name);
      this.operators.set(name, operator);
    }
    const { parameters, at } = operator.definition;
    if (arity !== undefined && parameters.length !== arity)
      throw new TlaError(`${name} takes ${parameters.length} arguments, ${arity} given`, at);
    if (parameters.some((parameter) => parameter.arity > 0))
      throw new TlaError(`${name} takes operators and cannot be called from outside`, at);
    return operator;
  }

  /** Makes a definition that only refers to `M!Op`, a constant or a variable. */
  #makeFor(name: string): Operator {
    const steps = name.split("!");
    const last = steps.pop() ?? name;
    const body: Expression = {
      kind: "apply",
      path: steps.map((step) => ({ name: step, args: [] })),
      name: last,
      args: [],
      at: this.at,
    };
    if (steps.length === 0 && this.scope.lookup(name) === undefined)
      throw new TlaError(`${name} is not defined in ${this.at.source.module}`, undefined);
    return makeOperator({ kind: "operator", name, parameters: [], body, local: true, at: this.at }, this.scope);
  }

  register(name: string, operator: Operator): string {
    if (!this.operators.has(name)) this.operators.set(name, operator);
    return name;
  }

  step(name: string): Operator {
    let operator = this.#steps.get(name);
    if (operator === undefined) {
      const { definition, home } = this.find(name, 0);
      const { body } = definition;
      const always = body.kind === "temporal" && body.operator === "[]" ? body.args[0] : undefined;
      operator = always === undefined ? this.find(name, 0) : makeOperator({ ...definition, body: always }, home);
      this.#steps.set(name, operator);
    }
    return operator;
  }
}
