/** Decisions about the catalogue of images, and about the image of a new VM. */

import { accept, refuse, type Decision, type Refused } from "../../model/decision.ts";
import {
  builtInImage,
  copyOfManifest,
  type ImageAnswered,
  type ImageCommand,
  type ImageRecord,
  versionName,
} from "../../model/vms/image-record.ts";
import type { VmSpec } from "../../model/records.ts";
import { usesWorker } from "../../model/vms/worker-resources.ts";
import { listVms } from "../../state/query.ts";
import type { ReplicatedState } from "../../state/state.ts";
import { reservedSpecs } from "../../model/vms/vm-size.ts";

type Command<K extends ImageCommand["kind"]> = Extract<ImageCommand, { kind: K }>;

const bytesPerMib = 1024 * 1024;
/** The first boot of an image for clouds takes two minutes without KVM. */
export const diskBootDeadlineMs = 300_000;

/** Decides a command about an image. */
export function decideImage(state: ReplicatedState, command: ImageCommand, index: number): Decision {
  switch (command.kind) {
    case "image-add":
      return decideAdd(state, command, index);
    case "image-hold":
      return decideHold(state, command);
    case "image-remove":
      return decideRemoval(state, command);
  }
}

/**
 * Decides the addition of an image, or of a holder. Other content for a name is refused, unless it is a new version.
 * Then the former content gets a name of its own, and VMs that were made from it still find it.
 */
function decideAdd(
  state: ReplicatedState,
  { name, digest, manifest, node, isNewVersion, origin }: Command<"image-add">,
  index: number,
): Decision {
  if (name === builtInImage) return refuse("ALREADY_EXISTS", "image-name-reserved", name);
  const before = state.images.get(name);
  const from = origin && { origin: { ...(origin.url !== undefined && { url: origin.url }), sha256: origin.sha256 } };
  if (before?.digest === digest) {
    if (from === undefined || JSON.stringify(from.origin) === JSON.stringify(before.origin))
      return withImagePresence(before, node, true);
    return changed({ ...before, holders: [...new Set([...before.holders, node])].sort(), ...from });
  }
  const again = findFormer(state, name, digest);
  const holders = [...(again?.holders.filter((holder) => holder !== node) ?? []), node].sort();
  const record = { name, digest, manifest: copyOfManifest(manifest), holders, createdIndex: index, ...from };
  if (before === undefined) return changed(record);
  const former = versionName(name, before.digest);
  const other = state.images.get(former);
  if (isNewVersion !== true) return refuse("ALREADY_EXISTS", "image-exists", name, before.digest);
  if (other !== undefined && other.digest !== before.digest)
    return refuse("ALREADY_EXISTS", "image-exists", former, other.digest);
  return accept(
    answerOf(record, true),
    ...(again === undefined ? [] : [{ table: "image", key: again.name, record: null } as const]),
    { table: "image", key: former, record: { ...before, name: former } },
    { table: "image", key: name, record },
  );
}

/** Returns the image with this name and content, also if the name has a newer version. */
export function findImage(state: ReplicatedState, name: string, digest: string | undefined): ImageRecord | undefined {
  const image = state.images.get(name);
  return digest === undefined || image?.digest === digest ? image : findFormer(state, name, digest);
}

function findFormer(state: ReplicatedState, name: string, digest: string): ImageRecord | undefined {
  const former = state.images.get(versionName(name, digest));
  return former?.digest === digest ? former : undefined;
}

function decideHold(state: ReplicatedState, { name, digest, node, held }: Command<"image-hold">): Decision {
  const image = state.images.get(name);
  if (image === undefined) return noSuchImage(name);
  if (image.digest === digest) return withImagePresence(image, node, held);
  return refuse("CONFLICT", "image-content-differs", name, image.digest, digest);
}

function withImagePresence(image: ImageRecord, node: string, held: boolean): Decision {
  if (image.holders.includes(node) === held) return accept(answerOf(image, false));
  const others = image.holders.filter((holder) => holder !== node);
  return changed({ ...image, holders: held ? [...others, node].sort() : others });
}

/**
 * Decides the removal of an image. By default an image in use is kept, because its VMs could not start on another
 * worker without it.
 */
function decideRemoval(state: ReplicatedState, { name, force }: Command<"image-remove">): Decision {
  if (name === builtInImage) return refuse("WRONG_STATE", "image-built-in", name);
  const image = state.images.get(name);
  if (image === undefined) return noSuchImage(name);
  const users = force ? [] : (usersOfImages(state).get(name) ?? []);
  if (users.length > 0)
    return refuse("WRONG_STATE", "image-in-use", name, Math.max(0, users.length - 3), ...users.slice(0, 3));
  return accept(answerOf(image, true), { table: "image", key: name, record: null });
}

/** Returns the names of the VMs that need each image of the catalogue, by the name of the image. */
export function usersOfImages(state: ReplicatedState): ReadonlyMap<string, readonly string[]> {
  const users = new Map<string, string[]>();
  const add = (image: string | undefined, vm: string): void => {
    if (image === undefined) return;
    const others = users.get(image);
    if (others === undefined) users.set(image, [vm]);
    else if (others.at(-1) !== vm) others.push(vm);
  };
  for (const { name, image, imageDigest, cdrom } of listVms(state).flatMap((vm) => reservedSpecs(vm))) {
    add(imageDigest && findImage(state, image, imageDigest)?.name, name);
    add(cdrom, name);
  }
  return users;
}

/**
 * Adds the digest of the image to the specification, and the size of its disk. A specification without an image from
 * the catalogue stays unchanged.
 */
export function pinImage(state: ReplicatedState, spec: VmSpec): VmSpec | Refused {
  if (spec.driver !== "qemu" || spec.image === builtInImage) {
    if (spec.imageDigest !== undefined) return refuse("INVALID_ARGUMENT", "image-without-content", spec.image);
    if (spec.boot === undefined && usesWorker(spec)) return refuse("INVALID_ARGUMENT", "resources-need-pc", spec.image);
    return spec.boot === undefined ? spec : { ...spec, bootDeadlineMs: spec.bootDeadlineMs ?? diskBootDeadlineMs };
  }
  const image = findImage(state, spec.image, spec.imageDigest);
  if (image === undefined) {
    const newest = state.images.get(spec.image);
    if (newest === undefined || spec.imageDigest === undefined) return noSuchImage(spec.image);
    return refuse("CONFLICT", "image-content-differs", spec.image, newest.digest, spec.imageDigest);
  }
  const { digest, manifest } = image;
  const { memoryMib = 0, boot } = manifest;
  if (boot === undefined && usesWorker(spec)) return refuse("INVALID_ARGUMENT", "resources-need-pc", spec.image);
  if (spec.memoryMib < memoryMib) return refuse("INVALID_ARGUMENT", "image-memory", spec.image, memoryMib);
  const diskMib = Math.ceil((manifest.disk?.bytes ?? 0) / bytesPerMib);
  if (spec.diskMib > 0 && spec.diskMib < diskMib) return refuse("INVALID_ARGUMENT", "image-disk", spec.image, diskMib);
  const { bootDeadlineMs = boot === undefined ? undefined : diskBootDeadlineMs } = spec;
  return {
    ...spec,
    ...(bootDeadlineMs === undefined ? {} : { bootDeadlineMs }),
    diskMib: Math.max(spec.diskMib, diskMib),
    imageDigest: digest,
  };
}

function noSuchImage(name: string): Refused {
  return refuse("NOT_FOUND", "image-missing", name);
}

function changed(record: ImageRecord): Decision {
  return accept(answerOf(record, true), { table: "image", key: record.name, record });
}

function answerOf({ digest }: ImageRecord, isChanged: boolean): ImageAnswered {
  return { digest, changed: isChanged };
}
