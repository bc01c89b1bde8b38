/** The firmware of a new VM whose request names none. */

import { findImage } from "../../../machine/decisions/image.ts";
import type { VmCommand } from "../../../machine/model/commands.ts";
import { levelOf } from "../../../machine/model/level.ts";
import type { MachineState } from "../../../machine/state/state.ts";
import { pcLevel } from "../../../machine/model/pc-settings.ts";

type Create = Extract<VmCommand, { kind: "vm-create" }>;

/** Lets a VM that boots by UEFI keep its variables. Existing and restored VMs keep the machine that they have. */
export function withKeptVariables(state: MachineState, command: Create): Create {
  const { spec } = command;
  if (spec.firmware !== undefined || spec.driver !== "qemu" || levelOf(state) < pcLevel) return command;
  const { boot, disk } = findImage(state, spec.image, spec.imageDigest)?.manifest ?? {};
  const hasDisk = spec.diskMib > 0 || disk !== undefined;
  return boot?.firmware === "uefi" && hasDisk ? { ...command, spec: { ...spec, firmware: "uefi" } } : command;
}
