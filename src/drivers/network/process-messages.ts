/** What the daemon and a network process say to each other: one line of JSON each way, on a connection of its own. */

import type { Socket } from "node:net";

import type { ClosedPort, NetworkPlan } from "../../core/state-machine/model/networks/network-plan.ts";

/** In the directory of the network. */
export const controlSocket = "control.sock";

/** UDP and TCP port on which workers answer each other's probes, inside the network. */
export const probePort = 7100;

export interface Tables extends Pick<NetworkPlan, "name" | "range" | "peers" | "guests" | "names" | "ports"> {
  /** The name servers of the machine. Empty: guests resolve only the names of VMs. */
  readonly resolvers: readonly string[];
}

export type ProcessRequest =
  /** Also tries again to open the ports that are closed. The answer is a `ProcessStatus`. */
  | { readonly kind: "status" }
  | { readonly kind: "update"; readonly version: string; readonly tables: Tables }
  /** The answer is a list of `PeerProbe`, without `pathMtu`. */
  | { readonly kind: "probe" }
  /** The answer is an error as text, or null. After null, the connection leads to the guest. */
  | { readonly kind: "connect"; readonly address: string; readonly port: number; readonly from?: string }
  /** The process stops listening, and ends with its last connection. Every version must understand this. */
  | { readonly kind: "retire" };

export interface ProcessStatus {
  /** The arguments of the process, which include the version of the program. */
  readonly identity: string;
  /** Version of the tables that the process has. */
  readonly version: string;
  readonly closed: readonly ClosedPort[];
}

export function writeLine(socket: Socket, value: unknown): void {
  socket.write(`${JSON.stringify(value)}\n`);
}

export class ClosedEarly extends Error {}

/** Reads one line. What follows it stays in the socket. */
export function readLine(socket: Socket): Promise<unknown> {
  return new Promise<string>((resolve, reject) => {
    const pieces: Buffer[] = [];
    const read = (): void => {
      for (let piece = socket.read() as Buffer | null; piece !== null; piece = socket.read() as Buffer | null) {
        const end = piece.indexOf("\n");
        pieces.push(end < 0 ? piece : piece.subarray(0, end));
        if (end < 0) continue;
        socket.off("readable", read);
        if (end + 1 < piece.length) socket.unshift(piece.subarray(end + 1));
        return resolve(Buffer.concat(pieces).toString());
      }
    };
    socket.on("readable", read).on("error", reject);
    for (const event of ["end", "close"])
      socket.once(event, () => reject(new ClosedEarly("the connection was closed")));
  }).then((line) => JSON.parse(line) as unknown);
}
