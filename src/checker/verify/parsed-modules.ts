/**
 * Parsed modules of the specification that is part of the program. The build creates them, because parsing takes a
 * third of the time of a short verification.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { deserialize, serialize } from "node:v8";
import { fallBack, tryOr } from "../../base/os/expected-errors.ts";
import { parseModules } from "../tla/parse/parse.ts";
import type { Module } from "../tla/parse/syntax.ts";
import { loadGrammar } from "./grammar.ts";

type Kept = ReadonlyMap<string, readonly Module[]>;

/** The file that the build creates beside this module. */
const ownPath = fileURLToPath(new URL("./parsed-modules.bin", import.meta.url));

let own: Kept | undefined;

/** Returns the syntax of `text`, a module of a specification, or undefined if the build has not parsed it. */
export function parsedModules(text: string): readonly Module[] | undefined {
  own ??= readParsed(ownPath);
  return own.get(text);
}

/**
 * Reads what `keepParsedModules` has written, by module text. The result is empty if the file does not exist or was
 * written by a newer version of Node.js. The modules are then parsed again.
 */
export function readParsed(path: string): Kept {
  return tryOr(() => deserialize(readFileSync(path)) as Kept, fallBack(new Map(), "absent"));
}

/** Parses `modules`, which are texts by name, and stores the results for `parsedModules`. Used by the build. */
export async function keepParsedModules(modules: ReadonlyMap<string, string>, path = ownPath): Promise<void> {
  const parse = await loadGrammar();
  writeFileSync(path, serialize(new Map([...modules].map(([name, text]) => [text, parseModules(name, text, parse)]))));
}
