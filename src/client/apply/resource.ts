/** What `apply` and `export --all` need to know of projects, networks, images and schedules. */

import type { Interfaces } from "@oclif/core";
import { type ErrorCode, UserError } from "../../base/errors.ts";
import type { BackupKey } from "../../base/os/backup-key.ts";
import type { Words } from "../settings/setting-forms.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { type ShownChange, type ShownDifference, titleOfItem } from "./planned-change.ts";
import { nothingChanged, type WantedItem } from "./cluster-file.ts";

export interface ResourceKind {
  /** The settings of an object in a file. */
  readonly flags: Interfaces.FlagInput;
  /** Whether only admins can change them. */
  readonly needsAdmin: boolean;
  /** Returns the objects as a file has them, by their names. */
  readonly exported: (daemon: DaemonSession, consistent: boolean) => Promise<Readonly<Record<string, object>>>;
  /** Compares the objects of a file with the cluster, and returns their changes in the order in which they are made. */
  readonly plan: (daemon: DaemonSession, items: readonly WantedItem[], isAdmin: boolean) => Promise<ResourceChange[]>;
}

export interface ResourceChange extends ShownChange {
  /** `newKey` serves for a change that `makesKey`. Without it, the cluster makes one, and `notify` gets it. */
  readonly make: (notify: (line: string) => void, newKey?: BackupKey) => Promise<unknown>;
  readonly makesKey?: boolean;
  /** The role of the user does not suffice for it. */
  readonly isForbidden?: boolean;
}

/** `present`: undefined if the object does not exist. */
export function changeOf(
  { kind, name }: WantedItem,
  present: Words | undefined,
  wanted: Words,
  make: ResourceChange["make"],
): ResourceChange {
  const differences = present === undefined ? [] : differencesOf(present, wanted);
  const action = present === undefined ? "create" : differences.length === 0 ? "none" : "change";
  return { kind, name, action, differences, nextStart: [], notes: [], make };
}

function differencesOf(present: Words, wanted: Words): readonly ShownDifference[] {
  return Object.keys({ ...present, ...wanted })
    .map((setting) => ({ setting, is: present[setting] ?? null, wanted: wanted[setting] ?? null }))
    .filter(({ is, wanted: value }) => JSON.stringify(is) !== JSON.stringify(value));
}

export function refusal(item: Pick<WantedItem, "kind" | "name">, code: ErrorCode, why: string, next = ""): UserError {
  return new UserError(code, `${titleOfItem(item)}: ${why}`, { next: `${nothingChanged} ${next}`.trim() });
}

export function byNames<View extends { readonly name: string }>(
  views: readonly View[],
  wordsOf: (view: View) => object,
): Readonly<Record<string, object>> {
  return Object.fromEntries(views.map((view) => [view.name, wordsOf(view)]));
}
