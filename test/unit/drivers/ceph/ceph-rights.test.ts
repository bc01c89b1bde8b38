import { expect, test } from "vitest";

import { isCephName } from "../../../../src/core/state-machine/model/disks/ceph-settings.ts";
import { rightsAdvice } from "../../../../src/drivers/ceph/ceph-rights.ts";

test.for(["ssd", "a-b.2", "x".repeat(100)])("the advice for the pool %s always names a new user", (pool) => {
  const users = ["blixard"];
  while (users.length < 12) {
    const advice = rightsAdvice(users.at(-1) as string, pool);
    const user = /`ceph auth get-or-create client\.(\S+) /.exec(advice)?.[1] ?? "";
    expect(users).not.toContain(user);
    expect(isCephName(user) && !user.startsWith("blixard-")).toBe(true);
    users.push(user);
  }
});
