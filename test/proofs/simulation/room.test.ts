/** Row W3 with new seeds: see `creates-at-once.ts`. */

import { test } from "vitest";
import { Chance } from "../../../src/sim/world/chance.ts";
import { expectExactRoom } from "./creates-at-once.ts";

const seed = Number(
  process.env["BLIXARD_NEW_SEEDS"] ?? process.env["BLIXARD_SEED"] ?? Math.floor(Math.random() * 2 ** 31),
);

test.for([1, 2, 3, 4])(
  "100 creates at once against room for k give exactly k, part %i (BLIXARD_SEED)",
  { timeout: 600_000 },
  (part) => expectExactRoom(new Chance(seed).stream(`room ${part}`).below(2 ** 31)),
);
