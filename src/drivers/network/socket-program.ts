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

/** The zone of a link-local address names an interface of the machine, which the parent can neither write nor read. */
async function exchange({ id = 0, address = "", port = 0, data = "" }) {
  const socket = createSocket("udp6");
  try {
    const signal = AbortSignal.timeout(10_000);
    socket.connect(port, address);
    await once(socket, "connect", { signal });
    socket.send(Buffer.from(data, "base64"));
    const [answer] = await once(socket, "message", { signal });
    process.send?.({ id, data: answer.toString("base64") });
  } catch (error) {
    process.send?.({ id, error: String(Object(error).code) });
  } finally {
    socket.close();
  }
}

process.once("disconnect", () => process.exit());
process.on("message", (wish) => void (Object(wish).kind === "exchange" ? exchange : pass)(Object(wish)));
