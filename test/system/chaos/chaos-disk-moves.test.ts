/** Disks move while daemons and guests die (row D3). `npm run chaos -- --volumes --deaths N` runs longer. */

import { expect, it } from "vitest";
import type { VolumeReport } from "../../chaos/volume-run.ts";
import { optionalPart } from "../../skips/optional-part.ts";
import { seed } from "../../seeds.ts";
import { chaos } from "../support/chaos-program.ts";
import { missingForQemu } from "../support/qemu-here.ts";

const withQemu = optionalPart("the disk of a guest under QEMU moves while guests are killed", missingForQemu());

it(`no flushed block is lost if a disk moves while daemons and guests are killed (seed ${seed})`, async () => {
  const driver = withQemu ? "qemu" : "process";
  // The five deaths are of all kinds. A second VM would add only the processor time of its boots.
  const report = await chaos<VolumeReport>(["--volumes", "--deaths", "5", "--vms", "1", "--driver", driver]);
  expect(report.problems).toEqual([]);
  expect(report.moves).toBeGreaterThan(0);
  expect(report.flushed).toBeGreaterThan(0);
}, 900_000);
