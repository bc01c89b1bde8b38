/** Effects that write records. They are carried out in the order in which they were decided. */

import type { TracedClusterStep } from "../../trace/event.ts";

export type RecordEffect =
  /** A line of the trace. It must be durable against a crash of the process before the next effect is carried out. */
  | { readonly kind: "trace"; readonly step: TracedClusterStep }
  /** A line of the daemon's log. The simulator ignores it. */
  | LogEffect;

export interface LogEffect {
  readonly kind: "log";
  readonly level: "debug" | "info" | "warn" | "error";
  readonly message: string;
  readonly fields: Readonly<Record<string, string | number | null>>;
}

export function log(level: LogEffect["level"], message: string, fields: LogEffect["fields"]): LogEffect {
  return { kind: "log", level, message, fields };
}
