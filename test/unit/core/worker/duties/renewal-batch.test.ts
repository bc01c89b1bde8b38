import { expect, test } from "vitest";
import type { PendingRenewal } from "../../../../../src/core/worker/duties/duty-event.ts";
import { RenewalBatch } from "../../../../../src/core/worker/duties/renewal-batch.ts";
import { StateLog, worker } from "../../state-machine/state-log.ts";

const first = { request: 0, epoch: 1, term: 1, receivedMs: 0 };

/** Makes the batch of a leader that has confirmed a renewal of each worker at time 0. */
function batchOf(workers: number, leaseMs = 20_000) {
  const log = StateLog.started();
  const batch = new RenewalBatch();
  for (let at = 1; at <= workers; at++) {
    const node = `w${at}`;
    log.accept(worker(node));
    log.accept({ kind: "lease-acquire", node, epoch: 0, leaseMs, killBudgetMs: 5_000 });
    batch.noteConfirmed({ ...first, node });
  }
  return {
    add: (node: string, receivedMs: number, more: Partial<PendingRenewal> = {}) =>
      batch.add({ ...first, node, receivedMs, ...more }, log.state),
    due: (nowMs: number) => batch.takeDue(nowMs).map(({ node }) => node),
  };
}

test.each([
  [4_000, 100],
  [20_000, 500],
  [600_000, 500],
])("renewals of leases of %i ms share a round %i ms after the first", (leaseMs, waitMs) => {
  const { add, due } = batchOf(8, leaseMs);
  add("w1", 1_000);
  add("w2", 1_050);
  expect(due(999 + waitMs)).toEqual([]);
  expect(due(1_000 + waitMs)).toEqual(["w1", "w2"]);
  add("w3", 1_600);
  expect(due(1_600)).toEqual([]);
});

test.each([
  ["in a new term", { term: 2 }],
  ["of a new lease", { epoch: 2 }],
  ["of a lease that is half over", { receivedMs: 10_000 }],
])("a renewal %s does not wait, and takes the others along", (_, more) => {
  const { add, due } = batchOf(8);
  add("w1", 9_900);
  add("w2", 9_990, more);
  expect(due(10_000)).toEqual(["w1", "w2"]);
});

test("in a small cluster no renewal waits", () => {
  const { add, due } = batchOf(7);
  add("w1", 2_000);
  expect(due(2_000)).toEqual(["w1"]);
});
