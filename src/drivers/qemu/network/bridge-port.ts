/**
 * Connects to a port of a guest on a bridge. Its settings and its agent can claim any address, also that of another
 * machine. So an address counts only if the kernel sends its packets straight into a tap device of this guest.
 */

import { createSocket } from "node:dgram";
import { type Socket, isIPv6 } from "node:net";
import { setTimeout as delay } from "node:timers/promises";

import { fallBack } from "../../../base/os/expected-errors.ts";
import type { RunDir } from "../../driver.ts";
import { connectWithin } from "../../network/published-ports.ts";
import { runTool, ToolError } from "../../network/tools.ts";
import { throughFirewall } from "./firewall-passage.ts";
import { readFirewallRecord } from "./firewall-record.ts";
import { tapsOf } from "./tap.ts";

const connectMs = 5_000;
const neighbourPauseMs = 100;
const neighbourChecks = 15;
const discardPort = 9;

type Row = Readonly<Record<string, string | undefined>>;

interface Way {
  readonly address: string;
  /** The device of the worker through which the address is reached: the bridge, or a VLAN on it. */
  readonly device: string;
  readonly tap: string;
}

export interface ClaimedAddresses {
  readonly addresses: readonly string[];
  /** Most guests derive a link-local IPv6 address from their MAC address. The worker needs no address for it. */
  readonly macs: readonly string[];
}

export async function connectOnBridge(dir: RunDir, claimed: ClaimedAddresses, port: number): Promise<Socket> {
  let reason = "its worker reaches none of its addresses over its bridge";
  for (const tap of await tapsOf(dir)) {
    const [{ master: bridge = "" } = {}] = await rows("ip", "link", "show", "dev", tap);
    const routed = await Promise.all(claimed.addresses.map((address) => wayTo(address, bridge, tap)));
    const linkLocal = claimed.macs.map((mac) => ({ address: linkLocalOf(mac), device: bridge, tap }));
    for (const way of [...routed.flat(), ...linkLocal]) {
      if (!(await resolvesToGuest(way))) continue;
      const socket = await connectTo(dir, way, port).catch(({ message }: Error) => message);
      if (typeof socket === "string") reason = socket;
      else if (await leadsToGuest(way)) return socket;
      else socket.destroy();
    }
  }
  throw new Error(reason);
}

async function connectTo(dir: RunDir, way: Way, port: number): Promise<Socket> {
  if ((await readFirewallRecord(dir)) === null) return connectWithin(hostOf(way), port, connectMs);
  return throughFirewall(way.address, port, (localPort) => connectWithin(hostOf(way), port, connectMs, { localPort }));
}

async function wayTo(address: string, bridge: string, tap: string): Promise<readonly Way[]> {
  const [{ dev: device = "", gateway, type } = {}] = await rows("ip", "route", "get", address);
  if (gateway !== undefined || type !== undefined || device === "") return [];
  const [{ link } = {}] = await rows("ip", "link", "show", "dev", device);
  return device === bridge || link === bridge ? [{ address, device, tap }] : [];
}

const hostOf = ({ address, device }: Way): string => (address.startsWith("fe80:") ? `${address}%${device}` : address);

/** An empty datagram makes the kernel ask who has the address. */
async function resolvesToGuest(way: Way): Promise<boolean> {
  if (await leadsToGuest(way)) return true;
  const probe = createSocket(isIPv6(way.address) ? "udp6" : "udp4").on("error", () => undefined);
  const error = await new Promise((sent) => probe.send("", discardPort, hostOf(way), sent));
  probe.close();
  if (error !== null) return false;
  for (let check = 0; check < neighbourChecks; check++) {
    if (await leadsToGuest(way)) return true;
    await delay(neighbourPauseMs);
  }
  return false;
}

async function leadsToGuest({ address, device, tap }: Way): Promise<boolean> {
  const [{ lladdr } = {}] = await rows("ip", "neigh", "show", "to", address, "dev", device);
  if (lladdr === undefined) return false;
  const learned = await rows("bridge", "fdb", "show", "dev", tap);
  return learned.some(({ mac, state }) => mac === lladdr && state !== "permanent");
}

/** Returns the address of a MAC address by modified EUI-64 (RFC 4291, appendix A). */
function linkLocalOf(mac: string): string {
  const [a = "", b, c, d, e, f] = mac.toLowerCase().split(":");
  return `fe80::${(Number.parseInt(a, 16) ^ 2).toString(16)}${b}:${c}ff:fe${d}:${e}${f}`;
}

/** Returns no rows if the kernel knows no such device or route. */
async function rows(program: "ip" | "bridge", ...args: readonly string[]): Promise<readonly Row[]> {
  const text = await runTool([program, "-json", ...args]).catch(fallBack("", ToolError));
  return JSON.parse(text.trim() || "[]") as readonly Row[];
}
