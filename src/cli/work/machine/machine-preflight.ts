/** Checks a machine before `init` or `join` changes anything on it. */

import { spawnSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import { UserError } from "../../../base/errors.ts";
import { plainPort } from "../../../core/state-machine/model/networks/nic.ts";
import type { MachineCheck } from "../../../daemon/host/machine-check.ts";
import { succeeds } from "../../../base/os/expected-errors.ts";
import { loopbackAddressOf } from "../../../base/os/loopback-name.ts";
import { parseAddress } from "../../../transport/address.ts";

/** A clock before this date is certainly wrong, because no release with this check is older. */
const earliestMs = Date.UTC(2026, 11, 1);

export interface Preflight {
  readonly listen: string;
  /** Whether the machine is to run VMs under QEMU. */
  readonly needsQemu: boolean;
  readonly check: Pick<MachineCheck, "missingSoftware">;
}

/** Throws if the daemon could not do its work. Returns warnings. */
export async function checkMachine({ listen, needsQemu, check }: Preflight): Promise<readonly string[]> {
  const software = needsQemu ? await softwareWarnings(check) : [];
  await requirePort(listen);
  const tunnels = needsQemu ? await tunnelWarnings() : [];
  return [...software, ...(await nameWarnings(listen)), ...tunnels, ...clockWarnings(Date.now(), isSynchronized())];
}

/** A numeric loopback address was meant as such, but the name of a machine was not. */
async function nameWarnings(listen: string): Promise<readonly string[]> {
  const { host, family } = parseAddress(listen);
  const address = family === "name" ? await loopbackAddressOf(host) : null;
  if (address === null) return [];
  return [
    `${host} is the loopback address ${address} on this machine, so other machines cannot reach the node. ` +
      `Give ${host} its real address in /etc/hosts, and restart the daemon`,
  ];
}

async function softwareWarnings(check: Preflight["check"]): Promise<readonly string[]> {
  const { packages, kernelProblem, withoutKvm } = await check.missingSoftware();
  const install = `apt-get install -y --no-install-recommends ${packages.map(({ name }) => name).join(" ")}`;
  const lacks = `this machine lacks ${packages.map(({ name, purpose }) => `${name} (for ${purpose})`).join(", ")}`;
  if (packages.some(({ isRequired }) => isRequired))
    throw new UserError("DRIVER_UNAVAILABLE", `${lacks}; nothing was changed`, {
      next: `Run \`${install}\`, and repeat the command. For a machine without VMs, add --no-qemu.`,
    });
  if (kernelProblem !== null)
    throw new UserError("DRIVER_UNAVAILABLE", `${kernelProblem.message} Nothing was changed.`, {
      next: `For a machine without VMs, add --no-qemu. ${kernelProblem.place.next}`,
    });
  return [
    ...(packages.length === 0 ? [] : [`${lacks}. Run: ${install}`]),
    ...(withoutKvm === null
      ? []
      : [`without KVM, guests are emulated and many times slower: ${withoutKvm.reason}. ${withoutKvm.next}`]),
  ];
}

async function requirePort(listen: string): Promise<void> {
  const { host, port } = parseAddress(listen);
  const server = createServer();
  try {
    await once(server.listen({ host, port }), "listening");
    await once(server.close(), "close");
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    const [why, next] = portProblems[code] ?? [code, "Give another address with --listen."];
    throw new UserError("INVALID_CONFIG", `the daemon cannot listen on ${listen}: ${why}; nothing was changed`, {
      next,
    });
  }
}

const portProblems: Readonly<Record<string, readonly [why: string, next: string]>> = {
  EADDRINUSE: ["another program has this port", "Stop that program, or give another port with --listen."],
  EADDRNOTAVAIL: ["this machine has no such address", "Give --listen one of the addresses that `ip address` shows."],
  EACCES: ["only root may use this port", "Give --listen a port above 1023."],
};

async function tunnelWarnings(): Promise<readonly string[]> {
  const socket = createSocket("udp4");
  const isTaken = !(await succeeds(once(socket.bind(plainPort), "listening"), "EADDRINUSE"));
  socket.close();
  return isTaken ? [`UDP port ${plainPort} is in use, which private networks need`] : [];
}

/** Returns null if the machine does not say it. */
function isSynchronized(): boolean | null {
  const asked = ["show", "--property=NTPSynchronized", "--value"];
  const answer = spawnSync("timedatectl", asked, { encoding: "utf8", timeout: 3_000 }).stdout?.trim();
  return answer === "yes" || answer === "no" ? answer === "yes" : null;
}

/** Warns of a wrong clock, because certificates issued with a wrong date are invalid on all other machines. */
export function clockWarnings(nowMs: number, synchronized: boolean | null): readonly string[] {
  const next = "Set the clock, for example with `apt-get install -y systemd-timesyncd`.";
  if (nowMs < earliestMs)
    return [`the clock says ${new Date(nowMs).toISOString().slice(0, 10)}, which is in the past. ${next}`];
  return synchronized === false ? [`the clock is not synchronized with a time server. ${next}`] : [];
}
