/** Health checks as users write them: `process`, `console:TEXT`, `tcp:PORT`, `http:PORT/PATH`, `exec:COMMAND`. */

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { portIn } from "../../base/ip-address.ts";
import { parseJson } from "../../base/json.ts";
import type { HealthCheck, HealthProbe } from "../../core/state-machine/model/records.ts";
import type { HealthCheck as HealthCheckMessage } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { formatDuration } from "../values/duration.ts";

/**
 * Parses a health check. An `exec` command is split at blanks, because no shell reads it; a JSON list keeps its words
 * unchanged. Throws `UserError INVALID_ARGUMENT`.
 */
export function parseHealthProbe(text: string): HealthProbe {
  const at = text.indexOf(":");
  const kind = at < 0 ? text : text.slice(0, at);
  const rest = at < 0 ? "" : text.slice(at + 1);
  const [, port = "", path = ""] = /^(\d{1,5})(\/.*)?$/s.exec(rest) ?? [];
  const isPort = portIn(port) !== null;
  if (kind === "process" && at < 0) return { kind };
  if (kind === "console" && rest !== "") return { kind, text: rest };
  if (kind === "tcp" && isPort && path === "") return { kind, port: Number(port) };
  if (kind === "http" && isPort) return { kind, port: Number(port), path: path === "" ? "/" : path };
  const argv = kind === "exec" ? wordsOf(rest) : [];
  if (kind === "exec" && argv.length > 0) return { kind, argv };
  throw new UserError("INVALID_ARGUMENT", `${JSON.stringify(text.slice(0, 80))} is not a health check`, {
    next: 'Write process, console:TEXT, tcp:PORT, http:PORT/PATH, exec:COMMAND or exec:["WORD","WORD"].',
  });
}

function wordsOf(command: string): readonly string[] {
  if (!command.startsWith("[")) return command.split(/\s+/).filter((word) => word !== "");
  const words = parseJson(command);
  return Array.isArray(words) && words.every((word) => typeof word === "string") ? words : [];
}

/**
 * Returns the health check as a message, in which the daemon fills in defaults. Throws `UserError INVALID_ARGUMENT` for
 * details without a check.
 */
export function healthMessage(
  probe: HealthProbe | undefined,
  intervalMs = 0,
  timeoutMs = 0,
  threshold = 0,
): Init<HealthCheckMessage> | null {
  if (probe !== undefined) return { ...probe, intervalMs, timeoutMs, threshold };
  if (intervalMs + timeoutMs + threshold === 0) return null;
  throw new UserError(
    "INVALID_ARGUMENT",
    withFlags`${flag("health-interval")}, ${flag("health-timeout")} and ${flag("health-threshold")} need ${flag("health")}`,
    {
      next: withFlags`Add ${flag("health")}.`,
    },
  );
}

/** `http:80/ready every 10 s, at most 2 s, unhealthy after 3`. */
export function formatHealthCheck({ probe, intervalMs, timeoutMs, threshold }: HealthCheck): string {
  return `${probeText(probe)}, ${formatDuration(intervalMs)} apart, each at most ${formatDuration(timeoutMs)}; unhealthy after ${threshold} that failed`;
}

export function probeText(probe: HealthProbe): string {
  switch (probe.kind) {
    case "process":
      return probe.kind;
    case "console":
      return `console:${probe.text}`;
    case "tcp":
      return `tcp:${probe.port}`;
    case "http":
      return `http:${probe.port}${probe.path}`;
    case "exec":
      return `exec:${JSON.stringify(probe.argv)}`;
  }
}
