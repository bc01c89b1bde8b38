/** The steps of a worker for volumes in Ceph (row D7). */

import { describe, expect, test } from "vitest";
import type { ImageSurvey } from "../../../../../src/core/state-machine/model/disks/ceph-volume-record.ts";
import type { FoundVm, WriterAsk } from "../../../../../src/core/worker/vms/event.ts";
import { big, createDb, db, CephCluster, uuid } from "../../state-machine/decisions/ceph-cluster.ts";
import { create } from "../../state-machine/state-log.ts";
import { exited, Scenario } from "./scenario.ts";

const down = "pool big does not answer";

class CephScenario extends Scenario {
  readonly cluster: CephCluster;
  lastLines: readonly string[] = [];
  #lastAsk = 0;

  constructor(self = "n1") {
    super(self);
    this.cluster = new CephCluster(this.log);
    this.results.set("find-writers", ["own:0/1"]);
    this.results.set("confirm-end", []);
    this.results.set("read-notes", { addresses: [] });
    this.results.set("fetch-memory", { pausedMs: 1, bytes: 1 });
  }

  /** `db` is stopped on n1. This worker has not seen it yet. */
  withVolume(): this {
    this.log.accept(createDb({ start: false }));
    this.cluster.use(this.cluster.draft());
    return this;
  }

  /** `db` runs on n1, which is another worker. */
  withGuestOnN1(): this {
    const { log, cluster } = this.withVolume();
    log.accept({ kind: "vm-start", name: db });
    log.accept(cluster.admission("n1", "n1:0/1", cluster.fence("n1")));
    cluster.report("running");
    return this;
  }

  start(): readonly string[] {
    return this.ask({ kind: "vm-start", name: db });
  }

  changed(): readonly string[] {
    return this.handle({ kind: "changed" });
  }

  /** Returns the id under which the answer comes. */
  askForTool(ask: WriterAsk): number {
    this.handle({ kind: "writer-asked", id: ++this.#lastAsk, ask });
    return this.#lastAsk;
  }
}

const paused: FoundVm = { kind: "running", name: "db", generation: 2, pid: 1, launchedMs: 0, awaitsAdmission: true };
const fence = ["trace FenceWriters", "fence-writers", "trace WritersFenced", "submit writer-fence"];
const admission = ["find-writers", "submit writer-admit", "trace AdmitWriter", "let-write"];
const requests = (lines: readonly string[]): readonly string[] => lines.filter((line) => !line.startsWith("trace"));

describe("a start", () => {
  test("commits the row before the image is made, and the address before the guest runs", () => {
    const scenario = new CephScenario();
    const lines = scenario.ask(createDb());
    expect(lines.slice(0, lines.indexOf("resume") + 1)).toEqual([
      "await-pool",
      "submit shared-draft",
      "trace MakeImage",
      "make-volume",
      "read-notes",
      "submit writer-fence",
      "submit shared-use",
      "read-notes",
      "submit writer-fence",
      "trace OpenImage",
      "trace LaunchVm 1",
      "launch",
      ...admission,
      "resume",
    ]);
    expect(scenario.cluster.vm.observed).toBe("running");
  });

  test("after a failover launches nothing before Ceph has confirmed the fence, and waits with the reason", () => {
    const scenario = new CephScenario("n2").withGuestOnN1();
    scenario.cluster.failOver();
    scenario.deferred.add("fence-writers");
    scenario.changed();
    const { generation } = scenario.cluster.vm;
    for (let attempt = 0; attempt < 20; attempt += 1) {
      scenario.fail("fence-writers", down, "POOL_UNAVAILABLE");
      expect(scenario.worker.poolWaits.get(uuid)).toBe(down);
      expect(scenario.pass(499)).toEqual([]);
      expect(requests(scenario.pass(10_000))).toEqual(["await-pool", "read-notes", "fence-writers"]);
    }
    expect(scenario.submitted).toEqual([]);
    const lines = scenario.succeed("fence-writers");
    expect(requests(lines).slice(0, 3)).toEqual(["submit writer-fence", "launch", "find-writers"]);
    expect(scenario.cluster.vm).toMatchObject({ observed: "running", generation });
    expect(scenario.worker.poolWaits.size).toBe(0);
  });

  test("that waits for Ceph does not delay a stop", () => {
    const scenario = new CephScenario("n2").withGuestOnN1();
    scenario.cluster.failOver();
    scenario.deferred.add("fence-writers");
    scenario.changed();
    expect(scenario.ask({ kind: "vm-stop", name: db, force: false })).toContain("submit vm-report stopped");
  });

  test.each(["await-pool", "read-notes", "check-volume", "launch", "let-write"] as const)(
    "does not fail with %s",
    (kind) => {
      const scenario = new CephScenario().withVolume();
      scenario.deferred.add(kind);
      scenario.start();
      expect(scenario.fail(kind, down, "POOL_UNAVAILABLE")).not.toContain("resume");
      expect(scenario.worker.poolWaits.get(uuid)).toBe(down);
      scenario.deferred.clear();
      scenario.pass(500);
      expect(scenario.cluster.vm).toMatchObject({ observed: "running", failure: null });
    },
  );

  test.each(["NO_LEADER", "NO_QUORUM"] as const)("does not fail with %s while it compares the image", (code) => {
    const scenario = new CephScenario().withVolume();
    scenario.deferred.add("check-volume");
    scenario.start();
    scenario.fail("check-volume", "no leader answers", code);
    expect(scenario.worker.poolWaits.get(uuid)).toBe("no leader answers");
  });

  test("fails for a cause that is not Ceph, and drops the image that it has begun", () => {
    const scenario = new CephScenario();
    scenario.deferred.add("make-volume");
    scenario.ask(createDb());
    expect(scenario.fail("make-volume", "the image is damaged")).toContain("delete-image");
    expect(scenario.cluster.vm).toMatchObject({ observed: "failed", disk: "absent" });
    expect(scenario.log.state.cephVolumes.size).toBe(0);
  });

  test("makes no further images while those of its former attempts cannot be deleted", () => {
    const scenario = new CephScenario();
    scenario.deferred.add("make-volume").add("delete-image");
    scenario.ask(createDb());
    for (let attempt = 0; attempt < 5; attempt += 1) {
      scenario.fail("make-volume", down, "POOL_UNAVAILABLE");
      scenario.pass(10_000);
    }
    expect([scenario.log.state.cephVolumes.size, scenario.worker.poolWaits.get(uuid)]).toEqual([2, down]);
  });

  test("ends a process whose address is in doubt, and tries again", () => {
    const scenario = new CephScenario().withVolume();
    scenario.deferred.add("find-writers");
    scenario.start();
    const lines = scenario.fail("find-writers", "two clients have appeared");
    expect(requests(lines)).toEqual(["stop by force", "warn: a VM waits for its pool in Ceph"]);
    scenario.deferred.clear();
    expect(scenario.pass(500)).toContain("launch");
    expect(scenario.cluster.vm.observed).toBe("running");
  });

  test("of a worker that was frozen before the admission lets nothing write", () => {
    const scenario = new CephScenario().withVolume();
    scenario.deferred.add("find-writers");
    scenario.start();
    scenario.cluster.failOver();
    const lines = scenario.succeed("find-writers", ["own:0/1"]);
    expect(lines.filter((line) => ["let-write", "resume"].includes(line))).toEqual([]);
    expect(scenario.cluster.volume.writers).toEqual([]);
  });

  test("waits while a replacement is open", () => {
    const scenario = new CephScenario().withVolume();
    const { image, turn } = scenario.cluster.volume;
    scenario.log.accept({ kind: "shared-replace", image, node: "n1", turn, snapshot: "before-1" });
    expect(scenario.start()).not.toContain("launch");
    expect(scenario.worker.poolWaits.get(uuid)).toContain("before-1 must be copied back");
  });

  test("from local files first drops the copy in Ceph that a late entry could put in their place", () => {
    const scenario = new CephScenario();
    const { log, cluster } = scenario;
    log.accept(create("db", { node: "n1", driver: "qemu", diskMib: 60, start: false }));
    log.accept({ kind: "volume-made", name: db, uuid, node: "n1", made: true });
    log.accept({ kind: "vm-set", name: db, settings: { storage: big } });
    scenario.askForTool({ kind: "draft", uuid, pool: big, diskMib: 60 });
    expect(requests(scenario.start()).slice(0, 2)).toEqual(["await-pool", "submit shared-drop"]);
    expect(cluster.vm).toMatchObject({ observed: "running", disk: "made" });
  });

  test("after a move into Ceph first deletes the former files", () => {
    const scenario = new CephScenario();
    const { log, cluster } = scenario;
    log.accept(create("db", { node: "n1", driver: "qemu", diskMib: 60, start: false }));
    log.accept({ kind: "volume-made", name: db, uuid, node: "n1", made: true });
    log.accept({ kind: "vm-set", name: db, settings: { storage: big } });
    cluster.use(cluster.draft());
    expect(requests(scenario.start()).slice(0, 3)).toEqual(["await-pool", "delete-copy", "submit volume-dropped"]);
    expect(cluster.vm.observed).toBe("running");
  });
});

describe("a daemon that finds a held process", () => {
  test("ends it if its address was not committed", () => {
    const scenario = new CephScenario().withVolume();
    scenario.deferred.add("find-writers");
    scenario.start();
    scenario.deferred.clear();
    expect(requests(scenario.restart("db", paused)).slice(0, 3)).toEqual(["adopt", "find-writers", "stop by force"]);
    expect(scenario.cluster.volume.writers).toEqual([]);
    scenario.pass(500);
    expect(scenario.cluster.vm).toMatchObject({ observed: "running", generation: 3 });
  });

  test("lets it run if its address was committed", () => {
    const scenario = new CephScenario().withVolume();
    scenario.deferred.add("let-write");
    scenario.start();
    scenario.deferred.clear();
    const lines = requests(scenario.restart("db", paused));
    expect(lines.slice(0, 4)).toEqual(["adopt", "find-writers", "let-write", "resume"]);
    expect(scenario.cluster.vm).toMatchObject({ observed: "running", generation: 2 });
  });

  test("stops it without asking its guest", () => {
    const scenario = new CephScenario().withVolume();
    scenario.log.accept({ kind: "vm-start", name: db });
    scenario.log.accept({ kind: "vm-stop", name: db, force: false });
    expect(scenario.restart("db", paused)).toContain("stop by force");
  });
});

describe("the end of a writer", () => {
  function running(): CephScenario {
    const scenario = new CephScenario().withVolume();
    scenario.start();
    return scenario;
  }

  test("that has closed its image needs no blocklist, and precedes the report of the stop", () => {
    const scenario = running();
    scenario.results.set("confirm-end", ["own:0/1"]);
    expect(scenario.ask({ kind: "vm-stop", name: db, force: false }).slice(3)).toEqual([
      "confirm-end",
      "release-writers",
      "trace WriterEnded",
      "submit writer-end",
      "trace ReportVm 3 stopped",
      "submit vm-report stopped",
    ]);
  });

  test("that was killed is reported only when it is on the blocklist, but the stop does not wait for Ceph", () => {
    const scenario = running();
    scenario.deferred.add("release-writers");
    expect(scenario.ask({ kind: "vm-stop", name: db, force: true })).toContain("trace FenceWriters");
    expect(scenario.pass(3_000)).toContain("submit vm-report stopped");
    scenario.fail("release-writers", down, "POOL_UNAVAILABLE");
    expect(scenario.cluster.volume.writers).toHaveLength(1);
    scenario.deferred.clear();
    scenario.pass(5_000);
    expect(scenario.cluster.volume.writers).toEqual([]);
  });

  test("on a lost worker is enforced by a fence, also if the VM is not to run", () => {
    const scenario = new CephScenario("n2").withGuestOnN1();
    scenario.log.accept({ kind: "vm-stop", name: db, force: false });
    scenario.cluster.failOver();
    expect(scenario.changed()).toEqual(fence);
    expect(scenario.pass(60_000)).toEqual([]);
  });

  test("that is not certain leads to a fence before the next start", () => {
    const scenario = running();
    scenario.deferred.add("confirm-end");
    scenario.end("db", exited("crash"));
    scenario.fail("confirm-end", "the process still exists");
    scenario.results.set("find-writers", ["own:0/2"]);
    scenario.start();
    expect(scenario.fail("confirm-end", "the process still exists").slice(1, 5)).toEqual(fence);
    expect(scenario.cluster.volume.writers).toMatchObject([{ isFenced: true }, { address: "own:0/2" }]);
  });
});

describe("the target of a live migration", () => {
  test("is admitted before the memory comes, and fences the source only if that is lost", () => {
    const scenario = new CephScenario("n2").withGuestOnN1();
    const lines = requests(scenario.ask({ kind: "vm-carry", name: db, to: "n2", disk: true }));
    expect(lines.slice(0, 9)).toEqual([
      "read-notes",
      "submit writer-fence",
      "launch",
      ...requests(admission),
      "fetch-memory",
      "submit vm-hand-over",
      "resume",
    ]);
    expect(scenario.traced.filter(({ event }) => /Disk|Fence/.test(event))).toEqual([]);
    scenario.cluster.expire("n1");
    expect(scenario.changed()).toEqual(fence);
    expect(scenario.cluster.volume.writers).toMatchObject([{ node: "n1", isFenced: true }, { address: "own:0/1" }]);
  });

  test("gives up if it cannot be admitted, and the VM stays", () => {
    const scenario = new CephScenario("n2").withGuestOnN1();
    scenario.deferred.add("let-write");
    scenario.ask({ kind: "vm-carry", name: db, to: "n2", disk: true });
    expect(scenario.fail("let-write", down, "POOL_UNAVAILABLE")).not.toContain("fetch-memory");
    expect(scenario.cluster.vm).toMatchObject({ owner: "n1", observed: "running" });
    expect(scenario.cluster.volume.writers).toEqual([{ address: "n1:0/1", node: "n1" }]);
  });
});

describe("an image", () => {
  test.each([
    ["n2", ["read-notes", ...fence, "trace DeleteImage", "delete-image", "submit shared-deleted"]],
    ["n3", []],
  ])("of a lost worker is fenced and deleted by the first other one: %s", (self, lines) => {
    const scenario = new CephScenario(self).withGuestOnN1();
    expect(scenario.ask({ kind: "vm-delete", name: db })).toEqual([]);
    scenario.cluster.expire("n1");
    expect(scenario.ask(scenario.cluster.reassignment())).toEqual(lines);
  });

  test("that Ceph's trash protects stays listed, and is tried again only after an hour", () => {
    const scenario = new CephScenario();
    scenario.deferred.add("delete-image");
    scenario.log.accept({ kind: "shared-draft", uuid: "a", pool: big, node: "n1", diskMib: 1 });
    scenario.changed();
    scenario.fail("delete-image", "Ceph protects the image in its trash", "WRONG_STATE");
    expect(scenario.pass(3_500_000)).not.toContain("delete-image");
    expect(scenario.log.state.cephVolumes.size).toBe(1);
    expect(scenario.pass(200_000)).toContain("delete-image");
    scenario.succeed("delete-image");
    expect(scenario.log.state.cephVolumes.size).toBe(0);
  });

  test("that cannot be deleted does not hold up the others", () => {
    const scenario = new CephScenario();
    scenario.deferred.add("delete-image");
    for (const uuid of ["a", "b"])
      scenario.log.accept({ kind: "shared-draft", uuid, pool: big, node: "n1", diskMib: 1 });
    scenario.changed();
    scenario.fail("delete-image", "it belongs to another cluster");
    scenario.pass(1);
    scenario.succeed("delete-image");
    expect(scenario.log.state.cephVolumes.keys()).toEqual([expect.stringMatching(/^vm-a-/)]);
  });

  test("that another worker has deleted meanwhile does not hold up the others", () => {
    const scenario = new CephScenario();
    scenario.deferred.add("delete-image");
    for (const uuid of ["a", "b"])
      scenario.log.accept({ kind: "shared-draft", uuid, pool: big, node: "n1", diskMib: 1 });
    scenario.changed();
    const [first] = scenario.log.state.cephVolumes.keys();
    const lines = [...scenario.ask({ kind: "shared-deleted", image: first!, node: "n2" }), ...scenario.pass(1)];
    expect(lines.filter((line) => /delete-image|warn/.test(line))).toEqual(["delete-image"]);
  });

  test.each([
    ["its client has been silent for an hour", "n1", 3_600_000],
    ["its worker has been lost for ten minutes", "n2", 600_000],
  ])("of a restore is deleted when %s", (_, self, ms) => {
    const scenario = new CephScenario(self);
    if (self === "n1") scenario.askForTool({ kind: "draft", uuid, pool: big, diskMib: 60 });
    else {
      scenario.cluster.draft();
      scenario.cluster.expire("n1");
    }
    scenario.changed();
    expect(scenario.pass(ms - 1)).toEqual([]);
    expect(scenario.pass(1)).toContain("delete-image");
  });

  test("of a restore is kept while it is written, and deleted by the next daemon", () => {
    const scenario = new CephScenario();
    scenario.askForTool({ kind: "draft", uuid, pool: big, diskMib: 60 });
    scenario.askForTool({ kind: "begin", image: scenario.log.state.cephVolumes.keys()[0]! });
    expect(scenario.pass(24 * 3_600_000)).toEqual([]);
    expect(scenario.restart("db")).toContain("delete-image");
  });
});

describe("after a recovery", () => {
  test("a worker does nothing in Ceph until the pool is confirmed, and then fences what the metadata names", () => {
    const scenario = new CephScenario().withGuestOnN1();
    scenario.cluster.recover();
    const lines = [...scenario.restart("db"), ...scenario.pass(60_000)];
    expect(lines.filter((line) => /writer|launch|notes|image/.test(line))).toEqual([]);
    expect(scenario.worker.poolWaits.get(uuid)).toContain("`blixard pool confirm big`");
    scenario.results.set("read-notes", { addresses: ["other:0/9"] });
    scenario.ask({ kind: "pool-confirm", name: big });
    scenario.pass(10_000);
    expect(scenario.traced).toContainEqual(
      expect.objectContaining({ event: "WritersFenced", addresses: ["other:0/9"] }),
    );
    expect(scenario.cluster.vm.observed).toBe("running");
  });
});

describe("what Ceph says before a turn", () => {
  const layout = { diskMib: 70, disks: [{ name: "root", port: 0, offsetMib: 0, diskMib: 70 }] };

  function startedWith(survey: Partial<ImageSurvey>): CephScenario {
    const scenario = new CephScenario().withVolume();
    scenario.deferred.add("read-notes");
    scenario.start();
    const { changedIndex } = scenario.cluster.vm;
    scenario.deferred.clear();
    const disks = survey.disks && { disks: { ...survey.disks, changedIndex } };
    scenario.lastLines = scenario.succeed("read-notes", { addresses: [], ...survey, ...disks });
    return scenario;
  }

  test("other disks become those of the VM before a process starts", () => {
    const scenario = startedWith({ disks: { layout, changedIndex: 0 } });
    expect(scenario.lastLines).not.toContain("launch");
    expect(scenario.pass(500)).toContain("launch");
    expect(scenario.cluster.vm).toMatchObject({ observed: "running", spec: layout });
  });

  test("the writers of another cluster are fenced, and its replacement is opened, before the claim is noted", () => {
    const claimNote = { key: "claim.1.1", value: "0" };
    const { lastLines } = startedWith({ strangers: ["b:0/1"], isRowOutdated: true, replacing: "before-1", claimNote });
    expect(lastLines.slice(0, 4)).toEqual([
      "fence-writers",
      "submit writer-fence",
      "submit shared-replace",
      "note-claim",
    ]);
    expect(lastLines).not.toContain("launch");
  });

  test("a replacement that another cluster has undone is not undone again", () => {
    const scenario = new CephScenario().withVolume();
    const { image, turn } = scenario.cluster.volume;
    scenario.log.accept({ kind: "shared-replace", image, node: "n1", turn, snapshot: "before-1" });
    scenario.results.set("read-notes", { addresses: [], isRowOutdated: true });
    scenario.askForTool({ kind: "begin", image });
    expect(scenario.cluster.volume.replacing).toBeUndefined();
  });

  test("the entry of a writer that was fenced earlier is read back again", () => {
    const scenario = new CephScenario("n2").withGuestOnN1();
    scenario.cluster.failOver();
    scenario.cluster.fence("n2", ["n1:0/1"]);
    scenario.deferred.add("fence-writers");
    expect(requests(scenario.changed())).toEqual(["await-pool", "read-notes", "fence-writers"]);
  });

  test("a process whose cluster has lost the pool since is ended, and the VM says why", () => {
    const scenario = new CephScenario().withVolume();
    scenario.deferred.add("let-write");
    scenario.start();
    expect(scenario.fail("let-write", "another cluster", "CONFLICT")).toContain("stop by force");
    expect(scenario.worker.poolWaits.get(uuid)).toBe("another cluster");
  });
});

describe("a tool", () => {
  test("is admitted like a guest, and the VM starts only after its turn", () => {
    const scenario = new CephScenario().withVolume();
    const begun = scenario.askForTool({ kind: "begin", image: scenario.cluster.volume.image });
    const admit = scenario.askForTool({ kind: "admit", begun, addresses: ["tool:0/1"] });
    expect(scenario.answers.get(admit)).toMatchObject({ ok: true });
    expect(requests([...scenario.start(), ...scenario.pass(60_000)])).toEqual(["await-pool"]);
    scenario.askForTool({ kind: "end", begun });
    scenario.pass(1);
    expect(scenario.traced).toContainEqual(expect.objectContaining({ address: "tool:0/1", orderly: false }));
    expect(scenario.cluster.volume.writers).toEqual([{ address: "own:0/1", node: "n1" }]);
    const late = scenario.askForTool({ kind: "admit", begun, addresses: ["tool:0/2"] });
    expect(scenario.answers.get(late)).toMatchObject({ ok: false, code: "CONFLICT" });
  });

  test("gets no turn beside a guest, or on another worker than the owner", () => {
    const owner = new CephScenario().withVolume();
    owner.start();
    const other = new CephScenario("n2").withVolume();
    const codes = [owner, other].map((one) =>
      one.answers.get(one.askForTool({ kind: "begin", image: one.cluster.volume.image })),
    );
    expect(codes).toMatchObject([{ code: "WRONG_STATE" }, { code: "CONFLICT" }]);
    expect(owner.cluster.volume.writers).toEqual([{ address: "own:0/1", node: "n1" }]);
  });

  test("commits nothing after its VM has left", () => {
    const scenario = new CephScenario().withVolume();
    const begun = scenario.askForTool({ kind: "begin", image: scenario.cluster.volume.image });
    scenario.cluster.failOver();
    const open = scenario.askForTool({ kind: "commit", begun, step: { kind: "shared-replace", snapshot: "before-1" } });
    expect(scenario.answers.get(open)).toMatchObject({ ok: false });
  });
});
