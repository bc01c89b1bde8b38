/** The links of the network interfaces of a guest. QEMU passes no frame over a link that is down. */

import type { VmLinks } from "../../driver.ts";
import { commandLine } from "../../vm-process.ts";
import type { Qmp } from "../qmp-commands.ts";

export class NicLinks implements VmLinks {
  readonly #qmp: Qmp;
  readonly #pid: number;

  constructor(qmp: Qmp, pid: number) {
    this.#qmp = qmp;
    this.#pid = pid;
  }

  /** QEMU has no command that reads a link, so its answer to the change is the confirmation. */
  async unplugOnly(macs: readonly string[]): Promise<void> {
    const devices = commandLine(this.#pid).flatMap((word) => {
      const [, name, mac] = /,netdev=(\w+),mac=([\da-f:]+)/i.exec(word) ?? [];
      return name === undefined ? [] : [{ name, mac }];
    });
    const unknown = macs.find((mac) => !devices.some((device) => device.mac === mac));
    if (unknown !== undefined) throw new Error(`QEMU has no interface with the MAC address ${unknown}`);
    for (const { name, mac = "" } of devices) await this.#qmp.must("set_link", { name, up: !macs.includes(mac) });
  }
}
