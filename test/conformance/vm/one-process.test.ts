/** If the worker made a mistake, the machine would still not start a VM twice, or replace the disk of a running one. */

import { dirname } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { InvariantViolation } from "../../../src/base/assert.ts";
import { stateFromRows } from "../../../src/core/state-machine/state/state.ts";
import type { ExecutorOptions } from "../../../src/daemon/worker/executor-options.ts";
import { LocalVms, type VmWorker } from "../../../src/daemon/worker/local-vms.ts";
import { JobGrants } from "../../../src/core/loops/job-grants.ts";
import type { VmHandle } from "../../../src/drivers/driver.ts";
import { runDirectory } from "../../../src/drivers/run-directory.ts";
import { Fixture, forced } from "./fixture.ts";

const fixture = new Fixture("process");
afterAll(() => fixture.end());

/** The grants of a worker that admits every job, so many times. */
function carelessGrants(times: number): JobGrants {
  const grants = new JobGrants((event) => {
    if (event.kind !== "job-asked") return;
    for (let count = 0; count < times; count++) grants.carryOut({ kind: "grant-job", id: event.job.id });
  });
  return grants;
}

test.each(["is being launched", "runs"])("nothing starts or replaces a VM that %s", async (stage) => {
  const { uuid, dir, spec } = fixture.vm();
  const runs = { of: (uuid: string) => runDirectory(dirname(dir.path), uuid) };
  const state = () => stateFromRows([]);
  const options = { drivers: new Map([["process", fixture.driver()]]), runs, state } as unknown as ExecutorOptions;
  const vms = new LocalVms(options, () => ({ grants: carelessGrants(1) }) as VmWorker);
  const launch = { kind: "launch", uuid, spec, generation: 1, leaseUntilMs: undefined, incoming: "none" } as const;
  const launched = vms.perform(launch);
  if (stage === "runs") await launched;

  const requests = ["adopt", "check-volume", "make-volume", "delete-copy", "remove-directory"] as const;
  const work = vi.fn<() => Promise<void>>();
  const outcomes = await Promise.allSettled([
    vms.perform(launch),
    ...requests.map((kind) => vms.perform({ kind, uuid, spec, hasRun: true } as never)),
    ...(["restore", "relocate", "resync"] as const).map((kind) => vms.asJob(uuid, kind, work)),
  ]);
  await launched;

  expect(await (vms.handleOf(uuid) as VmHandle).stop(forced)).toMatchObject({ how: "host-kill" });
  expect(outcomes).toEqual(outcomes.map(() => ({ status: "rejected", reason: expect.any(InvariantViolation) })));
  expect(work).not.toHaveBeenCalled();
});

test("a job that is granted twice runs once", () => {
  const granted = vi.fn<() => void>();
  const ask = () => carelessGrants(2).ask({ uuid: "u", kind: "restore", user: "" }, granted, granted);
  expect(ask).toThrow(InvariantViolation);
  expect(granted).toHaveBeenCalledOnce();
});
