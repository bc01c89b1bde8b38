import { expect, test } from "vitest";
import { guestAccessOf } from "../../../../../../src/core/state-machine/decisions/networks/guest-access.ts";
import { guestWallLevel } from "../../../../../../src/core/state-machine/model/level.ts";
import { mostExceptions, trialMs } from "../../../../../../src/core/state-machine/model/networks/guest-access.ts";
import { StateLog } from "../../state-log.ts";

const kind = "guest-access";

test("only an upgraded cluster has a trial, and exceptions do not end it", () => {
  expect(guestAccessOf(StateLog.started(guestWallLevel).state)).toEqual({});
  const log = StateLog.started(guestWallLevel - 1);
  log.accept({ kind: "cluster-level", level: guestWallLevel });
  log.accept({ kind, allow: ["n2:445/tcp", "53/udp"] });
  const allowed = ["53/udp", "n2:445/tcp"];
  expect(guestAccessOf(log.state)).toEqual({ allowed, trialUntilMs: log.timeMs + trialMs });
  expect([1, 2].map(() => log.accept({ kind, enforces: true }))).toEqual([{ changed: true }, { changed: false }]);
  expect(guestAccessOf(log.state)).toEqual({ allowed });
});

test("a refused change of the exceptions changes none of them", () => {
  const log = StateLog.started(guestWallLevel);
  log.accept({ kind, allow: ["53/udp", "9100/tcp"] });
  expect(log.refuse({ kind, remove: ["53/udp", "22/tcp"] })).toMatch(/^NOT_FOUND .*22\/tcp/);
  const allow = Array.from({ length: mostExceptions }, (_, at) => `${at + 1}/tcp`);
  expect(log.refuse({ kind, allow })).toMatch(/^OVERLOADED/);
  log.accept({ kind, remove: ["9100/tcp"] });
  expect(guestAccessOf(log.state)).toEqual({ allowed: ["53/udp"] });
});

test("a report replaces the addresses of its node", () => {
  const log = StateLog.started(guestWallLevel);
  const report = { kind: "node-addresses", node: "n1", addresses: ["192.0.2.1"] } as const;
  log.accept({ ...report, addresses: ["192.0.2.1", "2001:db8::1"], takenPorts: ["tcp 22"] });
  expect([1, 2].map(() => log.accept(report))).toEqual([{ changed: true }, { changed: false }]);
  expect(log.state.nodeAddresses.get("n1")).toEqual({ addresses: ["192.0.2.1"] });
});
