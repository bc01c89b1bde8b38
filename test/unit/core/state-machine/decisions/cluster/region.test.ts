/** The preferred region in the replicated state (row G5). */

import { expect, test } from "vitest";
import { preferredRegionOf } from "../../../../../../src/core/state-machine/decisions/cluster/region.ts";
import { StateLog } from "../../state-log.ts";

test("a region is preferred until another one is, or none", () => {
  const log = StateLog.started(5);
  const results = ["eu", "eu", "us", undefined].map((region) => {
    const { changed } = log.accept<{ changed: boolean }>({ kind: "region-prefer", ...(region && { region }) });
    return [changed, preferredRegionOf(log.state)];
  });
  expect(results).toEqual([
    [true, "eu"],
    [false, "eu"],
    [true, "us"],
    [true, ""],
  ]);
});
