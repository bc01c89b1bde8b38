/** Imports a disk image or an ISO image, from a file or from a URL. */

import { rm } from "node:fs/promises";
import { join } from "node:path";

import { UserError } from "../../base/errors.ts";
import { either, flag, sentences, withFlags } from "../../base/flagged-text.ts";
import { SerialQueues } from "../../base/serial-queue.ts";
import { isUrl } from "../values/image-reference.ts";
import { fileNameIn, isPublicUrl, parseUrl, shownUrl } from "../values/url.ts";
import { requireImageRights } from "../logins/early-refusal.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { userErrorOf } from "../session/user-error.ts";
import { importImage, type ImportOptions } from "../disks/image-import.ts";
import { readTextFileSync } from "../../base/os/text-file.ts";
import type { ImageResponse } from "../../transport/messages.generated.ts";
import type { AddressGuard } from "./address-guard.ts";
import { type Checksum, checksumFor, checksumOf, checksumsIn, compareChecksum, digestOf } from "./checksums.ts";
import { withRawDisk } from "./disk-image.ts";
import { claimDownloadDirectory } from "./download-directory.ts";
import { downloadFile, downloadText } from "./download.ts";
import type { ProgressReport } from "../session/progress.ts";
import { matchPhrase } from "../../core/state-machine/texts/phrase-match.ts";

export type ImageSettings = Omit<ImportOptions, "files" | "boot">;

export interface ImageSource {
  readonly url: string;
  readonly sha256?: string | undefined;
  /** A file or URL with a list of checksums. Without it and `sha256`, the list is searched beside the image. */
  readonly checksums?: string | undefined;
  readonly isUnchecked?: boolean;
}

/** The defaults are those of a command. */
export interface ImportWork {
  readonly progress?: ProgressReport;
  readonly signal?: AbortSignal;
  /** For the download. It is deleted after a success. Default: one in the user's cache. */
  readonly directory?: string;
  readonly guard?: AddressGuard;
  /** Gets notes about the image. */
  readonly notify?: (line: string) => void;
}

export function importDisk(
  daemon: DaemonSession,
  file: string,
  settings: ImageSettings,
  { progress, signal = daemon.timeLimit(), notify }: ImportWork = {},
): Promise<ImageResponse> {
  return withRawDisk(
    file,
    async ({ path, boot, isIso, isBootable }) => {
      const files = isIso ? { iso: path } : { disk: path };
      const added = await importImage(daemon, { original: file, ...settings, files, boot }, progress);
      const { name } = settings;
      if (!isBootable)
        notify?.(`no VM can boot from ${name}, which has no boot record; insert it with --cdrom ${name}`);
      return added;
    },
    signal,
  );
}

/** Downloads an image, checks it and imports it. After a failure, the download is kept for the next attempt. */
export function importUrl(
  daemon: DaemonSession,
  source: ImageSource,
  settings: ImageSettings,
  work: ImportWork = {},
): Promise<ImageResponse> {
  const run = async (): Promise<ImageResponse> => {
    await requireImageRights(daemon);
    return downloadAndImport(daemon, source, settings, work);
  };
  if (work.directory !== undefined) return run();
  return imports.run(source.url, run);
}

/** Serializes the imports of each URL, because they share one download directory in this process. */
const imports = new SerialQueues<string>();

async function downloadAndImport(
  daemon: DaemonSession,
  source: ImageSource,
  settings: ImageSettings,
  work: ImportWork,
): Promise<ImageResponse> {
  const { signal = daemon.timeLimit(), progress = daemon.newProgress(), guard } = work;
  const url = parseUrl(source.url);
  const checksum = await publishedChecksum(url, source, (list) => downloadText(list, signal, guard));
  const directory = work.directory ?? claimDownloadDirectory(url);
  const path = join(directory, "image");
  const original = fileNameIn(url);
  const discard = (): Promise<void> => rm(directory, { recursive: true, force: true });
  try {
    await downloadFile({ url, path, digest: checksum?.digest, progress, signal, guard });
    if (checksum !== undefined) await compareChecksum(path, checksum, progress, signal, original);
    const sha256 =
      checksum?.algorithm === "sha256" ? checksum.digest : await digestOf(path, "sha256", progress, signal, original);
    const origin = { ...(isPublicUrl(url) && { url: shownUrl(url) }), sha256 };
    const added = await importDisk(daemon, path, { ...settings, original, origin }, work);
    await discard();
    return added;
  } catch (thrown) {
    const error = userErrorOf(thrown);
    if (error === null || !["IMAGE_DAMAGED", "INVALID_ARGUMENT", "NOT_FOUND"].includes(error.code)) throw thrown;
    await discard();
    throw new UserError(error.code, error.message.replaceAll(path, shownUrl(url)), error.place);
  }
}

type ReadList = (url: URL) => Promise<string>;

async function publishedChecksum(url: URL, source: ImageSource, readList: ReadList): Promise<Checksum | undefined> {
  const { sha256, checksums, isUnchecked = false } = source;
  if (isUnchecked) return undefined;
  if (sha256 !== undefined) return { algorithm: "sha256", digest: sha256 };
  if (checksums === undefined) return checksumBeside(url, readList);
  if (!isUrl(checksums)) return checksumFor(fileNameIn(url), readTextFileSync(checksums), checksums);
  const list = parseUrl(checksums);
  return checksumFor(fileNameIn(url), await readList(list), shownUrl(list));
}

/** Where distributions publish checksums: in a file for one image, which may lack its name, or in a list. */
const endings = [".sha512", ".sha256"];
const listNames = ["SHA512SUMS", "SHA256SUMS", "CHECKSUM"];

async function checksumBeside(url: URL, readList: ReadList): Promise<Checksum> {
  const own = endings.map((ending) => new URL(`${shownUrl(url)}${ending}`));
  for (const listUrl of [...own, ...listNames.map((name) => new URL(name, url))]) {
    const text = await readList(listUrl).catch(emptyIfAbsent);
    const found =
      checksumsIn(text).get(fileNameIn(url)) ?? (own.includes(listUrl) ? checksumOf(text.trim()) : undefined);
    if (found !== undefined) return found;
  }
  const searched = [...endings.map((ending) => `*${ending}`), ...listNames].join(", ");
  throw new UserError("NOT_FOUND", `no checksum is published beside ${shownUrl(url)} (searched: ${searched})`, {
    next: sentences(
      "Check the URL.",
      either(
        withFlags`Give the checksum with ${flag("sha256")} or ${flag("checksums")}`,
        withFlags`skip the check with ${flag("no-checksum")}`,
      ),
    ),
  });
}

/** Object stores answer 403 for a file that does not exist. */
function emptyIfAbsent(error: unknown): string {
  const [, , status = ""] = (error instanceof UserError && matchPhrase(error.phrase ?? "", "download-refused")) || [];
  if (["403", "404", "410"].includes(status)) return "";
  throw error;
}
