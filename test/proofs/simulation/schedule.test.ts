import { expect, test } from "vitest";
import { optionsOf, parseScenario, recordedScenario } from "../../../src/sim/scenario.ts";
import { shrink } from "../../../src/sim/shrink.ts";
import { simulate } from "../../../src/sim/simulate.ts";
import { plantedBug } from "../../../src/sim/planted/planted-bugs.ts";
import { failureOf } from "../../../src/cli/checks/simulated-run.ts";
import { checkedScenario } from "../../../src/cli/checks/simulated-failure.ts";
import { specDirectory } from "./specification.ts";

/** Faults are drawn as steps of a scenario, so that a random run can be saved, repeated and reduced. */
test("the recorded schedule of a run gives the same trace when it is replayed", { timeout: 300_000 }, () => {
  for (const seed of [3, 8, 22, 31]) {
    const options = { seed, nodes: 5, seconds: 15, faults: "swarm", upgrade: seed === 8 } as const;
    const run = simulate(options);
    expect(run.schedule.length).toBeGreaterThan(5);
    const written = JSON.stringify(recordedScenario(options, run, {}));
    expect(simulate(optionsOf(parseScenario(written, "written"))).traceHash, `seed ${seed}`).toBe(run.traceHash);
  }
});

test("a failure is reduced to a small scenario that fails in the same way", { timeout: 900_000 }, async () => {
  const options = { seed: 7, nodes: 5, seconds: 10, faults: "swarm", vmShare: 0, clients: 4, thinkMs: 40 } as const;
  const bug = () => plantedBug("own-vote-counted-twice");
  const recorded = recordedScenario(options, simulate({ ...options, planted: bug() }), {});
  const failed = failureOf(await checkedScenario(recorded, bug(), specDirectory));
  expect(failed).toBe("BecomeLeader");
  let trials = 0;
  const small = await shrink(recorded, {
    mayContinue: () => trials < 40,
    trial: async (scenario) => {
      trials += 1;
      const missed = new Set<unknown>();
      const played = await checkedScenario(scenario, bug(), specDirectory, (step) => missed.add(step));
      return failureOf(played) === failed ? scenario.steps.filter((step) => !missed.has(step)) : undefined;
    },
  });
  expect(small.steps.length).toBeLessThan(recorded.steps.length);
  expect(failureOf(await checkedScenario(small, bug(), specDirectory))).toBe(failed);
});
