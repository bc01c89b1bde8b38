/** What `trace check-export` warns of or refuses, although all hashes and the signature are right. */

import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterAll, expect, test } from "vitest";
import type { ExportContent } from "../../../src/audit/export-writer.ts";
import { ChainWriter, repeatedKeyIn } from "../../../src/trace/exports/record-chain.ts";
import { blixard } from "../cli/captured.ts";
import {
  recordsIn,
  SampleAuthority,
  sampleEvent,
  sampleHead,
  sampleLines,
  sampleText,
  signed,
  signingNode,
} from "./sample-export.ts";

const authority = new SampleAuthority();
const directory = mkdtempSync(join(tmpdir(), "blixard-warnings-"));
afterAll(() => rmSync(directory, { recursive: true }));
const lines = sampleLines.slice(0, 3);

function check(text: string, ...flags: readonly string[]) {
  const file = join(directory, "export.jsonl");
  writeFileSync(file, text);
  return blixard("trace", "check-export", file, "--no-replay", ...flags);
}

const sign = (text: string): string => signed(text, authority.issue());
const others = sampleHead.members.filter(({ node }) => node !== signingNode);
const removalOf = (node: string) => ({ ...sampleEvent, kind: "member", what: "removed", node });

test.each<[string, Partial<ExportContent>, boolean]>([
  [
    "the head calls it former",
    { head: { ...sampleHead, members: [{ node: signingNode, name: "n1", role: "former" }] } },
    true,
  ],
  ["the head lacks it", { head: { ...sampleHead, members: others } }, true],
  ["an event has removed it", { events: [removalOf(signingNode)] }, true],
  ["an event has removed another node", { events: [removalOf(others[0]!.node)] }, false],
])("the signer is a former member if %s", async (_title, changes, isFormer) => {
  const text = sign(sampleText({ acknowledgements: [], lines, ...changes }));
  const { exit, stdout } = await check(text, "--signer", authority.fingerprint);
  expect(exit).toBe(0);
  expect(/^Warning: The signer, node \S+, is a former member/m.test(stdout)).toBe(isFormer);
  const { warnings = [] } = JSON.parse((await check(text, "--json")).stdout);
  expect(warnings).toHaveLength(isFormer ? 1 : 0);
});

/** Changes the text of the first record of a kind, and corrects all hashes. */
function withEdited(text: string, wanted: string, edit: (body: string) => string): string {
  let { hash } = new ChainWriter();
  const records = recordsIn(text);
  const first = records.findIndex(({ kind }) => kind === wanted);
  const lineOf = ({ kind, body }: (typeof records)[number], at: number): string => {
    const written = at === first ? edit(JSON.stringify(body)) : JSON.stringify(body);
    const prevHash = hash;
    hash = createHash("sha256").update(`${prevHash}${kind}${written}`).digest("hex");
    return `{"prevHash":"${prevHash}","hash":"${hash}","kind":"${kind}","body":${written}}\n`;
  };
  return records.map(lineOf).join("");
}

test.each([
  ["event", "{", '{"by":"eve",', "by"],
  ["event", "{", '{"\\u0062y" : "eve",', "by"],
  ["head", '"created":{', '"created":{"by":"eve",', "by"],
  ["line", "{", '{"seq":7,', "seq"],
  ["gap", "{", '{"reason":"none",', "reason"],
  ["end", "{", '{"gaps":0,', "gaps"],
])("a signed %s in which %s becomes %s is refused", async (kind, before, after, key) => {
  const { exit, stderr } = await check(
    sign(withEdited(sampleText({ acknowledgements: [], lines }), kind, (body) => body.replace(before, after))),
  );
  expect(exit).toBe(8);
  expect(stderr).toContain(`it has the key "${key}" twice`);
});

test("a repeated key in the signature is refused, and spaces are not", async () => {
  const text = sign(
    withEdited(sampleText({ acknowledgements: [], lines }), "event", (body) => body.replaceAll('":', '" : ')),
  );
  expect((await check(text)).exit).toBe(0);
  const twice = text.replace('"signature","body":{', '"signature","body":{"authority":"AA==",');
  expect((await check(twice)).stderr).toContain('the key "authority" twice');
});

test("no text of `JSON.stringify` has a repeated key, and any key that is added again is found", async () => {
  const key = fc.string({ unit: fc.constantFrom(...'a"\\:{}[],é') });
  await fc.assert(
    fc.property(key, fc.jsonValue(), key, (name, value, text) => {
      const member = `${JSON.stringify(name)}:${JSON.stringify([value, text, { [name]: value }])}`;
      expect(repeatedKeyIn(`[{${member}},{${member}}]`)).toBeUndefined();
      expect(repeatedKeyIn(`[{${member},${member}}]`)).toBe(name);
    }),
  );
});
