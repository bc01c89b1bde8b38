/** The setting that says whether the end of a lease freezes or kills a guest. */

import { expect, test } from "vitest";
import { onLeaseLossOf } from "../../../../../../src/core/state-machine/decisions/failover/lease-terms.ts";
import type { LeaseLossAction } from "../../../../../../src/core/state-machine/model/cluster/cluster-settings.ts";
import { freezeDefaultLevel, freezeLevel, levelOf } from "../../../../../../src/core/state-machine/model/level.ts";
import { eventLimit, eventsAfter } from "../../../../../../src/core/state-machine/state/events.ts";
import { StateLog } from "../../state-log.ts";
import { ShardedLogs } from "../../sharded-logs.ts";

test("a cluster that is founded with the setting freezes, until it is set to kill", () => {
  const log = new StateLog();
  log.accept({ kind: "cluster-init", clusterId: "c", level: freezeLevel, onLeaseLoss: "freeze" });
  expect(onLeaseLossOf(log.state)).toBe("freeze");
  expect(log.accept({ kind: "freeze-set", action: "freeze" })).toEqual({ changed: false });
  expect(log.accept({ kind: "freeze-set", action: "kill" })).toEqual({ changed: true });
  expect(onLeaseLossOf(StateLog.restarted(log).state)).toBe("kill");
});

test("a cluster that is raised to level 9 kills, until it is set to freeze", () => {
  const log = StateLog.started(freezeLevel - 1);
  expect(log.refuse({ kind: "freeze-set", action: "freeze" })).toContain("unknown kind");
  log.accept({ kind: "cluster-level", level: freezeLevel });
  expect(onLeaseLossOf(log.state)).toBe("kill");
  log.accept({ kind: "freeze-set", action: "freeze" });
  expect(onLeaseLossOf(StateLog.restarted(log).state)).toBe("freeze");
  expect(eventsAfter(log.state, log.index - 1, 9).events).toMatchObject([{ subject: "freeze on lease loss" }]);
});

/** Returns the setting after the raise to level 10, and the events of that entry. */
function raise(log: StateLog): readonly string[] {
  const restarted = StateLog.restarted(log);
  restarted.accept({ kind: "cluster-level", level: freezeDefaultLevel });
  const { events } = eventsAfter(restarted.state, restarted.index - 1, 9);
  return [onLeaseLossOf(restarted.state), ...events.map(({ subject }) => subject)];
}

function levelNineAfter(...actions: readonly LeaseLossAction[]): StateLog {
  const log = StateLog.started(freezeLevel);
  for (const action of actions) log.accept({ kind: "freeze-set", action });
  return log;
}

test.each<[readonly LeaseLossAction[], readonly string[]]>([
  [[], ["freeze", "level 10", "freeze on lease loss"]],
  [["freeze"], ["freeze", "level 10"]],
  [
    ["freeze", "kill"],
    ["kill", "level 10"],
  ],
  [
    ["freeze", "kill", "freeze"],
    ["freeze", "level 10"],
  ],
  // This command has changed nothing, so it has no event.
  [["kill"], ["freeze", "level 10", "freeze on lease loss"]],
])("after the choices %j, the raise to level 10 gives %j", (actions, wanted) => {
  expect(raise(levelNineAfter(...actions))).toEqual(wanted);
});

test("a choice whose event was deleted does not count", () => {
  const log = levelNineAfter("freeze", "kill");
  for (let at = 0; at < eventLimit; at += 1) log.accept({ kind: "failover-set", afterMs: 10_000 + at });
  expect(raise(log)).toEqual(["freeze", "level 10", "freeze on lease loss"]);
});

test("a choice after the raise stays if the raise is repeated", () => {
  const log = levelNineAfter();
  log.accept({ kind: "cluster-level", level: freezeDefaultLevel });
  log.accept({ kind: "freeze-set", action: "kill" });
  log.accept({ kind: "cluster-level", level: freezeDefaultLevel });
  expect(onLeaseLossOf(log.state)).toBe("kill");
});

test("the raise of a shard changes no setting, and claims none in its events", () => {
  const all = new ShardedLogs().split();
  for (const log of all.logs)
    for (let level = levelOf(log.state) + 1; level <= freezeLevel; level += 1)
      log.accept({ kind: "cluster-level", level });
  expect(all.logs.map(raise)).toEqual([
    ["freeze", "level 10", "freeze on lease loss"],
    ["kill", "level 10"],
  ]);
});
