/**
 * Events of the cluster. They are rows like all others: `apply` derives them from entries, so they are equal on all
 * nodes, and snapshots contain them. Only the latest are kept. The scalar `eventFloor` stores which ones were deleted,
 * so that a reader who asks for them gets an error. Voters keep older events in files (`src/monitoring/event-log`).
 */

import { present } from "../../../base/assert.ts";
import { addedPools, defaultPool, poolOn } from "../model/disks/pool-record.ts";
import { rightsInWords } from "../texts/rights-text.ts";
import { kindOf, shortName } from "../../../base/workload-name.ts";
import { hashRow } from "../tables/hash.ts";
import type { Write } from "../model/decision.ts";
import { eventCauseLevel, eventLogLevel, levelOf, liveMoveEventLevel } from "../model/level.ts";
import { type CredentialRecord, userSubject } from "../model/access/credential-record.ts";
import type { ImageRecord } from "../model/vms/image-record.ts";
import type { EventRecord, Happening, TokenRecord, VmRecord, WorkerRecord } from "../model/records.ts";
import type { RowChange } from "../tables/row-change.ts";
import type { Author } from "./author.ts";
import { identityOf, withVmUuid } from "./event-subject.ts";
import type { ReplicatedState, Store } from "./state.ts";
import type { RowCodec } from "../tables/table.ts";
import { isSameText, type Phrase, type Text } from "../texts/phrase.ts";
import { phrase, storedText, textOf } from "../texts/wording.ts";
import type { Moment } from "../model/moment.ts";
import type { Cause } from "../texts/event-wording.ts";

/**
 * Number of events that are kept. The oldest are deleted first. This is a constant because all nodes must keep the same
 * events.
 */
export const eventLimit = 4_096;
/** Maximum length in characters of an event's text, and of each text in a phrase. */
const textLimit = 400;
/** Maximum number of values of a phrase in an event. */
const valuesLimit = 8;

/** Maximum number of events of one entry. The others are dropped. */
const perEntryLimit = 1_000;

/**
 * Adds an event to a decision. Use it for events that do not follow from the other rows; `eventsOf` derives the rest.
 */
export function recordEvent(happening: Happening): Write {
  return { table: "event", key: happening.subject, record: happening };
}

/** Does the same as `recordEvent` for an event of a workload. */
export function recordVmEvent(
  state: ReplicatedState,
  { spec: { name }, owner }: VmRecord,
  what: string,
  text: Text,
): Write {
  // At level 1, events of services have the kind `vm`, too, and the full name.
  const workload =
    levelOf(state) === 1 ? ({ kind: "vm", subject: name } as const) : { kind: kindOf(name), subject: shortName(name) };
  return recordEvent({ ...workload, what, node: owner, text });
}

/** Returns the events that follow from a write, in order. Call it before the write is carried out. */
export function eventsOf(state: ReplicatedState, write: Write): readonly Happening[] {
  switch (write.table) {
    case "vm":
      return vmEvents(state, state.vms.get(write.formerKey ?? write.key), write.record);
    case "worker":
      return workerEvents(state, state.workers.get(write.key), write.record);
    case "image":
      return imageEvents(state.images.get(write.key), write.record);
    case "token":
      return tokenEvents(state.tokens.get(write.key), write.record);
    case "credential":
      return userEvents(levelOf(state), write.key, state.credentials.get(write.key), write.record);
    case "cluster":
      return state.cluster.has(write.key)
        ? []
        : [{ kind: "cluster", what: "initialized", subject: write.record.clusterId, node: null, text: "" }];
    case "event":
      return [withVmUuid(state, write.record)];
    default:
      return nothing;
  }
}

const nothing: readonly Happening[] = [];

/**
 * Stores the events of the entry at `moment`, and deletes the oldest ones. Call it once for each entry. `author` is
 * empty if the cluster itself has made the request. The login that adds a user has an origin, but no user yet.
 */
export function keepEvents(
  store: Store,
  happened: readonly Happening[],
  { index, dateMs }: Moment,
  changes: RowChange[],
  author: Partial<Author> = {},
): void {
  const level = levelOf(store);
  const { by = null, request = null, ...origin } = author;
  for (const [position, { kind, what, subject, node, text, vmUuid, project }] of happened
    .slice(0, perEntryLimit)
    .entries()) {
    const key = eventKey(index, position);
    changes.push(
      store.events.set(key, {
        index,
        place: position,
        timeMs: dateMs,
        kind,
        what,
        subject,
        node,
        text: shortened(storedText(text, level)),
        by,
        request,
        ...origin,
        ...(level >= eventLogLevel && vmUuid !== undefined && { vmUuid }),
        ...(level >= eventLogLevel && project !== undefined && { project }),
      }),
    );
    store.eventKeys.add(key);
  }
  if (store.events.size <= eventLimit) return;
  let floor = 0;
  for (const key of firstOf(store.eventKeys.from(""), store.events.size - eventLimit)) {
    floor = present(store.events.get(key), "a key in order has a record").index;
    store.eventKeys.remove(key);
    changes.push(store.events.delete(key));
  }
  changes.push(store.scalars.set("eventFloor", floor));
}

function firstOf(keys: Iterable<string>, count: number): readonly string[] {
  const first: string[] = [];
  for (const key of keys) {
    if (first.length === count) break;
    first.push(key);
  }
  return first;
}

/** Returns whether the kept events include this one. */
export function isRecorded(state: ReplicatedState, { kind, what, subject, node, text }: Happening): boolean {
  const stored = shortened(storedText(text, levelOf(state)));
  return state.events.keys().some((key) => {
    const event = state.events.peek(key);
    if (event?.kind !== kind || event.what !== what) return false;
    return event.subject === subject && event.node === node && isSameText(event.text, stored);
  });
}

/** Restores the order of the events after a restart. Returns the index of the last event. */
export function settleEvents(store: Store): number {
  const keys = store.events.keys();
  store.eventKeys.fill(keys);
  const last = keys.at(-1);
  return last === undefined ? 0 : present(store.events.get(last), "a key of a table has a record").index;
}

/** An event whose text was converted from a phrase. */
export interface ShownEvent extends EventRecord {
  readonly text: string;
  /** The event log stores the phrase only if it names a second workload. */
  readonly phrase?: Phrase;
}

/** Adds the stored phrase to an event of `eventsAfter`. */
export function withPhrase(state: ReplicatedState, event: ShownEvent): ShownEvent {
  const stored = state.events.peek(eventKey(event.index, event.place))?.text;
  return typeof stored === "object" ? { ...event, phrase: stored } : event;
}

export interface EventPage {
  readonly events: readonly ShownEvent[];
  /** The page covers all events up to this index. The next page begins after it. */
  readonly reached: number;
  readonly more: boolean;
}

/** Returns the index of the latest entry of which an event was deleted. A reader can begin there or later. */
export function eventFloor(state: ReplicatedState): number {
  return state.scalars.get("eventFloor") ?? 0;
}

/**
 * Returns the events of entries after index `since`, in order. The page has about `limit` events, because the events of
 * one entry are never separated.
 */
export function eventsAfter(state: ReplicatedState, since: number, limit: number): EventPage {
  const events: ShownEvent[] = [];
  const level = levelOf(state);
  for (const key of state.eventKeys.from(eventKey(since + 1, 0))) {
    const event = present(state.events.get(key), "a key in order has a record");
    const reached = events.at(-1)?.index ?? since;
    if (events.length >= limit && event.index !== reached) return { events, reached, more: true };
    events.push({ ...event, text: textOf(event.text, level) });
  }
  return { events, reached: events.at(-1)?.index ?? since, more: false };
}

type EventDetails = Pick<EventRecord, "credential" | "source" | "vmUuid" | "project">;

/** The author is present from level 4 on, and the details from level 7 on. */
function eventText(event: EventRecord): string {
  const { timeMs, kind, what, subject, node, text, by, request, credential, source, vmUuid, project } = event;
  const fields = [timeMs, kind, what, subject, node, text];
  if ((credential ?? source ?? vmUuid) !== undefined)
    return JSON.stringify([...fields, by, request, { credential, source, vmUuid, project }]);
  return JSON.stringify(by === null ? fields : [...fields, by, request]);
}

export const eventCodec: RowCodec<EventRecord> = {
  encode: eventText,
  decode: (key, stored) => {
    const [timeMs, kind, what, subject, node, text, by = null, request = null, details] = JSON.parse(stored) as [
      number,
      EventRecord["kind"],
      string,
      string,
      string | null,
      Text,
      (string | null)?,
      (string | null)?,
      EventDetails?,
    ];
    const [index, position] = key.split(".").map(Number) as [number, number];
    return { index, place: position, timeMs, kind, what, subject, node, text, by, request, ...details };
  },
  hash: (into, seed, key, record) => hashRow(into, seed, key, eventText(record)),
};

/** Pads the numbers, so that keys have the same order as the numbers. */
function eventKey(index: number, position: number): string {
  return `${String(index).padStart(16, "0")}.${String(position).padStart(4, "0")}`;
}

function vmEvents(state: ReplicatedState, before: VmRecord | undefined, after: VmRecord | null): readonly Happening[] {
  const vm = after ?? before;
  if (vm === undefined) return [];
  const eventOf = (what: string, text: Text = ""): Happening => ({
    kind: kindOf(vm.spec.name),
    what,
    subject: shortName(vm.spec.name),
    node: vm.owner || null,
    text,
    ...identityOf(vm),
  });
  if (before === undefined) return [eventOf("created", phrase("vm-placed", vm.placement.strategy, vm.desired))];
  if (after === null) return [eventOf("deleted")];
  const happened: Happening[] = [];
  if (before.owner !== after.owner)
    happened.push(
      before.owner === ""
        ? eventOf("placed")
        : eventOf("moved", phrase("vm-moved", before.owner, state.workers.get(before.owner)?.name ?? null)),
    );
  if (before.desired !== after.desired)
    happened.push(eventOf(`${requestWord(after.desired)}-asked`, requestText(levelOf(state), before, after)));
  else if (before.generation !== after.generation && before.owner === after.owner)
    happened.push(eventOf(`${requestWord(after.desired)}-asked`, phrase("again")));
  // The states between the hand-over of a live migration and `running` are no boot.
  const continues = levelOf(state) >= liveMoveEventLevel && after.carriedTo === after.generation;
  const isArriving = ({ observed }: VmRecord): boolean =>
    continues && (observed === "pending" || observed === "starting");
  if (isArriving(before) && after.observed === "running") happened.push(eventOf("running", phrase("moved-live")));
  else if (!isArriving(after) && (before.observed !== after.observed || !isSameText(before.failure, after.failure)))
    happened.push(eventOf(after.observed, endOf(after)));
  const { health } = after;
  const isNews = health?.state !== before.health?.state || health?.generation !== before.health?.generation;
  if (health !== undefined && isNews) happened.push(eventOf(health.state, health.detail));
  return happened;
}

function requestText(level: number, before: VmRecord, after: VmRecord): Text {
  if (after.desired === "stopped" && after.forceStop) return phrase("by-force");
  const cause = level < eventCauseLevel ? undefined : causeOf(before, after);
  return cause === undefined ? "" : phrase("asked-for", cause);
}

function causeOf(before: VmRecord, after: VmRecord): Cause | undefined {
  if (after.desired === "stopped" && after.migration?.restart === true)
    return after.migration.preemptedBy === undefined ? "migration" : "preemption";
  if (after.desired !== "running") return undefined;
  if (before.desired === "paused" && before.freshFrom === after.freshFrom) return "resumption";
  return before.migration !== undefined && before.owner !== after.owner && after.owner !== "" ? "arrival" : undefined;
}

function requestWord(desired: string): string {
  const words: Readonly<Record<string, string>> = { running: "start", stopped: "stop", deleted: "delete" };
  return words[desired] ?? desired;
}

function endOf({ failure, exit }: VmRecord): Text {
  const { how, code, signal } = exit ?? { how: null, code: null, signal: null };
  return exit === null && failure === null ? "" : phrase("vm-end", how, code, signal, failure);
}

function workerEvents(
  state: ReplicatedState,
  before: WorkerRecord | undefined,
  after: WorkerRecord | null,
): readonly Happening[] {
  const worker = after ?? before;
  if (worker === undefined) return [];
  const eventOf = (what: string, text: Text = ""): Happening => ({
    kind: "worker",
    what,
    subject: worker.name,
    node: worker.node,
    text,
  });
  const level = levelOf(state);
  if (before === undefined) return [eventOf("registered", offerOf(worker, level))];
  if (after === null) return [eventOf("removed")];
  const happened: Happening[] = [];
  if (before.admin !== after.admin || JSON.stringify(before.drain) !== JSON.stringify(after.drain))
    happened.push(eventOf(after.admin, drainText(after)));
  const offer = offerOf(after, level);
  if (!isSameText(offerOf(before, level), offer) || before.name !== after.name)
    happened.push(eventOf("changed", offer));
  happened.push(...poolEvents(before, after).map(({ what, text }) => eventOf(what, text)));
  return happened;
}

function drainText({ admin, drain }: WorkerRecord): Text {
  if (drain === undefined || admin === "drained") return "";
  if (admin === "active") return drain.returnIndex === undefined ? "" : phrase("vms-return");
  return phrase("drain-cause", drain.by, drain.fallback === undefined ? "restart" : "live");
}

/** Describes what a worker offers. At level 1 the bridges are omitted, so a new bridge does not cause an event. */
function offerOf({ cpus, memoryMib, diskMib, drivers, labels, bridges }: WorkerRecord, level: number): Phrase {
  return phrase(
    "worker-offer",
    cpus,
    memoryMib,
    diskMib,
    drivers.join(" "),
    labels?.join(" ") ?? null,
    level === 1 ? null : (bridges?.join(" ") ?? null),
  );
}

function tokenEvents(before: TokenRecord | undefined, after: TokenRecord | null): readonly Happening[] {
  if (after === null) return [];
  const eventOf = (what: string): Happening => ({
    kind: "token",
    what,
    subject: after.name,
    node: after.usedBy,
    text: phrase("token", after.tokenId),
  });
  if (before === undefined) return [eventOf("created")];
  return before.usedBy === null && after.usedBy !== null ? [eventOf("used")] : [];
}

function userEvents(
  level: number,
  subject: string,
  before: CredentialRecord | undefined,
  after: CredentialRecord | null,
): readonly Happening[] {
  const { user } = after ?? before ?? {};
  if (user === undefined) return [];
  const eventOf = (what: string, text: Text = phrase("user-role", rightsInWords(user))): Happening => ({
    kind: "user",
    what,
    node: null,
    text,
    subject: subject.slice(userSubject("").length),
  });
  if (before === undefined) return [eventOf("added")];
  // Name the former role, because the event that granted it may leave the event log long before this one.
  const former = level < eventCauseLevel || before.user === undefined ? undefined : rightsInWords(before.user);
  const changeTo = (rights: string): Text | undefined =>
    former === undefined ? undefined : phrase("user-role-changed", rights, former);
  if (after === null) return [eventOf("removed", changeTo("") ?? "")];
  return [
    ...(after.keys.length > before.keys.length ? [eventOf("logged-in")] : []),
    ...(before.user !== undefined && rightsInWords(before.user) === rightsInWords(user)
      ? []
      : [eventOf("role-changed", changeTo(rightsInWords(user)))]),
  ];
}

function imageEvents(before: ImageRecord | undefined, after: ImageRecord | null): readonly Happening[] {
  const image = after ?? before;
  if (image === undefined) return [];
  const eventOf = (what: string, node: string | null): Happening => ({
    kind: "image",
    what,
    subject: image.name,
    node,
    text: phrase("image-content", image.digest),
  });
  if (before === undefined) return [eventOf("imported", image.holders[0] ?? null)];
  if (after === null) return [eventOf("removed", null)];
  if (before.digest !== after.digest) return [eventOf("imported", after.holders[0] ?? null)];
  const came = after.holders.filter((node) => !before.holders.includes(node)).map((node) => eventOf("held", node));
  return [
    ...came,
    ...before.holders.filter((node) => !after.holders.includes(node)).map((node) => eventOf("lost", node)),
  ];
}

/** Shortens a text for an event. Lists of workers, for example, can be long. */
function shortened(text: Text): Text {
  return typeof text === "string" ? shortText(text) : shortPhrase(text);
}

function shortPhrase([name, ...values]: Phrase): Phrase {
  const kept = values
    .slice(0, valuesLimit)
    .map((value) => (value === null || typeof value === "number" ? value : shortened(value)));
  return values.length > valuesLimit ? [name, ...kept, "…"] : [name, ...kept];
}

/** Never ends with half of a surrogate pair, which the disk would not return unchanged. */
function shortText(text: string): string {
  if (text.length <= textLimit) return text;
  const cut = text.slice(0, textLimit);
  return `${/[\ud800-\udbff]$/.test(cut) ? cut.slice(0, -1) : cut}…`;
}

/** The events that a change of the pools of a worker causes. */
function poolEvents(before: WorkerRecord, after: WorkerRecord): readonly Pick<Happening, "what" | "text">[] {
  const events: Pick<Happening, "what" | "text">[] = [];
  for (const { name, kind, path, sizeMib, problem } of after.pools ?? []) {
    if (name === defaultPool) continue;
    const was = poolOn(before, name);
    if (kind === "directory" && (was?.path !== path || was.sizeMib !== sizeMib))
      events.push({ what: "pool-added", text: phrase("pool-added", name, path, sizeMib) });
    if (problem === was?.problem) continue;
    if (problem === undefined) events.push({ what: "pool-available", text: phrase("pool-named", name) });
    else events.push({ what: "pool-unavailable", text: phrase("pool-problem", name, problem) });
  }
  for (const { name } of addedPools(before))
    if (poolOn(after, name) === undefined) events.push({ what: "pool-removed", text: phrase("pool-named", name) });
  return events;
}
