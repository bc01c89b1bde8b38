/** A disk from which UEFI boots: a FAT file system with GRUB. */

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const efiPrograms = ["grub-mkimage", "mformat", "mcopy"] as const;

/** GRUB runs `script`, and finds `files` in the root of the volume. */
export function efiVolume(parent: string, script: string, files: Readonly<Record<string, Buffer>> = {}): Buffer {
  const cwd = mkdtempSync(join(parent, "efi-"));
  const tool = (line: string) => execFileSync("sh", ["-c", line], { cwd });
  mkdirSync(join(cwd, "root/efi/boot"), { recursive: true });
  writeFileSync(join(cwd, "grub.cfg"), `${script}\n`);
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, "root", name), content);
  const mib = 2 + Math.ceil(Object.values(files).reduce((sum, { length }) => sum + length, 0) / 2 ** 20);
  tool("grub-mkimage -O x86_64-efi -p / -c grub.cfg -o root/efi/boot/bootx64.efi echo fat linux boot");
  tool(`mformat -C -t ${mib} -h 64 -s 32 -i fat.raw :: && mcopy -s -i fat.raw root/* ::`);
  return readFileSync(join(cwd, "fat.raw"));
}
