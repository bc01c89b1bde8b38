/** Names, asked by the resolver of Node.js. The name server of the machine is a socket of the test on loopback. */

import { createSocket, type Socket as Datagrams } from "node:dgram";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { fc, test as property } from "@fast-check/vitest";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";

import { questionOf } from "../../../../src/drivers/network/dns.ts";
import { GuestServices } from "../../../../src/drivers/network/guest-services.ts";
import type { OpenSockets } from "../../../../src/drivers/network/machine-sockets.ts";
import { framed, NameForwarder, onMessages } from "../../../../src/drivers/network/name-forwarder.ts";
import { freeAddress } from "../../../system/support/free-port.ts";

const web = "10.100.0.3";
const lone = "10.100.0.4";
const sockets: { close(): unknown }[] = [];
const forwarded: string[] = [];
let services: GuestServices;

async function bound(port = 0, address = "127.0.0.1"): Promise<Datagrams> {
  const socket = createSocket("udp4").bind(port, address);
  sockets.push(socket);
  await once(socket, "listening");
  return socket;
}

const open: OpenSockets = async (wishes, receive) => {
  for (const [index, { kind, address, port }] of wishes.entries())
    receive(index, kind === "bind" ? await bound() : connect(port, address));
};

function queryFor(name: string): Buffer {
  const labels = name.split(".").flatMap((label) => [label.length, ...Buffer.from(label)]);
  return Buffer.of(0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...labels, 0, 0, 1, 0, 1);
}

function upstreamAnswer(query: Buffer, last: number, isTruncated = false): Buffer {
  const head = [query[0]!, query[1]!, isTruncated ? 0x83 : 0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0];
  const record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4, 192, 0, 2, last];
  return Buffer.of(...head, ...query.subarray(12, questionOf(query)!.end), ...record);
}

/** Returns a resolver whose questions seem to come from this guest. */
async function resolverOf(guest: string): Promise<Resolver> {
  const socket = await bound();
  socket.on("message", (query, { port, address }) => {
    void services.resolve(query, guest, false).then((answer) => answer !== null && socket.send(answer, port, address));
  });
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${socket.address().port}`]);
  return resolver;
}

beforeAll(async () => {
  const port = Number((await freeAddress()).split(":")[1]);
  const upstream = await bound(port);
  upstream.on("message", (query, from) => {
    const name = questionOf(query)!.labels.join(".");
    forwarded.push(name);
    // First an answer with the same id to another question.
    upstream.send(upstreamAnswer(Buffer.of(...query.subarray(0, 2), ...queryFor("other").subarray(2)), 66), from.port);
    upstream.send(upstreamAnswer(query, 9, name === "long.test"), from.port);
  });
  const server = createServer((socket) => onMessages(socket, (query) => socket.end(framed(upstreamAnswer(query, 10)))));
  sockets.push(server.listen(port, "127.0.0.1"));
  const forwarder = new NameForwarder(open, port);
  // Nothing listens at the first address.
  const resolvers = ["127.0.0.2", "127.0.0.1"];
  await forwarder.set(resolvers);
  services = new GuestServices("10.100.0.1", forwarder);
  const guest = { uuid: "", tap: "", mac: "" };
  services.set({
    name: "lan",
    range: "10.100.0.0/16",
    peers: [],
    ports: [],
    resolvers,
    names: { lan: { db: "10.100.0.2", web }, back: { db: "10.101.0.2", store: "10.101.0.3" } },
    guests: [
      { ...guest, name: "web", address: web, networks: ["back", "lan"], hasWayOut: true },
      { ...guest, name: "lone", address: lone, networks: ["lan"], hasWayOut: false },
    ],
  });
});

beforeEach(() => void forwarded.splice(0));

afterAll(() => sockets.forEach((socket) => socket.close()));

test("a guest finds the VMs of all its networks, and their names by their addresses", async () => {
  const resolver = await resolverOf(web);
  const names = ["db", "DB.Lan.Internal", "db.back.internal", "store"];
  const found = await Promise.all(names.map((name) => resolver.resolve4(name)));
  expect(found.flat()).toEqual(["10.100.0.2", "10.100.0.2", "10.101.0.2", "10.101.0.3"]);
  expect(await resolver.resolvePtr("3.0.101.10.in-addr.arpa")).toEqual(["store.back.internal"]);
  await expect(resolver.resolve6("db")).rejects.toMatchObject({ code: "ENODATA" });
  await expect(resolver.resolve4("lan.internal")).rejects.toMatchObject({ code: "ENODATA" });
  for (const name of ["gone.lan.internal", "db.x.lan.internal", "constructor.lan.internal"])
    await expect(resolver.resolve4(name)).rejects.toMatchObject({ code: "ENOTFOUND" });
  expect(forwarded).toEqual([]);
});

test("a guest without a way out learns nothing of other networks, and none of its questions leaves", async () => {
  const resolver = await resolverOf(lone);
  expect(await resolver.resolve4("db")).toEqual(["10.100.0.2"]);
  for (const name of ["store", "store.back.internal", "example.test"])
    await expect(resolver.resolve4(name)).rejects.toMatchObject({ code: "EREFUSED" });
  expect(await services.resolve(queryFor("db"), "10.100.0.99", false)).toBeNull();
  expect(forwarded).toEqual([]);
});

test("other names go to the first name server of the machine that answers, by TCP if they are long", async () => {
  const short = queryFor("example.test");
  const long = queryFor("long.test");
  expect(await services.resolve(short, web, false)).toEqual(upstreamAnswer(short, 9));
  expect(await services.resolve(long, web, false)).toEqual(upstreamAnswer(long, 9, true));
  expect(await services.resolve(long, web, true)).toEqual(upstreamAnswer(long, 10));
});

/**
 * Returns a forwarder to name servers that answer with these codes. At null, a server is silent until the last is
 * asked.
 */
async function forwarderTo(...codes: readonly (number | null)[]): Promise<NameForwarder> {
  const port = Number((await freeAddress()).split(":")[1]);
  const resolvers = codes.map((_, at) => `127.0.0.${at + 1}`);
  const deferred: (() => void)[] = [];
  for (const [at, code] of codes.entries()) {
    const server = await bound(port, resolvers[at]);
    server.on("message", (query, from) => {
      const answer = upstreamAnswer(query, at).fill(0x80 | (code ?? 0), 3, 4);
      deferred.push(() => server.send(answer, from.port, from.address));
      if (code !== null) for (const send of deferred.splice(0).reverse()) send();
    });
  }
  const forwarder = new NameForwarder(open, port);
  await forwarder.set(resolvers);
  return forwarder;
}

test.each([
  ["the first refuses, and the second fails", [5, 2, 0], { server: 2, code: 0 }],
  ["the first says that the name does not exist", [3, 0], { server: 0, code: 3 }],
  ["all refuse", [5, 5], { server: 1, code: 5 }],
  ["the first is slow, and the second refuses", [null, 5], { server: 0, code: 0 }],
])("the answer of the name servers, if %s", async (_, codes, expected) => {
  const query = queryFor("example.test");
  const answer = (await (await forwarderTo(...codes)).ask(query, questionOf(query)!, false))!;
  expect({ server: answer.at(-1), code: answer[3]! & 15 }).toEqual(expected);
});

const changes = fc.array(fc.tuple(fc.nat(40), fc.integer({ min: 0, max: 255 })), { maxLength: 4 });
property.prop([changes, fc.nat(50), fc.uint8Array({ maxLength: 300 })], { numRuns: 1_000 })(
  "a damaged query gets no answer or one with its id",
  async (bytes, cut, more) => {
    const query = Buffer.concat([queryFor("db.lan.internal").subarray(0, cut), more]);
    for (const [at, byte] of bytes) query[at] = byte;
    const answer = await services.resolve(query, lone, false);
    if (answer === null) return void expect(questionOf(query)).toBeNull();
    expect([answer.readUInt16BE(0), answer[2]! >> 7]).toEqual([query.readUInt16BE(0), 1]);
    expect(answer.length).toBeLessThanOrEqual(512);
  },
);
