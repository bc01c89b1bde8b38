/** The published ports of a guest on QEMU's user network. Its firewall rules decide which of them QEMU forwards. */

import { userAddress } from "../../../core/state-machine/model/networks/nic.ts";
import type { PublishedPort } from "../../../core/state-machine/model/records.ts";
import type { VmForwards } from "../../driver.ts";
import { commandLine } from "../../vm-process.ts";
import type { Qmp } from "../qmp-commands.ts";
import { raiseBacklog } from "./listen-backlog.ts";
import { daemonAddressOf, forwardsIn } from "./user-port.ts";

const listenerOf = ({ protocol, address, port }: PublishedPort): string => `${protocol}:${address}:${port}`;

export class PortForwards implements VmForwards {
  readonly #qmp: Qmp;
  readonly #pid: number;

  constructor(qmp: Qmp, pid: number) {
    this.#qmp = qmp;
    this.#pid = pid;
  }

  atLaunch(): readonly PublishedPort[] {
    const options = commandLine(this.#pid).filter((word) => word.startsWith("user,"));
    const found = options.join().matchAll(/,hostfwd=(tcp|udp):([\d.]+):(\d+)-[\d.]+:(\d+)/g);
    return [...found].map(([, protocol, address = "", port, guestPort]) => ({
      protocol: protocol === "tcp" ? "tcp" : "udp",
      address,
      port: Number(port),
      guestPort: Number(guestPort),
    }));
  }

  async list(): Promise<readonly PublishedPort[]> {
    return (await this.#read()).forwards;
  }

  async set(ports: readonly PublishedPort[]): Promise<void> {
    const { network, forwards } = await this.#read();
    const closing = lacking(forwards, ports);
    const opening = lacking(ports, forwards);
    if (closing.length + opening.length === 0) return;
    for (const port of closing) await this.#monitor(`hostfwd_remove ${network} ${listenerOf(port)}`);
    for (const port of opening)
      await this.#monitor(`hostfwd_add ${network} ${listenerOf(port)}-${userAddress}:${port.guestPort}`);
    if (opening.some(({ protocol }) => protocol === "tcp")) await raiseBacklog(this.#pid);
    const after = await this.list();
    const [stillOpen] = lacking(after, ports);
    if (stillOpen !== undefined) throw new Error(`QEMU does not close the published port ${listenerOf(stillOpen)}`);
    const [stillClosed] = lacking(ports, after);
    if (stillClosed !== undefined)
      throw new Error(`QEMU cannot open the published port ${listenerOf(stillClosed)}; another program may have it`);
  }

  async #read(): Promise<ReturnType<typeof forwardsIn>> {
    const { network, forwards } = forwardsIn(await this.#monitor("info usernet"));
    return { network, forwards: forwards.filter(({ address }) => address !== daemonAddressOf(this.#pid)) };
  }

  /** QMP has no commands for these listeners. */
  #monitor(line: string): Promise<string> {
    return this.#qmp.must("human-monitor-command", { "command-line": line });
  }
}

export function lacking(wanted: readonly PublishedPort[], present: readonly PublishedPort[]): readonly PublishedPort[] {
  const textOf = (port: PublishedPort): string => `${listenerOf(port)}-${port.guestPort}`;
  return wanted.filter((port) => !present.some((other) => textOf(other) === textOf(port)));
}
