/**
 * A `qemu-nbd` through which the daemon reads or writes an image. It has only the key of that image, runs as a user of
 * its own if the machine allows that, and ends with the daemon or with its one connection. It writes only what the
 * daemon sends, so it can be admitted after its start.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdir, open, rm } from "node:fs/promises";
import type { Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";

import { UserError } from "../../base/errors.ts";
import { fallBack } from "../../base/os/expected-errors.ts";
import { briefMs, hangMs, settlesWithin } from "../../base/time-limits.ts";
import { withOrdinaryOomScore } from "../../base/os/oom-score.ts";
import { inheritedPath, withRights } from "../confinement/confined-command.ts";
import { confineDirectory, ownPath, releaseDirectory } from "../confinement/confined-directory.ts";
import { newUser } from "../confinement/confined-user.ts";
import { machineObstacle } from "../confinement/confinement-support.ts";
import type { RunDir } from "../driver.ts";
import { parentLink, vmEnvironment } from "../supervision/guard.ts";
import { NbdClient } from "../disks/volumes/nbd-client.ts";
import { connectIn } from "../run-directory.ts";
import { CephError } from "./ceph-error.ts";
import { rbdNode, writeClientFiles } from "./image-client.ts";
import type { RbdImage } from "./rbd-image.ts";

const socketName = "nbd.sock";
/** `qemu-nbd` changes its working directory, so it reaches its files through an inherited descriptor. */
const base = inheritedPath(3);
const pollMs = 10;
const notFoundStatus = 127;

export interface ImageServerOptions {
  /** Each server gets a directory in this one. */
  readonly directory: string;
  /** The longest time for which Ceph may leave a request unanswered. Default: `hangMs`. */
  readonly timeoutMs?: number | undefined;
}

export type ServerMode = "write" | "read" | { readonly snapshot: string };

export class ImageServer {
  readonly dir: RunDir;
  readonly #image: RbdImage;
  readonly #timeoutMs: number;
  #child: ChildProcess | null = null;
  #exit: Promise<unknown> = Promise.resolve();
  #client: NbdClient | null = null;
  #complaint = "";

  private constructor(image: RbdImage, { directory, timeoutMs = hangMs }: ImageServerOptions) {
    this.dir = { path: join(directory, randomUUID()) };
    this.#image = image;
    this.#timeoutMs = timeoutMs;
  }

  /** Resolves when the server has opened the image. It must be ended. */
  static async start(image: RbdImage, serverOptions: ImageServerOptions, mode: ServerMode): Promise<ImageServer> {
    const server = new ImageServer(image, serverOptions);
    try {
      await server.#launch(mode);
      const failure = (why: string): Error => server.#failure(why);
      const socket = await server.#connect();
      server.#client = await server.#explained(NbdClient.open(socket, "", { timeoutMs: server.#timeoutMs, failure }));
      return server;
    } catch (error) {
      await server.kill();
      throw error;
    }
  }

  /** Each failure has the code `POOL_UNAVAILABLE`, because none says that the image is damaged. */
  use<T>(work: (client: NbdClient) => Promise<T>): Promise<T> {
    if (this.#client === null) return Promise.reject(this.#failure("it has ended"));
    return this.#explained(work(this.#client));
  }

  /** Ends the server. Returns true if it has closed the image in order, so that it has no write in flight. */
  async end(): Promise<boolean> {
    this.#client?.close();
    await settlesWithin(briefMs, this.#exit);
    const isOrderly = this.#child?.exitCode === 0;
    await this.kill();
    return isOrderly;
  }

  /** Resolves when the process has ended. */
  async kill(): Promise<void> {
    this.#client?.close();
    this.#client = null;
    this.#child?.kill("SIGKILL");
    await this.#exit;
    await releaseDirectory(this.dir);
    await rm(this.dir.path, { recursive: true, force: true });
  }

  async #launch(mode: ServerMode): Promise<void> {
    await mkdir(this.dir.path, { recursive: true, mode: 0o700 });
    const user = (await machineObstacle()) === null ? newUser() : null;
    if (user !== null) await confineDirectory(this.dir, user);
    await writeClientFiles(this.dir, this.#image, base);
    const node = rbdNode(this.#image, base, typeof mode === "string" ? undefined : mode.snapshot);
    // prettier-ignore
    const server = [
      "qemu-nbd", "--socket", join(base, ownPath(this.dir, socketName)), "--cache", "none", "--discard", "unmap",
      ...(mode === "write" ? [] : ["--read-only"]), `json:${JSON.stringify({ driver: "raw", file: node })}`,
    ];
    const link = await parentLink();
    const linked = [...link.split(" ").filter(Boolean), ...(user === null ? server : withRights({ user }, server))];
    const [file = "", ...args] = withOrdinaryOomScore(linked);
    const directory = await open(this.dir.path, "r");
    const env = { PATH: [process.env["PATH"], vmEnvironment.PATH].filter(Boolean).join(":"), LC_ALL: "C" };
    const child = spawn(file, args, { cwd: "/", stdio: ["ignore", "ignore", "pipe", directory.fd], env });
    this.#child = child;
    this.#exit = once(child, "close").catch((error: Error) => (this.#complaint = error.message));
    child.stderr?.setEncoding("utf8").on("data", (text: string) => (this.#complaint = text.trim().slice(-300)));
    await directory.close();
  }

  async #connect(): Promise<Socket> {
    for (const end = performance.now() + hangMs; performance.now() < end;) {
      const socket = connectIn(this.dir, socketName);
      const isConnected = await once(socket, "connect").then(() => true, fallBack(false, "absent", "ECONNREFUSED"));
      if (isConnected) return socket;
      if (await settlesWithin(pollMs, this.#exit)) break;
    }
    if (this.#child?.exitCode !== notFoundStatus) throw this.#failure("it does not start");
    throw new UserError("DRIVER_UNAVAILABLE", "qemu-nbd cannot be run", {
      next: "Run on this worker: apt-get install -y qemu-utils qemu-block-extra",
    });
  }

  /** After a failure, waits briefly for the server's error message, which follows the end of the connection. */
  async #explained<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      await Promise.race([this.#exit, delay(10 * pollMs)]);
      throw error instanceof CephError && this.#complaint === "" ? error : this.#failure("it has failed");
    }
  }

  #failure(why: string): CephError {
    const { spec, ceph } = this.#image;
    const message = `qemu-nbd cannot use the image ${spec} of the pool ${ceph.access.name}: ${this.#complaint || why}`;
    const next = "Ceph may be down or full: see `blixard pool list`, and `ceph health detail` on a Ceph node.";
    return new CephError("no-answer", null, message, next);
  }
}

/** Deletes the directories of the servers that have ended with a former daemon. */
export function removeFormerServers({ directory }: ImageServerOptions): Promise<void> {
  return rm(directory, { recursive: true, force: true });
}
