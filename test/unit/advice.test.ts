/** No message tells its reader to delete data. The test reads every text in the source, whatever it is passed to. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { childrenOf, nameIn, parseModule, type SyntaxNode } from "../syntax-tree.ts";

const src = join(import.meta.dirname, "../../src");

/** The fields with the help of a command, a flag or a setting. The help of `vm delete` must say what it does. */
const helpFields = new Set(["summary", "description", "examples", "usage"]);
/** Clusters at level 1 store the texts of the first release, which therefore cannot change. */
const frozenTexts = "firstWordings";

/** Returns the text of a string, a template or a sum of these, with "…" for each computed part. */
function textOf(node: SyntaxNode): string | null {
  if (node.type === "Literal" || node.type === "JSXText")
    return typeof node["value"] === "string" ? node["value"] : null;
  if (node.type === "TemplateLiteral")
    return childrenOf(node, "quasis")
      .map(({ value }) => (value as { readonly cooked: string }).cooked)
      .join("…");
  if (node.type !== "BinaryExpression" || node["operator"] !== "+") return null;
  const parts = childrenOf(node).map(textOf);
  return parts.every((part) => part === null) ? null : parts.map((part) => part ?? "…").join("");
}

function isExempt(node: SyntaxNode): boolean {
  if (node.type === "VariableDeclarator") return nameIn(node, "id") === frozenTexts;
  if (node.type !== "Property" && node.type !== "PropertyDefinition") return false;
  // An error that is thrown inside such a field is still a message.
  return helpFields.has(nameIn(node, "key")) && childrenOf(node, "value").every(({ type }) => !/Function/.test(type));
}

/** Returns all texts of a module. A text that is a part of a longer one is not repeated. */
function textsIn(path: string, source: string): readonly string[] {
  const texts: string[] = [];
  const visit = (node: SyntaxNode, enclosing: string): void => {
    if (isExempt(node)) return;
    const text = textOf(node);
    if (text !== null && !enclosing.includes(text)) texts.push(text);
    for (const child of childrenOf(node)) visit(child, text ?? enclosing);
  };
  visit(parseModule(path, source), "");
  return texts;
}

/** The places where an imperative can begin. */
const clauseStart = String.raw`(?:^|[.;:,] |\b(?:or|and|then|first|just|please|can|must|should) )`;
const data = String.raw`(?:VMs?|disks?|volumes?|snapshots?|backups?|cop(?:y|ies)|database|(?:data )?director(?:y|ies))`;

const deletions = [
  /\b(?:vm|volume|snapshot) (?:delete|forget)\b|\bservice remove\b/,
  // In "a delete of a key" it is a noun, and `DELETE FROM` is SQL.
  new RegExp(String.raw`${clauseStart}(?:delete|erase|wipe|destroy) (?!of |from )\S`, "i"),
  new RegExp(
    String.raw`${clauseStart}(?:remove|clear|discard) (?:the|its|this|that|these|all) (?:\w+ )?${data}\b`,
    "i",
  ),
  /\b(?:remove|wipe|clear) (?:the|its|this) (?:data )?director/i,
  /`rm /,
];

function adviceToDelete(texts: readonly string[]): readonly string[] {
  return texts.filter((text) => deletions.some((pattern) => pattern.test(text)));
}

/** Texts that look like such advice, with the reason why they are none. */
const noAdvice: Readonly<Record<string, string>> = {
  "stop and delete the VM": "The title of a step in which `blixard demo` deletes its own VM.",
  "delete …": "What a user types on the web page to confirm the deletion of several VMs.",
};

test("no message advises to delete a VM, a disk, a snapshot, a backup or a data directory", () => {
  const files = readdirSync(src, { recursive: true, encoding: "utf8" })
    .filter((path) => /\.tsx?$/.test(path))
    .map((path) => ({ path, texts: textsIn(path, readFileSync(join(src, path), "utf8")) }));
  expect(files.flatMap(({ texts }) => texts.filter((text) => text.includes(" "))).length).toBeGreaterThan(5_000);
  const found = files.flatMap(({ path, texts }) =>
    adviceToDelete(texts)
      .filter((text) => !Object.hasOwn(noAdvice, text))
      .map((text) => `${path}: ${text}`),
  );
  expect(found).toEqual([]);
});

test.each([
  'throw new UserError("DRIVER_FAILED", `its disk ${path} is missing. Put the file back, or delete the VM`);',
  'fail({ next: "Delete it, and try again." });',
  'const advice = "Stop it, " + "or " + "delete " + name;',
  'const advice = isFull ? `Run \\`blixard snapshot delete ${name}\\`.` : "";',
  'const text = `it is full${isOld ? "; remove the old backups" : ""}`;',
  "const hint = <p>It is damaged. Wipe the disk.</p>;",
  'const command = { description() { throw new Error("Remove the data directory."); } };',
])("such advice is found in %s", (source) => {
  expect(adviceToDelete(textsIn("sample.tsx", source))).toHaveLength(1);
});

test.each([
  "// Put the file back, or delete the VM.",
  'class Delete { static summary = "Delete VMs and their disks."; }',
  'const operation = { kind: "delete" };',
  'fail("the VM was deleted; remove it from `secrets`");',
])("none is found in %s", (source) => {
  expect(adviceToDelete(textsIn("sample.ts", source))).toEqual([]);
});
