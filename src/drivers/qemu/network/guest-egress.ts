/**
 * Makes the filter of the user network fail closed.
 *
 * A reload of the machine's firewall deletes all tables of nftables, but no program of a cgroup. So the rules mark each
 * packet that has passed them (`node-wall.ts`), and a BPF program in the cgroup of the guest drops every datagram and
 * every SYN without that mark. Open TCP connections need no mark, so neither a replica nor a client loses its
 * connection. The program stays as long as the cgroup, also without a daemon, and a saved ruleset does not contain it.
 */

import { rm, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";

import { cgroupOf, removeGuestCgroup } from "../../../base/os/cgroups.ts";
import type { RunDir } from "../../driver.ts";
import { GuestCgroup } from "../../guest-cgroup.ts";
import { runTool } from "../../network/tools.ts";
import { readText, uuidOf } from "../../run-directory.ts";
import { ownService } from "../../vm-scope.ts";

/** The program removes it again. Neither Kubernetes nor Tailscale acts on it. */
export const approvalBit = "0x04000000";

const cgroupFile = "egress-cgroup";

/** Moves the QEMU into its cgroup, and attaches the program unless it is there. Throws with the reason if it cannot. */
export async function closeEgress(dir: RunDir, pid: number): Promise<void> {
  // A cgroup below the daemon's service would keep systemd from restarting it.
  if (basename(cgroupOf(pid)) === (await ownService())) throw new Error("it has no scope of systemd");
  const cgroup = await GuestCgroup.make({ pid, uuid: uuidOf(dir) });
  if (cgroup === null) throw new Error("the daemon cannot make cgroups of version 2");
  await writeFile(join(dir.path, cgroupFile), cgroup.path, { mode: 0o600 });
  await runTool(["perl", fileURLToPath(new URL("./guest-egress.pl", import.meta.url)), cgroup.path, approvalBit]);
  if (!cgroup.hasGuest) await cgroup.enter();
}

/** Removes the cgroup of a QEMU that has ended. */
export async function releaseEgress(dir: RunDir): Promise<void> {
  const path = await readText(dir, cgroupFile);
  if (path === "") return;
  removeGuestCgroup(path);
  await rm(join(dir.path, cgroupFile), { force: true });
}
