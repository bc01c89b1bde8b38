/** What `apply` changes in one object, and how messages name that object. */

import { UserError } from "../../base/errors.ts";
import { fullName, titleIn } from "../../base/workload-name.ts";
import { withWaiting } from "../vms/vm-set.ts";
import { type ForceVerdict, type NotInForce, verdictOn } from "../../core/state-machine/model/vms/not-in-force.ts";
import type { ItemKind } from "./cluster-file.ts";

export interface ShownDifference {
  readonly setting: string;
  readonly is: unknown;
  readonly wanted: unknown;
  /** See `Difference`. */
  readonly changeable?: boolean;
}

export interface ShownChange {
  readonly kind: ItemKind;
  readonly name: string;
  /** `none`: it is as the file says. */
  readonly action: "create" | "change" | "none";
  readonly differences: readonly ShownDifference[];
  /** The settings that wait for the next start after the change. */
  readonly nextStart: readonly string[];
  /** What the daemon has last said about the settings that the guest does not have. */
  readonly notInForce?: readonly NotInForce[];
  /** The change is stored, but not in force. */
  readonly failure?: UserError;
  readonly notes: readonly string[];
}

export function titleOfItem({ kind, name }: Pick<ShownChange, "kind" | "name">): string {
  return kind === "vm" ? titleIn({ kind, name }) : `${kind} ${name}`;
}

export function verdictOnItem({ kind, name, nextStart, notInForce = [] }: ShownChange): ForceVerdict {
  const open = notInForce.filter(({ setting, why }) => why !== "next-start" || nextStart.includes(setting));
  return verdictOn(kind === "service" ? fullName(kind, name) : name, withWaiting(open, nextStart));
}

/** Throws if a guest may have an access that the file has taken from it. */
export function requireInForce(changes: readonly ShownChange[]): void {
  const errors = changes.flatMap((change) => change.failure ?? verdictOnItem(change).error ?? []);
  const [first] = errors;
  if (first !== undefined)
    throw new UserError(first.code, errors.map(({ message }) => message).join("\n"), first.place);
}

/** Returns the value of a setting in a file for people. */
export function wordText(word: unknown): string {
  return word === null ? "none" : word === true ? "yes" : Array.isArray(word) ? word.join(" ") : String(word);
}
