/** Archives of VMs as answers. */

import type { Answer } from "../../terminal/answer.ts";
import { clearStateNote } from "../../../client/backups/schedule-notes.ts";
import { formatBytes } from "../../../client/values/size.ts";
import type { VmBackup } from "../../../client/backup/vm-backup.ts";
import type { FailedBackup } from "../../../client/backup/vm-backup-all.ts";
import type { WrittenBackup } from "../../../client/backup/backup-file.ts";

export function keyFileNote(keyId: string): string {
  return `encrypted with the key ${keyId}; nothing can be restored without the key file, so keep a copy of it elsewhere`;
}

function keyNotes(backup: VmBackup | undefined): readonly string[] {
  return backup?.keyId === undefined ? [] : [keyFileNote(backup.keyId)];
}

export function vmBackedUp(backup: VmBackup): Answer {
  return { json: backup, notes: [...notesOf(backup), ...keyNotes(backup)], text: () => lineOf(backup) };
}

/** The answer of `vm backup --all`. */
export function allBackedUp(backups: readonly VmBackup[], failed: readonly FailedBackup[]): Answer {
  const failures = failed.map(({ vm, message }) => `VM ${vm} was not backed up: ${message}`);
  return {
    json: { backups, failed },
    notes: [...backups.flatMap(notesOf), ...keyNotes(backups[0]), ...failures],
    text: () => (backups.length === 0 ? null : backups.map(lineOf).join("\n")),
  };
}

function notesOf({ vm, warning }: VmBackup): readonly string[] {
  return warning === "" ? [] : [`VM ${vm}: ${warning}`];
}

function lineOf({ vm, file, diskBytes, bytes, frozen, base }: VmBackup): string {
  const disk = diskBytes === 0 ? "no disk" : `disk of ${formatBytes(diskBytes)}`;
  const state = frozen ? ", file systems frozen" : "";
  const built = base === null ? "" : `, needs ${base}`;
  return `${file}: VM ${vm}, ${disk}, ${formatBytes(bytes)} written${state}${built}`;
}

export function backedUp(path: string, { head, rows, bytes }: WrittenBackup, keyId?: string): Answer {
  const { clusterId, epoch, level = 1, group, index, term, shards } = head;
  const more = shards === undefined ? "" : ` and of ${shards.length === 1 ? "1 shard" : `${shards.length} shards`}`;
  const listed = shards?.map(({ group: id, ...applied }, at) => ({ group: `shard-${at + 1}`, id, ...applied }));
  return {
    json: { file: path, clusterId, epoch, level, group, index, term, rows, bytes, ...(listed && { shards: listed }) },
    notes: [
      "the backup contains no disks of VMs; write them with `blixard vm backup --all DIRECTORY`",
      keyId === undefined ? `${clearStateNote}; --key-file encrypts it` : keyFileNote(keyId),
    ],
    text: () => `${path}: ${rows} rows of group ${group} at index ${index}${more}, level ${level}, ${bytes} bytes`,
  };
}
