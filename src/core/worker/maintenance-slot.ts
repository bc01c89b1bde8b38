/** What a machine does in its own slot of a round of maintenance (row W14, `round-record.ts`). */

import {
  machineName,
  type RoundCommand,
  type RoundRecord,
  type MaintenanceSlot,
} from "../state-machine/model/cluster/round-record.ts";
import type { DrainProgress } from "./departures.ts";

/** What has become of a command that this machine has started. `lost`: it has no process and no exit status. */
export type CommandState =
  | { readonly kind: "running" | "lost" }
  | { readonly kind: "ended"; readonly status: number; readonly output: string };

export interface SlotView {
  readonly round: RoundRecord;
  readonly turn: MaintenanceSlot;
  /** Identifies this process of the daemon, and this boot of its machine. */
  readonly own: NonNullable<MaintenanceSlot["claim"]>;
  /** Whether this process has started the command of this step. */
  readonly hasStarted: boolean;
  /** From the settings of the node. */
  readonly mayRun: boolean;
  readonly rebootCommand: string | null;
  readonly drain: DrainProgress;
  /** The node is no worker, or has a lease. */
  readonly isReady: boolean;
  /** Returns the state of the command of this step. */
  readonly command: () => CommandState;
  /** Returns whether the command of any round still runs here. */
  readonly isBusy: () => boolean;
}

export type SlotEffect = RoundCommand | { readonly kind: "start"; readonly script: string } | null;

/** Returns why the settings of a node do not allow the round, or null. */
export function settingProblem(
  name: string,
  { run, reboot }: Pick<RoundRecord["settings"], "run" | "reboot">,
  { mayRun, mayReboot }: { readonly mayRun: boolean; readonly mayReboot: boolean },
): string | null {
  const advice = (setting: string): string =>
    `add \`${setting}\` to its settings, and run \`blixard node reload\` there`;
  if (run !== undefined && !mayRun) return `${name} does not allow --run; ${advice("maintenance-run: yes")}`;
  return reboot && !mayReboot
    ? `${name} has no command for a reboot; ${advice("reboot-command: systemctl reboot")}`
    : null;
}

export function slotEffect(view: SlotView): SlotEffect {
  const { round, turn, own, drain, mayRun, rebootCommand } = view;
  const name = machineName(round, turn.node);
  const next = { kind: "maintenance-step", round: round.sinceIndex, node: turn.node, from: turn.step } as const;
  const fail = (reason: string): RoundCommand => {
    return { kind: "maintenance-fail", round: round.sinceIndex, at: turn.sinceIndex, reason: reason.slice(0, 2_000) };
  };
  const forbidden = settingProblem(name, round.settings, { mayRun, mayReboot: rebootCommand !== null });
  if (turn.step === "drain" || turn.step === "run" || turn.step === "reboot") {
    // A VM may have started here since the drain.
    if (forbidden !== null || drain.kind === "moving") return forbidden === null ? null : fail(forbidden);
    if (drain.kind === "blocked") return fail(`${name} cannot be drained: ${drain.reason}`);
    if (view.isBusy()) return fail(`the command of an earlier round still runs on ${name}`);
    return turn.step === "drain" ? next : { ...next, claim: own };
  }
  if (turn.step !== "running" && turn.step !== "rebooting") return null;
  if (turn.claim?.process === own.process && !view.hasStarted) {
    const script = (turn.step === "running" ? round.settings.run : rebootCommand) ?? "";
    return forbidden === null ? { kind: "start", script } : fail(forbidden);
  }
  if (turn.step === "rebooting" && turn.claim?.boot !== own.boot) return view.isReady ? next : null;
  const command = view.command();
  if (turn.step === "rebooting") {
    // The shutdown itself may end the command by a signal.
    const hasFailed = command.kind === "ended" && command.status > 0 && command.status < 128;
    return hasFailed
      ? fail(`the reboot command of ${name} ended with status ${command.status}: ${command.output}`)
      : null;
  }
  if (command.kind === "lost") return fail(`the command on ${name} has left no exit status, and is not started again`);
  if (command.kind !== "ended") return null;
  return command.status === 0
    ? next
    : fail(`the command on ${name} ended with status ${command.status}: ${command.output}`);
}
