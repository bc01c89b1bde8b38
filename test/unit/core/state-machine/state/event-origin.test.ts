/** From level 7 on, events have the origin of their request and the uuid of their VM. */

import { expect, test } from "vitest";
import { eventsAfter } from "../../../../../src/core/state-machine/state/events.ts";
import { digest } from "../../../../../src/core/state-machine/state/state.ts";
import { withOrigin } from "../../../../../src/daemon/requests/client-envelope.ts";
import { create, StateLog, name, uuidFor, worker } from "../state-log.ts";

const origin = { credential: "key:0123456789ab", source: "192.0.2.7" };
const id = { client: "client", sequence: 1, acknowledged: 1 };

function created(level: number): StateLog {
  const log = StateLog.started(level);
  log.accept(worker("n1"));
  log.send(withOrigin(log.state, { ...id, command: create("db") }, origin));
  return log;
}

const lastEvent = (log: StateLog) => eventsAfter(log.state, 0, Infinity).events.at(-1);

test("the rows keep origin and uuid, also of a report that has no author", () => {
  const log = created(7);
  expect(lastEvent(log)).toMatchObject({ what: "created", ...origin, vmUuid: uuidFor("db") });
  log.send({ ...id, client: "node:n1", command: { kind: "vm-stop", name: name("db"), force: false } });
  expect(lastEvent(log)).toMatchObject({ what: "stop-asked", by: null, vmUuid: uuidFor("db") });
  const restarted = StateLog.restarted(log);
  expect(eventsAfter(restarted.state, 0, Infinity)).toEqual(eventsAfter(log.state, 0, Infinity));
  expect(digest(restarted.state)).toBe(digest(log.state));
});

test("level 6 has neither, and refuses an entry with an origin", () => {
  const log = created(6);
  expect(lastEvent(log)?.what).toBe("created");
  expect(JSON.stringify([...log.rows.values()].filter(({ table }) => table === "event"))).not.toMatch(/192\.0|uuid-db/);
  expect(log.send({ ...id, sequence: 2, origin, command: create("web") }).reply.ok).toBe(false);
});

test("an odd address is left out, and writes of keys stay as they are", () => {
  const { state } = StateLog.started(7);
  const odd = withOrigin(state, { ...id, command: create("db") }, { ...origin, source: "a b\n" });
  expect(odd.origin).toEqual({ credential: origin.credential });
  expect(withOrigin(state, { ...id, command: { kind: "kv-delete", key: "/a" } }, origin).origin).toBeUndefined();
});
