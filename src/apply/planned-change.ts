/** What `apply` changes in one object, and how messages name that object. */

import { titleIn } from "../base/workload-name.ts";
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
  readonly diskWaitsFor?: string;
  readonly notes: readonly string[];
}

export function titleOfItem({ kind, name }: Pick<ShownChange, "kind" | "name">): string {
  return kind === "vm" ? titleIn({ kind, name }) : `${kind} ${name}`;
}

/** Returns the value of a setting in a file for people. */
export function wordText(word: unknown): string {
  return word === null ? "none" : word === true ? "yes" : Array.isArray(word) ? word.join(" ") : String(word);
}
