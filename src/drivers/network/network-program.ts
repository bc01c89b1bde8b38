/**
 * The network process: one for each network of a worker, in the namespace and the directory of this network. It serves
 * DHCP, names and published ports from the tables that the daemon has sent last, also while no daemon runs.
 *
 *     node network-program.js SERVICE-ADDRESS OWN-ADDRESS VERSION [confined]      3<NAMESPACE-OF-THE-MACHINE
 *
 * With `confined`, it becomes a user of its own as soon as it listens, before it reads a packet.
 */

import { spawn } from "node:child_process";
import { closeSync, readlinkSync, rmSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { SerialQueue } from "../../base/serial-queue.ts";
import { isError } from "../../base/os/expected-errors.ts";

import { newUser } from "../confinement/confined-user.ts";
import { GuestServices } from "./guest-services.ts";
import { machineSockets } from "./machine-sockets.ts";
import { NameForwarder } from "./name-forwarder.ts";
import { answerProbes, probePeers } from "./peer-probes.ts";
import { ClosedEarly, type ProcessRequest, type ProcessStatus, type Tables } from "./process-messages.ts";
import { controlSocket, readLine, writeLine } from "./process-messages.ts";
import { connectWithin, join, PublishedPorts } from "./published-ports.ts";
import { toolPath } from "./tools.ts";

const connectMs = 10_000;
const directoryCheckMs = 5_000;

const words = process.argv.slice(2);
const [serviceAddress = "", ownAddress = "", , confinement] = words;
const user = confinement === "confined" ? newUser() : null;
// Only root can start another child, so the daemon replaces this process.
const open = machineSockets(3, user, () => process.exit(1));
closeSync(3);
const forwarder = new NameForwarder(open);
const services = new GuestServices(serviceAddress, forwarder);
const ports = new PublishedPorts(open);
let present: { readonly version: string; readonly tables: Tables } | null = null;
const openings = new SerialQueue();

/** Opens the sockets of the machine that the tables need and that are not open yet. */
async function openSockets(): Promise<ProcessStatus> {
  await openings.run(() =>
    Promise.all([ports.set(present?.tables.ports ?? []), forwarder.set(present?.tables.resolvers ?? [])]),
  );
  return { identity: words.join(" "), version: present?.version ?? "", closed: ports.closed };
}

async function answer(request: Exclude<ProcessRequest, { kind: "connect" }>): Promise<unknown> {
  switch (request.kind) {
    case "status":
      return openSockets();
    case "update":
      present = request;
      services.set(request.tables);
      return openSockets();
    case "probe":
      return probePeers(present?.tables.peers ?? []);
    case "retire":
      present = null;
      for (const end of [...ends, () => control.close()]) end();
      return openSockets();
  }
}

async function serve(daemon: Socket): Promise<void> {
  const request = (await readLine(daemon)) as ProcessRequest;
  if (request.kind === "connect") {
    const { address, port, from } = request;
    const local = from === undefined ? {} : { localAddress: from };
    const guest = await connectWithin(address, port, connectMs, local).catch((error: Error) => error.message);
    writeLine(daemon, typeof guest === "string" ? guest : null);
    if (typeof guest !== "string") return join(daemon, guest);
  } else writeLine(daemon, await answer(request));
  daemon.end().resume();
}

// If the network has a process already, this one ends here with an error.
const ends = await Promise.all([services.listen(), answerProbes(ownAddress)]);
rmSync(controlSocket, { force: true });
const control = createServer({ allowHalfOpen: true }, (daemon) => {
  serve(daemon).catch((error: unknown) => {
    daemon.destroy();
    if (!isError(error, ClosedEarly, "ECONNRESET", "EPIPE")) process.stderr.write(`${String(error)}\n`);
  });
});
control.listen(controlSocket);

// Exit when the directory is deleted: no daemon could find this process, and a new one needs the ports and the tunnel
// id. Only root can delete the tunnel, so a root shell waits for this exit. It ignores what it reads.
const deleteTunnel = 'read -r _; case $(readlink /proc/$$/cwd) in *" (deleted)") exec ip link del vx ;; esac';
const cleaner = spawn("/bin/sh", ["-c", deleteTunnel], {
  stdio: ["pipe", "ignore", "ignore"],
  env: { PATH: toolPath },
});
cleaner.unref();
(cleaner.stdin as Socket).unref();
setInterval(() => readlinkSync("/proc/self/cwd").endsWith(" (deleted)") && process.exit(), directoryCheckMs).unref();

if (user !== null) {
  process.setgroups?.([]);
  process.setgid?.(user);
  process.setuid?.(user);
  if (process.geteuid?.() !== user) throw new Error(`the process cannot become the user with id ${user}`);
}
