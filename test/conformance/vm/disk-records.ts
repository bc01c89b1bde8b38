/** What a cluster would say about the files of a VM, for tests that have none. */

import type { RunDirectories } from "../../../src/daemon/host/run-directories.ts";
import { permitFill } from "../../../src/daemon/worker/disks/fill-permit.ts";
import type { DiskRecords, RunDir } from "../../../src/drivers/driver.ts";
import { permitDestruction } from "../../../src/drivers/disks/volumes/disk-gate.ts";

/** By default the VM is deleted, so the gate lets its files go. */
export function withRecords(dir: RunDir, given: Partial<DiskRecords> = {}): RunDir {
  const records: DiskRecords = {
    standing: () => "discarded",
    layout: () => undefined,
    askOwner: async () => undefined,
    keep: async () => {},
    trace: () => {},
    traceCall: () => {},
    ...given,
  };
  return { ...dir, records: () => records };
}

/** Like `withRecords`, for all directories of a node. */
export function allWithRecords(runs: RunDirectories): RunDirectories {
  return { ...runs, of: (...asked) => withRecords(runs.of(...asked)) };
}

/** Returns a permit of the gate for files that the cluster has released. */
export async function permitFor(dir: RunDir, kind: "fill" | "delete") {
  return kind === "fill"
    ? permitFill(withRecords(dir), async () => "older")
    : permitDestruction(withRecords(dir), { kind });
}
