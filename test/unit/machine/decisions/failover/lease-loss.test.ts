/** The setting that says whether the end of a lease freezes or kills a guest. */

import { expect, test } from "vitest";
import { onLeaseLossOf } from "../../../../../src/machine/decisions/failover/lease-terms.ts";
import { freezeLevel } from "../../../../../src/machine/model/level.ts";
import { eventsAfter } from "../../../../../src/machine/state/events.ts";
import { MachineLog } from "../../machine-log.ts";

test("a cluster that is founded with the setting freezes, until it is set to kill", () => {
  const log = new MachineLog();
  log.accept({ kind: "cluster-init", clusterId: "c", level: freezeLevel, onLeaseLoss: "freeze" });
  expect(onLeaseLossOf(log.state)).toBe("freeze");
  expect(log.accept({ kind: "freeze-set", action: "freeze" })).toEqual({ changed: false });
  expect(log.accept({ kind: "freeze-set", action: "kill" })).toEqual({ changed: true });
  expect(onLeaseLossOf(MachineLog.restarted(log).state)).toBe("kill");
});

test("an upgraded cluster kills, until it is set to freeze", () => {
  const log = MachineLog.started(freezeLevel - 1);
  expect(log.refuse({ kind: "freeze-set", action: "freeze" })).toContain("unknown kind");
  log.accept({ kind: "cluster-level", level: freezeLevel });
  expect(onLeaseLossOf(log.state)).toBe("kill");
  log.accept({ kind: "freeze-set", action: "freeze" });
  expect(onLeaseLossOf(MachineLog.restarted(log).state)).toBe("freeze");
  expect(eventsAfter(log.state, log.index - 1, 9).events).toMatchObject([{ subject: "freeze on lease loss" }]);
});
