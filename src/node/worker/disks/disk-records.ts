/** Connects the gate (`vm/volumes/disk-gate.ts`) to the log, the trace and the other workers. */

import { briefMs } from "../../../base/time-limits.ts";
import type { OwnFile } from "../../../machine/model/disks/destruction.ts";
import { hasVolume } from "../../../machine/model/disks/volume-record.ts";
import { layoutLevel, levelOf } from "../../../machine/model/level.ts";
import { ownFileInLog, standingOf } from "../../../machine/state/disk-standing.ts";
import { getVmByUuid } from "../../../machine/state/query.ts";
import { destructionLine } from "../../../shell/destruction-line.ts";
import type { DiskRecords } from "../../../vm/driver.ts";
import type { ExecutorOptions } from "../executor-options.ts";
import type { DiskChecks } from "./disk-checks.ts";

type Options = Pick<ExecutorOptions, "self" | "machine" | "trace" | "group" | "askOwner" | "requests">;

export function diskRecordsOf(options: Options, uuid: string, disks: DiskChecks): DiskRecords {
  const { self, machine, trace, group } = options;
  return {
    async examineCopy({ isUrgent, confirmed }) {
      if (!isUrgent) await options.requests.linearize(briefMs);
      return disks.examineCopy(uuid, confirmed);
    },
    async keep() {
      const vm = getVmByUuid(machine(), uuid);
      if (vm !== undefined) await disks.keep(vm, "damaged");
    },
    standing: () => standingOf(machine(), uuid, self),
    layout() {
      const spec = getVmByUuid(machine(), uuid)?.spec;
      return spec !== undefined && hasVolume(spec) ? spec : undefined;
    },
    mayRollBack: () => levelOf(machine()) < layoutLevel,
    askOwner: () => askOwner(options, uuid),
    trace(step, ground) {
      const line = destructionLine(machine(), uuid, self, step, ground);
      if (line === undefined) return;
      trace.append(group, line);
      trace.flush();
    },
  };
}

async function askOwner(options: Options, uuid: string): Promise<OwnFile | undefined> {
  const vm = getVmByUuid(options.machine(), uuid);
  if (vm === undefined) return undefined;
  const known = ownFileInLog(options.machine(), vm);
  if (known !== undefined) return known;
  const { hasData, ownFile, isChecking } = await options.askOwner(vm);
  const hasMoved = getVmByUuid(options.machine(), uuid)?.owner !== vm.owner;
  if (hasData === undefined || isChecking === true || hasMoved) return undefined;
  // Release 0.5.0 says only whether the file exists.
  return ownFile ?? (hasData ? "sound" : "damaged");
}
