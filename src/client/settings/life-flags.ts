/** Flags of VMs and services for restarts and health checks. */

import { Flags } from "@oclif/core";
import type { HealthProbe } from "../../core/state-machine/model/records.ts";
import type { VmCreateRequest } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { durationFlag } from "./value-flags.ts";
import { healthMessage, parseHealthProbe } from "./health-check.ts";
import { parseWholeNumber } from "../values/name.ts";

const policies = ["never", "on-failure", "always"] as const;

export const restartFlag = Flags.option({ options: policies });

export const lifeFlags = {
  "restart-limit": Flags.custom<number>({
    parse: async (text) => parseWholeNumber(text, "a number of starts", 0, 1_000_000),
  })({
    description: "Maximum number of automatic restarts; 0: no limit.",
    default: 0,
    helpValue: "N",
  }),
  "restart-backoff": durationFlag({
    description: "Delay before the first automatic restart. It doubles each time. [default: 1s]",
  }),
  health: Flags.custom<HealthProbe>({ parse: async (text) => parseHealthProbe(text) })({
    description:
      "Health check: process, console:TEXT, tcp:PORT, http:PORT/PATH or exec:COMMAND, with ports of the guest. --restart applies to an unhealthy workload.",
    helpValue: "process|console:TEXT|tcp:PORT|http:PORT/PATH|exec:COMMAND",
  }),
  "health-interval": durationFlag({ description: "Interval between health checks. [default: 10s]" }),
  "health-timeout": durationFlag({ description: "Time limit of each check. [default: 2s]" }),
  "health-threshold": Flags.custom<number>({
    parse: async (text) => parseWholeNumber(text, "a number of checks", 1, 1_000),
  })({
    description: "Number of consecutive failed checks before it counts as unhealthy. [default: 3]",
    helpValue: "N",
  }),
};

export interface LifeFlags {
  readonly restart: (typeof policies)[number];
  readonly "restart-limit": number;
  readonly "restart-backoff"?: number | undefined;
  readonly health?: HealthProbe | undefined;
  readonly "health-interval"?: number | undefined;
  readonly "health-timeout"?: number | undefined;
  readonly "health-threshold"?: number | undefined;
}

/** Returns the fields of a request to create. */
export function lifeOf(
  flags: LifeFlags,
): Pick<VmCreateRequest, "restart" | "restartLimit" | "restartBackoffMs"> & Pick<Init<VmCreateRequest>, "health"> {
  const { restart, "restart-limit": restartLimit, "restart-backoff": restartBackoffMs = 0 } = flags;
  const health = healthMessage(
    flags.health,
    flags["health-interval"],
    flags["health-timeout"],
    flags["health-threshold"],
  );
  return { restart: restart === "never" ? "" : restart, restartLimit, restartBackoffMs, health };
}
