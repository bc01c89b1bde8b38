/**
 * Generates code for expressions that bind a name to the elements of a set. If the set is large, the code asks a
 * `Tally` first.
 */

import { isLongInterval } from "../compile/stretches.ts";
import type { Bound, Expression } from "../parse/syntax.ts";
import { argumentsOf, nameOf } from "../parse/walk.ts";
import { equal } from "../values/equality.ts";
import { LargeFunction } from "../values/mapping.ts";
import { difference, isSubset, isVast } from "../values/set-algebra.ts";
import type { SetValue, Value } from "../values/value-kinds.ts";
import { type Context, namesIn } from "./context.ts";
import { FieldIndex } from "./field-index.ts";
import { inputsOf } from "./inputs.ts";
import { interpreted } from "./interpreted.ts";
import { asSet, chosen, every, filtered, isFew, mapped, tabulated } from "./runtime.ts";
import { fewestTallied, type Inputs, Tally, type Totals } from "./tally.ts";
import * as totals from "./totals.ts";

type Kind<K extends Expression["kind"]> = Extract<Expression, { kind: K }>;

/** The parts of the code for an expression with one bound name. */
class Binder {
  /** The variables for the set, and for the body as a function of the element. */
  readonly set: string;
  readonly body: string;
  readonly #bound: Bound;
  readonly #context: Context;

  constructor(bound: Bound, context: Context) {
    this.set = context.source.variable();
    this.body = context.source.variable();
    this.#bound = bound;
    this.#context = context;
  }

  /** Returns a function of the element. */
  function(body: (inner: Context) => string): string {
    const context = this.#context;
    return context.source.arrow(1, (text) => body(context.with(this.#bound.names[0]!, { kind: "value", text })));
  }

  /** Returns code for the total of `node`, which `resultOf` evaluates. It is undefined if a tally cannot tell. */
  total<T>(kind: Totals<T>, node: Expression, resultOf = this.body): string {
    const inputs = inputsOf(node, this.#bound.names[0]!, this.#context);
    if (inputs === undefined) return "undefined";
    return `${this.#context.source.constant(new Tally(kind))}.of(${this.set},${inputs},${resultOf})`;
  }

  /** Returns code for the few elements for which `selection` does not decide the body. It may be undefined. */
  selected({ key, wanted }: Selection): string {
    const { source } = this.#context;
    const index = this.total(
      totals.index,
      key,
      this.function((inner) => inner.value(key)),
    );
    return source.call(
      totals.groupOf,
      index,
      source.arrow(0, () => this.#context.value(wanted)),
    );
  }

  /** Tries the code of `large` for a large set. If that yields undefined, or the set is small, runs `plain`. */
  code(body: string, plain: string, large: () => string): string {
    const context = this.#context;
    const { source } = context;
    const before = `${this.set}=${source.call(asSet, context.value(this.#bound.set))},${this.body}=${body}`;
    // An interval has no trie.
    if (context.argumentsOfBuiltin(this.#bound.set, "..").length > 0) return `(${before},${plain})`;
    return `(${before},(${source.call(isFew, this.set, fewestTallied)}?undefined:${large()})??${plain})`;
  }
}

/** A body that begins with a comparison of `key` and `wanted`, and has the value `otherwise` if they differ. */
interface Selection {
  readonly key: Expression;
  readonly wanted: Expression;
  readonly otherwise: boolean;
}

function selectionOf(node: Expression, element: string): Selection | undefined {
  const [premise] = argumentsOf(node, "=>");
  if (premise !== undefined) {
    const first = selectionOf(premise, element);
    return first?.otherwise === false ? { ...first, otherwise: true } : undefined;
  }
  if (node.kind === "junction") {
    const first = selectionOf(node.items[0]!, element);
    return first?.otherwise === !node.and ? first : undefined;
  }
  const sides = [...argumentsOf(node, "="), ...argumentsOf(node, "#")];
  const key = sides.find((side) => namesIn(side).has(element));
  const wanted = sides.find((side) => !namesIn(side).has(element));
  return key && wanted && { key, wanted, otherwise: argumentsOf(node, "#").length > 0 };
}

export function quantifierTest(node: Kind<"quantifier">, context: Context): string {
  const { source } = context;
  if (node.bounds.length === 0 || node.bounds.some(({ tuple }) => tuple)) return interpreted(node, context);
  // `\E x : P` is `~ \A x : ~ P`.
  const not = node.every ? "" : "!";
  const holds = (inner: Context): string => `${not}${inner.test(node.body)}`;
  if (node.bounds.length > 1) return `(${not}${ofSeveral(node, context, holds)})`;
  const bound = node.bounds[0]!;
  const binder = new Binder(bound, context);
  const large = (): string => {
    const count = source.variable();
    const group = source.variable();
    const tallied = `((${count}=${binder.total(totals.exceptions, node.body)})===undefined?undefined:${count}===0)`;
    const selection = selectionOf(node.body, bound.names[0]!);
    if (selection?.otherwise !== node.every) return tallied;
    const few = source.call(every, group, binder.body);
    return `((${group}=${binder.selected(selection)})===undefined?${tallied}:${few})`;
  };
  return `(${not}${binder.code(binder.function(holds), source.call(every, binder.set, binder.body), large)})`;
}

function ofSeveral(node: Kind<"quantifier">, context: Context, holds: (inner: Context) => string): string {
  const { source } = context;
  const { bounds } = node;
  const body = source.variable();
  const sets = bounds.map(() => source.variable());
  const before = bounds.map(({ set }, at) => `${sets[at]}=${source.call(asSet, context.value(set))}`);
  const test = source.arrow(bounds.length, (...texts) =>
    holds(texts.reduce((inner, text, at) => inner.with(bounds[at]!.names[0]!, { kind: "value", text }), context)),
  );
  const keyOf = source.variable();
  const shared = sharedKey(node, context);
  const nested = (elements: readonly string[]): string => {
    const set = sets[elements.length];
    const call = `${body}(${elements.join(",")})`;
    if (set === undefined && shared === undefined) return call;
    if (set === undefined) return `${elements.join("===")}?(${keyOf}(${elements[0]}),true):${call}`;
    return source.call(
      every,
      set,
      source.arrow(1, (element) => nested([...elements, element])),
    );
  };
  if (shared === undefined) return `(${before.join(",")},${body}=${test},${nested([])})`;
  const index = `${source.constant(new Tally(totals.index))}.of(${sets[0]},${source.constant(noInputs)},${keyOf})`;
  const grouped = source.call(totals.holdsInGroups, index, body);
  return `(${before.join(",")},${body}=${test},${keyOf}=${shared},${grouped}??${nested([])})`;
}

const noInputs = (): Inputs => ({ wholes: [], tables: [] });

/**
 * Returns a function for the field f if `node` is `\A a, b \in S : a.f = b.f /\ ... => a.g = b.g`. The body is
 * true if a and b are one element or differ in f.
 */
function sharedKey({ every, bounds, body }: Kind<"quantifier">, context: Context): string | undefined {
  const [premise, conclusion] = argumentsOf(body, "=>");
  if (!every || bounds.length !== 2 || bounds[0]!.set !== bounds[1]!.set || premise === undefined) return undefined;
  const [a, b] = bounds.map(({ names }) => names[0]!) as [string, string];
  const comparedField = (node: Expression | undefined): Expression | undefined => {
    const [left, right] = argumentsOf(node, "=");
    if (left?.kind !== "field" || right?.kind !== "field" || left.name !== right.name) return undefined;
    return nameOf(left.record) === a && nameOf(right.record) === b ? left : undefined;
  };
  const key = comparedField(premise.kind === "junction" && premise.and ? premise.items[0] : premise);
  const other = comparedField(conclusion);
  if (key === undefined || other === undefined) return undefined;
  return new Binder(bounds[0]!, context).function((inner) => `(${inner.value(other)},${inner.value(key)})`);
}

export function subsetTest(left: Expression, right: Expression, context: Context): string {
  const tally = new Tally(totals.exceptions);
  const test = (a: SetValue, b: SetValue): boolean => {
    if (isFew(a, fewestTallied)) return isSubset(a, b);
    const inputs = (): Inputs => ({ wholes: [], tables: [b] });
    const missing = tally.of(a, inputs, (element) => b.contains(element));
    return missing === undefined ? isSubset(a, b) : missing === 0;
  };
  return context.source.call(test, ...[left, right].map((set) => context.source.call(asSet, context.value(set))));
}

/** `plain` returns the code for the union of any set. */
export function unionValue(sets: Expression, context: Context, plain: (sets: string) => string): string {
  const { source } = context;
  const tally = new Tally(totals.members);
  const union = (all: SetValue): Value | undefined => tally.of(all, noInputs, (set) => set)?.set;
  const set = source.variable();
  return `(${source.call(union, `${set}=${source.call(asSet, context.value(sets))}`)}??${plain(set)})`;
}

/** The interpreter has shortcuts for CHOOSE from this size on. */
const fewestLookedUp = 32;

/** Returns undefined if `node` has another kind, or binds several names. */
export function binderValue(node: Expression, context: Context): string | undefined {
  const { source } = context;
  if (node.kind !== "choose" && node.kind !== "filter" && node.kind !== "map" && node.kind !== "function")
    return undefined;
  const [bound, another] = "bound" in node ? [node.bound] : node.bounds;
  if (bound?.tuple !== false || another !== undefined) return undefined;
  const binder = new Binder(bound, context);
  const { set, body } = binder;
  if (node.kind === "filter") return filter(node, binder, context);
  if (node.kind === "choose") {
    const isSmall = source.call(isFew, `${set}=${source.call(asSet, context.value(bound.set))}`, fewestLookedUp);
    const test = binder.function((inner) => inner.test(node.body));
    return `(${isSmall}?${source.call(chosen, set, test)}:${interpreted(node, context)})`;
  }
  if (node.kind === "function" && node.self !== null) return undefined;
  const value = binder.function((inner) => inner.value(node.body));
  if (node.kind === "map")
    return binder.code(value, source.call(mapped, set, body), () => `${binder.total(totals.values, node.body)}?.set`);
  const [former] = argumentsOf(bound.set, "DOMAIN");
  const whole = binder.code(value, source.call(tabulated, set, body), () => {
    const total = binder.total(totals.images, node.body);
    return former === undefined ? total : source.call(orFormer, total, context.value(former));
  });
  const parts = restrictionOf(bound, node.body)?.map((part) => context.value(part));
  return parts === undefined ? whole : `(${source.call(withoutKeys, ...parts)}??${whole})`;
}

/**
 * Returns `former` if `made` is equal to it. A function is often computed from its own previous value, and keeping the
 * same object lets a `Tally` recognise the unchanged parts.
 */
function orFormer(made: Value | undefined, former: Value): Value | undefined {
  return made !== undefined && equal(made, former) ? former : made;
}

function filter({ bound, body: node }: Kind<"filter">, binder: Binder, context: Context): string {
  const { source } = context;
  const { set, body } = binder;
  const selection = selectionOf(node, bound.names[0]!);
  const large = (): string => {
    const tallied = binder.total(totals.kept, node);
    if (selection === undefined) return tallied;
    const group = source.variable();
    const few = selection.otherwise
      ? source.call(withoutRefused, set, group, body)
      : source.call(filtered, group, body);
    return `((${group}=${binder.selected(selection)})===undefined?${tallied}:${few})`;
  };
  const candidates = selection?.otherwise === false ? indexed(set, bound, selection, context) : set;
  return binder.code(
    binder.function((inner) => inner.test(node)),
    source.call(filtered, candidates, body),
    large,
  );
}

/** Returns code for the elements of `set` that `selection` may keep. They are few if its key is `s[n].field`. */
function indexed(set: string, bound: Bound, { key, wanted }: Selection, context: Context): string {
  const element = bound.names[0]!;
  if (context.argumentsOfBuiltin(bound.set, "..").length === 0) return set;
  if (key.kind !== "field" || key.record.kind !== "call") return set;
  const { fn: records, args } = key.record;
  if (args.length !== 1 || nameOf(args[0]) !== element || namesIn(records).has(element)) return set;
  const { source } = context;
  const found = `${source.constant(new FieldIndex(key.name))}.find(${set},${context.value(records)},${context.value(wanted)})`;
  return `(${source.call(isWorthIndexing, set)}?${found}??${set}:${set})`;
}

/** The interpreter has a faster way for a long interval. */
const isWorthIndexing = (set: SetValue): boolean => !isFew(set, fewestTallied) && !isLongInterval(set);

function withoutRefused(set: SetValue, group: SetValue, keep: (element: Value) => boolean): SetValue {
  return difference(
    set,
    filtered(group, (element) => !keep(element)),
  );
}

/** Returns f and S if the function is `[x \in DOMAIN f \ S |-> f[x]]`, where f is a name. */
function restrictionOf({ names, set }: Bound, body: Expression): readonly Expression[] | undefined {
  const [domain, dropped] = argumentsOf(set, "\\");
  const [f] = argumentsOf(domain, "DOMAIN");
  if (f === undefined || dropped === undefined || body.kind !== "call" || body.args.length !== 1) return undefined;
  const name = nameOf(f);
  const isSame = name !== undefined && name !== names[0] && nameOf(body.fn) === name;
  return isSame && nameOf(body.args[0]) === names[0] ? [f, dropped] : undefined;
}

/** Returns undefined unless `f` is large and the result is neither small nor a sequence. */
function withoutKeys(f: Value, dropped: Value): Value | undefined {
  const keys = asSet(dropped);
  if (!(f instanceof LargeFunction) || f.within > 0 || isVast(keys) || f.size - keys.size < fewestTallied)
    return undefined;
  return keys.elements().reduce((rest: LargeFunction, key) => rest.without(key), f);
}
