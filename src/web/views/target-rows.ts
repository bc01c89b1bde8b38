/** The content of the page about notifications. */

import { counted } from "../../base/counted.ts";
import { formatDuration } from "../../client/values/duration.ts";
import type { NotifyTargetView } from "../../transport/messages.generated.ts";
import type { TargetRow } from "../notify-data.ts";
import type { State } from "../page-data.ts";

export function targetRow(target: NotifyTargetView): TargetRow {
  const { name, kind, destination, everyMs, format, suggestedFormat, hasAuthorities } = target;
  const [mail = "", smtp = ""] = kind === "mail" ? destination.split(" by ") : [];
  return {
    name,
    version: target.version,
    kind: format === "" ? kind : `${kind}, ${format}`,
    destination,
    every: formatDuration(everyMs),
    state: stateOf(target),
    hasAuthorities,
    form: { kind, mail, smtp, format: suggestedFormat, every: exactDuration(everyMs) },
  };
}

function exactDuration(ms: number): string {
  if (ms % 3_600_000 === 0) return `${ms / 3_600_000}h`;
  return ms % 60_000 === 0 ? `${ms / 60_000}m` : `${ms / 1_000}s`;
}

/** Returns the state of a target. No state says that it works: the cluster learns that only when it sends something. */
function stateOf({ failure, unsent, suggestedFormat }: NotifyTargetView): State {
  if (failure !== "") return { word: "failing", tone: "bad", reason: failure };
  if (suggestedFormat !== "") {
    const reason = `its address is one of ${suggestedFormat}; replace the target with that format`;
    return { word: "wrong format", tone: "wait", reason };
  }
  if (unsent > 0) return { word: "sending", tone: "wait", reason: `${counted(unsent, "notice")} to go` };
  return { word: "nothing to send", tone: "", reason: "" };
}
