/**
 * No message tells its reader to delete data, or names a command or a flag that does not exist. The tests read every
 * text in the source, whatever it is passed to.
 */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { registry } from "../../src/cli/program/registry.ts";
import { bareFlags, flagsOf, quotedCommands, unknownAdvice, unknownInQuotes } from "../advice-check.ts";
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
  "vm delete": "The name of a command, suggested to a user who has typed `destroy`.",
  "snapshot delete": "The name of a command, suggested to a user who has typed `delsnapshot`.",
  "stop and delete the VM": "The title of a step in which `blixard demo` deletes its own VM.",
  "delete …": "What a user types on the web page to confirm the deletion of several VMs.",
  "delete # of @": 'The end of the sentence "A request to …" in the timeline.',
  ...Object.fromEntries(
    [
      'element … …_guest { "…" }',
      "chain … …_…",
      "set … …_…",
      "chain … pass",
      "table …",
      'element … … { "…" }',
      "chain … …",
    ].map((object) => [`delete ${object}`, "A command for nft, which removes firewall rules."]),
  ),
};

const files = readdirSync(src, { recursive: true, encoding: "utf8" })
  .filter((path) => /\.tsx?$/.test(path))
  .map((path) => ({ path, texts: textsIn(path, readFileSync(join(src, path), "utf8")) }));

test("no message advises to delete a VM, a disk, a snapshot, a backup or a data directory", () => {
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

/** A text of several lines without a quoted command is a script or a style sheet. */
const sentences = files.flatMap(({ path, texts }) =>
  texts
    .filter((text) => text.includes(" ") && (!text.trim().includes("\n") || text.includes("`blixard ")))
    .map((text) => ({ path, text })),
);

test("every command that a message quotes exists, with its flags", async () => {
  expect(sentences.flatMap(({ text }) => quotedCommands(text)).length).toBeGreaterThan(400);
  const found: string[] = [];
  for (const { path, text } of sentences) found.push(...(await unknownInQuotes(text)).map((it) => `${path}: ${it}`));
  expect(found).toEqual([]);
});

/** The command lines of other programs, and variables of CSS. */
const ofOthers = /\b(?:apt-get|apt-cache|fallocate|setpriv|useradd)\b[^;]*|var\(--[\w-]+/g;

/** The text says that the flag is one of another command. */
const ofOtherCommands = ["backup:remove --key-file", "node:end-vms --stop-timeout"];

test("every other flag in a message exists: in its own command, or else in some command", async () => {
  const all = new Set((await Promise.all(Object.keys(registry).map(flagsOf))).flat());
  const found: string[] = [];
  for (const { path, text } of sentences) {
    const id = path.replace(/^cli\/commands\/(.*)\.ts$/, "$1").replace("/", ":");
    const known = id in registry && quotedCommands(text).length === 0 ? new Set(await flagsOf(id)) : all;
    const isKnown = (flag: string): boolean => known.has(flag) || ofOtherCommands.includes(`${id} ${flag}`);
    const unknown = bareFlags(text.replaceAll(ofOthers, "")).filter((flag) => !isKnown(flag));
    found.push(...unknown.map((flag) => `${path}: ${flag}: ${text.slice(0, 140)}`));
  }
  expect(found).toEqual([]);
});

test.each([
  ["vm:restore", "leave out --preempt", ["--preempt"]],
  ["vm:import", "name it with --project, or --no-publish", []],
  ["vm:list", "See `blixard vm lsit`, or `vm stop web --now`.", ["vm lsit", "vm:stop --now"]],
  ["vm:list", "Run `blixard … stop`, or `blixard vm exec web -- ls --all`.", []],
])("%s: the check of the advice %j finds %j", async (id, text, unknown) => {
  expect(await unknownAdvice(id, text)).toEqual(unknown);
});
