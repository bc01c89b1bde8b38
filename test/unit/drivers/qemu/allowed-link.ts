/** Runs in a network namespace of its own. A process of the guests' group connects to two servers on loopback. */

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import { guestRules, whileAllowed } from "../../../../src/drivers/qemu/network/user-network.ts";

execFileSync("ip", ["link", "set", "lo", "up"]);
execFileSync("nft", ["-f", "-"], { input: guestRules([]) });
for (const port of [7200, 7201]) await once(createServer((socket) => socket.pipe(socket)).listen(port), "listening");

// Each line names a connection and its port. The answer says whether the server has echoed a byte over it.
const client = `
  const sockets = {};
  require("readline").createInterface(process.stdin).on("line", (line) => {
    const [name, port] = line.split(" ");
    const socket = (sockets[name] ??= require("net").connect(Number(port), "127.0.0.1"));
    socket.removeAllListeners("error").once("data", () => console.log(true)).once("error", () => console.log(false));
    socket.write("x");
  });`;
const guest = spawn(process.execPath, ["-e", client], { gid: 65525, stdio: ["pipe", "pipe", "inherit"] });
const answers = createInterface(guest.stdout)[Symbol.asyncIterator]();

async function echoes(connection: string, port = 7200): Promise<boolean> {
  guest.stdin.write(`${connection} ${port}\n`);
  return (await answers.next()).value === "true";
}

const found: Record<string, boolean> = { before: await echoes("early") };
await whileAllowed(guest.pid!, "127.0.0.1", 7200, async () => {
  found["the server"] = await echoes("link");
  found["another port meanwhile"] = await echoes("other", 7201);
});
found["the same connection later"] = await echoes("link");
found["a new connection later"] = await echoes("late");
guest.kill();
process.stdout.write(JSON.stringify(found), () => process.exit(0));
