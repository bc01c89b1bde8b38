import { describe, expect, test } from "vitest";
import type { VmLife } from "../../../../../src/cli/checks/audit-page/vm-lives.ts";
import { alice, bob, n1, n2, n3, SampleEvents, summaryOf, uuidOf } from "../../../audit/page/sample-events.ts";
import { checkpointAfter, linesOf } from "../../../audit/page/sample-traces.ts";

const livesOf = ({ events }: SampleEvents): readonly VmLife[] => summaryOf(events).vms.lives;
const failoversOf = ({ events }: SampleEvents) => summaryOf(events).failovers.all.items;

/** Returns the node and the entries of each run. */
function runsOf({ endedRuns, openRun: open }: VmLife): unknown[][] {
  return [...endedRuns.items, ...(open ? [open] : [])].map(({ node, from, until }) => [
    node,
    from?.index,
    until?.index,
  ]);
}

describe("the life of a VM", () => {
  test("has a run for each node, through a live migration, a failover and a stop", () => {
    const story = new SampleEvents()
      .start()
      .entry("moved", { node: n2 })
      .fail(n2)
      .entry("moved pending", { node: n3 })
      .entry("running", { node: n3 })
      .entry("stop-asked", { node: n3, ...bob })
      .entry("stopped", { node: n3 })
      .entry("moved", { node: n1 });
    const [life] = livesOf(story);
    expect(runsOf(life!)).toEqual([
      [n1, 2, 3],
      [n2, 3, 4],
      [n3, 6, 8],
    ]);
    expect(life!.changes.items).toMatchObject([{ what: "stop-asked", ...bob }]);
  });

  test.each([
    ["with uuids", uuidOf(1), uuidOf(2)],
    ["without uuids, as before level 7", "", ""],
    ["that gets its uuid with an upgrade", "", uuidOf(2)],
  ])("%s goes through a rename, and ends before the next VM of this name", (_title, first, second) => {
    const later = { subject: "old", vm: second === "" ? "" : uuidOf(1) };
    const story = new SampleEvents()
      .entry("created", { ...alice, vm: first })
      .entry("renamed", { ...bob, ...later, text: "former name db" })
      .entry("created", { ...alice, vm: second })
      .entry("vm-exec", { ...bob, kind: "access", vm: "" })
      .entry("delete-asked", { ...bob, ...later })
      .entry("deleted", later);
    expect(livesOf(story)).toMatchObject([
      { name: "old", formerNames: { items: ["db"] }, deleteRequest: bob, deleted: { index: 6 } },
      { name: "db", created: { index: 3 }, changes: { items: [{ what: "vm-exec" }] } },
    ]);
  });

  test("has a run until the assertion that the machine is off, because a pinned VM outlives the failure", () => {
    const story = new SampleEvents().start().fail(n1).entry("asserted-off", { kind: "worker", vm: "" });
    expect(runsOf(livesOf(story.entry("moved pending", { node: n2 }))[0]!)).toEqual([[n1, 2, 4]]);
  });

  test("does not take the reports of a worker without TLS for requests of a local admin", () => {
    const story = new SampleEvents().start().entry("stopping stopped", { by: "@local" });
    expect(livesOf(story)[0]!.changes.total).toBe(0);
  });
});

describe("a failover", () => {
  const web = { subject: "web", vm: uuidOf(2) };

  test("lasts until the last VM runs again, and does not count a stopped one", () => {
    const idle = { subject: "idle", vm: uuidOf(3) };
    const story = new SampleEvents()
      .start()
      .start(web)
      .entry("created", idle)
      .fail(n1)
      .entry("moved pending", { node: n2 })
      .entry("moved pending", { ...web, node: n3 })
      .entry("moved", { ...idle, node: n3 })
      .entry("running", { node: n2 })
      .entry("running", { ...web, node: n3 })
      .entry("running", { ...idle, node: n3 });
    const { all, longestMs } = summaryOf(story.events).failovers;
    expect(all.items).toMatchObject([{ moved: 2, restarts: { items: [{ subject: "db" }, { subject: "web" }] } }]);
    expect(longestMs).toBe(5_000);
  });

  test("has no VM that leaves the worker after its return", () => {
    const story = new SampleEvents()
      .start()
      .fail(n1)
      .entry("interrupted pending")
      .entry("running")
      .entry("stopped")
      .entry("moved pending", { node: n2 })
      .entry("running", { node: n2 });
    expect(failoversOf(story)).toMatchObject([{ moved: 0, restarts: { total: 0 } }]);
  });

  test("finds the former worker of an unknown VM in the text of the event", () => {
    const story = new SampleEvents()
      .fail(n1)
      .fail(n2)
      .entry("moved pending", { node: n3, text: `from worker n2 (${n2})` });
    expect(failoversOf(story).map(({ moved }) => moved)).toEqual([0, 1]);
  });
});

describe("the traces", () => {
  const lines = linesOf("accepted/second-copy");
  const applied = lines.filter((line) => line.event === "Apply");
  const changes = applied.flatMap(({ vmChanges }) => vmChanges);
  const running = changes.find(({ toObserved }) => toObserved === "running")!;
  const other = { kind: "user", subject: "bob", vm: "", ...alice };

  test("show a VM that runs before the first event, and none that is created later", () => {
    const livesAfter = (index: number) =>
      summaryOf(new SampleEvents(index).entry("added", other).events, lines).vms.lives;
    expect(livesAfter(running.index)).toMatchObject([
      { uuid: running.uuid, hasEvents: false, openRun: { node: running.owner } },
    ]);
    expect(livesAfter(changes[0]!.index - 1)).toEqual([]);
  });

  test("show a VM that only the checkpoint has", async () => {
    const at = lines.findIndex((line) => line.event === "Apply" && line.vmChanges.includes(running));
    const { text: checkpoint } = await checkpointAfter(lines.slice(0, at + 1));
    const { events } = new SampleEvents(running.index).entry("added", other);
    expect(summaryOf(events, [], { checkpoint }).vms.lives).toMatchObject([
      { name: running.vm, uuid: running.uuid, openRun: { node: running.owner } },
    ]);
  });

  test("say for how long a failed worker was silent", () => {
    const { worker, silentMs } = lines.find((line) => line.event === "ExpireLease")!;
    const { index } = applied.flatMap(({ leaseChanges = [] }) => leaseChanges).find(({ held }) => !held)!;
    const { events } = new SampleEvents(index - 1).fail(worker);
    expect(summaryOf(events, lines).silenceBefore(events[0]!)).toBe(silentMs);
  });

  test("give runs and failovers if there are no events, each once although all nodes apply it", () => {
    const { vms, failovers } = summaryOf([], lines);
    const starts = changes.filter(
      ({ fromObserved, toObserved }) => toObserved === "running" && fromObserved !== "running",
    );
    const once = [...new Map(starts.map(({ index, owner }) => [index, owner]))];
    expect(once.length).toBeGreaterThan(1);
    const runs = vms.lives.flatMap(runsOf).map(([node, from]) => [from, node]);
    expect(runs).toEqual(once);
    expect(failovers.all.items.map(({ restarts }) => restarts.total)).toContain(1);
  });
});

describe("a VM on a worker that has failed", () => {
  const lines = linesOf("accepted/bound-vm");
  const leases = lines.flatMap((line) => (line.event === "Apply" ? (line.leaseChanges ?? []) : []));
  const expiry = leases.find(({ held }) => !held)!;
  const untilExpiry = lines.slice(
    0,
    1 + lines.findIndex((line) => line.event === "Apply" && line.leaseChanges?.includes(expiry)),
  );
  const eventsAfter = (index: number) => new SampleEvents(index).entry("added", { kind: "user", vm: "" }).events;
  const runOf = ({ vms }: ReturnType<typeof summaryOf>) => vms.lives.find(({ node }) => node === expiry.node)?.openRun;

  test("is not said to run if the failure was before the period", async () => {
    const { text: checkpoint } = await checkpointAfter(untilExpiry);
    const lost = { node: expiry.node, silence: {} };
    expect(runOf(summaryOf(eventsAfter(expiry.index), lines))).toEqual(lost);
    expect(runOf(summaryOf(eventsAfter(expiry.index), [], { checkpoint }))).toEqual(lost);
    expect(runOf(summaryOf(eventsAfter(expiry.index - 1), lines))).toEqual({ node: expiry.node });
  });

  test("is not said to run in an export without events", () => {
    expect(runOf(summaryOf([], untilExpiry))?.silence).toEqual({ from: { index: expiry.index, timeMs: 0 } });
  });
});

test("the traces show that a stop from before level 8 was for a migration", () => {
  const lines = linesOf("stories-of-level-7/requests");
  const changes = lines.flatMap((line) => (line.event === "Apply" ? line.vmChanges : []));
  const { index, uuid } = changes.find(
    ({ move, fromDesired, toDesired }) => move !== undefined && fromDesired !== toDesired,
  )!;
  const stop = { vm: uuid, ...alice };
  const { events } = new SampleEvents(index - 1).entry("stop-asked", stop).entry("stop-asked", stop);
  const life = summaryOf(events, lines).vms.lives.find((one) => one.uuid === uuid)!;
  expect(life.changes.items.map(({ text }) => text)).toEqual(["for a migration", ""]);
});

describe("the limits", () => {
  const limits = { workloads: { vm: 3, service: 1, task: 1 }, rows: 12 };

  test("keep the creation, the deletion and the latest requests of each VM", () => {
    const story = new SampleEvents().start().start({ subject: "quiet", vm: uuidOf(2) });
    story.entry("changed", { subject: "quiet", vm: uuidOf(2), ...bob });
    story.entry("changed", { by: "carol" });
    for (let round = 1; round < 50; round++) story.entry("changed", { ...alice, text: `round ${round}` });
    story.entry("delete-asked", bob);
    for (let round = 0; round < 50; round++)
      story.entry("vm-start", { ...alice, kind: "access", text: `refused ${round}` });
    const [busy, quiet] = summaryOf(story.events, [], { limits }).vms.lives;
    expect(busy).toMatchObject({ created: alice, deleteRequest: bob, changes: { total: 100, omitted: 92 } });
    expect(busy!.users).toEqual({ values: ["carol", "alice"], hasMore: false });
    expect(busy!.changes.items.at(-1)!.text).toBe("refused 49");
    expect(quiet!.changes).toMatchObject({ items: [bob], omitted: 0 });
  });

  test("do not let tasks displace VMs", () => {
    const story = new SampleEvents();
    for (let task = 0; task < 5; task++) story.start({ kind: "task", subject: `job-${task}`, vm: uuidOf(10 + task) });
    const { vms } = summaryOf(story.start().events, [], { limits });
    expect(vms.lives.map(({ name }) => name)).toEqual(["job-0", "db"]);
    expect([...vms.overflowed]).toEqual(["task"]);
  });
});
