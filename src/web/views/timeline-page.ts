/** The timeline with its three levels. Its headline claims only what the check has shown. */

import type { TraceLine } from "../../trace/event.ts";
import { kindOf, shortName } from "../../base/workload-name.ts";
import type { Level, TimelinePage } from "../page-data.ts";
import { counted, listed, timelineHref } from "../sentence.ts";
import { eventRows } from "../timeline/event-rows.ts";
import type { Landmark } from "../timeline/landmarks.ts";
import { messageRows } from "../timeline/message-rows.ts";
import { mostRows } from "../timeline/step-context.ts";
import { storyOf } from "../timeline/story.ts";
import type { CheckState } from "./check-state.ts";
import { type ClusterState, mayTrace } from "./cluster-state.ts";
import { eventsAbout } from "./workload-page.ts";

/** What the server has read of the traces. */
export interface Reading<Item> {
  readonly items: readonly Item[];
  /** The nodes that have sent nothing in the last round, with the reason. */
  readonly missing: ReadonlyMap<string, string>;
  /** The id of the line that was asked for. */
  readonly anchor?: string | undefined;
}

const mostSuggestions = 50;

export function levelOf(state: ClusterState, query: URLSearchParams): Level {
  const level = query.get("level");
  const about = query.get("about") ?? "";
  if (!mayTrace(state) || level === "events") return "events";
  return level === "messages" ? level : about === "" ? "events" : "decisions";
}

function common(state: ClusterState, { verdict }: CheckState, about: string, level: Level) {
  const recent = state.events
    .filter(({ kind, what }) => kind === "vm" && what !== "deleted")
    .map(({ subject }) => subject);
  return {
    is: "timeline" as const,
    level,
    about,
    verdict,
    lead: "",
    notes: [],
    refusal: mayTrace(state) ? "" : "You are viewer in this cluster. To read traces, you need the role operator.",
    suggestions: [...new Set(recent.reverse())].slice(0, mostSuggestions),
  };
}

export function eventsPage(state: ClusterState, check: CheckState, query: URLSearchParams): TimelinePage {
  const about = query.get("about") ?? "";
  const all = about === "" ? state.events : eventsAbout(state, kindOf(about), shortName(about));
  const before = Number(query.get("before")) || Infinity;
  const events = all.filter(({ index }) => index < before).slice(-mostRows);
  const [first] = events;
  const href = (index: string): string => timelineHref({ about, level: "events", before: index });
  return {
    ...common(state, check, about, "events"),
    headline: about === "" ? "What happened in the cluster" : `What happened to ${shortName(about)}`,
    notes:
      all.length === 0 ? [`The cluster keeps its latest 4,096 events. None of them is about ${about || "it"}.`] : [],
    timeline: eventRows(events, check.nameOf, { hasDetails: true, mayTrace: mayTrace(state) }),
    // The events of one entry may be cut in two.
    ...(first !== undefined && first !== all[0] ? { earlier: href(String(first.index + 1)) } : {}),
    ...(before === Infinity ? {} : { later: href("") }),
  };
}

export function decisionsPage(
  state: ClusterState,
  check: CheckState,
  about: string,
  read: Reading<Landmark>,
): TimelinePage {
  const { timeline, isChecked, mayHaveRunTwice, assertions, isCut } = storyOf(about, read.items, check);
  const name = shortName(about);
  const isProved = isChecked && check.isWhole && timeline.rows.length > 0 && read.missing.size === 0;
  const claim = isProved ? `${name} never ran on two nodes at once` : `What was decided about ${name}`;
  return {
    ...common(state, check, about, "decisions"),
    headline: mayHaveRunTwice ? `${name} may have run on two nodes at once` : claim,
    lead: assertions.length === 0 ? "" : `This relies on what an operator has asserted: ${assertions.join("; ")}.`,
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
