/**
 * Whichever copy of a disk is damaged, and whatever happens next, the good data survives (row D2). A run plays a seeded
 * sample of the table; BLIXARD_DAMAGE=all plays all of it, and any other value the cells that match it.
 */

import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { Chance } from "../../../src/sim/world/chance.ts";
import { seed } from "../../seeds.ts";
import { type Cluster, steadyLeader } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import {
  createMarkedVm,
  damages,
  diskOf,
  goodFiles,
  importMarkedImage,
  isGood,
  waits,
} from "../support/marked-disk.ts";
import { endProcessesIn } from "../support/own-processes.ts";
import { missingForQemu } from "../support/qemu-here.ts";
import { useRun } from "../support/run.ts";

const actions = ["start", "move to the copy", "move elsewhere", "scrub", "backup", "failover"] as const;

interface Cell {
  readonly copy: "primary" | "second";
  readonly damage: keyof typeof damages;
  readonly state: "stopped" | "running";
  readonly action: (typeof actions)[number];
}

const swapsCopies = ({ action }: Cell): boolean => action === "move to the copy" || action === "failover";
const titleOf = ({ copy, damage, state, action }: Cell): string => `${copy} copy ${damage}, VM ${state}, ${action}`;

const table = (["primary", "second"] as const)
  .flatMap((copy) => (Object.keys(damages) as Cell["damage"][]).map((damage) => ({ copy, damage })))
  .flatMap((cell) => (["stopped", "running"] as const).map((state) => ({ ...cell, state })))
  .flatMap((cell) => actions.map((action): Cell => ({ ...cell, action })))
  .filter(({ state, action }) => state === "running" || action !== "scrub")
  // Only checksums could show this damage (docs/reference/damage.md).
  .filter(
    (cell) => !(cell.copy === "second" && cell.damage === "changed" && cell.state === "stopped" && swapsCopies(cell)),
  );

/** Has each action once, with each kind of damage at least once. */
function chosenCells(): readonly Cell[] {
  const wanted = process.env["BLIXARD_DAMAGE"];
  if (wanted !== undefined) return table.filter((cell) => wanted === "all" || new RegExp(wanted).test(titleOf(cell)));
  const chance = new Chance(seed);
  const kinds = Object.keys(damages);
  const first = chance.below(4);
  return actions.map((action, place) =>
    chance.pick(table.filter((cell) => cell.action === action && cell.damage === kinds[(first + place) % 4])),
  );
}

const run = useRun();
let cluster: Cluster;
const give = (line: string, ...more: string[]) => cluster.any.cli([...line.split(" "), ...more]);
const must = (line: string, ...more: string[]) => cluster.any.json([...line.split(" "), ...more]);
const until = (holds: () => Promise<boolean>, what: string) => eventually(holds, 180_000, what);
const isNamed = async (): Promise<boolean> =>
  (await give("cluster health --members")).stderr.includes("a disk of VM db was found damaged");

/** The command may be refused. */
async function act({ action, state, damage }: Cell, holder: string): Promise<void> {
  const live = state === "running" ? ["--live"] : [];
  if (action === "start") await give(state === "running" ? "vm restart db --force" : "vm start db", ...waits);
  if (action === "move to the copy") await give(`vm migrate db --to ${holder}`, ...live, ...waits);
  if (action === "move elsewhere") await give(`vm migrate db --to ${holder === "n2" ? "n3" : "n2"}`, ...live, ...waits);
  if (action === "scrub") await until(isNamed, "the damage is noticed");
  if (action === "backup") await backUp(damage);
  if (action === "failover") await loseOwner(state);
}

async function backUp(damage: Cell["damage"]): Promise<void> {
  const file = join(run.directory, "db.vmbackup");
  if ((await give("vm backup db", file, "--replace")).status !== 0 || damage === "changed") return;
  const { vm } = await must("vm restore", file, "--name", "again");
  expect(isGood(diskOf(cluster.node(vm.ownerName), vm.uuid)), "the backup has the good data").toBe(true);
  await must("vm delete again --yes", ...waits);
}

async function loseOwner(state: Cell["state"]): Promise<void> {
  const lost = cluster.node("n1");
  await lost.kill9();
  await endProcessesIn(lost.dataDir);
  await until(async () => (await must("worker status n1")).health === "failed", "n1 has failed");
  // A stopped VM stays on its worker until it is started.
  if (state === "stopped") await give("vm start db");
  const isOver = async (): Promise<boolean> => {
    const { ownerName, secondCopy } = await cluster.vm("db");
    return ownerName !== "n1" || secondCopy.state !== "in-sync";
  };
  await until(isOver, "the copy has taken over, unless it was excluded");
  await cluster.revive();
  await cluster.workersAreHealthy();
}

/** Returns whether some worker must have noticed the damage by the end. */
function mustBeNoticed(cell: Cell): boolean {
  const { copy, damage, state } = cell;
  return damage !== "changed" || state === "running" || (copy === "primary" && !swapsCopies(cell));
}

describe.skipIf(missingForQemu("qemu-nbd") !== null)(`damaged copies, seed ${seed}`, () => {
  beforeAll(async () => {
    cluster = await run.cluster(3, { flags: [...(steadyLeader.flags ?? []), "--scrub-every", "2s"] });
    await cluster.work("--cpus", "8", "--memory", "1024", "--disk", "1024");
    await importMarkedImage(cluster, run.directory);
  });

  test.for(chosenCells().map((cell) => [titleOf(cell), cell] as const))("%s", async ([, cell]) => {
    await cluster.reset();
    const uuid = await createMarkedVm(cluster, "db", "--replicas", "2");
    const holder = (await cluster.vm("db")).secondCopy.worker;
    if (cell.state === "stopped") await must("vm kill db", ...waits);
    damages[cell.damage](diskOf(cluster.node(cell.copy === "primary" ? "n1" : holder), uuid));
    // Only a scrub notices changed bytes in a file that is in use.
    if (cell.damage === "changed" && cell.state === "running") await until(isNamed, "the scrub has found it");
    await act(cell, holder);
    expect(goodFiles(cluster, uuid)).not.toEqual([]);
    if (cell.state === "running" && mustBeNoticed(cell)) await until(isNamed, "the damage is noticed");

    await until(async () => (await cluster.vm("db")).moving === undefined, "no move is under way");
    const { status, stderr } = await give("vm start db", ...waits);
    if (status !== 0) {
      // The machine was lost after the copy was damaged, so the good data is that of the former owner.
      expect([cell.copy, cell.action], stderr).toEqual(["second", "failover"]);
      expect(stderr).toContain("`blixard vm clone db NEW-NAME --from n1`");
      expect(isGood(diskOf(cluster.node("n1"), uuid))).toBe(true);
    } else {
      const isRepaired = async (): Promise<boolean> => {
        const { observed, ownerName, secondCopy } = await cluster.vm("db");
        const files = [ownerName, secondCopy.worker].map((name) => diskOf(cluster.node(name), uuid));
        return (
          observed === "running" && secondCopy.state === "in-sync" && (cell.damage === "changed" || files.every(isGood))
        );
      };
      await until(isRepaired, "the VM runs with two copies in sync");
    }
    expect(goodFiles(cluster, uuid)).not.toEqual([]);
    const isLogged = cluster.nodes.some(({ log }) => new RegExp(`a disk is damaged.*${uuid}`).test(log));
    if (mustBeNoticed(cell) || isLogged) expect(await isNamed()).toBe(true);
  });
});
