import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { deserialize } from "node:v8";
import { expect, onTestFinished, test } from "vitest";
import { parseModules } from "../../../../src/checker/tla/parse/parse.ts";
import { loadGrammar } from "../../../../src/checker/verify/grammar.ts";
import { ownSpecDirectory, readModules } from "../../../../src/checker/verify/load-specification.ts";
import { keepParsedModules, readParsed } from "../../../../src/checker/verify/parsed-modules.ts";

test("stored modules equal freshly parsed ones, and an unreadable file counts as empty", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blixard-parsed-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "parsed.bin");
  const modules = readModules(ownSpecDirectory(), "BlixardTrace");
  await keepParsedModules(modules, path);
  const kept = readParsed(path);
  const parse = await loadGrammar();
  for (const [name, text] of modules)
    expect(deserialize(kept.get(text)!), name).toEqual(parseModules(name, text, parse));
  // The first byte announces a version, the second one is the version.
  writeFileSync(path, Buffer.from([0xff, 0x7f, 0x6f]));
  expect(readParsed(path).size).toBe(0);
  expect(readParsed(join(directory, "none")).size).toBe(0);
});
