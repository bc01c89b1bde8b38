/** The argument of the commands about notifications. */

import { Args } from "@oclif/core";
import { parseName } from "../../client/values/name.ts";

export const targetArgument = Args.custom<string>({ parse: async (text) => parseName(text, "target") })({
  required: true,
  description: "Name of the notification target.",
});
