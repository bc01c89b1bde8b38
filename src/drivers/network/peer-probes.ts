/** Probes connectivity to the other workers through a private network, and answers their probes. */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:net";
import { setTimeout as delay } from "node:timers/promises";

import type { NetworkMember, PeerProbe } from "../../core/state-machine/model/networks/network-plan.ts";
import { overlayMtu } from "../../core/state-machine/model/networks/nic.ts";
import { probePort } from "./process-messages.ts";
import { connectWithin } from "./published-ports.ts";

/** Sizes of whole IP packets. */
const sizes = [100, 576, 1_000, 1_200, 1_250, 1_300, 1_350, overlayMtu] as const;
const headerBytes = 28;
/** The rounds are counted, not timed: a process that gets no processor for a while must not miss the answers. */
const rounds = 16;
const roundMs = 200;

/** Confirms each UDP packet by its size, and accepts connections. Returns a function that ends this. */
export async function answerProbes(address: string): Promise<() => void> {
  const udp = createSocket("udp4").bind(probePort, address);
  const tcp = createServer((socket) => socket.destroy()).listen(probePort, address);
  await Promise.all([udp, tcp].map((socket) => once(socket, "listening")));
  for (const socket of [udp, tcp]) socket.on("error", () => undefined); // the probe fails
  udp.on("message", (packet, from) => from.port !== 0 && udp.send(String(packet.length), from.port, from.address));
  return () => {
    for (const socket of [udp, tcp]) socket.close();
  };
}

/** The kernel must have forgotten the MAC addresses of the peers before, so that ARP is tested, too. */
export async function probePeers(peers: readonly NetworkMember[]): Promise<readonly Omit<PeerProbe, "pathMtu">[]> {
  const found = new Map(peers.map(({ node, address }) => [address, { node, largestBytes: 0, hasTcp: false }]));
  const udp = createSocket("udp4").on("error", () => undefined);
  udp.on("message", (answer, { address }) => {
    const peer = found.get(address);
    const bytes = Number(answer.toString()) + headerBytes;
    if (peer !== undefined && bytes > peer.largestBytes) peer.largestBytes = bytes;
  });
  for (let round = 0; round < rounds; round++) {
    const open = [...found].filter(([, { largestBytes, hasTcp }]) => largestBytes < overlayMtu || !hasTcp);
    if (open.length === 0) break;
    for (const [address, peer] of open) {
      for (const bytes of sizes.filter((size) => size > peer.largestBytes))
        udp.send(Buffer.alloc(bytes - headerBytes), probePort, address);
      if (peer.hasTcp || round % 4 !== 0) continue;
      connectWithin(address, probePort, rounds * roundMs).then(
        (socket) => void ((peer.hasTcp = true), socket.destroy()),
        () => undefined, // a later round tries again
      );
    }
    await delay(roundMs);
  }
  udp.close();
  const neighbours = await readFile("/proc/self/net/arp", "utf8");
  const complete = new Set([...neighbours.matchAll(/^(\S+)\s+\S+\s+0x2\s/gm)].map(([, address]) => address));
  return [...found].map(([address, peer]) => ({ ...peer, hasArp: complete.has(address) }));
}
