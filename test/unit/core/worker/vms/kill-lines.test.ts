/** The reasons of kills that follow a restart of the daemon, or that the executor has not asked for. */

import { expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { create, name } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

const found = { kind: "running", name: "web", generation: 1, pid: 7, launchedMs: 0 } as const;

/** Returns the lines about ends, each as its event and its reason. */
function ends({ traced }: Scenario): readonly string[] {
  return traced.flatMap((line) =>
    line.event === "KillVm" || line.event === "VmEnded" ? [`${line.event} ${line.reason ?? "without reason"}`] : [],
  );
}

test.each([
  ["not-owner", "n2", found],
  ["survivor", "n1", { ...found, hasNoDeadline: true }],
])("an adopted process is ended with the reason %s", (reason, node, process) => {
  const run = new Scenario();
  run.log.accept(create("web", { node }));
  run.restart("web", process);
  expect(ends(run)).toEqual([`KillVm ${reason}`, `VmEnded ${reason}`]);
});

test.each([
  { kind: "vm-stop", force: false },
  { kind: "vm-delete" },
  { kind: "vm-pause" },
  { kind: "vm-restart", force: false },
])("after $kind, only the owner writes that it stops a VM", (command) => {
  const run = new Scenario();
  run.log.accept(create("web", { node: "n2" }));
  const { uuid, generation } = run.log.state.vms.get(name("web"))!;
  const report = { kind: "vm-report", name: name("web"), uuid, node: "n2", generation, observed: "running" } as const;
  run.log.accept({ ...report, exit: null, failure: null });
  run.log.accept({ ...command, name: name("web") } as Command);
  run.restart("web", found);
  expect(ends(run)).toEqual(["KillVm not-owner", "VmEnded not-owner"]);
});

test("a guest that an earlier daemon has reported as ended is ended with that reason", () => {
  const run = new Scenario();
  run.ask(create("web", { node: "n1" }));
  const { uuid, generation } = run.log.state.vms.get(name("web"))!;
  const report = { kind: "vm-report", name: name("web"), uuid, node: "n1", generation, observed: "failed" } as const;
  run.ask({ ...report, exit: null, failure: "it has crashed" });
  expect(ends(run)).toEqual(["KillVm reported-ended", "VmEnded reported-ended"]);
});

test.each([
  ["host-stop", "VmEnded outside"],
  ["crash", "VmEnded without reason"],
] as const)("an end by %s that the executor has not asked for is %s", (how, line) => {
  const run = new Scenario();
  run.ask(create("web", { node: "n1" }));
  run.end("web", exited(how));
  expect(ends(run)).toEqual([line]);
});
