import { expect, test } from "vitest";
import { simulate } from "../../../src/sim/simulate.ts";
import type { SimulationParts } from "../../../src/sim/simulation-parts.ts";
import { expectValidResult } from "./valid-result.ts";

/**
 * Workers have little room, some VMs preempt others, some starts hang, and the seed selects the faults. At the end of
 * each run, every start is confirmed or rolled back, every preempted VM has ended, and no VM waits although there is
 * room.
 */
test("reservations and preemption, with faults by seed (rows W2, W4)", { timeout: 900_000 }, async () => {
  const seen = { rollbacks: 0, preemptions: 0 };
  for (let seed = 1; seed <= 10; seed += 1) {
    // With many requests, room becomes scarce. With few, a start that hangs is not preempted and reaches its time
    // limit.
    const load = seed % 2 === 0 ? { thinkMs: 40, vmShare: 0.8 } : { thinkMs: 600, vmShare: 0.7 };
    const script = ({ world }: SimulationParts): void => void (seed % 2 === 1 && (world.hangChance = 0.4));
    const result = simulate({
      seed,
      nodes: 3,
      seconds: 20,
      faults: ["loss", "crash", "pause", "isolate-leader"],
      ...load,
      leases: true,
      scarce: true,
      script,
    });
    await expectValidResult(result);
    seen.rollbacks += result.stats.rollbacks;
    seen.preemptions += result.stats.preemptions;
  }
  expect(seen.rollbacks).toBeGreaterThan(0);
  expect(seen.preemptions).toBeGreaterThan(0);
});
