/**
 * A program for a network namespace of its own: two daemons start and end processes in the group of guests. It prints
 * the groups to which the table applies after each step, or null if there is no table. Nothing is sent.
 */

import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { UserNetwork } from "../../../../src/drivers/qemu/network/user-network.ts";

const steps: Record<string, readonly string[] | null> = {};

function note(step: string): void {
  const { stdout } = spawnSync("nft", ["-n", "list", "ruleset"], { encoding: "utf8" });
  steps[step] = /skgid (.*) jump/.exec(stdout)?.[1]?.match(/\d+/g) ?? null;
}

async function start(network: UserNetwork, directory: string, gid?: number): Promise<ChildProcess> {
  const access = await network.open(directory);
  if ("isolated" in access) throw new Error(access.isolated);
  const guest = spawn("cat", { gid: gid ?? access.group });
  await once(guest, "spawn");
  network.guard(directory, guest.pid!);
  return guest;
}

async function end(guest: ChildProcess): Promise<void> {
  guest.kill();
  await once(guest, "exit");
}

const one = new UserNetwork();
const other = new UserNetwork();
const a = await start(one, "a");
const b = await start(other, "b");
note("two guests");
await end(a);
await one.leave("a", false);
note("the guest of the other daemon");
await end(b);
await other.leave("b", false);
note("no guest");
await one.open("c");
await one.open("d");
await one.leave("d", false);
note("a guest that is about to start");
await one.leave("c", false);
note("its start has failed");
const former = await start(one, "e", 64999);
await one.open("f");
await other.open("g");
note("a guest of an older version");
await end(former);
await new UserNetwork().leave("e", true);
note("it has ended while no daemon ran");
console.log(JSON.stringify(steps));
