/** Computes the digest of an image: the hash of its manifest, which contains the hash of each file. */

import { createHash } from "node:crypto";
import type { ImageManifest } from "../../core/state-machine/model/vms/image-record.ts";

/**
 * Returns the digest as 64 hexadecimal digits. It is computed from JSON without spaces, with the fields in the order of
 * `ImageManifest`; absent fields are omitted.
 */
export function manifestDigest(manifest: ImageManifest): string {
  const { kernel, initrd, disk, iso, cmdline, memoryMib, ready, boot } = manifest;
  const blob = (it: ImageManifest["kernel"] | undefined): object | undefined =>
    it && { sha256: it.sha256, bytes: it.bytes };
  const canonical = {
    kernel: blob(kernel),
    initrd: blob(initrd),
    disk: blob(disk),
    iso: blob(iso),
    cmdline,
    memoryMib,
    ready,
    boot: boot && { firmware: boot.firmware, machine: boot.machine },
  };
  return createHash("sha256").update(JSON.stringify(canonical)).digest("hex");
}
