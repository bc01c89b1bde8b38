/**
 * Tests level 2 with the golden log of the first release. At this level, rows contain the names and values of texts
 * instead of the texts, so that a text can change. The cluster either starts at level 2 or is raised in the middle of
 * the log.
 */

import { fileURLToPath } from "node:url";
import { afterEach, expect, test, vi } from "vitest";
import { eventWordings } from "../../../src/core/state-machine/texts/event-wording.ts";
import { placementWordings } from "../../../src/core/state-machine/texts/placement-wording.ts";
import { refusalWordings } from "../../../src/core/state-machine/texts/refusal-wording.ts";
import { eventsAfter, type ShownEvent } from "../../../src/core/state-machine/state/events.ts";
import { levelOf } from "../../../src/core/state-machine/model/level.ts";
import { listVms } from "../../../src/core/state-machine/state/query.ts";
import { digest, rowsOf, stateFromRows } from "../../../src/core/state-machine/state/state.ts";
import { vmView } from "../../../src/daemon/services/views.ts";
import { kindOf, shortName } from "../../../src/base/workload-name.ts";
import { readLines, type GoldenPlayer, type Machine } from "../../upgrade/golden-log.ts";
import {
  atLevel,
  firstLogs,
  raisedInMiddle,
  secondLevelLog,
  secondLevelPlayer,
  type SecondLevelLog,
} from "../../upgrade/second-level.ts";
import { counted } from "../../../src/base/counted.ts";

/** An absolute path gives the sources, whose modules can be replaced. */
const folder = fileURLToPath(new URL("../../../src/core/state-machine", import.meta.url));

const logs = firstLogs();

afterEach(() => {
  for (const name of ["refusal", "placement", "event"]) vi.doUnmock(`${folder}/texts/${name}-wording.ts`);
  vi.resetModules();
});

test("after a raise within a log the digest equals that of the release, also after restarts and a snapshot", () => {
  const golden = readLines<SecondLevelLog>(secondLevelLog);
  let raised = 0;
  for (const [index, log] of logs.entries()) {
    const applying = secondLevelPlayer();
    const restarting = secondLevelPlayer();
    for (const step of raisedInMiddle(log, 2)) {
      const outcome = applying.play(step);
      if (step.step !== "log") restarting.play({ step: "restart" });
      expect(restarting.play(step)).toEqual(outcome);
    }
    raised += levelOf(applying.state) - 1;
    const installed = stateFromRows(rowsOf(applying.state));
    expect([digest(installed), levelOf(installed)]).toEqual([digest(applying.state), levelOf(applying.state)]);
    expect(digest(installed), JSON.stringify(log[0])).toBe(golden[index]?.raised);
  }
  expect(raised).toBeGreaterThan(150);
});

test("at level 2 rows and digests do not depend on the wording of texts", async () => {
  const other = await machineWithOtherTexts();
  let differing = 0;
  const names = new Set(Object.keys({ ...refusalWordings, ...placementWordings, ...eventWordings }));
  // These are about replicas, which level 2 does not have.
  for (const name of ["port-kept", "without-image", "without-removed-image", "too-small"]) names.delete(name);
  // This one needs level 9.
  names.delete("no-member");
  for (const log of logs) {
    const one = secondLevelPlayer();
    const another = secondLevelPlayer(other);
    for (const step of atLevel(log, 2)) {
      const outcome = one.play(step);
      const same = another.play(step);
      expect([same.digest, same.rows]).toEqual([outcome.digest, outcome.rows]);
      for (const [name] of JSON.stringify(outcome.rows ?? []).matchAll(/(?<=\[\\+")[a-z-]+(?=\\+")/g))
        names.delete(name);
      if (JSON.stringify(same.reply) !== JSON.stringify(outcome.reply)) differing += 1;
    }
  }
  expect([...names], "wordings without a row").toEqual([
    "session-displaced",
    "request-forgotten",
    "request-id-reused",
    "cluster-uninitialized",
    "level-not-next",
    "level-unknown",
    "vm-may-run",
    "off-with-lease",
    "target-missing",
    "target-changed",
    "too-many-targets",
    "passed-over",
    "rank-risk",
    "moved-live",
    "asked-for",
    "guest-killed",
    "bound-vms-stay",
    "bound-vms-kept",
    "vm-survived",
    "vm-frozen",
    "trace-violation",
  ]);
  expect(differing, "refusals with another text").toBeGreaterThan(500);
});

/** Level 1 stores no phrases. */
function withoutPhrases<View>(view: View): View {
  const kept = (key: string, value: unknown): unknown => {
    if (key === "details" || key === "placement") return JSON.stringify(JSON.parse(String(value)), kept);
    return key.endsWith("Phrase") ? undefined : value;
  };
  return JSON.parse(JSON.stringify(view, kept));
}

/** Words the reasons that level 1 stores as `standard-wording.ts` does. */
function withStandardWords<View>(view: View): View {
  const text = JSON.stringify(view)
    .replaceAll("no worker has room", "no worker has capacity")
    .replaceAll("has free only", "has capacity for only")
    .replaceAll("it was to move and has no other place", "its migration has found no target")
    .replaceAll("has no other place", "fits on no other worker")
    .replaceAll("has no place", "cannot be placed")
    .replaceAll(
      ", since a VM that does not run keeps no room; it can be moved",
      "; a stopped VM reserves no CPUs or memory; migrate it to another worker",
    )
    .replaceAll(/\bturn (\d+)/g, "position $1 in the round-robin")
    .replaceAll(/(\d+) of the soft wishes open/g, (_, count) => counted(Number(count), "unmet preference"));
  return JSON.parse(text);
}

test("at level 2 VMs and events are shown as at level 1, with some more facts", () => {
  const shown = ({ state }: GoldenPlayer, reworded = (text: string) => text): unknown => {
    const views = listVms(state).map((vm) => withoutPhrases(vmView(state, vm, "", { pid: 0 })));
    const vms = levelOf(state) === 1 ? withStandardWords(views) : views;
    const events = eventsAfter(state, 0, Infinity).events.map((event) => ({
      ...event,
      // At level 1, some events of services and tasks have the kind `vm` and the full name.
      ...(event.kind === "vm" ? { kind: kindOf(event.subject), subject: shortName(event.subject) } : {}),
      // Long texts are truncated at a different position.
      text: event.text.length > 390 ? "" : withoutNewFacts(reworded(event.text)),
    }));
    return {
      vms: vms.map((vm) => ({
        ...vm,
        failure: withoutNewFacts(reworded(String(vm.failure))),
        troubles: vm.troubles?.map((one) => ({ ...one, reason: withoutNewFacts(reworded(one.reason ?? "")) })),
      })),
      events: events.filter(isNewOffer()),
    };
  };
  for (const log of logs) {
    const first = secondLevelPlayer();
    const second = secondLevelPlayer();
    const steps = atLevel(log, 2);
    for (const step of log.slice(log.length - steps.length)) first.play(step);
    for (const step of steps) second.play(step);
    // Level 1 stores its texts, so the digest freezes these two.
    const reworded = (text: string): string =>
      text
        .replace(/^1 CPUs,/, "1 CPU,")
        .replace(/^it was to move with its memory (to worker \S+) and stays:/, "the live migration $1 failed:");
    expect(shown(second)).toEqual(shown(first, reworded));
  }
});

test("at level 2 a repeated request gets its first reply again", () => {
  for (const log of logs) {
    const one = secondLevelPlayer();
    for (const step of atLevel(log, 2)) {
      const { reply } = one.play(step);
      // A repeated request writes nothing, so the index of the next entry stays free.
      if (step.step === "command")
        expect(withoutIndex(one.play({ ...step, index: step.index + 0.5 }).reply)).toEqual(withoutIndex(reply));
    }
  }
});

/**
 * Removes facts that only level 2 has: the name of the worker that a workload left, and the bridges that a worker
 * offers.
 */
function withoutNewFacts(text: string): string {
  return text
    .replace(/^from worker \S+ \((\S+)\)$/, "from $1")
    .replace(/(?<=its worker )\S+ (?=failed)/, "")
    .replace(/, bridges .+$/, "");
}

/** Returns false for an event of a worker that differs from the previous one only in the bridges. */
function isNewOffer(): (event: ShownEvent) => boolean {
  const offers = new Map<string | null, string>();
  return ({ kind, what, subject, node, text }) => {
    if (kind !== "worker" || (what !== "registered" && what !== "changed")) return true;
    const offer = `${subject} ${text}`;
    const isNew = what === "registered" || offers.get(node) !== offer;
    offers.set(node, offer);
    return isNew;
  };
}

function withoutIndex(reply: unknown): unknown {
  const { index: _, ...others } = reply as { readonly index: number };
  return others;
}

/** Loads the same program with different texts. */
async function machineWithOtherTexts(): Promise<Machine> {
  vi.resetModules();
  const reworded = (wordings: object): object =>
    Object.fromEntries(
      Object.keys(wordings).map((name) => [name, (...values: unknown[]) => `other words (${name}): ${values.join()}`]),
    );
  vi.doMock(`${folder}/texts/refusal-wording.ts`, () => ({ refusalWordings: reworded(refusalWordings) }));
  vi.doMock(`${folder}/texts/placement-wording.ts`, () => ({ placementWordings: reworded(placementWordings) }));
  vi.doMock(`${folder}/texts/event-wording.ts`, () => ({ eventWordings: reworded(eventWordings) }));
  const applying = await import(`${folder}/apply.ts`);
  const group = await import(`${folder}/state/group-events.ts`);
  const state = await import(`${folder}/state/state.ts`);
  return { ...applying, ...group, ...state } as Machine;
}
