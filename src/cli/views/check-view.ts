/** Shows the checks of traces that run beside daemons. */

import type { Acknowledgement, NodeStatusResponse, TraceCheck } from "../../transport/messages.generated.ts";
import { formatDuration } from "../../client/values/duration.ts";
import type { Answer } from "../terminal/answer.ts";
import { printable } from "../../client/values/printable.ts";
import { isUnderWay, skippedText } from "../../client/traces/check-progress.ts";
import { received, says } from "../../core/state-machine/texts/phrase-match.ts";

export interface MemberCheck extends TraceCheck {
  /** Name of the member that checks. */
  readonly member: string;
}

export function checksOf(
  nodes: readonly { readonly name: string; readonly status: NodeStatusResponse | null }[],
): readonly MemberCheck[] {
  return nodes.flatMap(({ name, status }) => (status?.traceCheck ? [{ member: name, ...status.traceCheck }] : []));
}

export function checkText(check: TraceCheck): string {
  const { state, detail } = check;
  if (state !== "following") return `${state}${detail && `: ${detail}`}`;
  return [progressText(check), detail, skippedText(check)].filter((part) => part !== "").join("; ");
}

/** A check that has not checked any line yet shows its lag only from this duration on. */
const noticeableMs = 1000;

function progressText(check: TraceCheck): string {
  const { lines, behindMs, detail, detailPhrase } = check;
  const isCatchingUp = says(received(detail, detailPhrase), "check-catches-up");
  const behind = `${isCatchingUp ? "at least " : ""}${formatDuration(behindMs)} behind`;
  if (lines > 0) return `${lines} lines checked, ${behind}`;
  if (behindMs >= noticeableMs) return `no line checked yet, ${behind}`;
  return isUnderWay(check) ? "no new lines since the last checkpoint" : "no line checked yet";
}

export function memberCheckText(check: MemberCheck): string {
  return `check of the traces on ${check.member}: ${checkText(check)}`;
}

export interface CheckSetting {
  readonly on: boolean;
  readonly acknowledgements: readonly Acknowledgement[];
}

type NameOf = (node: string) => string;

export function checksShown(
  { on, acknowledgements }: CheckSetting,
  checks: readonly MemberCheck[],
  nameOf: NameOf,
): Answer {
  const none = checks.length === 0 ? ", but no member that answers has begun: that takes up to two minutes" : "";
  const setting = on ? `on${none}` : "off; `blixard cluster verify --on` starts it";
  const isStopped = checks.some(({ violation }) => violation !== null);
  const lines = [
    `continuous verification is ${setting}`,
    ...checks.flatMap((check) => [memberCheckText(check), ...evidenceText(check)]),
    ...acknowledgements.flatMap((one) => acknowledgementText(one, nameOf)),
    ...(isStopped
      ? ["when the cause is known, `blixard cluster verify --acknowledge TEXT` lets the check continue"]
      : []),
  ];
  return {
    json: { on, checks, ...(acknowledgements.length > 0 && { acknowledgements }) },
    text: () => lines.map(printable).join("\n"),
  };
}

/** `checks` are those before the acknowledgement. */
export function violationAcknowledged(one: Acknowledgement, checks: readonly MemberCheck[], nameOf: NameOf): Answer {
  const evidence = checks.flatMap(({ member, evidence: directory }) =>
    directory === "" ? [] : [{ member, directory }],
  );
  return {
    json: { ...one, evidence },
    text: () => [...acknowledgementText(one, nameOf), ...checks.flatMap(evidenceText)].map(printable).join("\n"),
  };
}

function evidenceText({ member, evidence }: MemberCheck): readonly string[] {
  return evidence === "" ? [] : [`the evidence is kept on ${member} in ${evidence}`];
}

function acknowledgementText({ lines, by, text, timeMs }: Acknowledgement, nameOf: NameOf): readonly string[] {
  const time = new Date(timeMs).toISOString().replace(/\.\d+Z$/, "Z");
  return lines.map(
    ({ node, seq, law }) => `${law} at line ${seq} of ${nameOf(node)} was acknowledged by ${by} at ${time}: ${text}`,
  );
}

export function checkSwitched(on: boolean, changed: boolean): Answer {
  return {
    json: { on, changed },
    text: () => `continuous verification is ${on ? "on" : "off"}${changed ? "" : " already"}`,
  };
}
