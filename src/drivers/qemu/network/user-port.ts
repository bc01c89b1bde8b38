/**
 * Connects to a port of a guest on QEMU's user network, without a published port. QEMU takes connections only from a
 * TCP listener. So one exists for a few milliseconds, at a loopback address that nftables closes to all other users.
 */

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { type Socket, connect } from "node:net";
import { SerialQueue } from "../../../base/serial-queue.ts";
import type { PublishedPort } from "../../../core/state-machine/model/records.ts";
import { logUnexpected } from "../../../base/os/expected-errors.ts";

import { userAddress } from "../../../core/state-machine/model/networks/nic.ts";
import { runTool } from "../../network/tools.ts";
import type { Qmp } from "../qmp-commands.ts";
import { missingCapabilities } from "./user-network.ts";

/** Each QEMU has an address of its own. A pid has at most 22 bits. */
export function daemonAddressOf(pid: number): string {
  return `127.${128 + (pid >> 16)}.${(pid >> 8) & 255}.${pid & 255}`;
}

/** Reads the answer to `info usernet`: the id of the user network, and the ports at which QEMU listens for it. */
export function forwardsIn(text: string): { readonly network: string | undefined; readonly forwards: PublishedPort[] } {
  const rows = text.matchAll(/^\s*(TCP|UDP)\[HOST_FORWARD\]\s+\d+\s+(\S+)\s+(\d+)\s+\S+\s+(\d+)\s/gm);
  return {
    network: /^(?:Hub|VLAN) -?\d+ \((\w+)\):/m.exec(text)?.[1],
    forwards: [...rows].map(([, protocol, address = "", port, guestPort]) => ({
      protocol: protocol === "TCP" ? "tcp" : "udp",
      address: address === "*" ? "0.0.0.0" : address,
      port: Number(port),
      guestPort: Number(guestPort),
    })),
  };
}

export class UserPorts {
  readonly #qmp: Qmp;
  readonly #table: string;
  readonly #host: string;
  readonly #queue = new SerialQueue();

  constructor(qmp: Qmp, pid: number) {
    this.#qmp = qmp;
    this.#table = `inet blixard_port_${pid}`;
    this.#host = daemonAddressOf(pid);
  }

  /** QEMU accepts the connection before it asks the guest, and closes it if the guest refuses. */
  connect(port: number): Promise<Socket> {
    return this.#queue.run(() => this.#whileGuarded(() => this.#connect(port)));
  }

  /** Returns the descriptors of the connections to this port of the guest that it has neither accepted nor refused. */
  async unanswered(guestPort: number): Promise<readonly number[]> {
    const text = await this.#monitor("info usernet");
    const opening = [...text.matchAll(/^\s*TCP\[SYN_SENT\]\s+(\d+)\s+\S+\s+\d+\s+(\S+)\s+(\d+)\s/gm)];
    return opening.flatMap(([, descriptor, host, port]) =>
      host === userAddress && Number(port) === guestPort ? Number(descriptor) : [],
    );
  }

  /** If the daemon dies meanwhile, listener and table stay together until the next connection. */
  async #whileGuarded(work: () => Promise<Socket>): Promise<Socket> {
    const guard = `table ${this.#table} {}
delete table ${this.#table}
table ${this.#table} {
  chain out {
    type filter hook output priority filter; policy accept;
    ip daddr ${this.#host} meta skuid != ${process.geteuid?.() ?? 0} reject
  }
}
`;
    const mayFilter = !missingCapabilities(await readFile("/proc/self/status", "utf8")).includes("CAP_NET_ADMIN");
    const isGuarded = mayFilter && (await runTool(["nft", "-f", "-"], guard).then(() => true, unlessAbsent));
    let socket: Socket | undefined;
    try {
      socket = await work();
      return socket;
    } finally {
      await this.#closeListeners().catch((error: unknown) => {
        socket?.destroy();
        throw error;
      });
      if (isGuarded) await runTool(["nft", "delete", "table", ...this.#table.split(" ")]).catch(logUnexpected);
    }
  }

  async #connect(guestPort: number): Promise<Socket> {
    const { network } = await this.#closeListeners();
    if (network === undefined) throw new Error("the running guest has no interface on the user network");
    const complaint = await this.#monitor(`hostfwd_add ${network} tcp:${this.#host}:0-${userAddress}:${guestPort}`);
    const [port] = (await this.#listeners()).ports;
    if (port === undefined) throw new Error(`QEMU opens no way to the guest: ${complaint.trim()}`);
    const socket = connect({ host: this.#host, port, localAddress: "127.0.0.1", noDelay: true, allowHalfOpen: true });
    await once(socket, "connect");
    return socket.on("error", () => undefined);
  }

  /** QEMU has accepted a waiting connection by the time it answers the first of these commands. */
  async #closeListeners(): Promise<{ readonly network: string | undefined }> {
    const { network, ports } = await this.#listeners();
    for (const port of ports) await this.#monitor(`hostfwd_remove ${network} tcp:${this.#host}:${port}`);
    return { network };
  }

  async #listeners(): Promise<{ readonly network: string | undefined; readonly ports: readonly number[] }> {
    const { network, forwards } = forwardsIn(await this.#monitor("info usernet"));
    return { network, ports: forwards.flatMap(({ address, port }) => (address === this.#host ? port : [])) };
  }

  /** QMP has no commands for these listeners. */
  #monitor(line: string): Promise<string> {
    return this.#qmp.must("human-monitor-command", { "command-line": line });
  }
}

function unlessAbsent(error: Error): false {
  if (error.message.endsWith("is not installed")) return false;
  throw error;
}
