import { constants, readdirSync, readFileSync, readlinkSync } from "node:fs";

/** Returns whether this QEMU has its volume open with O_DIRECT. */
export function hasDirectVolume(pid: number): boolean {
  return readdirSync(`/proc/${pid}/fd`).some((fd) => {
    try {
      if (!readlinkSync(`/proc/${pid}/fd/${fd}`).endsWith("/disk.raw")) return false;
      const [, flags = ""] = /^flags:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/fdinfo/${fd}`, "utf8")) ?? [];
      return (Number.parseInt(flags, 8) & constants.O_DIRECT) !== 0;
    } catch {
      return false; // it was closed meanwhile
    }
  });
}
