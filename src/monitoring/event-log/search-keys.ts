/** The keys by which a search finds the events of a VM without reading all files. */

import { shortName } from "../../base/workload-name.ts";
import { formerNameIn, isNaming } from "../../core/state-machine/model/vms/life-index.ts";
import { workloadOf } from "../../core/state-machine/state/event-subject.ts";
import type { ShownEvent } from "../../core/state-machine/state/events.ts";
import { hashOfKey } from "./key-filter.ts";

export interface SearchKey {
  /** Its form in the filter of a file. */
  readonly key: string;
  /** The line of each event with this key contains this text. */
  readonly text: string;
  /** The part of a file that has these events; null: any. */
  readonly bucket: number | null;
}

export const buckets = 8;

export function bucketOf(key: string): number {
  return (hashOfKey(key) >>> 16) % buckets;
}

/** Finds the events with this uuid, or those without a uuid that are about this full name. */
export function eventKey(id: string): SearchKey {
  return { key: id, text: `${shortName(id)}"`, bucket: bucketOf(id) };
}

/** Finds the naming events of this uuid or full name. */
export function namingKey(id: string): SearchKey {
  return { ...eventKey(id), key: `#${id}`, bucket: null };
}

/** The first key decides the bucket. */
export function keysOf(event: ShownEvent): readonly string[] {
  const { vmUuid } = event;
  const name = workloadOf(event);
  const own = vmUuid ?? name;
  if (own === null) return [];
  if (name === null || !isNaming(event)) return [own];
  return [own, ...[own, name, formerNameIn(event)].map((id) => namingKey(id).key)];
}
