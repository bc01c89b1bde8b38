/**
 * Encrypts the packets of encrypted networks in the kernel: ESP in transport mode (RFC 4303) with AES-256-GCM
 * (RFC 4106). The policies select by the UDP port alone. So a packet to or from a machine without a key is dropped.
 */

import { randomBytes, randomInt } from "node:crypto";

import { parseIp } from "../../base/ip-address.ts";
import { encryptedPort } from "../../core/state-machine/model/networks/nic.ts";
import { runTool } from "./tools.ts";

/** One direction between two machines. The kernel calls it a state. */
export interface Association {
  readonly from: string;
  readonly to: string;
  /** Security parameter index: by it the receiver finds the key. */
  readonly spi: number;
}

export interface EspKey {
  readonly spi: number;
  /** The key and the salt, in hexadecimal digits. */
  readonly key: string;
}

/** Distinguishes these policies and states from those of other programs. */
const reqid = 0xb11a4d;
const keyBytes = 36;
/** Lower indexes are reserved. */
const firstSpi = 256;
/** `ip` knows the name only if /etc/protocols exists. */
const udp = 17;
const everywhere = ["0.0.0.0/0", "::/0"];

export function newKey(): EspKey {
  return { spi: randomInt(firstSpi, 2 ** 32), key: randomBytes(keyBytes).toString("hex") };
}

export class Esp {
  readonly #run: typeof runTool;

  constructor(run = runTool) {
    this.#run = run;
  }

  /** Returns why this kernel cannot encrypt for this address, or null. It is tried in a namespace that ends at once. */
  async obstacle(host: string): Promise<string | null> {
    const script = [...this.#policyLines(), additionOf({ from: host, to: host }, newKey())].join("\n");
    return this.#run(["unshare", "--net", "ip", "-batch", "-"], `${script}\n`).then(
      () => null,
      (error: Error) => `its kernel has no ESP with AES-GCM (${error.message.slice(0, 100)})`,
    );
  }

  /** Installs the policies unless they are there. */
  async demand(): Promise<void> {
    const listed = await this.#run([
      "ip",
      "xfrm",
      "policy",
      "list",
      "proto",
      String(udp),
      "dport",
      String(encryptedPort),
    ]);
    const lines = this.#policyLines();
    if (listed.split(` reqid ${reqid} `).length - 1 < lines.length) await this.#batch(lines);
  }

  async associations(): Promise<readonly Association[]> {
    const listed = await this.#run(["ip", "xfrm", "state", "list", "reqid", String(reqid)]);
    const found = [...listed.matchAll(/^src (\S+) dst (\S+)\s+proto esp spi (0x[0-9a-f]+)/gm)];
    // A state with SPI 0 is only the kernel's placeholder for a missing key.
    return found.map(([, from = "", to = "", spi]) => ({ from, to, spi: Number(spi) })).filter(({ spi }) => spi > 0);
  }

  /** A sender must never get a key twice: its counter would begin again, which breaks AES-GCM. */
  async add(way: Omit<Association, "spi">, key: EspKey): Promise<void> {
    await this.#batch([additionOf(way, key)]);
  }

  async delete(associations: readonly Association[]): Promise<void> {
    await this.#batch(associations.map((one) => `xfrm state delete ${idOf(one)}`));
  }

  /** Removes policies and keys. No tunnel may be left. */
  async clear(): Promise<void> {
    await this.delete(await this.associations());
    await this.#batch(this.#selectors().map((selector) => `xfrm policy delete ${selector}`));
  }

  /** The inbound selectors come first. */
  #selectors(): readonly string[] {
    return ["in", "out"].flatMap((direction) =>
      everywhere.map((all) => `src ${all} dst ${all} proto ${udp} dport ${encryptedPort} dir ${direction}`),
    );
  }

  #policyLines(): readonly string[] {
    return this.#selectors().map((one) => `xfrm policy update ${one} tmpl proto esp reqid ${reqid} mode transport`);
  }

  /** Keys go through the standard input, because all users can read the arguments of a process. */
  async #batch(lines: readonly string[]): Promise<void> {
    if (lines.length > 0) await this.#run(["ip", "-force", "-batch", "-"], `${lines.join("\n")}\n`);
  }
}

function idOf({ from, to, spi }: Association): string {
  return `src ${from} dst ${to} proto esp spi ${spi}`;
}

/** With extended sequence numbers, the counter of a key never runs out. */
function additionOf(way: Omit<Association, "spi">, { spi, key }: EspKey): string {
  const isKey = /^[0-9a-f]+$/.test(key) && key.length === keyBytes * 2 && Number.isInteger(spi) && spi >= firstSpi;
  if (!isKey || parseIp(way.from) === null || parseIp(way.to) === null) throw new Error("the key is malformed");
  const cipher = `aead rfc4106(gcm(aes)) 0x${key} 128`;
  return `xfrm state add ${idOf({ ...way, spi })} reqid ${reqid} mode transport replay-window 1024 flag esn ${cipher}`;
}
