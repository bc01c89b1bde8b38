/** A trace line that is built from a record which was read before a wait accuses an honest run. */

import { expect, test } from "vitest";
import { bundled, type SourceMistake } from "./planted-sources.ts";
import { runWithSlowVms } from "./slow-vms.ts";
import { expectValidResult, verifyResult } from "./valid-result.ts";

const seeds = [1, 2, 3, 4];

test("runs are accepted in which VMs change while their workers wait", { timeout: 300_000 }, async () => {
  for (const seed of seeds) await expectValidResult(runWithSlowVms(seed));
});

const mistakes: Readonly<Record<string, SourceMistake>> = {
  "a line has the name from before a wait": {
    file: "core/worker/vms/work.ts",
    right: "getVmByUuid(worker.state, uuid)?.spec.name ?? known",
    wrong: "known",
    caughtBy: ["VmEnded", "AdoptVm"],
  },
  "a line has the request from before a wait": {
    file: "core/worker/vms/vm-check.ts",
    right: "isSuperseded(worker.state, vm) || ",
    wrong: "",
    caughtBy: ["PauseVm"],
  },
};

test.each(Object.entries(mistakes))("the simulator finds that %s", { timeout: 300_000 }, async (_what, mistake) => {
  const planted = await bundled<typeof import("./slow-vms.ts")>("test/proofs/simulation/slow-vms.ts", mistake);
  let refused: string | undefined;
  for (let seed = 1; seed <= 20 && refused === undefined; seed++) {
    const verdict = await verifyResult(planted.runWithSlowVms(seed));
    if (verdict.kind === "rejected") refused = verdict.event?.event;
  }
  expect(mistake.caughtBy).toContain(refused);
});
