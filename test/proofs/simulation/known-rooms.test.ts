/** Row W3 with seeds that are always the same: see `creates-at-once.ts`. */

import { test } from "vitest";
import { expectExactRoom } from "./creates-at-once.ts";

test.for([1, 2, 3, 4])("100 creates at once against room for k give exactly k, seed %i", { timeout: 600_000 }, (seed) =>
  expectExactRoom(seed),
);

test(
  "a leader that replaced its entries by a snapshot answers requests again (seed 523065969)",
  { timeout: 600_000 },
  () => expectExactRoom(523065969),
);
