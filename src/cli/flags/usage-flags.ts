/** The flags of `vm top` and `worker top`. */

import { Flags } from "@oclif/core";
import { rangeNames } from "../../monitoring/usage/series.ts";

export const usageFlags = {
  range: Flags.option({ options: rangeNames, default: "hour" as const })({ description: "The period to show." }),
  once: Flags.boolean({ description: "Print the figures once, also at a terminal." }),
};

export const usageDescription =
  "Each line has the latest sample, the average and the highest step of the period, and a curve. M marks a move, and F a failover. At a terminal, the figures are refreshed every two seconds until Ctrl-C.";
