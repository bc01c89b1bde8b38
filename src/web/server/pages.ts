/** Computes the content of a page from its URL, and tells the mirrors which data is being viewed. */

import { fullName, kindOf, shortName } from "../../base/workload-name.ts";
import type { Past } from "../../core/state-machine/model/vms/life-index.ts";
import type { ClusterEvent } from "../../transport/messages.generated.ts";
import { clusterSections } from "../cluster-data.ts";
import type { Kind, PageData, Update } from "../page-data.ts";
import { nouns } from "../sentence.ts";
import type { Landmark } from "../timeline/landmarks.ts";
import { storyOf } from "../timeline/story.ts";
import { type CheckState, checkState } from "../views/check-state.ts";
import { kinds, mayTrace, type WebSettings, pastOf, projectsOf } from "../views/cluster-state.ts";
import { frameOf } from "../views/frame.ts";
import { findPage, listPage, workersPage } from "../views/lists.ts";
import { memberPage, membersPage } from "../views/member-pages.ts";
import { overviewPage, troubled } from "../views/overview.ts";
import { protectionOf } from "../views/protection.ts";
import {
  decisionsPage,
  eventsPage,
  eventsWanted,
  levelOf,
  messagesPage,
  needsEventLog,
  type Reading,
} from "../views/timeline-page.ts";
import { noSnapshots, workloadPage } from "../views/workload-page.ts";
import type { Workload } from "../views/workloads.ts";
import type { ClusterMirror } from "./cluster-mirror.ts";
import type { EventLogReadings } from "./event-log-readings.ts";
import type { TraceReadings } from "./trace-readings.ts";
import { withNamedNodes } from "../views/named-nodes.ts";

/** Maximum number of rows of a page for which progress and advice are fetched. */
const mostDetailed = 12;
const readingTraces: PageData = { is: "loading", text: "Reading the traces of the nodes…" };

export class Pages {
  readonly #mirror: ClusterMirror;
  readonly #traces: TraceReadings;
  readonly #eventLog: EventLogReadings;
  readonly #settings: WebSettings;

  constructor(mirror: ClusterMirror, traces: TraceReadings, eventLog: EventLogReadings, settings: WebSettings) {
    this.#mirror = mirror;
    this.#traces = traces;
    this.#eventLog = eventLog;
    this.#settings = settings;
  }

  update(address: URL): Update {
    const check = checkState(this.#mirror);
    return {
      frame: frameOf(this.#mirror, check, this.#settings),
      page: withNamedNodes(this.#page(address, check), this.#mirror),
    };
  }

  #page({ pathname, searchParams: query }: URL, check: CheckState): PageData {
    const mirror = this.#mirror;
    if (!mirror.isRead) return { is: "loading", text: "Reading the VMs of the cluster…" };
    const [, first, name, more] = pathname.split("/");
    const kind = kinds.find((one) => `${one}s` === first);
    if (kind !== undefined && more === undefined)
      return name ? this.#workload(kind, name, check) : this.#list(kind, query);
    if (pathname === "/timeline") return this.#timeline(query, check);
    if ((first === "members" || first === "storage") && projectsOf(mirror).length > 0)
      return { is: "missing", text: "This page is about the whole cluster, and you are a user of projects" };
    if (first === "members" && more === undefined) return name ? this.#member(name) : this.#members(query);
    const section = clusterSections.find((one) => one === first);
    if (section !== undefined && more === undefined && (!name || section === "backups" || section === "storage"))
      return { is: "cluster", section, name: name ?? "" };
    if (pathname === "/images") return { is: "images" };
    if (pathname === "/find") return findPage(mirror, query);
    if (pathname !== "/" && pathname !== "/workers") return { is: "missing", text: "There is no such page" };
    mirror.workloadMirror.seeList("vm");
    if (pathname === "/workers") return (mirror.seeUse(), workersPage(mirror, query));
    for (const { row } of troubled(mirror).slice(0, mostDetailed)) mirror.workloadMirror.see(row.kind, row.name);
    mirror.healthMirror.see();
    return overviewPage(mirror);
  }

  #list(kind: Kind, query: URLSearchParams): PageData {
    const { workloads, workloadMirror, loads } = this.#mirror;
    const nowMs = Date.now();
    const protection = (workload: Workload) => protectionOf(this.#mirror, workload, nowMs);
    const page = listPage(workloads[kind], query, loads, kind === "vm" ? protection : undefined);
    if (kind === "vm") this.#mirror.backupMirror.see();
    this.#mirror.seeUse();
    workloadMirror.seeList(kind);
    for (const { name } of page.rows.filter(({ state }) => state.tone === "wait").slice(0, mostDetailed))
      workloadMirror.see(kind, name);
    return page;
  }

  #members(query: URLSearchParams): PageData {
    this.#mirror.workloadMirror.seeList("vm");
    return membersPage(this.#mirror, query);
  }

  #member(name: string): PageData {
    const mirror = this.#mirror;
    const page = memberPage(mirror, name);
    if (page === null) return { is: "missing", text: `There is no member ${name}` };
    mirror.seeMember(page.id);
    mirror.workloadMirror.seeList("vm");
    return page;
  }

  #workload(kind: Kind, name: string, check: CheckState): PageData {
    const mirror = this.#mirror;
    const workload = mirror.workloads[kind].get(name);
    if (workload === undefined) return { is: "missing", text: `There is no ${nouns[kind]} ${name}` };
    mirror.workloadMirror.see(kind, name);
    const past = pastOf(mirror, fullName(kind, name));
    const read = mayTrace(mirror) ? this.#story(past) : null;
    const story = read === null ? null : storyOf(past, read.items, check).timeline;
    const snapshots =
      kind === "vm" && workload.view.diskMib > 0 ? mirror.workloadMirror.snapshotsOf(name) : noSnapshots;
    return workloadPage(mirror, workload, { story: story?.rows.length ? story : null, snapshots });
  }

  #timeline(query: URLSearchParams, check: CheckState): PageData {
    const mirror = this.#mirror;
    const about = query.get("about") ?? "";
    const level = levelOf(mirror, query);
    if (level === "events") {
      const wanted = eventsWanted(query);
      return eventsPage(mirror, check, query, needsEventLog(mirror, wanted) ? this.#eventLog.past(wanted) : null);
    }
    const past = pastOf(mirror, about);
    if (level === "decisions") {
      const read = this.#story(past);
      return read === null ? readingTraces : decisionsPage(mirror, check, about, read);
    }
    const events = about === "" ? mirror.events : past.events;
    const latest =
      events.findLast(({ what }) => about === "" || what === "moved" || what === "created") ?? events.at(-1);
    const read = this.#traces.section(query.get("at") || String(latest?.index ?? 1));
    const landmarks = about === "" ? [] : (this.#story(past)?.items ?? []);
    return read === null ? readingTraces : messagesPage(mirror, check, about, read, landmarks);
  }

  /** The timeline begins with the oldest event that the cluster keeps about the workload, or with its last change. */
  #story({ uuid, name, events }: Past<ClusterEvent>): Reading<Landmark> | null {
    const holder = this.#mirror.workloads[kindOf(name)].get(shortName(name))?.view;
    const view = holder?.uuid === uuid ? holder : undefined;
    const fromIndex = Math.min(events[0]?.index ?? Infinity, view?.changedIndex ?? Infinity);
    if (fromIndex === Infinity) return { items: [], missing: new Map() };
    const leaders = this.#mirror.events.filter((event) => event.kind === "leader");
    const nodes = [...events, ...leaders].map(({ nodeId }) => nodeId);
    return this.#traces.story({ uuid, name }, fromIndex, [
      ...new Set([...nodes, view?.ownerId ?? "", view?.movingTo ?? ""]),
    ]);
  }
}
