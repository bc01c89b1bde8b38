/**
 * The state changes while a worker waits. Its next trace line must be true of the state that it has applied by then.
 */

import { expect, test } from "vitest";
import { newestLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { create, name } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

const web = name("web");
const rename = { kind: "vm-rename", name: web, newName: name("shop") } as const;

function running(self = "n1"): Scenario {
  const run = new Scenario(self, newestLevel);
  run.ask(create("web", { node: "n1" }));
  return run;
}

test("the end of a VM that is renamed during its adoption has the new name", () => {
  const run = running();
  run.ask({ kind: "vm-stop", name: web, force: true });
  run.deferred.add("adopt");
  run.restart("web", { kind: "absent" });
  run.ask(rename);
  run.succeed("adopt", { kind: "ended", generation: 1, exit: exited("host-kill"), wasUp: true });
  expect(run.traced.at(-1)).toMatchObject({ event: "VmEnded", vm: "shop" });
});

test("a report about a VM that is renamed while its process ends has the new name, like its line", () => {
  const run = running();
  run.deferred.add("stop").add("submit");
  run.ask({ kind: "vm-stop", name: web, force: true });
  const { uuid, generation } = run.log.state.vms.get(web)!;
  // An earlier daemon has sent this report.
  const report = { kind: "vm-report", name: web, uuid, node: "n1", generation, observed: "stopped" } as const;
  run.log.accept({ ...report, exit: null, failure: null });
  run.log.accept(rename);
  run.succeed("stop");
  run.end("web", exited("host-kill"));
  expect(run.traced.slice(-2)).toMatchObject([
    { event: "VmEnded", vm: "shop" },
    { event: "ReportVm", vm: "shop" },
  ]);
  expect(run.submitted.at(-1)).toMatchObject({ kind: "vm-report", name: "shop" });
});

test("a pause that a newer request has overtaken has no line", () => {
  const run = running();
  run.deferred.add("pause");
  run.ask({ kind: "vm-pause", name: web });
  run.ask({ kind: "vm-resume", name: web });
  const lines = run.succeed("pause");
  expect(lines).not.toContain("trace PauseVm 2");
  expect(lines).toContain("submit vm-report running");
});

test("a process that ends while it is paused is not called paused", () => {
  const run = running();
  run.deferred.add("pause");
  run.ask({ kind: "vm-pause", name: web });
  run.end("web", exited("crash"));
  expect(run.succeed("pause").find((line) => line.startsWith("trace"))).toBe("trace ReportVm 2 failed");
});

test("a process that ends while it is resumed is not called starting", () => {
  const run = running();
  run.ask({ kind: "vm-pause", name: web });
  run.deferred.add("ask-guest");
  run.ask({ kind: "vm-resume", name: web });
  run.end("web", exited("crash"));
  expect(run.succeed("ask-guest", false).find((line) => line.startsWith("trace"))).toBe("trace ReportVm 3 failed");
});

test("no process waits for the memory of a move that has ended while its image was fetched", () => {
  const run = new Scenario("n2");
  run.ask(create("web", { node: "n1", driver: "qemu", diskMib: 0 }));
  const { uuid, generation } = run.log.state.vms.get(web)!;
  const report = { kind: "vm-report", name: web, uuid, node: "n1", generation, observed: "running" } as const;
  run.ask({ ...report, exit: null, failure: null });
  run.deferred.add("bring-image");
  run.ask({ kind: "vm-carry", name: web, to: "n2" });
  run.log.accept({ kind: "vm-stop", name: web, force: true });
  expect(run.succeed("bring-image")).toEqual([]);
});
