/** A launch may take longer than a lease (row W6). */

import { expect, test } from "vitest";
import { create } from "../../state-machine/state-log.ts";
import { Scenario } from "./scenario.ts";

test("a renewal of the lease goes to a launch in progress, and not to one that has failed", () => {
  const run = new Scenario();
  run.handle({ kind: "lease-renewed", untilMs: 20_000 });
  run.deferred.add("launch");
  run.ask(create("web", { node: "n1" }));
  expect(() => run.idOf("renew")).toThrow("nothing waits");

  run.handle({ kind: "lease-renewed", untilMs: 22_000 });
  const renewal = run.idOf("renew");
  expect(renewal).toBeGreaterThan(run.idOf("launch"));

  run.mayRun = false;
  run.fail("launch", "the disk is full");
  run.handle({ kind: "lease-renewed", untilMs: 24_000 });
  expect(run.idOf("renew")).toBe(renewal);
});
