/** Connects the gate (`drivers/disks/volumes/disk-gate.ts`) to the log, the trace and the other workers. */

import type { OwnFileFinding } from "../../../core/state-machine/model/disks/destruction.ts";
import { hasVolume } from "../../../core/state-machine/model/disks/volume-record.ts";
import { argumentTraceLevel, levelOf } from "../../../core/state-machine/model/level.ts";
import { ownFileInLog, standingOf } from "../../../core/state-machine/state/disk-standing.ts";
import { getVmByUuid } from "../../../core/state-machine/state/query.ts";
import { destroyedFileLine, destructionLine } from "../../../core/loops/destruction-line.ts";
import type { TracedDiskStep } from "../../../trace/event.ts";
import type { DiskRecords } from "../../../drivers/driver.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { DiskChecks } from "./disk-checks.ts";

type Options = Pick<ExecutorOptions, "self" | "state" | "trace" | "group" | "askOwner">;

export function diskRecordsOf(options: Options, uuid: string, disks: DiskChecks): DiskRecords {
  const { self, state, trace, group } = options;
  const write = (line: TracedDiskStep | undefined): void => {
    if (line === undefined) return;
    trace.append(group, line);
    trace.flush();
  };
  return {
    async keep() {
      const vm = getVmByUuid(state(), uuid);
      if (vm !== undefined) await disks.keep(vm, "damaged");
    },
    standing: () => standingOf(state(), uuid, self),
    layout() {
      const spec = getVmByUuid(state(), uuid)?.spec;
      return spec !== undefined && hasVolume(spec) ? spec : undefined;
    },
    askOwner: () => askOwner(options, uuid),
    trace: (step, ground, stamps) => write(destructionLine(state(), uuid, self, step, ground, stamps)),
    traceCall: (step, file) => write(destroyedFileLine(state(), uuid, self, step, file)),
  };
}

async function askOwner(options: Options, uuid: string): Promise<OwnFileFinding | undefined> {
  const vm = getVmByUuid(options.state(), uuid);
  if (vm === undefined) return undefined;
  const known = ownFileInLog(options.state(), vm);
  if (known !== undefined) return { ownFile: known };
  const { hasData, ownFile, ownStamp, isChecking } = await options.askOwner(vm);
  const hasMoved = getVmByUuid(options.state(), uuid)?.owner !== vm.owner;
  if (hasData === undefined || isChecking === true || hasMoved) return undefined;
  if (ownFile !== undefined) return { ownFile, stamp: ownStamp };
  if (!hasData) return { ownFile: "damaged" };
  // A worker that has not applied the copy's row yet says only whether the file exists.
  return levelOf(options.state()) < argumentTraceLevel ? { ownFile: "sound" } : undefined;
}
