/** People read plain words for the end and the placement of a VM. Programs get the stored terms. */

import { expect, test } from "vitest";
import { vmInspected, vmStatus } from "../../../../src/cli/views/vms/vm-view.ts";
import { exitReasons } from "../../../../src/core/state-machine/model/records.ts";
import { eventWordings } from "../../../../src/core/state-machine/texts/event-wording.ts";
import { readVmInspectResponse, readVmResponse } from "../../../../src/transport/messages.generated.ts";
import { decode } from "../../../../src/transport/wire.ts";
import { eventRows } from "../../../../src/web/timeline/event-rows.ts";
import { noSnapshots, workloadPage } from "../../../../src/web/views/workload-page.ts";
import { eventOf, stateOf, vmOf } from "../../web/sample-state.ts";

const nothing = Buffer.alloc(0);
const plain = (_: string, text: string): string => text;
const strategies = ["manual", "most-available", "bin-pack", "round-robin", "spread", "locality"];

function endedVm(how: string, strategy: string) {
  const exit = JSON.stringify({ how, code: 0, signal: null });
  return vmOf("a", { exit, placement: JSON.stringify({ strategy, node: "n1", score: 2048, rejected: [] }) });
}

test("`vm status` says in words how a VM has ended and why it is on its worker, and its JSON has the terms", () => {
  const { text, json } = vmStatus({ ...decode(readVmResponse, nothing), vm: endedVm("host-stop", "manual") });
  expect(text(plain)).toMatch(/^ended +it was asked to stop$/m);
  expect(text(plain)).toMatch(/^placement +worker chosen by a user; 2 GiB left free$/m);
  expect(json).toMatchObject({ exit: { how: "host-stop", code: 0 }, placement: { strategy: "manual" } });
});

test("neither `vm status` nor the page says that a worker has the disk of a VM in Ceph", () => {
  const shownWith = (details: object): string => {
    const vm = { ...endedVm("host-stop", "manual"), diskMib: 4, details: JSON.stringify(details) };
    const state = stateOf([vm]);
    const page = workloadPage(state, state.workloads.vm.get("a")!, { story: null, snapshots: noSnapshots });
    return vmStatus({ ...decode(readVmResponse, nothing), vm }).text(plain) + JSON.stringify(page);
  };
  const hasDisk = /it already had a copy of the disk|"it has the disk"/g;
  expect(shownWith({}).match(hasDisk)).toEqual(["it already had a copy of the disk", '"it has the disk"']);
  expect(shownWith({ sharedPool: "big" })).toMatch(/stored in +Ceph pool big.*"sharedPool":"big"/s);
  expect(shownWith({ sharedPool: "big" })).not.toMatch(hasDisk);
});

test.each(exitReasons.map((how, at) => [how, strategies[at % strategies.length]!]))(
  "neither `vm inspect` nor the page shows the terms %s and %s",
  (how, strategy) => {
    const vm = endedVm(how, strategy);
    const events = [
      eventOf({ kind: "vm", subject: "a", what: "placed", text: eventWordings["vm-placed"](strategy, "running") }),
      eventOf({ kind: "vm", subject: "a", what: "stopped", text: eventWordings["vm-end"](how, 0, null, null) }),
    ];
    const state = stateOf([vm], { events });
    const shown = [
      vmInspected({ ...decode(readVmInspectResponse, nothing), vm, history: JSON.stringify(events) }).text(plain),
      JSON.stringify(workloadPage(state, state.workloads.vm.get("a")!, { story: null, snapshots: noSnapshots })),
      JSON.stringify(eventRows(events, String, { hasDetails: true })),
    ];
    for (const text of shown) expect(text).not.toMatch(new RegExp(`${how},|code 0|placed by|\\b${strategy}\\b`));
  },
);
