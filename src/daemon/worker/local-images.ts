/**
 * The images on this node. It makes sure that the image of a VM is complete before the VM boots. Missing or damaged
 * parts are fetched from a node that has them. Images that are no longer in the catalogue are deleted.
 */

import { randomUUID } from "node:crypto";
import { present } from "../../base/assert.ts";
import { UserError } from "../../base/errors.ts";
import { bytesOf } from "../../base/zero-runs.ts";
import type { Command } from "../../core/state-machine/model/commands.ts";
import { findImage } from "../../core/state-machine/decisions/vms/image.ts";
import {
  builtInImage,
  blobsOf,
  imageParts,
  type ImageBlob,
  type ImageRecord,
} from "../../core/state-machine/model/vms/image-record.ts";
import { getImage, listImages } from "../../core/state-machine/state/query.ts";
import type { NodeId, VmSpec } from "../../core/state-machine/model/records.ts";
import { succeeds } from "../../base/os/expected-errors.ts";
import { withSilenceLimit } from "../../base/os/silence-limit.ts";
import type { GuestImage } from "../../drivers/qemu/guests/guest-image.ts";
import type { BlobState, ImageStore } from "../../drivers/images/image-store.ts";
import type { Ports } from "../host/daemon-ports.ts";
import { streamAndClose } from "../host/member-call.ts";

export interface LocalImageOptions extends Ports<"self" | "state" | "requests" | "dataNetwork" | "log"> {
  readonly store: ImageStore;
}

/** Progress of the transfer of an image. */
export interface ImageProgress {
  /** `kernel`, `initrd`, `disk`. */
  readonly part: string;
  /** The node that sends it. */
  readonly from: NodeId;
  readonly bytes: number;
  readonly total: number;
}

interface Ensuring {
  readonly signal: AbortSignal;
  /** Whether to verify the disk too. Otherwise it is verified when it is copied for a VM. */
  readonly thorough: boolean;
  /** False for a VM that has its own disk already. */
  readonly needsDisk?: boolean;
  readonly onProgress: (progress: ImageProgress) => void;
}

const reportMs = 10_000;
const dialMs = 5_000;
/** If a node answers pings but sends nothing for this time, its disk may hang, and another one is asked. */
const silenceMs = 60_000;
/** Files that were used within this time are kept, because the catalogue may soon refer to them. */
const graceMs = 3_600_000;
const tidyEveryMs = 2_000;

export class LocalImages {
  readonly #options: LocalImageOptions;
  readonly #client = randomUUID();
  #sequence = 0;
  /** Digests of the images in the catalogue at the last check, and of those fetched since, with their files. */
  #named = new Map<string, readonly string[]>();
  readonly #touched = new Map<string, number>();
  #sweptMs = -Infinity;
  #tidying = false;
  #timer: NodeJS.Timeout | null = null;

  constructor(options: LocalImageOptions) {
    this.#options = options;
  }

  get store(): ImageStore {
    return this.#options.store;
  }

  /**
   * Starts the periodic cleanup. It deletes unreferenced files only after this node has applied everything that was
   * committed.
   */
  start(): void {
    const { log } = this.#options;
    this.#timer = setInterval(() => {
      if (this.#tidying) return;
      this.#tidying = true;
      this.#deleteUnused()
        .catch((error: unknown) => log.warn("unused images could not be deleted", { error: String(error) }))
        .finally(() => (this.#tidying = false));
    }, tidyEveryMs).unref();
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  /** Protects a file that is about to be imported, although the catalogue does not refer to it yet. */
  touch(sha256: string): void {
    this.#touched.set(sha256, performance.now());
  }

  /**
   * Returns the image from which a VM was made, or null if the driver provides it. Throws `UserError` if it is not in
   * the catalogue any more.
   */
  recordOf(spec: VmSpec): ImageRecord | null {
    if (spec.driver !== "qemu" || spec.image === builtInImage) return null;
    const image = findImage(this.#options.state(), spec.image, spec.imageDigest);
    if (image !== undefined) return image;
    const digest = spec.imageDigest === undefined ? "" : ` (sha256:${spec.imageDigest})`;
    const message = `VM ${spec.name}: its image ${spec.image}${digest} was removed from the catalogue`;
    throw new UserError("NOT_FOUND", message, {
      node: this.#options.self,
      next: "Import it again under the same name.",
    });
  }

  /** Returns the ISO image of this name; undefined if it was removed, or replaced by another kind of image. */
  cdOf(name: string | undefined): ImageRecord | undefined {
    const image = name === undefined ? undefined : getImage(this.#options.state(), name);
    return image?.manifest.iso === undefined ? undefined : image;
  }

  /** Returns the file of the ISO image of this name, or null if it is not here. */
  async cdPath(name: string | undefined): Promise<string | null> {
    const iso = this.cdOf(name)?.manifest.iso;
    return iso !== undefined && (await this.store.has(iso)) ? this.store.pathOf(iso.sha256) : null;
  }

  /** Returns the files from which a VM boots, or null if the driver provides them. */
  guestImage(spec: VmSpec): GuestImage | null {
    const image = this.recordOf(spec);
    if (image === null) return null;
    const { kernel, initrd, disk, iso, cmdline, memoryMib = 1, ready, boot } = image.manifest;
    const rest = {
      leastMemoryMib: memoryMib,
      ...(disk === undefined ? {} : { disk: { path: this.store.pathOf(disk.sha256), sha256: disk.sha256 } }),
      ...(ready === undefined ? {} : { ready }),
    };
    if (boot !== undefined) return { ...rest, boot, ...(iso && { iso: this.store.pathOf(iso.sha256) }) };
    return {
      ...rest,
      kernel: this.store.pathOf(present(kernel, "an image without a boot loader has a kernel").sha256),
      initrd: this.store.pathOf(present(initrd, "an image without a boot loader has an initrd").sha256),
      ...(cmdline === undefined ? {} : { words: cmdline.split(" ") }),
    };
  }

  /**
   * Resolves when all parts of the image are here and intact. Throws a `UserError` that names the part that is not, and
   * the reason.
   */
  async ensure(image: ImageRecord, ensuring: Ensuring): Promise<void> {
    try {
      for (const part of imageParts) {
        const blob = image.manifest[part];
        if (part === "disk" && ensuring.needsDisk === false) continue;
        if (blob !== undefined) await this.#ensurePart(image, part, blob, ensuring);
      }
    } catch (error) {
      if (!ensuring.signal.aborted) await this.#reportHolder(image, false);
      throw error;
    } finally {
      // The image may have been removed meanwhile, or may be removed before the next cleanup has seen it.
      this.#named.set(image.digest, filesOf(image));
    }
    const { disk } = image.manifest;
    if (disk === undefined || (await this.store.has(disk))) await this.#reportHolder(image, true);
  }

  async #ensurePart(image: ImageRecord, part: string, blob: ImageBlob, ensuring: Ensuring): Promise<void> {
    const { self, log } = this.#options;
    const isRead = part !== "disk" || ensuring.thorough;
    const state: BlobState = isRead
      ? await this.store.check(blob, ensuring.signal)
      : (await this.store.has(blob))
        ? "whole"
        : "absent";
    if (state === "whole") return;
    if (state === "damaged")
      log.error("a file of an image is damaged", { image: image.name, part, sha256: blob.sha256 });
    const failures: string[] = [];
    for (const node of image.holders.filter((holder) => holder !== self)) {
      try {
        const onBytes = (bytes: number): void => ensuring.onProgress({ part, from: node, bytes, total: blob.bytes });
        await this.store.fetch(
          blob,
          (offset) => this.#ask(node, blob, offset, ensuring.signal),
          onBytes,
          state === "damaged",
        );
        return log.info("a file of an image was received", {
          image: image.name,
          part,
          sha256: blob.sha256,
          from: node,
          bytes: blob.bytes,
        });
      } catch (error) {
        if (!(error instanceof UserError) || error.code === "DISK_FULL" || ensuring.signal.aborted) throw error;
        failures.push(`${node}: ${error.message}`);
      }
    }
    const others = failures.length === 0 ? "no other node holds it" : failures.join("; ");
    const message = `the ${part} of the image ${image.name} (sha256:${blob.sha256}) is ${state} on this node, and ${others}`;
    throw new UserError(state === "damaged" ? "IMAGE_DAMAGED" : "NOT_FOUND", message, {
      node: self,
      next: `Import ${image.name} again, or start a node that has it: \`blixard image inspect ${image.name}\`.`,
    });
  }

  async *#ask(node: NodeId, { sha256 }: ImageBlob, offset: number, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const connection = await this.#options.dataNetwork.dial(node, dialMs);
    if (connection === null) throw new UserError("UNREACHABLE", "it is no longer a member");
    const pieces = streamAndClose(connection, ({ image }) =>
      withSilenceLimit(() => image.fetch({ sha256, offset, takesZeros: true }), silenceMs, signal),
    );
    yield* bytesOf(pieces);
  }

  /** Updates the catalogue if this node has got or lost the image. A failure is only logged. */
  async #reportHolder({ name, digest }: ImageRecord, held: boolean): Promise<void> {
    const { self, state, requests, log } = this.#options;
    const now = getImage(state(), name);
    if (now?.digest !== digest || now.holders.includes(self) === held) return;
    const command: Command = { kind: "image-hold", name, digest, node: self, held };
    const sequence = ++this.#sequence;
    await requests
      .submit({ client: this.#client, sequence, acknowledged: sequence, command }, reportMs)
      .catch((error: unknown) => {
        log.warn("the image catalogue could not be updated with the files on this node", {
          image: name,
          error: String(error),
        });
      });
  }

  /** Deletes the files of removed images at once, and files to which the catalogue never referred after an hour. */
  async #deleteUnused(): Promise<void> {
    const named = this.#filesByDigest();
    const removed = [...this.#named].filter(([digest]) => !named.has(digest)).flatMap(([, files]) => files);
    this.#named = named;
    const nowMs = performance.now();
    for (const [sha256, touchedMs] of this.#touched) if (nowMs - touchedMs > graceMs) this.#touched.delete(sha256);
    for (const sha256 of removed) await this.#removeUnnamed(sha256);
    if (nowMs - this.#sweptMs > graceMs) await this.#sweep(nowMs);
  }

  /**
   * Deletes old files to which the catalogue does not refer. An outdated state may lack references, so this node must
   * first have applied everything that was committed.
   */
  async #sweep(nowMs: number): Promise<void> {
    const files = await this.store.list();
    const isCurrent = files.length === 0 || (await succeeds(this.#options.requests.linearize(reportMs), "no-quorum"));
    if (!isCurrent) return;
    this.#sweptMs = nowMs;
    for (const { sha256, changedMs } of files) if (Date.now() - changedMs > graceMs) await this.#removeUnnamed(sha256);
  }

  #filesByDigest(): Map<string, readonly string[]> {
    return new Map(listImages(this.#options.state()).map((image) => [image.digest, filesOf(image)]));
  }

  async #removeUnnamed(sha256: string): Promise<void> {
    const isNamed = [...this.#filesByDigest().values()].some((files) => files.includes(sha256));
    if (isNamed || this.#touched.has(sha256)) return;
    await this.store.remove(sha256);
    this.#options.log.info("a file that no image names was deleted", { sha256 });
  }
}

function filesOf(image: ImageRecord): readonly string[] {
  return blobsOf(image).map(({ sha256 }) => sha256);
}
