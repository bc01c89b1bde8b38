/**
 * The folder of a schedule in its target. The names of its files say all that a search needs:
 *
 *     db.2026-03-02T01-00-00Z.6f1c09ab.e2d4a7c0.vmbackup      VM, time, start of the uuid of the VM, random
 *     cluster.2026-03-02T01-00-00Z.9a40c7e1.51b3f8d2.backup   the state, with the start of the id of its cluster
 *
 * The random part keeps a worker that has lost its backup slot from replacing the file of its successor.
 */

import { randomUUID } from "node:crypto";
import { UserError } from "../../base/errors.ts";
import { omitted } from "../../core/state-machine/model/access/outside-credential.ts";
import type { S3Access } from "../../core/state-machine/model/disks/schedule-record.ts";
import type { LogPosition } from "../../core/retention/backup-order.ts";
import type { ArchiveHead } from "./archive-format.ts";
import { directoryStore, type FileStore, firstLine, isMissing, type StoreOptions } from "./file-store.ts";

export interface FileName {
  /** "" for the state of the cluster. */
  readonly vm: string;
  /** In whole seconds. */
  readonly takenMs: number;
  /** See `tagOf`. */
  readonly tag: string;
}

const nameForm = /^([a-z0-9-]+)\.(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d)Z\.([\da-f]{8})\.[\da-f]{8}\.(vm)?backup$/;

/** `uuid` is that of a VM or of a cluster. Early builds name the state of every cluster by the tag of "". */
export function tagOf(uuid: string): string {
  return uuid.slice(0, 8).padEnd(8, "0");
}

/** `2026-03-02T07-30-00Z` */
export function stampOf(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/\.\d+/, "").replaceAll(":", "-");
}

export function newFileName({ vm, takenMs, tag }: FileName): string {
  return [vm || "cluster", stampOf(takenMs), tag, randomUUID().slice(0, 8), vm ? "vmbackup" : "backup"].join(".");
}

/** Returns null for a name that no schedule gives. */
export function parseFileName(name: string): FileName | null {
  const [, vm = "", hour, minute, second, tag = "", ofVm] = nameForm.exec(name) ?? [];
  const takenMs = Date.parse(`${hour}:${minute}:${second}Z`);
  return tag === "" || Number.isNaN(takenMs) ? null : { vm: ofVm === undefined ? "" : vm, takenMs, tag };
}

/** The head of the backup of a VM or of a cluster, or the label of an encrypted file. */
export type FileHead = Partial<ArchiveHead> & {
  readonly clusterId?: string;
  readonly epoch?: number;
  readonly index?: number;
  readonly keyId?: string;
};

/** What the head of a file says about its writer. */
export interface Origin {
  /** Absent in the files of VMs that early builds have written. */
  readonly clusterId?: string | undefined;
  readonly scheduleId?: string | undefined;
  readonly epoch: number;
}

export function originIn(head: FileHead): Origin {
  const [scheduleId, epoch = head.epoch ?? 1] = head.schedule?.id.split("/") ?? [];
  return { clusterId: head.clusterId ?? head.schedule?.clusterId, scheduleId, epoch: Number(epoch) };
}

/** Of the files of former releases, only an unencrypted state of a cluster has a position. */
export function positionIn(head: FileHead): LogPosition | undefined {
  const { clusterId, epoch } = originIn(head);
  const index = head.schedule?.turn ?? head.index;
  return clusterId === undefined || index === undefined ? undefined : { clusterId, epoch, index };
}

/** Returns null for a file that is gone or has no head. It needs no key, and nothing in it is verified. */
export async function headOf(store: FileStore, path: string): Promise<FileHead | null> {
  try {
    const file = await (store.inner ?? store).open(path);
    return JSON.parse((await firstLine(file).finally(() => file.close())).toString()) as FileHead | null;
  } catch (error) {
    if (error instanceof SyntaxError || isMissing(error)) return null;
    throw error;
  }
}

/** Without `s3` the path is a directory. Only commands that use S3 load its client. */
export async function storeFor(path: string, s3?: S3Access, options: StoreOptions = {}): Promise<FileStore> {
  if (s3?.secretKey === omitted)
    throw new UserError("WRONG_STATE", `the cluster lacks the S3 access key for ${path} since its restore`, {
      next: "Repeat `blixard backup schedule` with BLIXARD_S3_ACCESS_KEY and BLIXARD_S3_SECRET_KEY.",
    });
  if (s3 === undefined) return directoryStore(options.beforeChange);
  const store = new (await import("./s3/s3-store.ts")).S3Store(path, s3, options);
  return options.readsVersions === true
    ? (await import("./s3/first-version-store.ts")).firstVersionStore(store)
    : store;
}
