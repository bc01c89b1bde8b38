/**
 * A cluster with the pool `big`, and the content of its volumes as Ceph's admin reads it. A *picture* has a character
 * for each MiB: `.` for zeros, `L` for the image `loader`, the letter that fills it, or `?` for anything else.
 */

import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";

import { TestCeph } from "./ceph.ts";
import type { Cluster } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import { programDirectory } from "./program-directory.ts";
import type { Json, Outcome } from "./program.ts";
import type { Run } from "./run.ts";
import type { LaunchOptions } from "./test-node.ts";
import { importLoader, mib, waitMs, withTestMonitor, WrittenVm } from "./written-vm.ts";

export const until = (what: string, check: () => Promise<unknown>): Promise<unknown> =>
  eventually(() => check().then(() => true), waitMs, what);

/** Writes the letters and dots of a picture to the disk that begins at `offsetMib`. A space leaves its MiB alone. */
export function draw(vm: WrittenVm, picture: string, offsetMib = 0): Promise<void> {
  const writes = [...picture].flatMap((letter, index) =>
    letter === " " ? [] : [`write ${letter === "." ? "-z -u" : `-P ${letter.charCodeAt(0)}`} ${index}M 1M`],
  );
  return vm.io([...writes, "flush"], offsetMib);
}

export class CephDisks {
  readonly ceph: TestCeph;
  readonly cluster: Cluster;
  readonly #directory: string;

  private constructor(ceph: TestCeph, cluster: Cluster, directory: string) {
    this.ceph = ceph;
    this.cluster = cluster;
    this.#directory = directory;
  }

  /** Call `ceph.end` in `afterAll`. */
  static async start(run: Run, workers: number, options: LaunchOptions = {}): Promise<CephDisks> {
    const { directory } = run;
    writeFileSync(join(programDirectory(directory), "rbd"), stallingRbd(directory), { mode: 0o755 });
    const forming = run.cluster(workers, { ...withTestMonitor(directory), ...options });
    const [ceph, cluster] = await Promise.all([TestCeph.start(), forming]);
    await cluster.work("--cpus", "16", "--memory", "1024", "--disk", "512");
    await cluster.any.json(["pool", "add", "big", ...ceph.flags]);
    await importLoader(cluster.any, directory);
    return new CephDisks(ceph, cluster, directory);
  }

  give(line: string): Promise<Json> {
    return this.cluster.any.json(patientWords(line));
  }

  attempt(line: string): Promise<Outcome> {
    return this.cluster.any.cli(wordsOf(line));
  }

  /** Creates a running VM whose disk has this picture, which begins with `L`. */
  async create(name: string, picture: string, flags = "--storage big --node n1"): Promise<WrittenVm> {
    const settings = `--offline --stop-timeout 1s --timeout ${waitMs}ms ${flags}`.split(" ");
    const vm = await WrittenVm.create(this.cluster, name, picture.length, ...settings);
    await draw(vm, picture.replaceAll(/[L.]/g, " "));
    return vm;
  }

  /** Returns POOL/NAMESPACE/IMAGE of the images of a VM; by default of all VMs. */
  async images(uuid = "", pool: string = this.ceph.pool): Promise<readonly string[]> {
    const objects = await this.ceph.admin("rados", "-p", pool, "--all", "ls");
    const found = objects.matchAll(new RegExp(`^(\\S+)\\trbd_id\\.(vm-${uuid}\\S+)$`, "gm"));
    return [...found].map(([, namespace, image]) => `${pool}/${namespace}/${image}`).sort();
  }

  /** Waits until a VM has exactly one image. */
  async imageOf(name: string, pool?: string): Promise<string> {
    const { uuid } = await this.cluster.vm(name);
    const only = () => this.images(uuid, pool).then((images) => images.length === 1 && images[0]);
    return eventually(only, waitMs, `${name} has one image`);
  }

  async contentOf(spec: string): Promise<Buffer> {
    const file = join(this.ceph.directory, "exported.raw");
    rmSync(file, { force: true });
    await this.ceph.admin("rbd", "export", "--no-progress", spec, file);
    return readFileSync(file);
  }

  async inCeph(name: string, snapshot?: string): Promise<string> {
    const image = await this.imageOf(name);
    return this.pictureOf(await this.contentOf(snapshot === undefined ? image : `${image}@${snapshot}`));
  }

  async inFiles(name: string, snapshot?: string): Promise<string> {
    const { ownerName, uuid } = await this.cluster.vm(name);
    const file = snapshot === undefined ? "disk.raw" : `snapshots/${snapshot}.raw`;
    return this.pictureOf(readFileSync(join(this.cluster.node(ownerName).dataDir, "vms", uuid, file)));
  }

  /** Restores a backup into files, which is cheap, and returns its picture. */
  async inBackup(path: string): Promise<string> {
    await this.give(`vm restore ${path} --name probe --storage default --node ${this.cluster.any.name}`);
    return this.inFiles("probe").finally(() => this.give("vm delete probe --yes --wait"));
  }

  pictureOf(content: Buffer): string {
    const loader = readFileSync(join(this.#directory, "loader.raw"));
    return Array.from({ length: content.length / mib }, (_, index) => {
      const chunk = content.subarray(index * mib, (index + 1) * mib);
      if (!chunk.equals(Buffer.alloc(mib, chunk[0]))) return chunk.equals(loader) ? "L" : "?";
      return chunk[0] === 0 ? "." : chunk.toString("latin1", 0, 1);
    }).join("");
  }

  /** Returns names and times. */
  async snapshotsOf(name: string): Promise<readonly string[]> {
    const { snapshots } = await this.give(`snapshot list ${name}`);
    return snapshots.map(({ snapshot, created }: Json) => `${snapshot} ${created}`);
  }

  async holdsAreGone(name: string): Promise<void> {
    const image = await this.imageOf(name);
    await until(`${name} has no temporary snapshot`, async () =>
      expect(await this.ceph.admin("rbd", "snap", "ls", image)).not.toContain("hold."),
    );
  }

  /** Deletes all VMs, and waits until Ceph has no image of them. */
  async reset(): Promise<void> {
    await this.cluster.reset();
    await until("all images are deleted", async () =>
      expect(await this.ceph.admin("rbd", "namespace", "ls", this.ceph.pool)).toBe(""),
    );
  }

  /**
   * Calls `begin`, and then `meanwhile` when a daemon runs `rbd` with this text in its arguments. That request waits
   * until `meanwhile` has ended. It is then sent only if its daemon still runs.
   */
  async atRequest<T>(text: string, begin: () => Promise<T>, meanwhile: () => Promise<unknown>): Promise<T> {
    const stalled = join(this.#directory, "stalled");
    writeFileSync(join(this.#directory, "stall-at"), `${text}\n`);
    const result = begin();
    await eventually(() => existsSync(stalled), waitMs, `a daemon runs rbd with ${text}`);
    await meanwhile().finally(() => rmSync(stalled));
    return result;
  }
}

/** A change of disks waits until Ceph and the guest have it, which can take more than the 10 s of a request. */
export function patientWords(line: string): readonly string[] {
  const changesDisks = /^(?:vm resize|volume (?:create|attach|detach)) /.test(line) && !/--(?:wait|timeout)/.test(line);
  return wordsOf(changesDisks ? `${line} --timeout ${waitMs}ms` : line);
}

function wordsOf(line: string): readonly string[] {
  return line.replace("--wait", `--wait --timeout ${waitMs}ms`).split(" ");
}

/** Its parent is `timeout`, whose parent is the daemon. */
function stallingRbd(directory: string): string {
  return `#!/bin/sh
if [ -s '${directory}/stall-at' ] && read -r text <'${directory}/stall-at'; then
  case "$*" in *"$text"*)
    read -r _ _ _ daemon _ </proc/$PPID/stat
    mv '${directory}/stall-at' '${directory}/stalled'
    while [ -e '${directory}/stalled' ]; do sleep 0.1; done
    [ -e /proc/$daemon ] || exit 1
  esac
fi
PATH='${process.env["PATH"]}' exec rbd "$@"
`;
}
