/** Answers the DHCP messages of guests (RFC 2131, RFC 2132). An address belongs to its VM, so leases never end. */

import { overlayMtu } from "../../core/state-machine/model/networks/nic.ts";

export interface Lease {
  readonly address: string;
  readonly prefix: number;
  /** Address of the DHCP server, which is also the name server. */
  readonly server: string;
  readonly hostname: string;
  readonly domain: string;
}

export interface DhcpAnswer {
  readonly message: Buffer;
  readonly to: string;
}

const discover = 1;
const offer = 2;
const request = 3;
const ack = 5;
const nak = 6;
const inform = 8;
const codes = {
  pad: 0,
  mask: 1,
  dns: 6,
  hostname: 12,
  domain: 15,
  mtu: 26,
  requested: 50,
  leaseTime: 51,
  type: 53,
  server: 54,
  clientId: 61,
  end: 255,
} as const;
const cookie = 0x63825363;
const optionsAt = 240;
/** Clients of BOOTP refuse shorter messages. */
const leastBytes = 300;

/** Returns the answer to a message, or null if it gets none. `leaseOf` finds a guest by its MAC address. */
export function answerDhcp(asked: Buffer, leaseOf: (mac: string) => Lease | undefined): DhcpAnswer | null {
  const isEthernetRequest = asked[0] === 1 && asked[1] === 1 && asked[2] === 6;
  if (asked.length < optionsAt || !isEthernetRequest || asked.readUInt32BE(236) !== cookie) return null;
  const lease = leaseOf(asked.toString("hex", 28, 34).replace(/..(?!$)/g, "$&:"));
  const options = optionsOf(asked);
  if (lease === undefined || options === null) return null;
  const type = options.get(codes.type)?.[0];
  const own = asked.subarray(12, 16).join(".");
  const to = own === lease.address ? own : "255.255.255.255";
  const answer = (kind: number, address: string | null, more: readonly Buffer[]): Buffer =>
    reply(asked, address, [
      option(codes.type, Buffer.of(kind)),
      option(codes.server, bytesOf(lease.server)),
      ...more,
      // RFC 6842
      ...[options.get(codes.clientId) ?? []].flat().map((id) => option(codes.clientId, id)),
    ]);
  const leased = [option(codes.leaseTime, Buffer.alloc(4, 255)), ...settingsOf(lease)];
  if (type === discover) return { message: answer(offer, lease.address, leased), to };
  if (type === inform) return own === lease.address ? { message: answer(ack, null, settingsOf(lease)), to } : null;
  if (type !== request || (options.get(codes.server)?.join(".") ?? lease.server) !== lease.server) return null;
  // Refuse any other address. A cloned guest, for example, requests that of the original VM.
  if ((options.get(codes.requested)?.join(".") ?? own) !== lease.address)
    return { message: answer(nak, null, []), to: "255.255.255.255" };
  return { message: answer(ack, lease.address, leased), to };
}

/** Announces no router, because outbound traffic uses another interface of the guest. */
function settingsOf({ prefix, server, hostname, domain }: Lease): readonly Buffer[] {
  const mask = Buffer.alloc(4);
  mask.writeUInt32BE(2 ** 32 - 2 ** (32 - prefix));
  return [
    option(codes.mask, mask),
    option(codes.dns, bytesOf(server)),
    option(codes.hostname, Buffer.from(hostname)),
    option(codes.domain, Buffer.from(domain)),
    option(codes.mtu, Buffer.of(overlayMtu >> 8, overlayMtu & 255)),
  ];
}

/** Returns null if an option reaches beyond the message. */
function optionsOf(message: Buffer): ReadonlyMap<number, Buffer> | null {
  const options = new Map<number, Buffer>();
  for (let at = optionsAt; at < message.length && message[at] !== codes.end;) {
    const code = message.readUInt8(at++);
    if (code === codes.pad) continue;
    const end = at + 1 + (message[at] ?? 0);
    if (end > message.length) return null;
    options.set(code, message.subarray(at + 1, end));
    at = end;
  }
  return options;
}

function reply(asked: Buffer, address: string | null, options: readonly Buffer[]): Buffer {
  const head = Buffer.alloc(optionsAt);
  head.set([2, 1, 6]);
  asked.copy(head, 4, 4, 8); // transaction
  asked.copy(head, 10, 10, 16); // flags, present address
  if (address !== null) bytesOf(address).copy(head, 16);
  asked.copy(head, 28, 28, 34); // MAC address
  head.writeUInt32BE(cookie, 236);
  const whole = Buffer.concat([head, ...options, Buffer.of(codes.end)]);
  return Buffer.concat([whole], Math.max(whole.length, leastBytes));
}

function option(code: number, value: Buffer): Buffer {
  return Buffer.concat([Buffer.of(code, value.length), value]);
}

function bytesOf(address: string): Buffer {
  return Buffer.from(address.split(".").map(Number));
}
