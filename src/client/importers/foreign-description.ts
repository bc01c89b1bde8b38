/** Reads the file in which another program describes a VM. Its content decides which format it has. */

import { open } from "node:fs/promises";
import { fileTooLarge } from "../../base/os/bounded-file.ts";
import { decodeText } from "../../base/os/text-file.ts";
import type { ForeignVm } from "./foreign-vm.ts";
import { libvirtVm } from "./libvirt-domain.ts";
import type { Archive } from "./ova-archive.ts";
import { ovfVm } from "./ovf-envelope.ts";
import { isProxmoxConf, proxmoxVm } from "./proxmox-conf.ts";
import { readXml } from "./xml-file.ts";

/** Size limit of a VM description. Real descriptions are text, and much smaller. */
const largestMib = 4;
const largestBytes = largestMib * 1024 * 1024;

/** Returns null if the file is something else, such as an archive of `vm export`. Errors name `path`. */
export async function readForeignVm(location: string, path = location): Promise<ForeignVm | null> {
  const file = await open(location, "r");
  let bytes: Buffer;
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(largestBytes + 1), 0, largestBytes + 1, 0);
    bytes = buffer.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
  const start = bytes
    .subarray(0, 64)
    .toString("latin1")
    .replaceAll("\0", "")
    .replace(/^[^\x20-\x7e\s]+/, "")
    .trimStart();
  if (start.startsWith("{") || !/^[<#a-z[]/.test(start)) return null;
  if (bytes.length > largestBytes) throw fileTooLarge(path, largestMib);
  const text = decodeText(bytes, path);
  if (start.startsWith("<")) {
    const root = readXml(text, path);
    return root.name === "Envelope" ? ovfVm(root, path) : libvirtVm(root, path);
  }
  return isProxmoxConf(text) ? proxmoxVm(text, path) : null;
}

/** Returns the first description in an archive, and its name there. */
export async function describedVmIn(archive: Archive): Promise<{ vm: ForeignVm; name: string } | null> {
  for (const name of archive.descriptions) {
    const vm = await readForeignVm(await archive.copy([name], name), name);
    if (vm !== null) return { vm, name };
  }
  return null;
}
