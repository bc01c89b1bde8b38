/** Compares the files on the machine that plans with the image that the cluster has. */

import { existsSync } from "node:fs";

import { noProgress } from "../client/session/progress.ts";
import { digestOf } from "../importers/checksums.ts";
import { withRawDisk } from "../importers/disk-image.ts";
import type { ImageManifest } from "../machine/model/image-record.ts";
import type { ImageView } from "../transport/messages.generated.ts";

const sha256Of = (file: string): Promise<string> => digestOf(file, "sha256", noProgress, undefined, file);

/** Returns the SHA-256 of each file, with commas between them. Null if a file is missing. */
export async function hashesOf(files: readonly string[]): Promise<string | null> {
  return files.every((file) => existsSync(file)) ? (await Promise.all(files.map(sha256Of))).join(",") : null;
}

/** Returns whether the image was made of these files. It converts a disk image, so it is slower than `hashesOf`. */
export async function isMadeOf({ manifest }: ImageView, files: readonly string[]): Promise<boolean> {
  const { kernel, initrd, disk, iso } = JSON.parse(manifest) as ImageManifest;
  const stored = [kernel, initrd, disk, iso].flatMap((blob) => blob?.sha256 ?? []).join(",");
  const [file = "", ...others] = files;
  return stored === (others.length > 0 ? await hashesOf(files) : await withRawDisk(file, ({ path }) => sha256Of(path)));
}
