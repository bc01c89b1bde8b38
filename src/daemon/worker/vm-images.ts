/** Fetches the image of a VM to this node before the VM starts. `vm status` shows the progress. */

import type { ImageRecord } from "../../core/state-machine/model/vms/image-record.ts";
import type { VmRecord, VmSpec } from "../../core/state-machine/model/records.ts";
import { isVolumeMade } from "../../core/state-machine/model/disks/volume-record.ts";
import { ignore } from "../../base/os/expected-errors.ts";
import type { ExecutorOptions } from "./executor-options.ts";
import type { ImageProgress } from "./local-images.ts";

export class VmImages {
  readonly #images: ExecutorOptions["images"];
  readonly #doing = new Map<string, string>();

  constructor(images: ExecutorOptions["images"]) {
    this.#images = images;
  }

  /** Returns the progress for a VM as text, or "" if nothing is being fetched. */
  doingFor(uuid: string): string {
    return this.#doing.get(uuid) ?? "";
  }

  /** Resolves when all of the image is here. */
  keep(image: ImageRecord, signal: AbortSignal): Promise<void> {
    return this.#images.ensure(image, { signal, thorough: false, onProgress: () => undefined });
  }

  /** Resolves when the ISO image for the second CD drive is here. */
  async fetchCd({ cdrom }: VmSpec, signal: AbortSignal): Promise<void> {
    const image = this.#images.cdOf(cdrom);
    if (image !== undefined && (await this.#images.cdPath(cdrom)) === null) await this.keep(image, signal);
  }

  /** Resolves when the VM can boot from its image. Rejects if the image is not available. */
  async fetch(vm: VmRecord, signal: AbortSignal): Promise<void> {
    const { uuid, spec } = vm;
    // A CD must not prevent a failover. The drive stays empty until the image has arrived.
    await this.fetchCd(spec, signal).catch(ignore("UserError", "AbortError"));
    const image = this.#images.recordOf(spec);
    if (image === null) return;
    const onProgress = (progress: ImageProgress): void =>
      void this.#doing.set(uuid, `fetching image ${image.name}: ${wordsOf(progress)}`);
    try {
      await this.#images.ensure(image, { signal, thorough: false, needsDisk: !isVolumeMade(vm), onProgress });
    } finally {
      this.#doing.delete(uuid);
    }
  }
}

/** Formats the progress: `disk, 40 % of 120 MiB`. */
export function wordsOf({ part, bytes, total }: Pick<ImageProgress, "part" | "bytes" | "total">): string {
  return `${part}, ${Math.floor((bytes / Math.max(1, total)) * 100)} % of ${(total / 2 ** 20).toFixed(1)} MiB`;
}
