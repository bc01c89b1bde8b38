/** The stop timeout of a new VM whose request names none. */

import { bootOf } from "../../../core/state-machine/decisions/vms/pc.ts";
import type { VmCommand } from "../../../core/state-machine/model/commands.ts";
import { systemStopTimeoutMs } from "../../../core/state-machine/model/vms/stop-timeout.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";

type Create = Extract<VmCommand, { kind: "vm-create" }>;

/** Gives a whole operating system time to shut down. */
export function withStopTimeout(state: ReplicatedState, command: Create): Create {
  const { spec } = command;
  if (spec.stopTimeoutMs !== undefined) return command;
  if (bootOf(state, spec) === undefined) return command;
  return { ...command, spec: { ...spec, stopTimeoutMs: systemStopTimeoutMs } };
}
