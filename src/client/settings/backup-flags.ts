/** Flags of scheduled backups: targets, keys, and the choice of a backup. */

import { createReadStream, existsSync } from "node:fs";
import { resolve } from "node:path";
import { buffer } from "node:stream/consumers";
import { Args, Flags } from "@oclif/core";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { UserError } from "../../base/errors.ts";
import { scheduleLimits } from "../../core/state-machine/model/disks/schedule-limits.ts";
import type { KeepRule } from "../../core/state-machine/model/disks/schedule-record.ts";
import { BackupKey } from "../../base/os/backup-key.ts";
import { completes } from "./completes.ts";
import { parseName } from "../values/name.ts";
import { parseMebibytesPerSecond } from "../values/bandwidth.ts";
import { parseKeep, type BackupTime, parseBackupTime, refuse } from "../backups/schedule-values.ts";

/** The text is not repeated in errors, because a URL may contain a key. */
export function parseTarget(text: string): string {
  const plain = text.replace(/(?<=.)\/+$/, "").replace(/^S3:/, "s3:");
  if (/^s3:\/\/[a-z0-9][a-z0-9.-]+(?:\/[\w.-]+)*$/.test(plain)) return plain;
  if (/^[~$]/.test(text))
    throw new UserError("INVALID_ARGUMENT", `the target begins with ${text[0]}, which the shell has not expanded`, {
      next: "Give the absolute path.",
    });
  const isUrl = /^\w+:\/\//.test(text);
  if (!isUrl && (/^(?:[^/]*:|\\\\)/.test(text) || (text.startsWith("//") && !existsSync(text))))
    throw new UserError("INVALID_ARGUMENT", "the target is neither a directory nor an S3 URL, but names a server", {
      next: "Mount the share on every worker, and give the path of its mount point.",
    });
  if (text !== "" && !isUrl) return resolve(plain);
  throw new UserError("INVALID_ARGUMENT", "the target is neither a directory nor an S3 URL", {
    next: "Give a path, or s3://BUCKET/PREFIX of letters, digits, '.', '_' and '-'.",
  });
}

function parseEndpoint(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url !== null && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`) return url.origin;
  throw new UserError("INVALID_ARGUMENT", "the endpoint is not a URL without user, path and query", {
    next: "Give one such as https://s3.example.org.",
  });
}

/** Parses `50`, `1GiB/s` or `800Mbit` into MiB per second. */
export function parseBandwidth(text: string): number {
  return parseMebibytesPerSecond(text, scheduleLimits.mostBandwidthMib);
}

/** A device such as /dev/urandom has no end, and would give another key each time. */
const keyFileLimitBytes = 16 * 1024 * 1024;

async function readKeyFile(path: string): Promise<BackupKey> {
  const content = await buffer(createReadStream(path, { end: keyFileLimitBytes })).catch(
    ({ code }: { code?: string }) => {
      // The user may have typed the key in place of a path.
      const what = /blixard-key-/i.test(path)
        ? withFlags`${flag("key-file")} takes the path of a file, not the key`
        : `the key file ${path} cannot be read (${code})`;
      throw new UserError("INVALID_ARGUMENT", what, {
        next: "Name a file with a recovery key, or with at least 32 random bytes.",
      });
    },
  );
  if (content.length <= keyFileLimitBytes) return BackupKey.ofFile(content, path);
  throw new UserError("INVALID_ARGUMENT", `the key file ${path} has more than 16 MiB`, {
    next: "Make one with `head -c 32 /dev/urandom > NEW-FILE`.",
  });
}

export const keyFileFlag = Flags.custom<BackupKey>({ helpValue: "FILE", parse: readKeyFile });

/** For commands that write one file. */
export const encryptFlags = {
  "key-file": keyFileFlag({
    description: "Encrypt with this key: a file with at least 32 random bytes, or with a recovery key.",
  }),
};

export const decryptFlags = {
  "key-file": keyFileFlag({
    description: "Key of an encrypted backup: the file with which it was written, or one with its recovery key.",
  }),
};

export const keepFlag = Flags.custom<KeepRule>({ helpValue: "RULE", parse: async (text) => parseKeep(text) });

export const targetFlag = Flags.custom<string>({ helpValue: "TARGET", parse: async (text) => parseTarget(text) });

export const s3Flags = {
  endpoint: Flags.custom<string>({ parse: async (text) => parseEndpoint(text) })({
    description: "Server of a target in S3. The credentials are in BLIXARD_S3_ACCESS_KEY and BLIXARD_S3_SECRET_KEY.",
    helpValue: "URL",
  }),
  region: Flags.string({ description: "Region of a target in S3. [default: us-east-1]", helpValue: "NAME" }),
};

/** Flags that name a target without its schedule. */
export const fromFlags = {
  from: targetFlag({
    description: "Read the backups in this target of a schedule: a directory, or s3://BUCKET/PREFIX.",
  }),
  ...s3Flags,
};

export const atFlag = Flags.custom<BackupTime>({ parse: async (text) => parseBackupTime(text) })({
  description: "Take the newest scheduled backup up to this time: latest, yesterday, 2026-03-02, 2026-03-02T07:30.",
  helpValue: "TIME",
});

export const sourceFlag = Flags.custom<string>({
  async parse(text) {
    if (/^[\da-f]{8}(?:-[\da-f-]+)?$/.test(text)) return text;
    throw refuse(text, "the source of a backup", "Give the uuid of a VM, or a value that an error has named.");
  },
})({
  description: "Chooses among the backups of several VMs or clusters. The error that asks for it lists the values.",
  helpValue: "ID",
});

const parseSchedule = async (text: string): Promise<string> => parseName(text, "schedule");

export const scheduleArgument = completes(
  "schedule",
  Args.custom<string>({ parse: parseSchedule })({ required: true, description: "Name of the schedule." }),
);

export const scheduleFlag = completes(
  "schedule",
  Flags.custom<string>({ parse: parseSchedule })({
    description: "Use only the backups of this schedule.",
    helpValue: "NAME",
    exclusive: ["from"],
  }),
);
