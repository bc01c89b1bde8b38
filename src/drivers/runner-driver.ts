/**
 * The runner driver: starts VMs by `bin/microvm-run` in a runner directory, as microvm.nix creates them
 * (doc/src/conventions.md there). The image is the name of a directory under the worker's `runners`. Its link `current`
 * determines what the next start uses. The link `booted` in the run directory refers to the runner that started this
 * VM, so that the VM is stopped by the matching scripts.
 *
 * `microvm-run` replaces itself by the hypervisor (exec) in the run directory, so its process is the VM.
 * `microvm-shutdown`, if it exists, asks the guest to shut down and returns when the VM has ended. The driver cannot
 * interpret the output of the hypervisor about its end.
 */

import { spawn } from "node:child_process";
import { constants } from "node:fs";
import { access, readFile, readdir, realpath, rm, symlink } from "node:fs/promises";
import { join } from "node:path";

import { UserError } from "../base/errors.ts";
import { fallBack } from "../base/os/expected-errors.ts";
import type { VmSpec } from "../core/state-machine/model/records.ts";
import type { RunDir, VmDriver, VmIdentity } from "./driver.ts";
import { localDriver } from "./local-driver.ts";
import type { VmCommand, VmControl } from "./mechanism.ts";
import { terminateOnce } from "./termination.ts";
import { isVmName } from "./vm-name.ts";
import { processState, uuidVariable } from "./vm-process.ts";
import { inScope } from "./vm-scope.ts";

export interface RunnerDriverOptions {
  /** Whether a VM that starts now gets a scope under systemd. Default: no. */
  readonly hasScopes?: boolean;
  /** Contains a directory, or a link to one, with the name of each image. */
  readonly runnersDirectory: string;
}

export function runnerDriver({ runnersDirectory, hasScopes }: RunnerDriverOptions): VmDriver {
  return localDriver({
    name: "runner",
    probe: async () => {
      const names = (await readdir(runnersDirectory).catch(fallBack([], "absent"))).filter(isVmName);
      if (names.length > 0) return { available: true, reason: `runners: ${names.join(", ")}`, accel: "none" };
      return { available: false, reason: `there is no runner in ${runnersDirectory}`, accel: "none" };
    },
    async prepare(spec, uuid, dir) {
      const command = await prepare(runnersDirectory, spec, uuid, dir);
      return hasScopes === true ? inScope(command, spec, uuid) : command;
    },
    control: (identity, dir) => runnerControl(identity, dir),
    // A VM that ended after a request to stop has obeyed it, unless its exit code shows an error.
    exitRecord: async (_dir, stopRequest, waitStatus) =>
      stopRequest === "stop" && (waitStatus === null || waitStatus.code === 0)
        ? { shutdown: "guest-shutdown", signal: null }
        : { shutdown: null, signal: null },
    readyLine: async (dir) =>
      (
        await readFile(join(dir.path, "booted/share/blixard/ready-line"), "utf8").catch(fallBack("", "absent"))
      ).trim() || null,
  });
}

async function prepare(runners: string, spec: VmSpec, uuid: string, dir: RunDir): Promise<VmCommand> {
  const runner = await findRunner(runners, spec);
  await rm(join(dir.path, "booted"), { force: true });
  await symlink(runner, join(dir.path, "booted"));
  const environment = { [uuidVariable]: uuid, BLIXARD_VM_NAME: spec.name };
  return { file: join(runner, "bin/microvm-run"), argv: [], environment, stdout: "console.log" };
}

/** Returns the path of the runner with all links resolved, so that later changes of `current` do not affect this VM. */
async function findRunner(runners: string, { name, image }: VmSpec): Promise<string> {
  for (const directory of [join(runners, image, "current"), join(runners, image)]) {
    const runner = await realpath(directory).catch(fallBack(null, "absent"));
    if (runner === null || !(await isExecutable(join(runner, "bin/microvm-run")))) continue;
    return runner;
  }
  throw new UserError("NOT_FOUND", `VM ${name}: this worker has no runner ${image}`, {
    next: `It must be at ${join(runners, image)}/current/bin/microvm-run, which must be executable.`,
  });
}

function runnerControl(identity: VmIdentity, dir: RunDir): VmControl {
  let asking = false;
  return {
    askToStop: async () => {
      if (asking) return;
      const script = join(dir.path, "booted/bin/microvm-shutdown");
      if (!(await isExecutable(script))) return terminateOnce(identity, dir);
      asking = true;
      const child = spawn(script, [], {
        cwd: dir.path,
        stdio: "ignore", // a script that reads stdin must not wait for ever
        shell: false,
        env: { PATH: "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin", LANG: "C", BLIXARD_VM_PID: String(identity.pid) },
      });
      child.unref();
      child.once("error", () => void terminateOnce(identity, dir));
      child.once("exit", () => (asking = false));
    },
    quit: async () => undefined, // SIGTERM follows
    status: async () => (processState(identity.pid)?.state === "T" ? "unresponsive" : "running"),
    pause: async () => undefined, // not supported
    resume: async () => undefined,
    close: () => undefined,
  };
}

async function isExecutable(path: string): Promise<boolean> {
  return access(path, constants.X_OK).then(() => true, fallBack(false, "absent", "denied"));
}
