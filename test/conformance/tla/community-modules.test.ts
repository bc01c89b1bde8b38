/** Operators of the community modules, with values that follow from their meaning. */

import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { diskHost } from "../../../src/checker/verify/disk-host.ts";
import { load, printed } from "../../unit/checker/tla/specify.ts";

/** Returns the value of each expression, or its error without the place. */
function evaluate(modules: string, units: string, expressions: readonly string[]): string[] {
  const definitions = expressions.map((expression, index) => `Value${index} == ${expression}`).join("\n");
  const text = `---- MODULE M ----\nEXTENDS Integers, Sequences, FiniteSets, ${modules}\n${units}\n${definitions}\n====\n`;
  const specification = load("M", { M: text }, { texts: [], host: diskHost() });
  return expressions.map((_, index) =>
    printed(() => specification.evaluate(`Value${index}`)).replace(/M:\d+:\d+: /, ""),
  );
}

interface Group {
  readonly module: string;
  readonly units?: string;
  readonly facts: readonly string[];
  readonly errors?: readonly (readonly [expression: string, error: string])[];
}

const groups: readonly Group[] = [
  {
    module: "Bitwise",
    facts: [
      "<<12 & 10, 12 | 10, 12 ^^ 10, shiftR(45, 2), shiftR(1, 40)>> = <<8, 14, 6, 11, 0>>",
      "<<Not(0), Not(1), Not(5), Not(8), Not(2147483647)>> = <<0, 0, 2, 7, 0>>",
      "\\A a, b \\in 0..20 : (a & b) + (a | b) = a + b /\\ (a ^^ b) ^^ b = a",
    ],
    errors: [["(-1) & 1", "a natural number expected, but the value is -1"]],
  },
  {
    module: "Combinatorics",
    facts: [
      "<<factorial[0], factorial[5], choose(5, 0), choose(2, 3), choose(33, 16)>> = <<1, 120, 1, 0, 1166803110>>",
      "\\A k \\in 0..6 : choose(6, k) = Cardinality({s \\in SUBSET (1..6) : Cardinality(s) = k})",
    ],
    errors: [["choose(34, 17)", "the result of the arithmetic is beyond 2^31"]],
  },
  {
    module: "DyadicRationals",
    facts: [
      "Add(Half(One), Half(One)) = One /\\ Half(Zero) = Zero /\\ Add(Zero, Half(One)) = [num |-> 1, den |-> 2]",
      '<<PrettyPrint(Zero), PrettyPrint(One), PrettyPrint(Add(Half(One), Half(Half(One))))>> = <<"0", "1", "3/4">>',
      "{d \\in 0..9 : IsDyadicRational([num |-> 1, den |-> d])} = {1, 2, 4, 8}",
    ],
    errors: [["Half([num |-> 1])", "the record [num |-> 1] has no field den"]],
  },
  {
    module: "Statistics",
    // The limits at 5 % are 3.841, 5.991 and 124.3 for 1, 2 and 100 degrees of freedom.
    units: "Many(d) == [i \\in 1..101 |-> IF i = 1 THEN 1000 + d ELSE IF i = 2 THEN 1000 - d ELSE 1000]",
    facts: [
      'ChiSquare(<<1, 1>>, <<59, 41>>, "0.05") /\\ ~ChiSquare(<<1, 1>>, <<60, 40>>, "0.05")',
      'ChiSquare(<<1, 1, 1>>, <<117, 100, 83>>, "0.05") /\\ ~ChiSquare(<<1, 1, 1>>, <<118, 100, 82>>, "0.05")',
      'ChiSquare(Many(0), Many(249), "0.05") /\\ ~ChiSquare(Many(0), Many(250), "0.05")',
      'ChiSquare(<<1, 3>>, <<25, 75>>, "0.5") /\\ ~ChiSquare(<<1, 1>>, <<1000000, 0>>, "0.001")',
    ],
    errors: [
      ['ChiSquare(<<1, 1>>, <<1>>, "0.05")', "ChiSquare needs two functions with the same domain"],
      ["ChiSquare(<<1, 1>>, <<1, 1>>, 5)", "ChiSquare needs a level above 0 and up to 0.5"],
    ],
  },
  {
    module: "Graphs",
    units: `G == [node |-> 1..4, edge |-> {<<2, 1>>, <<3, 1>>, <<4, 3>>}]
Ring == [node |-> 1..3, edge |-> {<<1, 2>>, <<2, 3>>, <<3, 1>>}]
All == Graphs(1..3)`,
    facts: [
      "IsDirectedGraph(G) /\\ ~IsDirectedGraph([node |-> {1}, edge |-> {<<1, 2>>}]) /\\ IsDag(EmptyGraph)",
      "~IsUndirectedGraph(G) /\\ IsUndirectedGraph(GraphUnion(G, Transpose(G)))",
      "<<Successors(G, 4), Descendants(G, 4), Predecessors(G, 1), Ancestors(G, 1)>> = <<{3}, {1, 3}, {2, 3}, 2..4>>",
      "<<AllSuccessors(G, {2, 4}), AllPredecessors(G, {1, 3}), Roots(G), Leaves(G)>> = <<{1, 3}, 2..4, {2, 4}, {1}>>",
      "InDegree(G, 1) = 2 /\\ OutDegree(G, 1) = 0 /\\ Ancestors(Ring, 1) = 1..3",
      "<<4, 3, 1>> \\in Path(G) /\\ <<1, 3>> \\notin Path(G) /\\ <<>> \\notin Path(G) /\\ <<1, 2, 3, 1>> \\in Path(Ring)",
      "Cardinality(SimplePath(G)) = 8 /\\ Cardinality(SimplePath(Ring)) = 9",
      "AreConnectedIn(4, 1, G) /\\ AreConnectedIn(2, 2, G) /\\ ~AreConnectedIn(1, 4, G) /\\ ~AreConnectedIn(5, 5, G)",
      "\\A a, b \\in 1..4 : ConnectionsIn(G)[a, b] = AreConnectedIn(a, b, G)",
      "IsBipartiteWithPartitions(G, {1, 4}, {2, 3}) /\\ ~IsBipartiteWithPartitions(G, {1, 2}, {3, 4})",
      "HasCycle(Ring) /\\ IsTreeWithRoot(G, 1) /\\ ~IsTreeWithRoot(Transpose(G), 1)",
      // Three nodes have 25 acyclic graphs, 3 trees for a root, and 18 strongly connected graphs without loops.
      "Cardinality(All) = 512 /\\ Cardinality({g \\in All : IsDag(g)}) = 25",
      "Cardinality({g \\in All : IsTreeWithRoot(g, 1)}) = 3 /\\ Cardinality({g \\in All : IsStronglyConnected(g)}) = 18 * 8",
      "Cardinality(DirectedSubgraph(Ring)) = 1 + 3 + 3 * 2 + 8 /\\ Cardinality(UndirectedSubgraph(Ring)) = 8",
    ],
    errors: [["Transpose([node |-> {1}, edge |-> {<<1>>}])", "an edge must be a pair, but it is <<1>>"]],
  },
  {
    module: "UndirectedGraphs",
    units: "G == [node |-> 1..4, edge |-> {{1, 2}, {2, 3}}]\nLoop == [node |-> {1}, edge |-> {{1}}]",
    facts: [
      "IsLoopFreeUndirectedGraph(G) /\\ IsUndirectedGraph(Loop) /\\ ~IsLoopFreeUndirectedGraph(Loop)",
      "~IsUndirectedGraph([node |-> 1..3, edge |-> {1..3}])",
      "ConnectedComponents(G) = {1..3, {4}} /\\ ~IsStronglyConnected(G) /\\ IsStronglyConnected(Loop)",
      "AreConnectedIn(3, 1, G) /\\ ~AreConnectedIn(1, 4, G) /\\ <<3, 2, 3>> \\in Path(G)",
      "Cardinality(SimplePath(G)) = 4 + 4 + 2 /\\ Cardinality(UndirectedSubgraph(Loop)) = 3",
    ],
  },
  {
    module: "Relation",
    units: `S == 1..3
All == [S \\X S -> BOOLEAN]
Count(P(_)) == Cardinality({r \\in All : P(r)})
Follows == [a, b \\in S |-> b = a + 1]`,
    // The numbers of relations of each kind on three elements.
    facts: [
      "Count(LAMBDA r : IsReflexive(r, S)) = 64 /\\ Count(LAMBDA r : IsIrreflexive(r, S)) = 64",
      "Count(LAMBDA r : IsSymmetric(r, S)) = 64 /\\ Count(LAMBDA r : IsAsymmetric(r, S)) = 27",
      "Count(LAMBDA r : IsAntiSymmetric(r, S)) = 216 /\\ Count(LAMBDA r : IsTransitive(r, S)) = 171",
      "Count(LAMBDA r : IsPartiallyOrdered(r, S)) = 19 /\\ Count(LAMBDA r : IsStrictlyPartiallyOrdered(r, S)) = 19",
      "Count(LAMBDA r : IsTotallyOrdered(r, S)) = 6 /\\ Count(LAMBDA r : IsStrictlyTotallyOrdered(r, S)) = 6",
      "Count(LAMBDA r : IsConnected(r, S)) = 18 * 8",
      "IsStrictlyTotallyOrderedUnder(<, S) /\\ ~IsTotallyOrderedUnder(\\subseteq, SUBSET S)",
      "TransitiveClosure(Follows, S) = [a, b \\in S |-> a < b]",
      "ReflexiveTransitiveClosure(Follows, S) = [a, b \\in S |-> a <= b]",
    ],
    errors: [["IsIrreflexive(Follows, 1..4)", "<<4, 4>> is not in the domain of the relation"]],
  },
  {
    module: "VectorClocks",
    units: `Log == <<[at |-> "b", clock |-> [a |-> 2, b |-> 2]], [at |-> "a", clock |-> [a |-> 2]],
         [at |-> "b", clock |-> [b |-> 1]], [at |-> "a", clock |-> [a |-> 1]]>>
Clock(entry) == entry.clock
Sorted == CausalOrder(Log, Clock, LAMBDA entry : entry.at, LAMBDA clock : DOMAIN clock)`,
    facts: [
      "~IsCausalOrder(Log, Clock) /\\ IsCausalOrder(Sorted, Clock) /\\ IsCausalOrder(<<Log[2], Log[3]>>, Clock)",
      "Sorted = <<Log[3], Log[4], Log[2], Log[1]>>",
    ],
  },
  {
    module: "Randomization",
    units:
      "Vast == [1..30 -> [a : 1..9, b : SUBSET (1..40), c : BOOLEAN \\X BOOLEAN]]\nFew == RandomSubset(5, 1..1000)",
    facts: [
      "\\A k \\in 0..6 : LET s == RandomSubset(k, 1..6) IN Cardinality(s) = k /\\ s \\subseteq 1..6",
      "RandomSubset(9, {1, 2}) = {1, 2} /\\ UNION {RandomSubset(1, {1, 2, 3}) : try \\in 1..100} = 1..3",
      "LET s == RandomSubset(20, Vast) IN Cardinality(s) = 20 /\\ s \\subseteq Vast",
      "Few = Few /\\ RandomSubset(5, 1..1000) # Few",
      "\\A s \\in RandomSetOfSubsets(10, 50, 1..100) : s \\subseteq 1..100 /\\ Cardinality(s) \\in 25..75",
      "TestRandomSetOfSubsets(4, 50, 1..100) = <<4, 4, 4, 4, 4>>",
    ],
    errors: [
      ["RandomSubset(1, Nat)", "Nat cannot be enumerated"],
      ["RandomSetOfSubsets(1, 3, {1})", "RandomSetOfSubsets cannot take 3 elements from a set of 1"],
    ],
  },
  { module: "FiniteSetsExt", facts: ["Range(<<3, 3, 4>>) = {3, 4}"] },
  { module: "FunctionTheorems", facts: ["Bijection({1}, {2}) = {<<2>>}"] },
];

test.each(groups)("the module $module", ({ module, units = "", facts, errors = [] }) => {
  const values = evaluate(module, units, [...facts, ...errors.map(([expression]) => expression)]);
  expect(facts.map((fact, at) => `${fact}: ${values[at]}`)).toEqual(facts.map((fact) => `${fact}: TRUE`));
  errors.forEach(([, error], at) => expect(values[facts.length + at]).toContain(`error: ${error}`));
});

test("a definition of the user counts before an operator of a community module", () => {
  const M = "---- MODULE M ----\nEXTENDS FiniteSetsExt, Mine\nResult == Range(1, 2)\n====\n";
  const Mine = "---- MODULE Mine ----\nRange(a, b) == {a, b}\n====\n";
  expect(printed(() => load("M", { M, Mine }).evaluate("Result"))).toBe("{1, 2}");
});

test("the module CSV reads files as users save them, and appends only to CSV files", () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-csv-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "in.csv"), "\uFEFFn1;3\r\nn2;\r\n");
  const values = evaluate("CSV", `In == "${directory}/in.csv"\nOut == "${directory}/out.csv"`, [
    'CSVRead(<<"node", "count">>, ";", In)',
    'CSVRead(<<"a", "b", "c">>, ";", In)',
    "<<CSVRecords(In), CSVRecords(Out)>>",
    'CSVWriteRecord([a |-> 1, b |-> {2}], ";", TRUE, Out) /\\ CSVWrite("%2$s;%s%%", <<7, "x">>, Out)',
    "CSVRecords(Out)",
    'CSVWrite("%3$s", <<1>>, Out)',
    `CSVWrite("text", <<>>, "${directory}/script.sh")`,
  ]);
  expect(values).toEqual([
    '<<[count |-> "3", node |-> "n1"], [count |-> "", node |-> "n2"]>>',
    `error: ${directory}/in.csv:1: 3 fields expected, but there are 2`,
    "<<2, 0>>",
    "TRUE",
    "3",
    "error: CSVWrite has no value for %3$s among <<1>>",
    `error: ${directory}/script.sh is not written: a specification may write only files whose names end in .csv`,
  ]);
  expect(readFileSync(join(directory, "out.csv"), "utf8")).toBe('a;b\n1;{2}\n"x";7%\n');
  expect(readdirSync(directory).sort()).toEqual(["in.csv", "out.csv"]);
});
