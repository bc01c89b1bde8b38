/**
 * Runs `rbd`, `rados` and `ceph`. They get their configuration and the key from private files, and nothing from the
 * machine or the environment. `ceph` is a Python program that costs several times as much as the others.
 */

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { chmod, mkdir } from "node:fs/promises";
import { join } from "node:path";

import { SerialQueue } from "../../base/serial-queue.ts";
import { omitted } from "../../core/state-machine/model/access/outside-credential.ts";
import { withOrdinaryOomScore } from "../../base/os/oom-score.ts";
import { writeWhole } from "../../base/os/whole-file.ts";
import { toolPath } from "../network/tools.ts";
import { CephError, errnoOfStatus } from "./ceph-error.ts";
import { type CephAccess, configText, keyringText } from "./ceph-files.ts";

const defaultTimeoutMs = 30_000;
/** In a command without a time limit, one request to a monitor or an OSD may take this long. */
const longestRequestMs = 60_000;
const configFile = "ceph.conf";
const keyringFile = "keyring";
/** Follows the name of a pool. */
export const lacksKey = "lacks its key since the restore of the cluster";
/** The exit status of `timeout` if it does not find the program. */
const notFoundStatus = 127;
const mostComplaintLength = 64 * 1024;

export interface RunOptions {
  /** Default: 30 s. With Infinity, for work that grows with the image, only each single request has a limit. */
  readonly timeoutMs?: number | undefined;
  /** Kills the program. The call then throws the reason of the signal, and the outcome is unknown. */
  readonly signal?: AbortSignal | undefined;
  readonly input?: string | undefined;
}

type Program = "rbd" | "rados" | "ceph";

interface Outcome {
  /** Null if the program was killed. */
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export class CephRunner {
  #access: CephAccess;
  readonly directory: string;
  readonly #writes = new SerialQueue();
  #written: Promise<void> | null = null;

  /** `directory` is private to this pool. The first command creates it, and replaces the files in it. */
  constructor(directory: string, access: CephAccess) {
    this.directory = directory;
    this.#access = access;
  }

  get access(): CephAccess {
    return this.#access;
  }

  /** Later commands use this key and these monitors. */
  change(access: CephAccess): void {
    this.#access = access;
    this.#written = null;
  }

  /** Returns the output. Each failure is a `CephError`. */
  rbd(args: readonly string[], options: RunOptions = {}): Promise<string> {
    return this.#run("rbd", args, options);
  }

  rados(args: readonly string[], options: RunOptions = {}): Promise<string> {
    return this.#run("rados", args, options);
  }

  ceph(args: readonly string[], options: RunOptions = {}): Promise<string> {
    return this.#run("ceph", args, options);
  }

  async rbdJson<T>(args: readonly string[], options: RunOptions = {}): Promise<T> {
    return this.#parsed<T>("rbd", args, await this.rbd(["--format", "json", ...args], options));
  }

  async cephJson<T>(args: readonly string[], options: RunOptions = {}): Promise<T> {
    return this.#parsed<T>("ceph", args, await this.ceph(["--format", "json", ...args], options));
  }

  async #run(program: Program, args: readonly string[], options: RunOptions): Promise<string> {
    const { timeoutMs = defaultTimeoutMs, signal } = options;
    if (this.access.key === omitted) {
      const { name } = this.access;
      throw new CephError("refused", null, `the pool ${name} ${lacksKey}`, `Repeat \`blixard pool add ${name}\`.`);
    }
    await this.#writeFiles();
    signal?.throwIfAborted();
    const seconds = Math.ceil(Math.min(timeoutMs, longestRequestMs) / 1_000);
    const limits = ["client_mount_timeout", "rados_mon_op_timeout", "rados_osd_op_timeout"].map(
      (limit) => `--${limit}=${seconds}`,
    );
    // `timeout` ends the program also if the daemon is dead or frozen. For it, 0 means no limit.
    const bounded = ["timeout", "--signal=KILL", timeoutMs === Infinity ? "0" : String(timeoutMs / 1_000)];
    const command = [...bounded, program, "--conf", configFile, "--id", this.access.user, ...limits, ...args];
    const outcome = await runInGroup(withOrdinaryOomScore(command), this.directory, options);
    if (outcome.status === 0) return outcome.stdout;
    signal?.throwIfAborted();
    // Without a status, `timeout` has ended the program; otherwise one of its requests may have run out of time.
    const isWholeLimit = outcome.status === null && timeoutMs !== Infinity;
    throw this.#error(program, args, outcome, isWholeLimit ? Math.ceil(timeoutMs / 1_000) : seconds);
  }

  #writeFiles(): Promise<void> {
    const { config, user, key } = this.access;
    this.#written ??= this.#writes
      .run(async () => {
        await mkdir(this.directory, { recursive: true, mode: 0o700 });
        await chmod(this.directory, 0o700);
        await replaceFile(join(this.directory, keyringFile), keyringText(user, key));
        await replaceFile(join(this.directory, configFile), configText(config, keyringFile));
      })
      .catch((error: Error) => {
        this.#written = null;
        const message = `the files for the pool ${this.access.name} cannot be written: ${error.message}`;
        throw new CephError(
          "refused",
          null,
          message,
          "Check that the disk of the data directory works and has free space.",
        );
      });
    return this.#written;
  }

  #error(program: Program, args: readonly string[], { status, stderr }: Outcome, seconds: number): CephError {
    const { name, key } = this.access;
    if (status === notFoundStatus) {
      const message = `the pool ${name} needs the program ${program}, which is not installed`;
      return new CephError("not-installed", null, message, "Install the package ceph-common on this worker.");
    }
    // `ceph` and `rados` exit with 1 after many errors, and name the reason only in their text.
    const named = status === 1 ? /\[errno (\d+)\]|: \((\d+)\) [A-Z].*\s*$/.exec(stderr) : null;
    const errno = errnoOfStatus(Number(named?.[1] ?? named?.[2] ?? status));
    const what = `\`${commandName(program, args)}\``;
    if (status === null || errno === "ETIMEDOUT" || /timed out/i.test(stderr)) {
      const message = `Ceph has not answered ${what} for the pool ${name} within ${seconds} s`;
      return new CephError("no-answer", null, message, "See `blixard pool list`, and `ceph status` on a Ceph node.");
    }
    const message = `Ceph has refused ${what} for the pool ${name}: ${complaintIn(stderr, key) ?? `status ${status}`}`;
    return new CephError(
      "refused",
      errno,
      message,
      "See `blixard pool list`, and `ceph health detail` on a Ceph node.",
    );
  }

  #parsed<T>(program: Program, args: readonly string[], output: string): T {
    try {
      return parseCephJson(output) as T;
    } catch {
      // The message of the parser would quote the output, which may be a key.
      const message = `\`${commandName(program, args)}\` has printed no JSON for the pool ${this.access.name}`;
      throw new CephError("no-answer", null, message, "Check that ceph-common is of Ceph 16 or newer.");
    }
  }
}

/** Some releases of Ceph print numbers as C does, such as `inf` and `-nan`. These become null. */
export function parseCephJson(text: string): unknown {
  const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\b(?:inf|nan)\b/g;
  return JSON.parse(text.replaceAll(stringOrNumber, (found) => (found.startsWith('"') ? found : "null")));
}

async function replaceFile(path: string, text: string): Promise<void> {
  await writeWhole(path, text, "volatile", `${path}.${randomUUID()}`);
}

function runInGroup([file = "", ...args]: readonly string[], cwd: string, options: RunOptions): Promise<Outcome> {
  return new Promise((resolve) => {
    const child = spawn(file, args, { cwd, detached: true, env: { PATH: toolPath, LANG: "C" } });
    const kill = (): void => {
      if (child.pid !== undefined && child.exitCode === null && child.signalCode === null)
        process.kill(-child.pid, "SIGKILL");
    };
    let stdout = "";
    let stderr = "";
    const end = (status: number | null): void => {
      options.signal?.removeEventListener("abort", kill);
      resolve({ status, stdout, stderr });
    };
    options.signal?.addEventListener("abort", kill);
    child.once("error", (error) => {
      stderr = error.message;
      end(-1);
    });
    child.once("close", end);
    child.stdout?.setEncoding("utf8").on("data", (text: string) => (stdout += text));
    child.stderr
      ?.setEncoding("utf8")
      .on("data", (text: string) => (stderr = (stderr + text).slice(-mostComplaintLength)));
    child.stdin?.on("error", () => undefined); // the program has ended early, which its status tells
    child.stdin?.end(options.input);
  });
}

/** Returns the program with the words of its command, without flags and names. */
function commandName(program: Program, args: readonly string[]): string {
  const words = args.filter((word, index) => !word.startsWith("-") && !/^--?[a-z-]+$/.test(args[index - 1] ?? ""));
  const end = words.findIndex((word) => !/^[a-z][a-z-]*$/.test(word));
  return [program, ...words.slice(0, end === -1 ? 3 : Math.min(end, 3))].join(" ");
}

/** Returns the program's own last line, or else that of its libraries, which begin with the time. Keys are left out. */
export function complaintIn(stderr: string, key: string): string | undefined {
  const lines = stderr.split(/[\r\n]/).filter((line) => line.trim() !== "");
  const own = lines.filter((line) => !/^\d{4}-\d\d-\d\dT/.test(line));
  const line = own.find((text) => /^(?:rbd:|error|\[errno)/i.test(text)) ?? own.at(-1) ?? lines.at(-1);
  return line
    ?.replaceAll(key, "(key)")
    .replaceAll(/A[A-Za-z0-9+/]{37,}={0,2}/g, "(key)")
    .replace(/^\S+T\S+ \w+ +-?\d+ /, "")
    .trim()
    .slice(0, 200);
}
