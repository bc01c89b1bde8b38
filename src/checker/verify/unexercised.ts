/** What an accepted verdict has not exercised. */

import { readSchema } from "../../trace/schema-file.ts";
import type { AcceptedVerdict } from "./verdict.ts";

export interface Unexercised {
  readonly laws: readonly string[];
  readonly actions: readonly string[];
}

export function unexercisedBy({ exercised, events, foreign }: AcceptedVerdict): Unexercised {
  return {
    laws: Object.keys(exercised).filter((invariant) => exercised[invariant] === 0),
    actions: foreign?.untaken ?? actionNames().filter((action) => events[action] === undefined),
  };
}

interface LineSchema {
  readonly $defs: Readonly<Record<string, { readonly properties?: { readonly event?: EventSchema } }>>;
}

interface EventSchema {
  readonly const?: string;
  readonly enum?: readonly string[];
}

/** Returns the events of all lines that are steps, sorted. */
export function actionNames(): readonly string[] {
  const events = Object.values((readSchema() as LineSchema).$defs).flatMap(({ properties }) => properties?.event ?? []);
  const names = new Set(events.flatMap((event) => event.enum ?? event.const ?? []));
  return [...names].filter((name) => name !== "Header").sort();
}
