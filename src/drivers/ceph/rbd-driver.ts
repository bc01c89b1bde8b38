/**
 * Asks QEMU whether it can open images in Ceph. Its driver may be built in, or a module in any directory. QEMU's list
 * of formats does not tell, because it also has the modules that are not installed.
 */

import { execFile } from "node:child_process";

import { hangMs } from "../../base/time-limits.ts";
import { isError } from "../../base/os/expected-errors.ts";

/** Loading the driver is expensive, and pools are checked every few seconds. */
const validMs = 300_000;
/** By search path: until when its QEMU counts as having the driver. */
const foundUntilMs = new Map<string, number>();

/** Returns false if QEMU does not answer. The drive names no image, so QEMU ends without connecting to anything. */
export async function lacksRbdDriver(path: string): Promise<boolean> {
  if (performance.now() < (foundUntilMs.get(path) ?? 0)) return false;
  const args = ["-M", "none", "-nodefaults", "-no-user-config", "-display", "none", "-drive", "if=none,driver=rbd"];
  const options = { timeout: hangMs, killSignal: "SIGKILL", env: { PATH: path, LC_ALL: "C" } } as const;
  const lacks = await new Promise<boolean>((resolve) => {
    execFile("qemu-system-x86_64", args, options, (error, _output, complaint) =>
      resolve(isError(error, "absent") || /Unknown driver|not whitelisted|read-only devices/.test(complaint)),
    );
  });
  if (!lacks) foundUntilMs.set(path, performance.now() + validMs);
  return lacks;
}
