/** Tests when incidents open and close, and which notifications each target gets (row X7). */

import { expect, test } from "vitest";
import type { Command } from "../../../../../src/core/state-machine/model/commands.ts";
import { notifyLevel } from "../../../../../src/core/state-machine/model/level.ts";
import { changesAfter } from "../../../../../src/core/state-machine/state/incidents.ts";
import { getVm, replicaOf } from "../../../../../src/core/state-machine/state/query.ts";
import { mailText, messageOf } from "../../../../../src/monitoring/notify/message.ts";
import { IncidentWatch, type Observation } from "../../../../../src/core/worker/duties/incident-watch.ts";
import { observationOf } from "./trouble-survey.ts";
import { MessagePace } from "../../../../../src/core/worker/duties/message-pace.ts";
import { create, StateLog, name, report, uuidFor, worker } from "../../state-machine/state-log.ts";

const settings = { webhook: "http://127.0.0.1/", everyMs: 1_000 };
const dayMs = 86_400_000;

function cluster(targets = ["ops"]) {
  const log = StateLog.started(notifyLevel);
  for (const node of ["n1", "n2"]) log.accept(worker(node, { drivers: ["qemu", "process"] }));
  for (const target of targets) log.accept({ kind: "notify-set", name: name(target), settings });
  let watch = new IncidentWatch();
  const look = (seen: Partial<Observation> = {}) => {
    const command = watch.report({ ...observationOf(log.state), ...seen });
    if (command !== null) log.accept(command);
  };
  /** Returns what the target lacks, and confirms it. */
  const send = (target = "ops") => {
    const { sentIndex, sinceIndex } = log.state.targets.get(target)!;
    const changes = changesAfter(log.state, sentIndex);
    log.accept({ kind: "notify-result", name: name(target), sinceIndex, index: changes.at(-1)?.index ?? 0 });
    return changes.map(({ incident, isOver }) => `${isOver ? "-" : "+"}${incident.kind} ${incident.subject}`);
  };
  const acquire = (epoch: number) => {
    log.accept({ kind: "lease-acquire", node: "n1", epoch, leaseMs: 1, killBudgetMs: 1 });
    return log.index;
  };
  return { log, look, send, acquire, elect: () => (watch = new IncidentWatch()) };
}

test("each target gets one notification of a failure that ends between two checks", () => {
  const { log, look, send, acquire } = cluster(["ops", "chat"]);
  log.accept(create("web", { node: "n1" }));
  const epoch = acquire(0);
  log.accept({ kind: "lease-expire", node: "n1", epoch });
  log.accept({ kind: "vm-reassign", name: name("web"), uuid: uuidFor("web"), from: "n1", generation: 1 });
  acquire(epoch);
  look();
  expect(send()).toEqual(["+worker-failed n1", "+failover web", "-worker-failed n1"]);
  log.accept({ ...report("web", "running", getVm(log.state, "web")!.generation), node: "n2" } as Command);
  look();
  expect([send(), send()]).toEqual([["-failover web"], []]);
  expect(changesAfter(StateLog.restarted(log).state, 0)).toHaveLength(4);
  expect(send("chat")).toHaveLength(4);
  expect(log.state.incidents.size).toBe(0);
});

test("without a target nothing is recorded, and a new one learns what is wrong", () => {
  const { log, look, send, acquire } = cluster([]);
  log.accept({ kind: "lease-expire", node: "n1", epoch: acquire(0) });
  expect(log.state.incidents.size).toBe(0);
  log.accept({ kind: "notify-set", name: name("ops"), settings });
  look();
  expect(send()).toEqual(["+worker-failed n1"]);
  log.accept({ kind: "notify-remove", name: name("ops") });
  expect(log.state.incidents.size).toBe(0);
});

test("a failed delivery, and one to former settings, confirm nothing", () => {
  const { log, send, acquire } = cluster();
  log.accept({ kind: "lease-expire", node: "n1", epoch: acquire(0) });
  const result = { kind: "notify-result", name: name("ops"), index: log.index } as const;
  const { sinceIndex } = log.state.targets.get("ops")!;
  log.accept({ ...result, sinceIndex, failure: "refused" });
  log.accept({ kind: "notify-set", name: name("ops"), settings: { ...settings, everyMs: 2_000 } });
  expect(log.refuse({ ...result, sinceIndex })).toMatch(/^CONFLICT/);
  expect(send()).toEqual(["+worker-failed n1"]);
});

test("a missing copy is reported after a minute, and the incident stays open under a new leader", () => {
  const { log, look, send, elect } = cluster();
  const owner = { name: name("db"), uuid: uuidFor("db"), node: "n1" };
  log.accept(create("db", { node: "n1", diskMib: 100, driver: "qemu", replicas: 2 }));
  log.accept({ kind: "volume-made", ...owner, made: true });
  log.accept(report("db", "running", 1));
  for (const nowMs of [0, 59_000]) look({ nowMs });
  expect(send()).toEqual([]);
  look({ nowMs: 60_000 });
  elect();
  look();
  expect(send()).toEqual(["+copy-missing db"]);
  log.accept({ kind: "volume-in-sync", ...owner, since: replicaOf(log.state, owner.uuid)!.sinceIndex });
  look();
  expect(send()).toEqual(["-copy-missing db"]);
});

test("a violation lasts until it is acknowledged, and a certificate until its node shows a later one", () => {
  const { log, look, send } = cluster();
  log.accept({ kind: "trace-violation", node: "n1", seq: 7, law: "OneLeaderPerTerm", detail: "" });
  look({ certificates: [{ of: "n2", expiresMs: 15 * dayMs }] });
  expect(send()).toEqual(["+violation n1"]);
  look({ certificates: [{ of: "n2", expiresMs: 13 * dayMs }] });
  for (const certificates of [null, [{ of: "n2", expiresMs: null }]]) look({ certificates });
  expect(send()).toEqual(["+certificate-expires n2"]);
  log.accept({ kind: "trace-acknowledge", by: "anna", text: "known" });
  look({ certificates: [{ of: "n2", expiresMs: 300 * dayMs }] });
  expect(send()).toEqual(["-violation n1", "-certificate-expires n2"]);
});

test("the text of a user reaches neither the headline nor a line of its own", () => {
  const { log } = cluster();
  const detail = "<!channel>\r\nBcc: other@example.org";
  log.accept({
    kind: "notify-report",
    begun: [{ kind: "backup-failed", about: "a", subject: "db", detail }],
  });
  const message = messageOf("c", 1, changesAfter(log.state, 0));
  expect(message.text).toBe("blixard: the backup of db has failed");
  expect(mailText(message).split("\n")[0]).toContain("<!channel>  Bcc: other@example.org");
});

test("a storm is one message, and a target that fails is tried less and less often", () => {
  const attemptsOf = (changeAt: (second: number) => number, isDelivered: boolean) => {
    const pace = new MessagePace();
    let sent = 0;
    return Array.from({ length: 120 }, (_, second) => second).filter((second) => {
      const index = changeAt(second);
      if (!pace.isDue(index > sent ? index : undefined, 60_000, second * 1_000)) return false;
      pace.note(isDelivered, 60_000, second * 1_000);
      if (isDelivered) sent = index;
      return true;
    });
  };
  expect(attemptsOf((second) => 1 + Math.min(second, 10), true)).toEqual([15]);
  expect(attemptsOf((second) => 1 + second, true)).toEqual([30, 90]);
  expect(attemptsOf(() => 1, false)).toEqual([5, 7, 11, 19, 35, 67]);
});
