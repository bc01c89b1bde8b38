/** `vm vnc`: a socket on this machine that leads to the screen of a VM. */

import { randomUUID } from "node:crypto";
import { chmod } from "node:fs/promises";
import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";

import { UserError } from "../../../base/errors.ts";
import { succeeds } from "../../../base/os/expected-errors.ts";
import { feedInput } from "../../flags/exec-input.ts";
import type { DaemonSession } from "../../../client/session/daemon-session.ts";

/** A path of a Unix socket, or a port on the loopback address. */
export type ScreenAddress = { readonly path: string } | { readonly port: number };

/** Listens for viewers. Each viewer gets a connection of its own; `failed` is called when one breaks. */
export async function serveScreen(
  daemon: DaemonSession,
  name: string,
  address: ScreenAddress,
  failed: (error: unknown) => void,
): Promise<Server> {
  // A VM without a screen is refused at once, not when a viewer connects.
  for await (const _ of daemon.stream((client, options) => client.vm.vnc({ name, session: randomUUID() }, options)))
    break;
  const server = createServer({ noDelay: true }, (viewer) => void connectScreen(daemon, name, viewer).catch(failed));
  server.listen("path" in address ? address : { ...address, host: "127.0.0.1" });
  try {
    await once(server, "listening");
  } catch (error) {
    const where = "path" in address ? address.path : `127.0.0.1:${address.port}`;
    throw new UserError("FAILED", `cannot listen on ${where}: ${(error as Error).message}`, {
      next: "Name another one with --socket or --port.",
    });
  }
  // Whoever can open the socket controls the VM.
  if ("path" in address) await chmod(address.path, 0o600);
  return server;
}

async function connectScreen(daemon: DaemonSession, name: string, viewer: Socket): Promise<void> {
  viewer.on("error", () => undefined); // its end is enough
  const session = randomUUID();
  try {
    for await (const { stdout, feedable } of daemon.stream((client, options) =>
      client.vm.vnc({ name, session }, options),
    )) {
      if (feedable)
        void succeeds(feedInput(daemon, session, viewer), "UserError").then((isFed) => isFed || viewer.destroy());
      if (viewer.destroyed) return;
      if (stdout.length > 0 && !viewer.write(stdout))
        await Promise.race([once(viewer, "drain"), once(viewer, "close")]);
    }
  } finally {
    viewer.destroy();
  }
}
