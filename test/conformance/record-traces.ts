/**
 * Records the runs of `traces/accepted` with the built program: `npm run traces [-- NAME...]`. It needs root and QEMU.
 */

import { join } from "node:path";
import { record, runs } from "./recorded-runs.ts";

process.env["BLIXARD_ISOLATE_GUESTS"] = "1";
process.env["BLIXARD_FIND_DAEMON"] = "no";
const names = process.argv.slice(2);
for (const [name, run] of Object.entries(runs)) {
  if (names.length > 0 && !names.includes(name)) continue;
  await record(run, join(import.meta.dirname, "../../traces/accepted", name));
  console.log(`${name}: ${run.about}`);
}
