/**
 * Tap devices, which connect VMs to bridges of this machine. Before a device is created, a record is written to the run
 * directory of its VM, and the alias of the device contains the uuid of the VM. So devices that remain after a crash
 * are found, and those of other programs are never changed.
 */

import { execFile } from "node:child_process";
import { access, readFile, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

import { UserError } from "../../../base/errors.ts";
import { fallBack, logUnexpected } from "../../../base/os/expected-errors.ts";
import { hangMs } from "../../../base/time-limits.ts";
import type { Nic } from "../../../core/state-machine/model/records.ts";
import { macOf } from "../../../core/state-machine/model/networks/nic.ts";
import type { RunDir } from "../../driver.ts";
import { devicesOfMachine } from "../../network/joined-network.ts";
import { machineFirewall } from "../../network/tap-firewall.ts";
import { toolPath } from "../../network/tools.ts";
import { readJson, uuidOf, writeJson } from "../../run-directory.ts";
import { type FirewallRecord, readFirewallRecord, writeFirewallRecord } from "./firewall-record.ts";

const devices = "/sys/class/net";
const recordFile = "tap.json";
/** Of a tap device: 65,535 bytes without the Ethernet header. */
const largestMtu = 65_521;

/**
 * Returns a possible name of a tap device of this VM. It has 15 characters, the longest possible name. Two daemons on
 * this machine may run a VM for a moment while it moves between them, so the digit at the end is the first free one.
 */
function tapName(uuid: string, at: number): string {
  return `blx${uuid.replaceAll("-", "").slice(0, 11)}${at.toString(16)}`;
}

export async function bridgesHere(): Promise<readonly string[]> {
  const names = await readdir(devices).catch(fallBack([], "absent"));
  const isBridge = await Promise.all(names.map((name) => isThere(`${devices}/${name}/bridge`)));
  return names.filter((_, at) => isBridge[at] === true).sort();
}

/**
 * Creates a tap device for each interface on a bridge, gives it the firewall rules, and then adds it to the bridge.
 * Returns an item for each interface. Throws `UserError` if the machine lacks something for this.
 */
export async function makeTaps(
  dir: RunDir,
  nics: readonly Nic[],
  vm: string,
  firewall: FirewallRecord | null = null,
): Promise<readonly { readonly tap?: string }[]> {
  await removeTaps(dir);
  if (firewall !== null) await writeFirewallRecord(dir, firewall);
  const uuid = uuidOf(dir);
  const free: string[] = [];
  for (let at = 0; at < 16; at++) if (!(await isThere(`${devices}/${tapName(uuid, at)}`))) free.push(tapName(uuid, at));
  const taps = nics.map(({ bridge }) => (bridge === undefined ? {} : { tap: free.shift() ?? tapName(uuid, 0) }));
  const names = taps.flatMap(({ tap }) => tap ?? []);
  if (names.length === 0) return taps;
  const [{ bridge } = {}] = nics.filter((nic) => nic.bridge !== undefined);
  await writeJson(dir, recordFile, { name: names[0], bridge, names, ports: portsOf(names, nics) });
  try {
    for (const [index, nic] of nics.entries()) {
      const { tap } = taps[index] ?? {};
      if (tap !== undefined) await connect(tap, { ...nic, mac: macOf(nic, index, uuid) }, uuid, vm, firewall);
    }
  } catch (error) {
    await removeTaps(dir).catch(logUnexpected);
    throw error;
  }
  return taps;
}

/** A tap device, and where it belongs. */
export interface TapPort {
  readonly tap: string;
  readonly bridge: string;
  readonly vlan?: number | undefined;
}

function portsOf(taps: readonly string[], nics: readonly Nic[]): readonly TapPort[] {
  const bridged = nics.flatMap(({ bridge, vlan }) => (bridge === undefined ? [] : [{ bridge, vlan }]));
  return bridged.flatMap((place, index) => (taps[index] === undefined ? [] : [{ tap: taps[index], ...place }]));
}

/** Returns the VM's tap devices that exist. `nics` serve for a record of a release that did not note the ports. */
export async function tapPortsOf(dir: RunDir, nics: readonly Nic[]): Promise<readonly TapPort[]> {
  const record = (await readJson(dir, recordFile)) as { name?: string; names?: string[]; ports?: TapPort[] } | null;
  if (record === null) return [];
  const own = await tapsOf(dir);
  const { name = "", names = [name], ports = portsOf(names, nics) } = record;
  return ports.filter(({ tap }) => own.includes(tap));
}

/** Adds the tap device to its bridge. It is down meanwhile, so that no frame gets into the default VLAN. */
export async function attachTap({ tap, bridge, vlan }: TapPort): Promise<void> {
  await run("ip", "link", "set", "dev", tap, "down", "nomaster");
  // A bridge takes the lowest MTU of its devices, and drops frames that are too large for a device.
  const mtu = Math.min(Number(await readSetting(`${devices}/${bridge}/mtu`)), largestMtu);
  await run("ip", "link", "set", "dev", tap, "mtu", String(mtu));
  await run("ip", "link", "set", "dev", tap, "master", bridge);
  if (vlan !== undefined) {
    const usual = await readSetting(`${devices}/${bridge}/bridge/default_pvid`);
    if (usual !== "0") await run("bridge", "vlan", "del", "dev", tap, "vid", usual);
    await run("bridge", "vlan", "add", "dev", tap, "vid", String(vlan), "pvid", "untagged");
  }
  await run("ip", "link", "set", "dev", tap, "up");
}

async function connect(
  name: string,
  { bridge = "", vlan, mac = "" }: Nic,
  uuid: string,
  vm: string,
  firewall: FirewallRecord | null,
): Promise<void> {
  const refuse = (what: string, next: string): UserError =>
    new UserError("DRIVER_UNAVAILABLE", `${vm} cannot be put on the bridge ${bridge}: ${what}`, { next });
  if (!(await isThere("/dev/net/tun")))
    throw refuse(
      "this worker has no /dev/net/tun",
      "Load it with `modprobe tun`, or use the network that is QEMU's own.",
    );
  const settings = `${devices}/${bridge}/bridge`;
  if (!(await isThere(settings)))
    throw refuse(
      "this worker has no such bridge",
      `Make it: ip link add ${bridge} type bridge && ip link set ${bridge} up`,
    );
  if (vlan !== undefined && (await readSetting(`${settings}/vlan_filtering`)) !== "1")
    throw refuse(
      `it does not separate VLANs, and the VM is for VLAN ${vlan}`,
      `Run on this worker: ip link set ${bridge} type bridge vlan_filtering 1`,
    );
  try {
    await run("ip", "tuntap", "add", "dev", name, "mode", "tap");
    await run("ip", "link", "set", "dev", name, "alias", aliasOf(uuid));
    // A bridge has the lowest address of its devices. With a high one, the address of the bridge does not change when a
    // VM starts or ends, and others keep their connections to this machine.
    await run("ip", "link", "set", "dev", name, "address", `fe${mac.slice(2)}`);
    if (firewall !== null) {
      const [problem] = (await machineFirewall.keep(() => new Map([[name, firewall]]))).values();
      if (problem !== undefined)
        throw refuse(`its firewall rules cannot be set: ${problem}`, "See `blixard worker status`, or move the VM.");
    }
    await attachTap({ tap: name, bridge, vlan });
  } catch (error) {
    if (error instanceof UserError) throw error;
    throw refuse((error as Error).message, "Run the daemon as root, or give it CAP_NET_ADMIN, and install iproute2.");
  }
}

/** Deletes the tap devices in the record of `dir` that belong to the VM, and their firewall rules. */
export async function removeTaps(dir: RunDir): Promise<void> {
  for (const tap of await tapsOf(dir)) await run("ip", "link", "delete", "dev", tap);
  if ((await readFirewallRecord(dir)) !== null) {
    const names = await recordedTaps(dir);
    // Another daemon of this machine may have taken a name meanwhile.
    const deleted = () => new Map(names.filter((tap) => !devicesOfMachine().has(tap)).map((tap) => [tap, null]));
    if (names.length > 0) await machineFirewall.keep(deleted);
    await writeFirewallRecord(dir, null);
  }
  await rm(join(dir.path, recordFile), { force: true });
}

/** Returns the tap devices in the record of `dir` that exist and belong to the VM. */
export async function tapsOf(dir: RunDir): Promise<readonly string[]> {
  const taps: string[] = [];
  for (const tap of await recordedTaps(dir)) if (await isOurs(tap, uuidOf(dir))) taps.push(tap);
  return taps;
}

async function recordedTaps(dir: RunDir): Promise<readonly string[]> {
  const record = await readJson(dir, recordFile);
  if (record === null) return [];
  // Version 0.1.0 wrote only one name.
  const { name, names = [name] } = record as { readonly name?: unknown; readonly names?: readonly unknown[] };
  const prefix = tapName(uuidOf(dir), 0).slice(0, -1);
  return names.filter((tap): tap is string => typeof tap === "string" && tap.startsWith(prefix));
}

/**
 * True when the device was created for this VM. If it has no alias, the daemon died between creating it and setting the
 * alias.
 */
async function isOurs(name: string, uuid: string): Promise<boolean> {
  const alias = await readFile(`${devices}/${name}/ifalias`, "utf8").then(
    (text) => text.trim(),
    fallBack(null, "absent"),
  );
  return alias !== null && (alias === "" || alias === aliasOf(uuid));
}

function aliasOf(uuid: string): string {
  return `blixard VM ${uuid}`;
}

/** Returns a setting of a bridge; empty if the kernel does not have it. */
function readSetting(path: string): Promise<string> {
  return readFile(path, "utf8").then((text) => text.trim(), fallBack("", "absent"));
}

async function run(program: "ip" | "bridge", ...args: readonly string[]): Promise<void> {
  await promisify(execFile)(program, args, { timeout: hangMs, env: { PATH: toolPath } }).catch(
    (error: Error & { code?: unknown; stderr?: string }) => {
      if (error.code === "ENOENT") throw new Error(`the program ${program} is not installed`);
      throw new Error(`${program} ${args.join(" ")}: ${(error.stderr ?? "").trim().split("\n")[0] || error.message}`);
    },
  );
}

async function isThere(path: string): Promise<boolean> {
  return access(path).then(() => true, fallBack(false, "absent"));
}
