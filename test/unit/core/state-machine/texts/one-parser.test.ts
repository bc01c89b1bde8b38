/** Only `former-texts.ts` searches texts for words that blixard itself has written. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

const src = join(import.meta.dirname, "../../../../../src");
const parser = "core/state-machine/texts/former-texts.ts";
const sources = readdirSync(src, { recursive: true, encoding: "utf8" })
  .filter((path) => /(?<!\.generated)\.tsx?$/.test(path))
  .map((path) => ({ path, code: readFileSync(join(src, path), "utf8").replace(/^\s*(?:\/\/|\/?\*).*$/gm, "") }));

const search = "(?:includes|startsWith|endsWith|indexOf|split|replace|replaceAll|match|RegExp)";
const subject = "(?:message|next|advice|reason|failure|detail|note|problem)";
/** Regular expressions, and the strings that code searches for. */
const needles = new RegExp(
  String.raw`/(?<=(?:[(,=:[!?&|>]|^|return)\s{0,20}/)(?![/*> ])(?:[^/\\\n]|\\.)+/(?=[a-z]*[.,;)\]])|\b${search}\(\s*(?:"[^"\n]*"|\x60[^\x60\n]*\x60)`,
  "gm",
);
/** A search in a message for a constant, for at most one word that is no system error, or for its last digits. */
const wordless = new RegExp(
  String.raw`\b${subject}\??\.(?:includes|startsWith|endsWith)\((?:\w+\)|"(?!E[A-Z]+"|[^"]*[a-z] [a-z]))|\$/\.exec\([\w.]*${subject}\)`,
  "g",
);

const wordPairs = (text: string): string[] =>
  [...text.matchAll(/\b(?=([a-z]{2,} [a-z]{2,})\b)/gi)].map(([, pair]) => pair!);
/** Each run of two words that the sources write into a text. */
const written = new Set(sources.flatMap(({ code }) => wordPairs(code.replace(needles, ""))));

function searchesIn(code: string): readonly string[] {
  const isOwn = (needle: string) => wordPairs(needle.replaceAll(/\\\w/g, "|")).some((pair) => written.has(pair));
  return [...(code.match(needles) ?? []).filter(isOwn), ...(code.match(wordless) ?? [])];
}

/** By reason, the files that may search, and how often. */
const exceptions: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  "the words are those of a library or a standard": {
    "client/backup/files/left-out.ts": 1,
    "base/pem-certificates.ts": 1,
    "client/settings/cloud-config.ts": 2,
    "client/settings/settings-file.ts": 2,
    "client/settings/usage-error.ts": 1,
    "client/importers/file-tool.ts": 1,
    "base/os/lost-files.ts": 1,
  },
  "grpc-js passes on only the text of a failed handshake, which has a constant of this process": {
    "client/logins/clock-difference.ts": 1,
    "client/logins/login.ts": 1,
    "daemon/membership/seed.ts": 1,
  },
};

test("no other module parses the texts of blixard", () => {
  const allowed: Record<string, number> = Object.assign({}, ...Object.values(exceptions));
  const wrong = sources
    // The drivers parse the output of other programs, and get no texts of daemons.
    .filter(({ path }) => !path.startsWith("drivers/"))
    .map(({ path, code }) => ({ path, found: searchesIn(code) }))
    .filter(({ path, found }) => path !== parser && found.length > (allowed[path] ?? 0));
  expect(
    wrong.map(({ path, found }) => `${path}: ${found.join("  ")}`),
    "use `matchPhrase`",
  ).toEqual([]);
});

test.each([
  'refusal.message.startsWith("no worker has")',
  "const advice = [[/lacks the driver/, next]];",
  "const found = /^former name (.+)$/s.exec(text);",
  "new RegExp(`(?<=preempted by )${name}`)",
  'view.advice.includes("--accept-data-loss")',
  String.raw`Number(/\d+$/.exec(message)?.[0])`,
  "error.message.includes(someSentence)",
  'reason.startsWith("waits")',
  'problem.includes("; ")',
])("the search for parsers finds %s", (code) => {
  expect(searchesIn(code)).toHaveLength(1);
});
