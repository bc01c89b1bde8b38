/** Reads the parts of the event log that the timeline shows, once for all tabs. */

import { userErrorOf } from "../../client/session/user-error.ts";
import type { HistoryResponse } from "../../transport/messages.generated.ts";
import { mostRows } from "../timeline/step-context.ts";
import type { EventsWanted, PastEvents } from "../views/timeline-page.ts";
import type { DaemonLink } from "./daemon-link.ts";
import { reportBug } from "./repeater.ts";

const keptReadings = 8;
/** Time after which events are read again, since gaps may be filled or a voter be back. The mirror has new events. */
const freshMs = 30_000;

interface Entry {
  past: PastEvents | null;
  /** Infinite while a call is open. */
  dueMs: number;
}

export class EventLogReadings {
  readonly #link: DaemonLink;
  readonly #changed: () => void;
  /** An LRU cache: the most recently used entry comes last. */
  readonly #entries = new Map<string, Entry>();

  constructor(link: DaemonLink, changed: () => void) {
    this.#link = link;
    this.#changed = changed;
  }

  /** Returns the latest events of those that are wanted; null until they are read. */
  past(wanted: EventsWanted): PastEvents | null {
    const key = JSON.stringify(wanted);
    const entry = this.#entries.get(key) ?? { past: null, dueMs: 0 };
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    for (const old of [...this.#entries.keys()].slice(0, -keptReadings)) this.#entries.delete(old);
    if (entry.dueMs <= performance.now()) void this.#read(wanted, entry);
    return entry.past;
  }

  async #read({ about, beforeIndex, toMs }: EventsWanted, entry: Entry): Promise<void> {
    const { session, signal } = this.#link;
    // Ask for one extra event, to learn whether there are earlier ones than the page shows.
    const request = { vm: about, beforeIndex, toMs, latest: mostRows + 1 };
    const messages: HistoryResponse[] = [];
    entry.dueMs = Infinity;
    try {
      for await (const message of session.stream((daemon) => daemon.cluster.history(request, { signal })))
        messages.push(message);
      entry.past = pastIn(messages, "");
    } catch (thrown) {
      const error = userErrorOf(thrown);
      if (error === null && !signal.aborted) reportBug(thrown);
      entry.past = pastIn([], error?.code === "NOT_FOUND" ? "" : (error?.message ?? "the connection was closed"));
    }
    entry.dueMs = performance.now() + freshMs;
    this.#changed();
  }
}

function pastIn(messages: readonly HistoryResponse[], problem: string): PastEvents {
  const { members = [], vms = [] } = messages[0] ?? {};
  return {
    events: messages.flatMap(({ events }) => events),
    gaps: messages.flatMap(({ gap }) => gap ?? []),
    names: new Map(members.map(({ id, name }) => [id, name])),
    vmUuid: vms[0]?.uuid ?? "",
    earlierUuids: vms.slice(1).flatMap(({ uuid }) => uuid || []),
    problem,
  };
}
