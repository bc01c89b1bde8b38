import { assert, present } from "../../../base/assert.ts";
import { TlaError, type SourceLocation } from "../values/fault.ts";
import type { Host } from "../values/host.ts";
import { FrameLayout, type Code, type Frame, type Registers } from "./registers.ts";
import type { Expression, InstanceDefinition, Module, OperatorDefinition } from "../parse/syntax.ts";
import type { Value } from "../values/value-kinds.ts";

/**
 * An operator that the evaluator implements. `parameters` has one number for each parameter: 0 for a value, or the
 * arity if it is an operator.
 */
export interface Builtin {
  readonly name: string;
  readonly parameters: readonly number[];
  // `parameters` defines the types of the arguments, so one type for all operators must leave them open.
  readonly apply: (...args: never[]) => Value;
  /** Makes the function for one use in the text, if it has a state, or may not evaluate its first argument. */
  readonly forOneUse?: () => (first: () => Value, second: Value) => Value;
}

/** The variables and operators that a definition uses. They are collected while it is compiled. */
export class Dependencies {
  readonly variables = new Set<string>();
  readonly operators = new Set<Operator>();
  /** Parts that cannot be evaluated, with their source locations. */
  readonly refusals: { readonly what: string; readonly at: SourceLocation }[] = [];
}

/** A defined operator with its scope. */
export interface Operator {
  readonly definition: OperatorDefinition;
  readonly home: Scope;
  readonly dependencies: Dependencies;
  compiled?: CompiledOperator;
}

export interface CompiledOperator {
  readonly layout: FrameLayout;
  body: Code;
  /** For a definition without parameters: the code that all its uses share, with the cache of its value. */
  kept?: Code;
}

export type Binding =
  | { readonly kind: "slot"; readonly frame: FrameLayout; readonly slot: number; readonly recursive?: boolean }
  | { readonly kind: "parameter"; readonly frame: FrameLayout; readonly slot: number }
  | { readonly kind: "operatorParameter"; readonly frame: FrameLayout; readonly slot: number; readonly arity: number }
  | {
      readonly kind: "let";
      readonly frame: FrameLayout;
      readonly slot: number;
      readonly body: Expression;
      readonly scope: Scope;
      code?: Code;
    }
  | { readonly kind: "operator"; readonly operator: Operator }
  | { readonly kind: "variable"; readonly name: string; readonly index: number }
  | { readonly kind: "constant"; readonly name: string; readonly value: Value | undefined }
  | {
      readonly kind: "alias";
      readonly expression: Expression;
      readonly scope: Scope;
      readonly mapped?: MappedVariable;
    }
  | { readonly kind: "builtin"; readonly builtin: Builtin }
  | {
      readonly kind: "instance";
      readonly definition: InstanceDefinition;
      readonly scope: Scope;
      resolved?: Scope | undefined;
    };

/** A variable of an instance that has a substitution. */
export interface MappedVariable {
  readonly name: string;
  /** Its number among all such variables. */
  readonly number: number;
  /** All variables of the same instance. */
  readonly siblings: readonly Binding[];
}

export interface Replacement {
  readonly binding: Binding;
  /** Whether `M!Op` is replaced too, and not only uses inside of modules. */
  readonly outside: boolean;
}

/** Returns a key that is equal for all bindings of one definition. Each instance of a module has its own bindings. */
export function identity(binding: Binding): unknown {
  if (binding.kind === "operator") return binding.operator.definition;
  return binding.kind === "builtin" ? binding.builtin : binding;
}

/** State that all scopes of one specification share. */
export interface Compilation {
  readonly registers: Registers;
  readonly variables: readonly string[];
  readonly host: Host;
  /** The dependencies of the definition that is being compiled. */
  dependencies: Dependencies;
  /** Replacements of definitions by the configuration, by `identity`. */
  readonly replaced: Map<unknown, Replacement>;
  /** The modules are known to have no errors. */
  readonly isTrusted: boolean;
  /** Whether `IF` and `CASE` add their arms to `trail`, which exists while a step is repeated (`branch-trail.ts`). */
  readonly tracksBranches: boolean;
  trail?: SourceLocation[] | undefined;
  /** Makes the scope of an instance. The module loader sets this function. */
  instantiate(definition: InstanceDefinition, scope: Scope, frame: FrameLayout | null): Scope;
}

/** The names that an expression may use, and the layout of the frame in which it is evaluated. */
export class Scope {
  readonly compilation: Compilation;
  readonly parent: Scope | null;
  /** Null in the scope of a module. */
  readonly frame: FrameLayout | null;
  readonly names = new Map<string, Binding>();
  /** For the scope of a module: the LOCAL names, which modules that extend it cannot use. */
  readonly local = new Set<string>();
  /** For the scope of a module: `BuiltinModule.uses` of all that it extends. */
  readonly usedModules = new Set<string>();
  readonly innerModules = new Map<string, Module>();
  /** The variables with a substitution, of the instance that contains this scope and of those around it. */
  mapped: ReadonlySet<Binding> | undefined;

  constructor(compilation: Compilation, parent: Scope | null, frame: FrameLayout | null) {
    this.compilation = compilation;
    this.parent = parent;
    this.frame = frame;
    this.mapped = parent?.mapped;
  }

  /**
   * Returns the binding of `name`, or undefined. `outside` is true if the name is used through an instance: `M!name`.
   */
  lookup(name: string, outside = false): Binding | undefined {
    for (let scope: Scope | null = this; scope !== null; scope = scope.parent) {
      const binding = scope.names.get(name);
      if (binding === undefined) continue;
      const { replaced } = this.compilation;
      const other = replaced.size === 0 ? undefined : replaced.get(identity(binding));
      return other === undefined || (outside && !other.outside) ? binding : other.binding;
    }
    return undefined;
  }

  findInnerModule(name: string): { module: Module; scope: Scope } | undefined {
    for (let scope: Scope | null = this; scope !== null; scope = scope.parent) {
      const module = scope.innerModules.get(name);
      if (module !== undefined) return { module, scope };
    }
    return undefined;
  }

  /** Makes a nested scope that uses the same frame. */
  inside(): Scope {
    return new Scope(this.compilation, this, this.frame);
  }

  /** Makes a nested scope for an expression that is evaluated in `frame`. */
  within(frame: FrameLayout): Scope {
    return new Scope(this.compilation, this, frame);
  }

  get layout(): FrameLayout {
    return present(this.frame, "an expression is compiled inside a frame");
  }

  /** Binds `name` to a new slot of the frame. `recursive` is true for the name of a function that is being defined. */
  bind(name: string, recursive = false): number {
    const slot = this.layout.allocate();
    this.names.set(name, { kind: "slot", frame: this.layout, slot, recursive });
    return slot;
  }
}

export function makeOperator(definition: OperatorDefinition, home: Scope): Operator {
  return { definition, home, dependencies: new Dependencies() };
}

/** Returns the number of frames between `from` and the enclosing frame `to`. */
export function distance(from: FrameLayout, to: FrameLayout): number {
  let steps = 0;
  for (let layout: FrameLayout | null = from; layout !== to; layout = layout.parent) {
    assert(layout.parent !== null, "a name is used inside the frame that binds it");
    steps += 1;
  }
  return steps;
}

/** Returns the enclosing frame that is `steps` levels further out. */
export function outer(frame: Frame, steps: number): Frame {
  let result = frame;
  for (let i = 0; i < steps; i++) result = result[0] as Frame;
  return result;
}

/** Records a part that cannot be evaluated, and returns code that throws this as an error. */
export function refuse(scope: Scope, at: SourceLocation, what: string): Code {
  scope.compilation.dependencies.refusals.push({ what, at });
  return () => {
    throw new TlaError(`${what} cannot be evaluated`, at);
  };
}
