/** From which disk a VM starts by itself after a recovery or a removal (row O7, `spec/Recovery.tla`). */

import { describe, expect, test } from "vitest";
import {
  broughtSource,
  pendingReturns,
} from "../../../../../../src/core/state-machine/decisions/disks/brought-disk.ts";
import { pendingMigrations } from "../../../../../../src/core/state-machine/decisions/migrations/migration.ts";
import type { Command } from "../../../../../../src/core/state-machine/model/commands.ts";
import { isStartBlocked, viewOf } from "../../../../../../src/core/state-machine/state/former-disks.ts";
import { applyMembers, applyRecovery } from "../../../../../../src/core/state-machine/state/group-events.ts";
import { requiredAction } from "../../../../../../src/core/state-machine/state/required-actions.ts";
import { digest, rowsOf, stateFromRows } from "../../../../../../src/core/state-machine/state/state.ts";
import { volumeAdvice } from "../../../../../../src/daemon/services/disks/volume-advice.ts";
import { name, report } from "../../state-log.ts";
import { CopyStory, db, uuid } from "../copy-story.ts";
import { textOf } from "../../../../../../src/core/state-machine/texts/wording.ts";

const nodes = ["n1", "n2", "n3", "n4"];
const members = nodes.map((id) => ({ id, name: id, address: id, role: "voter" as const }));
type History = (story: CopyStory) => void;

const failOver: History = (story) => {
  story.lose("n1");
  story.log.accept(story.reassign());
};
const exclude: History = (story) => story.exclude();

function storyAfter(history?: History, level = 7): CopyStory {
  const story = new CopyStory(level);
  for (const node of nodes) story.renew(node);
  history?.(story);
  return story;
}

/** What the log of a machine says that has these further entries. */
function viewAfter(history?: History, isCommitted = true) {
  const { log, vm } = storyAfter(history);
  return viewOf(log.state, vm, { lastIndex: log.index, appliedIndex: isCommitted ? log.index : 0 });
}

/** `db` ran on n1, with its copy on n2. The cluster is recovered on n4. */
class Recovered {
  readonly story: CopyStory;

  constructor(history?: History, level = 7) {
    this.story = storyAfter(history, level);
    this.recover(1);
    for (const node of nodes.slice(0, 3)) this.expire(node);
  }

  get log() {
    return this.story.log;
  }

  get source() {
    return broughtSource(this.log.state, this.story.vm);
  }

  recover(epoch: number, before = members): void {
    const { log } = this;
    const lost = { epoch, appliedIndex: log.index };
    applyRecovery(log.state, { index: ++log.index, timeMs: log.timeMs }, epoch + 1, before, members[3]!, lost);
  }

  expire(node: string): void {
    this.log.accept({ kind: "lease-expire", node, epoch: this.log.state.leases.get(node)!.epoch });
  }

  /** The successor of n1 is s1. */
  join(
    former: string,
    { view = viewAfter(), hasFile = true, isOld = false, epoch = 1, workers = [] as string[] } = {},
  ) {
    const node = former.replace("n", "s");
    if (hasFile) this.log.accept({ kind: "volume-found", name: db, uuid, node });
    const disks = [{ uuid, view, ...(hasFile && !isOld && { isBrought: true as const }) }];
    this.log.accept({ kind: "former-disks", node, former, ...(epoch > 0 && { epoch }), disks });
    const known = workers.map((one) => ({ node: one, name: name(one) }));
    const worker = { node: former, name: name(former) };
    this.log.accept({
      kind: "former-joined",
      node,
      name: name(node),
      former: worker,
      ...(known[0] && { workers: known }),
    });
    this.story.offer(node);
    return this;
  }

  dead(...formers: readonly string[]) {
    for (const former of formers) this.log.accept({ kind: "former-dead", former, isConfirmed: true });
    return this;
  }

  /** Carries out what the leader proposes, and returns the owner of the VM afterwards. */
  settle(): string {
    for (let round = 0; round < 2; round++)
      for (const command of pendingReturns(this.log.state)) this.log.accept(command);
    this.log.run(this.story.reassign());
    return this.story.vm.owner;
  }
}

describe("after a recovery", () => {
  test("the VM starts from the disk of its owner when every former worker has joined or is dead", () => {
    const cluster = new Recovered().join("n1").join("n2");
    expect([cluster.source, cluster.settle()]).toMatchObject([{ kind: "waiting", workers: [{ node: "n3" }] }, "n1"]);
    expect(cluster.log.refuse({ kind: "volume-give-up", name: db, from: "s1", isBrought: true })).toMatch(/^CONFLICT/);
    expect(cluster.dead("n3").settle()).toBe("s1");
    expect(cluster.story.copies).toContain("s2 only");
    expect(cluster.log.state.formerDisks.size).toBe(0);
    expect(digest(stateFromRows(rowsOf(cluster.log.state)))).toBe(digest(cluster.log.state));
  });

  test("it starts from the replica if the owner is dead, or was rolled back", () => {
    expect(new Recovered().join("n2").dead("n1", "n3").settle()).toBe("s2");
    expect(new Recovered().join("n1", { isOld: true }).join("n2").dead("n3").settle()).toBe("s2");
  });

  test.each<[string, () => Recovered]>([
    ["the recovered log", () => new Recovered(exclude).join("n2").dead("n3")],
    ["the log of the copy", () => new Recovered().join("n2", { view: viewAfter(exclude) }).dead("n3")],
    ["a third log", () => new Recovered().join("n2").join("n3", { view: viewAfter(exclude), hasFile: false })],
  ])("it waits if %s has an exclusion of the copy", (_which, make) => {
    const cluster = make().dead("n1");
    expect([cluster.source, cluster.settle()]).toEqual([{ kind: "missing" }, "n1"]);
    expect(cluster.story.start("s2")).toBe("s2");
  });

  test("a failover that the recovered log lacks counts if a log has it as committed", () => {
    const joined = (isCommitted: boolean) =>
      new Recovered()
        .join("n1")
        .join("n2", { view: viewAfter(failOver, isCommitted) })
        .dead("n3");
    expect(joined(true).settle()).toBe("s2");
    expect([joined(false).source, joined(false).settle()]).toEqual([{ kind: "disputed" }, "n1"]);
  });

  test("it does not start from the disk that it has left for a dead machine", () => {
    const cluster = new Recovered().join("n1").join("n3", { view: viewAfter(failOver), hasFile: false });
    expect([cluster.dead("n2").source, cluster.settle()]).toEqual([{ kind: "missing" }, "n1"]);
  });

  test("a brought disk replaces none with which the VM has started", () => {
    const cluster = new Recovered().join("n2");
    cluster.story.start("s2");
    expect([cluster.join("n1").dead("n3").source, pendingReturns(cluster.log.state)]).toEqual([null, []]);
    expect([cluster.story.vm.owner, cluster.story.copies]).toEqual(["s2", expect.arrayContaining(["s1 only"])]);
  });

  test("a worker that only a joining node knows is awaited, too", () => {
    const cluster = new Recovered().join("n1", { workers: ["n2", "n4", "n9"] }).dead("n2", "n3");
    expect(cluster.source).toMatchObject({ kind: "waiting", workers: [{ node: "n9" }] });
  });

  test("a pinned VM needs confirmed deaths, and its bond ends only when nobody is awaited", () => {
    const bind: History = ({ log }) =>
      log.accept({ kind: "vm-set", name: db, settings: { replicas: null, failover: "never" } });
    const cluster = new Recovered(bind).join("n1", { view: viewAfter(bind) }).dead("n2");
    cluster.log.accept({ kind: "former-dead", former: "n3" });
    expect([cluster.source?.kind, pendingReturns(cluster.log.state)]).toEqual(["waiting", []]);
    expect(cluster.dead("n3").settle()).toBe("s1");
  });

  test("the log of another epoch cannot be outdated, and outdates none", () => {
    const cluster = new Recovered().join("n1").join("n2", { view: viewAfter(failOver), epoch: 9 });
    expect(cluster.dead("n3").source).toEqual({ kind: "disputed" });
  });

  test("a second recovery still waits for the workers of the first", () => {
    const cluster = new Recovered().dead("n2");
    cluster.recover(2, members.slice(3));
    expect(cluster.join("n1").source).toMatchObject({ kind: "waiting", workers: [{ node: "n3" }] });
    expect(cluster.dead("n3").settle()).toBe("s1");
  });

  test("below level 7, nothing is recorded", () => {
    const { state } = new Recovered(undefined, 6).log;
    expect([state.formerWorkers.size, state.formerDisks.size, state.scalars.has("lostEpoch")]).toEqual([0, 0, false]);
  });

  test("a member has no successor, a former one only one, and the successor can take its name", () => {
    const { log } = new Recovered();
    const joined = (node: string, former: string) =>
      ({ kind: "former-joined", node, name: name("n1"), former: { node: former, name: name(former) } }) as const;
    expect(log.refuse(joined("s4", "n4"))).toMatch(/^WRONG_STATE .*still a member/);
    log.accept(joined("s1", "n1"));
    expect(log.state.workers.get("n1")?.name).toBe("n1-n1");
    expect(log.refuse(joined("s9", "n1"))).toMatch(/^ALREADY_EXISTS/);
  });
});

test("after a removal, the present log is enough", () => {
  const cluster = Object.assign(Object.create(Recovered.prototype) as Recovered, { story: storyAfter(exclude) });
  cluster.expire("n1");
  const { log } = cluster;
  applyMembers(log.state, { index: ++log.index, timeMs: log.timeMs }, members, members.slice(1));
  expect(cluster.join("n1", { epoch: 0 }).settle()).toBe("s1");
});

describe("a VM of the recovered node", () => {
  /** `db` ran on n1, on which the cluster is recovered. n4 is dead. */
  function recovered(level = 8): Recovered {
    const cluster = Object.assign(Object.create(Recovered.prototype) as Recovered, {
      story: storyAfter(undefined, level),
    });
    const { log } = cluster;
    const lost = { epoch: 1, appliedIndex: log.index };
    applyRecovery(log.state, { index: ++log.index, timeMs: log.timeMs }, 2, members, members[0]!, lost);
    for (const node of nodes.slice(1)) cluster.expire(node);
    const end = { exit: { how: "lease-expired", code: null, signal: null }, failure: "it has lost its lease" };
    log.accept({ ...report("db", "failed", 1, { node: "n1" }), ...end, interrupted: true } as Command);
    return cluster.dead("n4");
  }

  /** Carries out what the leader and the worker do. Returns where the VM may start, or null if it must wait. */
  function startsOn({ log, story }: Recovered): string | null {
    for (let round = 0; round < 4; round++) {
      for (const command of [...pendingReturns(log.state), ...pendingMigrations(log.state)]) log.accept(command);
      if (requiredAction(story.vm) === "stop") log.accept(report("db", "stopped", story.vm.generation, { node: "n1" }));
    }
    expect(pendingReturns(log.state)).toEqual([]);
    return isStartBlocked(log.state, story.vm) ? null : story.vm.owner;
  }

  const afterFailover = { view: viewAfter(failOver) };
  const accept = { kind: "former-settle", name: db, uuid, isAccepted: true } as const;

  test("waits for the former workers, and then starts from its own disk if that is the newest", () => {
    const cluster = recovered().join("n2");
    cluster.log.accept({ kind: "former-settle", name: db, uuid });
    expect(startsOn(cluster)).toBeNull();
    expect(textOf(volumeAdvice(cluster.log.state, cluster.story.vm))).toMatch(
      /former workers.*: n3\..*--accept-data-loss/,
    );
    expect([startsOn(cluster.dead("n3")), cluster.story.vm.damages]).toEqual(["n1", undefined]);
  });

  test("starts from the disk to which it had failed over, and its own one is kept", () => {
    const cluster = recovered().join("n2", afterFailover).dead("n3");
    expect(startsOn(cluster)).toBe("s2");
    expect([cluster.story.vm.desired, cluster.story.vm.disk]).toEqual(["running", "made"]);
    expect([cluster.story.copies, cluster.story.vm.damages]).toEqual([expect.arrayContaining(["n1 only"]), undefined]);
  });

  test.each<[string, () => Recovered]>([
    [
      "has left it for a dead machine",
      () =>
        recovered()
          .join("n3", { ...afterFailover, hasFile: false })
          .dead("n2"),
    ],
    [
      "may have left it",
      () =>
        recovered()
          .join("n2", { view: viewAfter(failOver, false) })
          .dead("n3"),
    ],
  ])("waits for an operator if it %s", (_how, make) => {
    const cluster = make();
    expect(startsOn(cluster)).toBeNull();
    cluster.log.accept(accept);
    expect(startsOn(cluster)).toBe("n1");
  });

  test("starts from the brought disk that an operator names", () => {
    const cluster = recovered().join("n2");
    cluster.log.accept(cluster.story.giveUp("s2"));
    expect(startsOn(cluster)).toBe("s2");
  });

  test("a newer disk of a late machine is reported once, and no advice deletes it", () => {
    const cluster = recovered().dead("n2", "n3");
    expect(startsOn(cluster)).toBe("n1");
    expect(startsOn(cluster.join("n2", afterFailover))).toBe("n1");
    const { damages } = cluster.story.vm;
    expect(damages).toMatchObject([{ node: "s2", detail: expect.stringMatching(/s2 has brought is newer/) }]);
    cluster.log.accept({ kind: "volume-acknowledge", name: db });
    expect([startsOn(cluster), cluster.story.vm.damages]).toEqual(["n1", undefined]);
    const advice = textOf(volumeAdvice(cluster.log.state, cluster.story.vm));
    expect(advice).toMatch(/worker s2 keeps a disk of db that is newer/);
    expect(advice + damages![0]!.detail).not.toMatch(/forget/);
  });

  test("a late disk that was only the replica is not reported", () => {
    const cluster = recovered().dead("n2", "n3");
    startsOn(cluster);
    expect([startsOn(cluster.join("n2")), cluster.story.vm.damages]).toEqual(["n1", undefined]);
  });

  test("starts at once below level 8", () => {
    expect(startsOn(recovered(7))).toBe("n1");
  });
});

test("the disk of a late owner is reported as newer if its log has excluded the copy that the VM uses", () => {
  const cluster = new Recovered(undefined, 8).join("n2").dead("n1", "n3");
  expect(cluster.settle()).toBe("s2");
  cluster.join("n1", { view: viewAfter(exclude) }).settle();
  expect(cluster.story.vm.damages).toMatchObject([{ kind: "diverged", node: "s1" }]);
});
