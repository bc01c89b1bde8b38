import type { SourceLocation } from "../values/fault.ts";

/** The properties of a syntax tree node that the parser uses. A node of web-tree-sitter has them all. */
export interface SyntaxNode {
  readonly type: string;
  readonly isNamed: boolean;
  readonly isError: boolean;
  readonly isMissing: boolean;
  readonly hasError: boolean;
  readonly startIndex: number;
  readonly endIndex: number;
  readonly startPosition: { readonly row: number; readonly column: number };
  readonly children: readonly (SyntaxNode | null)[];
}

/** Parses the text of a module with the tree-sitter grammar for TLA+. The caller loads the grammar. */
export type SyntaxParser = (text: string) => SyntaxNode;

/** Names bound to the elements of a set: `x \in S`, or `<<x, y>> \in S` if `tuple` is true. */
export interface Bound {
  readonly names: readonly string[];
  readonly tuple: boolean;
  readonly set: Expression;
}

/** A parameter or a declared constant. If `arity` is above 0, it is an operator. */
export interface Parameter {
  readonly name: string;
  readonly arity: number;
}

/** The label `name(x, y)::` of an expression. */
export interface Label {
  readonly name: string;
  readonly parameters: readonly Parameter[];
}

/**
 * One step of a path: an instance, as in `M(a)!Op`, or a definition and selectors of its parts, as in `Op(a)!2!label`.
 * Selectors are labels, numbers, `<<`, `>>`, `:`, `@`, and `()` with arguments.
 */
export interface InstanceStep {
  readonly name: string;
  readonly args: readonly Expression[];
}

export interface ExceptUpdate {
  /** Indexes from the outside in. A record field is an index that is a string. */
  readonly path: readonly Expression[];
  readonly value: Expression;
}

export interface NamedExpression {
  readonly name: string;
  readonly value: Expression;
}

interface Placed {
  readonly at: SourceLocation;
}

/** An expression. `apply` is any use of a name or operator symbol, prefix, infix or postfix, with its arguments. */
export type Expression = Placed & {
  readonly label?: Label;
  /** In a relation that is cut down to one action: the places of the branches that this expression has replaced. */
  readonly inBranches?: readonly SourceLocation[];
} & (
    | { readonly kind: "literal"; readonly value: number | string | boolean }
    | {
        readonly kind: "apply";
        readonly path: readonly InstanceStep[];
        readonly name: string;
        readonly args: readonly Expression[];
      }
    | {
        readonly kind: "junction";
        readonly and: boolean;
        readonly items: readonly Expression[];
        /** Whether it is written as a list, in which the operator stands before each item. */
        readonly isList?: boolean;
      }
    | { readonly kind: "prime"; readonly body: Expression }
    | { readonly kind: "unchanged"; readonly body: Expression }
    | { readonly kind: "enabled"; readonly body: Expression }
    | { readonly kind: "temporal"; readonly operator: string; readonly args: readonly Expression[] }
    | {
        readonly kind: "quantifier";
        readonly every: boolean;
        readonly bounds: readonly Bound[];
        readonly body: Expression;
      }
    | {
        readonly kind: "unbounded";
        readonly quantifier: string;
        readonly names: readonly string[];
        readonly body: Expression;
      }
    | {
        readonly kind: "choose";
        readonly bound: Bound | null;
        readonly names: readonly string[];
        readonly body: Expression;
      }
    | { readonly kind: "set"; readonly items: readonly Expression[] }
    | { readonly kind: "filter"; readonly bound: Bound; readonly body: Expression }
    | { readonly kind: "map"; readonly bounds: readonly Bound[]; readonly body: Expression }
    | { readonly kind: "call"; readonly fn: Expression; readonly args: readonly Expression[] }
    | {
        readonly kind: "function";
        readonly bounds: readonly Bound[];
        readonly body: Expression;
        readonly self: string | null;
      }
    | { readonly kind: "functionSet"; readonly domain: Expression; readonly range: Expression }
    | { readonly kind: "record"; readonly fields: readonly NamedExpression[] }
    | { readonly kind: "recordSet"; readonly fields: readonly NamedExpression[] }
    | { readonly kind: "field"; readonly record: Expression; readonly name: string }
    | { readonly kind: "except"; readonly fn: Expression; readonly updates: readonly ExceptUpdate[] }
    | { readonly kind: "tuple"; readonly items: readonly Expression[] }
    | { readonly kind: "product"; readonly items: readonly Expression[] }
    | { readonly kind: "step"; readonly stutter: boolean; readonly action: Expression; readonly subscript: Expression }
    | {
        readonly kind: "fairness";
        readonly strong: boolean;
        readonly subscript: Expression;
        readonly action: Expression;
      }
    | { readonly kind: "if"; readonly test: Expression; readonly yes: Expression; readonly no: Expression }
    | {
        readonly kind: "case";
        readonly arms: readonly { readonly test: Expression; readonly value: Expression }[];
        readonly other: Expression | null;
      }
    | { readonly kind: "let"; readonly definitions: readonly Definition[]; readonly body: Expression }
    | { readonly kind: "lambda"; readonly parameters: readonly Parameter[]; readonly body: Expression }
    | { readonly kind: "unsupported"; readonly what: string }
  );

/** The definition of an operator, or of an instance of a module. */
export type Definition = OperatorDefinition | InstanceDefinition;

export interface OperatorDefinition extends Placed {
  readonly kind: "operator";
  readonly name: string;
  readonly parameters: readonly Parameter[];
  readonly body: Expression;
  readonly local: boolean;
  /** The position at which its RECURSIVE declaration ends. The name may be used from there on. */
  readonly announced?: number;
}

export interface InstanceDefinition extends Placed {
  readonly kind: "instance";
  /** Null for `INSTANCE M` without a name, which includes the definitions of M under their own names. */
  readonly name: string | null;
  readonly parameters: readonly Parameter[];
  readonly module: string;
  readonly substitutions: readonly NamedExpression[];
  readonly local: boolean;
}

/** A declared constant or variable. */
export interface Declaration extends Placed {
  readonly kind: "constant" | "variable";
  readonly name: string;
  readonly arity: number;
}

/** An assumption or a theorem. Its name, if it has one, can be used like that of a definition. */
export interface Statement extends Placed {
  readonly kind: "assumption" | "theorem";
  readonly name: string | null;
  readonly body: Expression;
}

/** One parsed module. */
export interface Module {
  readonly name: string;
  readonly at: SourceLocation;
  readonly extends: readonly string[];
  readonly declarations: readonly Declaration[];
  readonly definitions: readonly Definition[];
  readonly statements: readonly Statement[];
  /** Modules nested in this one. */
  readonly inner: readonly Module[];
}
