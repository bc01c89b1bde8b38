/**
 * Log of the daemon on stderr: one line for each event, as JSON or as text, with `node` and `component`, and `group`
 * where it applies (row O5).
 */

import { keepLogLine } from "./recent-log.ts";

export type LogLevel = "debug" | "info" | "warn" | "error";
export type LogFormat = "json" | "text";

export interface Log {
  /** Returns a log with the same output for another component. `group`: the group for which it works. */
  for(component: string, group?: string): Log;
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
}

/** Additional fields of a line. They must not have the names of the standard fields. */
export type LogFields = Readonly<Record<string, unknown>> & {
  readonly [K in "time" | "level" | "node" | "component" | "message"]?: never;
};

const levels: readonly LogLevel[] = ["debug", "info", "warn", "error"];

interface Line extends Readonly<Record<string, unknown>> {
  readonly time?: string;
  readonly level: LogLevel;
  readonly node: string;
  readonly component: string;
  readonly message: string;
}

/** Formats a line for people: `2026-11-20T10:00:00.000Z warn n1 failover: no worker has capacity for a VM vm=web`. */
function textOf({ time, level, node, component, message, ...fields }: Line): string {
  const values = Object.entries(fields).map(([name, value]) => {
    const text = typeof value === "string" ? value : JSON.stringify(value);
    return ` ${name}=${/^[^\s"=]+$/.test(text ?? "") ? text : JSON.stringify(text ?? null)}`;
  });
  // A message of another program may have several lines.
  const start = time === undefined ? "" : `${time} `;
  return `${start}${level} ${node} ${component}: ${message.replaceAll("\n", "\\n")}${values.join("")}`;
}

/** The journal of systemd reads the priority of a line from its start, and removes it (`man sd-daemon`). */
const priorities: Readonly<Record<LogLevel, string>> = { debug: "<7>", info: "<6>", warn: "<4>", error: "<3>" };

/**
 * Creates a log. It must never throw, because a log that cannot be written must not stop the node. `lowest` is a
 * function if the level can change. Lines for the journal have a priority, and no time, because the journal adds it.
 */
export function makeLog(
  node: string,
  lowest: LogLevel | (() => LogLevel),
  write: (line: string) => void,
  format: LogFormat = "json",
  isJournal = false,
): Log {
  const at = (component: string, group?: string): Log => {
    const common = group === undefined ? { node, component } : { node, component, group };
    const writeAt =
      (level: LogLevel) =>
      (message: string, fields: LogFields = {}) => {
        if (levels.indexOf(level) < levels.indexOf(typeof lowest === "string" ? lowest : lowest())) return;
        const time = isJournal ? {} : { time: new Date().toISOString() };
        const line = { ...time, level, ...common, ...fields, message };
        keepLogLine(line);
        write(`${isJournal ? priorities[level] : ""}${format === "json" ? JSON.stringify(line) : textOf(line)}\n`);
      };
    return { for: at, debug: writeAt("debug"), info: writeAt("info"), warn: writeAt("warn"), error: writeAt("error") };
  };
  return at("node");
}
