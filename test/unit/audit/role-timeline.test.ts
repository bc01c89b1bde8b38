/** Roles, from the events of a real state machine. Each entry of the log comes one second after the one before. */

import { expect, test } from "vitest";
import { RoleTimeline } from "../../../src/audit/role-timeline.ts";
import { rightsInWords } from "../../../src/core/state-machine/texts/rights-text.ts";
import type { Command } from "../../../src/core/state-machine/model/commands.ts";
import { eventCauseLevel } from "../../../src/core/state-machine/model/level.ts";
import type { Role } from "../../../src/core/state-machine/model/access/role.ts";
import { eventsAfter } from "../../../src/core/state-machine/state/events.ts";
import { listUsers } from "../../../src/core/state-machine/state/query.ts";
import { StateLog, name } from "../core/state-machine/state-log.ts";

const add = (user: string, role: Role, more = {}): Command => {
  return { kind: "user-add", name: name(user), role, sha256: "0".repeat(64), ttlMs: 1, ...more };
};
const set = (user: string, role: Role): Command => ({ kind: "user-role", name: name(user), role });
const remove = (user: string): Command => ({ kind: "user-remove", name: name(user) });

/** By second. The period is from 100 to 200. */
const story: Readonly<Record<number, Command>> = {
  1: { kind: "project-create", name: name("shop"), limits: {} },
  2: add("steady", "operator", { projects: ["shop"] }),
  3: add("gone", "admin"),
  4: add("raised", "viewer"),
  5: add("leaver", "admin"),
  6: add("later-raised", "viewer"),
  50: remove("gone"),
  110: set("raised", "admin"),
  120: set("raised", "viewer"),
  130: remove("leaver"),
  210: set("later-raised", "admin"),
  220: add("newcomer", "admin"),
};

/** `gap` has the first and the last second whose events are lost. */
function rolesOf(level: number, gap?: readonly [number, number]) {
  const log = StateLog.started(level);
  const startMs = log.timeMs;
  const at = (second: number): number => startMs + second * 1_000;
  for (const [second, command] of Object.entries(story)) {
    log.timeMs = at(Number(second));
    log.accept(command);
  }
  const timeline = new RoleTimeline({ fromMs: at(100), toMs: at(200) });
  const events = eventsAfter(log.state, 0, 100).events.filter(({ kind }) => kind === "user");
  const [fromMs, toMs] = gap?.map(at) ?? [];
  for (const event of events.filter(({ timeMs }) => timeMs < (fromMs ?? Infinity)))
    timeline.addEvent({ ...event, by: "root" });
  if (fromMs !== undefined && toMs !== undefined) timeline.addGap({ fromMs, toMs });
  for (const event of events.filter(({ timeMs }) => timeMs > (toMs ?? Infinity)))
    timeline.addEvent({ ...event, by: "root" });
  const roles = timeline.finish(listUsers(log.state).map(({ name, user }) => ({ name, ...user }))).map((role) => {
    const second = (timeMs: number): number => (timeMs - startMs) / 1_000;
    const end = role.end === null ? "" : `, ${role.end.reason} at ${second(role.end.timeMs)}`;
    return `${role.user}: ${rightsInWords(role)} ${role.grantedBy === null ? "before" : "from"} ${second(role.fromMs)}${end}`;
  });
  return { roles, hasAllRoles: timeline.hasAllRoles };
}

test.each([eventCauseLevel - 1, eventCauseLevel])(
  "at level %i, a period has its roles, also older ones, and no other",
  (level) => {
    expect(rolesOf(level)).toEqual({
      hasAllRoles: true,
      roles: [
        "later-raised: viewer from 6",
        "leaver: admin from 5, removed at 130",
        "raised: viewer from 4, changed at 110",
        "raised: admin from 110, changed at 120",
        "raised: viewer from 120",
        "steady: operator of shop from 2",
      ],
    });
  },
);

test("if the grants have left the history, later events and the present state name the roles", () => {
  expect(rolesOf(eventCauseLevel, [0, 60])).toEqual({
    hasAllRoles: true,
    roles: [
      "later-raised: viewer before 60",
      "leaver: admin before 60, removed at 130",
      "raised: viewer before 60, changed at 110",
      "raised: admin from 110, changed at 120",
      "raised: viewer from 120",
      "steady: operator of shop before 60",
    ],
  });
});

test("an event of a former level does not name the former role, so that is unknown", () => {
  expect(rolesOf(eventCauseLevel - 1, [0, 60]).roles).toContain("leaver: unknown before 60, removed at 130");
});

test("no role is claimed across a gap, which may hide changes", () => {
  const { roles, hasAllRoles } = rolesOf(eventCauseLevel, [105, 115]);
  expect(hasAllRoles).toBe(false);
  expect(roles.filter((role) => role.startsWith("raised"))).toEqual([
    "raised: viewer from 4, gap at 105",
    "raised: admin before 115, changed at 120",
    "raised: viewer from 120",
  ]);
});
