/** A daemon that is too busy to answer: its kernel accepts connections, and nothing reads them. */

import { once } from "node:events";
import { type AddressInfo, type Socket, connect, createServer } from "node:net";
import { onTestFinished } from "vitest";

export interface SlowDaemon {
  readonly address: string;
  /** All connections that were accepted. */
  readonly connections: readonly Socket[];
  /** Passes these connections, and all later ones, to the server at `target`. */
  resume(target: string): void;
  /** Drops what the clients send, so that their sockets are seen to close. */
  discard(): void;
}

export async function startSlowDaemon(): Promise<SlowDaemon> {
  const connections: Socket[] = [];
  let serve = (_socket: Socket): void => {};
  const serveAll = (how: typeof serve): void => connections.forEach((serve = how));
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    connections.push(socket.on("error", () => {}));
    serve(socket);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.close();
    for (const socket of connections) socket.destroy();
  });
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    connections,
    resume: (target) =>
      serveAll((socket) => {
        const outgoing = connect(Number(target.split(":")[1]), "127.0.0.1").on("error", () => {});
        socket.on("close", () => outgoing.destroy());
        socket.pipe(outgoing).pipe(socket);
      }),
    discard: () => serveAll((socket) => void socket.resume()),
  };
}
