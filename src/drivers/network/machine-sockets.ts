/**
 * Gives a network process sockets of the machine. It runs in the namespace of its network, so a child opens them. Thus
 * no address and no route leads from the guests to the machine.
 */

import { type ChildProcess, spawn } from "node:child_process";
import type { Socket as Datagrams } from "node:dgram";
import { closeSync, openSync } from "node:fs";
import type { Server, Socket } from "node:net";
import { fileURLToPath } from "node:url";

import { hangMs } from "../../base/time-limits.ts";
import { withRights } from "../confinement/confined-command.ts";

export interface SocketWish {
  /** `bind` is for UDP, `listen` and `connect` are for TCP. For `exchange`, the child sends one datagram itself. */
  readonly kind: "listen" | "connect" | "bind" | "exchange";
  readonly address: string;
  readonly port: number;
  /** The datagram of an exchange, in base64. */
  readonly data?: string;
}

/** The result of an exchange is the datagram that has answered. */
export type MachineSocket = Server | Socket | Datagrams | Buffer;

/** Passes each socket to `receive` as soon as it is there, or the code of an error. Resolves after the last one. */
export type OpenSockets = (
  wishes: readonly SocketWish[],
  receive: (index: number, opened: MachineSocket | string) => void,
) => Promise<void>;

/**
 * `namespace` is a file descriptor of the machine's network namespace. The child runs as `user`, because the daemon
 * takes a connection of root for that of an admin. It ends with this process; `onEnd` is called if it ends earlier.
 */
export function machineSockets(namespace: number, user: number | null, onEnd: () => void): OpenSockets {
  const child = startChild(namespace, user).on("error", onEnd).on("exit", onEnd);
  const waiting = new Map<number, (opened: MachineSocket | string) => void>();
  let lastId = 0;
  child.on("message", ({ id, error, data }: { id: number; error?: string; data?: string }, handle) => {
    const socket = handle as Exclude<MachineSocket, Buffer> | undefined;
    const receive = waiting.get(id);
    if (receive !== undefined)
      receive(error ?? socket ?? (data === undefined ? "EMFILE" : Buffer.from(data, "base64")));
    else if (socket !== undefined) void ("close" in socket ? socket.close() : socket.destroy());
  });
  child.unref();
  child.channel?.unref();
  const open = (wish: SocketWish, receive: (opened: MachineSocket | string) => void): Promise<void> =>
    new Promise((resolve) => {
      const id = ++lastId;
      const settle = (opened: MachineSocket | string): void => {
        clearTimeout(late);
        waiting.delete(id);
        receive(opened);
        resolve();
      };
      const late = setTimeout(settle, hangMs, "ETIMEDOUT");
      waiting.set(id, settle);
      child.send({ id, ...wish });
    });
  return async (wishes, receive) => {
    // One at a time: while a listening socket waits to be passed on, the child would accept its clients.
    for (const [index, wish] of wishes.entries()) await open(wish, (opened) => receive(index, opened));
  };
}

/** The child reads its program on stdin, because its user may have no access to the files of blixard. */
function startChild(namespace: number, user: number | null): ChildProcess {
  const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
  const program = openSync(fileURLToPath(new URL(`./socket-program.${extension}`, import.meta.url)), "r");
  const node = [process.execPath, "--v8-pool-size=1", "--input-type=module", "-", "socket-program"];
  const command = user === null ? node : withRights({ user, hasLowPorts: true }, node);
  try {
    return spawn("nsenter", ["--net=/proc/self/fd/4", ...command], {
      cwd: "/",
      stdio: [program, "ignore", "inherit", "ipc", namespace],
    });
  } finally {
    closeSync(program);
  }
}
