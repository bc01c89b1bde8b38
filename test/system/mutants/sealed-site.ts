/**
 * Machines whose daemons can harm only their own run.
 *
 * A mutant runs as root, and may delete any path or signal any process id. So each machine has its own processes and
 * mounts, and its daemon its own session, which a signal to a process group cannot leave. All file systems are
 * read-only, except the directory of the run and one cgroup. The size of files is limited. The caller provides a
 * network namespace. The judge stays outside, where no mutant can reach it.
 */

import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readlinkSync, rmdirSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { cgroupDirectory, cgroupOf } from "../../../src/base/os/cgroups.ts";
import { DamageSite, missingForSite } from "../../chaos/damage-site.ts";
import { missingProgram } from "../../optional-programs.ts";
import { patientLeases, shortLeases, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { missingForFreezer } from "../support/freezer-here.ts";
import type { TestNode } from "../support/test-node.ts";
import { directoryVariable } from "./daemon-switch.ts";

const sealScript = fileURLToPath(new URL("seal.sh", import.meta.url));
const largestFileBytes = 2 ** 30;

/** Returns why this machine cannot run mutants of the drivers, or null. */
export function missingForSealedSite(): string | null {
  return missingForSite() ?? missingProgram("ip", "findmnt", "setsid", "prlimit") ?? missingForFreezer();
}

export class SealedSite extends DamageSite {
  override readonly leases: DamageSite["leases"];
  readonly #cgroup = join(cgroupDirectory(cgroupOf(process.pid))!, basename(this.directory));
  /** The commands that enter a sealed machine. They differ for each boot. */
  readonly #sealed = new Set<string>();

  /** A lease that outlasts the run keeps a busy machine from ending a guest. */
  constructor(program: string, leases: "short" | "long") {
    super();
    this.program = program;
    const short = shortLeases();
    this.leases = leases === "short" ? short : { ...short, flags: [...steadyLeader.flags!, ...patientLeases.flags!] };
  }

  override async boot(node: TestNode): Promise<readonly string[]> {
    const enter = await super.boot(node);
    const cgroup = join(this.#cgroup, node.name);
    const temporary = join(this.directory, "tmp");
    if (!this.#sealed.has(enter.join())) {
      for (const path of [cgroup, temporary]) mkdirSync(path, { recursive: true });
      const seal = ["sh", sealScript, this.directory, cgroup, readlinkSync("/proc/self/ns/mnt")];
      execFileSync(enter[0]!, [...enter.slice(1), ...seal]);
      this.#sealed.add(enter.join());
    }
    const joinCgroup = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', cgroup];
    const limits = ["setsid", "prlimit", `--fsize=${largestFileBytes}`];
    const environment = ["env", `TMPDIR=${temporary}`, `${directoryVariable}=${this.directory}`];
    return [...joinCgroup, ...enter, ...limits, ...environment];
  }

  override async close(): Promise<void> {
    await super.close();
    if (this.#sealed.size > 0) await eventually(() => removeCgroup(this.#cgroup), 60_000, "the cgroups are empty");
  }
}

function removeCgroup(path: string): true {
  for (const entry of readdirSync(path, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(join(path, entry.name));
  rmdirSync(path);
  return true;
}
