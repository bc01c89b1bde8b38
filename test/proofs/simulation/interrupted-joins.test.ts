import { test } from "vitest";
import { playInterruptedJoin } from "./interrupted-join.ts";
import { expectValidResult } from "./valid-result.ts";

/**
 * Each of these nodes has an entry that adds it and was never committed. The seeds differ in who dies, and in whether
 * the joining node gets a snapshot before it is added again.
 */
test.for([4, 11, 57])("a node joins although its first request was lost (seed %i)", (seed) =>
  expectValidResult(playInterruptedJoin(seed)),
);
