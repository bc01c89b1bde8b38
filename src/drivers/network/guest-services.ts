/** DHCP and DNS for the guests of this worker in one network. */

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";

import type { LocalGuest } from "../../core/state-machine/model/networks/network-plan.ts";
import { domainOf } from "../../core/state-machine/model/networks/nic.ts";
import { answerDhcp, type Lease } from "./dhcp.ts";
import { answerFromZones, failure, failures, questionOf, type Zone, zoneOf } from "./dns.ts";
import { framed, type NameForwarder, onMessages } from "./name-forwarder.ts";
import type { Tables } from "./process-messages.ts";

const idleMs = 10_000;
const connectionLimit = 256;
/** A guest that does not read its answers loses its connection. */
const unreadLimit = 256 * 1024;

export class GuestServices {
  readonly #address: string;
  readonly #forwarder: NameForwarder;
  #leases: ReadonlyMap<string, Lease> = new Map();
  /** By address. */
  #guests: ReadonlyMap<string, LocalGuest> = new Map();
  #zones: ReadonlyMap<string, Zone> = new Map();
  #network = "";
  #hasResolvers = false;

  constructor(address: string, forwarder: NameForwarder) {
    this.#address = address;
    this.#forwarder = forwarder;
  }

  set({ name, range, guests, names, resolvers }: Tables): void {
    const common = { prefix: Number(range.split("/")[1]), server: this.#address, domain: domainOf(name) };
    this.#leases = new Map(guests.map(({ mac, address, name: hostname }) => [mac, { ...common, address, hostname }]));
    this.#guests = new Map(guests.map((guest) => [guest.address, guest]));
    this.#zones = new Map(Object.entries(names).map(([network, vms]) => [network, zoneOf(network, vms)]));
    this.#network = name;
    this.#hasResolvers = resolvers.length > 0;
  }

  /** Returns a function that ends the services. Rejects if another process offers them. */
  async listen(): Promise<() => void> {
    const dhcp = createSocket("udp4").bind(67);
    const dns = createSocket("udp4").bind(53, this.#address);
    const server = createServer((socket) => this.#serve(socket)).listen(53, this.#address);
    server.maxConnections = connectionLimit;
    await Promise.all([dhcp, dns, server].map((socket) => once(socket, "listening")));
    for (const socket of [dhcp, dns, server]) socket.on("error", () => undefined); // the guest asks again
    dhcp.setBroadcast(true);
    dhcp.on("message", (asked) => {
      const answer = answerDhcp(asked, (mac) => this.#leases.get(mac));
      if (answer !== null) dhcp.send(answer.message, 68, answer.to);
    });
    let isOpen = true;
    dns.on("message", (query, { address, port }) => {
      void this.resolve(query, address, false).then((answer) => {
        if (answer !== null && isOpen && port !== 0) dns.send(answer, port, address);
      });
    });
    return () => {
      isOpen = false;
      for (const socket of [dhcp, dns, server]) socket.close();
    };
  }

  /** Returns the answer to the query of the guest with this address, or null if it gets none. */
  async resolve(query: Buffer, from: string, byTcp: boolean): Promise<Buffer | null> {
    const guest = this.#guests.get(from);
    const question = questionOf(query);
    if (guest === undefined || question === null) return null;
    const zones = [this.#network, ...guest.networks].flatMap((network) => this.#zones.get(network) ?? []);
    const own = answerFromZones(query, question, zones);
    if (own !== null) return own;
    // Do not forward for a guest without outbound access: DNS queries could carry data out of its network.
    if (!guest.hasWayOut || !this.#hasResolvers) return failure(query, question, failures.refused);
    return (await this.#forwarder.ask(query, question, byTcp)) ?? failure(query, question, failures.server);
  }

  #serve(socket: Socket): void {
    socket.setTimeout(idleMs, () => socket.destroy());
    onMessages(socket, (query) => {
      void this.resolve(query, socket.remoteAddress ?? "", true).then((answer) => {
        if (answer === null || socket.writableLength > unreadLimit) socket.destroy();
        else socket.write(framed(answer));
      });
    });
  }
}
