/**
 * The texts of events that the page and the export read as data. The history and exports have only texts, also those of
 * former releases, so each is written and read here. Never change one.
 */

import type { Rights } from "./rights-text.ts";

/** Why a workload is asked to stop or to start, if no plain `vm stop` or `vm start` has caused it. */
export const causeTexts = {
  migration: "for a migration",
  preemption: "to make room for another workload",
  arrival: "after its migration",
  resumption: "after its pause",
} as const;

export type Cause = keyof typeof causeTexts;

export function causeIn(text: string): Cause | undefined {
  return (Object.keys(causeTexts) as Cause[]).find((cause) => causeTexts[cause] === text);
}

export function refusalText(count: number, reason: string): string {
  return count === 1 ? `refused: ${reason}` : `refused ${count} times: ${reason}`;
}

/** Returns the number of refused requests that an event counts, or 0. */
export function refusalsIn({ kind, text }: { readonly kind: string; readonly text: string }): number {
  const found = kind === "access" ? /^refused(?: (\d{1,15}) times)?: /.exec(text) : null;
  return found === null ? 0 : Number(found[1] ?? 1);
}

/** `rights` is empty for a user who is removed. Both are texts of `rightsInWords`. */
export function roleChangeText(rights: string, former: string): string {
  return rights === "" ? `formerly ${former}` : `${rights}; formerly ${former}`;
}

/** Reads the text of an event about the role of a user. Only events from level 8 on name the former one. */
export function rightsIn(text: string): { readonly rights: Rights | undefined; readonly former: Rights | undefined } {
  const [rights, former] = text.split(/(?:^|; )formerly /).map((words) => {
    const [, role, projects] = /^(viewer|operator|admin)(?: of (.+))?$/.exec(words) ?? [];
    return role === undefined ? undefined : { role, projects: projects?.split(", ") ?? [] };
  });
  return { rights, former };
}
