/**
 * Finds out whether a QEMU must connect to this machine in order to reach Ceph (`qemu/network/ceph-connections.ts`).
 */

import { BlockList, isIP } from "node:net";
import { networkInterfaces } from "node:os";

import type { CephRunner } from "./ceph-runner.ts";

/** Many VMs may start at once, and the question costs two runs of a Python program. */
const validMs = 60_000;

/** A monitor of `mon dump`, or an OSD of `osd dump`. An OSD that is down keeps its last addresses. */
export interface CephServer {
  readonly public_addrs: { readonly addrvec: readonly { readonly addr: string }[] };
}

const answers = new WeakMap<CephRunner, { readonly untilMs: number; readonly isHere: Promise<boolean> }>();

export function hasServerHere(ceph: CephRunner): Promise<boolean> {
  const known = answers.get(ceph);
  if (known !== undefined && performance.now() < known.untilMs) return known.isHere;
  const isHere = listServers(ceph).then((servers) => isAnyHere(servers, ownAddresses()));
  answers.set(ceph, { untilMs: performance.now() + validMs, isHere });
  isHere.catch(() => answers.delete(ceph));
  return isHere;
}

async function listServers(ceph: CephRunner): Promise<readonly CephServer[]> {
  const [{ mons }, { osds }] = await Promise.all([
    ceph.cephJson<{ readonly mons: readonly CephServer[] }>(["mon", "dump"]),
    ceph.cephJson<{ readonly osds: readonly CephServer[] }>(["osd", "dump"]),
  ]);
  return [...mons, ...osds];
}

function ownAddresses(): readonly string[] {
  return Object.values(networkInterfaces()).flatMap((addresses = []) => addresses.map(({ address }) => address));
}

/** Link-local addresses count as this machine, because the firewall rejects them as well. */
export function isAnyHere(servers: readonly CephServer[], own: readonly string[]): boolean {
  const rejected = new BlockList();
  rejected.addSubnet("127.0.0.0", 8);
  rejected.addSubnet("169.254.0.0", 16);
  rejected.addSubnet("fe80::", 10, "ipv6");
  for (const address of own) rejected.addAddress(address, familyOf(address));
  const hosts = servers.flatMap(({ public_addrs }) => public_addrs.addrvec.map(({ addr }) => hostOf(addr)));
  return hosts.some((host) => rejected.check(host, familyOf(host)));
}

const familyOf = (address: string): "ipv4" | "ipv6" => (isIP(address) === 6 ? "ipv6" : "ipv4");
const hostOf = (address: string): string => address.replaceAll(/^\[|\]?:\d+$/g, "");
