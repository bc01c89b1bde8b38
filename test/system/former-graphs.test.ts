/** Graphs while one worker still runs the last release, which takes no samples (row O4). */

import { expect, test } from "vitest";
import { formerBuild, level5Commit } from "../upgrade/former-build.ts";
import { steadyVms } from "./cluster.ts";
import { eventually } from "./eventually.ts";
import type { Json } from "./program.ts";
import { useRun } from "./run.ts";

const run = useRun();
const waitMs = 180_000;
const { directory: former = "", missing } = await formerBuild(level5Commit);

test.skipIf(missing !== undefined)(
  `samples wait for the upgrade of a worker${missing === undefined ? "" : `: skipped, ${missing}`}`,
  async () => {
    const cluster = await run.cluster(2, { ...steadyVms, program: former });
    const n1 = cluster.node("n1");
    const n2 = cluster.node("n2");
    const topWith = (what: string, is: (usage: Json) => boolean): Promise<Json> =>
      eventually(() => n1.json(["vm", "top", "web"]).then((usage) => is(usage) && usage), waitMs, what);
    const wait = ["--wait", "--timeout", `${waitMs}ms`];
    await cluster.work();
    await n1.json(["vm", "create", "web", "--driver", "process", "--node", "n1", ...wait]);
    n1.launchOptions = steadyVms;
    await n1.restart();
    const { points } = await topWith("n1 samples the VM that it has adopted", (usage) => usage.points.length > 0);

    await n1.json(["vm", "migrate", "web", "--to", "n2", ...wait]);
    const moved = await topWith("the VM has moved", ({ worker }) => worker === "n2");
    expect(moved).toMatchObject({ points: [], missing: ["n2 takes no samples until its daemon is upgraded"] });
    await n1.json(["vm", "stop", "web", ...wait]);

    n2.launchOptions = steadyVms;
    await n2.restart();
    const whole = await topWith("n2 has the samples", (usage) => usage.marks.length > 0 && usage.missing.length === 0);
    expect(whole.marks).toMatchObject([{ kind: "move", from: "n1", to: "n2" }]);
    expect(whole.points[0].timeMs).toBe(points[0].timeMs);
  },
);
