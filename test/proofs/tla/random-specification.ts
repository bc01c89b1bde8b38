/**
 * Draws small specifications with instances, replacements, recursion and temporal operators. Each state expression and
 * each action comes with its meaning in JavaScript, which shares no code with the evaluator.
 */

import { Chance } from "../../../src/sim/world/chance.ts";

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface RandomSpecification {
  /** The modules `Base` and `Top`. */
  readonly modules: Readonly<Record<string, string>>;
  /** Names `Spec`, which has no fairness, and the constants. It lacks `Inv` and `Prop`. */
  readonly configuration: string;
  /** `Prop` has no liveness, so only a finite behaviour can violate it. */
  readonly isSafety: boolean;
  readonly initial: readonly Point[];
  readonly actions: readonly { readonly name: string; readonly args: readonly number[]; readonly next: Next }[];
  readonly invariant: (point: Point) => boolean;
  /** Returns a number below its argument, for the choices of a test. */
  readonly below: (end: number) => number;
}

type Next = (point: Point) => readonly Point[];
/** The variables, and the parameter `k` of the definition. */
type Values = Point & { readonly k: number };

interface Term<T> {
  readonly text: string;
  readonly of: (values: Values) => T;
}

/** All numbers are below this. */
export const size = 4;

export function randomSpecification(seed: number): RandomSpecification {
  const chance = new Chance(seed);
  const below = (end: number): number => chance.below(end);
  const pick = <T>(...choices: readonly (() => T)[]): T => choices[below(choices.length)]!();

  const limit = below(size);
  const [writtenLimit, limitEntry] = pick<[number, string]>(
    () => [limit, ""],
    () => [(limit + 1) % size, `Limit = ${limit}`],
    () => [(limit + 1) % size, "Limit <- OtherLimit"],
  );
  const isMixReplaced = below(2) === 0;
  const mix = (k: number): number => (isMixReplaced ? k * 3 + 2 : k + 1) % size;

  /** Definitions of `Base` that an expression may use. Each has the parameter `k`, or none. */
  const numbers: (Term<number> & { readonly hasParameter: boolean })[] = [];

  /** In `Top`, a definition may be used through an instance. */
  function call(depth: number, hasK: boolean, isTop: boolean): Term<number> {
    const { text, of, hasParameter } = numbers[below(numbers.length)]!;
    const arg = hasParameter ? number(depth - 1, hasK, isTop) : undefined;
    const shift = below(size);
    const [path, map] = pick<[string, (values: Values) => Point]>(
      () => ["", (v) => v],
      ...(isTop
        ? [
            (): [string, (values: Values) => Point] => ["Swapped!", (v) => ({ x: v.y, y: v.x })],
            (): [string, (values: Values) => Point] => [
              `Shifted(${shift})!`,
              (v) => ({ x: (v.x + shift) % size, y: v.y }),
            ],
          ]
        : []),
    );
    return { text: `${path}${text}${arg ? `(${arg.text})` : ""}`, of: (v) => of({ ...map(v), k: arg?.of(v) ?? 0 }) };
  }

  let names = 0;
  function number(depth: number, hasK: boolean, isTop: boolean): Term<number> {
    const literal = below(size);
    const part = () => number(depth - 1, hasK, isTop);
    const leaves: (() => Term<number>)[] = [
      () => ({ text: `${literal}`, of: () => literal }),
      () => ({ text: "x", of: (v) => v.x }),
      () => ({ text: "y", of: (v) => v.y }),
      () => ({ text: "Limit", of: () => limit }),
      ...(hasK ? [(): Term<number> => ({ text: "k", of: (v) => v.k })] : []),
    ];
    if (depth <= 0) return pick(...leaves);
    return pick<Term<number>>(
      () => pick(...leaves),
      () => {
        const [a, b] = [part(), part()];
        return { text: `((${a.text} + ${b.text}) % ${size})`, of: (v) => (a.of(v) + b.of(v)) % size };
      },
      () => {
        const [test, a, b] = [condition(depth - 1, hasK, isTop), part(), part()];
        return { text: `(IF ${test.text} THEN ${a.text} ELSE ${b.text})`, of: (v) => (test.of(v) ? a.of(v) : b.of(v)) };
      },
      () => {
        const [a, name] = [part(), `v${names++}`];
        return { text: `(LET ${name} == ${a.text} IN Twice(Mix, ${name}))`, of: (v) => mix(mix(a.of(v))) };
      },
      ...Array.from({ length: numbers.length === 0 ? 0 : 3 }, () => () => call(depth, hasK, isTop)),
    );
  }

  function condition(depth: number, hasK: boolean, isTop: boolean): Term<boolean> {
    const [a, b] = [number(depth, hasK, isTop), number(depth - 1, hasK, isTop)];
    const comparison = (): Term<boolean> =>
      pick<Term<boolean>>(
        () => ({ text: `(${a.text} <= ${b.text})`, of: (v) => a.of(v) <= b.of(v) }),
        () => ({ text: `(${a.text} # ${b.text})`, of: (v) => a.of(v) !== b.of(v) }),
        () => {
          const name = `v${names++}`;
          return { text: `(\\E ${name} \\in 0..${a.text} : ${name} > ${b.text})`, of: (v) => a.of(v) > b.of(v) };
        },
      );
    if (depth <= 0 || below(2) === 0) return comparison();
    const [one, other] = [comparison(), condition(depth - 1, hasK, isTop)];
    return pick<Term<boolean>>(
      () => ({ text: `(${one.text} \\/ ${other.text})`, of: (v) => one.of(v) || other.of(v) }),
      () => ({ text: `(${one.text} => ${other.text})`, of: (v) => !one.of(v) || other.of(v) }),
    );
  }

  const base: string[] = [];
  // Three definitions call each other in a ring. Often only one of them reads a variable.
  const ring = [0, 1, 2].map(() => (below(2) === 0 ? number(1, true, false) : { text: "1", of: () => 1 }));
  const around = (index: number, v: Values): number =>
    v.k === 0 ? 0 : (around((index + 1) % 3, { ...v, k: v.k - 1 }) + ring[index]!.of(v)) % size;
  for (const [index, { text }] of ring.entries()) {
    base.push(`R${index}(k) == IF k = 0 THEN 0 ELSE (R${(index + 1) % 3}(k - 1) + ${text}) % ${size}`);
    numbers.push({ text: `R${index}`, of: (v) => around(index, v), hasParameter: true });
  }
  for (let index = 0; index < 4; index++) {
    const hasParameter = index === 1;
    const [which, k] = [below(3), 1 + below(3)];
    const term =
      index % 2 === 0
        ? { text: `R${which}(${k})`, of: (v: Values) => around(which, { ...v, k }) }
        : number(2, hasParameter, false);
    base.push(`D${index}${hasParameter ? "(k)" : ""} == ${term.text}`);
    numbers.push({ text: `D${index}`, of: term.of, hasParameter });
  }

  function action(isTop: boolean): Term<readonly Point[]> {
    const [guard, a, b] = [condition(1, true, isTop), number(2, true, isTop), number(1, true, isTop)];
    const effect = pick<Term<readonly Point[]>>(
      () => ({ text: `x' = ${a.text} /\\ UNCHANGED y`, of: (v) => [{ x: a.of(v), y: v.y }] }),
      () => ({
        text: `${pick(
          () => "Set",
          () => "Pass",
        )}(${a.text}, 2) /\\ x' = ${b.text}`,
        of: (v) => [{ x: b.of(v), y: a.of(v) }],
      }),
      () => ({ text: `x' = (x + 1) % ${size} /\\ y' = ${b.text}`, of: (v) => [{ x: (v.x + 1) % size, y: b.of(v) }] }),
      () => ({
        text: `x' \\in {${a.text}, ${b.text}} /\\ y' = x'`,
        of: (v) => [a.of(v), b.of(v)].map((x) => ({ x, y: x })),
      }),
    );
    return { text: `${guard.text} /\\ ${effect.text}`, of: (v) => (guard.of(v) ? effect.of(v) : []) };
  }
  const [inBase, inTop] = [action(false), action(true)];
  const swapped = ({ x, y }: Point): Point => ({ x: y, y: x });
  const actions = [0, 1].flatMap((k) => [
    { name: "Move", args: [k], next: (point: Point) => inBase.of({ ...point, k }) },
    { name: "Swapped!Move", args: [k], next: (point: Point) => inBase.of({ ...swapped(point), k }).map(swapped) },
    { name: "Jump", args: [k], next: (point: Point) => inTop.of({ ...point, k }) },
  ]);

  // The forms are those that TLC checks, too.
  const isSafety = below(3) > 0;
  const parts: string[] = [];
  const predicate = (hasK: boolean): string => condition(1, hasK, true).text;
  function nested(depth: number, hasK: boolean): string {
    const part = (): string => nested(depth - 1, hasK);
    if (depth === 0) return `[]${predicate(hasK)}`;
    return pick(
      () => `[](${predicate(hasK)} => ${part()})`,
      () => `(${part()} \\/ ${part()})`,
      () => `(${part()} /\\ ${part()})`,
      () => `~<>(${predicate(hasK)} /\\ <>~${predicate(hasK)})`,
      () => {
        const body = nested(depth - 1, true);
        parts.push(`T${parts.length}(k) == ${body}`);
        const name = `v${names++}`;
        return `(${pick(
          () => "\\A",
          () => "\\E",
        )} ${name} \\in 0..1 : T${parts.length - 1}(${name}))`;
      },
      ...(isSafety
        ? []
        : [() => `(${predicate(hasK)} ~> ${predicate(hasK)})`, () => `[]<>${predicate(hasK)}`, () => `<>${part()}`]),
    );
  }
  const ofSteps = (hasK: boolean): string => `[][${predicate(hasK)} \\/ ${predicate(hasK)}']_<<x, y>>`;
  const property = pick(
    () => nested(1 + below(2), false),
    () => nested(1 + below(2), false),
    () => `${ofSteps(false)} /\\ ${nested(1, false)}`,
    () => `\\A k \\in 0..1 : ${ofSteps(true)}`,
    () => `\\A k \\in 0..1 : Shifted(k)!Keeps`,
    () => "Swapped!Keeps",
  );
  const invariant = [condition(2, false, true), condition(2, false, true)] as const;
  const first = below(size);
  const keeps = `[][${condition(1, false, false).text} \\/ x' >= x]_<<x, y>>`;
  const fairness = pick(
    () => "WF_<<x, y>>(Next)",
    () => "\\A k \\in 0..1 : SF_<<x, y>>(Move(k)) /\\ WF_<<x, y>>(Jump(k))",
  );

  const modules = {
    Base: `---- MODULE Base ----
EXTENDS Naturals
VARIABLES x, y
Limit == ${writtenLimit}
Mix(k) == (k + 1) % ${size}
Twice(F(_), k) == F(F(k))
RECURSIVE Set(_, _), Pass(_, _)
Set(k, n) == IF n > 0 THEN Pass(k, n - 1) ELSE y' = k
Pass(k, n) == Set(k, n)
RECURSIVE R0(_), R1(_), R2(_)
${base.join("\n")}
Move(k) == ${inBase.text}
Keeps == ${keeps}
====
`,
    Top: `---- MODULE Top ----
EXTENDS Base
OtherLimit == ${limit}
OtherMix(k) == (k * 3 + 2) % ${size}
Swapped == INSTANCE Base WITH x <- y, y <- x
Shifted(s) == INSTANCE Base WITH x <- (x + s) % ${size}
Jump(k) == ${inTop.text}
Init == x = ${first} /\\ y \\in {0, Limit}
Next == \\E k \\in 0..1 : Move(k) \\/ Swapped!Move(k) \\/ Jump(k)
Behaviours(N) == Init /\\ [][N]_<<x, y>>
Spec == ${pick(
      () => "Behaviours(Next)",
      () => "Init /\\ [][Next]_<<x, y>>",
    )}
FairSpec == Init /\\ [][Next]_<<x, y>> /\\ ${fairness}
Inv == ${invariant[0].text} \\/ ${invariant[1].text}
${parts.join("\n")}
Prop == ${property}
====
`,
  };
  const constants = `${limitEntry} ${isMixReplaced ? "Mix <- OtherMix" : ""}`.trim();
  return {
    modules,
    configuration: `SPECIFICATION Spec CHECK_DEADLOCK FALSE ${constants === "" ? "" : `CONSTANTS ${constants}`}`,
    isSafety,
    initial: [...new Set([0, limit])].map((y) => ({ x: first, y })),
    actions,
    invariant: (point) => invariant.some(({ of }) => of({ ...point, k: 0 })),
    below,
  };
}
