/**
 * Gives a network process sockets of the machine. It runs in the namespace of its network, so a child opens them. Thus
 * no address and no route leads from the guests to the machine.
 */

import { spawn } from "node:child_process";
import type { Socket as Datagrams } from "node:dgram";
import type { Server, Socket } from "node:net";

import { hangMs } from "../../base/time-limits.ts";
import { programCommand } from "../../system/program-command.ts";

export interface SocketWish {
  /** `bind` is for UDP, the others for TCP. */
  readonly kind: "listen" | "connect" | "bind";
  readonly address: string;
  readonly port: number;
}

export type MachineSocket = Server | Socket | Datagrams;

/** Passes each socket to `receive` as soon as it is there, or the code of an error. Resolves after the last one. */
export type OpenSockets = (
  wishes: readonly SocketWish[],
  receive: (place: number, opened: MachineSocket | string) => void,
) => Promise<void>;

/** `namespace` is a file descriptor of the machine's network namespace. */
export function machineSockets(namespace: number): OpenSockets {
  return (wishes, receive) =>
    new Promise((resolve) => {
      if (wishes.length === 0) return resolve();
      const left = new Set(wishes.keys());
      const child = spawn("nsenter", ["--net=/proc/self/fd/4", ...programCommand(import.meta.url, "socket-program")], {
        stdio: ["ignore", "ignore", "inherit", "ipc", namespace],
        timeout: hangMs,
        killSignal: "SIGKILL",
      });
      const end = (error: string): void => {
        for (const place of left) receive(place, error);
        left.clear();
        resolve();
      };
      child.on("message", ({ place, error }: { place: number; error?: string }, socket) => {
        if (left.delete(place)) receive(place, error ?? (socket as MachineSocket | undefined) ?? "EMFILE");
        if (left.size === 0) child.kill("SIGKILL");
      });
      child.on("error", (error: NodeJS.ErrnoException) => end(error.code ?? error.message));
      child.once("exit", () => end("ETIMEDOUT"));
      child.send(wishes);
    });
}
