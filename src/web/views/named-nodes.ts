/** Daemons name nodes by their ids. Every page and every answer passes here, so that people read names. */

import { mayNameNodes, withNodeNames } from "../../client/session/node-names.ts";
import { type ClusterState, nodeNames } from "./cluster-state.ts";

/** The fields that have texts for people. Others have ids on purpose, or the user's own text. */
const textFields: ReadonlySet<string> = new Set([
  "advice",
  "diskWarnings",
  "doubt",
  "failures",
  "lead",
  "liveRefusal",
  "message",
  "next",
  "notes",
  "problems",
  "reason",
  "refusal",
  "text",
  "warnings",
  "why",
]);

/** `data` is what the page gets as JSON. */
export function withNamedNodes<Data>(data: Data, state: ClusterState): Data {
  let names: ReturnType<typeof nodeNames> | undefined;
  const named = (value: unknown, isText: boolean): unknown => {
    if (typeof value === "string")
      return isText && mayNameNodes(value) ? withNodeNames(value, (names ??= nodeNames(state))) : value;
    if (Array.isArray(value)) return value.map((item) => named(item, isText));
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([field, one]) => [field, named(one, textFields.has(field))]));
  };
  return named(data, false) as Data;
}
