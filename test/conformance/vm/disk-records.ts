/** What a cluster would say about the files of a VM, for tests that have none. */

import type { DiskRecords, RunDir } from "../../../src/vm/driver.ts";

/** By default the VM is deleted, so the gate lets its files go. */
export function withRecords(dir: RunDir, given: Partial<DiskRecords> = {}): RunDir {
  const records: DiskRecords = {
    standing: () => "discarded",
    layout: () => undefined,
    mayRollBack: () => false,
    askOwner: async () => undefined,
    examineCopy: async () => {},
    keep: async () => {},
    trace: () => {},
    ...given,
  };
  return { ...dir, records: () => records };
}
