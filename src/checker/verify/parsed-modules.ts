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

/** By the text of a file: its modules, serialized. A check needs only some of them. */
type Kept = ReadonlyMap<string, Uint8Array>;

/** The file that the build creates beside this module. */
const ownPath = fileURLToPath(new URL("./parsed-modules.bin", import.meta.url));

let own: Kept | undefined;
const inUse = new Map<string, readonly Module[]>();

/** Returns whether the build has parsed `text`, a module of a specification. */
export function isParsed(text: string): boolean {
  own ??= readParsed(ownPath);
  return own.has(text);
}

/** Returns the syntax of `text`, or undefined if the build has not parsed it. */
export function parsedModules(text: string): readonly Module[] | undefined {
  const stored = isParsed(text) && !inUse.has(text) ? own?.get(text) : undefined;
  if (stored !== undefined) inUse.set(text, deserialize(stored) as readonly Module[]);
  return inUse.get(text);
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
  const kept: Kept = new Map([...modules].map(([name, text]) => [text, serialize(parseModules(name, text, parse))]));
  writeFileSync(path, serialize(kept));
}
