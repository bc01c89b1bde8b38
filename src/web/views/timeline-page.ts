/** The timeline with its three levels. Its headline claims only what the check has shown. */

import { fallBack, tryOr } from "../../base/os/expected-errors.ts";
import type { TraceLine } from "../../trace/event.ts";
import { shortName } from "../../base/workload-name.ts";
import { parsePeriod } from "../../client/values/period.ts";
import type { ClusterEvent, HistoryGap } from "../../transport/messages.generated.ts";
import type { Level, TimelinePage } from "../page-data.ts";
import { counted, listed, timelineHref } from "../sentence.ts";
import { foldedValidations } from "../../client/validation/run-events.ts";
import { eventRows } from "../timeline/event-rows.ts";
import type { Landmark } from "../timeline/landmarks.ts";
import { messageRows } from "../timeline/message-rows.ts";
import { mostRows } from "../timeline/step-context.ts";
import { storyOf } from "../timeline/story.ts";
import type { CheckState } from "./check-state.ts";
import { type ClusterState, datesElections, mayTrace, projectsOf, pastOf } from "./cluster-state.ts";

/** What the server has read of the traces. */
export interface Reading<Item> {
  readonly items: readonly Item[];
  /** The nodes that have sent nothing in the last round, with the reason. */
  readonly missing: ReadonlyMap<string, string>;
  /** The id of the line that was asked for. */
  readonly anchor?: string | undefined;
}

/** A limit of 0 is none. */
export interface EventsWanted {
  readonly about: string;
  readonly beforeIndex: number;
  readonly toMs: number;
}

/** The part of the event log that the server has read. */
export interface PastEvents {
  readonly events: readonly ClusterEvent[];
  readonly gaps: readonly HistoryGap[];
  /** The names of present and former members, by id. */
  readonly names: ReadonlyMap<string, string>;
  /** The workload that the events are about, or empty. */
  readonly vmUuid: string;
  /** Other workloads that had its name before. */
  readonly earlierUuids: readonly string[];
  /** Why the event log could not be read, or empty. */
  readonly problem: string;
}

const mostSuggestions = 50;

export function levelOf(state: ClusterState, query: URLSearchParams): Level {
  const level = query.get("level");
  const about = query.get("about") ?? "";
  if (!mayTrace(state) || level === "events") return "events";
  return level === "messages" ? level : about === "" ? "events" : "decisions";
}

function common(state: ClusterState, { verdict }: CheckState, about: string, level: Level) {
  const recent = foldedValidations(state.events)
    .filter(({ kind, what }) => kind === "vm" && what !== "deleted")
    .map(({ subject }) => subject);
  return {
    is: "timeline" as const,
    level,
    about,
    verdict,
    lead: "",
    notes: [],
    refusal: mayTrace(state) ? "" : traceRefusal(state),
    suggestions: [...new Set(recent.reverse())].slice(0, mostSuggestions),
  };
}

/** Returns the events that an address asks for. A day that is not valid is ignored. */
export function eventsWanted(query: URLSearchParams): EventsWanted {
  const before = Number(query.get("before"));
  return {
    about: query.get("about") ?? "",
    beforeIndex: Number.isSafeInteger(before) && before > 0 ? before : 0,
    toMs: endOfDay(query.get("until") ?? ""),
  };
}

function endOfDay(day: string): number {
  return tryOr(
    () => (/^\d{4}-\d\d-\d\d$/.test(day) ? parsePeriod(undefined, day, 0).toMs : 0),
    fallBack(0, "UserError"),
  );
}

/** Returns true if the recent events in the mirror do not suffice for the query. */
export function needsEventLog(state: ClusterState, wanted: EventsWanted): boolean {
  return wanted.about !== "" || state.events.filter((event) => isInTime(event, wanted)).length <= mostRows;
}

function isInTime({ index, timeMs }: ClusterEvent, { beforeIndex, toMs }: EventsWanted): boolean {
  return index < (beforeIndex || Infinity) && timeMs < (toMs || Infinity);
}

/** Returns the events from the event log, and those that have arrived since it was read. */
function eventsOf(state: ClusterState, wanted: EventsWanted, past: PastEvents | null): readonly ClusterEvent[] {
  const { about } = wanted;
  const { events: read = [], vmUuid = "" } = past ?? {};
  const named = new Set(about === "" ? state.events : pastOf(state, about).events);
  const isNew = (event: ClusterEvent): boolean =>
    event.index > (read.at(-1)?.index ?? -1) && (named.has(event) || (vmUuid !== "" && event.vmUuid === vmUuid));
  return [...read, ...state.events.filter((event) => isNew(event) && isInTime(event, wanted))];
}

/** `past` is null while the event log is being read, and if it is not needed. */
export function eventsPage(
  state: ClusterState,
  check: CheckState,
  query: URLSearchParams,
  past: PastEvents | null = null,
): TimelinePage {
  const wanted = eventsWanted(query);
  const { about, beforeIndex, toMs } = wanted;
  const all = eventsOf(state, wanted, past);
  const latest = all.slice(-mostRows);
  const [first] = latest;
  const events = about === "" ? foldedValidations(latest) : latest;
  const href = (index: string): string => timelineHref({ about, level: "events", before: index });
  const nameOf = (node: string): string => past?.names.get(node) ?? check.nameOf(node);
  return {
    ...common(state, check, about, "events"),
    headline: about === "" ? "What happened in the cluster" : `What happened to ${shortName(about)}`,
    notes: past === null ? (all.length === 0 ? ["Reading the history…"] : []) : eventLogNotes(past, about, all.length),
    timeline: eventRows(events, nameOf, {
      hasDetails: true,
      mayTrace: mayTrace(state),
      datesElections: datesElections(state),
    }),
    // The earlier page includes the first entry of this one, because its events may be split between the pages.
    ...(first !== undefined && first !== all[0] ? { earlier: href(String(first.index + 1)) } : {}),
    ...(beforeIndex === 0 && toMs === 0 ? {} : { later: href("") }),
  };
}

function eventLogNotes({ gaps, earlierUuids, problem }: PastEvents, about: string, count: number): readonly string[] {
  if (problem !== "")
    return [`Only the latest 4,096 events are searched, because the history cannot be read: ${problem}`];
  const minuteOf = (timeMs: number): string => new Date(timeMs).toISOString().slice(0, 16).replace("T", " ");
  const gapNotes = gaps.map(({ fromMs, toMs, text }) => {
    const start = fromMs === 0 ? "" : `from ${minuteOf(fromMs)} `;
    return `The history has a gap ${start}until ${minuteOf(toMs)} UTC: ${text}.`;
  });
  const others = `Others had the name ${about} before. To see one, enter its uuid: ${earlierUuids.join(", ")}.`;
  return [
    ...(count > 0 ? [] : [`The history has no event${about && ` about ${about}`} up to this point.`]),
    ...gapNotes,
    ...(earlierUuids.length === 0 ? [] : [others]),
  ];
}

export function decisionsPage(
  state: ClusterState,
  check: CheckState,
  about: string,
  read: Reading<Landmark>,
): TimelinePage {
  const subject = pastOf(state, about);
  const { timeline, isChecked, mayHaveRunTwice, assertions, isCut } = storyOf(subject, read.items, check);
  const name = shortName(subject.name);
  const isProved = isChecked && check.isWhole && timeline.rows.length > 0 && read.missing.size === 0;
  const claim = isProved ? `${name} never ran on two nodes at once` : `What was decided about ${name}`;
  return {
    ...common(state, check, about, "decisions"),
    headline: mayHaveRunTwice ? `${name} may have run on two nodes at once` : claim,
    lead: assertions.length === 0 ? "" : `This relies on an operator's fencing confirmation: ${assertions.join("; ")}.`,
    notes: [
      ...missingNotes(read, check),
      ...(timeline.rows.length === 0 ? [`The traces that the nodes keep have no step about ${about}.`] : []),
      ...(isCut ? [`These are the latest ${counted(mostRows, "step")}.`] : []),
    ],
    timeline,
  };
}

export function messagesPage(
  state: ClusterState,
  check: CheckState,
  about: string,
  read: Reading<TraceLine>,
  landmarks: readonly Landmark[],
): TimelinePage {
  const timeline = messageRows(read.items, check, landmarks);
  const first = timeline.rows[0];
  const last = timeline.rows.at(-1);
  const anchor = timeline.rows.find(({ id }) => id === read.anchor);
  const href = (at: string): string => timelineHref({ about, level: "messages", at });
  return {
    ...common(state, check, about, "messages"),
    headline:
      anchor === undefined
        ? "Every message"
        : `Every message around ${anchor.where?.replace(/^(.*), (line \d+) .*$/, "$2 of $1")}`,
    notes: [
      ...missingNotes(read, check),
      ...(anchor === undefined ? ["No node that answers has this step in its trace."] : []),
    ],
    timeline,
    ...(anchor === undefined ? {} : { selected: anchor.id }),
    ...(first === undefined || first === anchor ? {} : { earlier: href(first.id) }),
    ...(last === undefined || last === anchor ? {} : { later: href(last.id) }),
  };
}

function missingNotes({ missing }: Reading<unknown>, { nameOf }: CheckState): readonly string[] {
  const [reason] = missing.values();
  return reason === undefined ? [] : [`Lines of ${listed([...missing.keys()].map(nameOf))} are missing: ${reason}`];
}

function traceRefusal(state: ClusterState): string {
  return projectsOf(state).length > 0
    ? "Traces concern the whole cluster, and are closed to users of projects."
    : "You are viewer in this cluster. To read traces, you need the role operator.";
}
