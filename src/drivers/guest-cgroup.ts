/**
 * The cgroup that a guest has for itself, in the hierarchy of cgroup v2. It lies below the cgroup in which the guest
 * has started, so its guard is not frozen with it. It enables no controller, so all limits stay as they are.
 */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";

import { cgroupDirectory, cgroupOf, guestCgroupOf, guestCgroupPrefix, removeGuestCgroup } from "../base/os/cgroups.ts";
import { fallBack, ignore, recover, tryOr } from "../base/os/expected-errors.ts";
import type { VmIdentity } from "./driver.ts";

export class GuestCgroup {
  readonly path: string;
  readonly #pid: number;

  constructor(path: string, pid: number) {
    this.path = path;
    this.#pid = pid;
  }

  /** Makes the cgroup unless it exists, and leaves the process where it is. Null: this daemon cannot have a freezer. */
  static async make({ pid, uuid }: Pick<VmIdentity, "pid" | "uuid">): Promise<GuestCgroup | null> {
    const own = guestCgroupOf(pid);
    if (own?.endsWith(`${uuid}-${pid}`) === true) return new GuestCgroup(own, pid);
    const parent = cgroupDirectory(cgroupOf(pid));
    if (parent === null) return null;
    const path = join(parent, `${guestCgroupPrefix}${uuid}-${pid}`);
    const isMade = await mkdir(path)
      .catch(recover(undefined, "EEXIST"))
      .then(() => true, fallBack(false, "absent", "denied", "EROFS", "EAGAIN"));
    if (!isMade) return null;
    // Linux has the freezer from version 5.2 on.
    if (existsSync(join(path, "cgroup.freeze"))) return new GuestCgroup(path, pid);
    removeGuestCgroup(path);
    return null;
  }

  get hasGuest(): boolean {
    return basename(cgroupOf(this.#pid)) === basename(this.path);
  }

  /** Whether somebody has asked for the freeze, and nobody has ended it or taken the guest out. */
  get isHeld(): boolean {
    return this.#read("cgroup.freeze") === "1\n" && this.hasGuest;
  }

  /** Whether the kernel confirms that no thread runs. */
  get isFrozen(): boolean {
    return this.isHeld && /^frozen 1$/m.test(this.#read("cgroup.events"));
  }

  /** Moves the guest and its descendants here. Kernel threads stay where they are. */
  async enter(pid = this.#pid): Promise<void> {
    await writeFile(join(this.path, "cgroup.procs"), String(pid), { flag: "r+" }).catch(ignore("process-ended"));
    for (const child of await childrenOf(pid)) await this.enter(child);
  }

  setFrozen(isFrozen: boolean): void {
    writeFileSync(join(this.path, "cgroup.freeze"), isFrozen ? "1" : "0", { flag: "r+" });
  }

  #read(file: string): string {
    return tryOr(() => readFileSync(join(this.path, file), "utf8"), fallBack("", "absent", "ENODEV"));
  }
}

async function childrenOf(pid: number): Promise<readonly number[]> {
  const threads = await readdir(`/proc/${pid}/task`).catch(fallBack([], "process-ended"));
  const read = (thread: string): Promise<string> =>
    readFile(`/proc/${pid}/task/${thread}/children`, "utf8").catch(fallBack("", "process-ended"));
  return ((await Promise.all(threads.map(read))).join(" ").match(/\d+/g) ?? []).map(Number);
}
