/**
 * Decides which workload an event is about, and whether it creates, renames or deletes that workload. The event log,
 * the report of an export and the graphs all follow their events with it. Names change and are used again, so the uuid
 * decides. Events from before level 7 have none: then the present holder of the name is meant.
 */

import { fullName, type WorkloadKind } from "../../../../base/workload-name.ts";
import { renamedFrom } from "../../texts/former-texts.ts";

/** The fields that stored and exported events have in common. */
export interface LifeEvent {
  readonly kind: string;
  readonly what: string;
  readonly subject: string;
  readonly text: string;
}

/** A workload from its creation to its deletion. Each reader adds the fields that it shows. */
export interface Lifetime<Event> {
  readonly uuid: string | null;
  created?: Event;
  deleted?: Event;
}

export function isWorkloadKind(kind: string): kind is WorkloadKind {
  return kind === "vm" || kind === "service" || kind === "task";
}

/** Returns true if a workload gets or loses a name with this event. */
export function isNaming({ kind, what }: LifeEvent): boolean {
  return isWorkloadKind(kind) && (what === "created" || what === "renamed" || what === "deleted");
}

/** Returns the full name in the subject of an event about a workload. */
function nameIn({ kind, subject }: LifeEvent): string {
  return isWorkloadKind(kind) ? fullName(kind, subject) : subject;
}

/** Returns the full name that the workload had before the event. */
export function formerNameIn(event: LifeEvent): string {
  return renamedFrom(event) ?? nameIn(event);
}

export class LifeIndex<Event extends LifeEvent, Life extends Lifetime<Event> = Lifetime<Event>> {
  readonly #byUuid = new Map<string | null, Life>();
  readonly #byName = new Map<string, Life>();
  readonly #names = new Map<Life, string>();

  /** Finds a workload by uuid, or by name if its uuid or the given one is unknown (null or empty). */
  find(uuid: string | null, name?: string): Life | undefined {
    const holder = name === undefined ? undefined : this.#byName.get(name);
    return this.#byUuid.get(uuid) ?? (uuid && holder?.uuid ? undefined : holder);
  }

  /** Returns the workload that the event is about. A new one is never the former holder of its name. */
  about(event: Event, uuid: string | null): Life | undefined {
    const hasName = isWorkloadKind(event.kind) ? event.what !== "created" : event.kind === "access";
    return this.find(uuid, hasName ? formerNameIn(event) : undefined);
  }

  /** Applies an event to the `Life` of its workload, which may be new. */
  follow(life: Life, event: Event): void {
    this.add(life);
    if (event.what === "created") life.created = event;
    if (event.what === "renamed" || !this.#names.has(life)) this.setName(life, nameIn(event));
    if (event.what !== "deleted") return;
    life.deleted = event;
    this.setName(life, null);
  }

  /** Must be called for a workload that is known without an event, and when its uuid becomes known. */
  add(life: Life): void {
    if (life.uuid) this.#byUuid.set(life.uuid, life);
  }

  /** Returns null if the workload is deleted, or if another one has taken its name. */
  nameOf(life: Life): string | null {
    const name = this.#names.get(life);
    return name !== undefined && this.#byName.get(name) === life ? name : null;
  }

  /** Null means deleted. Takes the name from any other workload, whose renaming may be in a gap of the event log. */
  setName(life: Life, name: string | null): void {
    const former = this.nameOf(life);
    if (former !== null) this.#byName.delete(former);
    if (name === null) return;
    this.#byName.set(name, life);
    this.#names.set(life, name);
  }
}

export interface Past<Event> {
  /** Null if the workload was deleted before level 7. */
  readonly uuid: string | null;
  /** Its latest full name. */
  readonly name: string;
  readonly events: readonly Event[];
}

/**
 * Returns the events of one workload, through its renames and without others that had its name. `about` is a uuid or a
 * full name. A name means its present holder, whose uuid is `holder`, or else its last one.
 */
export function pastIn<Event extends LifeEvent & { readonly vmUuid?: string }>(
  events: readonly Event[],
  about: string,
  holder: string | undefined,
): Past<Event> {
  const index = new LifeIndex<Event, { uuid: string | null; name: string; readonly events: Event[] }>();
  let last: Past<Event> | undefined;
  for (const event of events) {
    if (!isWorkloadKind(event.kind)) continue;
    const uuid = event.vmUuid || null;
    const life = index.about(event, uuid) ?? { uuid, name: "", events: [] };
    life.uuid ??= uuid;
    life.name = nameIn(event);
    life.events.push(event);
    index.follow(life, event);
    if (life.name === about || life.uuid === about) last = life;
  }
  if (holder === undefined) return last ?? { uuid: null, name: about, events: [] };
  return { uuid: holder, name: about, events: index.find(holder, about)?.events ?? [] };
}
