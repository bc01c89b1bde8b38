/** Reports to `cluster validate` what only the worker of a test guest can observe. Other VMs have no such reports. */

import type { Measurements } from "../../state-machine/model/cluster/validation-record.ts";
import { getVmByUuid } from "../../state-machine/state/query.ts";
import { submitted } from "./restart.ts";
import { workBeside } from "./work.ts";
import type { Worker } from "./worker.ts";

export function reportMeasurement(worker: Worker, uuid: string, measured: Measurements): void {
  const run = getVmByUuid(worker.state, uuid)?.spec.validation?.run;
  if (run !== undefined) workBeside(worker, submitted(worker, { kind: "validation-measure", run, uuid, measured }));
}

export function reportReplicaFailure(worker: Worker, uuid: string, error: string): void {
  const failures = (getVmByUuid(worker.state, uuid)?.trial?.replica?.failures ?? 0) + 1;
  reportMeasurement(worker, uuid, { replica: { failures, error: error.slice(0, 1_000) } });
}
