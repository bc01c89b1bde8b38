/**
 * Failovers of a VM on Ceph whose former owner continues later. Its guest rewrites a journal of all its boots many
 * times a second (`journalDisk`). So a lost write shortens the journal, and a late one removes the newest boot.
 */

import { strict as assert } from "node:assert";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { cutLinks, repairLinks } from "../../chaos/loopback-cuts.ts";
import { continues, type Journal, journalDisk, journalOn } from "./boot-disk.ts";
import { eventsIn, OpenedImage, roundsIn } from "./ceph-vm.ts";
import type { TestCeph } from "./ceph.ts";
import { suspendKeepers } from "../../conformance/vm/keepers.ts";
import type { Cluster } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import { thawByForce } from "./freezer-here.ts";
import { isAlive, killIfThere, processesIn } from "./own-processes.ts";
import type { Json } from "./program.ts";
import type { TestNode } from "./test-node.ts";

/**
 * - `frozen`: daemon, watchdog, guard and QEMU stand still, as on a machine that is suspended.
 * - `unguarded`: the same without QEMU, so no lease ends the guest, and it writes while the next one starts.
 * - `cut off`: the daemon reaches Ceph, but no other node. This needs `withOwnGroup`, and a network namespace.
 * - `thawed by force`: the daemon stands still, so the guest is frozen with its lease. After the failover, it is
 * thawed.
 */
export type OwnerFault = "frozen" | "unguarded" | "cut off" | "thawed by force";

const name = "journal";
const waitMs = 180_000;

export class FailingOwners {
  readonly #cluster: Cluster;
  readonly #ceph: TestCeph;
  #journal: Journal = [];

  private constructor(cluster: Cluster, ceph: TestCeph) {
    this.#cluster = cluster;
    this.#ceph = ceph;
  }

  /** The cluster has three workers, and the pool `big`. */
  static async create(cluster: Cluster, ceph: TestCeph, directory: string): Promise<FailingOwners> {
    const file = join(directory, "journal.raw");
    writeFileSync(file, journalDisk());
    await cluster.any.json(["image", "import", file, "--name", name, "--memory", "32"]);
    await cluster.any.json(["vm", "create", name, "--image", name, "--storage", "big", "--offline", "--wait"]);
    return new FailingOwners(cluster, ceph);
  }

  /** Throws if a flushed write is lost, or if the former guest writes after the next one has begun. */
  async failOver(fault: OwnerFault): Promise<void> {
    const cluster = this.#cluster;
    const { pid, uuid, ownerName } = await cluster.vmWithPid(name);
    const former = cluster.node(ownerName);
    const others = cluster.live.filter((node) => node !== former);
    const [witness = former] = others;
    const directory = join(former.dataDir, "vms", uuid);
    const image = new OpenedImage(this.#ceph, pid);
    const boots = journalOn(await image.content()).length;

    const repair = await cause(fault, former, others, pid, directory);
    try {
      const runsElsewhere = async (): Promise<Json> => {
        const vm = await cluster.vm(name, witness);
        return vm.ownerName !== ownerName && vm.observed === "running" && vm;
      };
      const next = cluster.node((await eventually(runsElsewhere, waitMs, "the VM fails over")).ownerName);
      // The next guest would hide a late write with its own.
      await witness.json(["vm", "pause", name, "--wait"]);
      const before = await image.content();
      const journal = journalOn(before);
      assert.ok(continues(journal, this.#journal), "the writes of earlier guests are there");
      assert.equal(journal.length, boots + 1, "the next guest has booted once, and has written last");
      assert.ok((journal.at(-1)?.rounds ?? 0) >= roundsIn(join(next.dataDir, "vms", uuid)), "its writes are there");
      const flushed = roundsIn(directory);
      assert.ok((journal.at(-2)?.rounds ?? 0) >= flushed, `the ${flushed} flushed writes are there`);
      this.#journal = journal;

      if (fault !== "cut off") {
        // Its guard would kill it before it can try to write.
        const keepers = fault === "thawed by force" ? processesIn(directory).filter((it) => it.pid !== pid) : [];
        for (const keeper of keepers) killIfThere(keeper.pid, "SIGSTOP");
        if (fault === "thawed by force") thawByForce(pid);
        else killIfThere(pid, "SIGCONT");
        const hasTried = (): boolean =>
          eventsIn(directory).includes("BLOCK_IO_ERROR") || roundsIn(directory) > flushed + 1;
        await eventually(hasTried, waitMs, "the former guest tries to write");
        for (const keeper of keepers) killIfThere(keeper.pid, "SIGCONT");
      }
      repair();
      await eventually(() => !isAlive(pid), waitMs, "the former QEMU ends");
      await cluster.workersAreHealthy();
      assert.ok((await image.content()).equals(before), "the former guest has written nothing");
    } finally {
      repair();
    }
    await witness.json(["vm", "resume", name, "--wait"]);
  }
}

/** Returns the function that ends the fault. */
async function cause(
  fault: OwnerFault,
  node: TestNode,
  others: readonly TestNode[],
  qemu: number,
  directory: string,
): Promise<() => void> {
  if (fault === "cut off") {
    cutLinks(node, others);
    return repairLinks;
  }
  node.pause();
  if (fault === "thawed by force") return () => node.resume();
  await suspendKeepers(directory);
  const pids = processesIn(node.dataDir).map(({ pid }) => pid);
  const stopped = fault === "frozen" ? pids : pids.filter((pid) => pid !== qemu);
  for (const pid of stopped) killIfThere(pid, "SIGSTOP");
  return () => {
    for (const pid of stopped.splice(0)) killIfThere(pid, "SIGCONT");
    node.resume();
  };
}
