/** The present program finds in the stored data of each release all that the release has found (`release-data.ts`). */

import { copyFileSync, existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { newestLevel, volumeLevel, workingLevel } from "../../../src/core/state-machine/model/level.ts";
import { stateFromRows } from "../../../src/core/state-machine/state/state.ts";
import { recoveryStateOf } from "../../../src/core/member/recovery-state.ts";
import { unfence, withStorage } from "../../../src/daemon/host/offline.ts";
import { formatOf } from "../../../src/daemon/host/node-storage.ts";
import type { StoredGroup } from "../../../src/log-store/storage.ts";
import { skipWithout } from "../../optional-programs.ts";
import {
  type Answers,
  contentsIn,
  DataReader,
  stopAll,
  storedReleases,
  unpackRelease,
} from "../../upgrade/release-data.ts";
import { levels } from "../support/cluster-level.ts";
import type { Cluster } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { reserveFixedAddresses } from "../support/free-port.ts";
import type { Json } from "../support/program.ts";
import { useRun } from "../support/run.ts";
import { TofuUser, tofuProgram } from "../support/tofu.ts";

const run = useRun();
afterAll(await reserveFixedAddresses());

/** These fields depend on the moment of the answer or on the machine, and not only on the data. */
const momentary = new Set([
  "freshness",
  "position",
  "heardMs",
  "matchIndex",
  "advice",
  "doing",
  "troubles",
  "absentWorkers",
  "usedBytes",
  // Tokens expire.
  "apiTokens",
  "invited",
  // The webhook of the data has no server.
  "incidents",
  "incidentCount",
  "unsent",
  "failure",
]);

/** A pin of a former release counts as a default one, which `export` leaves out. Lists of VMs still have it. */
function withoutExportedPins(stored: Answers): Answers {
  const isExported = (vm: Answers): boolean => typeof vm["disk"] === "string";
  return JSON.parse(JSON.stringify(stored), function (key, value) {
    return key === "failover" && value === "never" && isExported(this) ? undefined : value;
  });
}

/**
 * Below `volumeLevel` the state does not say where a disk is. After the raise its worker reports it, which changes the
 * VM.
 */
function withoutChangedIndexes(stored: Answers): Answers {
  return JSON.parse(JSON.stringify(stored), function (key, value) {
    return key === "changedIndex" && this.diskMib > 0 ? undefined : value;
  });
}

/** The present program may add fields, and events after the stored ones. */
function expectAnswers(actual: Answers, stored: Answers): void {
  const { events, ...wanted } = JSON.parse(JSON.stringify(stored, (key, it) => (momentary.has(key) ? undefined : it)));
  expect(actual).toMatchObject(withoutExportedPins(wanted));
  if (events !== undefined) expect(actual["events"].slice(0, events.length)).toMatchObject(events);
}

const loadGroups = (dataDir: string): Promise<readonly StoredGroup[]> =>
  withStorage(dataDir, (storage) => storage.load());

describe.for(storedReleases())("the data of %s", (release) => {
  const original = unpackRelease(release, run.directory);
  const { level, clusters, clusterBackups, vmBackups, checks } = contentsIn(original);
  const newReader = (): DataReader => new DataReader(unpackRelease(release, run.directory));

  async function start(reader: DataReader, folder: string): Promise<Cluster> {
    const cluster = await reader.cluster(folder, Object.keys(clusters[folder]!.states).length);
    onTestFinished(() => stopAll(cluster));
    await reader.start(cluster);
    return cluster;
  }

  async function raiseLevel(cluster: Cluster): Promise<void> {
    const raise = async (): Promise<Json> => (await cluster.leader()).json(["cluster", "upgrade", "--finish"]);
    expect(await eventually(raise, 90_000, "the level is raised")).toMatchObject({ level: newestLevel });
  }

  test.for(Object.entries(clusters))("%s: rows and log give the states of the release", async ([folder, stored]) => {
    const { directory } = newReader();
    for (const [name, states] of Object.entries(stored.states)) {
      const groups = await loadGroups(join(directory, folder, name));
      expect(groups).toHaveLength(states.length);
      const tails = groups.map((group) => {
        const { appliedIndex, digest } = states.find((state) => group.group.startsWith(state.group))!;
        const entries = group.entries.filter(({ index }) => index <= appliedIndex);
        const { own } = recoveryStateOf({ ...group, entries }, stateFromRows(group.rows));
        expect(own, `${name}, ${group.group}`).toEqual({ index: appliedIndex, digest });
        return group.entries.at(-1)!.index - group.applied.index;
      });
      expect(Math.max(...tails), `the rows of ${name} lack entries of its log`).toBeGreaterThan(0);
    }
  });

  test("single: a fence can be removed only if the level was not raised", async () => {
    const dataDir = join(newReader().directory, "single/n1");
    await withStorage(dataDir, (storage) => storage.load().then(() => storage.setFormat(formatOf(newestLevel))));
    if (level === newestLevel) await expect(unfence(dataDir)).rejects.toThrow(`is at level ${level}`);
    else expect(await unfence(dataDir)).toEqual({ name: "n1", level, changed: true });
    expect(await withStorage(dataDir, async ({ format }) => format)).toBe(formatOf(level));
  });

  test("members: the logs end differently, and one contradicts the others", async () => {
    const { directory } = newReader();
    const groups = await Promise.all(["n1", "n2", "n3"].map((name) => loadGroups(join(directory, "members", name))));
    const logs = groups.map(([meta]) => meta!.entries);
    const ends = logs.map((log) => log.at(-1)!);
    expect(new Set(ends.map(({ index }) => index)).size).toBe(3);
    const rivals = ends.filter((end) => logs.flat().some(({ index, term }) => index === end.index && term > end.term));
    expect(rivals).toHaveLength(1);
  });

  test.for(Object.entries(clusters))(
    "%s: each daemon answers as the release, also after a raise and a restart",
    async ([folder, stored]) => {
      const answers = level < volumeLevel ? withoutChangedIndexes(stored.answers) : stored.answers;
      const reader = newReader();
      const cluster = await start(reader, folder);
      const expectContents = async (): Promise<void> => {
        for (const node of cluster.nodes) expectAnswers(await reader.answers(node, Object.keys(answers)), answers);
      };
      await expectContents();
      expect(new Set(await levels(cluster))).toEqual(new Set([Math.max(level, workingLevel)]));
      await raiseLevel(cluster);
      await stopAll(cluster);
      await reader.start(cluster);
      await expectContents();
      await cluster.converged();
      await cluster.verifyTraces();
    },
  );

  test.for(Object.entries(clusterBackups))("the cluster is restored from %s", async ([source, answers]) => {
    expectAnswers(await newReader().readClusterBackup(source, Object.keys(answers)), answers);
  });

  test.for(Object.entries(vmBackups))("a VM is restored from %s", async ([source, stored]) => {
    expect(await newReader().readVmBackup(source)).toMatchObject(withoutExportedPins(stored));
  });

  test.for(Object.entries(checks))("%s", async ([line, stored]) => {
    // The other counts of a verdict depend on the specification.
    const { ok, lines, nodes, events, from } = stored;
    const wanted = line.startsWith("verify") ? JSON.parse(JSON.stringify({ ok, lines, nodes, events, from })) : stored;
    expect(await newReader().run(line)).toMatchObject(wanted);
  });

  const tofuFiles = join(original, "files/tofu");
  if (!existsSync(tofuFiles)) return;

  test("OpenTofu keeps its state, and plans no change", async (context) => {
    skipWithout(context, tofuProgram, "qemu-img");
    const cluster = await start(newReader(), "single");
    await raiseLevel(cluster);
    const user = new TofuUser(run.directory);
    await user.blixard("provider", "install");
    const project = await user.project(`addr = "${cluster.any.address}"`);
    for (const refresh of ["-refresh=false", "-refresh=true"]) {
      for (const name of readdirSync(tofuFiles)) copyFileSync(join(tofuFiles, name), join(project.directory, name));
      const stored = project.state;
      expect(await project.apply(refresh), refresh).toContain("0 added, 0 changed, 0 destroyed");
      expect(project.state).toMatchObject(stored);
    }
  });
});
