/** Explains a rejected line in one sentence that names the invariant, the node and the VMs. */

import type { State } from "../../tla/search/state.ts";
import type { TraceLine } from "../../../trace/event.ts";
import { namesById } from "../../../trace/render.ts";
import { invariantTable } from "../invariant-table.ts";
import { invariantWords, wordsOfName } from "./invariant-words.ts";
import type { Examination } from "./examination.ts";
import type { Objection } from "../group-checker.ts";
import { withNames } from "./node-names.ts";
import type { TraceSpecification } from "../trace-specification.ts";
import type { BrokenInvariant, Explanation, Finding } from "../verdict.ts";
import { firstWrongEntry, duplicateClaim, vmsOf } from "./named-vms.ts";
import { misstatedResult } from "./misstated-result.ts";
import { reasons, refusedSteps, sentCondition } from "./refused-steps.ts";
import { Facts } from "./state-facts.ts";
import { unsentMessage } from "./unsent-message.ts";

const mostVms = 3;

/** An invariant with its facts. `vms` replaces the VMs of the line. */
interface Cause extends BrokenInvariant {
  readonly vms?: readonly string[];
}

export interface RejectedLine {
  readonly line: TraceLine;
  readonly objection: Exclude<Objection, { readonly kind: "undecided" }>;
  readonly finding: Pick<Finding, "breaks" | "differences">;
  readonly specification: TraceSpecification;
}

export function explain(rejected: RejectedLine, examination: Examination): Explanation {
  const { line, objection, finding } = rejected;
  const state = objection.kind === "broken" ? objection.before : objection.states[0];
  // Use this wording only if its invariant is checked: a user's specification may give the event another meaning.
  const words = refusedSteps.get(line.event);
  const isKnown = words !== undefined && examination.coverage.has(words.law);
  const step = `${line.node} ${isKnown ? filled(words.does, line) : `takes the step ${line.event}`}`;
  const cause: Cause =
    finding.breaks ??
    (objection.kind === "broken"
      ? ofInvariant(line, step, objection)
      : (ofEntry(rejected, state) ?? ofCondition(rejected, state, step, isKnown ? words.law : undefined)));
  // If `VmsAgree` comes from `finding.breaks`, it is about a digest, which belongs to no single VM.
  const isAboutRecords = cause.law === "VmsAgree" && finding.breaks === undefined;
  return explanationOf(isAboutRecords ? { ...cause, vms: vmsOf(line, state) } : cause, line, state, examination);
}

/** Returns the explanation with these facts. It adds the node and the VMs of the line, unless the facts name them. */
export function explanationOf(
  cause: Cause,
  line: TraceLine,
  state: State | undefined,
  examination: Examination,
): Explanation {
  const { law, facts } = cause;
  const entry = invariantTable.get(law);
  const isAboutVms = entry === undefined || entry.isAboutVms === true || "vm" in line;
  const named = [...facts.matchAll(/`([^`]+)`/g)].map(([, vm = ""]) => vm);
  const vms = cause.vms ?? (named.length > 0 ? named : isAboutVms ? vmsOf(line, state) : []);
  const missing = [
    ...(facts.includes(line.node) ? [] : [`node ${line.node}`]),
    ...(named.length > 0 || vms.length === 0 ? [] : [vmsText(vms)]),
  ];
  const sentence = `${law}: ${facts}${missing.length === 0 ? "" : ` (${missing.join(", ")})`}.`;
  return { law, node: line.node, vms, sentence: withNames(sentence, namesById(examination.summary().nodes)) };
}

function vmsText(vms: readonly string[]): string {
  const shown = vms.slice(0, mostVms).map((vm) => `\`${vm}\``);
  const more = vms.length > mostVms ? ` and ${vms.length - mostVms} more` : "";
  return `${vms.length === 1 ? "VM" : "VMs"} ${shown.join(", ")}${more}`;
}

const claimsOfInvariant: Readonly<Record<string, "addresses" | "ports">> = {
  AddressesAreUnique: "addresses",
  PortsAreUnique: "ports",
};

/** The step is allowed, and an invariant or property is false after it. */
function ofInvariant(line: TraceLine, step: string, { law, after }: Extract<Objection, { kind: "broken" }>): Cause {
  const kind = claimsOfInvariant[law];
  const shared = kind === undefined || line.event !== "Apply" ? undefined : duplicateClaim(line, after, kind);
  if (shared === undefined) return { law, facts: `${step}, which breaks the rule "${invariantWords(law)}"` };
  const [vm, other] = shared.vms;
  return { law, facts: `${line.node} gives \`${vm}\` ${shared.claim}, which \`${other}\` has` };
}

/** Explains an `Apply` line that reports an effect which the command of the entry cannot have. */
function ofEntry({ line, finding, specification }: RejectedLine, state: State | undefined): Cause | undefined {
  const conjunct = finding.differences[0]?.conjunct;
  if (line.event !== "Apply" || state === undefined || conjunct !== "replay.ok") return undefined;
  const entry = firstWrongEntry(line, state, conjunct, specification);
  if (entry === undefined) return undefined;
  const { index, op, vm, node } = entry;
  const command = `${op} of ${vm === "" ? node : `\`${vm}\``}`;
  return {
    law: "NoVmChangeWithoutCommit",
    facts: `${line.node} gives entry ${index}, ${command}, an effect that this command cannot have`,
    vms: vm === "" ? [] : [vm],
  };
}

/** Explains a false condition of the action. Names the invariant that the condition protects, or else the action. */
function ofCondition(
  { line, finding }: RejectedLine,
  state: State | undefined,
  step: string,
  protectedInvariant: string | undefined,
): Cause {
  const [first] = finding.differences;
  if (protectedInvariant !== undefined && first !== undefined && state !== undefined) {
    const known = new Facts(state);
    const facts = sentCondition.test(first.conjunct)
      ? unsentMessage(line, known, step)
      : misstatedResult(line, known, step, first);
    if (facts !== undefined) return { law: protectedInvariant, facts };
  }
  const reason =
    protectedInvariant === undefined ? undefined : reasons.find((one) => one.pattern.test(first?.conjunct ?? ""));
  if (protectedInvariant !== undefined && reason !== undefined)
    return { law: reason.law ?? protectedInvariant, facts: `${step}, but ${filled(reason.but, line)}` };
  const invariant = protectedInvariant ?? first?.within.at(-1) ?? line.event;
  const name = /^[A-Z]\w*[a-z][A-Z]\w*(?=\([^()]*\)$|$)/.exec(first?.conjunct ?? "")?.[0];
  const but =
    name === undefined ? "the lines before it do not allow this" : `the condition "${wordsOfName(name)}" is false`;
  return { law: invariant, facts: `${step}, but ${but}` };
}

function filled(template: string, line: TraceLine): string {
  const fields: Readonly<Record<string, unknown>> = { ...line };
  return template.replaceAll(/\{(\w+)\}/g, (_, name: string) =>
    name === "vm" ? `\`${String(fields[name])}\`` : String(fields[name] ?? "another node"),
  );
}
