/** New VMs with an image of the catalogue: the download of the image, and the defaults of its row. */

import type { SettingFlags } from "../settings/setting-flags.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { type CatalogueRow, catalogueRow } from "./image-catalogue.ts";
import { ownSshKeys } from "../settings/own-ssh-keys.ts";
import type { ImageManifest } from "../../core/state-machine/model/vms/image-record.ts";
import type { VmCreateRequest } from "../../transport/messages.generated.ts";
import type { Init } from "../../transport/wire.ts";
import { importUrl } from "./disk-import.ts";

type Request = Init<VmCreateRequest>;
type ImageFlags = Pick<SettingFlags, "image" | "driver">;

export interface CatalogueVm {
  readonly row: CatalogueRow;
  /** Whether the cluster lacks the image. */
  readonly isMissing: boolean;
}

const bytesPerMib = 1024 * 1024;

/** Returns the row that the flags name, if any. Throws `NOT_FOUND` if the catalogue lacks it. */
export function catalogueRowOf({ image, driver }: ImageFlags): CatalogueRow | undefined {
  return image?.catalogueName === undefined || driver !== "qemu" ? undefined : catalogueRow(image.catalogueName);
}

/** Returns those of the VMs that have an image of the catalogue, by their names. */
export async function catalogueVms(
  daemon: DaemonSession,
  vms: readonly (readonly [name: string, flags: ImageFlags])[],
): Promise<ReadonlyMap<string, CatalogueVm>> {
  const found = new Map<string, CatalogueVm>();
  for (const [name, flags] of vms) {
    const row = catalogueRowOf(flags);
    if (row === undefined) continue;
    const known = [...found.values()].find((other) => other.row.name === row.name);
    found.set(name, known ?? { row, isMissing: (await manifestOf(daemon, row)) === undefined });
  }
  return found;
}

/**
 * Downloads the image if the cluster lacks it. Returns the request with the user's SSH keys and the catalogue's disk
 * size as defaults. `apply` keeps both if its file omits them, so they do not show up as differences later.
 */
export async function prepareVm(
  daemon: DaemonSession,
  row: CatalogueRow,
  request: Request,
  notify: (line: string) => void,
): Promise<Request> {
  let manifest = await manifestOf(daemon, row);
  const given = request.cloudInit?.sshKeys ?? [];
  const sshKeys = given.length > 0 ? given : ownSshKeys(notify);
  if (manifest === undefined) {
    await importUrl(daemon, row, { name: row.image, memoryMib: row.memoryMib });
    manifest = await manifestOf(daemon, row);
  }
  return { ...request, diskMib: diskMibOf(request, row, manifest), cloudInit: { ...request.cloudInit, sshKeys } };
}

/** Returns the request for `vm plan`, which downloads nothing: the built-in image stands in for a missing one. */
export async function plannedVm(daemon: DaemonSession, row: CatalogueRow, request: Request): Promise<Request> {
  const manifest = await manifestOf(daemon, row);
  const sized = { ...request, diskMib: diskMibOf(request, row, manifest) };
  return manifest === undefined ? { ...sized, image: "default", memoryMib: request.memoryMib || row.memoryMib } : sized;
}

function diskMibOf({ diskMib }: Request, row: CatalogueRow, manifest: ImageManifest | undefined): number {
  return diskMib || Math.max(row.diskMib, Math.ceil((manifest?.disk?.bytes ?? 0) / bytesPerMib));
}

async function manifestOf(daemon: DaemonSession, { image }: CatalogueRow): Promise<ImageManifest | undefined> {
  const request = { onlyImported: true, read: { consistent: true } };
  const { images } = await daemon.read((client, options) => client.image.list(request, options));
  const found = images.find(({ name }) => name === image);
  return found && (JSON.parse(found.manifest) as ImageManifest);
}
