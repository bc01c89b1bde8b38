/** A real share: a WebDAV server on loopback, mounted by FUSE. The mount has its own namespace, and ends with it. */

import { spawn } from "node:child_process";
import { existsSync, mkdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { missingProgram } from "../../optional-programs.ts";
import { eventually } from "./eventually.ts";
import { freeAddress } from "./free-port.ts";

/** Returns the reason to skip a test that needs a share, or null. */
export function missingShare(): string | null {
  if (process.getuid?.() !== 0 || !existsSync("/dev/fuse")) return "a mount needs root and /dev/fuse";
  return missingProgram("rclone", "fusermount3", "unshare");
}

/** `served` is the directory of the server. The processes work in `directory`, so its run ends them. */
export async function mountShare(directory: string) {
  const served = join(directory, "served");
  const point = join(directory, "point");
  const address = await freeAddress();
  for (const path of [served, point]) mkdirSync(path);
  const options = { cwd: directory, stdio: "ignore", env: { PATH: process.env["PATH"], HOME: directory } } as const;
  const server = spawn("rclone", ["serve", "webdav", "--addr", address, served], options);
  await eventually(async () => (await fetch(`http://${address}`)).text(), 60_000, "the server of the share answers");
  const mount = ["rclone", "mount", "--webdav-url", `http://${address}`, ":webdav:", point];
  const client = spawn("unshare", ["--mount", ...mount], options);
  const mounted = `/proc/${client.pid}/root${point}`;
  await eventually(() => statSync(mounted).dev !== statSync(point).dev, 60_000, "the share is mounted");
  return { served, mounted, stop: () => [client, server].forEach((one) => one.kill("SIGKILL")) };
}
