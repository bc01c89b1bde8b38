/** Finds packages of a worker that are installed, but do not work for VMs with a TPM or with Secure Boot. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, realpath, rm } from "node:fs/promises";
import { join } from "node:path";

import { hangMs, within } from "../../base/time-limits.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { vmEnvironment } from "../supervision/guard.ts";
import { firmwareFiles } from "../disks/volumes/uefi-variables.ts";

export interface PcObstacle {
  readonly reason: string;
  readonly next: string;
}

/** Ubuntu's profile allows only the directories of libvirt, home directories and temporary ones. */
const swtpmProfile = "/etc/apparmor.d/usr.bin.swtpm";

/** Returns null unless AppArmor keeps `swtpm` from `directory`, which is a directory `tpm` below `dataDir`. */
export async function appArmorObstacle(swtpm: string, dataDir: string, directory: string): Promise<PcObstacle | null> {
  if (!existsSync(swtpmProfile) || !(await isDenied(swtpm, directory))) return null;
  // QEMU passes one end of a socket pair to swtpm, which the profile allows only for libvirt.
  const rules = `"${await realpath(dataDir)}/**/tpm/{,**}" rwk, unix (send, receive) type=stream addr=none,`;
  return {
    reason: `the AppArmor profile of swtpm forbids ${dataDir}, so no VM with a TPM can start`,
    next: `Run as root on this worker: echo '${rules}' >>/etc/apparmor.d/local/usr.bin.swtpm && apparmor_parser -r ${swtpmProfile}`,
  };
}

/** Starts `swtpm` to find out, because the AppArmor profile may be disabled or extended. */
async function isDenied(swtpm: string, directory: string): Promise<boolean> {
  const cwd = await mkdtemp(join(directory, "probe-"));
  const args = ["socket", "--tpm2", "--tpmstate", "dir=.", "--ctrl", "type=unixio,path=probe.sock"];
  const child = spawn(swtpm, args, { cwd, env: vmEnvironment, timeout: hangMs, stdio: ["ignore", "ignore", "pipe"] });
  let errors = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => (errors += text));
  const ended = once(child, "close").then(() => true, fallBack(true, "absent", "denied"));
  while (!existsSync(join(cwd, "probe.sock"))) if (await within(20, ended, false)) break;
  child.kill("SIGKILL");
  await ended;
  await rm(cwd, { recursive: true, force: true });
  return errors.includes("Permission denied");
}

/** Microsoft signs new boot loaders with these certificates: the first is for Linux, the second for Windows. */
const newCertificates = ["Microsoft UEFI CA 2023", "Windows UEFI CA 2023"];

/** Returns null unless new VMs with Secure Boot lack these certificates. Their names are plain text in the template. */
export async function certificateObstacle(
  template: string = firmwareFiles.secure.variables,
): Promise<PcObstacle | null> {
  const variables = await readFile(template).catch(fallBack(null, "absent", "denied"));
  const absent = newCertificates.filter((name) => variables?.includes(name) === false);
  if (absent.length === 0) return null;
  return {
    reason: `the Secure Boot template ${template} lacks ${absent.join(" and ")}, so VMs refuse boot loaders that Microsoft has signed only with its certificates of 2023`,
    next: "Before you create such a VM, install an ovmf that has them, or use --firmware uefi. See `Secure Boot certificates` in docs/how-to/hardware.md.",
  };
}
