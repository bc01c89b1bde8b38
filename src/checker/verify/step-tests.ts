/** Tests of accepted steps, by which `invariant-table.ts` selects those that could have broken an invariant. */

import type { State } from "../tla/search/state.ts";
import { equal, FunctionValue, fromJson, type Value } from "../tla/values/values.ts";
import type { TraceLine } from "../../trace/event.ts";
import { elements, Facts, field, items } from "./explanations/state-facts.ts";

export interface AcceptedStep {
  readonly line: TraceLine;
  readonly before: State;
  readonly after: State;
}

export type StepTest = (step: AcceptedStep) => boolean;

type ApplyLine = Extract<TraceLine, { readonly event: "Apply" }>;

/** Selects the lines `Apply` that pass `test`. */
export function inApply(test: (line: ApplyLine) => boolean): { events: readonly ["Apply"]; counts: StepTest } {
  return { events: ["Apply"], counts: ({ line }) => line.event === "Apply" && test(line) };
}

/** Selects the steps that change one of these variables. */
export function changes(...variables: readonly string[]): StepTest {
  return ({ before, after }) =>
    variables.some((name) => before.variables.includes(name) && !equal(before.get(name), after.get(name)));
}

/** The node applies a configuration that lacks a member of the one before it. */
export function appliesRemoval({ line, before, after }: AcceptedStep): boolean {
  if (line.event !== "Apply" || line.configurations.length === 0) return false;
  const applied = (state: State): number => Number(new Facts(state).at("applied", line.node));
  const history = new Facts(after).variable("configurations");
  if (!(history instanceof FunctionValue)) return false;
  const indices = (history.keys() as readonly number[]).toSorted((one, other) => one - other);
  const members = indices.map((index) => membersIn(history.get(index)));
  return indices.some((index, at) => {
    const isApplied = index > applied(before) && index <= applied(after);
    return isApplied && (members[at - 1] ?? []).some((member) => members[at]?.includes(member) === false);
  });
}

/** `configuration` is a tuple of sets: voters, learners, and the voters before a joint change. */
function membersIn(configuration: Value | undefined): readonly Value[] {
  return items(configuration).flatMap(elements);
}

/** Selects the steps that give a VM an address, or a port, that it did not have. */
export function givesClaim(kind: "addresses" | "ports"): StepTest {
  return ({ line, before }) =>
    line.event === "Apply" &&
    line.vmChanges.some(({ vm, claims }) => {
      if (claims === undefined) return false;
      const record = field(new Facts(before).at("vms", line.node), vm);
      const former = items(field(field(record, "claims"), kind));
      return claims[kind].some((claim) => !("ending" in claim) && !former.some((one) => equal(one, fromJson(claim))));
    });
}

/** Whether an earlier line has the digest for the index that the node reaches, so that the step compares the two. */
export function comparesState({ line, before, after }: AcceptedStep): boolean {
  return new Facts(before).of("digests", Number(new Facts(after).at("applied", line.node))) !== undefined;
}

/** Whether `shardSteps` already has this entry, so that the step only adds another node to it. */
export function repeatsShardStep(step: AcceptedStep): boolean {
  const entries = (state: State): number => (state.get("shardSteps") as FunctionValue).size;
  return entries(step.before) === entries(step.after) && changes("shardSteps")(step);
}

export function writesTwoCopies({ line }: AcceptedStep): boolean {
  return "linkedSince" in line;
}
