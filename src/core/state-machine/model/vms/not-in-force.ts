/**
 * The settings of a VM that the log has stored, but that its guest does not have (row V1).
 *
 * Most changes wait for the next start. Those of who reaches the guest apply at once: its firewall rules, its published
 * ports, and the links of the interfaces that it loses (`access-change.ts`). The entry of such a change marks it as
 * *unconfirmed*. The worker carries it out, reads the result back, and submits `access-report`, which removes the mark.
 * So every node can tell what is in force, also while the worker is down.
 */

import { UserError } from "../../../../base/errors.ts";
import { shortName, titleOf } from "../../../../base/workload-name.ts";
import type { Name, NodeId } from "../names.ts";
import type { VmRecord } from "../records.ts";
import type { SettingName } from "./vm-settings.ts";
import { pendingSettings } from "./vm-size.ts";

/** From this level on, published ports and the links of interfaces change at once, and the worker confirms that. */
export const accessLevel = 10;

export const accessSettings: readonly SettingName[] = ["network", "publish", "allow", "offline"];

/** The owner has found that the guest has all changes of its access up to the entry `index`. */
export interface AccessReport {
  readonly kind: "access-report";
  readonly name: Name;
  readonly uuid: string;
  readonly node: NodeId;
  readonly index: number;
}

export interface NotInForce {
  readonly setting: string;
  /** `next-start`: it is meant to wait. `unconfirmed`: it should apply now, and the former access may go on. */
  readonly why: string;
  /** For people. */
  readonly reason: string;
}

/** `problem`: why the worker has not confirmed the access, if that is known. */
export function notInForceOf(vm: VmRecord, hasProcess: boolean, problem?: string): readonly NotInForce[] {
  if (vm.unconfirmed === undefined && vm.next === undefined) return [];
  const unconfirmed = hasProcess ? (vm.unconfirmed?.settings ?? []) : [];
  const isUnplugged = (setting: SettingName): boolean =>
    vm.next?.unplugged !== undefined && (setting === "network" || setting === "offline");
  return [
    ...unconfirmed.map((setting) => ({
      setting,
      why: "unconfirmed",
      reason: problem ?? "its worker has not confirmed it",
    })),
    ...pendingSettings(vm)
      .filter((setting) => !unconfirmed.includes(setting))
      .map((setting) => ({
        setting,
        why: "next-start",
        reason: isUnplugged(setting) ? "each interface that it loses has no link until then" : "",
      })),
  ];
}

export interface ForceVerdict {
  /** Names the settings that wait for the next start, which is no failure. */
  readonly note: string | undefined;
  /** The reason of the trouble `not-in-force`. */
  readonly trouble: string | undefined;
  /** Ends a command that has asked for these settings. */
  readonly error: UserError | undefined;
}

/** Turns the list into what all front ends say. `name` is that of the VM, with its kind. */
export function verdictOn(name: string, all: readonly NotInForce[]): ForceVerdict {
  const clauseOf = (items: readonly NotInForce[]): string | undefined => {
    const reasons = [...new Set(items.map(({ reason }) => reason))].filter((reason) => reason !== "");
    const settings = items.map(({ setting }) => setting).join(", ");
    return items.length === 0 ? undefined : [settings, ...reasons].join("; ");
  };
  const waiting = clauseOf(all.filter(({ why }) => why === "next-start"));
  // A later release may know further causes.
  const trouble = clauseOf(all.filter(({ why }) => why !== "next-start"));
  const next = `The cluster keeps trying; see \`blixard vm status ${shortName(name)}\`. \`blixard vm stop\` ends all access.`;
  const message = `the change of ${titleOf(name)} is stored, but its former access may go on: ${trouble}`;
  return {
    note: waiting && `at the next start of ${titleOf(name)}: ${waiting}`,
    trouble,
    error: trouble === undefined ? undefined : new UserError("NOT_IN_FORCE", message, { next }),
  };
}
