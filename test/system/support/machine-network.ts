/** A network between machines: each has a network namespace with one address, and a bridge connects them. */

import { execFileSync, spawn } from "node:child_process";

const ip = (...args: readonly string[]): string => execFileSync("ip", args, { encoding: "utf8" });

/**
 * Makes one network namespace for each name, with this address. No route leads out of them. Returns a function that
 * removes them. They are also removed when this process ends, for whatever reason.
 */
export function makeNetwork(addresses: Readonly<Record<string, string>>): () => void {
  const names = Object.keys(addresses);
  const bridge = `${names[0]}-bridge`;
  const remover = spawn("sh", ["-c", 'cat; for name; do ip netns del "$name"; done', "sh", bridge, ...names], {
    detached: true,
    cwd: "/",
    stdio: ["pipe", "ignore", "ignore"],
  });
  remover.unref();
  ip("netns", "add", bridge);
  ip("-n", bridge, "link", "add", "br0", "type", "bridge");
  ip("-n", bridge, "link", "set", "br0", "up");
  for (const [at, name] of names.entries()) {
    ip("netns", "add", name);
    ip("link", "add", `port${at}`, "netns", bridge, "type", "veth", "peer", "name", "eth0", "netns", name);
    ip("-n", bridge, "link", "set", `port${at}`, "master", "br0", "up");
    ip("-n", name, "addr", "add", `${addresses[name]}/24`, "dev", "eth0");
    for (const device of ["lo", "eth0"]) ip("-n", name, "link", "set", device, "up");
  }
  return () => void remover.stdin.end();
}

/** Connects the namespaces of `makeNetwork` by a second bridge, as `eth1`. Returns its switch. */
export function addSecondBridge(addresses: Readonly<Record<string, string>>): (state: "up" | "down") => void {
  const names = Object.keys(addresses);
  const bridge = `${names[0]}-bridge`;
  const turn = (state: string): void => void ip("-n", bridge, "link", "set", "br1", state);
  ip("-n", bridge, "link", "add", "br1", "type", "bridge");
  for (const [at, name] of names.entries()) {
    ip("link", "add", `second${at}`, "netns", bridge, "type", "veth", "peer", "name", "eth1", "netns", name);
    ip("-n", bridge, "link", "set", `second${at}`, "master", "br1", "up");
    ip("-n", name, "addr", "add", `${addresses[name]}/24`, "dev", "eth1");
    ip("-n", name, "link", "set", "eth1", "up");
  }
  turn("up");
  return turn;
}
