/** What the server sends to the browser. The server makes all texts about the cluster; the page only arranges them. */

import type { Glyph, Stretch } from "../trace/lane-drawing.ts";

/** A text as parts, so that no text of a user is ever parsed as markup. The browser shows times in its own zone. */
export type Sentence = readonly (string | { readonly bold: string } | { readonly timeMs: number })[];

export type Tone = "good" | "wait" | "bad" | "";
export type Kind = "vm" | "service" | "task";

export interface Link {
  readonly label: string;
  readonly href: string;
}

/** One line of `GET /live`. */
export interface Update {
  readonly frame: Frame;
  readonly page: PageData;
}

export type PageData =
  | OverviewPage
  | ListPage
  | WorkloadPage
  | WorkersPage
  | TimelinePage
  | FindPage
  | ClusterPage
  | MembersPage
  | MemberPage
  | { readonly is: "images" }
  | { readonly is: "loading" | "missing"; readonly text: string };

/** The browser reads the content of these pages by calls; `cluster-data.ts` has their answers. */
export interface ClusterPage {
  readonly is: "cluster";
  readonly section: "backups" | "storage" | "networks" | "projects" | "users" | "notifications" | "maintenance";
  /** The schedule whose files are shown, or the pool; empty: none. */
  readonly name: string;
}

/** What all pages have. */
export interface Frame {
  /** How dialogs name the cluster. */
  readonly cluster: string;
  /** The flags that a command needs to reach it. */
  readonly commandFlags: readonly string[];
  /** The projects to which the user is limited. Empty: the user sees the whole cluster. */
  readonly projects: readonly string[];
  /** The state in a few words, for the title of the tab. */
  readonly summary: string;
  readonly verdict: { readonly tone: "good" | "bad" | "none"; readonly word: string; readonly text: string };
  readonly notices: readonly { readonly text: Sentence; readonly link?: Link }[];
  /** Why the user may not change VMs, change workers or images, type into guests, or administer. Empty if allowed. */
  readonly refusals: Readonly<Record<"change" | "cluster" | "type" | "admin", string>>;
}

export interface State {
  readonly word: string;
  readonly tone: Tone;
  readonly reason: string;
}

/** The workload that a page has shown. Its dialogs send both fields, so they never act on a later one of this name. */
export interface Shown {
  readonly name: string;
  readonly uuid: string;
}

/** What an answer can ask the page to show when its dialog is done. */
export interface Notice {
  /** Says that it has worked. */
  readonly title?: string;
  readonly notes?: readonly string[];
  readonly warnings?: readonly string[];
}

export interface VmSettingsData {
  /** By flag. */
  readonly values: Readonly<Record<string, string>>;
  readonly version: string;
}

export interface Need {
  readonly tone: Tone;
  readonly text: Sentence;
  readonly advice: string;
  readonly link?: Link;
  /** The VM that can start without its disk. */
  readonly withoutDisk?: Shown;
}

export interface OverviewPage {
  readonly is: "overview";
  readonly headline: string;
  readonly lead: string;
  readonly hasVms: boolean;
  readonly needs: readonly Need[];
  readonly workers: readonly WorkerRow[];
  readonly moreWorkers: number;
  readonly lately: Timeline;
}

export interface WorkerRow {
  readonly name: string;
  readonly nodeId: string;
  /** A fencing confirmation would change nothing any more. */
  readonly isOff: boolean;
  readonly state: State;
  readonly role: string;
  readonly labels: string;
  /** What its machine really uses; empty if that is not known. */
  readonly use: string;
  /** Its memory as a part of that of the largest worker. */
  readonly share: number;
  readonly blocks: readonly (Link & { readonly share: number; readonly title: string; readonly waits: boolean })[];
  readonly free: { readonly memory: string; readonly cpus: string; readonly disk: string };
  readonly isDraining: boolean;
  readonly isSilent: boolean;
  /** The pinned VMs of the worker. */
  readonly bound: string;
  /** Why the cluster would refuse a fencing confirmation for this worker; empty if it would accept one. */
  readonly offRefusal: string;
}

export interface Paging {
  readonly from: number;
  readonly size: number;
  readonly total: number;
}

export interface WorkersPage {
  readonly is: "workers";
  readonly workers: readonly WorkerRow[];
  readonly paging: Paging;
  /** The address at which new nodes join. */
  readonly seed: string;
}

export interface MemberRow {
  readonly name: string;
  readonly state: State;
  readonly role: string;
  readonly address: string;
  readonly version: string;
  /** The number of its VMs; empty if it is no worker. */
  readonly runs: string;
}

export interface MembersPage {
  readonly is: "members";
  readonly members: readonly MemberRow[];
  readonly paging: Paging;
}

export interface MemberPage {
  readonly is: "member";
  readonly id: string;
  readonly row: MemberRow;
  /** Null if it takes no VMs. */
  readonly worker: WorkerRow | null;
  readonly facts: readonly (readonly [string, string | State])[];
  readonly workloads: readonly PlacedRow[];
  readonly replicas: readonly PlacedRow[];
  /** How many of both are left out. */
  readonly more: number;
  readonly events: Timeline;
}

export interface PlacedRow {
  readonly name: string;
  readonly href: string;
  readonly state: State;
  readonly size: string;
}

export type Group = "running" | "waiting" | "failed" | "stopped";

export interface ListRow extends Shown {
  readonly kind: Kind;
  readonly state: State;
  readonly worker: string;
  readonly reachedAt: string;
  readonly project: string;
  readonly labels: readonly string[];
  /** The busy part of its CPUs, in percent. Only lists have it, for a workload that runs. */
  readonly load?: number | undefined;
  readonly cpus: number;
  readonly memory: string;
  readonly disk: string;
  /** Only the list of VMs has it. */
  readonly protection?: { readonly replica: State; readonly backup: State } | undefined;
  /** The default action of the row. */
  readonly action: "console" | "output" | "start" | null;
}

export interface ListPage {
  readonly is: "list";
  readonly kind: Kind;
  readonly counts: Readonly<Record<Group | "all", number>>;
  /** Paused workloads are in the group `running`. */
  readonly hasPaused: boolean;
  readonly rows: readonly ListRow[];
  readonly paging: Paging;
}

export interface WorkloadPage {
  readonly is: "workload";
  readonly row: ListRow;
  readonly sinceMs: number | null;
  readonly description: string;
  readonly advice: string;
  /** Whether it is to run, and whether it is paused. */
  readonly desired: string;
  readonly group: Group;
  readonly canStartWithoutDisk: boolean;
  /** The VM boots like a PC, so it may have a CD. */
  readonly mayHaveCd: boolean;
  readonly mayHaveScreen: boolean;
  readonly canAddDisk: boolean;
  readonly placement: readonly { readonly worker: string; readonly reason: string; readonly free: string }[];
  readonly disks: readonly (readonly [string, string])[];
  readonly secondCopy: State | null;
  /** The Ceph pool that has the disks, or empty. */
  readonly sharedPool: string;
  /** `worker` is empty for a snapshot on the worker of the VM. */
  readonly snapshots: readonly {
    readonly name: string;
    readonly createdMs: number;
    /** A restore has made it of the former content. */
    readonly isAutomatic: boolean;
    readonly worker: string;
    /** What a rollback does to deleted and newer disks. */
    readonly effects: readonly string[];
  }[];
  readonly diskWarnings: readonly string[];
  readonly settings: readonly (readonly [string, string])[];
  readonly steps: Timeline;
}

export interface FindPage {
  readonly is: "find";
  readonly rows: readonly ListRow[];
  readonly total: number;
  readonly workers: readonly string[];
  readonly events: Timeline;
}

export type Level = "events" | "decisions" | "messages";

export interface TimelinePage {
  readonly is: "timeline";
  readonly level: Level;
  /** The workload, as `web` or `service/web`; empty: the whole cluster. */
  readonly about: string;
  readonly headline: string;
  readonly verdict: Frame["verdict"];
  readonly lead: string;
  /** What is missing in the rows, and why. */
  readonly notes: readonly string[];
  /** Why the levels that need traces are not available. */
  readonly refusal: string;
  readonly suggestions: readonly string[];
  readonly earlier?: string;
  readonly later?: string;
  /** The row that is selected if the address names none. */
  readonly selected?: string;
  readonly timeline: Timeline;
}

export interface Timeline {
  readonly lanes: readonly string[];
  readonly rows: readonly Step[];
  readonly stretches: readonly Stretch[];
}

export interface Step extends Glyph {
  /** Stays the same while rows come and go. */
  readonly id: string;
  readonly text: Sentence;
  /** The first row without a verdict. */
  readonly beginsUnchecked?: boolean | undefined;
  readonly timeMs?: number | undefined;
  readonly entry?: number | undefined;
  readonly by?: string | undefined;
  readonly where?: string | undefined;
  /** Headings with their texts. */
  readonly why?: readonly (readonly [string, string])[] | undefined;
  /** The line of the trace, with names instead of ids. */
  readonly line?: object | undefined;
  readonly links?: readonly Link[] | undefined;
}

/** The answer of `POST /call/…`, and each line of a stream. */
export type Outcome<T> = { readonly value: T } | { readonly error: CallError };

export interface CallError {
  readonly code: string;
  readonly message: string;
  readonly next: string;
  /** The page may send the request again with the same id. */
  readonly mayRepeat: boolean;
}

/** What a creation or a change would do. */
export interface PlanData {
  readonly workers: readonly {
    readonly name: string;
    readonly fits: boolean;
    readonly reason: string;
    readonly free: string;
  }[];
  readonly refusal: string;
  readonly notes: readonly string[];
}

/** What a move would do. An empty refusal means that the cluster would accept it. */
export interface MovePlanData {
  readonly workers: readonly (PlanData["workers"][number] & { readonly liveRefusal: string })[];
  readonly refusal: string;
  readonly liveRefusal: string;
}

export interface Choice {
  readonly value: string;
  readonly label: string;
  /** Shown below the field while this is chosen. */
  readonly hint?: string;
}

/** The field of one flag of `vm create` and `vm set`. */
export interface FormField {
  /** A list that gets a row of fields for each item. */
  readonly editor?: "ports" | "firewall";
  readonly flag: string;
  readonly label: string;
  /** A `list` has several words. A `choice` shows all its options at once, each with its hint. */
  readonly is: "text" | "choice" | "list" | "long" | "secret" | "switch" | "MiB" | "GiB";
  readonly initial: string;
  readonly placeholder: string;
  readonly help: string;
  readonly options?: readonly Choice[];
  /** Whether it also takes a value that is not among the options. */
  readonly takesOther?: boolean;
  /** The flag names a file with the text of the field. The command shows this name. */
  readonly file?: string;
  /** A change cannot remove it, so an empty field keeps it. */
  readonly isKept?: boolean;
}

export interface FormSection {
  /** Empty for the section that is always visible. */
  readonly title: string;
  readonly fields: readonly FormField[];
}

export interface ImagesData {
  readonly images: readonly {
    readonly name: string;
    readonly version: string;
    /** As the dialog for a new VM names it. */
    readonly choice: string;
    readonly kind: string;
    readonly size: string;
    readonly holders: string;
    readonly vms: readonly string[];
  }[];
  readonly catalogue: readonly {
    readonly name: string;
    readonly source: string;
    readonly needs: string;
    /** That of its image in the cluster, if there is one. */
    readonly version: string | undefined;
  }[];
  /** Why there is no catalogue. */
  readonly catalogueProblem: string;
}

/** Long work of the server, such as a download. */
export interface JobData {
  readonly id: string;
  readonly title: string;
  readonly state: "running" | "done" | "failed";
  /** The step while it runs; then the result or the error. */
  readonly text: string;
  readonly notes: readonly string[];
  readonly percent?: number | undefined;
  readonly link?: Link | undefined;
  readonly mayCancel: boolean;
}

/** The size of the pieces of an upload. Reverse proxies usually allow this much. */
export const uploadPieceBytes = 1024 * 1024;
