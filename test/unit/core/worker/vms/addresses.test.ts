import { expect, test } from "vitest";
import { addressesOf } from "../../../../../src/core/state-machine/model/networks/vm-network.ts";
import { getVm } from "../../../../../src/core/state-machine/state/query.ts";
import { create } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

const addresses = (run: Scenario): readonly string[] => addressesOf(getVm(run.log.state, "web")!);

test("the addresses of a guest are reported when they change, and asked for ever more rarely", () => {
  const run = new Scenario();
  run.results.set("find-addresses", []); // the guest has none yet
  expect(run.ask(create("web", { node: "n1", driver: "qemu" }))).not.toContain("submit address-report");
  run.results.set("find-addresses", ["10.0.0.77"]);
  expect([run.pass(1_000), addresses(run)]).toEqual([["submit address-report"], ["10.0.0.77"]]);
  expect(run.pass(600_000)).toEqual([]);
  run.results.set("find-addresses", ["10.0.0.78"]);
  run.pass(60_000);
  expect(addresses(run)).toEqual(["10.0.0.78"]);
  run.end("web", exited("crash"));
  expect(run.pass(60_000)).toEqual([]);
});

test("a guest whose agent does not know its addresses is asked once", () => {
  const run = new Scenario();
  run.ask(create("web", { node: "n1", driver: "qemu" }));
  run.results.set("find-addresses", ["10.0.0.77"]);
  expect([run.pass(600_000), addresses(run)]).toEqual([[], ["10.0.2.15"]]);
});
