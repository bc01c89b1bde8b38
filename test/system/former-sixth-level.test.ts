/** The present program takes over from the last one of level 6: its data, VMs, copies, backups, traces and commands. */

import { test } from "vitest";
import { formerBuild, level6Commit } from "../upgrade/former-build.ts";
import { upgradeFrom } from "./former-upgrade.ts";
import { useRun } from "./run.ts";

const run = useRun();
const { directory: former = "", missing } = await formerBuild(level6Commit);

test.skipIf(missing !== undefined)(
  `data, VMs, backups and commands of ${level6Commit} go on${missing === undefined ? "" : `: skipped, ${missing}`}`,
  () => upgradeFrom(former, run),
);
