/** Imports an image from what a user names: a row of the catalogue, a URL, or files. */

import { existsSync } from "node:fs";

import { UserError } from "../../base/errors.ts";
import { flag, withFlags } from "../../base/flagged-text.ts";
import { isCatalogueName, isUrl } from "../values/image-reference.ts";
import { parseUrl } from "../values/url.ts";
import { requireImageRights } from "../logins/early-refusal.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { type CatalogueRow, catalogueRow } from "./image-catalogue.ts";
import { importImage } from "../disks/image-import.ts";
import type { ImageResponse } from "../../transport/messages.generated.ts";
import { checkSums } from "./checksums.ts";
import { importDisk, importUrl } from "./disk-import.ts";
import { downloadText } from "./download.ts";
import { checkImageFiles } from "./image-files.ts";

/** The flags of `image import`. */
export interface ImportFlags {
  readonly cmdline?: string | undefined;
  readonly memory?: number | undefined;
  readonly ready?: string | undefined;
  readonly sha256?: string | undefined;
  readonly checksums?: string | undefined;
  readonly "no-checksum"?: boolean;
  readonly "new-version"?: boolean;
}

export interface NamedSource {
  readonly files: readonly string[];
  readonly flags: ImportFlags;
  readonly row: CatalogueRow | undefined;
  /** Undefined for files. */
  readonly url: string | undefined;
}

/** `named`: a disk image, or a kernel, an initrd and a disk. Throws if the flags do not fit them. */
export function imageSourceOf(named: readonly (string | undefined)[], flags: ImportFlags): NamedSource {
  const files = named.filter((file) => file !== undefined);
  const [source = "", initrd] = files;
  if (initrd === undefined && flags.cmdline !== undefined)
    throw new UserError("INVALID_ARGUMENT", withFlags`${flag("cmdline")} is for an image with a kernel of its own`, {
      next: "Leave it out, or give: KERNEL INITRD [DISK].",
    });
  if (initrd !== undefined && files.some(isUrl))
    throw new UserError("INVALID_ARGUMENT", "only a disk image or an ISO image can be imported from a URL", {
      next: "Download the kernel and the initrd, then give their files.",
    });
  const isCatalogued = initrd === undefined && isCatalogueName(source) && !existsSync(source);
  const row = isCatalogued ? catalogueRow(source) : undefined;
  return { files, flags, row, url: row?.url ?? (isUrl(source) ? source : undefined) };
}

export async function importSource(
  daemon: DaemonSession,
  name: string,
  { files, flags, row, url }: NamedSource,
  notify: (line: string) => void,
): Promise<ImageResponse> {
  const { memory: memoryMib = row?.memoryMib, ready, cmdline, "new-version": newVersion = false } = flags;
  const settings = { name, memoryMib, ready, newVersion };
  const { sha256, checksums } = (flags.sha256 ?? flags.checksums) === undefined && row !== undefined ? row : flags;
  await requireImageRights(daemon);
  if (url !== undefined) {
    // An unreachable daemon is reported before the download.
    await daemon.read((client, options) => client.image.list({ onlyImported: true }, options));
    return importUrl(daemon, { url, sha256, checksums, isUnchecked: flags["no-checksum"] ?? false }, settings, {
      notify,
    });
  }
  const signal = daemon.timeLimit();
  const list =
    checksums !== undefined && isUrl(checksums) ? await downloadText(parseUrl(checksums), signal) : undefined;
  await checkSums(files, { sha256, checksums, list, signal }, daemon.newProgress());
  const [kernel = "", initrd, disk] = files;
  if (initrd === undefined) return importDisk(daemon, kernel, settings, { notify });
  for (const warning of await checkImageFiles(files)) notify(warning);
  return importImage(daemon, { ...settings, cmdline, files: { kernel, initrd, disk } });
}
