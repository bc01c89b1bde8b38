/** Tries the filter of the user network with a connection like those that QEMU opens for a guest. */

import { execFile } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { promisify } from "node:util";

import { hangMs } from "../../../base/time-limits.ts";

const client = `
  const answer = (word) => () => process.stdout.write(word, () => process.exit());
  require("net").connect(process.argv[1], "127.0.0.1").on("connect", answer("open")).on("error", answer("closed"));`;

/** Returns whether a process of this group reaches a port that the daemon opens on loopback. Throws if in doubt. */
export async function reachesLoopback(gid: number): Promise<boolean> {
  const server = createServer((socket) => socket.destroy());
  try {
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const options = { gid, env: {}, cwd: "/", timeout: hangMs };
    const { stdout } = await promisify(execFile)(process.execPath, ["-e", client, String(port)], options);
    return stdout !== "closed";
  } catch (error) {
    throw new Error(`its filter cannot be tried: ${(error as NodeJS.ErrnoException).code ?? "no answer"}`, {
      cause: error,
    });
  } finally {
    server.close();
  }
}
