/** Opens the target of a schedule, with its key. */

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import type { ScheduleRecord } from "../../core/state-machine/model/disks/schedule-record.ts";
import { BackupKey } from "../../base/os/backup-key.ts";
import { encryptedStore } from "./encrypted-store.ts";
import type { FileStore, StoreOptions } from "./file-store.ts";
import { storeFor } from "./schedule-folder.ts";

export type Target = Pick<ScheduleRecord, "settings" | "encryption">;

/** `wrap` decorates the raw store, below the encryption. */
export async function openTarget(
  { settings: { to, s3 }, encryption }: Target,
  options: StoreOptions = {},
  wrap = (store: FileStore): FileStore => store,
): Promise<FileStore> {
  const store = wrap(await storeFor(to, s3, options));
  if (encryption === undefined) return store;
  return encryptedStore(store, { key: async () => storedKey(encryption.key), sinceMs: encryption.sinceMs });
}

/** Parses the key that the cluster has of an encrypted schedule. */
export function storedKey(recoveryKey = ""): BackupKey {
  if (recoveryKey !== "") return BackupKey.parse(recoveryKey);
  const message = "the schedule is encrypted, but the cluster lacks its key: it was restored from a backup in clear";
  throw new UserError("BACKUP_KEY_WRONG", message, {
    next: withFlags`Repeat \`blixard backup schedule\` with ${flag("key-file")} and a file that contains the recovery key.`,
  });
}
