/** A command that prints a list, once or again and again. */

import { setTimeout as delay } from "node:timers/promises";
import type { Answer } from "../terminal/answer.ts";
import { refresh } from "../terminal/screen.ts";
import { type CommonFlags, DaemonCommand } from "./command.ts";
import { requireUserError } from "../../client/session/user-error.ts";

const watchEveryMs = 2_000;

export abstract class ListCommand extends DaemonCommand {
  /** Prints what `ask` returns. With `--watch`, asks again until the user ends the command. */
  protected async show(flags: CommonFlags & { readonly watch: boolean }, ask: () => Promise<Answer>): Promise<void> {
    let answer = await ask();
    if (!flags.watch) return this.print(flags, answer);
    for (;;) {
      await refresh(await this.named(flags, answer), flags.json);
      await delay(watchEveryMs);
      // A daemon that restarts or an election must not end the command.
      answer = await ask().catch((error: unknown) => failed(answer, error));
    }
  }
}

/** Returns the last answer with the reason why there is no newer one. */
function failed(last: Answer, error: unknown): Answer {
  const known = requireUserError(error);
  return { ...last, notes: [`this list is old: ${known.message}`] };
}
