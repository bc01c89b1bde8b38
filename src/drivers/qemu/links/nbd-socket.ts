/**
 * The listening socket of a `qemu-nbd`. Before 8.0, that program leaves Nagle's algorithm on. If requests overlap, its
 * second answer then waits 40 ms for the delayed ACK of the first. Connections inherit TCP_NODELAY from the listening
 * socket, so the daemon opens that, and passes it on as systemd would (sd_listen_fds(3)).
 */

import { once } from "node:events";
import { createServer, type Server } from "node:net";

import { UserError } from "../../../base/errors.ts";
import { isError } from "../../../base/os/expected-errors.ts";

/** Node.js documents no way to set an option of a listening socket, or to give that socket to another program. */
interface ListeningHandle {
  readonly fd: number;
  setNoDelay(isOn: boolean): number;
}

export interface NbdSocket {
  /** The program must get it as its descriptor 3. */
  readonly descriptor: number;
  /** Must be called right after the start of the program, so that this process accepts no connection. */
  close(): void;
}

/** Returns null if the port is taken. */
export async function openNbdSocket(host: string, port: number): Promise<NbdSocket | null> {
  const server = createServer((stranger) => stranger.destroy()).listen({ host, port });
  try {
    await once(server, "listening");
  } catch (error) {
    if (isError(error, "EADDRINUSE")) return null;
    throw new UserError("DRIVER_FAILED", `no server for a replica can listen: ${(error as Error).message}`, {
      next: "Check that this worker has the address with which its daemon was started.",
    });
  }
  const { _handle: handle } = server as Server & { readonly _handle: ListeningHandle };
  handle.setNoDelay(true);
  return { descriptor: handle.fd, close: () => void server.close() };
}

/** Returns a command that runs `command` in the same process, and tells it about the socket. */
export function withNbdSocket(command: readonly string[]): readonly string[] {
  return ["/bin/sh", "-c", 'export LISTEN_FDS=1 LISTEN_PID=$$; exec "$@"', "sh", ...command];
}
