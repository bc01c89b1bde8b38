/**
 * Receives the second copy of a volume: a `qemu-nbd` that the QEMU of the VM's owner writes to (`qemu-link.ts`). It has
 * a new key, and ends with its first connection. So a QEMU whose link has broken cannot connect again, which it would
 * do by itself although the copy may have lost writes in a power cut.
 *
 * Each link writes a new file, so the former copy stays whole until the new one is complete. The file begins as a
 * duplicate of the former copy if the owner knows what that lacks (`changed-blocks.ts`). After a start of the VM it
 * does not, and the chunks whose hashes differ are fetched. Without a former copy the file begins empty. Only a copy
 * that is equal to the volume of a VM that starts is written in its place.
 */

import { execFile, spawn } from "node:child_process";
import { randomBytes, randomInt } from "node:crypto";
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import { open, readdir, readFile, rename, rm, stat, writeFile, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";

import { UserError } from "../../base/errors.ts";
import { syncDirectory } from "../../system/own-directory.ts";
import type { CopyTarget, RunDir } from "../driver.ts";
import { makeRunDirectory } from "../run-directory.ts";
import { volumePath } from "../volume-file.ts";
import { freeAt, type ReceiveOptions, receiveVolume, sparedBytes, hashesAt } from "../volume-transfer.ts";
import { writeKey } from "./link-key.ts";
import { option } from "./qemu-arguments.ts";

const program = "qemu-nbd";
const startMs = 20_000;
const endMs = 10_000;
const pollMs = 20;
const other = "drain this worker, so that another one gets the copy";

export interface CopyOrder {
  /** Identifies the link. It is the name of the export. */
  readonly link: string;
  /** Identifies the copy of which the owner knows the changes. */
  readonly base: string;
  /** Asks the owner for chunks. Present if the base is new: the owner knows only the changes from now on. */
  readonly compare?: ReceiveOptions["ask"] | undefined;
  readonly bytes: number;
  /** The room that the volume takes on its owner. */
  readonly usedBytes: number;
  readonly host: string;
  readonly ports: { readonly first: number; readonly last: number };
}

type ServerOrder = Pick<CopyOrder, "link" | "bytes" | "host" | "ports">;

export class CopyServer {
  readonly #dir: RunDir;
  /** Has the key, the pid, the messages of the server, and the copy until it is complete. */
  readonly #own: string;
  readonly #part: string;
  /** Has the base of the copy. It is deleted with the directory, before anything else uses the copy. */
  readonly #base: string;

  constructor(dir: RunDir) {
    this.#dir = dir;
    this.#own = join(dir.path, "copy-server");
    this.#part = join(this.#own, "filling.raw");
    this.#base = join(this.#own, "base");
  }

  /** Ends the former server, and starts one for a new file. The result has the base only if the file has its data. */
  async start(order: CopyOrder, signal?: AbortSignal): Promise<Pick<CopyTarget, "port" | "key" | "base">> {
    await this.#endProcess();
    for (const path of [this.#part, `${this.#part}.part`]) await rm(path, { force: true });
    await makeRunDirectory(this.#dir);
    if ((await freeAt(this.#dir.path)) < order.usedBytes + sparedBytes)
      throw new UserError(
        "DISK_FULL",
        `${this.#dir.path} has no room for ${Math.ceil(order.usedBytes / 2 ** 20)} MiB`,
        {
          next: "Make room on this worker.",
        },
      );
    const key = await this.#newKey(order.link);
    const base = await this.#beginFile(order, signal);
    return { port: await this.#serve(order, this.#part), key, base };
  }

  /** Ends the former server, and starts one for the copy as it is. The link becomes its base. */
  async reopen(order: ServerOrder): Promise<Pick<CopyTarget, "port" | "key" | "base">> {
    await this.#endProcess();
    if ((await sizeOf(volumePath(this.#dir))) !== order.bytes)
      throw new UserError("NOT_FOUND", "its file is missing, or has another size");
    await rm(this.#part, { force: true });
    const key = await this.#newKey(order.link);
    await writeFile(this.#base, order.link, { mode: 0o600 });
    return { port: await this.#serve(order, volumePath(this.#dir)), key, base: order.link };
  }

  async #newKey(link: string): Promise<Buffer> {
    const key = randomBytes(32);
    await writeKey(this.#own, key);
    await writeFile(join(this.#own, "link"), link, { mode: 0o600 });
    return key;
  }

  /** Returns the port. */
  async #serve(order: ServerOrder, path: string): Promise<number> {
    const { first, last } = order.ports;
    const count = last - first + 1;
    // Each link begins elsewhere, so that the first attempt mostly succeeds.
    for (let tried = 0, offset = randomInt(count); tried < count; tried++) {
      const port = first + ((offset + tried) % count);
      if (await this.#listen(order, port, path)) return port;
    }
    throw new UserError("DRIVER_FAILED", `the ports ${first} to ${last} are all in use`, {
      next: "Start the daemon of this worker with a larger range of --disk-ports.",
    });
  }

  /** Returns the base, or "" for an empty file. A duplicate that fails or takes too long is not tried again. */
  async #beginFile({ base, bytes, compare }: CopyOrder, signal?: AbortSignal): Promise<string> {
    const former = volumePath(this.#dir);
    const formerBytes = await sizeOf(former);
    const fits = base !== "" && base === (await textOf(this.#base)) && bytes === formerBytes;
    await rm(this.#base, { force: true });
    if (compare !== undefined && formerBytes !== undefined) {
      await receiveVolume({ path: this.#part, older: former, ask: compare, other });
      return base;
    }
    if (fits && (await duplicate(former, this.#part, signal))) {
      await writeFile(this.#base, base, { mode: 0o600 });
      return base;
    }
    await rm(this.#part, { force: true });
    const file = await open(this.#part, "w", 0o600);
    await file.truncate(bytes).finally(() => file.close());
    return "";
  }

  /** Fetches the volume of a stopped VM. The former copy stays whole until then, and another call resumes. */
  async fill(ask: ReceiveOptions["ask"]): Promise<void> {
    await this.#endProcess();
    for (const path of [this.#part, this.#base]) await rm(path, { force: true });
    await makeRunDirectory(this.#dir);
    await mkdir(this.#own, { recursive: true, mode: 0o700 });
    await receiveVolume({ path: this.#part, older: volumePath(this.#dir), ask, other });
    await rename(this.#part, volumePath(this.#dir));
    await syncDirectory(this.#dir.path);
  }

  /** Returns the hashes of chunks of the copy that this link writes. */
  async hashes(link: string, places: readonly number[]): Promise<Uint8Array> {
    if ((await this.#pid(link)) === null) throw new UserError("NOT_FOUND", `its ${program} has ended`);
    return hashesAt(volumePath(this.#dir), places).catch((error: Error) => {
      throw new UserError("DISK_FAILED", error.message);
    });
  }

  /** Throws unless the server of this link runs, and its file system can still make writes durable. */
  check(link: string): Promise<void> {
    // Otherwise the first flush of the guest would wait for the whole copy.
    return this.#syncFile(link, this.#part);
  }

  /** Makes all durable that the server of this link has written to the complete copy. */
  sync(link: string): Promise<void> {
    return this.#syncFile(link, volumePath(this.#dir));
  }

  async #syncFile(link: string, path: string): Promise<void> {
    const pid = await this.#pid(link);
    if (pid === null) throw new UserError("NOT_FOUND", `its ${program} has ended`);
    try {
      await writeFile(join(this.#own, "probe"), link, { mode: 0o600, flush: true });
      const file = await open(path, "r");
      await file.sync().finally(() => file.close());
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT" && path === this.#part) return; // the copy is complete
      // The kernel reports a lost write only once, so no later call may succeed.
      kill(pid);
      throw new UserError("DISK_FAILED", `${this.#own} cannot be written: ${(error as Error).message}`);
    }
  }

  /**
   * Makes the filled copy durable, and puts it in the place of the former one. The server keeps it open.
   * `base` is the result of `start`.
   */
  async complete(link: string, base: string): Promise<void> {
    // The first call may take long. The second one also notices what another call has found meanwhile.
    await this.check(link);
    await this.check(link);
    await rename(this.#part, volumePath(this.#dir));
    await syncDirectory(this.#dir.path);
    await writeFile(this.#base, base || link, { mode: 0o600 });
  }

  /** Kills the server of this link, which breaks its connection. */
  async breakLink(link: string): Promise<void> {
    const pid = await this.#pid(link);
    if (pid !== null) kill(pid);
  }

  /** Resolves when no server writes here any more. Deletes a copy that is not complete. */
  async end(): Promise<void> {
    if (!existsSync(this.#own)) return;
    await this.#endProcess();
    await rm(this.#own, { recursive: true, force: true });
  }

  async #endProcess(): Promise<void> {
    for (const end = performance.now() + endMs; ; await delay(pollMs)) {
      const pid = await this.#pid();
      if (pid === null) break;
      if (performance.now() > end)
        throw new UserError("DRIVER_FAILED", `${program} (process ${pid}) does not end, and may still write the disk`, {
          next: "The kernel holds it, probably in a wait for the disk; look at /proc/PID/stack.",
        });
      kill(pid);
    }
  }

  /** Returns the pid of the server of this link, by default of the latest one, if it runs. */
  async #pid(wanted?: string): Promise<number | null> {
    const [pid, link] = [Number(await textOf(join(this.#own, "pid"))), await textOf(join(this.#own, "link"))];
    if (!Number.isSafeInteger(pid) || pid <= 1 || link === "" || link !== (wanted ?? link)) return null;
    // Another process may have got the pid. The threads of a killed one may still write when its first has ended.
    const threads = await readdir(`/proc/${pid}/task`).catch(() => []);
    const lines = await Promise.all(threads.map((id) => textOf(`/proc/${pid}/task/${id}/cmdline`)));
    return lines.some((line) => line.includes(`\0--export-name\0${link}\0`)) ? pid : null;
  }

  /** Starts the server in a session of its own, so that it outlives the daemon. Returns false if the port is taken. */
  async #listen({ link, host }: ServerOrder, port: number, path: string): Promise<boolean> {
    const [logPath, pidPath] = [join(this.#own, "log"), join(this.#own, "pid")];
    await rm(pidPath, { force: true });
    const log = openSync(logPath, "w", 0o600);
    // prettier-ignore
    const args = [
      "--object", `tls-creds-psk,${option({ id: "key", endpoint: "server", dir: this.#own })}`, "--tls-creds", "key",
      "--bind", host, "--port", String(port), "--export-name", link, "--pid-file", pidPath,
      "--format", "raw", "--discard", "unmap", path,
    ];
    const env = { PATH: process.env["PATH"] ?? "", LC_ALL: "C" };
    const child = spawn(program, args, { cwd: this.#own, detached: true, stdio: ["ignore", log, log], env });
    closeSync(log);
    child.unref();
    child.on("error", () => undefined); // it has no pid then
    if (child.pid === undefined)
      throw new UserError("DRIVER_UNAVAILABLE", `${program} cannot be run`, {
        next: "Run on this worker: apt-get install -y qemu-utils",
      });
    const hasEnded = (): boolean => child.exitCode !== null || child.signalCode !== null;
    // It writes its pid when it listens.
    for (const end = performance.now() + startMs; !hasEnded() && performance.now() < end; await delay(pollMs))
      if ((await this.#pid()) !== null) return true;
    child.kill("SIGKILL");
    const said = readFileSync(logPath, "utf8").trim();
    if (said.includes("Address already in use")) return false;
    throw new UserError("DRIVER_FAILED", `${program} did not start: ${said || `no answer within ${startMs} ms`}`);
  }
}

/** `cp` shares the blocks where the file system can, and otherwise skips holes without reading them. */
function duplicate(from: string, to: string, signal?: AbortSignal): Promise<boolean> {
  return promisify(execFile)("cp", ["--reflink=auto", "--", from, to], { signal, killSignal: "SIGKILL" }).then(
    () => true,
    () => false,
  );
}

async function sizeOf(path: string): Promise<number | undefined> {
  return (await stat(path).catch(() => undefined))?.size;
}

function textOf(path: string): Promise<string> {
  return readFile(path, "utf8").catch(() => "");
}

function kill(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
