/** The memory of a new VM if the request names none. */

import { findImage } from "../../../core/state-machine/decisions/vms/image.ts";
import { builtInImage } from "../../../core/state-machine/model/vms/image-record.ts";
import { getVm } from "../../../core/state-machine/state/query.ts";
import type { ReplicatedState } from "../../../core/state-machine/state/state.ts";
import type { VmCreateRequest } from "../../../transport/messages.generated.ts";

const leastMib = 128;
/** For a whole operating system whose image does not say what it needs. Images for clouds do not boot with 128 MiB. */
const systemMib = 512;

type Asked = Pick<VmCreateRequest, "name" | "driver" | "memoryMib" | "image" | "imageDigest">;

/** Returns whether the memory of the VM depends on the catalogue of images. */
function takesMemoryOfImage({ driver, memoryMib, image }: Asked): boolean {
  return memoryMib === 0 && driver === "qemu" && image !== "" && image !== builtInImage;
}

export function defaultMemoryMib(state: ReplicatedState, asked: Asked): number {
  if (!takesMemoryOfImage(asked)) return leastMib;
  const manifest = findImage(state, asked.image, asked.imageDigest || keptDigest(state, asked))?.manifest;
  // An existing VM keeps `leastMib`, the default of older releases, so that `apply` finds no difference.
  const isKept = getVm(state, asked.name)?.spec.memoryMib === leastMib;
  return Math.max(leastMib, manifest?.memoryMib ?? (manifest?.boot === undefined || isKept ? 0 : systemMib));
}

/** `apply` also asks about VMs that exist. Returns the version of the image that such a VM keeps. */
export function keptDigest(state: ReplicatedState, { name, image }: Pick<Asked, "name" | "image">): string | undefined {
  const present = getVm(state, name)?.spec;
  return present?.image === image ? present.imageDigest : undefined;
}
