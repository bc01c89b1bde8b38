/** The level "Events", which needs no traces. */

import type { ClusterEvent } from "../../transport/messages.generated.ts";
import { fullName } from "../../base/workload-name.ts";
import { eventWords, standardDetails } from "../../client/vms/vm-words.ts";
import type { Kind, Link, Sentence, Timeline } from "../page-data.ts";
import { bold, hrefOf, say, timelineHref } from "../sentence.ts";
import { accessSentence, isFailedRequest } from "./access-sentences.ts";
import { clusterSentence } from "./cluster-sentences.ts";
import { type NodeStep, withLanes } from "./step-context.ts";
import type { Cause } from "../../core/state-machine/texts/event-wording.ts";
import { causeIn } from "../../core/state-machine/texts/former-texts.ts";
import { matchPhrase, received } from "../../core/state-machine/texts/phrase-match.ts";

type NameOf = (node: string) => string;

/** What follows the subject, by the word of the event. `@` stands for its node. */
const ofWorkloads: Readonly<Record<string, string>> = {
  created: "is created on @",
  placed: "is placed on @",
  moved: "moves to @",
  deleted: "is deleted",
  pending: "waits for its start on @",
  starting: "starts on @",
  running: "runs on @",
  stopping: "stops",
  stopped: "has stopped",
  failed: "has failed",
  paused: "is paused",
  "paused-asked": "is asked to pause",
  "start-asked": "is asked to start",
  "stop-asked": "is asked to stop",
  "delete-asked": "is marked for deletion",
  "disk-added": "gets a disk",
  "disk-grown": "gets a larger disk",
  "disk-given-up": "gives up its disk",
  "copy-placed": "gets a replica",
  "copy-in-sync": "has its replica in sync",
  stays: "stays on @",
  "copy-excluded": "runs without its replica",
  "copy-ended": "has no replica in sync any more",
  frozen: "was frozen",
  "ended-twice": "may have run twice",
  "disk-attached": "has a disk attached",
  "disk-detached": "has a disk detached",
  "disk-deleted": "has a disk deleted",
  "disk-failed": "cannot use its disk on @",
  "disk-damaged": "has a damaged disk",
  "damage-acknowledged": "has the damage of its disk acknowledged",
  "disk-replacing": "gets its disk replaced",
  "disk-brought": "gets its disk back",
  killed: "is killed",
  interrupted: "is interrupted",
  preempted: "is preempted",
  "rolled-back": "has its start rolled back",
  "not-returned": "does not return to its former worker",
  changed: "is changed",
  renamed: "is renamed",
  healthy: "is healthy",
  unhealthy: "is unhealthy",
};
/** In place of the words for a stop or a start. */
const ofCauses: Readonly<Record<Cause, string>> = {
  migration: "is asked to migrate, and stops on @ for that",
  preemption: "is preempted by another workload, and stops on @ for that",
  arrival: "is asked to start on @ after its migration",
  resumption: "is asked to resume",
};
const bad = ["failed", "violation", "ended-twice", "unhealthy", "maintenance-failed", "validation-failed"];
/** Events whose own text is omitted, because it only repeats the sentence of the row. */
const complete = [
  "vm created",
  "vm moved",
  "vm copy-in-sync",
  "worker registered",
  "member joined",
  "member promoted",
  "token used",
  "cluster pool-removed",
  "cluster pool-confirmed",
  "cluster pool-unconfirmed",
];

export function workloadKindOf({ kind }: ClusterEvent): Kind | null {
  return kind === "vm" || kind === "service" || kind === "task" ? kind : null;
}

const detailsOf = (event: ClusterEvent): string =>
  workloadKindOf(event) === null ? standardDetails(event) : eventWords(event.text, event.phrase);

function causeOf({ text, phrase }: ClusterEvent): Cause | undefined {
  const said = received(text, phrase);
  const cause = typeof said === "string" ? causeIn(said) : matchPhrase(said, "asked-for")?.[1];
  return Object.hasOwn(ofCauses, cause ?? "") ? (cause as Cause) : undefined;
}

export function eventSentence(event: ClusterEvent, nameOf: NameOf): Sentence {
  const { kind, what, subject, nodeId, text } = event;
  if (kind === "leader") return say`${bold(nameOf(nodeId))} leads, elected for ${subject}`;
  if (kind === "access") return accessSentence(event, nameOf);
  const node = nameOf(nodeId) || "no worker";
  const sentence = workloadKindOf(event) === null ? clusterSentence(event, node) : workloadSentence(event, node);
  // A newer release may have further events. Their word need not be a participle, so it gets no verb.
  if (sentence === null) return say`${kind} ${bold(subject)}: ${what.replaceAll("-", " ")}${text && ` (${text})`}`;
  if (
    text === "" ||
    causeOf(event) !== undefined ||
    complete.includes(`${workloadKindOf(event) === null ? kind : "vm"} ${what}`)
  )
    return sentence;
  return say`${sentence}${what.endsWith("-asked") ? "" : ":"} ${detailsOf(event)}`;
}

function workloadSentence(event: ClusterEvent, node: string): Sentence | null {
  const { kind, what, subject } = event;
  const cause = causeOf(event);
  if (cause === undefined && !Object.hasOwn(ofWorkloads, what)) return null;
  const predicate = (cause === undefined ? ofWorkloads[what] : ofCauses[cause]) ?? "";
  return say`${kind === "vm" ? "" : `${kind} `}${bold(subject)} ${predicate.replace("@", () => node)}`;
}

/**
 * `hasDetails`: the rows can be selected. `mayTrace`: the user may read traces. `datesElections`: elections have their
 * own time, not that of an earlier entry.
 */
export function eventRows(
  events: readonly ClusterEvent[],
  nameOf: NameOf,
  { hasDetails = false, mayTrace = false, datesElections = false } = {},
): Timeline {
  const rows = events.map((event): NodeStep => {
    const { index, place, kind, what, nodeId, timeMs, by, source, credential } = event;
    const isReport = by === "@local" && ["starting", "running", "stopped", "failed", "paused"].includes(what);
    const row = {
      id: `${index}.${place}`,
      text: eventSentence(event, nameOf),
      isBad: bad.includes(what) || isFailedRequest(event),
      node: nodeId || undefined,
      by: isReport ? undefined : by || undefined,
      timeMs: (kind === "leader" && !datesElections) || timeMs === 0 ? undefined : timeMs,
    };
    if (!hasDetails) return row;
    const facts = [
      ["Details", detailsOf(event)],
      ["Source address", source],
      ["Credential", credential],
    ] as const;
    const why = facts.filter(([, value]) => value !== "");
    return { ...row, where: `entry ${index} of the log`, why, links: linksOf(event, mayTrace) };
  });
  return withLanes(rows, [], nameOf);
}

function linksOf(event: ClusterEvent, mayTrace: boolean): readonly Link[] {
  const { subject, index } = event;
  const kind = workloadKindOf(event);
  const about = kind === null ? "" : fullName(kind, subject);
  const decisions = timelineHref({ about, level: "decisions", step: `${index}:change` });
  const messages = timelineHref({ about, level: "messages", at: String(index) });
  return [
    ...(kind === null || event.what === "deleted" ? [] : [{ label: `Open ${subject}`, href: hrefOf(kind, subject) }]),
    ...(kind !== null && mayTrace ? [{ label: `All decisions about ${subject}`, href: decisions }] : []),
    ...(mayTrace ? [{ label: "Every message around this entry", href: messages }] : []),
  ];
}
