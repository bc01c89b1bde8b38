// A child of a network process in the namespace of the machine. It opens sockets, and passes them to its parent; see
// `machine-sockets.ts`.
//
// `node --input-type=module -` reads this file on stdin, both from the sources and from the build. So it must be plain
// JavaScript, without type annotations (default values define the types), and may import only modules of Node.

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer } from "node:net";

async function open(kind = "", address = "", port = 0) {
  const socket =
    kind === "listen"
      ? createServer().listen({ host: address, port })
      : kind === "connect"
        ? connect({ host: address, port })
        : createSocket(address.includes(":") ? "udp6" : "udp4").bind({ address, port });
  await once(socket, kind === "connect" ? "connect" : "listening");
  return socket;
}

/** Closes each socket right after passing it on, so that this process takes no connection or packet from it. */
async function pass({ id = 0, kind = "", address = "", port = 0 }) {
  const opened = await open(kind, address, port).catch((error) => String(error.code ?? error.message));
  if (typeof opened === "string") process.send?.({ id, error: opened });
  else process.send?.({ id }, opened, () => "close" in opened && opened.close());
}

process.once("disconnect", () => process.exit());
process.on("message", (wish) => void pass(Object(wish)));
