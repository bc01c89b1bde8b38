import { expect, test } from "vitest";
import { changedCatalogue, mostCatalogued } from "../../../../src/core/state-machine/model/disks/backup-catalogue.ts";
import type { BackupJob } from "../../../../src/core/retention/job.ts";
import { catalogueChange } from "../../../../src/core/retention/lost-backups.ts";

const dayMs = 86_400_000;
const takenMsOf = (name: string): number => Number(name) * dayMs;
const days = (count: number): string[] => Array.from({ length: count }, (_, at) => String(at + 1));

/** The name of each file is its day. */
function change(present: readonly string[], names: readonly string[], settings = {}, of = "id/1") {
  const job = { scheduleId: "id/1", catalogue: { of, names }, settings: { keep: {}, zone: "UTC", ...settings } };
  const files = present.map((name) => ({ name, takenMs: takenMsOf(name), base: null, isOwn: true })).reverse();
  return catalogueChange(job as BackupJob, { files, node: "n1", nowMs: 9_000 * dayMs, takenMsOf });
}

test("a missing file is lost, unless the retention would not keep it", () => {
  expect(change(["2", "4", "5"], days(4))).toEqual({ of: "id/1", added: ["5"], lost: ["1", "3"] });
  expect(change(["4", "5"], days(5), { keep: { latest: 3 } })).toEqual({
    of: "id/1",
    dropped: ["1", "2"],
    lost: ["3"],
  });
});

test("the catalogue of another epoch, or of another worker's local folder, is built anew", () => {
  expect(change(["3"], days(3), {}, "id/0")).toEqual({ of: "id/1", added: ["3"] });
  expect(change(["3"], days(3), { local: true }, "id/1 n2")).toEqual({ of: "id/1 n1", added: ["3"] });
});

test("a file that was pruned during the run is no loss", () => {
  const reported = change(["3"], days(3));
  expect(changedCatalogue({ of: "id/1", names: ["2", "3"] }, reported)).toEqual({
    catalogue: { of: "id/1", names: ["3"] },
    lost: ["2"],
  });
});

test("a schedule that keeps everything has a bounded catalogue, with its oldest and its newest file", () => {
  let names: readonly string[] = [];
  for (let count = 1; count <= 400; count++)
    ({ names } = changedCatalogue({ of: "id/1", names }, change(days(count), names)).catalogue);
  expect([names.length, names[0], names.at(-1)]).toEqual([mostCatalogued, "1", "400"]);
  expect(change(days(400).slice(1), names).lost).toEqual(["1"]);
});
