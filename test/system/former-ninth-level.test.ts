/** The present program takes over from the last one of level 9: its data, VMs, copies, backups, traces and commands. */

import { test } from "vitest";
import { formerBuild, level9Commit } from "../upgrade/former-build.ts";
import { upgradeFrom } from "./former-upgrade.ts";
import { useRun } from "./run.ts";

const run = useRun();
const { directory: former = "", missing } = await formerBuild(level9Commit);

test.skipIf(missing !== undefined)(
  `data, VMs, backups and commands of ${level9Commit} go on${missing === undefined ? "" : `: skipped, ${missing}`}`,
  () => upgradeFrom(former, run),
);
