/** The incident of a worker whose VMs could not fail over (row W18). */

import { expect, test } from "vitest";
import { changesAfter } from "../../../../../src/core/state-machine/state/incidents.ts";
import { messageOf } from "../../../../../src/monitoring/notify/message.ts";
import { IncidentWatch } from "../../../../../src/core/worker/duties/incident-watch.ts";
import { observationOf } from "./trouble-survey.ts";
import { FailoverCluster, replicated } from "../../state-machine/decisions/failover-cluster.ts";
import { name } from "../../state-machine/state-log.ts";

/** `db` of n1 could not start on n2. */
function tooFull(level = 7) {
  const cluster = new FailoverCluster([200, 200], level);
  const { log } = cluster;
  log.accept({ kind: "notify-set", name: name("ops"), settings: { webhook: "http://127.0.0.1/", everyMs: 1_000 } });
  cluster.run("db", 128, { ...replicated, node: "n1" });
  cluster.run("local", 128, { failover: "never", node: "n2" });
  let watch = new IncidentWatch();
  const changes = () => changesAfter(log.state, 0).filter(({ incident }) => incident.kind === "failover-blocked");
  const lookAt = (...seconds: number[]): readonly string[] => {
    for (const second of seconds) {
      const command = watch.report(observationOf(log.state, second * 1_000));
      if (command !== null) log.accept(command);
    }
    return changes().map(({ incident, isOver }) => `${isOver ? "-" : "+"}${incident.subject}`);
  };
  return { cluster, changes, lookAt, elect: () => (watch = new IncidentWatch()) };
}

test("it opens after a minute, names the VMs, outlives the leader, and closes a minute after the cure", () => {
  const { cluster, changes, lookAt, elect } = tooFull();
  expect(lookAt(0, 59)).toEqual([]);
  expect(lookAt(60)).toEqual(["+n1"]);
  expect(messageOf("cluster", 0, changes()).notices[0]?.text).toMatch(/if worker n1 fails.*VM db/);
  elect();
  expect(lookAt(61, 62)).toEqual(["+n1"]);
  cluster.offer("n2", 256);
  expect(lookAt(63, 121)).toEqual(["+n1"]);
  expect(lookAt(122)).toEqual(["+n1", "-n1"]);
});

test("a short lack opens none", () => {
  const { cluster, lookAt } = tooFull();
  lookAt(0, 30);
  cluster.offer("n2", 256);
  expect(lookAt(31, 61, 200)).toEqual([]);
});

test.each(["n1", "n2"])("it is not over because %s has failed", (node) => {
  const { cluster, lookAt } = tooFull();
  lookAt(0, 60);
  cluster.lose(node);
  expect(lookAt(61, 200)).toEqual(["+n1"]);
});

test("level 6 has no such incident", () => {
  expect(tooFull(6).lookAt(0, 60, 120)).toEqual([]);
});
