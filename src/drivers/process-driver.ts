/**
 * The process driver. It runs plain child processes that implement the guest contract, for machines without QEMU, and
 * the programs of services and tasks, each with a parent process that records its exit. It provides no isolation, which
 * its probe reports.
 */

import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { UserError } from "../base/errors.ts";
import type { Program } from "../core/state-machine/model/records.ts";
import type { RunDir, VmDriver, VmIdentity } from "./driver.ts";
import { parentLink } from "./supervision/guard.ts";
import { localDriver } from "./local-driver.ts";
import type { Mechanism, VmCommand, VmControl } from "./mechanism.ts";
import { type ProgramUser, makeWorkDirectory, removeWorkDirectory } from "./confinement/program-user.ts";
import { readJson, uuidOf, writeJson } from "./run-directory.ts";
import { terminateOnce } from "./termination.ts";
import type { ExitRecord } from "./vm-exit.ts";
import { endStragglers, processState, signalKnown } from "./vm-process.ts";

export interface ProcessDriverOptions {
  /**
   * Additional arguments for the guest, such as `blixard.test=ignore-stop`. For tests: a VM specification cannot
   * contain them.
   */
  readonly guestArguments?: readonly string[];
  /** The guest program. Default: `process-guest` beside this file. */
  readonly guestProgram?: string;
  /** Runs the programs of services and tasks, and the commands of `exec`. Default: the user of the daemon. */
  readonly user?: ProgramUser | null;
}

export function processDriver(options: ProcessDriverOptions = {}): VmDriver {
  const { user = null } = options;
  const program = options.guestProgram ?? fileURLToPath(new URL(`./process-guest${extension()}`, import.meta.url));
  return localDriver({
    name: "process",
    probe: async () =>
      existsSync(program)
        ? {
            available: true,
            reason: `plain processes, not microVMs${user === null ? "" : `; programs run as ${user.name}`}`,
            version: process.version,
            accel: "none",
          }
        : { available: false, reason: `the guest program ${program} is missing`, accel: "none" },
    prepare: async (spec, uuid, dir) => {
      const argv = ["--input-type=module", "-", "-uuid", uuid, "-name", spec.name, ...(options.guestArguments ?? [])];
      const owner = user === null ? undefined : { ...user, directory: await makeWorkDirectory(uuid, user) };
      if (spec.run !== undefined)
        return prepareProgram(spec.run, argv, dir, spec.timeoutMs === undefined ? calmMs : 0, owner);
      if (spec.image !== "default") throw unknownImage(spec.image);
      if (owner !== undefined) argv.push(`blixard.user=${owner.uid}:${owner.gid}:${owner.directory}`);
      return { file: process.execPath, argv, stdin: program } satisfies VmCommand;
    },
    control: (identity, dir) => processControl(identity, dir),
    exitRecord: async (dir, asked) => readExitRecord(await readJson(dir, "guest-exit.json"), asked),
    isUp: (dir) => (isProgram(dir) ? async () => existsSync(join(dir.path, "up")) : null),
    ...(user === null ? {} : { release: (dir) => removeWorkDirectory(uuidOf(dir), user) }),
    sweep: async (dir) => (isProgram(dir) ? endStragglers(dir.path) : undefined),
  } satisfies Mechanism);
}

/**
 * A service counts as running when its program has run for this long. A task may be short, so it counts as running at
 * once.
 */
const calmMs = 1_000;

async function prepareProgram(
  { argv, env = [], cwd }: Program,
  words: readonly string[],
  dir: RunDir,
  lastsMs: number,
  owner?: ProgramUser & { readonly directory: string },
): Promise<VmCommand> {
  const environment = Object.fromEntries(
    env.map((variable) => [variable.slice(0, variable.indexOf("=")), variable.slice(variable.indexOf("=") + 1)]),
  );
  const link = (await parentLink()).split(" ").filter((word) => word !== "");
  await writeJson(dir, "program.json", {
    argv: [...link, ...argv],
    environment,
    cwd: cwd ?? owner?.directory ?? ".",
    calmMs: lastsMs,
    uid: owner?.uid,
    gid: owner?.gid,
  });
  return {
    file: process.execPath,
    argv: words,
    stdin: fileURLToPath(new URL(`./program-runner${extension()}`, import.meta.url)),
  };
}

function isProgram(dir: RunDir): boolean {
  return existsSync(join(dir.path, "program.json"));
}

/**
 * Controls a process by signals. The file `marker` distinguishes a paused process from one that another program has
 * stopped.
 */
function processControl(identity: VmIdentity, dir: RunDir): VmControl {
  const marker = join(dir.path, "paused");
  return {
    pause: async () => {
      await writeFile(marker, "", { mode: 0o600 });
      signalKnown(identity, "SIGSTOP");
    },
    resume: async () => {
      signalKnown(identity, "SIGCONT");
      await rm(marker, { force: true });
    },
    askToStop: () => terminateOnce(identity, dir),
    quit: async () => undefined, // SIGTERM follows
    status: async () => {
      if (processState(identity.pid)?.state !== "T") return "running";
      return existsSync(marker) ? "paused" : "unresponsive";
    },
    close: () => undefined,
  };
}

/**
 * Reads the record of the exit. If the driver sent SIGTERM as a request to stop, this is a normal shutdown, like the
 * power button for QEMU.
 */
function readExitRecord(it: Readonly<Record<string, unknown>> | null, asked: "stop" | "kill" | null): ExitRecord {
  switch (it?.["shutdown"]) {
    case "guest-shutdown":
    case "guest-panic":
      return { shutdown: it["shutdown"], signal: null };
    case "host-signal":
      if (asked === "stop") return { shutdown: "guest-shutdown", signal: null };
      return { shutdown: "host-signal", signal: typeof it["signal"] === "string" ? it["signal"] : null };
    case "exited": {
      const { code, signal } = it;
      return {
        shutdown: "exited",
        signal: typeof signal === "string" ? signal : null,
        code: typeof code === "number" ? code : null,
      };
    }
    default:
      return { shutdown: null, signal: null };
  }
}

function unknownImage(image: string): UserError {
  return new UserError("NOT_FOUND", `the process driver has no image ${image}`, { next: "Use the image default." });
}

/** Returns `.ts` when run from the sources, `.js` when built. */
function extension(): string {
  return import.meta.url.endsWith(".ts") ? ".ts" : ".js";
}
