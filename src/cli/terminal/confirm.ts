/** Asks the user to confirm actions that cannot be undone. Without a terminal it does not wait for an answer. */

import { Flags } from "@oclif/core";
import { createInterface } from "node:readline/promises";
import { UserError } from "../../base/errors.ts";

/** Flag of commands that ask for confirmation. */
export const yesFlag = Flags.boolean({ char: "y", description: "Do not ask for confirmation." });

/** The flags of a command that asks for confirmation. */
export interface ConfirmFlags {
  readonly yes: boolean;
  readonly addr: string;
}

/** Asks only at a terminal. Scripts continue without a question. */
export async function confirmAtTerminal(flags: ConfirmFlags, word: string, question: string): Promise<void> {
  if (!flags.yes && process.stdin.isTTY) await confirmByTyping(word, inCluster(flags, question));
}

/** Adds the cluster to a question, because people often use several. */
export function inCluster({ addr }: Pick<ConfirmFlags, "addr">, question: string): string {
  return `Cluster of ${addr}: ${question}`;
}

/** Returns if the user types `word`. Throws for any other input, and without a terminal. */
export async function confirmByTyping(word: string, question: string): Promise<void> {
  if (process.stdin.isTTY !== true) {
    throw new UserError("INVALID_ARGUMENT", "this must be confirmed, and there is no terminal to ask at", {
      next: "Nothing was changed. Give --yes to continue.",
    });
  }
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  const ended = new Promise<string>((resolve) => lines.once("close", () => resolve("")));
  try {
    const typed = await Promise.race([lines.question(`${question} Type ${word} to continue: `), ended]);
    if (typed.trim() === word) return;
  } finally {
    lines.close();
  }
  throw new UserError("INVALID_ARGUMENT", `${word} was not typed`, { next: "Nothing was changed." });
}
