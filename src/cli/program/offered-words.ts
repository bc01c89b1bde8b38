/** Answers the completion scripts of shells. */

import { bashWords } from "../terminal/bash-words.ts";
import { type CompletedCommand, complete } from "../terminal/completion.ts";
import { namesFrom } from "../work/integrations/completion-names.ts";
import { writeLine } from "../terminal/output.ts";
import { exitStatus } from "../../base/errors.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { registry } from "./registry.ts";

// oxlint-disable-next-line no-control-regex
const controlCharacter = /[\u0000-\u001f\u007f]/;

/** The requests that scripts of `blixard completion` send, by name. */
const requests: Readonly<Record<string, (args: readonly string[]) => Promise<readonly string[]>>> = {
  /** From zsh and fish: `WORD…`, without quotes. */
  "__complete-words": offered,

  /**
   * From Bash: the line up to the cursor, and its last part, which Bash replaces. This part begins after the last `:`,
   * `=` or open quote, so the text before it is removed from the candidates.
   */
  "__complete-line": async ([line = "", text = ""]) => {
    const kept = bashWords(line.slice(0, line.length - text.length)).at(-1) ?? "";
    return (await offered(bashWords(line).slice(1))).map((word) => word.slice(kept.length));
  },
};

/**
 * Prints the candidates for `argv`, one in each line. Returns null if `argv` is not a completion request. Errors are
 * ignored, because a shell cannot show them.
 */
export function offerWords([request = "", ...args]: readonly string[]): Promise<number> | null {
  const answer = Object.hasOwn(requests, request) ? requests[request] : undefined;
  return answer === undefined ? null : print(answer(args));
}

async function print(answer: Promise<readonly string[]>): Promise<number> {
  const words = (await answer.catch(fallBack([], "UserError"))).filter((word) => !controlCharacter.test(word));
  if (words.length > 0) await writeLine(words.join("\n"));
  return exitStatus.ok;
}

function offered(words: readonly string[]): Promise<readonly string[]> {
  const [usual, usualContext] = ["BLIXARD_ADDR", "BLIXARD_CONTEXT"].map((name) => process.env[name] || null) as [
    string | null,
    string | null,
  ];
  return complete(words, {
    ids: Object.keys(registry),
    load: definitionsOf,
    names: (kind, prefix, { address, context }) => {
      // As in a command, `--addr` alone means a daemon without a context, and a context prevails over BLIXARD_ADDR.
      const chosen = context ?? (address === null ? usualContext : null);
      return namesFrom({ context: chosen, address: address ?? (chosen === null ? usual : null) }, kind, prefix);
    },
  });
}

async function definitionsOf(id: string): Promise<CompletedCommand> {
  const { default: command } = await (registry[id]?.() ?? Promise.reject(new Error(`no command ${id}`)));
  const repeats = String(command.usage ?? "").includes("NAME...");
  return {
    args: command.args,
    flags: { ...command.baseFlags, ...command.flags },
    repeats,
  } as unknown as CompletedCommand;
}
