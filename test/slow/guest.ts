/** Guests with a whole operating system: where their image comes from, and how they start from saved memory. */

import { execFile, execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { chmodSync, createWriteStream, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { homedir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import { QmpClient } from "../../src/drivers/qemu/qmp-client.ts";
import { eventually } from "../system/support/eventually.ts";
import { programDirectory } from "../system/support/program-directory.ts";

/**
 * Returns the path of the Debian image. It is made once, and again if its script changes. BLIXARD_DEBIAN_IMAGE names
 * another one, such as the image that Debian publishes for clouds.
 */
export function debianImage(variant: "cloud" | "pc" = "cloud"): string {
  const given = process.env["BLIXARD_DEBIAN_IMAGE"];
  if (given !== undefined && variant === "cloud") return given;
  const script = fileURLToPath(new URL("make-debian.sh", import.meta.url));
  const cache = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "blixard", "images");
  const version = createHash("sha256").update(readFileSync(script)).digest("hex").slice(0, 12);
  const image = join(cache, `debian-12-${variant}-${version}.qcow2`);
  mkdirSync(cache, { recursive: true });
  if (!existsSync(image)) execFileSync(script, [image, variant], { stdio: ["ignore", 2, 2] });
  return image;
}

/** Names of VMs that start from the saved memory begin with this. */
export const quick = "quick";

/** Socket in the run directory of the other VMs, for the memory. */
const savingSocket = "saving.sock";

/**
 * Returns a prefix for the command of a daemon. Its VMs run under a script in place of QEMU, in a mount namespace of
 * the daemon: so the program under test needs no option for tests.
 */
export function underSavedMemory(directory: string): readonly string[] {
  const qemu = "/usr/bin/qemu-system-x86_64";
  const real = join(directory, "qemu/bin/qemu-system-x86_64");
  programDirectory(directory, "qemu/bin");
  // QEMU searches its firmware and its modules beside itself.
  for (const name of ["share", "lib"]) execFileSync("ln", ["-sfn", `/usr/${name}`, join(directory, "qemu", name)]);
  writeFileSync(real, "");
  const script = join(directory, "qemu/start");
  const lines = [
    "#!/bin/bash",
    "[ -d own ] && own=own/", // only a confined VM has it
    'case "$*" in',
    `*guest=${quick}*) exec "${real}" "$@" -incoming fd:9 9< <(exec cat "${memoryIn(directory)}") ;;`,
    // Without this state, a guest continues although it was paused when its memory was saved.
    `*-uuid*) exec "${real}" "$@" -qmp unix:"$own"${savingSocket},server=on,wait=off -global migration.store-global-state=off ;;`,
    "esac",
    `exec "${real}" "$@"`,
  ];
  writeFileSync(script, `${lines.join("\n")}\n`, { mode: 0o755 });
  const mounts = `mount --bind ${qemu} ${real} && mount --bind ${script} ${qemu} && exec "$@"`;
  return ["unshare", "--mount", "--propagation", "private", "sh", "-c", mounts, "sh"];
}

const memoryIn = (directory: string): string => join(directory, "memory");

/** Saves the memory of a paused VM, and returns a copy of the disk that belongs to it. */
export async function saveMemory(directory: string, runDirectory: string): Promise<string> {
  const socket = join(directory, "memory.sock");
  const received = new Promise<void>((resolve, reject) => {
    const server = createServer((from: Socket) => {
      server.close();
      pipeline(from, createWriteStream(memoryIn(directory))).then(resolve, reject);
    }).listen(socket);
  });
  chmodSync(socket, 0o666); // for the user of the VM
  const qmp = await QmpClient.connect({ path: runDirectory }, savingSocket, 20_000, () => undefined);
  try {
    await qmp.execute("migrate-set-parameters", { "max-bandwidth": 2 ** 33 }, 20_000);
    await qmp.execute("migrate", { uri: `unix:${socket}` }, 20_000);
    await received;
    const isSaved = async (): Promise<boolean> =>
      ((await qmp.execute("query-migrate", {}, 20_000)) as { status: string }).status === "completed";
    await eventually(isSaved, 60_000, "the memory is saved");
  } finally {
    qmp.close();
  }
  const disk = join(directory, "booted.raw");
  execFileSync("cp", ["--sparse=always", join(runDirectory, "disk.raw"), disk]);
  return disk;
}

/** Returns when the SSH server behind this port has sent its first bytes, in milliseconds since the epoch. */
export async function greetingAt(port: number, deadlineMs: number): Promise<number> {
  return eventually(
    () =>
      new Promise<number | null>((resolve) => {
        const socket = connect(port, "127.0.0.1");
        const end = (at: number | null) => () => {
          socket.destroy();
          resolve(at === null ? null : Date.now());
        };
        socket.setTimeout(2_000, end(null));
        socket.once("data", end(0)).once("error", end(null)).once("close", end(null));
      }),
    deadlineMs,
    `an SSH server behind port ${port}`,
  );
}

/** Runs a command by SSH as the default user of the image, and returns its output. */
export async function ssh(key: string, port: number, command: string): Promise<string> {
  const options = ["StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "BatchMode=yes", "LogLevel=ERROR"];
  const words = ["-i", key, "-p", String(port), ...options.flatMap((option) => ["-o", option])];
  const { stdout } = await promisify(execFile)("ssh", [...words, "debian@127.0.0.1", command], { timeout: 120_000 });
  return stdout.trim();
}
