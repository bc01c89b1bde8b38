/** Flags for kinds of values that many settings have. */

import { Flags } from "@oclif/core";
import { parseDuration } from "../values/duration.ts";

export const durationFlag = Flags.custom<number>({ helpValue: "DURATION", parse: async (text) => parseDuration(text) });

/** Labels such as `zone=a`; the flag can be repeated. The daemon checks their form. */
export const labelFlag = Flags.custom<string>({
  helpValue: "KEY=VALUE",
  multiple: true,
  multipleNonGreedy: true,
  default: [] as never,
});
