/**
 * The actions that a next-state relation calls, and for each one the part of the relation that takes it.
 *
 * A line such as `Acquire(c1)` claims more than that this formula is true: the step must be one of `Next`, which may
 * limit the arguments and add conditions. So the relation is cut down to the routes that lead to a call of the action.
 * Other disjuncts are dropped, and all conjuncts on the way stay:
 *
 *     Next == \E c \in Clients, t \in Nat : up[c] /\ (Acquire(c, t) \/ Release(c))
 *     cut for Acquire with t given:  \E c \in Clients : \E t \in {the given one} \cap Nat : up[c] /\ Acquire(c, t)
 *
 * A quantifier whose name becomes a given argument tries only that value, so its set may be infinite. The other
 * quantifiers stay, and find the arguments that a line leaves out.
 */

import { groupBy } from "../../base/lists.ts";
import { resolve, type Apply } from "./compile/compile-apply.ts";
import { asSet } from "./compile/compile.ts";
import { onlyChooses } from "./compile/labels.ts";
import { mentions } from "./compile/mentions.ts";
import { makeOperator, type Builtin, type Operator, type Scope } from "./compile/scope.ts";
import type { Loaded } from "./load.ts";
import type { Bound, Expression, Parameter } from "./parse/syntax.ts";
import { textAt, type SourceLocation } from "./values/fault.ts";
import { FiniteSet } from "./values/finite-set.ts";
import type { Value } from "./values/value-kinds.ts";
import { elementsLike, fits } from "./values/written-value.ts";

export interface NamedAction {
  readonly name: string;
  /** The full names of the definitions that it means. `Put` may mean `In!Put` and `Out!Put`. */
  readonly meant: readonly string[];
  readonly parameters: readonly string[];
  readonly at: SourceLocation;
  /** False for a definition that only chooses among actions, and for one that is a part of an action. */
  readonly isMain: boolean;
}

/** For a name that becomes a given argument on the way down: the reference to that argument. */
type Pins = ReadonlyMap<string, Apply>;

/** The way from the body of a definition to one call of an action in it. */
interface Route {
  readonly call: Apply;
  readonly callee: Operator;
  /** Returns the body with only this route, and with `end` in place of the call. */
  readonly around: (end: Expression, pins: Pins) => Expression;
}

/** A definition with only one route. It has the given arguments as further parameters. */
interface Cut {
  readonly operator: Operator;
  readonly pins: Pins;
}

/** The action for which a relation is cut. `given` has the positions of the arguments that a line has. */
interface Target {
  readonly action: NamedAction;
  readonly given: readonly number[];
}

// No name in a specification has a space, so these clash with none.
const builtins: readonly Builtin[] = [
  { name: " fits", parameters: [0, 0], apply: fits },
  { name: " like", parameters: [0, 0], apply: (one: Value, set: Value) => FiniteSet.of(like(one, set)) },
  { name: " in", parameters: [0, 0], apply: (one: Value, set: Value) => like(one, set).length > 0 },
];

export class NamedActions {
  readonly all = new Map<string, NamedAction>();
  /** The names of the definitions that only choose among actions, with the relation itself. */
  readonly choices = new Set<string>();
  readonly #loaded: Loaded;
  readonly #relation: string;
  readonly #root: Operator;
  readonly #routes = new Map<Operator, readonly Route[]>();

  constructor(loaded: Loaded, relation: string) {
    this.#loaded = loaded;
    this.#relation = relation;
    const operator = loaded.find(relation);
    const { parameters, at } = operator.definition;
    // A relation from `SPECIFICATION` has no name. One with a name may be the only action, so it gets a caller.
    const args = parameters.map(({ name }) => call(name, [], at));
    const caller = (): Operator => defined(operator, loaded.scope, parameters, call(relation, args, at));
    this.#root = loaded.scope.lookup(relation) === undefined ? operator : caller();
    this.#collect(this.#root, true, [this.#root], "");
    this.#addShortNames();
  }

  /**
   * Returns the name of a definition for the steps of the relation that take `action`. Its parameters are those of the
   * relation, and then the arguments of the action at the positions `given`, as written values.
   */
  only(action: NamedAction, given: readonly number[] = []): string {
    const { parameters, at } = this.#root.definition;
    const all = [...parameters, ...givenParameters(given)];
    const args = all.map(({ name }) => call(name, [], at));
    const scope = this.#root.home.inside();
    const items = this.#cuts(this.#root, { action, given }, [this.#root], "").map(({ operator }, index) => {
      scope.names.set(` route ${index}`, { kind: "operator", operator });
      return call(` route ${index}`, args, at);
    });
    const body: Expression = items.length === 1 ? items[0]! : { kind: "junction", and: false, items, at };
    const name = `${this.#relation} only ${action.name} ${given.join(",")}`;
    return this.#loaded.register(name, defined(this.#root, scope, all, body));
  }

  /**
   * `isChoice`: `operator` and its callers only choose among actions. `instances` is the path to the module of
   * `operator`, such as `In!`.
   */
  #collect(operator: Operator, isChoice: boolean, callers: readonly Operator[], instances: string): void {
    if (isChoice) this.choices.add(operator.definition.name);
    for (const route of this.#routesOf(operator)) {
      const { callee } = route;
      const { parameters, at } = callee.definition;
      const path = pathOf(route, instances);
      const name = path + callee.definition.name;
      const isOpen = canEnter(route, callers) && this.#routesOf(callee).length > 0;
      const isRelation = operator === this.#root && this.#routesOf(operator).length === 1 && parameters.length === 0;
      const chooses = isOpen && (isRelation || name === this.#relation || onlyChooses(callee));
      const known = this.all.get(name);
      const isMain = known?.isMain === true || (isChoice && !chooses);
      const names = parameters.map((parameter) => parameter.name);
      this.all.set(name, { name, meant: [name], parameters: names, at, ...known, isMain });
      if (isOpen && (known === undefined || isChoice))
        this.#collect(callee, isChoice && chooses, [...callers, callee], path);
    }
  }

  /** A line may leave the instance out, unless the root module has an action of that name. */
  #addShortNames(): void {
    const groups = groupBy([...this.all.values()], ({ name }) => name.slice(name.lastIndexOf("!") + 1));
    for (const [name, [first, ...others]] of groups) {
      if (first === undefined || this.all.has(name)) continue;
      // Reports use the short name if it is unambiguous.
      const isOnly = others.length === 0;
      const meant = [first, ...others].map((action) => action.name);
      this.all.set(name, { ...first, name, meant, isMain: isOnly && first.isMain });
      if (isOnly) this.all.set(first.name, { ...first, isMain: false });
    }
  }

  #cuts(operator: Operator, target: Target, callers: readonly Operator[], instances: string): readonly Cut[] {
    const { action, given } = target;
    const added = givenParameters(given);
    const cut = (route: Route, end: Expression, pins: Pins, inner?: Operator): Cut => {
      const scope = operator.home.inside();
      for (const builtin of builtins) scope.names.set(builtin.name, { kind: "builtin", builtin });
      if (inner !== undefined) scope.names.set(`${route.call.name} `, { kind: "operator", operator: inner });
      const parameters = [...operator.definition.parameters, ...added];
      return { operator: defined(operator, scope, parameters, route.around(end, pins)), pins };
    };
    return this.#routesOf(operator).flatMap((route): readonly Cut[] => {
      const { args, at } = route.call;
      const { name, parameters } = route.callee.definition;
      const path = pathOf(route, instances);
      if (action.meant.includes(path + name) && parameters.length === action.parameters.length) {
        const written = args.map((_, index) => (given.includes(index) ? givenArgument(action, index, at) : undefined));
        const tests = args.flatMap((arg, index) => (written[index] === undefined ? [] : sameAs(written[index], arg)));
        const end: Expression = { kind: "junction", and: true, items: [...tests, route.call], at };
        return [cut(route, end, pinsOf(args, written))];
      }
      if (!canEnter(route, callers)) return [];
      return this.#cuts(route.callee, target, [...callers, route.callee], path).map((inner) => {
        const end = call(`${route.call.name} `, [...args, ...added.map((one) => call(one.name, [], at))], at);
        const written = parameters.map((parameter) => inner.pins.get(parameter.name));
        return cut(route, end, pinsOf(args, written), inner.operator);
      });
    });
  }

  #routesOf(operator: Operator): readonly Route[] {
    const { body, parameters } = operator.definition;
    let routes = this.#routes.get(operator);
    routes ??= routesIn(body, operator.home, new Set(parameters.map(({ name }) => name)));
    this.#routes.set(operator, routes);
    return routes;
  }
}

function pathOf(route: Route, instances: string): string {
  return instances + route.call.path.map(({ name }) => `${name}!`).join("");
}

/** A recursive action is not unfolded, nor is one of an instance with arguments, whose scope depends on the caller. */
function canEnter({ call: { path }, callee }: Route, callers: readonly Operator[]): boolean {
  return !callers.includes(callee) && path.every(({ args }) => args.length === 0) && callee.home.frame === null;
}

/** `hidden` has the names that are bound around `node`. */
function routesIn(node: Expression, scope: Scope, hidden: ReadonlySet<string>): readonly Route[] {
  const through = (part: Expression, around: Route["around"], names: readonly string[] = []): readonly Route[] =>
    routesIn(part, scope, new Set([...hidden, ...names])).map((route) => ({
      ...route,
      around: (end, pins) => around(route.around(end, pins), pins),
    }));
  const never: Expression = { kind: "literal", value: false, at: node.at };
  switch (node.kind) {
    case "junction":
      return node.items.flatMap((item, index) =>
        through(item, (end) => (node.and ? { ...node, items: node.items.with(index, end) } : inPlaceOf(item, end))),
      );
    case "quantifier": {
      const nested: Route["around"] = (end, pins) => node.bounds.reduceRight((body, one) => some(one, body, pins), end);
      const names = node.bounds.flatMap((bound) => bound.names);
      return node.every ? [] : through(node.body, nested, names);
    }
    case "let": {
      const names = node.definitions.flatMap(({ name }) => name ?? []);
      return through(node.body, (body) => ({ ...node, body }), names);
    }
    case "if": {
      const otherwise = call("~", [node.test], labelled(`~(${textAt(node.test.at)})`, node.test.at));
      const after = (test: Expression, part: Expression): readonly Route[] =>
        through(part, (end) => ({ kind: "junction", and: true, items: [test, inPlaceOf(part, end)], at: node.at }));
      return [...after(node.test, node.yes), ...after(otherwise, node.no)];
    }
    case "case":
      return [...node.arms.map(({ value }) => value), ...(node.other === null ? [] : [node.other])].flatMap((part) =>
        through(part, (end) => ({
          ...node,
          arms: node.arms.map(({ test, value }) => ({ test, value: value === part ? inPlaceOf(part, end) : never })),
          other: node.other === part ? inPlaceOf(part, end) : never,
        })),
      );
    case "apply": {
      const callee = calledAction(node, scope, hidden);
      return callee === undefined ? [] : [{ call: node, callee, around: (end) => end }];
    }
    default:
      return [];
  }
}

function inPlaceOf(branch: Expression, end: Expression): Expression {
  return { ...end, inBranches: [...(end.inBranches ?? []), branch.at] };
}

function calledAction(node: Apply, scope: Scope, hidden: ReadonlySet<string>): Operator | undefined {
  const first = node.path[0]?.name ?? node.name;
  if (hidden.has(first) || scope.lookup(first) === undefined) return undefined;
  const binding = resolve(node, scope);
  if (binding.kind !== "operator") return undefined;
  const { definition, home } = binding.operator;
  const parameters = new Set(definition.parameters.map(({ name }) => name));
  return mentions(definition.body, home, "next", parameters) ? binding.operator : undefined;
}

/** Returns `\E bound : body`. For a given argument, a condition comes first, which a rejection can show. */
function some(bound: Bound, body: Expression, pins: Pins): Expression {
  const { at } = bound.set;
  const written = bound.tuple ? undefined : pins.get(bound.names[0]!);
  if (written === undefined) {
    const names = bound.tuple ? `<<${bound.names.join(", ")}>>` : bound.names[0];
    return {
      kind: "quantifier",
      every: false,
      bounds: [bound],
      body,
      at: labelled(`\\E ${names} \\in ${textAt(at)}`, at),
    };
  }
  const test = call(" in", [written, bound.set], labelled(`${textAt(written.at)} \\in ${textAt(at)}`, at));
  const bounds = [{ ...bound, set: call(" like", [written, bound.set], at) }];
  return { kind: "junction", and: true, items: [test, { kind: "quantifier", every: false, bounds, body, at }], at };
}

function sameAs(written: Apply, arg: Expression): Expression {
  return call(" fits", [written, arg], labelled(`${textAt(written.at)} = ${textAt(arg.at)}`, arg.at));
}

/** `written` has, for each of `args`, the given argument that it must fit, if there is one. */
function pinsOf(args: readonly Expression[], written: readonly (Apply | undefined)[]): Pins {
  const pins = new Map<string, Apply>();
  for (const [index, arg] of args.entries()) {
    const isName = arg.kind === "apply" && arg.args.length === 0 && arg.path.length === 0;
    if (isName && written[index] !== undefined) pins.set(arg.name, written[index]);
  }
  return pins;
}

function like(written: Value, set: Value): readonly Value[] {
  return elementsLike(written, asSet(set, undefined));
}

function givenParameters(given: readonly number[]): readonly Parameter[] {
  return given.map((index) => ({ name: ` given ${index}`, arity: 0 }));
}

function givenArgument({ parameters }: NamedAction, index: number, at: SourceLocation): Apply {
  return call(` given ${index}`, [], labelled(`args.${parameters[index]}`, at));
}

function call(name: string, args: readonly Expression[], at: SourceLocation): Apply {
  return { kind: "apply", path: [], name, args, at };
}

function defined({ definition }: Operator, home: Scope, parameters: readonly Parameter[], body: Expression): Operator {
  return makeOperator(
    { kind: "operator", name: definition.name, parameters, body, local: true, at: definition.at },
    home,
  );
}

/** Returns a location on the line of `at`, at which reports find `text`. */
function labelled(text: string, at: SourceLocation): SourceLocation {
  return { ...at, source: { module: at.source.module, text }, start: 0, end: text.length };
}
