/** One `qemu-nbd` for one link to a replica (`copy-server.ts`). It outlives the daemon. */

import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes, randomInt } from "node:crypto";
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Writable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";

import { nextBackoffMs } from "../../../base/backoff.ts";
import { UserError } from "../../../base/errors.ts";
import { flag, withFlags } from "../../../base/flagged-text.ts";
import { fallBack } from "../../../base/os/expected-errors.ts";
import { hangMs } from "../../../base/time-limits.ts";
import { withOrdinaryOomScore } from "../../../base/os/oom-score.ts";
import { firstDescriptor, inheritedPath, launched } from "../../confinement/confined-command.ts";
import {
  confineDirectory,
  confinedUser,
  ownPath,
  releaseDirectory,
  shareFile,
} from "../../confinement/confined-directory.ts";
import { kill, newUser, runsAs } from "../../confinement/confined-user.ts";
import { machineObstacle } from "../../confinement/confinement-support.ts";
import { vmEnvironment } from "../../supervision/guard.ts";
import { writeKey } from "./link-key.ts";
import { type NbdSocket, openNbdSocket, withNbdSocket } from "./nbd-socket.ts";
import { option } from "../qemu-arguments.ts";

export const program = "qemu-nbd";
const startPollMs = 20;
/** Starts fast, because a live-migrated guest stays paused until the server has ended. */
const endPoll = { firstMs: 2, lastMs: 200, factor: 1.1 };
/**
 * A pre-shared key of QEMU is bound to SHA-256, which rules out AES-256 in TLS 1.3. GnuTLS would then choose ChaCha20,
 * for which it needs five times the processor time of AES-128. Every client of TLS 1.3 offers AES-128 (RFC 8446, 9.1).
 */
export const priority = "NORMAL:-CIPHER-ALL:+AES-128-GCM";

/** A confined server leaves its working directory, so it inherits that, and the file that it serves. */
const descriptors = { directory: firstDescriptor, file: firstDescriptor + 1 } as const;

export interface ServerOrder {
  /** Identifies the link. It is the name of the export. */
  readonly link: string;
  readonly bytes: number;
  readonly host: string;
  readonly ports: { readonly first: number; readonly last: number };
  /** Whether the server runs as a user of its own, if this machine allows that. Default: no. */
  readonly confines?: boolean;
}

export class NbdProcess {
  /** Contains the server's key, pid file and log. */
  readonly #directory: string;
  readonly #startWitness: () => Promise<Writable | null>;

  /** `startWitness` returns a stream that a server of the replica must hold until it ends (`file-users.ts`). */
  constructor(directory: string, startWitness = async (): Promise<Writable | null> => null) {
    this.#directory = directory;
    this.#startWitness = startWitness;
  }

  /** Serves the file with a new key. The former process must have ended. */
  async start(order: ServerOrder, path: string): Promise<{ readonly port: number; readonly key: Buffer }> {
    const key = randomBytes(32);
    await writeKey(this.#directory, key);
    await writeFile(join(this.#directory, "link"), order.link, { mode: 0o600 });
    const isConfined = order.confines === true && (await machineObstacle()) === null;
    await (isConfined ? this.#confine(path) : releaseDirectory({ path: this.#directory }));
    const witness = isPatch(path) ? null : await this.#startWitness();
    return { port: await this.#listenAnywhere(order, path, witness).finally(() => witness?.destroy()), key };
  }

  async #listenAnywhere(order: ServerOrder, path: string, witness: Writable | null): Promise<number> {
    const { first, last } = order.ports;
    const count = last - first + 1;
    // Start at a random port, so that the first attempt usually succeeds.
    for (let tried = 0, offset = randomInt(count); tried < count; tried++) {
      const port = first + ((offset + tried) % count);
      if (await this.#listen(order, port, path, witness)) return port;
    }
    throw new UserError("DRIVER_FAILED", `the ports ${first} to ${last} are all in use`, {
      next: withFlags`Start the daemon of this worker with a larger range of ${flag("disk-ports")}.`,
    });
  }

  async #confine(served: string): Promise<void> {
    await confineDirectory({ path: this.#directory }, newUser());
    for (const name of ["keys.psk", "dh-params.pem"]) await shareFile(join(this.#directory, name), "read");
    await shareFile(served, "write");
  }

  /** Resolves when the process cannot write any more. */
  async end(): Promise<void> {
    const end = performance.now() + hangMs;
    for (let pauseMs = endPoll.firstMs; ; await delay(pauseMs), pauseMs = nextBackoffMs(endPoll, pauseMs)) {
      const pid = await this.pid();
      if (pid === null) break;
      if (performance.now() > end)
        throw new UserError("DRIVER_FAILED", `${program} (process ${pid}) does not end, and may still write the disk`, {
          next: "The kernel holds it, probably in a wait for the disk; look at /proc/PID/stack.",
        });
      kill(pid);
    }
    await releaseDirectory({ path: this.#directory });
  }

  /** Returns the pid if the server runs, and the name of its link begins with `prefix`. */
  async pid(prefix = ""): Promise<number | null> {
    const [text, link] = await Promise.all([this.#text("pid"), this.#text("link")]);
    const pid = Number(text);
    if (!Number.isSafeInteger(pid) || pid <= 1 || link === "" || !link.startsWith(prefix)) return null;
    const user = confinedUser({ path: this.#directory });
    if (user !== null && runsAs(pid, user)) return pid;
    // Another process may have got the pid. The threads of a killed one may still write when its first has ended.
    const threads = await readdir(`/proc/${pid}/task`).catch(fallBack([], "process-ended"));
    const lines = await Promise.all(threads.map((id) => textOf(`/proc/${pid}/task/${id}/cmdline`)));
    return lines.some((line) => line.includes(`\0--export-name\0${link}\0`)) ? pid : null;
  }

  #text(file: string): Promise<string> {
    return textOf(join(this.#directory, file));
  }

  /** Returns the command of the server, and the file that it writes when it listens. */
  #command({ link }: ServerOrder, path: string) {
    const directory = { path: this.#directory };
    const user = confinedUser(directory);
    const [dir, served] =
      user === null ? [directory.path, path] : [inheritedPath(descriptors.directory), inheritedPath(descriptors.file)];
    const pidFile = ownPath(directory, "pid");
    // prettier-ignore
    const command = withNbdSocket([
      program,
      "--object", `tls-creds-psk,${option({ id: "key", endpoint: "server", dir, priority })}`, "--tls-creds", "key",
      "--export-name", link, "--pid-file", join(dir, pidFile),
      ...imageArguments(path, served),
    ]);
    const inherited = [
      { kind: "path", descriptor: descriptors.directory, name: directory.path },
      { kind: "path", descriptor: descriptors.file, name: path },
    ] as const;
    return {
      command: withOrdinaryOomScore(user === null ? command : launched({ user }, inherited, command)),
      listening: join(directory.path, pidFile),
    };
  }

  /** Starts the server in a session of its own. Returns false if the port is taken. */
  async #listen(order: ServerOrder, port: number, path: string, witness: Writable | null): Promise<boolean> {
    const dir = this.#directory;
    const logPath = join(dir, "log");
    const { command, listening } = this.#command(order, path);
    for (const stale of [join(dir, "pid"), listening]) await rm(stale, { force: true });
    const socket = await openNbdSocket(order.host, port);
    if (socket === null) return false;
    const child = this.#spawn(command, socket, witness);
    child.unref();
    child.on("error", () => undefined); // it has no pid then
    if (child.pid === undefined) throw notInstalled();
    const hasEnded = (): boolean => child.exitCode !== null || child.signalCode !== null;
    for (const end = performance.now() + hangMs; !hasEnded() && performance.now() < end; await delay(startPollMs))
      if (existsSync(listening) && (await this.pid()) !== null) return true;
    child.kill("SIGKILL");
    // The shell ends with 126 for a missing program if the confined user may not search a directory of PATH.
    if (child.exitCode === 126 || child.exitCode === 127) throw notInstalled();
    const said = readFileSync(logPath, "utf8").trim();
    throw new UserError("DRIVER_FAILED", `${program} did not start: ${said || `no answer within ${hangMs} ms`}`);
  }

  #spawn([file = program, ...args]: readonly string[], socket: NbdSocket, witness: Writable | null): ChildProcess {
    const cwd = this.#directory;
    const env = { PATH: [process.env["PATH"], vmEnvironment.PATH].filter(Boolean).join(":"), LC_ALL: "C" };
    let log: number | undefined;
    try {
      log = openSync(join(cwd, "log"), "w", 0o600);
      return spawn(file, args, { cwd, detached: true, stdio: [witness ?? "ignore", log, log, socket.descriptor], env });
    } finally {
      socket.close();
      if (log !== undefined) closeSync(log);
    }
  }
}

function notInstalled(): UserError {
  return new UserError("DRIVER_UNAVAILABLE", `${program} cannot be run`, {
    next: "Run on this worker: apt-get install -y qemu-utils",
  });
}

function isPatch(path: string): boolean {
  return path.endsWith(".qcow2");
}

/** `served` is the path by which the server reaches the file. Some builds of QEMU lock it only if they are asked to. */
function imageArguments(path: string, served: string): readonly string[] {
  const file = { "file.driver": "file", "file.locking": "on", "file.filename": served };
  // The daemon syncs a patch itself (`patch-draft.ts`), so that QEMU never waits for that.
  const cache = isPatch(path) ? ["--cache", "unsafe"] : [];
  return [...cache, "--discard", "unmap", "--image-opts", option({ driver: isPatch(path) ? "qcow2" : "raw", ...file })];
}

export function textOf(path: string): Promise<string> {
  return readFile(path, "utf8").catch(fallBack("", "absent", "process-ended"));
}
