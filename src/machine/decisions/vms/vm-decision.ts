/** Dispatches commands about VMs to their decisions. */

import { unreachable } from "../../../base/assert.ts";
import type { HealthReport, SteadyReport, VmCommand } from "../../model/commands.ts";
import type { Decision } from "../../model/decision.ts";
import { decideLiveMigration } from "../migrations/live-migration.ts";
import { decideReassign } from "../failover/lease.ts";
import { decideMigrate, decideSwitch } from "../migrations/migration.ts";
import { decidePreempt } from "../placement/preemption.ts";
import { decideRescue } from "../failover/rescue.ts";
import { decideRollback } from "./rollback.ts";
import type { MachineState } from "../../state/state.ts";
import { decideRetry } from "./task.ts";
import { decideRename, decideSet } from "./vm-change.ts";
import { decideHealth, decideSteady } from "./vm-health.ts";
import { decideReport } from "./vm-report.ts";
import { decideCreate, decideDelete, decidePause, decideRestart, decideResume, decideStart, decideStop } from "./vm.ts";
import { decideAdmit } from "../placement/waiting.ts";
import { decideWithStorage } from "../disks/pool-rules.ts";

/** Decides a command about a VM at entry `index`. */
export function decideVm(
  state: MachineState,
  command: VmCommand | HealthReport | SteadyReport,
  index: number,
): Decision {
  switch (command.kind) {
    case "vm-create":
      return decideCreate(state, command, index);
    case "vm-start":
      return decideStart(state, command, index);
    case "vm-stop":
      return decideStop(state, command, index);
    case "vm-pause":
      return decidePause(state, command, index);
    case "vm-resume":
      return decideResume(state, command, index);
    case "vm-restart":
      return decideRestart(state, command, index);
    case "vm-delete":
      return decideDelete(state, command, index);
    case "vm-set":
      return decideSet(state, command, index);
    case "vm-rename":
      return decideRename(state, command, index);
    case "vm-report":
      return decideReport(state, command, index);
    case "health-report":
      return decideHealth(state, command, index);
    case "steady-report":
      return decideSteady(state, command, index);
    case "vm-migrate": {
      const { rescue } = command;
      return rescue === undefined
        ? decideWithStorage(state, command, (wanted) => decideMigrate(wanted, command, index))
        : decideRescue(state, { ...command, rescue }, index);
    }
    case "vm-carry":
      return decideWithStorage(state, command, (wanted) => decideLiveMigration(wanted, command, index));
    case "vm-hand-over":
    case "vm-keep":
      return decideLiveMigration(state, command, index);
    case "vm-switch":
      return decideSwitch(state, command, index);
    case "vm-retry":
      return decideRetry(state, command, index);
    case "vm-rollback":
      return decideRollback(state, command, index);
    case "vm-preempt":
      return decidePreempt(state, command, index);
    case "vm-admit":
      return decideAdmit(state, command, index);
    case "vm-reassign":
      return decideReassign(state, command, index);
    default:
      return unreachable(command);
  }
}
