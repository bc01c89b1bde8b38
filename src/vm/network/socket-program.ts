/** A short-lived program in the namespace of the machine. It opens sockets, and passes them to its parent. */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer } from "node:net";

import type { MachineSocket, SocketWish } from "./machine-sockets.ts";

async function open({ kind, address, port }: SocketWish): Promise<MachineSocket> {
  const socket =
    kind === "listen"
      ? createServer().listen({ host: address, port })
      : kind === "connect"
        ? connect({ host: address, port })
        : createSocket(address.includes(":") ? "udp6" : "udp4").bind({ address, port });
  await once(socket, kind === "connect" ? "connect" : "listening");
  return socket;
}

/** This process must not take a client or a packet away, so it closes each socket at once. */
async function pass(wish: SocketWish, place: number): Promise<void> {
  const opened = await open(wish).catch((error: NodeJS.ErrnoException) => error.code ?? error.message);
  await new Promise((sent) => {
    if (typeof opened === "string") process.send?.({ place, error: opened }, sent);
    else process.send?.({ place }, opened, sent);
  });
  if (typeof opened !== "string" && "close" in opened) opened.close();
}

process.once("disconnect", () => process.exit());
process.on("message", (wishes: readonly SocketWish[]) => {
  void wishes.reduce((former, wish, place) => former.then(() => pass(wish, place)), Promise.resolve());
});
