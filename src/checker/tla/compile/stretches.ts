/**
 * A shortcut for a name that is bound to a long interval, as in `{k \in 1..Len(log) : log[k].kind = "vm"}`. If the body
 * uses the name only as an index of sequences, its value changes only where one of them does. So it is evaluated once
 * for each stretch in which all these sequences have equal elements.
 */

import type { Bound, Expression } from "../parse/syntax.ts";
import { nameOf, visitParts } from "../parse/walk.ts";
import { Fault, TlaError } from "../values/fault.ts";
import { Interval } from "../values/finite-set.ts";
import { longSize, type Run } from "../values/run-list.ts";
import { Sequence } from "../values/sequence.ts";
import type { SetValue, Value } from "../values/value-kinds.ts";
import { compileExpression } from "./compile.ts";
import { mentionsName } from "./mentions.ts";
import type { Code, Frame } from "./registers.ts";
import type { Scope } from "./scope.ts";

/** Returns the values of the body for all elements of the set, in order. Undefined: evaluate it for each element. */
export type Stretches = (frame: Frame, set: SetValue) => readonly Run[] | undefined;

export function isLongInterval(set: SetValue): set is Interval {
  return set instanceof Interval && set.size >= longSize;
}

/** `valueAt` evaluates the body for one element. `scope` is that outside the binder. */
export function compileStretches(
  bound: Bound,
  body: Expression,
  scope: Scope,
  valueAt: (frame: Frame, element: number) => Value,
): Stretches {
  const { registers } = scope.compilation;
  const tables = bound.tuple ? undefined : indexedTables(body, bound.names[0]!);
  const codes = tables?.map((table) => compileExpression(table, scope));
  return (frame, set) => {
    if (codes === undefined || !isLongInterval(set)) return undefined;
    const { unstableReads, draws } = registers;
    try {
      const starts = startsOf(set, codes, frame);
      const runs = starts?.map((start, at): Run => [(starts[at + 1] ?? set.high + 1) - start, valueAt(frame, start)]);
      // An operator such as RandomElement has another value for each element.
      return registers.unstableReads === unstableReads && registers.draws === draws ? runs : undefined;
    } catch (error) {
      // Fall back to the plain evaluation, which may end before it reaches this error.
      if (error instanceof TlaError || error instanceof Fault) return undefined;
      throw error;
    }
  };
}

/** Returns the first element of each stretch, or undefined if one of the tables is no sequence. */
function startsOf({ low, high }: Interval, tables: readonly Code[], frame: Frame): readonly number[] | undefined {
  const starts = new Set([low]);
  for (const code of tables) {
    const table = code(frame);
    if (!(table instanceof Sequence)) return undefined;
    let start = Math.max(1, low);
    starts.add(start);
    for (const [count] of table.runs(start, Math.min(high, table.size))) starts.add((start += count));
  }
  return [...starts].filter((start) => start <= high).sort((one, other) => one - other);
}

/** Returns each `t` of a `t[name]` in `body`; undefined if `name` has another use, or `t` depends on the body. */
function indexedTables(body: Expression, name: string): readonly Expression[] | undefined {
  const tables: Expression[] = [];
  const own = new Set([name]);
  const isIndexOnly = (node: Expression, inner: ReadonlySet<string>): boolean => {
    if (node.kind === "call" && node.args.length === 1 && nameOf(node.args[0]) === name) {
      tables.push(node.fn);
      return !mentionsName(node.fn, inner);
    }
    if (nameOf(node) === name) return false;
    // Inside these expressions, a table may be evaluated in another state.
    if (["prime", "unchanged", "enabled", "step", "let"].includes(node.kind)) return !mentionsName(node, own);
    let isFine = true;
    visitParts(node, (part, names) => {
      isFine &&= isIndexOnly(part, new Set([...inner, ...names]));
    });
    return isFine;
  };
  return isIndexOnly(body, own) ? tables : undefined;
}
