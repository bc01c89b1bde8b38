/** What the checks of the traces have found. */

import { isUnderWay, skippedText } from "../../client/traces/check-progress.ts";
import type { TraceCheck } from "../../transport/messages.generated.ts";
import type { Frame } from "../page-data.ts";
import { asSentence, counted } from "../sentence.ts";
import type { StepContext, Violation } from "../timeline/step-context.ts";
import { type ClusterState, namesIn } from "./cluster-state.ts";
import { matchPhrase, received } from "../../core/state-machine/texts/phrase-match.ts";

export interface CheckState extends StepContext {
  readonly verdict: Frame["verdict"];
  /** The check has accepted all lines so far, without a gap, a failed member or an overdue guest. */
  readonly isWhole: boolean;
}

/** If the check lags by more than this, its verdict does not count as current. */
const mostBehindMs = 60_000;

export function checkState(state: ClusterState): CheckState {
  const checks = [...state.statuses.values()].flatMap((status) => status?.traceCheck ?? []);
  const check = checks.find((one) => one.state === "violation") ?? checks.find((one) => one.state === "following");
  const violation = violationIn(state);
  const nameOf = namesIn(state);
  const common = {
    nameOf,
    events: state.events,
    violation,
    isWhole: false,
    skipped: check?.skipped ?? [],
    checked: check === undefined ? null : new Map(check.nodes.map(({ node, seq }) => [node, seq])),
  };
  if (violation !== null || check?.state === "violation") {
    const where =
      violation && `${violation.law} is violated at line ${violation.seq} of the trace of ${nameOf(violation.node)}`;
    const text = where === null ? asSentence(check?.detail ?? "") : `${where}: ${violation?.facts}.`;
    return { ...common, verdict: { tone: "bad", word: "Violation", text } };
  }
  if (check === undefined)
    return { ...common, verdict: { tone: "none", word: "Not checked", text: noCheck(state, checks) } };
  const steps = `${counted(check.lines, "step")} of ${counted(check.nodes.length, "node")} are checked`;
  const isCurrent = state.lost === null && check.behindMs < mostBehindMs && isUnderWay(check);
  const isComplete = !check.hasGaps && check.without.length + check.resuming.length === 0;
  const isWhole = isComplete && !check.hasOverdueGuests;
  const skipped = skippedText(check);
  const textWith = (detail: string): string => `${[steps, detail, skipped].filter((part) => part !== "").join("; ")}.`;
  const verdict: Frame["verdict"] =
    isCurrent && isWhole
      ? { tone: "good", word: skipped === "" ? "Verified" : "Verified again", text: textWith(check.detail) }
      : {
          tone: "none",
          word: isCurrent && isComplete ? "Not confirmed" : "Partly checked",
          text: textWith(check.detail || "the check is behind"),
        };
  return { ...common, verdict, isWhole };
}

function noCheck({ isCheckOn }: ClusterState, [check]: readonly TraceCheck[]): string {
  if (check?.state === "failed") return `The check has ended, and starts again soon: ${check.detail}`;
  if (check !== undefined) return "The check is starting.";
  return isCheckOn
    ? "No member checks the traces yet. One begins within two minutes after the start of its daemon."
    : "Start continuous verification with `blixard cluster verify --on`";
}

function violationIn({ events }: ClusterState): Violation | null {
  const last = events.findLast(({ kind, what }) => kind === "trace" && ["violation", "acknowledged"].includes(what));
  const event = last?.what === "violation" ? last : undefined;
  const [, seq, facts = ""] = matchPhrase(received(event?.text ?? "", event?.phrase), "trace-violation") ?? [];
  return event === undefined ? null : { node: event.nodeId, seq: Number(seq ?? 0), law: event.subject, facts };
}
