import { TlaError, type SourceLocation } from "./values/fault.ts";
import { mentions } from "./compile/mentions.ts";
import { FrameLayout } from "./compile/registers.ts";
import { identity, makeOperator, Scope, type Binding, type Builtin, type Compilation } from "./compile/scope.ts";
import type { Declaration, Definition, Expression, InstanceDefinition, Module, Statement } from "./parse/syntax.ts";
import type { ModuleOverride } from "./parse/configuration.ts";
import { type FindModule, instanceClashes } from "./instance-clashes.ts";
import { NameRules } from "./parse/name-rules.ts";
import { ModelValue, type Value } from "./values/value-kinds.ts";
import { printShort } from "./values/value-print.ts";

/** A module that the evaluator implements. */
export interface BuiltinModule {
  readonly extends: readonly string[];
  /** The modules that it uses locally. Their operators fill the names that an extending module leaves undefined. */
  readonly uses?: readonly string[];
  readonly operators: readonly Builtin[];
}

/** The source of modules, and the constants and replacements of the configuration. */
export interface Library {
  /** Returns the parsed module, or undefined if there is no text with this name. */
  module(name: string): Module | undefined;
  readonly builtins: ReadonlyMap<string, BuiltinModule>;
  /** Modules that every version of TLC has. Modules that extend them must not define their names again. */
  readonly standard: ReadonlySet<string>;
  readonly constants: ReadonlyMap<string, Value>;
  /** `C <- D` statements of the configuration: from the name in the root module to the definition that replaces it. */
  readonly overrides: ReadonlyMap<string, string>;
  readonly moduleOverrides: readonly ModuleOverride[];
}

interface Substitution {
  readonly names: ReadonlyMap<string, Expression>;
  /** The scope of the expressions. Names without a substitution are looked up here too. */
  readonly scope: Scope;
  readonly module: string;
}

/**
 * The scopes of one root module or of one instance. In an instance, declared names stand for expressions of the
 * instantiating module.
 */
class Universe {
  readonly scopes = new Map<string, Scope>();
  /** The constants and variables that have a substitution. */
  readonly declared = new Set<string>();
  /** The variables of this instance and of those around it that may stand for expressions. */
  readonly mapped: Set<Binding>;
  /** The variables of this instance. */
  readonly variables: Binding[] = [];
  readonly substitution: Substitution | null;
  readonly frame: FrameLayout | null;

  constructor(substitution: Substitution | null, frame: FrameLayout | null) {
    this.substitution = substitution;
    this.frame = frame;
    this.mapped = new Set(substitution?.scope.mapped);
  }
}

function replacementIn(root: Scope, target: string, replacement: string): Binding {
  const binding = root.lookup(replacement);
  if (binding === undefined) throw new TlaError(`${replacement}, put in place of ${target}, is not defined`, undefined);
  return binding;
}

/** Returns where `name` is already defined for `module`, as text for an error message. */
function originOf(
  name: string,
  scope: Scope,
  module: Module,
  standard: ReadonlyMap<Builtin, string>,
): string | undefined {
  const binding = scope.lookup(name);
  if (binding === undefined) return undefined;
  if (binding.kind === "builtin") {
    const home = standard.get(binding.builtin);
    return home === undefined ? undefined : `in the standard module ${home}`;
  }
  if (binding.kind === "constant" || binding.kind === "variable") return `as a ${binding.kind}`;
  const definition = binding.kind === "operator" ? binding.operator.definition : undefined;
  if (definition === undefined) return "before";
  const { source, line, start } = definition.at;
  if (source !== module.at.source) return `in ${source.module}, line ${line}`;
  // A nested module cannot use names that the enclosing module defines after it.
  return start > module.at.end ? undefined : `in line ${line}`;
}

/** Puts the built-in operators in place of definitions with the same name and number of parameters, as TLC does. */
function replaceByBuiltins(scope: Scope, operators: readonly Builtin[]): void {
  for (const builtin of operators) {
    const binding = scope.names.get(builtin.name);
    if (binding?.kind === "operator" && binding.operator.definition.parameters.length === builtin.parameters.length)
      scope.names.set(builtin.name, { kind: "builtin", builtin });
  }
}

/** Builds the scopes of modules. */
export class ModuleLoader {
  readonly variables: string[] = [];
  readonly statements: { readonly statement: Statement; readonly scope: Scope }[] = [];
  /** What this evaluator accepts, and TLC does not. */
  readonly warnings: TlaError[] = [];
  /** The names to which the configuration gives a value, and that no module has. */
  readonly unusedValues: string[] = [];
  readonly #constants: { readonly scope: Scope; readonly declaration: Declaration }[] = [];
  readonly #library: Library;
  readonly #compilation: Compilation;
  readonly #root = new Universe(null, null);
  readonly #building = new Set<string>();
  #mappedCount = 0;
  readonly #checked = new Set<Module>();
  /** The operators of the standard modules, each with the name of its module. */
  readonly #standard = new Map<Builtin, string>();

  constructor(library: Library, compilation: Compilation) {
    this.#library = library;
    this.#compilation = compilation;
    for (const name of library.standard)
      for (const operator of library.builtins.get(name)?.operators ?? []) this.#standard.set(operator, name);
  }

  loadRoot(name: string): Scope {
    const scope = this.#load(name, this.#root, null, undefined);
    for (const [target, replacement] of this.#library.overrides) {
      if (this.#library.constants.has(target))
        throw new TlaError(`${target} has a value, and is also to be replaced by ${replacement}`, undefined);
      if (!this.#replace(target, replacementIn(scope, target, replacement), scope))
        throw new TlaError(`${target}, to be replaced by ${replacement}, is not defined`, undefined);
    }
    for (const override of this.#library.moduleOverrides) this.#overrideIn(override, scope);
    for (const [target, value] of this.#library.constants) {
      const isUsed = this.#replace(target, { kind: "constant", name: target, value }, scope);
      // `n1 = n1` only declares a model value.
      if (!isUsed && value !== ModelValue.of(target)) this.unusedValues.push(target);
    }
    return scope;
  }

  /**
   * Puts `binding` in place of `target`: in the root module, in those that it extends, and in each instance of them.
   * Returns false if none of these modules has that name.
   */
  #replace(target: string, binding: Binding, root: Scope): boolean {
    const first = root.names.get(target);
    const known = this.#everywhere(target, first);
    for (const scope of known) scope.names.set(target, binding);
    // A declared constant has had its value from the beginning.
    const isSettled = first?.kind === "constant" && first.value !== undefined && binding.kind === "constant";
    if (first !== undefined && !isSettled) this.#compilation.replaced.set(identity(first), { binding, outside: false });
    return known.length > 0;
  }

  /** Throws if the root module or one that it extends declares a constant that gets no constant value. */
  refuseMissingConstants(): void {
    for (const { scope, declaration } of this.#constants) {
      const binding = scope.lookup(declaration.name);
      if (binding?.kind === "constant" && binding.value === undefined)
        throw new TlaError(`the configuration gives no value to the constant ${declaration.name}`, declaration.at);
      if (binding?.kind !== "operator" || declaration.arity > 0) continue;
      const { definition, home } = binding.operator;
      if (mentions(definition.body, home, "state")) {
        const what = `the constant ${declaration.name} is replaced by ${definition.name}, which depends on a variable`;
        throw new TlaError(what, definition.at);
      }
    }
  }

  /**
   * Returns the scopes of the root module and of the modules that it extends in which `target` has the same meaning as
   * in the root module.
   */
  #everywhere(target: string, first: Binding | undefined): readonly Scope[] {
    return [...this.#root.scopes.values()].filter((scope) => {
      const binding = scope.names.get(target);
      return binding !== undefined && (first === undefined || identity(binding) === identity(first));
    });
  }

  /** Applies a statement about one module to all uses of that definition. */
  #overrideIn(override: ModuleOverride, root: Scope): void {
    const { module, name: target } = override;
    const replacement = "value" in override ? printShort(override.value) : override.replacement;
    const binding: Binding =
      "value" in override
        ? { kind: "constant", name: target, value: override.value }
        : replacementIn(root, target, replacement);
    const scope = this.#root.scopes.get(module);
    const written = this.#library.module(module)?.definitions.find(({ name }) => name === target);
    const builtin = this.#library.builtins.get(module)?.operators.find(({ name }) => name === target);
    const replaced = written ?? builtin;
    if (replaced === undefined && scope?.names.has(target) !== true)
      throw new TlaError(`${target}, to be replaced by ${replacement}, is not defined in ${module}`, undefined);
    scope?.names.set(target, binding);
    for (const one of [written, builtin])
      if (one !== undefined) this.#compilation.replaced.set(one, { binding, outside: true });
  }

  /** Returns the scope of an instance. It is evaluated in `frame` if its substitutions need one. */
  instantiate(definition: InstanceDefinition, scope: Scope, frame: FrameLayout | null): Scope {
    return this.#open(definition, scope, frame).scope;
  }

  #open(
    definition: InstanceDefinition,
    scope: Scope,
    frame: FrameLayout | null,
  ): { readonly scope: Scope; readonly declared: ReadonlySet<string> } {
    const names = new Map(definition.substitutions.map((substitution) => [substitution.name, substitution.value]));
    const universe = new Universe({ names, scope, module: definition.module }, frame);
    return { scope: this.#load(definition.module, universe, scope, definition.at), declared: universe.declared };
  }

  #load(name: string, universe: Universe, from: Scope | null, at: SourceLocation | undefined): Scope {
    const known = universe.scopes.get(name);
    if (known !== undefined) return known;
    const inner = from?.findInnerModule(name);
    const module = inner?.module ?? this.#library.module(name);
    const builtin = this.#library.builtins.get(name);
    const scope = new Scope(this.#compilation, inner?.scope ?? null, universe.frame);
    scope.mapped = universe.mapped;
    if (module === undefined) {
      if (builtin === undefined) throw new TlaError(`there is no module ${name}`, at);
      for (const other of builtin.extends) this.#extend(scope, this.#load(other, universe, null, at), false);
      for (const other of builtin.uses ?? []) scope.usedModules.add(other);
      for (const operator of builtin.operators) scope.names.set(operator.name, { kind: "builtin", builtin: operator });
      universe.scopes.set(name, scope);
      return scope;
    }
    if (this.#building.has(name)) throw new TlaError(`module ${name} extends or instantiates itself`, at ?? module.at);
    this.#building.add(name);
    try {
      this.#fill(scope, module, universe);
      for (const other of scope.usedModules) this.#extend(scope, this.#load(other, universe, null, at), true);
      if (this.#library.standard.has(name)) replaceByBuiltins(scope, builtin?.operators ?? []);
    } finally {
      this.#building.delete(name);
    }
    universe.scopes.set(name, scope);
    return scope;
  }

  #fill(scope: Scope, module: Module, universe: Universe): void {
    for (const inner of module.inner) scope.innerModules.set(inner.name, inner);
    for (const name of module.extends) this.#extend(scope, this.#load(name, universe, scope, module.at), false);
    const { declarations, definitions, statements } = module;
    // A module that is instantiated several times is checked only once.
    const rules = this.#checked.has(module)
      ? undefined
      : new NameRules((name) => originOf(name, scope, module, this.#standard));
    this.#checked.add(module);
    const units = [...declarations, ...definitions, ...statements].sort((a, b) => a.at.start - b.at.start);
    rules?.expect(units);
    for (const unit of units) {
      if (unit.kind === "assumption" || unit.kind === "theorem") {
        rules?.state(unit);
        this.#state(unit, scope, universe);
      } else if (unit.kind === "operator" || unit.kind === "instance") {
        rules?.define(unit);
        if (rules !== undefined && unit.kind === "instance") this.#warnOfClashes(unit, scope);
        this.#define(unit, scope, universe);
      } else if (unit.kind === "constant" || unit.kind === "variable") {
        rules?.declare(unit);
        this.#declare(scope, unit, universe);
      }
    }
  }

  #warnOfClashes(instance: InstanceDefinition, scope: Scope): void {
    const find: FindModule = (name) => scope.findInnerModule(name)?.module ?? this.#library.module(name);
    this.warnings.push(...instanceClashes(instance, scope, find));
  }

  #define(definition: Definition, scope: Scope, universe: Universe): void {
    const { name, local } = definition;
    if (definition.kind === "instance" && name === null) {
      const instance = this.#open(definition, scope, universe.frame);
      this.#extend(scope, instance.scope, local, instance.declared);
      return;
    }
    const binding: Binding =
      definition.kind === "instance"
        ? { kind: "instance", definition, scope }
        : { kind: "operator", operator: makeOperator(definition, scope) };
    scope.names.set(name ?? "", binding);
    if (local) scope.local.add(name ?? "");
  }

  #state(statement: Statement, scope: Scope, universe: Universe): void {
    const { name, body, at } = statement;
    if (name !== null)
      scope.names.set(name, {
        kind: "operator",
        operator: makeOperator({ kind: "operator", name, parameters: [], body, local: false, at }, scope),
      });
    if (universe === this.#root) this.statements.push({ statement, scope });
  }

  /**
   * If two extended modules define the same name, the first one counts, as in the reference parser. A definition of the
   * user counts before an operator of a community module, which has other operators in each of its versions.
   */
  #extend(scope: Scope, other: Scope, local: boolean, hidden?: ReadonlySet<string>): void {
    for (const [name, binding] of other.names) {
      if (other.local.has(name) || hidden?.has(name) === true) continue;
      const first = scope.names.get(name);
      const gives = first?.kind === "builtin" && !this.#standard.has(first.builtin) && binding.kind !== "builtin";
      if (first !== undefined && !gives) continue;
      scope.names.set(name, binding);
      if (local) scope.local.add(name);
    }
    for (const name of other.usedModules) scope.usedModules.add(name);
    for (const [name, module] of other.innerModules)
      if (!scope.innerModules.has(name)) scope.innerModules.set(name, module);
  }

  #declare(scope: Scope, declaration: Declaration, universe: Universe): void {
    const { name } = declaration;
    const { substitution } = universe;
    if (substitution !== null) {
      universe.declared.add(name);
      const binding = this.#substituted(declaration, substitution, universe.variables);
      scope.names.set(name, binding);
      if (declaration.kind === "variable") universe.variables.push(binding);
      if (binding.kind === "alias" && binding.mapped !== undefined) universe.mapped.add(binding);
    } else if (declaration.kind === "constant") {
      scope.names.set(name, { kind: "constant", name, value: this.#library.constants.get(name) });
      this.#constants.push({ scope, declaration });
    } else {
      let index = this.variables.indexOf(name);
      if (index < 0) index = this.variables.push(name) - 1;
      scope.names.set(name, { kind: "variable", name, index });
    }
  }

  #substituted(declaration: Declaration, substitution: Substitution, siblings: readonly Binding[]): Binding {
    const { name, kind, at } = declaration;
    const { scope } = substitution;
    const expression = substitution.names.get(name);
    const mapped = kind === "variable" ? { mapped: { name, number: this.#mappedCount++, siblings } } : {};
    if (expression !== undefined) return { kind: "alias", expression, scope, ...mapped };
    const same = scope.lookup(name);
    if (same !== undefined && (kind === "constant" || same.kind === "variable")) return same;
    if (same !== undefined)
      return { kind: "alias", expression: { kind: "apply", path: [], name, args: [], at }, scope, ...mapped };
    throw new TlaError(
      `INSTANCE ${substitution.module} gives no value for ${declaration.kind} ${name}`,
      declaration.at,
    );
  }
}
