/**
 * The guest that reads the file systems of a backup, so that the host never mounts or parses one.
 *
 *     archive ──► NBD server ──► QEMU, with a throw-away overlay ──► guest ──► port ──► list, or tar file
 *
 * A disk can take over the guest, and the guest its QEMU. So QEMU has no network, and runs as a user of its own if the
 * command has root. It inherits its sockets, and dies with the command. The guest would hide a failed read as an I/O
 * error of one file, so the first failed read of the archive ends QEMU, and every answer is then that failure.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFile, mkdir, rmdir, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Duplex } from "node:stream";
import { UserError } from "../../../base/errors.ts";
import { shortened } from "../../values/printable.ts";
import { isError, reportedElsewhere } from "../../../base/os/expected-errors.ts";
import { withRights } from "../../../drivers/confinement/confined-command.ts";
import { confineDirectory, endConfined, grant, ownName } from "../../../drivers/confinement/confined-directory.ts";
import { newUser } from "../../../drivers/confinement/confined-user.ts";
import { firstClosed, machineObstacle } from "../../../drivers/confinement/confinement-support.ts";
import { parentLink, vmEnvironment } from "../../../drivers/supervision/guard.ts";
import { detectAccelerator, emulationArguments } from "../../../drivers/qemu/accelerator.ts";
import { sandbox } from "../../../drivers/qemu/qemu-arguments.ts";
import { notify } from "../program-output.ts";
import { type GuestOutcome, GuestPort, type Output } from "./guest-port.ts";
import { type ReadableDisk, serveNbd } from "./nbd-server.ts";
import type { ReaderImage } from "./reader-image.ts";

export interface GuestSetting {
  readonly image: ReaderImage;
  /** The guest knows each by its index, which is its serial number. */
  readonly disks: readonly ReadableDisk[];
  /** An empty directory that only the user can enter. The overlays are there, with clear data of the disks. */
  readonly directory: string;
  readonly signal: AbortSignal;
}

export type RunInGuest = (command: string, output?: Output) => Promise<GuestOutcome>;

const portDescriptor = 3;
const memoryMib = 512;
const silenceMs = 300_000;
const kvmDevice = "/dev/kvm";

/** Calls `use` when the guest is up. Throws if a read of a disk has failed, also one that the guest did not need. */
export async function withReaderGuest<T>(setting: GuestSetting, use: (run: RunInGuest) => Promise<T>): Promise<T> {
  const { directory, signal } = setting;
  const command = await prepareDirectory(setting);
  signal.throwIfAborted();
  const guest = new ReaderGuest(command, setting);
  try {
    await guest.run("true");
    // QEMU has opened and unlinked its overlays, and needs no place to write any more.
    await rmdir(join(directory, ownName));
    return await use((line, output) => guest.run(line, output));
  } finally {
    await guest.stop();
    await endConfined({ path: directory });
  }
}

/** Returns the command that starts QEMU in the directory. */
async function prepareDirectory({ image, disks, directory }: GuestSetting): Promise<readonly string[]> {
  const dir = { path: directory };
  const obstacle = await machineObstacle();
  const user = obstacle === null ? newUser() : null;
  if (user === null && process.geteuid?.() === 0) notify(`warning: QEMU reads the backup as root: ${obstacle}`);
  await (user === null ? mkdir(join(directory, ownName)) : confineDirectory(dir, user));
  await copyFile(image.kernel, join(directory, "kernel"));
  await writeFile(join(directory, "initrd"), image.initrd);
  for (const name of ["kernel", "initrd"]) await grant(dir, join(directory, name), "read");
  const hasKvm = (await detectAccelerator()) === "kvm";
  // The group of root would open many other files.
  const otherGroups = hasKvm ? [(await stat(kvmDevice)).gid].filter((gid) => gid !== 0) : [];
  const usesKvm = hasKvm && (user === null || (await firstClosed([["-w", kvmDevice]], { otherGroups })) === null);
  const qemu = [image.qemu, ...(await readerArguments(usesKvm)), ...disks.flatMap((_, index) => diskArguments(index))];
  const link = (await parentLink()).split(" ").filter(Boolean);
  // A change of the user would end the link to this process, so the link comes second.
  return user === null ? [...link, ...qemu] : withRights({ user, otherGroups }, [...link, ...qemu]);
}

/** Returns the arguments of QEMU without its disks. The directory has `kernel` and `initrd`. */
export async function readerArguments(usesKvm: boolean): Promise<readonly string[]> {
  const words = ["console=ttyS0", "quiet", "panic=-1", "reboot=t", ...(usesKvm ? [] : await emulationArguments())];
  // prettier-ignore
  return [
    "-M", `microvm,accel=${usesKvm ? "kvm" : "tcg"},acpi=on,pcie=off,usb=off,rtc=on`,
    "-cpu", usesKvm ? "host" : "max",
    "-m", `${memoryMib}M`,
    "-nodefaults", "-no-user-config", "-display", "none", "-no-reboot",
    "-kernel", "kernel",
    "-initrd", "initrd",
    "-append", words.join(" "),
    "-serial", "stdio",
    "-device", "virtio-serial-device",
    "-chardev", `socket,id=port,fd=${portDescriptor}`,
    "-device", "virtserialport,chardev=port,name=blixard.files",
    "-device", "virtio-rng-device",
    "-sandbox", sandbox,
  ];
}

function diskArguments(index: number): readonly string[] {
  const server = `file.driver=nbd,file.server.type=fd,file.server.str=${portDescriptor + 1 + index}`;
  // prettier-ignore
  return [
    "-drive", `if=none,id=disk${index},format=raw,snapshot=on,${server}`,
    "-device", `virtio-blk-device,drive=disk${index},serial=${index}`,
  ];
}

class ReaderGuest {
  readonly #qemu: ChildProcess;
  readonly #ended: Promise<unknown>;
  readonly #port: GuestPort;
  readonly #silence: NodeJS.Timeout;
  /** The end of what QEMU and the console of the guest have printed. */
  #printed = "";
  #failure: unknown;
  /** The guest may be silent while it waits for the target. */
  readonly #reads = new Set<Promise<Buffer>>();

  constructor([program = "", ...args]: readonly string[], { disks, directory, signal }: GuestSetting) {
    // Node.js makes each pipe as a pair of sockets.
    const stdio = ["ignore" as const, ...Array<"pipe">(portDescriptor + disks.length).fill("pipe")];
    this.#qemu = spawn(program, args, { cwd: directory, stdio, env: { ...vmEnvironment, TMPDIR: ownName } });
    this.#ended = once(this.#qemu, "exit").catch((error: unknown) => this.#fail(error));
    const [port, ...sockets] = this.#qemu.stdio.slice(portDescriptor) as [Duplex, ...Duplex[]];
    for (const output of [this.#qemu.stdout, this.#qemu.stderr])
      output?.on("data", (data: Buffer) => (this.#printed = `${this.#printed}${data.toString()}`.slice(-2_000)));
    this.#silence = setTimeout(() => this.#onSilence(), silenceMs);
    this.#port = new GuestPort(this.#received(port), (line) => port.write(line));
    for (const [index, disk] of disks.entries()) void this.#serve(sockets[index] as Duplex, disk);
    signal.addEventListener("abort", () => this.#fail(signal.reason));
  }

  async run(command: string, output?: Output): Promise<GuestOutcome> {
    const outcome = await this.#port.run(command, output);
    if (outcome === null) await this.stop();
    if (this.#failure !== undefined) throw this.#failure;
    if (outcome !== null) return outcome;
    const last = shortened(this.#printed.trim().split("\n").at(-1)?.trim() ?? "", 300) || "nothing";
    throw new UserError("DRIVER_FAILED", `the guest that reads the backup has ended early; it printed last: ${last}`, {
      next: "Nothing was written. A damaged file system can crash it; `blixard vm restore` restores the whole VM.",
    });
  }

  async stop(): Promise<void> {
    clearTimeout(this.#silence);
    this.#qemu.kill("SIGKILL");
    await this.#ended;
    await Promise.allSettled(this.#reads);
  }

  async #serve(socket: Duplex, disk: ReadableDisk): Promise<void> {
    const read: ReadableDisk["read"] = (position, length) => {
      const reading = disk.read(position, length);
      this.#reads.add(reading);
      return reading.finally(() => this.#reads.delete(reading));
    };
    try {
      for await (const data of serveNbd(this.#received(socket), { bytes: disk.bytes, read }))
        await new Promise((resolve) => socket.write(data, resolve));
    } catch (error) {
      this.#fail(error);
    }
    socket.destroy();
  }

  /** Ends when QEMU has gone. `run` reports that. */
  async *#received(socket: Duplex): AsyncGenerator<Buffer> {
    socket.on("error", reportedElsewhere);
    try {
      for await (const data of socket) {
        this.#silence.refresh();
        yield data as Buffer;
      }
    } catch (error) {
      if (!isError(error, "ECONNRESET", "EPIPE")) throw error;
    }
  }

  #onSilence(): void {
    if (this.#reads.size > 0) return void this.#silence.refresh();
    const message = `the guest that reads the backup has neither answered nor read a disk for ${silenceMs / 60_000} minutes`;
    this.#fail(
      new UserError("TIMEOUT", message, { next: "Try again, or restore the whole VM with `blixard vm restore`." }),
    );
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
    this.#qemu.kill("SIGKILL");
  }
}
