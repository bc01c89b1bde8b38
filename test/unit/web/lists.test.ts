/** The list of VMs with projects, labels and loads, and the list of notification targets. */

import { expect, test } from "vitest";
import { parseNotifyInterval } from "../../../src/client/settings/notify-interval.ts";
import { type NotifyTargetView, readNotifyTargetView } from "../../../src/transport/messages.generated.ts";
import { decode } from "../../../src/transport/wire.ts";
import { CpuLoads } from "../../../src/web/views/cpu-loads.ts";
import { listPage } from "../../../src/web/views/lists.ts";
import { targetRow } from "../../../src/web/views/target-rows.ts";
import { stateOf, vmOf } from "./sample-state.ts";

const useOf = (seconds: Readonly<Record<string, number>>) => ({
  vms: Object.entries(seconds).map(([uuid, cpuSeconds]) => ({ uuid, name: uuid, cpuSeconds, memoryBytes: 0 })),
});

test("the list has the project, the labels and the load of each VM, and sorts by project and load", () => {
  const { workloads } = stateOf([
    vmOf("a", { uuid: "a", observed: "stopped" }),
    vmOf("b", { uuid: "b", cpus: 4 }, { project: "shop", labels: ["env=prod"] }),
    vmOf("c", { uuid: "c" }, { project: "lab" }),
  ]);
  const loads = new CpuLoads();
  loads.note("n1", useOf({ a: 1, b: 10, c: 10 }), 1_000);
  loads.note("n1", useOf({ a: 2, b: 12, c: 11 }), 3_000);
  const rows = (query: string) => listPage(workloads.vm, new URLSearchParams(query), loads).rows;
  expect(rows("").map(({ project, labels, load }) => [project, labels, load])).toEqual([
    ["", [], undefined],
    ["shop", ["env=prod"], 25],
    ["lab", [], 50],
  ]);
  for (const sort of ["project", "load"]) expect(rows(`sort=${sort}`).map(({ name }) => name)).toEqual(["c", "b", "a"]);
});

test.each([
  ["after a restart of its process", useOf({ a: 1 }), 2_000, "n1"],
  ["after its end", useOf({}), 2_000, "n1"],
  ["if its worker does not answer", null, 2_000, "n1"],
  ["from an old answer", useOf({ a: 7 }), 100_000, "n1"],
  ["from its former worker", useOf({ a: 7 }), 2_000, "n2"],
])("a VM has no load %s", (_, use, timeMs, ownerId) => {
  const loads = new CpuLoads();
  loads.note("n1", useOf({ a: 3 }), 0);
  loads.note("n1", useOf({ a: 6 }), 1_000);
  expect(loads.percentOf({ ownerId: "n1", uuid: "a", cpus: 1 })).toBe(100);
  loads.note("n1", use, timeMs);
  expect(loads.percentOf({ ownerId, uuid: "a", cpus: 1 })).toBeUndefined();
});

const rowOf = (fields: Partial<NotifyTargetView>) =>
  targetRow({ ...decode(readNotifyTargetView, Buffer.alloc(0)), kind: "webhook", everyMs: 60_000, ...fields });

test.each<[string, Partial<NotifyTargetView>]>([
  ["failing", { failure: "it refuses the connection", unsent: 2 }],
  ["wrong format", { suggestedFormat: "teams" }],
  ["sending", { unsent: 1 }],
  ["nothing to send", {}],
])("a target has the state %s", (word, fields) => {
  expect(rowOf(fields).state.word).toBe(word);
});

test.each([1_000, 1_001, 90_000, 300_000, 86_400_000])(
  "the dialog of a target keeps an interval of %i ms",
  (everyMs) => {
    expect(parseNotifyInterval(rowOf({ everyMs }).form["every"] ?? "")).toBe(everyMs);
  },
);
