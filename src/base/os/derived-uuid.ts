/**
 * The id of a request becomes the uuid of the VM that it creates. A project user must not choose the uuid of a deleted
 * VM, and so inherit its kept disks and its events. The VMs of such users get a hash of the id instead.
 */

import { createHash } from "node:crypto";

export function derivedUuid(id: string): string {
  const digits = createHash("sha256").update(`uuid of ${id}`).digest("hex");
  return digits.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*$/, "$1-$2-4$3-8$4-$5");
}
