/** Routers announce a link-local name server, whose zone names an interface that a network process does not have. */

import { execFile, spawnSync } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";

const namespaces = ["--net", "--pid", "--fork", "--mount-proc", "--kill-child"];
const source = (name: string): string => new URL(`../../../src/drivers/network/${name}.ts`, import.meta.url).href;

/** Answers each question with itself, marked as an answer. */
const server = `
  const socket = dgram.createSocket("udp6").bind(53, () => console.log());
  socket.on("message", (query, from) => socket.send((query[2] |= 128, query), from.port, from.address));`;

const networkProcess = `
  const { machineSockets } = await import("${source("machine-sockets")}");
  const { NameForwarder } = await import("${source("name-forwarder")}");
  const { questionOf } = await import("${source("dns")}");
  const forwarder = new NameForwarder(machineSockets(3, null, () => process.exit(1)));
  await forwarder.set(["fe80::53%uplink"]);
  const query = Buffer.from("123401000001000000000000" + "0473686f7000" + "00010001", "hex");
  console.log((await forwarder.ask(query, questionOf(query), false))?.toString("hex", 0, 4));`;

const machine = `set -e
  ip link add uplink type veth peer name router
  for link in lo uplink router; do ip link set $link up; done
  ip address add fe80::1/64 dev uplink nodad
  ip address add fe80::53/64 dev router nodad
  read -r < <("$0" -e "$1")
  unshare --net "$0" --input-type=module -e "$2" 3</proc/self/ns/net`;

test.skipIf(spawnSync("unshare", [...namespaces, "ip", "link"]).status !== 0)(
  "a network process gets the answer of a link-local name server of its machine",
  async () => {
    const words = ["bash", "-c", machine, process.execPath, server, networkProcess];
    expect((await promisify(execFile)("unshare", [...namespaces, ...words])).stdout).toBe("12348100\n");
  },
);
