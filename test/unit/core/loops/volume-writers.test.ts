/** The requests of the daemon for turns on a volume in Ceph. */

import { expect, test } from "vitest";
import type { CephVolumeRecord } from "../../../../src/core/state-machine/model/disks/ceph-volume-record.ts";
import type { Timers } from "../../../../src/core/loops/ports.ts";
import { VolumeWriters } from "../../../../src/core/loops/volume-writers.ts";
import type { VmEvent } from "../../../../src/core/worker/vms/event.ts";

const volume = { image: "vm-1", turn: 5 } as CephVolumeRecord;

function setUp() {
  const events: VmEvent[] = [];
  const timers = { nextTurn: (work: () => void) => void setImmediate(work) } as Timers;
  return { events, writers: new VolumeWriters((event) => events.push(event), timers) };
}

test("the steps of a turn name its beginning, and a refusal is an error with its code", async () => {
  const { events, writers } = setUp();
  const client = new AbortController();
  const begun = writers.begin("vm-1", client.signal);
  writers.carryOut({ kind: "answer-writer", id: 1, outcome: { ok: true, volume } });
  const fencingEpoch = await begun;
  // The process of the tool may still run, so only its caller ends the turn.
  client.abort();
  const admitted = Promise.resolve(fencingEpoch.admit(["a:0/1"]));
  writers.carryOut({ kind: "answer-writer", id: 2, outcome: { ok: false, code: "CONFLICT", message: "too late" } });
  await expect(admitted).rejects.toMatchObject({ code: "CONFLICT", message: "too late" });
  fencingEpoch.end();
  expect(events).toMatchObject([
    { ask: { kind: "begin" } },
    { ask: { kind: "admit", begun: 1 } },
    { ask: { kind: "end", begun: 1 } },
  ]);
});

test("a turn that is cancelled before it has begun is ended", async () => {
  const { events, writers } = setUp();
  await expect(Promise.resolve(writers.begin("vm-1", AbortSignal.abort()))).rejects.toThrow("cancelled");
  expect(events.at(-1)).toMatchObject({ ask: { kind: "end", begun: 1 } });
});

test("a daemon that stops fails open and further requests", async () => {
  const { writers } = setUp();
  const open = writers.drop("vm-1");
  writers.stop();
  for (const pending of [open, writers.drop("vm-1")])
    await expect(Promise.resolve(pending)).rejects.toMatchObject({ code: "UNREACHABLE" });
});
