/**
 * The result of deciding a command, before anything is written. A decision reads the state and never changes it. So the
 * same code runs when a command is proposed and when it is applied, and a refused command changes nothing.
 */

import type { ErrorCode } from "../../../base/errors.ts";
import type { BatchItem, BatchRecord } from "./commands.ts";
import type { AuthorityRecord, CredentialRecord } from "./access/credential-record.ts";
import type { FormerDiskRecord, FormerWorkerRecord } from "./disks/former-record.ts";
import type { LoginRecord, WebRecord } from "./access/web-record.ts";
import type { ImageRecord } from "./vms/image-record.ts";
import type { Phrase, Value } from "../texts/phrase.ts";
import type { ReservationRecord } from "./placement/reservation.ts";
import type { CopyRecord } from "./disks/volume-record.ts";
import type { BackupRecord, ScheduleRecord } from "./disks/schedule-record.ts";
import type {
  ClusterRecord,
  Happening,
  KvRecord,
  LeaseRecord,
  NodeId,
  TokenRecord,
  VmRecord,
  WorkerRecord,
} from "./records.ts";
import type { CheckpointRecord } from "./cluster/checkpoint-record.ts";
import type { ValuesOf, WordingName } from "../texts/wording.ts";
import type { ProjectRecord } from "./access/project-record.ts";
import type { NetworkRecord } from "./networks/network-record.ts";
import type { AcknowledgementRecord } from "./cluster/violation-record.ts";
import type { IncidentRecord, TargetRecord } from "./cluster/incident-record.ts";
import type { RoundRecord } from "./cluster/round-record.ts";
import type { LayoutRecord, ShardRecord, ShareRecord } from "./kv/shard-record.ts";
import type { DataAddressRecord } from "./networks/data-address.ts";
import type { NodeAddressRecord } from "./networks/guest-access.ts";
import type { CephPoolRecord } from "./disks/ceph-pool-record.ts";
import type { CephVolumeRecord } from "./disks/ceph-volume-record.ts";

/** One row to write; null deletes it. A decision contains each row at most once. */
export type Write =
  /** `formerVersion` is the version of the record that is replaced or deleted, or 0 if there is none. */
  | { readonly table: "kv"; readonly key: string; readonly record: KvRecord | null; readonly formerVersion: number }
  /** With `formerKey`, the VM gets another name. */
  | { readonly table: "vm"; readonly key: string; readonly record: VmRecord | null; readonly formerKey?: string }
  | { readonly table: "worker"; readonly key: NodeId; readonly record: WorkerRecord | null }
  | { readonly table: "image"; readonly key: string; readonly record: ImageRecord | null }
  | { readonly table: "copy"; readonly key: string; readonly record: CopyRecord | null }
  | { readonly table: "shared-pool"; readonly key: string; readonly record: CephPoolRecord | null }
  | { readonly table: "shared-volume"; readonly key: string; readonly record: CephVolumeRecord | null }
  | { readonly table: "former-worker"; readonly key: NodeId; readonly record: FormerWorkerRecord }
  | { readonly table: "former-disk"; readonly key: string; readonly record: FormerDiskRecord | null }
  | { readonly table: "data-address"; readonly key: NodeId; readonly record: DataAddressRecord | null }
  | { readonly table: "node-address"; readonly key: NodeId; readonly record: NodeAddressRecord }
  | { readonly table: "project"; readonly key: string; readonly record: ProjectRecord | null }
  | { readonly table: "network"; readonly key: string; readonly record: NetworkRecord | null }
  | { readonly table: "credential"; readonly key: string; readonly record: CredentialRecord | null }
  | { readonly table: "authority"; readonly key: string; readonly record: AuthorityRecord | null }
  | { readonly table: "web"; readonly key: string; readonly record: WebRecord }
  | { readonly table: "login"; readonly key: string; readonly record: LoginRecord | null }
  | { readonly table: "checkpoint"; readonly key: string; readonly record: CheckpointRecord | null }
  | { readonly table: "acknowledgement"; readonly key: string; readonly record: AcknowledgementRecord | null }
  | { readonly table: "schedule"; readonly key: string; readonly record: ScheduleRecord | null }
  | { readonly table: "backup"; readonly key: string; readonly record: BackupRecord | null }
  | { readonly table: "target"; readonly key: string; readonly record: TargetRecord | null }
  | { readonly table: "incident"; readonly key: string; readonly record: IncidentRecord | null }
  | { readonly table: "round"; readonly key: string; readonly record: RoundRecord }
  | { readonly table: "layout"; readonly key: string; readonly record: LayoutRecord }
  | { readonly table: "shard"; readonly key: string; readonly record: ShardRecord | null }
  | { readonly table: "share"; readonly key: string; readonly record: ShareRecord }
  | { readonly table: "batch" | "outcome"; readonly key: string; readonly record: BatchRecord | null }
  /** The id of the batch that has locked the key. */
  | { readonly table: "lock"; readonly key: string; readonly record: number | null }
  | { readonly table: "lease"; readonly key: NodeId; readonly record: LeaseRecord }
  /** Derived from the row of the VM. `apply` writes it, not a decision. */
  | { readonly table: "reservation"; readonly key: string; readonly record: ReservationRecord | null }
  | { readonly table: "token"; readonly key: string; readonly record: TokenRecord | null }
  | { readonly table: "cluster"; readonly key: string; readonly record: ClusterRecord }
  /** Position of the next worker for round-robin, in the order of names. */
  | { readonly table: "mark"; readonly key: "turn" | "voters" | "votersHeld"; readonly record: number }
  /** The number of the network that was created last. */
  | { readonly table: "mark"; readonly key: "network"; readonly record: number }
  /** The limit for the size of the tree; 0: none. */
  | { readonly table: "mark"; readonly key: "treeLimitMib"; readonly record: number }
  /** Not 0: continuous verification of the traces is off. */
  | { readonly table: "mark"; readonly key: "checkOff"; readonly record: number }
  /** The epoch that the last recovery has ended. */
  | { readonly table: "mark"; readonly key: "lostEpoch"; readonly record: number }
  /** The level of the cluster; see `level.ts`. */
  | { readonly table: "mark"; readonly key: "level"; readonly record: number }
  /** An event that does not follow from the other rows. Made by `recordEvent`. */
  | { readonly table: "event"; readonly key: string; readonly record: Happening };

export interface Accepted {
  readonly accepted: true;
  readonly value: unknown;
  readonly writes: readonly Write[];
}

export interface Refused {
  readonly accepted: false;
  readonly code: ErrorCode;
  readonly message: Phrase;
  readonly items?: readonly BatchItem<Phrase>[];
}

export type Decision = Accepted | Refused;

export function accept(value: unknown, ...writes: readonly Write[]): Accepted {
  return { accepted: true, value, writes };
}

/** Makes a refusal: `refuse("NOT_FOUND", "vm-missing", "web")`. The texts are in `wording.ts`. */
export function refuse<N extends WordingName>(
  code: ErrorCode,
  ...message: readonly [wording: N, ...values: ValuesOf<N>]
): Refused {
  return { accepted: false, code, message: message as readonly Value[] as Phrase };
}

/** Accepts a command, and answers whether it has changed anything. */
export function written(...writes: readonly Write[]): Accepted {
  return accept({ changed: writes.length > 0 }, ...writes);
}

/** Tells a refusal from the result of a step of a decision, such as a placement or a changed record. */
export function isRefusal(result: object): result is Refused {
  return "accepted" in result && result.accepted === false;
}
