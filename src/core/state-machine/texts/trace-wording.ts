/** Texts about traces, from level 4 on; see `wording.ts`. */

import type { Wording } from "./phrase.ts";

export const traceWordings = {
  "traces-filling": (percent: number) => `the traces use ${percent}% of their budget`,
  "traces-removed": (_percent: number) => "the oldest lines were removed before they were checked",
  "no-violation": () => "no check has found a violation that is not acknowledged yet; see `blixard cluster verify`",
} as const satisfies Readonly<Record<string, Wording>>;
