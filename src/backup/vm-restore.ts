/** `vm restore` and `vm import`: create a VM from its archive. If that fails, nothing of the VM remains. */

import type { VmSpec } from "../machine/model/records.ts";
import type { VmResponse } from "../transport/messages.generated.ts";
import type { DaemonSession } from "../cli/session/daemon-session.ts";
import { Progress, shareDone } from "../cli/terminal/progress.ts";
import { type ArchiveHead, pieceBytes, piecesOf, sha256Of } from "./archive-format.ts";
import { createVmWithVolume, renamed } from "../cli/work/volume-sending.ts";
import type { FileStore } from "./file-store.ts";
import { checkMs, uploadFile } from "../cli/work/image-import.ts";
import { VmArchive } from "./vm-archive.ts";
import { waitForVm } from "../cli/work/vm-wait.ts";

interface RestoreOptions {
  readonly name: string;
  /** The worker. Empty: the cluster chooses it. */
  readonly node: string;
  readonly start: boolean;
  /** Publish the ports that the original VM had. */
  readonly publish: boolean;
  /** Keep the fixed addresses that the original VM had on bridges. */
  readonly address: boolean;
  /** Changes the settings of the new VM. */
  readonly adapt?: (spec: VmSpec) => VmSpec;
}

interface CreateFlags {
  readonly name?: string | undefined;
  readonly node?: string | undefined;
  readonly publish: boolean;
  readonly address: boolean;
  readonly start: boolean;
  readonly wait: boolean;
}

/** Creates the VM of the archive at `path`. `waiting` returns the daemon for a wait until the VM runs. */
export async function createFromArchive(
  daemon: DaemonSession,
  waiting: () => DaemonSession,
  path: string,
  { name: chosen, node = "", publish, address, start, wait }: CreateFlags,
  store?: FileStore,
): Promise<{ readonly name: string; readonly created: VmResponse }> {
  const archive = await VmArchive.open(path, store);
  try {
    const name = chosen ?? archive.head.spec.name;
    const created = await restoreVm(daemon, archive, { name, node, publish, address, start });
    return { name, created: wait && start ? await waitForVm(waiting(), name, "running", created) : created };
  } finally {
    await archive.close();
  }
}

type ArchivedImage = NonNullable<ArchiveHead["image"]>;

export async function restoreVm(
  daemon: DaemonSession,
  archive: VmArchive,
  options: RestoreOptions,
  progress = new Progress(),
): Promise<VmResponse> {
  const { image } = archive.head;
  const { adapt = (spec) => spec } = options;
  const spec: VmSpec = {
    ...adapt(renamed(archive.head.spec, options.name, options)),
    ...(image === undefined ? {} : await provideImage(daemon, archive, image, progress)),
  };
  const places = dataPlaces(archive);
  const dataBytes = places.length * pieceBytes;
  const wanted = {
    spec,
    bytes: archive.fileOf("disk")?.bytes ?? 0,
    dataBytes,
    node: options.node,
    start: options.start,
  };
  return createVmWithVolume(daemon, wanted, async (send) => {
    for (const [done, place] of places.entries()) {
      progress.show("sending the disk", shareDone(done * pieceBytes, dataBytes));
      const data = await archive.read("disk", place);
      if (data !== null) await send(place, sha256Of(data), data);
    }
    progress.end();
  });
}

/** Numbers of the pieces of the disk that contain data. */
function dataPlaces(archive: VmArchive): readonly number[] {
  const disk = archive.fileOf("disk");
  const places = Array.from({ length: disk === undefined ? 0 : piecesOf(disk) }, (_, place) => place);
  return places.filter((place) => archive.hashesOf("disk", place, 1).some((byte) => byte !== 0));
}

/** Returns the image of the VM as this cluster names it. Imports it if no image has the same content. */
async function provideImage(
  daemon: DaemonSession,
  archive: VmArchive,
  { name, digest, manifest }: ArchivedImage,
  progress: Progress,
): Promise<Pick<VmSpec, "image" | "imageDigest">> {
  const { images } = await daemon.read((asked, options) => asked.image.list({ read: { consistent: true } }, options));
  const same = images.find((image) => image.digest === digest);
  if (same !== undefined) return { image: same.name as VmSpec["image"], imageDigest: digest };
  const isTaken = images.some((image) => image.name === name);
  const chosen = isTaken ? `${name.slice(0, 50)}-${digest.slice(0, 8)}` : name;
  for (const { part } of archive.head.files.filter((file) => file.part !== "disk")) {
    const blob = manifest[part.slice("image-".length) as "kernel" | "initrd" | "disk" | "iso"];
    if (blob === undefined) continue;
    await uploadFile(daemon, blob, async (offset) => {
      progress.show(`sending ${part} of ${name}`, shareDone(offset, blob.bytes));
      const place = Math.floor(offset / pieceBytes);
      const piece =
        (await archive.read(part, place)) ?? Buffer.alloc(Math.min(pieceBytes, blob.bytes - place * pieceBytes));
      return piece.subarray(offset % pieceBytes);
    });
  }
  progress.end();
  const bytes = archive.head.files.reduce((sum, file) => sum + (file.part === "disk" ? 0 : file.bytes), 0);
  await daemon.write(
    (asked, request, options) =>
      asked.image.add({ request, name: chosen, manifest: JSON.stringify(manifest) }, options),
    { defaultMs: checkMs(bytes) },
  );
  return { image: chosen as VmSpec["image"], imageDigest: digest };
}
