/** No error tells its reader to delete data. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

const src = join(import.meta.dirname, "../../src");

/** Returns the advice in a source text: the values of `next`, and what follows a semicolon in a refusal. */
function adviceIn(path: string, text: string): readonly string[] {
  const literal = String.raw`(?:"(?:[^"\\\n]|\\.)*"|\`(?:[^\`\\]|\\.)*\`)`;
  const pattern = path.startsWith("machine/texts/")
    ? /; [^\n]*`,$/gm
    : new RegExp(String.raw`\bnext(?::| =)\s*${literal}(?:\s*\+\s*${literal})*`, "g");
  return [...text.matchAll(pattern)].map(([advice]) => advice);
}

const deletions = [
  /\b(vm|volume|snapshot) (delete|forget)\b|\bservice remove\b/,
  /(?:["`]|[.;,] |\bor )delete\b/i,
  /\b(remove|wipe|clear) (the|its|this) (data )?director/i,
];

test("no advice is to delete a VM, a disk, a snapshot, a backup or a data directory", () => {
  const advice = readdirSync(src, { recursive: true, encoding: "utf8" })
    // Clusters at level 1 store the texts of the first release, which therefore cannot change.
    .filter((path) => path.endsWith(".ts") && path !== "machine/texts/wording.ts")
    .flatMap((path) => adviceIn(path, readFileSync(join(src, path), "utf8")).map((text) => `${path}: ${text}`));
  expect(advice.length).toBeGreaterThan(300);
  expect(advice.filter((text) => deletions.some((pattern) => pattern.test(text)))).toEqual([]);
});
