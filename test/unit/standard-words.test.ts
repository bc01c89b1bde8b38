/** Texts for users have the terms of the glossary. */

import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { UserError } from "../../src/base/errors.ts";
import { failureOf } from "../../src/cli/session/failure.ts";
import { eventWords, standardDetails, waitingWords } from "../../src/client/vms/vm-words.ts";
import { inStandardWords } from "../../src/machine/texts/phrase-match.ts";
import { standardWordings } from "../../src/machine/texts/standard-wording.ts";
import { phrase, standardText, textOf, worded } from "../../src/machine/texts/wording.ts";
import { readComments } from "../../src/web/api/proto-comments.ts";
import { refusalText } from "../../src/web/views/refusal-text.ts";
import { childrenOf, nameIn, parseModule, type SyntaxNode } from "../syntax-tree.ts";

const src = new URL("../../src/", import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, src), "utf8");

const dialectWords = [
  "laws?",
  "second cop(?:y|ies)",
  "(?:is|are|was|were|be|not) bound|bound (?:to|VMs?)|(?:its|their) bond",
  "with (?:its|their) memory",
  "room|has free only",
  "permanent check",
  "assert(?:s|ed|ions?)",
  "web (?:page|interface)",
  "(?:is|are|was|were) to",
  "wish(?:es)?",
  "needs? you",
];
/** A word beside a hyphen, a dot, a slash or a backtick is part of a name. */
const dialect = new RegExp(`(?<![\\w./#-])(?:${dialectWords.join("|").replaceAll(" ", "\\s+")})(?![\\w\`-])`, "i");

/** By reason, the files with texts that cannot change, and a part of each text. */
const frozen: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  "rows store it, so it is part of the digest": {
    "machine/decisions/failover/rescue.ts": ["moved to its second copy"],
    "machine/model/disks/vm-disks.ts": ["no room for its NVRAM"],
    "machine/texts/wording.ts": ["it was to move with its memory"],
  },
  "a worker reports it as a reason, which the log and events store": {
    "machine/texts/stamp-wording.ts": ["second copy becomes", "it is a second copy", "older than the second copy"],
    "node/worker/disks/disk-checks.ts": ["second copy becomes"],
    "node/worker/replicas/copy-links.ts": ["the worker of its second copy"],
    "node/worker/replicas/link-upkeep.ts": ["the version of the second copy"],
    "node/worker/transfers/memory-transfers.ts": ["cannot be moved with its memory"],
    "sim/node/memory-transfers.ts": ["cannot be flushed"],
    "vm/qemu/replicas/qemu-link.ts": ["the link to its second copy", "the job that fills"],
    "worker/vms/live-migration.ts": ["fell behind meanwhile"],
  },
  "it finds the texts of former releases and of the history": {
    "machine/texts/event-wording.ts": ["to make room for another workload"],
    "machine/texts/former-texts.ts": ["room when"],
  },
  "CI servers identify a JUnit suite by its name": { "verify/report/report-junit.ts": ["required laws"] },
};

/** Only developers read assertions, and a wording with a standard one stays on the wire. */
function isHidden(path: string, node: SyntaxNode): boolean {
  if (node.type === "CallExpression") return ["assert", "present"].includes(nameIn(node, "callee"));
  if (node.type !== "Property" || !/^machine\/texts\/(?!standard-)/.test(path)) return false;
  return Object.hasOwn(standardWordings, String(childrenOf(node, "key")[0]?.["value"]));
}

function ownText(node: SyntaxNode): string {
  if (node.type === "TemplateLiteral")
    return childrenOf(node, "quasis")
      .map((part) => (part["value"] as { raw: string }).raw)
      .join("…");
  if (node.type === "CallExpression" && nameIn(node, "callee") === "counted")
    return `… ${String(childrenOf(node, "arguments")[1]?.["value"])}`;
  return typeof node["value"] === "string" ? node["value"] : "";
}

function dialectIn(path: string, code: string): readonly string[] {
  // Parsing all sources would take too long.
  if (!dialect.test(code.replaceAll(/^\s*(?:\/\/|\/?\*).*$|`/gm, " "))) return [];
  const textsIn = (node: SyntaxNode): string[] =>
    isHidden(path, node) ? [] : [ownText(node), ...childrenOf(node).flatMap(textsIn)];
  // A single word in lower case is a key or an id.
  return textsIn(parseModule(path, code)).filter((text) => !/^[a-z]*$/.test(text) && dialect.test(text));
}

test("only the frozen texts of the program have a dialect word", () => {
  const allowed: Record<string, readonly string[]> = Object.assign({}, ...Object.values(frozen));
  const found = readdirSync(src, { recursive: true, encoding: "utf8" })
    .filter((path) => /(?<!\.generated)\.tsx?$/.test(path))
    .flatMap((path) =>
      dialectIn(path, read(path)).map(
        (text) => `${path}: ${allowed[path]?.find((part) => text.includes(part)) ?? text}`,
      ),
    );
  const expected = Object.entries(allowed).flatMap(([path, parts]) => parts.map((part) => `${path}: ${part}`));
  expect([...new Set(found)].sort()).toEqual(expected.sort());
});

test("the descriptions of the HTTP API have no dialect word", () => {
  expect([...readComments(read("transport/blixard.proto")).values()].filter((text) => dialect.test(text))).toEqual([]);
});

test.each(['f("is to stop")', "`${pool} has no room`", "<p>a second\n  copy</p>", 'counted(2, "law")', 'f("Laws")'])(
  "the search finds %s",
  (code) => expect(dialectIn("sample.tsx", code)).toHaveLength(1),
);

const lack = phrase("lacks-room", phrase("free-memory", 1, 2));
const refusal = phrase("no-room", "room", 0, phrase("worker-unfit", "n1", "id", lack));
const sent = "no worker has room for VM room: n1 (id) has free only 1 of 2 MiB memory";
const shown = "no worker has capacity for VM room: n1 (id) has capacity for only 1 of 2 MiB memory";

test("a refusal keeps its text on the wire, in JSON and at level 1, and users read the standard words", () => {
  expect([textOf(refusal), standardText(refusal, 1), standardText(refusal, 2)]).toEqual([sent, sent, shown]);
  const { text, json } = failureOf(new UserError("NO_CAPACITY", `line 3: ${sent}`, {}, refusal), "blixard apply");
  expect(text).toContain(`error: line 3: ${shown}\n`);
  expect(json?.error.message).toBe(`line 3: ${sent}`);
  expect(refusalText(sent, refusal)).toBe(shown);
});

test("the text of a user stays as it is", () => {
  expect(inStandardWords(sent, undefined)).toBe(sent);
  const said = phrase("clauses", sent, refusal, "$&");
  expect(inStandardWords(textOf(said), said)).toBe(`${sent}; ${shown}; $&`);
  const text = textOf(phrase("copy-placed", "n2"));
  expect(standardDetails({ kind: "cluster", text, phrase: "" })).toBe(text);
});

test("the reason inside an event gets the standard words", () => {
  const said = phrase("vm-end", "host-stop", 0, null, phrase("disk-not-moved", "n2", "timeout"));
  expect(eventWords(textOf(said), said)).toBe("the migration to worker n2 failed: timeout");
});

test.each([
  ["worker n2 gets the second copy of its disk", "worker n2 gets the replica of its disk"],
  ["to make room for another workload", "to free capacity for another workload"],
  [
    "its disk stays full, so it restarts from its second copy on worker n2",
    "its disk stays full, so it restarts from its replica on worker n2",
  ],
])("an event of the history gets the standard words without its phrase: %s", (text, words) => {
  expect(standardDetails({ kind: "vm", text, phrase: "" })).toBe(words);
});

test("a VM that waits for a preemption keeps on the wire the words by which 0.4.0 hides names", () => {
  const details = worded("waiting", phrase("waits-for-preemption", "low", "batch"), 8);
  expect(details.waiting).toBe("waits until low, batch made way");
  expect(waitingWords(details)).toBe("waits for the preemption of low, batch");
});
