/** Completion at the cursor: commands and flags of the program, and names from the daemon. */

import { readFileSync } from "node:fs";
import { kindCompleted, type NameKind } from "../../client/settings/completes.ts";

/** An argument or a flag, as oclif has it. */
export interface Definition {
  readonly type?: string;
  readonly char?: string;
  readonly options?: readonly string[];
  readonly allowNo?: boolean;
  readonly hidden?: boolean;
}

export interface CompletedCommand {
  readonly args: Readonly<Record<string, Definition>>;
  readonly flags: Readonly<Record<string, Definition>>;
  /** The last argument may be given several times. */
  readonly repeats?: boolean;
}

/** The values of `--addr` and `--context` before the cursor; null: not given. */
export interface GivenDaemon {
  readonly address: string | null;
  readonly context: string | null;
}

export interface CompletionParts {
  /** `vm:list`. */
  readonly ids: readonly string[];
  readonly load: (id: string) => Promise<CompletedCommand>;
  /** Names that begin with `prefix`, from the daemon of the command line; empty without an answer. */
  readonly names: (kind: NameKind, prefix: string, given: GivenDaemon) => Promise<readonly string[]>;
}

/** Sorted candidates that begin with the last of `words`, which may be empty. */
export async function complete(words: readonly string[], parts: CompletionParts): Promise<readonly string[]> {
  const partial = words.at(-1) ?? "";
  const found = await candidates(words.slice(0, -1), partial, parts);
  return [...new Set(found)].filter((word) => word.startsWith(partial)).sort();
}

async function candidates(
  before: readonly string[],
  partial: string,
  parts: CompletionParts,
): Promise<readonly string[]> {
  const [first, second] = before;
  const ids = parts.ids.map((id) => id.split(":"));
  if (first === undefined) return ids.flatMap(([word]) => word ?? []);
  const isTopic = ids.some(([topic, verb]) => topic === first && verb !== undefined);
  if (isTopic && second === undefined)
    return ids.flatMap(([topic, verb]) => (topic === first && verb !== undefined ? [verb] : []));
  const id = isTopic ? `${first}:${second}` : first;
  if (!parts.ids.includes(id)) return [];
  return ofCommand(await parts.load(id), before.slice(isTopic ? 2 : 1), partial, parts);
}

async function ofCommand(
  { args, flags, repeats = false }: CompletedCommand,
  given: readonly string[],
  partial: string,
  parts: CompletionParts,
): Promise<readonly string[]> {
  let position = 0;
  let open: Definition | null = null;
  for (const word of given) {
    if (word === "--") return []; // what follows is the guest's
    if (open !== null) open = null;
    else if (word.startsWith("-")) open = opened(word, flags);
    else position += 1;
  }
  const daemon = { address: valueOf("--addr", given), context: valueOf("--context", given) };
  if (open !== null) return valuesOf(open, partial, parts, daemon);
  const [, flag, value = ""] = /^(--[^=]+)=(.*)$/s.exec(partial) ?? [];
  if (flag !== undefined) {
    const definition = opened(flag, flags);
    return definition === null
      ? []
      : (await valuesOf(definition, value, parts, daemon)).map((found) => `${flag}=${found}`);
  }
  if (partial.startsWith("-")) return flagWords(flags);
  const argument = Object.values(args)[position] ?? (repeats ? Object.values(args).at(-1) : undefined);
  const values = argument === undefined ? [] : await valuesOf(argument, partial, parts, daemon);
  // The command would read a name with a leading `-` as a flag. A name that was given already is not offered again.
  return values.filter((value) => !value.startsWith("-") && !(repeats && given.includes(value)));
}

/** Returns the last value of a flag: `--addr VALUE` or `--addr=VALUE`. */
function valueOf(flag: string, given: readonly string[]): string | null {
  const values = given.flatMap((word, at) =>
    given[at - 1] === flag ? [word] : word.startsWith(`${flag}=`) ? [word.slice(flag.length + 1)] : [],
  );
  return values.at(-1) ?? null;
}

/** Returns the flag that `word` names if its value is the next word, otherwise null. */
function opened(word: string, flags: CompletedCommand["flags"]): Definition | null {
  const found = Object.entries(flags).find(([name, { char }]) => word === `--${name}` || word === `-${char}`);
  return found !== undefined && found[1].type === "option" ? found[1] : null;
}

function flagWords(flags: CompletedCommand["flags"]): readonly string[] {
  return Object.entries(flags).flatMap(([name, { hidden, allowNo }]) =>
    hidden === true ? [] : [`--${name}`, ...(allowNo === true ? [`--no-${name}`] : [])],
  );
}

async function valuesOf(
  definition: Definition,
  partial: string,
  { names }: CompletionParts,
  daemon: GivenDaemon,
): Promise<readonly string[]> {
  const kind = kindCompleted(definition);
  return kind === undefined ? (definition.options ?? []) : names(kind, partial, daemon);
}

/** Scripts for shells, each a file beside this module. */
export const completionScripts = {
  get bash(): string {
    return script("bash");
  },
  get zsh(): string {
    return script("zsh");
  },
  get fish(): string {
    return script("fish");
  },
};

function script(shell: string): string {
  return readFileSync(new URL(`completion.${shell}`, import.meta.url), "utf8").trimEnd();
}
