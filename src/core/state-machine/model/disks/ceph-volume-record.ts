/**
 * Volumes in Ceph, and the processes that may write them (`spec/SharedVolumes.tla`). A row is committed before its
 * image is made, and stays until the image is deleted.
 *
 *     draft ──► used ──► dropped ──► (no row)
 *       └───────────────────▲
 *
 * All work on an image happens in a fencing epoch (the field `turn`). Each recorded fence begins a new one. Later
 * commands name their epoch, so a command of a daemon that has died or was frozen cannot take effect in a newer one.
 */

import { type Check, isCount, isIdentifier, isListOf, isMessage, isName, isTrue } from "../check-value.ts";
import { isShape, type Shape, shape } from "../check-value.ts";
import type { Name, NodeId } from "../names.ts";
import { disksProblem, isNvram, isVmDisks } from "./vm-disks.ts";
import type { Volume } from "./volume-layout.ts";

/** One connection to Ceph through which a process may write. */
export interface Writer {
  /** As Ceph's blocklist takes it, such as `10.0.0.5:0/3141592653`. */
  readonly address: string;
  /** `""` for an address that was found in the metadata of the image after a recovery. */
  readonly node: NodeId;
  /** The address is on the blocklist. It stays in the row until its worker says that the process has ended. */
  readonly isFenced?: true;
}

export interface CephVolumeRecord {
  /** The name of the image, and the key of the row. */
  readonly image: string;
  /** The Ceph namespace, which holds only this image. No name is reused, not even by a recovered cluster. */
  readonly namespace: string;
  readonly pool: Name;
  /** UUID of the VM. The VM of a draft may not exist yet. */
  readonly uuid: string;
  /** `draft`: `node` fills it. `used`: it is the volume of its VM. `dropped`: any worker may delete it. */
  readonly state: "draft" | "used" | "dropped";
  /** The worker that created the draft, or that last owned the VM. For a volume in use, read the VM's `owner`. */
  readonly node: NodeId;
  /** The size of the draft, or of the deleted VM. A volume in use has the size of its VM. */
  readonly diskMib: number;
  /** The name that the VM had, if its deletion has dropped the image. */
  readonly deletedVm?: Name;
  /** The fencing epoch: the index of the entry that began it, or 0. The admission of a guest ends an epoch. */
  readonly turn: number;
  /** Index of the last admission. While it stays the same, only the process of that admission changes the image. */
  readonly admittedIndex?: number;
  readonly writers: readonly Writer[];
  /** While the content is being replaced: the snapshot that must be copied back before a guest starts. */
  readonly replacing?: string;
  /** Set by a recovery: the metadata of the image may know more about writers and replacements than this row. */
  readonly isInDoubt?: true;
}

/** What the metadata of an image says. */
export interface ImageNotes {
  readonly addresses: readonly string[];
  readonly replacing?: string;
}

/** What Ceph reports about an image before a new fencing epoch. */
export interface ImageSurvey extends ImageNotes {
  /** The image's disk layout, if it differs from that of the VM record at `changedIndex`. */
  readonly disks?: { readonly layout: Volume; readonly changedIndex: number };
  /** The writers that the row lacks. They must be fenced, too. */
  readonly strangers?: readonly string[];
  /** Another cluster has used the image, so the metadata knows better whether a replacement is open. */
  readonly isRowOutdated?: boolean;
  /** The claim to write into the image's metadata in the first fencing epoch after `pool confirm`. */
  readonly claimNote?: { readonly key: string; readonly value: string };
}

/** A step that the worker with the present fencing epoch commits. */
export type FencedStep =
  /** The draft becomes the VM's volume. `formerTurn` is the fencing epoch in which the present image was copied. */
  | { readonly kind: "shared-use"; readonly formerTurn?: number }
  /** The VM has its volume in this local pool of its owner, and the image is dropped. */
  | { readonly kind: "shared-leave"; readonly pool: Name }
  /** Opens a replacement of the content. `snapshot` has the present content. */
  | { readonly kind: "shared-replace"; readonly snapshot: string }
  /** Closes the replacement: the image has all of the new content, or all of the former. */
  | { readonly kind: "shared-replaced" };

interface AboutImage {
  readonly image: string;
  readonly node: NodeId;
}

export type WriterCommand = AboutImage &
  /** Reports that these addresses are on the blocklist. Begins a fencing epoch. */
  (
    | { readonly kind: "writer-fence"; readonly addresses: readonly string[] }
    /** Admits all connections of one process. */
    | {
        readonly kind: "writer-admit";
        readonly addresses: readonly string[];
        readonly turn: number;
        readonly isGuest?: true;
      }
    /** The process has ended, and has closed the image in order or is on the blocklist. */
    | { readonly kind: "writer-end"; readonly addresses: readonly string[] }
    | ({ readonly kind: "writer-found" } & ImageNotes)
  );

export type CephVolumeCommand =
  | {
      readonly kind: "shared-draft";
      readonly uuid: string;
      readonly pool: Name;
      readonly node: NodeId;
      readonly diskMib: number;
    }
  | (AboutImage & FencedStep & { readonly turn: number })
  /** Gives the VM the disks of its image, unless it has changed since the entry `changedIndex`. */
  | (AboutImage & { readonly kind: "shared-layout"; readonly layout: Volume; readonly changedIndex: number })
  /** The first command gives up a draft. With the second, a worker reports that it has deleted a dropped image. */
  | (AboutImage & { readonly kind: "shared-drop" | "shared-deleted" });

/** `value` of an accepted `shared-draft`. */
export interface DraftCreated {
  readonly image: string;
}

/** Maximum number of addresses per command. */
export const mostAddresses = 1_000;

const isAddress: Check = (value) =>
  typeof value === "string" && /^[\w.:[\]%-]{1,100}\/\d{1,20}$/.test(value)
    ? null
    : "must be the address of a client of Ceph";
const areAddresses = isListOf(isAddress, mostAddresses);
const areAnyAddresses: Check = (value) => (Array.isArray(value) && value.length === 0 ? null : areAddresses(value));

const areAnyDisks: Check = (value) => (Array.isArray(value) && value.length === 0 ? null : isVmDisks(value));
const hasLayoutShape = isShape(shape({ diskMib: isCount(1, 2 ** 40) }, { disks: areAnyDisks, nvram: isNvram }));
export const isVolumeLayout: Check = (value) =>
  hasLayoutShape(value) ?? disksProblem({ ...(value as Volume), driver: "qemu" });

const about = { kind: isMessage, image: isMessage, node: isIdentifier };
const inFencingEpoch = { ...about, turn: isCount(1) };

export const writerShapes: readonly (readonly [WriterCommand["kind"], Shape])[] = [
  ["writer-fence", shape({ ...about, addresses: areAnyAddresses })],
  ["writer-admit", shape({ ...inFencingEpoch, addresses: areAddresses }, { isGuest: isTrue })],
  ["writer-end", shape({ ...about, addresses: areAddresses })],
  ["writer-found", shape({ ...about, addresses: areAnyAddresses }, { replacing: isMessage })],
];

export const cephVolumeShapes: readonly (readonly [CephVolumeCommand["kind"], Shape])[] = [
  [
    "shared-draft",
    shape({ kind: isMessage, uuid: isIdentifier, pool: isName, node: isIdentifier, diskMib: isCount(1) }),
  ],
  ["shared-use", shape(inFencingEpoch, { formerTurn: isCount(1) })],
  ["shared-leave", shape({ ...inFencingEpoch, pool: isName })],
  ["shared-replace", shape({ ...inFencingEpoch, snapshot: isMessage })],
  ["shared-replaced", shape(inFencingEpoch)],
  ["shared-layout", shape({ ...about, layout: isVolumeLayout, changedIndex: isCount(0) })],
  ["shared-drop", shape(about)],
  ["shared-deleted", shape(about)],
];

export function isWriterCommand(command: { readonly kind: string }): command is WriterCommand {
  return writerShapes.some(([kind]) => kind === command.kind);
}

export function isCephVolumeCommand(command: { readonly kind: string }): command is CephVolumeCommand {
  return cephVolumeShapes.some(([kind]) => kind === command.kind);
}

/** Returns the writers that can still change the image. */
export function unfencedWriters({ writers }: CephVolumeRecord): readonly Writer[] {
  return writers.filter(({ isFenced }) => isFenced !== true);
}
