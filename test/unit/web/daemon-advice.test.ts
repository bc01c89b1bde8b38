/** The page acts on the phrases of a daemon, and on the texts of a former one. */

import { expect, onTestFinished, test, vi } from "vitest";
import { newestLevel } from "../../../src/core/state-machine/model/level.ts";
import { textOf } from "../../../src/core/state-machine/texts/wording.ts";
import { volumeAdvice } from "../../../src/daemon/services/disks/volume-advice.ts";
import type { GroupMember } from "../../../src/core/member/group-member.ts";
import { compacted } from "../../../src/core/loops/shards/tree-questions.ts";
import type { EventsRequest } from "../../../src/transport/messages.generated.ts";
import { fromDetail, toDetail } from "../../../src/transport/status.ts";
import { ClusterMirror } from "../../../src/web/server/cluster-mirror.ts";
import type { DaemonLink } from "../../../src/web/server/daemon-link.ts";
import { overviewPage } from "../../../src/web/views/overview.ts";
import { pendingMigrations } from "../../../src/core/state-machine/decisions/migrations/migration.ts";
import { getVm } from "../../../src/core/state-machine/state/query.ts";
import { emptyState } from "../../../src/core/state-machine/state/state.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../core/state-machine/state-log.ts";
import { stateOf, vmOf } from "./sample-state.ts";

test.each([
  ["a daemon with another wording", { message: "events begin at index 700 on node n1" }],
  ["a former daemon", { phrase: "" }],
])("after deleted events, the page goes on at the index that %s names", async (_daemon, fields) => {
  const groupMember = { raft: { self: "n1", group: "meta" } } as GroupMember;
  const error = fromDetail({ ...toDetail(compacted(groupMember, "events", 0, 700, "")), ...fields });
  const asked: number[] = [];
  const events = ({ since }: EventsRequest): never => {
    asked.push(since);
    throw error;
  };
  const silent = () => new Promise(() => {});
  const session = {
    once: silent,
    read: silent,
    stream: (open: (daemon: object) => never) => open({ cluster: { events } }),
  };
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const link = { session, signal: stop.signal, status: stateOf([]).own, refresh: silent };
  new ClusterMirror(link as unknown as DaemonLink, stop.signal).prepare();
  await vi.waitUntil(() => asked.length > 1, 60_000);
  expect(asked.slice(0, 2)).toEqual([0, 700]);
});

const db = { name: name("db"), uuid: uuidFor("db") };

/** The disk of db is on n2, which has failed. n1 has an older copy. */
function withLostDisk(): StateLog {
  const log = new StateLog(emptyState(), newestLevel);
  const vm = () => getVm(log.state, "db")!;
  log.accept({ kind: "cluster-init", clusterId: "c", level: newestLevel });
  for (const node of ["n1", "n2"]) log.accept(worker(node));
  log.accept(create("db", { node: "n1", diskMib: 100 }));
  log.accept({ kind: "volume-made", ...db, node: "n1", made: true });
  log.accept(report("db", "running", 1));
  log.accept({ kind: "vm-migrate", name: db.name, to: "n2" });
  log.accept(report("db", "stopped", vm().generation, { exit: { how: "host-stop", code: 0, signal: null } }));
  log.accept({ kind: "volume-copied", ...db, node: "n2", move: vm().migration!.sinceIndex, failure: null });
  for (const command of pendingMigrations(log.state)) log.run(command);
  log.accept({ kind: "lease-acquire", node: "n2", epoch: 0, leaseMs: 1, killBudgetMs: 1 });
  log.accept({ kind: "lease-expire", node: "n2", epoch: log.index });
  return log;
}

const makeUnfit = (log: StateLog): void => log.accept(worker("n1", { drivers: ["runner"] }));

function isOffered({ state }: StateLog, daemon: string): boolean {
  const advice = volumeAdvice(state, getVm(state, "db")!);
  const text = textOf(advice, newestLevel);
  expect(text).toContain("--accept-data-loss");
  const fields = { advice: text, advicePhrase: daemon === "former" ? "" : JSON.stringify(advice) };
  const { needs } = overviewPage(stateOf([vmOf("db", { observed: "waiting", ...fields })]));
  return needs.some(({ withoutDisk }) => withoutDisk?.name === "db");
}

test.each(["present", "former"])("the page offers no start without the disk that a %s daemon refuses", (daemon) => {
  const log = withLostDisk();
  expect(isOffered(log, daemon)).toBe(true);
  makeUnfit(log);
  expect(isOffered(log, daemon)).toBe(false);
});

test("the page offers no second choice of a copy if the daemon would refuse that, too", () => {
  const log = withLostDisk();
  log.accept({ kind: "volume-give-up", name: db.name, from: "n1" });
  makeUnfit(log);
  expect(isOffered(log, "present")).toBe(false);
});
