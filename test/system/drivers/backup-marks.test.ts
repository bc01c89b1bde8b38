/** What a backup lacks is known after an orderly stop and a live move, and never after anything doubtful (row D10). */

import { describe, expect, test } from "vitest";
import { Chance } from "../../../src/sim/world/chance.ts";
import { missingProgram } from "../../optional-programs.ts";
import { bundled } from "../../proofs/simulation/planted-sources.ts";
import { seed } from "../../seeds.ts";
import { doubtfulEvents, harmlessEvents, type BitmapEvent, play } from "./tracked-volume.ts";

const bitmaps = "drivers/qemu/disks/backup-bitmaps.ts";
const storedBitmaps = "drivers/disks/snapshots/dirty-bitmaps.ts";

type Mistake = readonly [name: string, file: string, right: string, wrong: string, ...events: BitmapEvent[]];

// prettier-ignore
const mistakes: readonly Mistake[] = [
  ["a start does not compare the stamp", bitmaps,
    "(await presentStamp(this.#dir)) !== bitmaps.anchor", "false", "write before the daemon connects"],
  ["the stamp lacks the time", storedBitmaps, "`${ino} ${size} ${mtimeNs}`", "`${ino} ${size}`", "write at rest"],
  ["the stamp lacks the inode", storedBitmaps, "`${ino} ${size} ${mtimeNs}`", "`${size} ${mtimeNs}`", "replaced file"],
  ["the marks stay while the guest runs", storedBitmaps, "await unlink(join(dir.path, restingFile));", "", "power cut"],
  ["a backup at rest does not compare the stamp", storedBitmaps,
    "stored?.anchor === anchor &&", "stored !== null &&", "write and backup at rest"],
  ["inherited marks lack the later writes", bitmaps,
    "withWrites(inherited, await this.#export.read(inherited.anchor, bytes)).holds", "inherited.holds", "restart"],
  ["a move lacks the writes during the transfer", bitmaps,
    "withWrites(earlier, await this.#export.read(name, earlier.bytes))", "earlier", "live move"],
  ["a bypass keeps the marks", bitmaps,
    "for (const name of await this.#names()) await this.#remove(name);", "", "restart", "bypass"],
];

describe.skipIf(missingProgram("qemu-system-x86_64") !== null)(`with real QEMUs (seed ${seed})`, () => {
  test("each backup gets exactly the changed blocks after a stop, a move or a daemon restart", async () => {
    await play(seed, harmlessEvents);
  });

  test("the changed blocks are unknown after a kill, a power cut, a resize or a foreign write", async () => {
    await play(seed, doubtfulEvents);
  });

  test("the same holds in random order", async () => {
    const chance = new Chance(seed);
    const events = Array.from({ length: Number(process.env["BLIXARD_EVENTS"] ?? 20) }, () =>
      chance.pick<BitmapEvent>(chance.below(4) === 0 ? doubtfulEvents : harmlessEvents),
    );
    await play(seed, events, 256);
  });

  test("the marks of 2 TiB outlive a stop and a move", async () => {
    await play(seed, ["restart", "live move"], 2 * 2 ** 20);
  });

  test("below level 7, the marks end with their QEMU", async () => {
    await play(seed, ["nothing", "restart", "live move"], 64, false);
  });

  test.for(mistakes)("a planted mistake is found: %s", async ([, file, right, wrong, ...events]) => {
    const mistake = { file, right, wrong, caughtBy: [] };
    const planted = await bundled<{ play: typeof play }>("test/system/drivers/tracked-volume.ts", mistake);
    await expect(planted.play(seed, events)).rejects.toThrow("wrong marks");
  });
});
