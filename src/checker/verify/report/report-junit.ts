/** Formats verdicts as JUnit XML: a test suite for each run, and a test case for each of its groups. */

import type { VerifyResult } from "../check.ts";
import { failingInvariants } from "../overdue-guests.ts";
import { unmetRequirements } from "../required-invariants.ts";
import { findingSummary, verdictText, warningsOf } from "./report.ts";
import type { RunVerdict } from "../sum.ts";
import type { Verdict } from "../verdict.ts";

interface TestCase {
  readonly name: string;
  /** The element in the test case as XML, or empty if the test case passed. */
  readonly outcome: string;
  readonly kind: "passed" | "failure" | "error" | "skipped";
}

interface Suite {
  readonly name: string;
  readonly seconds: number;
  readonly cases: readonly TestCase[];
  readonly warnings: readonly string[];
}

/** Returns the complete document. `required` are the invariants that the runs must exercise and confirm. */
export function junitXml({ verdict, runs }: VerifyResult, required: readonly string[] = []): string {
  const suites = runs.map(suiteOf);
  // If nothing was checked, the verdict belongs to no run and gets its own suite.
  if (verdict.kind !== "accepted" && runs.every((run) => run.verdict.kind === "accepted"))
    suites.push(suiteOf({ run: verdict.file, verdict }));
  const laws = [...new Set([...required, ...failingInvariants(verdict)])];
  if (verdict.kind === "accepted" && laws.length > 0) {
    const cases = laws.map((invariant) => requirementOf(invariant, verdict, required));
    suites.push({ name: "required laws", seconds: 0, cases, warnings: [] });
  }
  const all = suites.flatMap(({ cases }) => cases);
  const lines = suites.flatMap(({ name, seconds, cases, warnings }) => [
    `  <testsuite name=${quoted(name)} ${totals(cases)} time="${seconds.toFixed(3)}">`,
    ...cases.map((one) => caseXml(one, name, seconds / Math.max(1, cases.length))),
    ...(warnings.length === 0 ? [] : [`    <system-err>${escaped(warnings.join("\n"))}</system-err>`]),
    "  </testsuite>",
  ]);
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="blixard verify" ${totals(all)} time="${verdict.seconds.toFixed(3)}">`,
    ...lines,
    "</testsuites>",
  ].join("\n");
}

function suiteOf({ run, verdict }: RunVerdict): Suite {
  const groups = Object.keys(verdict.groups);
  if (verdict.kind === "accepted") {
    const cases = groups.map((group): TestCase => ({ name: `group ${group}`, outcome: "", kind: "passed" }));
    const none: TestCase = {
      name: "steps",
      outcome: '<skipped message="there is no step in this run"/>',
      kind: "skipped",
    };
    return {
      name: run,
      seconds: verdict.seconds,
      cases: cases.length > 0 ? cases : [none],
      warnings: warningsOf(verdict),
    };
  }
  const failing = verdict.excerpt === undefined ? verdict.event?.group : verdict.foreign?.module;
  const found: TestCase = { name: failing === undefined ? "files" : `group ${failing}`, ...findingOf(verdict) };
  const halted = `<skipped message=${quoted(`judged up to ${verdict.file}:${verdict.line}, where the run was ${verdict.kind}`)}/>`;
  const others = groups
    .filter((group) => group !== failing)
    .map((group): TestCase => ({ name: `group ${group}`, outcome: halted, kind: "skipped" }));
  return { name: run, seconds: verdict.seconds, cases: [found, ...others], warnings: warningsOf(verdict) };
}

function requirementOf(invariant: string, verdict: Verdict, required: readonly string[]): TestCase {
  const named = required.filter((one) => one === invariant);
  const error = unmetRequirements(verdict, named).find(({ invariants }) => invariants.includes(invariant))?.error;
  if (error === undefined) return { name: invariant, outcome: "", kind: "passed" };
  return {
    name: invariant,
    outcome: `<failure type="${error.code}" message=${quoted(error.message)}/>`,
    kind: "failure",
  };
}

function findingOf(verdict: Exclude<Verdict, { kind: "accepted" }>): Pick<TestCase, "outcome" | "kind"> {
  const kind = verdict.kind === "undecided" ? "error" : "failure";
  const code = verdict.kind === "undecided" ? "UNDECIDED" : verdict.code;
  const message = `${verdict.file}:${verdict.line}: ${findingSummary(verdict)}`;
  return {
    kind,
    outcome: `<${kind} type=${quoted(code)} message=${quoted(message)}>${escaped(verdictText(verdict))}</${kind}>`,
  };
}

function caseXml({ name, outcome }: TestCase, suite: string, seconds: number): string {
  const open = `    <testcase classname=${quoted(suite)} name=${quoted(name)} time="${seconds.toFixed(3)}"`;
  return outcome === "" ? `${open}/>` : `${open}>${outcome}</testcase>`;
}

function totals(cases: readonly TestCase[]): string {
  const count = (kind: TestCase["kind"]): number => cases.filter((one) => one.kind === kind).length;
  return `tests="${cases.length}" failures="${count("failure")}" errors="${count("error")}" skipped="${count("skipped")}"`;
}

function quoted(text: string): string {
  return `"${escaped(text).replaceAll("\n", "&#10;").replaceAll("\t", "&#9;")}"`;
}

/** Escapes text for XML 1.0. Some characters are not allowed even in escaped form; they are replaced by `\uXXXX`. */
function escaped(text: string): string {
  const allowed = text.replace(
    /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f-\u009f\ufffe\uffff\p{Surrogate}]/gu,
    (character) => {
      return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
    },
  );
  const names: Readonly<Record<string, string>> = {
    "&": "&amp;",
    "<": "&lt;",
    ">": "&gt;",
    '"': "&quot;",
    "'": "&apos;",
    "\r": "&#13;",
  };
  return allowed.replace(/[&<>"'\r]/g, (character) => names[character] ?? character);
}
