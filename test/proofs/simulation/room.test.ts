/** Row W3 with new seeds: see `creates-at-once.ts`. */

import { test } from "vitest";
import { Chance } from "../../../src/sim/world/chance.ts";
import { searchSeed as seed } from "../../seeds.ts";
import { expectExactRoom } from "./creates-at-once.ts";

test.for([1, 2, 3, 4])(
  "100 creates at once against room for k give exactly k, part %i (BLIXARD_SEED)",
  { timeout: 600_000 },
  (part) => expectExactRoom(new Chance(seed).stream(`room ${part}`).below(2 ** 31)),
);
