/**
 * Names the invariant behind a condition of `Effects.tla`, `Kills.tla`, `Expiries.tla`, `Deadlines.tla`,
 * `Readings.tla` or `Processes.tla`, or behind outdated members.
 */

import type { TraceLine } from "../../../trace/event.ts";
import { type Facts, field } from "./state-facts.ts";
import type { BrokenInvariant } from "../verdict.ts";

type Step<Event extends string> = Extract<TraceLine, { readonly event: Event }>;

const invariant = (name: string, facts: string): BrokenInvariant => ({ law: name, facts });

/** `conjunct` is the false conjunct of the branch that got furthest. */
export function brokenCause(line: TraceLine, facts: Facts, conjunct: string): BrokenInvariant | undefined {
  if (line.event === "Apply" && conjunct.includes("CommittedEntriesTakeEffect")) return ignored(line, facts);
  return (
    ofDeadline(line, conjunct) ??
    ofLease(line, conjunct) ??
    ofKill(line, facts, conjunct) ??
    ofAgreement(line, conjunct)
  );
}

function ofDeadline(line: TraceLine, conjunct: string): BrokenInvariant | undefined {
  if (!("vm" in line) || !/RunsAlone|HasStoppedAlone/.test(conjunct)) return undefined;
  const late = line.event === "FindOverdueVm" ? `, ${line.overdueMs} ms after its deadline` : "";
  const facts = `\`${line.vm}\` still ran on ${line.node} after another worker had started it${late}`;
  return invariant("AtMostOneOwnerRunning", facts);
}

function ofLease(line: TraceLine, conjunct: string): BrokenInvariant | undefined {
  const { node } = line;
  if (conjunct.includes("MayStillHold")) {
    const what = "vm" in line ? `runs \`${line.vm}\` under` : "holds";
    return invariant("AtMostOneOwnerRunning", `${node} ${what} a lease after it has heard that the lease has expired`);
  }
  if (line.event === "SetDeadline" && /untilMs|DeadlineFitsLease/.test(conjunct)) {
    const deadline = `a deadline ${line.untilMs - line.askedMs} ms after it asked for its last granted renewal`;
    return invariant("AtMostOneOwnerRunning", `${node} gives its guests ${deadline}, which its lease does not allow`);
  }
  if (line.event !== "ExpireLease") return undefined;
  if (/WaitedByItsClock|sinceMs/.test(conjunct)) return expiredEarly(line);
  if (!conjunct.includes("WaitsByTerms")) return undefined;
  const terms = `a lease of ${line.leaseMs} ms and a kill budget of ${line.killBudgetMs} ms`;
  return invariant(
    "AtMostOneOwnerRunning",
    `${node} waits for ${terms}, and the log has other terms for ${line.worker}`,
  );
}

function expiredEarly(line: Step<"ExpireLease">): BrokenInvariant {
  const { node, worker, localMs, ledMs = 0, renewedMs = 0, failoverAfterMs } = line;
  const expiry = `${node} calls the lease of ${worker} expired`;
  if (localMs === undefined)
    return invariant("AtMostOneOwnerRunning", `${expiry}, and states no readings of its clock`);
  const since = renewedMs > ledMs ? "the last renewal that it has granted" : "it became the leader";
  const waited = `${localMs - Math.max(ledMs, renewedMs)} ms after ${since}`;
  return invariant("AtMostOneOwnerRunning", `${expiry} ${waited}, and must wait for ${failoverAfterMs} ms`);
}

function ofKill(line: TraceLine, facts: Facts, conjunct: string): BrokenInvariant | undefined {
  if (!("vm" in line)) return undefined;
  const { node } = line;
  const vm = `\`${line.vm}\``;
  const unasked = (text: string): BrokenInvariant => invariant("NoVmChangeWithoutCommit", text);
  if (/StopWasAskedFor|EntryEndsProcess|EndHasReason/.test(conjunct))
    return unasked(`${node} ends ${vm}, and no entry has asked for that`);
  if (conjunct.includes("IsNewAfterRestart"))
    return invariant(
      "CommittedEntriesTakeEffect",
      `${node} reports ${vm} as restarted, and still runs its former process`,
    );
  if (line.event === "KillVm") return unasked(`${node} ends ${vm} for a reason that does not hold: ${line.reason}`);
  if (!conjunct.includes("HasNotResigned")) return undefined;
  if (facts.at("resigned", node) === "lease-ended")
    return unasked(`${node} has killed a guest because its lease had ended, and still uses that lease for ${vm}`);
  const killed = facts
    .killedAt(node)
    .map((name) => `\`${name}\``)
    .join(" and ");
  return unasked(
    `${node} has killed ${killed === "" ? "a guest" : killed} without an entry or a reason, and its machine has not shut down`,
  );
}

function ofAgreement(line: TraceLine, conjunct: string): BrokenInvariant | undefined {
  const { node } = line;
  if ("asked" in line && line.asked !== undefined && /ChangesAsAsked|Are\(/.test(conjunct)) {
    const { kind, nodes } = line.asked;
    const request = kind === "keep" ? "keep all members" : `${kind.replace("-", " the ")} ${nodes.join(" and ")}`;
    const members = `the voters ${line.voters.join(", ")}, and the learners ${line.learners.join(", ") || "none"}`;
    return invariant("MembershipAgreedAfterRemove", `${node} was asked to ${request}, and appends ${members}`);
  }
  if (line.event === "Resume" && /IsLatestConfiguration|FitsCommittedMembers/.test(conjunct))
    return invariant(
      "MembershipAgreedAfterRemove",
      `${node} names the members of entry ${line.configuration.index}, and entry ${line.commitIndex} has others`,
    );
  if (/TermsAgree|SkipsNoTerms|AreTermsOf|TermsFitEntries/.test(conjunct))
    return invariant("VmsAgree", `${node} has other terms for a lease than the entries have set`);
  if (conjunct.includes("KeepsCopyOrder"))
    return invariant("NoFillOfNewer", `${node} misstates the age of a copy of a disk`);
  if (conjunct.includes("RefusalsAgree"))
    return invariant("VmsAgree", `${node} and another node differ in why an entry has no effect`);
  if (conjunct.includes("RefusedChangeNothing"))
    return invariant("NoVmChangeWithoutCommit", `${node} refuses an entry that has an effect, or is not about a VM`);
  return undefined;
}

/** Names the entries that the line applies without an effect. At least one of them should have had an effect. */
function ignored(line: Step<"Apply">, facts: Facts): BrokenInvariant {
  const { node, vmChanges, leaseChanges = [], roomChanges = [] } = line;
  const changed = new Set([...vmChanges, ...leaseChanges, ...roomChanges].map(({ index }) => index));
  const entries: string[] = [];
  for (let index = Number(facts.at("applied", node)) + 1; index <= line.index; index++) {
    const command = field(facts.entry(node, index), "command");
    if (command === undefined || changed.has(index)) continue;
    const vm = String(field(command, "vm"));
    const subject = vm === "" ? String(field(command, "node")) : `\`${vm}\``;
    entries.push(`entry ${index} (${String(field(command, "op"))} of ${subject})`);
  }
  const named = entries.length === 0 ? `an entry up to ${line.index}` : entries.slice(0, 3).join(" or ");
  return invariant(
    "CommittedEntriesTakeEffect",
    `${node} applies ${named} without its effect, and without a valid refusal`,
  );
}
