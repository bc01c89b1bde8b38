/** `vm restore` and `vm import`: create a VM from its archive. If that fails, nothing of the VM remains. */

import { builtInImage, type ImageManifest } from "../../core/state-machine/model/vms/image-record.ts";
import type { VmSpec } from "../../core/state-machine/model/records.ts";
import type { DaemonSession } from "../session/daemon-session.ts";
import { shareDone, type ProgressReport } from "../session/progress.ts";
import { type ArchiveHead, pieceBytes } from "./archive-format.ts";
import { createVmWithVolume, placeRefusal } from "../disks/volume-sending.ts";
import { guestOf, hasOriginal, withOwnMachineId, withSameMachineId } from "./copy-identity.ts";
import { type Copy, copyOf, liftedPin, type Wishes, withIdentity } from "./copy-settings.ts";
import type { CopiedVm } from "./copy-notes.ts";
import type { FileStore } from "./file-store.ts";
import { checkMs, uploadFile } from "../disks/image-import.ts";
import { VmArchive } from "./vm-archive.ts";
import { waitForVm } from "../vms/vm-wait.ts";
import { poolOfCopy } from "./copy-pool.ts";
import { copyInProject, type ProjectWishes } from "./copy-project.ts";
import { sendPieces } from "./piece-sending.ts";
import { savedVolume } from "./saved-volume.ts";

interface RestoreOptions extends Wishes, ProjectWishes {
  readonly name: string;
  /** The worker. Empty: the cluster chooses it. */
  readonly node: string;
  /** The pool. Default: that of the backup, if the cluster has it. */
  readonly storage?: string | undefined;
  readonly start: boolean;
  /** Changes the settings of the new VM. */
  readonly adapt?: (spec: VmSpec) => VmSpec;
  /** Is called before the first change, and throws if the user may not create this VM. */
  readonly permit?: ((wanted: VmSpec) => Promise<void>) | undefined;
}

interface CreateFlags extends Wishes {
  readonly name?: string | undefined;
  readonly node?: string | undefined;
  readonly project?: string | undefined;
  readonly storage?: string | undefined;
  readonly offline?: boolean | undefined;
  readonly "keep-shares"?: boolean | undefined;
  readonly start: boolean;
  readonly wait: boolean;
}

/** Creates the VM of the archive at `path`. `waiting` returns the daemon for a wait until the VM runs. */
export async function createFromArchive(
  daemon: DaemonSession,
  waiting: () => DaemonSession,
  path: string,
  flags: CreateFlags,
  store?: FileStore,
): Promise<CopiedVm> {
  const { node = "", storage, project, publish, address, offline, start, wait, "keep-shares": shares } = flags;
  const archive = await VmArchive.open(path, store);
  try {
    const name = flags.name ?? archive.head.spec.name;
    const options = { name, node, storage, project, publish, address, offline, shares, start };
    const copied = await restoreVm(daemon, archive, options);
    if (!wait || !start) return copied;
    return { ...copied, created: await waitForVm(waiting(), name, "running", copied.created) };
  } finally {
    await archive.close();
  }
}

type ArchivedImage = NonNullable<ArchiveHead["image"]>;

export async function restoreVm(
  daemon: DaemonSession,
  archive: VmArchive,
  options: RestoreOptions,
  progress = daemon.newProgress(),
): Promise<CopiedVm> {
  const { spec: savedSpec, bytes } = savedVolume(archive);
  const head = { ...archive.head, spec: savedSpec };
  const { name, node, storage, publish, address, adapt = (spec) => spec } = options;
  const guest = bytes > 0 ? await guestOf(daemon, head.spec, head.image?.manifest) : "stateless";
  const isBeside = await hasOriginal(daemon, head);
  const same = guest === "seeded" ? withIdentity(head.spec, head.uuid) : head.spec;
  // The VM of a test has no network.
  const isSecond = options.isTest !== true && (isBeside || address === false);
  const { spec: identified, machineId } = isSecond ? withOwnMachineId(same, guest) : withSameMachineId(same);
  const saved = adapt({
    ...identified,
    name: name as VmSpec["name"],
    ...(storage !== undefined && { storage: storage as VmSpec["name"] }),
  });
  const fitted = await copyInProject(daemon, saved, options, head);
  await options.permit?.(fitted.spec);
  const imaged = await withImage(daemon, archive, fitted.spec, progress);
  const original = imaged.spec;
  const { lacksPool = false, isCephPool = false } = await poolOfCopy(daemon, original);
  const { spec, leftOut } = await copyOf(original, {
    publish,
    address,
    shares: options.shares,
    isClone: false,
    // A backup may be restored in another cluster.
    lacksPool: storage === undefined && lacksPool,
    isCephPool,
    isBeside,
    refusalOf: (wanted) => placeRefusal(daemon, wanted, node),
  });
  const chunkIndexes = [...archive.dataChunks("disk")].filter((chunkIndex) => chunkIndex * pieceBytes < bytes);
  const dataBytes = chunkIndexes.length * pieceBytes;
  const wanted = {
    spec,
    bytes,
    dataBytes,
    node,
    start: options.start,
    isCopy: true,
    savedUuid: head.uuid,
    isForTeam: options.team !== undefined,
  };
  const created = await createVmWithVolume(daemon, wanted, (send) => sendPieces(archive, chunkIndexes, send, progress));
  return {
    spec,
    leftOut: [...fitted.leftOut, ...imaged.leftOut, ...leftOut, ...liftedPin(spec, created)],
    created,
    machineId,
  };
}

/** Gives the VM its image as this cluster names it. An archive may lack the disk of the image, which was lost. */
async function withImage(
  daemon: DaemonSession,
  archive: VmArchive,
  spec: VmSpec,
  progress: ProgressReport,
): Promise<Copy> {
  const { image, files } = archive.head;
  if (image === undefined) return { spec, leftOut: [] };
  const { images } = await daemon.read((client, options) => client.image.list({ read: { consistent: true } }, options));
  // Release 0.2.0 gave different ISO images one digest, so their manifests decide.
  const find = (manifest: ImageManifest, digest?: string) =>
    images.find((one) =>
      manifest.iso === undefined && digest !== undefined
        ? one.digest === digest
        : one.manifest === JSON.stringify(manifest),
    );
  const using = (found: NamedImage) => ({ ...spec, image: found.name as VmSpec["image"], imageDigest: found.digest });
  const same = find(image.manifest, image.digest);
  if (same !== undefined) return { spec: using(same), leftOut: [] };
  const { disk, ...manifest } = image.manifest;
  if (disk === undefined || files.some(({ part }) => part === "image-disk"))
    return { spec: using(await addImage(daemon, archive, image, images, progress)), leftOut: [] };
  if (manifest.boot === undefined || manifest.iso !== undefined) {
    const rest = find(manifest) ?? (await addImage(daemon, archive, { ...image, manifest }, images, progress));
    const text = `the disk of the image ${rest.name}, which the backup lacks; the VM has its own`;
    return { spec: using(rest), leftOut: [{ setting: "image", text }] };
  }
  const { imageDigest: _, ...own } = spec;
  const text = `the image ${image.name}, which the backup lacks; the VM boots from its own disk, and counts as ready like an imported one`;
  return {
    spec: { ...own, image: builtInImage as VmSpec["image"], boot: manifest.boot },
    leftOut: [{ setting: "image", text }],
  };
}

type NamedImage = Pick<ArchivedImage, "name" | "digest">;

async function addImage(
  daemon: DaemonSession,
  archive: VmArchive,
  { name, digest, manifest }: ArchivedImage,
  images: readonly NamedImage[],
  progress: ProgressReport,
): Promise<NamedImage> {
  const isTaken = images.some((image) => image.name === name);
  const chosen = isTaken ? `${name.slice(0, 50)}-${(manifest.iso?.sha256 ?? digest).slice(0, 8)}` : name;
  for (const { part } of archive.head.files.filter((file) => file.part !== "disk")) {
    const blob = manifest[part.slice("image-".length) as "kernel" | "initrd" | "disk" | "iso"];
    if (blob === undefined) continue;
    await uploadFile(daemon, blob, async (offset) => {
      progress.show(`sending ${part} of ${name}`, shareDone(offset, blob.bytes));
      const chunkIndex = Math.floor(offset / pieceBytes);
      const piece =
        (await archive.read(part, chunkIndex)) ??
        Buffer.alloc(Math.min(pieceBytes, blob.bytes - chunkIndex * pieceBytes));
      return piece.subarray(offset % pieceBytes);
    });
  }
  progress.end();
  const bytes = archive.head.files.reduce((sum, file) => sum + (file.part === "disk" ? 0 : file.bytes), 0);
  const added = await daemon.write(
    (client, request, options) =>
      client.image.add({ request, name: chosen, manifest: JSON.stringify(manifest) }, options),
    { defaultMs: checkMs(bytes) },
  );
  return { name: chosen, digest: added.digest };
}
