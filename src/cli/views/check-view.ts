/** Shows the checks of traces that run beside daemons. */

import type { NodeStatusResponse, TraceCheck } from "../../transport/messages.generated.ts";
import { formatDuration } from "../flags/duration.ts";
import type { Answer } from "../terminal/answer.ts";
import { printable } from "../terminal/printable.ts";

export interface MemberCheck extends TraceCheck {
  /** Name of the member that checks. */
  readonly member: string;
}

export function checksOf(
  nodes: readonly { readonly name: string; readonly status: NodeStatusResponse | null }[],
): readonly MemberCheck[] {
  return nodes.flatMap(({ name, status }) => (status?.traceCheck ? [{ member: name, ...status.traceCheck }] : []));
}

export function checkText({ state, lines, behindMs, detail }: TraceCheck): string {
  if (state !== "following") return `${state}${detail && `: ${detail}`}`;
  return `${lines} lines checked, ${formatDuration(behindMs)} behind${detail && `; ${detail}`}`;
}

export function memberCheckText(check: MemberCheck): string {
  return `check of the traces on ${check.member}: ${checkText(check)}`;
}

export function checksShown(on: boolean, checks: readonly MemberCheck[]): Answer {
  const none = checks.length === 0 ? ", but no member that answers has begun: that takes up to two minutes" : "";
  const setting = on ? `on${none}` : "off; `blixard cluster verify --on` starts it";
  return {
    json: { on, checks },
    text: () => [`the permanent check is ${setting}`, ...checks.map(memberCheckText).map(printable)].join("\n"),
  };
}

export function checkSwitched(on: boolean, changed: boolean): Answer {
  return {
    json: { on, changed },
    text: () => `the permanent check is ${on ? "on" : "off"}${changed ? "" : " already"}`,
  };
}
