/** Gives this machine a running daemon, for `init` and `join`. What exists already stays as it is. */

import { spawnSync } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { UserError, withAdvice } from "../../../base/errors.ts";
import { isUnspecified } from "../../../base/loopback-address.ts";
import type { MachineCheck, StoredNode } from "../../../daemon/host/machine-check.ts";
import { fallBack, tryOr } from "../../../base/os/expected-errors.ts";
import { isUnmounted, notesOfMissingNode, serviceNotes, userNotes, writeNote } from "../../../base/os/node-note.ts";
import { makeOwnDirectory } from "../../../base/os/own-directory.ts";
import { thisProgram } from "../../../base/os/program-command.ts";
import { homeDirectory } from "../../../base/os/user-account.ts";
import { isSameAddress, parseAddress } from "../../../transport/address.ts";
import { connectCommand } from "../../../transport/admin-socket.ts";
import { localDaemons } from "../../../transport/local-daemons.ts";
import type { NodeStatusResponse } from "../../../transport/messages.generated.ts";
import { addressAt } from "../../flags/listen-address.ts";
import { defaultRequestMs } from "../../../client/session/daemon-session.ts";
import { checkMachine } from "./machine-preflight.ts";
import { locationIn, storeSettings, usualNodeFile } from "./node-file.ts";
import { launchDaemon } from "./node-launch.ts";

export interface WantedDaemon {
  /** What the user has given. */
  readonly name: string | undefined;
  readonly listen: string | undefined;
  readonly dataDir: string | undefined;
  readonly defaultName: string;
  /** Returns the address at which others reach this machine. */
  readonly defaultHost: () => string | Promise<string>;
  readonly needsQemu: boolean;
  readonly check: MachineCheck;
  /** Called before a stopped node starts. Returns true if the directory now belongs to no node. */
  readonly prepare?: (stored: StoredNode) => Promise<boolean>;
  readonly timeoutMs: number;
}

export interface MachineDaemon {
  /** The address by which commands on this machine reach it. */
  readonly at: string;
  /** How the daemon was started. Null if it was already running. */
  readonly startedBy: "systemd" | "command" | null;
  /** Its configuration file; null if it ran already. */
  readonly file: string | null;
  readonly warnings: readonly string[];
}

interface Location {
  readonly dataDir: string;
  readonly file: string;
  readonly isService: boolean;
}

const rootsDataDir = "/var/lib/blixard";
const unit = "blixard.service";

export async function ensureDaemon(wanted: WantedDaemon): Promise<MachineDaemon> {
  const running = await runningDaemons();
  const isMeant = ({ at, status }: (typeof running)[number]): boolean =>
    wanted.dataDir === undefined ? running.length === 1 || at === wanted.listen : status.dataDir === wanted.dataDir;
  let daemon = running.find(isMeant);
  if (daemon === undefined) {
    const location = await locationOf(wanted);
    daemon = running.find(({ status }) => status.dataDir === location.dataDir);
    if (daemon === undefined) return start(wanted, location);
  }
  requireSame(wanted, daemon.status, daemon.at);
  const { dataDir } = daemon.status;
  return { at: daemon.at, startedBy: null, file: null, warnings: noteNode(dataDir, isOfService(dataDir)) };
}

function isOfService(dataDir: string): boolean {
  if (process.geteuid?.() !== 0 || !hasService()) return false;
  // Ignore an invalid configuration file, because it does not affect a daemon that is already running.
  return tryOr(() => locationIn(usualNodeFile).dataDir === dataDir, fallBack(false, "UserError"));
}

function hasService(): boolean {
  return existsSync("/run/systemd/system") && existsSync(usualNodeFile) && systemctl("cat").status === 0;
}

/** Records the node's data directory, and returns a warning if that fails. Early releases report no `dataDir`. */
function noteNode(dataDir: string, isService: boolean): readonly string[] {
  const notes = isService ? serviceNotes : userNotes();
  if (notes === undefined || dataDir === "") return [];
  try {
    writeNote(notes, dataDir);
    return [];
  } catch (error) {
    const risk = `so a new node would start if the disk of ${dataDir} is not mounted`;
    return [
      `the node cannot be noted in ${notes}, ${risk}: ${withAdvice(error)}. Correct that, and repeat the command.`,
    ];
  }
}

/** Throws if the node's disk is not mounted. If it is mounted, an empty directory was cleared on purpose. */
function requireMounted(dataDir: string): void {
  const note = notesOfMissingNode(dataDir).find((one) => isUnmounted(dataDir, one));
  if (note === undefined) return;
  throw new UserError(
    "WRONG_STATE",
    `the node of this machine is in ${dataDir}, but ${note.mountPoint} is not mounted; nothing was changed`,
    { next: `Mount it, and repeat the command. If that disk is lost, remove the note ${note.path} first.` },
  );
}

/** Leaves out a daemon of root that refuses this user. */
async function runningDaemons(): Promise<readonly { readonly at: string; readonly status: NodeStatusResponse }[]> {
  const ask = async (at: string) => {
    const daemon = connectCommand(at, { timeoutMs: defaultRequestMs });
    return { at, status: await daemon.cluster.nodeStatus({ evenIfRetired: true }).finally(() => daemon.close()) };
  };
  const answers = await Promise.allSettled(localDaemons().map(ask));
  return answers.flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : []));
}

function requireSame({ name, listen }: WantedDaemon, status: NodeStatusResponse, at: string): void {
  const runs = `the daemon of this machine runs as ${status.name} at ${status.address}`;
  const second = "For a second node here, give --data-dir and --listen.";
  if (name !== undefined && name !== status.name)
    throw new UserError("CONFLICT", `${runs}, not as ${name}`, {
      next: `Run the command on the new machine. ${second}`,
    });
  if (listen === undefined) return;
  const { host, port } = parseAddress(listen);
  if ([at, status.address].includes(isUnspecified(host) ? addressAt("127.0.0.1", port) : listen)) return;
  const move = status.clusterId === "" ? "repeat this command" : "see `blixard cluster readdress --help`";
  throw new UserError("CONFLICT", `${runs}, not at ${listen}`, { next: `Run \`blixard node stop\`, and ${move}.` });
}

/**
 * Chooses the data directory and the configuration file. The systemd service accepts any directory as long as it has no
 * node. After that, another directory gets a daemon without systemd.
 */
async function locationOf({ dataDir: given, check }: WantedDaemon): Promise<Location> {
  const isRoot = process.geteuid?.() === 0;
  if (hasService() && !isRoot && given === undefined)
    throw new UserError("FORBIDDEN", "the daemon of this machine is a service, which only root can set up", {
      next: "Repeat the command with sudo. For a daemon of your own user, give --data-dir.",
    });
  if (hasService() && isRoot) {
    const { dataDir = rootsDataDir } = locationIn(usualNodeFile);
    const isFree = async () =>
      systemctl("is-active").status !== 0 &&
      !notesOfMissingNode(dataDir).some((note) => isUnmounted(dataDir, note)) &&
      (await check.storedNode(dataDir)) === null;
    if (given === undefined || given === dataDir || (await isFree()))
      return { dataDir: given ?? dataDir, file: usualNodeFile, isService: true };
  }
  const shared = (): string =>
    process.env["XDG_DATA_HOME"] || join(homeDirectory("the data directory", "XDG_DATA_HOME"), ".local", "share");
  const dataDir = given ?? (isRoot ? rootsDataDir : resolve(shared(), "blixard"));
  return { dataDir, file: join(dataDir, "node.yaml"), isService: false };
}

async function start(wanted: WantedDaemon, location: Location): Promise<MachineDaemon> {
  const { dataDir, file, isService } = location;
  requireMounted(dataDir);
  const settings = await settingsFor(wanted, location);
  const { listen } = settings;
  const warnings = await checkMachine({ ...wanted, listen, needsQemu: wanted.needsQemu && settings.isNew });
  // Stop a service that is still waiting for its disk or its address, because it has read the old settings.
  if (isService && systemctl("is-active").status !== 0) systemctl("stop");
  for (const { path } of notesOfMissingNode(dataDir)) rmSync(path);
  makeOwnDirectory(dirname(file));
  const { name: id, advertise } = settings;
  // Without systemd, the file is in the data directory, so `.` stays valid when the directory moves.
  storeSettings(file, { id, listen, advertise, dataDir }, isService ? dataDir : ".");
  if (isService) startService();
  else {
    const command = [...thisProgram(), "node", "start", "--json", "--config", file];
    await launchDaemon({ command, dataDir, address: listen, timeoutMs: wanted.timeoutMs, notify: () => {} });
  }
  return {
    at: listen,
    startedBy: isService ? "systemd" : "command",
    file,
    warnings: [...warnings, ...noteNode(dataDir, isService)],
  };
}

/** Flags override the configuration file, which overrides the defaults. A member keeps its name and its address. */
async function settingsFor(wanted: WantedDaemon, { dataDir, file }: Location) {
  const filed = existsSync(file) ? locationIn(file) : {};
  const stored = await wanted.check.storedNode(dataDir);
  const name = wanted.name ?? stored?.name ?? filed.id ?? wanted.defaultName;
  const isSetAside = stored !== null && (await wanted.prepare?.(stored)) === true;
  if (stored !== null && stored.name !== name && !isSetAside)
    throw new UserError("DATA_DIR_FOREIGN", `${dataDir} belongs to node ${stored.name}, not to ${name}`, {
      next: `Use the name ${stored.name}, or another --data-dir.`,
    });
  const recorded = stored?.address ?? undefined;
  // After `cluster readdress --data-dir`, the file has the former address.
  const isOutdated = recorded !== undefined && !isSameAddress(recorded, filed.advertise ?? filed.listen ?? "");
  const kept = isOutdated && filed.advertise === undefined ? recorded : filed.listen;
  const listen = wanted.listen ?? kept ?? addressAt(await wanted.defaultHost());
  const { host, port } = parseAddress(listen);
  const former = listen === filed.listen ? (isOutdated ? recorded : filed.advertise) : undefined;
  const advertise = isUnspecified(host) ? (former ?? recorded ?? addressAt(await wanted.defaultHost(), port)) : former;
  return { name, listen, advertise: advertise === listen ? undefined : advertise, isNew: recorded === undefined };
}

function startService(): void {
  if (systemctl("enable", "--now").status === 0) return;
  const asked = ["--unit", unit, "--lines=8", "--output=cat", "--no-pager"];
  const log = spawnSync("journalctl", asked, { encoding: "utf8" }).stdout?.trim() ?? "";
  throw new UserError("FAILED", `systemd could not start the daemon${log === "" ? "" : `:\n${log}`}`, {
    next: `Its settings are in ${usualNodeFile}, and \`journalctl -u blixard\` shows its log.`,
  });
}

function systemctl(...args: readonly string[]): { readonly status: number | null } {
  return spawnSync("systemctl", [...args, unit], { stdio: "ignore" });
}
