/** A substitute for the daemon. It starts one VM, prints its identity, and waits to be killed. */

import type { DriverName } from "../../../src/core/state-machine/model/records.ts";
import { sinceBootMs } from "../../../src/drivers/boot-clock.ts";
import type { TestVm } from "./fixture.ts";
import { makeDriver } from "./make-driver.ts";

interface Order {
  readonly driver: DriverName;
  readonly cache: string;
  readonly words: readonly string[];
  readonly vm: TestVm;
  readonly leaseMs: number | null;
}

const order = JSON.parse(process.argv[2] ?? "") as Order;
const { spec, uuid, dir } = order.vm;
const { leaseMs } = order;
/** A busy machine needs this time for the start. */
let untilMs = leaseMs === null ? undefined : sinceBootMs() + leaseMs + 2_000;
const driver = makeDriver(order.driver, order.cache, order.words);
const renewals = setInterval(() => {
  if (leaseMs !== null) void driver.renewStart(uuid, (untilMs = sinceBootMs() + leaseMs + 2_000));
}, 100);
const handle = await driver
  .start({ spec, uuid, generation: 7, dir, leaseUntilMs: untilMs })
  .finally(() => clearInterval(renewals));
process.stdout.write(`${JSON.stringify(handle.identity)}\n`);
setInterval(() => {
  // A renewal that comes too late would leave a lease in the file that the VM never had.
  if (leaseMs === null || untilMs === undefined || sinceBootMs() > untilMs - leaseMs / 3) return;
  untilMs = Math.max(untilMs, sinceBootMs() + leaseMs);
  void handle.renew(untilMs);
}, 100);
