/** No screen contradicts itself: each fact has one source, and numbers add up. */

import { fc, test as propertyTest } from "@fast-check/vitest";
import { expect, test } from "vitest";
import { plainText } from "../../../src/web/sentence.ts";
import { checkState } from "../../../src/web/views/check-state.ts";
import type { ClusterState } from "../../../src/web/views/cluster-state.ts";
import { frameOf } from "../../../src/web/views/frame.ts";
import { listPage } from "../../../src/web/views/lists.ts";
import { overviewPage } from "../../../src/web/views/overview.ts";
import { settings, stateOf, vmOf } from "./sample-state.ts";

const several = (count: number, observed: string) =>
  Array.from({ length: count }, (_, at) => vmOf(`${observed}-${at}`, { observed }));

function withoutAnswer(state: ClusterState, node: string): ClusterState {
  return { ...state, statuses: new Map([...state.statuses, [node, null]]) };
}

test("the first line counts stopped VMs among all, and the second one names the rest", () => {
  const vms = [...several(21, "running"), ...several(1, "starting"), ...several(9, "stopped")];
  const { headline, lead } = overviewPage(stateOf(vms));
  expect(headline).toBe("21 of 31 VMs run");
  expect(lead).toMatch(/^1 VM is starting\. 9 VMs are stopped\./);
});

const anyVm = fc.record({
  observed: fc.constantFrom("running", "paused", "starting", "stopping", "stopped", "failed", "waiting", "unknown"),
  ownerId: fc.constantFrom("n1", "n2"),
  health: fc.constantFrom("healthy", "unhealthy"),
});

propertyTest.prop([fc.array(anyVm, { minLength: 1, maxLength: 12 }), fc.boolean()])(
  "the overview counts each VM once, and the title of the tab has the same number",
  (drawn, isSilent) => {
    const vms = drawn.map(({ health, ...fields }, at) => vmOf(`v${"m".repeat(at)}`, fields, { health }));
    const state = stateOf(vms, { silentSinceMs: new Map(isSilent ? [["n2", 0]] : []) });
    const { headline, lead } = overviewPage(state);
    const said = headline.replace(/^Both/, "2").replace(/^vm* runs/, "1 runs");
    const [, first = "0", all = vms.length] = /^(?:All )?(\d+)(?: of (\d+))?/.exec(said) ?? [];
    const rest = [...lead.replace(/If .*/, "").matchAll(/\d+/g)].map(Number);
    expect(Number(all)).toBe(vms.length);
    expect(
      rest.reduce((sum, count) => sum + count, Number(first)),
      `${headline}. ${lead}`,
    ).toBe(vms.length);
    const waiting = /^(\d+) VMs? wait/.exec(frameOf(state, checkState(state), settings).summary)?.[1];
    expect(waiting).toBe(/VMs? wait/.test(headline) ? first : undefined);
  },
);

test.each(["healthy", "unknown"])("a worker that does not answer has no other state (the daemon says %s)", (health) => {
  const usual = stateOf(several(3, "running"));
  const workers = usual.workers.map((one) => ({ ...one, health }));
  const page = overviewPage(withoutAnswer({ ...usual, workers }, "n3"));
  expect(page.needs.map(({ text }) => plainText(text))).toEqual(["n3 does not answer"]);
  expect(page.workers.find(({ name }) => name === "n3")?.state).toMatchObject({
    word: "does not answer",
    tone: "wait",
  });
  expect(page.headline).toBe("All 3 VMs run, but n3 does not answer");
});

test("a worker that does not answer is not counted as ready, and does not lead", () => {
  const { lead, workers } = overviewPage(withoutAnswer(stateOf([]), "n1"));
  expect(lead).toBe("2 workers are ready, with 8 GiB of memory for VMs.");
  expect(workers[0]?.role).toBe("votes");
});

test.each<Partial<ClusterState>>([{ lost: { sinceMs: 0, reason: "" } }, { lacksLeader: true }])(
  "a worker whose health is unknown is not shown as healthy: %j",
  (more) => {
    const { workers } = overviewPage(stateOf([vmOf("a")], more));
    expect(workers.map(({ state }) => state.word)).toEqual(["unknown", "unknown", "unknown"]);
    expect(workers.map(({ role }) => role)).not.toContain("leads the cluster");
  },
);

test("the list says that paused VMs are among those that it counts as running", () => {
  const hasPaused = (observed: string) =>
    listPage(stateOf([vmOf("a"), vmOf("b", { observed })]).workloads.vm, new URLSearchParams()).hasPaused;
  expect([hasPaused("paused"), hasPaused("running")]).toEqual([true, false]);
});
