import { expect, test } from "vitest";
import { runModel } from "../../../../../src/checker/verify/model/model-run.ts";
import { useForeignFiles } from "../../verify/foreign/foreign-files.ts";
import { counter, run, useOutcome } from "./outcome.ts";

const outcome = useOutcome();
const { moduleOf } = useForeignFiles();

test.each([
  ["TLC", "a + b == <<a, b>>\na \\o b == a\nCardinality(S) == S\nASSUME 1 + 2 = <<1, 2>>"],
  ["Sequences", "a < b == a = b\nASSUME 1 < 1"],
  ["TLCExt", "Print(a) == a\nASSUME Print(TRUE)"],
  ["Bags", "ASSUME (1 :> 2) = SetToBag({1}) (+) SetToBag({1})"],
])("%s has the names of its own definitions, and of the modules that it extends", async (name, units) => {
  expect(await outcome(`EXTENDS ${name}\n${units}`, "")).toBe("complete: 0");
});

test("an axiom is not evaluated, unlike an assumption", async () => {
  expect(await outcome(`${counter}\nAXIOM Reflexive == \\A a : a = a`, run)).toBe("complete: 3");
  expect(await outcome(`${counter}\nASSUMPTION 1 = 2`, run)).toMatch(/the assumption is false/);
});

test("a temporal operator as an argument is refused", async () => {
  expect(await outcome(`${counter}\nOfZero(Op(_)) == Op(n = 0)\nAlways == OfZero([])`, run)).toMatch(
    /^SPEC_INVALID: .*the temporal operator \[\] is supported only with its operands/,
  );
});

test("an algorithm in PlusCal is a comment, whatever its syntax", async () => {
  const algorithm = "(* --algorithm Count { variables n = 0 ; m \n fair { while while } } *)";
  expect(await outcome(`${counter}\n${algorithm}\nASSUME "--algorithm" # "  algorithm"`, run)).toBe("complete: 3");
});

test("a Java class that TLC would load in place of definitions is named", async () => {
  const { warnings } = await runModel({ file: moduleOf(counter, run, { "M.class": "", "Other.class": "" }) });
  expect(warnings).toEqual([expect.stringMatching(/^M.class is not loaded/)]);
});

test.each([
  ["Sequences", "Len(<<1>>) + 1 = 2"],
  ["TLC", "Len(<<1>>) + Cardinality({1}) = 2"],
  ["TLCExt", "(1 :> 2)[1] + 1 = 3"],
])("a module that extends only %s may use what that module uses", async (name, assumption) => {
  expect(await outcome(`EXTENDS ${name}\nASSUME ${assumption}`, "")).toBe("complete: 0");
});
