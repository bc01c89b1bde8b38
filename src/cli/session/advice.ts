/** Words advice for the command line, because the state machine and the client know nothing of commands and flags. */

import type { Phrase } from "../../base/phrase.ts";
import { received, says } from "../../core/state-machine/texts/phrase-match.ts";
import type { WordingName } from "../../core/state-machine/texts/wording.ts";

const advice: readonly (readonly [WordingName, string])[] = [
  ["no-worker", "Run `blixard worker register` on each machine that should run VMs."],
  [
    "image-missing",
    "`blixard image list` shows the images of the cluster, and `blixard image import` adds one. `blixard image list --catalogue` shows those that can be downloaded by name, such as debian:13.",
  ],
];

export function adviceFor(message: string, phrase: Phrase | undefined): string | undefined {
  return advice.find(([name]) => says(received(message, phrase), name))?.[1];
}

export const failedMigrationAdvice = "Try again, or move it without --live: then it is stopped and started again.";
