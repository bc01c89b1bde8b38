/**
 * The records of an export that a cluster makes, in the order of `recordKinds`. `export.schema.json` says the same in
 * JSON Schema, and `docs/reference/exports.md` in words. All times are milliseconds since the epoch of Unix.
 */

import type { TraceLine } from "../trace/event.ts";
import type { TracesHead } from "../trace/exports/evidence.ts";

export const clusterForm = "blixard-evidence-2";

/** An export has one `head`, one `end`, at most one `signature`, and any number of the others. */
export const recordKinds = [
  "head",
  "checkpoint",
  "gap",
  "acknowledgement",
  "role",
  "protection",
  "event",
  "line",
  "end",
] as const;

export type ExportRecord =
  | { readonly kind: "head"; readonly body: ClusterHead | TracesHead }
  | { readonly kind: "checkpoint"; readonly body: CheckpointPart }
  | { readonly kind: "gap"; readonly body: ExportGap }
  | { readonly kind: "acknowledgement"; readonly body: ExportAcknowledgement }
  | { readonly kind: "role"; readonly body: ExportRole }
  | { readonly kind: "protection"; readonly body: ExportProtection }
  | { readonly kind: "event"; readonly body: ExportEvent }
  | { readonly kind: "line"; readonly body: TraceLine };

export interface ClusterHead {
  readonly form: typeof clusterForm;
  readonly redacted: boolean;
  /** The only group whose lines are included; null: all. */
  readonly group: string | null;
  readonly cluster: { readonly id: string; readonly epoch: number };
  /** From `fromMs` up to, but without, `toMs`. `fromMs` is null if the export begins with the oldest data. */
  readonly period: { readonly fromMs: number | null; readonly toMs: number };
  /** When the cluster was founded; null if its event log does not reach back so far. Former releases omit it. */
  readonly foundedMs?: number | null;
  /** False if a gap in the event log may hide users. Absent in exports of former releases, which have no roles. */
  readonly hasAllRoles?: boolean;
  /** `by` is the user who asked for the export, and `node` the id of the node that made it. */
  readonly created: { readonly timeMs: number; readonly by: string; readonly node: string };
  readonly members: readonly ExportMember[];
  /** The release of blixard that made the export. */
  readonly release: string;
  /** SHA-256 of the specification of this release. */
  readonly specification: string;
  /** The checkpoint at which the lines begin; null if they begin with the first line, or a gap says why not. */
  readonly checkpoint: { readonly hash: string; readonly timeMs: number } | null;
  /** The lines after this logical clock are left out; null if none are. */
  readonly lastClock: number | null;
  /** `omitted`: the user who asked for the export may not see source addresses. */
  readonly sourceAddresses: "included" | "omitted" | "redacted";
  /** True if a signature follows the end. */
  readonly signed: boolean;
}

export interface ExportMember {
  readonly node: string;
  readonly name: string;
  /** The role at the time of the export. */
  readonly role: "voter" | "learner" | "former";
}

/** The texts of all parts, joined, are the file of the checkpoint. */
export interface CheckpointPart {
  readonly text: string;
}

/** Something that the export lacks. `reason` is for people. */
export type ExportGap =
  /** Lines `fromSeq` to `toSeq` of a node, both included. `toSeq` is null if its last lines are missing. */
  | {
      readonly of: "lines";
      readonly node: string;
      readonly fromSeq: number;
      readonly toSeq: number | null;
      readonly reason: string;
    }
  /** The events of a time range. `fromMs` or `toMs` is null if it is unknown. */
  | { readonly of: "events"; readonly fromMs: number | null; readonly toMs: number | null; readonly reason: string }
  | { readonly of: "checkpoint"; readonly reason: string };

/** An administrator has acknowledged that these lines violate the specification. */
export interface ExportAcknowledgement {
  readonly timeMs: number;
  readonly by: string;
  readonly text: string;
  readonly lines: readonly { readonly node: string; readonly seq: number; readonly law: string }[];
}

/** A time range in which a user had one role. It overlaps the export's period, and may begin before it. */
export interface ExportRole {
  readonly user: string;
  /** `unknown`: the event log shows only that the user existed. */
  readonly role: string;
  /** Empty: the role applies to the whole cluster. */
  readonly projects: readonly string[];
  readonly fromMs: number;
  /** The user who granted the role. Empty for a login by OpenID Connect; null if the event log lacks the grant. */
  readonly grantedBy: string | null;
  /** Null if the user had the role until the end of the period. `gap`: the event log has a gap from this time on. */
  readonly end: { readonly timeMs: number; readonly reason: "changed" | "removed" | "gap" } | null;
}

/** What the events say about the recovery of one VM, in the part of the period in which it existed. */
export interface ExportProtection {
  /** Its uuid, and its last name. */
  readonly vm: string;
  readonly name: string;
  /** The end of the period, or the deletion of the VM. */
  readonly toMs: number;
  /** The numbers of its good scheduled backups in the period, and of the locked ones among them. */
  readonly backups: number;
  readonly lockedBackups: number;
  /** The longest time from one good backup to the next. It may begin before the period. */
  readonly withoutBackup: KnownDuration;
  /** When a schedule last booted a copy from a backup, also before the period. Null: no event shows it. */
  readonly lastTestMs: number | null;
  /** The latest end of a lock on one of its backups. Null: no event shows a lock. */
  readonly lockedUntilMs: number | null;
  /** The sum of the times without a replica in sync. */
  readonly withoutReplica: KnownDuration;
  /** The latest outages, and the number of all. */
  readonly outages: readonly ExportOutage[];
  readonly outageCount: number;
  /** False if the events do not show for the whole time whether the VM ran. */
  readonly hasAllOutages: boolean;
}

/** If it is not exact, the duration is unknown, and `ms` is only the part that the events show. */
export interface KnownDuration {
  readonly ms: number;
  readonly isExact: boolean;
}

/** A time in which a VM did not run, although no user had stopped or paused it. */
export interface ExportOutage {
  /** For `node-failed` and `interrupted`, this is when the cluster learned of it; it began earlier. */
  readonly fromMs: number;
  /** Null: no event up to the end of the period shows its end. */
  readonly toMs: number | null;
  readonly cause: "node-failed" | "interrupted" | "failed" | "stopped" | "paused" | "moved" | "restarted" | "frozen";
}

/** An event as `blixard events` shows it. A text that is not known, or does not apply, is empty. */
export interface ExportEvent {
  readonly epoch: number;
  /** Index of the log entry, and the number of the event among those of this entry. */
  readonly index: number;
  readonly place: number;
  readonly timeMs: number;
  readonly kind: string;
  readonly what: string;
  readonly subject: string;
  /** The uuid of the VM that the event is about. It stays when the VM is renamed. */
  readonly vm: string;
  /** Id of the node concerned. */
  readonly node: string;
  readonly text: string;
  /** The user, or `@local`. Empty: the cluster itself. */
  readonly by: string;
  readonly credential: string;
  /** The address from which the request came. */
  readonly source: string;
  readonly request: string;
}

/** The number of records of each kind. */
export interface ExportCounts {
  readonly lines: number;
  readonly events: number;
  readonly gaps: number;
  readonly acknowledgements: number;
  /** Absent if there are none. */
  readonly roles?: number;
  readonly protections?: number;
}

/** The body of the last line of a signed export. */
export interface ExportSignature {
  /** SHA-256 of all bytes before this line. */
  readonly sha256: string;
  /** ECDSA with P-256 and SHA-256 over `signedText(sha256)`, in DER and base64. */
  readonly signature: string;
  /** The certificates of the node and of its authority, in DER and base64. */
  readonly certificate: string;
  readonly authority: string;
}

export interface Signer {
  /** Id of the node. */
  readonly node: string;
  /** `sha256:` and the hash of the public key of its certificate authority. */
  readonly fingerprint: string;
  /** True if the reader has given this fingerprint. Otherwise it is only a claim of the file. */
  readonly isTrusted: boolean;
  /** The file itself says that the cluster has removed this node. Its key stays valid for an offline check. */
  readonly isFormerMember?: true;
}

/** The result of reading an export whose hashes, schema and signature are right. */
export interface CheckedExport extends ExportCounts {
  /** An export of trace files has only a `TracesHead` and lines. */
  readonly head: ClusterHead | TracesHead;
  /** The time of the event with which the cluster was founded, if the export has it. */
  readonly foundingMs?: number;
  /** The last hash of the chain. */
  readonly hash: string;
  /** Null if the export is unsigned. */
  readonly signer: Signer | null;
}
